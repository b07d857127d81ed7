import type { Claims } from "../data/document-rules.ts";
import type { DatabaseExecutor } from "../executors/executor.ts";
import { PassedTransaction } from "../executors/passed-transaction.ts";
import { notUnderRules, requireUnderRules } from "../executors/under-rules.ts";
import type { DataRequest } from "../requests/requests.ts";
import { detached } from "./collections/collection-setup.ts";
import type { Database } from "./database.ts";
import type { DatabaseDefinition } from "./typed/definition.ts";
import type { TypedRuledDatabase } from "./typed/typed-database.ts";

/**
 * A handle that acts as one user, so that rules apply to its calls. It holds nothing open between
 * calls, so you do not need to close it. See docs/rules.md.
 */
export interface RuledDatabase extends Pick<
  Database,
  "name" | "collection" | "begin" | "transaction" | "at" | "live"
> {
  /** Returns a typed handle for the same user, as `Database.with` does. */
  with<App extends DatabaseDefinition, Handle = RuledDatabase>(
    this: Handle,
    definition: App,
  ): TypedRuledDatabase<App, Handle>;
}

/** The same executor, whose requests obey the rules for these claims. */
export function executorAs(inner: DatabaseExecutor, claims: Claims): DatabaseExecutor {
  const withClaims = <T extends { readonly claims?: Claims | undefined }>(given: T): T => {
    if (given.claims !== undefined) throw notUnderRules("as");
    return { ...given, claims };
  };
  return {
    execute: (request, context) => inner.execute(checked(request), withClaims(context)),
    async begin(options) {
      const tx = await inner.begin(withClaims(options));
      return new PassedTransaction(tx, (request, context) => tx.execute(checked(request), context));
    },
  };
}

/** A ruled request waits for its rules before it reads its caller's objects, so it gets copies of them. */
function checked<R extends DataRequest>(request: R): R {
  requireUnderRules(request);
  return detached(request) as R;
}
