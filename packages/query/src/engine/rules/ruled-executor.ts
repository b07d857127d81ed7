/**
 * Answers the requests that have claims. It resolves the rules, and then runs the ordinary code on a `DocumentRows` that has them.
 *
 * 1. A request is refused unless its row has `underRules`, and so is a collection without rules.
 * 2. A read sees the rules, their lookups and its documents at one moment.
 * 3. A write runs in a serializable transaction that has read the rules and lookups. So it commits before a change of those, or
 *    is evaluated again. That transaction is optimistic, and locks only what it commits.
 * 4. Errors name no document that the caller may not read.
 *
 * Why: docs/decisions/0123-rules-narrow-the-plan.md.
 */
import { type CancelSignal, eitherSignal, isKvsError } from "@kvs/env/internal";
import {
  type Batches,
  type Claims,
  type DataRequest,
  type ModifyAnswer,
  REQUEST_FORMATS,
  type RequestContext,
  type RequestOf,
  plainError,
} from "@kvs/protocol/internal";
import { CollectionResolver } from "../../execution/collection-resolver.ts";
import { DocumentRows } from "../../execution/document-rows.ts";
import { ModifyCall } from "../../execution/modify-call.ts";
import type { RuledQuery } from "../../execution/rule-bindings.ts";
import { RuleReader, type Ruling } from "../../execution/ruling.ts";
import { collectionMoved, whileMoved } from "../../indexes/named-writes.ts";
import { type RowAccess, type RowView, sharedView } from "../../rows/row-access.ts";
import { partError } from "../../rows/write-parts.ts";
import { type Held, whileHeld } from "../held-answer.ts";
import { type Past, requireRead } from "../past.ts";
import { RowExecutor, type RowExecutorDependencies } from "../row-executor.ts";
import { requestFilters } from "./request-filters.ts";

export type RuledContext = RequestContext & { readonly claims: Claims };

export class RuledExecutor {
  readonly #deps: RowExecutorDependencies;

  /** @param deps With the rows of the store, or of an optimistic, serializable transaction. */
  constructor(deps: RowExecutorDependencies) {
    this.#deps = deps;
  }

  /** Rule 2. */
  read(request: DataRequest, context: RuledContext): Promise<unknown> | Batches<unknown> {
    const enter = (closed?: CancelSignal): Promise<Held & Ruling> =>
      this.#enter(this.#deps.rows, request, killedBy(closed, context), "read");
    return whileHeld(request, enter, (ruling) =>
      new RowExecutor({ ...this.#deps, ruling }).execute(request, context),
    );
  }

  /** The rules and lookups are those of the present. Otherwise a former member could read at a moment of its membership. */
  readPast(past: Past, request: DataRequest, context: RuledContext): unknown {
    const { database, rows } = this.#deps;
    requireRead(request);
    const enter = async (closed?: CancelSignal): Promise<Held & RowExecutorDependencies> => {
      const moment = await past.enter(context); // it may wait, so the rules come after it
      let view: RowView | undefined;
      try {
        const then = moment.of(database);
        view = then.rows.view();
        const shared = sharedView(view);
        const use = { pastView: shared };
        const present = await this.#enter(rows, request, killedBy(closed, context), use);
        const leave = (): void => {
          present.leave();
          view!.close();
          moment.leave();
        };
        return { ...this.#deps, ...then, ruling: { ...present, view: shared }, leave };
      } catch (error) {
        view?.close();
        moment.leave();
        throw error;
      }
    };
    return whileHeld(request, enter, (deps) => new RowExecutor(deps).execute(request, context));
  }

  /** Rule 3. */
  write(request: DataRequest, context: RuledContext): Promise<unknown> {
    const { rows, answers } = this.#deps;
    const atomically = <T>(body: (within: RowAccess) => Promise<T>): Promise<T> =>
      whileMoved(() => rows.atomically("optimistic", context, body)).catch(rethrowPlainly);
    if (request.type !== "modify")
      return atomically((within) => this.#writeWithin(within, request, context));
    const call = new ModifyCall(new DocumentRows(this.#deps), answers, request, context);
    const run = (): Promise<ModifyAnswer> =>
      atomically((within) =>
        call.keepingAnswer(within, () => this.#modifyWithin(within, request, context)),
      ).catch((error: unknown) => {
        const {
          atomicity,
          operations: { length },
        } = request;
        // Its caller cuts such a list into shorter ones.
        throw atomicity === "document" && length > 1 && rows.type === "store"
          ? partError(error, length)
          : error;
      });
    return call.session?.answer(run, context.onCommit) ?? run();
  }

  async #modifyWithin(
    rows: RowAccess,
    request: RequestOf<"modify">,
    context: RuledContext,
  ): Promise<ModifyAnswer> {
    const answer = (await this.#writeWithin(rows, request, context)) as ModifyAnswer;
    return answer.errors === undefined
      ? answer
      : { ...answer, errors: answer.errors.map(shownError) };
  }

  async #writeWithin(
    rows: RowAccess,
    request: DataRequest,
    context: RuledContext,
  ): Promise<unknown> {
    const resolved = await this.#enter(rows, request, context, "write");
    try {
      return await this.#writeResolved(rows, request, context, resolved);
    } finally {
      resolved.leave();
    }
  }

  async #writeResolved(
    rows: RowAccess,
    request: DataRequest,
    context: RuledContext,
    resolved: Ruling,
  ): Promise<unknown> {
    // An insert would otherwise create a collection under a name that was dropped since the snapshot.
    for (const { name, space } of resolved.collections) {
      const { database, spaces } = this.#deps;
      if ((await spaces.find(database, "collection", name)) !== space) throw collectionMoved(name);
    }
    const executor = new RowExecutor({
      ...this.#deps,
      rows,
      ruling: { collections: resolved.collections },
    });
    // The transaction around it has the number of the write, and its place among the caller's requests.
    return executor.execute(request, {
      ...context,
      write: undefined,
      retryable: undefined,
      hold: undefined,
    });
  }

  /** @param use For a read of the past, the view that has its documents. */
  async #enter(
    rows: RowAccess,
    request: DataRequest,
    context: RuledContext,
    use: "read" | "write" | { readonly pastView: RowView },
  ): Promise<Held & Ruling> {
    const { database, spaces } = this.#deps;
    const own = await rows.view();
    try {
      const view = sharedView(own);
      const reader = new RuleReader(new CollectionResolver(database, rows, spaces), view, context);
      const collections = [];
      const isPast = typeof use === "object";
      for (const name of collectionsOf(request)) {
        const ruled = await reader.resolve(name, context.claims, isPast ? "past" : use);
        const queriesOf = (): Promise<RuledQuery[]> => requestFilters(request, name, rows.budget);
        collections.push(await reader.forQueries(ruled, queriesOf, isPast ? use.pastView : view));
      }
      const held = { view, collections, leave: closerOf(own) };
      if (request.type === "aggregate" || request.type === "search")
        rows.sortSpace.whenLost?.(held, held.leave);
      return held;
    } catch (error) {
      own.close();
      throw error;
    }
  }
}

/** A time limit or an administrator stops a cursor by closing it, which has to stop its lookups too. */
function killedBy(closed: CancelSignal | undefined, context: RuledContext): RuledContext {
  return closed === undefined ? context : { ...context, kill: eitherSignal(closed, context.kill) };
}

/** Rule 4. */
export function rethrowPlainly(error: unknown): never {
  throw isKvsError(error) ? shownError(error) : error;
}

/** The version of a hidden document is never compared, so a mismatch may name the stored one. */
const shownError: typeof plainError = (error) =>
  error.code === "VERSION_MISMATCH" ? error : plainError(error);

/** A closure of its caller would keep alive what an abandoned pipeline has held. */
function closerOf(view: RowView): () => void {
  return () => view.close();
}

function collectionsOf(request: DataRequest): Set<string> {
  const names = REQUEST_FORMATS[request.type].targets.flatMap((target) =>
    target.collectionsOf(request),
  );
  return new Set(names.filter((name): name is string => name !== undefined && name !== ""));
}
