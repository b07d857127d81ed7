import type { KvsError } from "@kvs/env";
import type { DatabaseExecutor, Executor, RequestContext } from "./executor.ts";
import { PassedTransaction } from "./passed-transaction.ts";
import { protocolError } from "../base/protocol-error.ts";
import { type DataRequest, REQUEST_FORMATS } from "../requests/requests.ts";
import type { Access } from "../security/accounts.ts";

/** A request to authorize, with its caller and its target. */
export interface AccessRequest {
  readonly access: Access;
  /** The database of the connection. Requests about the cluster, copies and checkpoints concern all databases. */
  readonly database: string;
  /** `undefined` for keys, and for requests about a database, a transaction or the cluster. */
  readonly collection: string | undefined;
  readonly request: DataRequest;
  readonly context: RequestContext;
}

/** Authorizes a request synchronously. Only `true` allows it: a promise or an exception refuses it. */
export type Authorize = (asked: AccessRequest) => boolean;

/**
 * Passes on the requests that `authorize` allows, also within transactions, and refuses the others with `FORBIDDEN`.
 *
 * 1. Every client may begin a transaction and roll it back: neither shows or changes data.
 * 2. A refused commit or prepare ends its transaction, as every failed one does.
 * 3. A long answer is authorized once, before its first batch.
 * 4. A request is authorized once for each of its targets: a pipeline for each collection that it reads or writes, a rename
 *    for both names. Options of a new collection, `bypassValidation`, and the changes of more than one collection, are asked
 *    for as admin access besides.
 * 5. A list of databases or collections has only those for which the same request would be allowed.
 */
export function authorized(
  inner: DatabaseExecutor,
  database: string,
  authorize: Authorize,
): DatabaseExecutor {
  const firstRefusal = (request: DataRequest, context: RequestContext): KvsError | undefined => {
    for (const { access, checkedBy, collectionsOf } of REQUEST_FORMATS[request.type].targets) {
      if (!checkedBy.includes("authorize")) continue;
      for (const collection of collectionsOf(request)) {
        const refusal = refusalOf({ access, database, collection, request, context }, authorize);
        if (refusal !== undefined) return refusal;
      }
    }
    return undefined;
  };
  const guard =
    (executor: Executor): Executor["execute"] =>
    (request, context) => {
      const refusal = firstRefusal(request, context);
      if (refusal !== undefined) return refuse(executor, { request, context }, refusal);
      const answer = executor.execute(request, context);
      if (request.type !== "databases" && request.type !== "collections") return answer;
      const asked = { access: "read", database, collection: undefined, request, context } as const;
      return allowedOf(answer, asked, authorize) as never;
    };
  return {
    execute: guard(inner),
    async begin(options) {
      const transaction = await inner.begin(options);
      return new PassedTransaction(transaction, guard(transaction));
    },
  };
}

function refuse(
  executor: Executor,
  { request, context }: Pick<AccessRequest, "request" | "context">,
  refusal: KvsError,
): Promise<never> {
  if (REQUEST_FORMATS[request.type].endsTransaction !== true) throw refusal;
  const ended = executor.execute({ type: "rollback" }, context);
  return Promise.resolve(ended).then(() => Promise.reject(refusal));
}

async function allowedOf(
  listing: unknown,
  asked: AccessRequest,
  authorize: Authorize,
): Promise<unknown[]> {
  const list = await (listing as Promise<(string | { readonly name: string })[]>);
  return list.filter((each) => {
    const place = typeof each === "string" ? { database: each } : { collection: each.name };
    return refusalOf({ ...asked, ...place }, authorize) === undefined;
  });
}

function refusalOf(
  asked: AccessRequest,
  authorize: (asked: AccessRequest) => unknown,
): KvsError | undefined {
  let cause: unknown;
  try {
    if (authorize(asked) === true) return undefined;
  } catch (error) {
    cause = error;
  }
  const { access, database, collection, request, context } = asked;
  const place =
    collection === undefined
      ? ""
      : `collection ${JSON.stringify(collection.slice(0, NAME_SHOWN_MAX))} of `;
  const message =
    `the request "${REQUEST_FORMATS[request.type].kind.name}" needs ${access} access to ${place}database ` +
    `${JSON.stringify(database)}; ask the server's administrator`;
  // The first copy of a repeated write may have been allowed.
  const outcome = context.write?.isRepeated === true ? "unknown" : "none";
  return protocolError("FORBIDDEN", message, { outcome, cause, details: { access, database } });
}

/** The longest valid name; the database has not checked this one yet. */
const NAME_SHOWN_MAX = 255;
