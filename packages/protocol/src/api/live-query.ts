/** The reader of a live query. It keeps the result, and polls for what follows it (live-requests.ts). */
import { type DocumentObject, compareBytes } from "@kvs/codec";
import { type CancelSignal, isKvsError } from "@kvs/env";
import { exact } from "../executors/exact-reads.ts";
import type { Executor, RequestContext } from "../executors/executor.ts";
import { objectOf } from "../requests/encoded.ts";
import {
  LIVE_WAIT_MS,
  type LiveAnswer,
  type LiveDocument,
  type LivePosition,
  type LiveRequest,
  type LiveStep,
} from "../requests/live-requests.ts";
import type { QueryFields } from "../requests/query-requests.ts";
import { KnownOptions } from "./known-options.ts";
import { type LiveEntry, changesBetween } from "./live-changes.ts";

/** The result of a live query at one version. Later results share its documents, so do not change them. */
export interface LiveResult<T> {
  /** What a fresh query at `version` finds. A document that has not changed is the same object as in the last result. */
  readonly documents: readonly T[];
  /** Applied in order to the last result, they give `documents`. In the first result, every document has entered. */
  readonly changes: readonly LiveChange<T>[];
  readonly version: number;
}

/** Indexes refer to the list as the changes before this one have left it. */
export type LiveChange<T> =
  | { readonly type: "entered" | "left"; readonly index: number; readonly document: T }
  | { readonly type: "changed"; readonly index: number; readonly document: T; readonly previous: T }
  /** Remove the document at `from`, and then insert it at `to`. If it has also changed, a `changed` follows. */
  | { readonly type: "moved"; readonly from: number; readonly to: number; readonly document: T };

export interface LiveOptions {
  /** Ends the loop at once, without an error. */
  readonly signal?: CancelSignal | undefined;
}

const LIVE_OPTIONS: KnownOptions<LiveOptions> = new KnownOptions("live", { signal: true });

/** Implements `Cursor.live`. Documents have exact values unless the context `decodes` them to plain ones. */
export async function* liveResults(
  executor: Executor,
  fields: QueryFields,
  context: RequestContext,
  options: LiveOptions | undefined,
): AsyncGenerator<LiveResult<DocumentObject>, void, undefined> {
  const { signal } = LIVE_OPTIONS.read(options);
  const isAborted = (): boolean | undefined => signal?.aborted;
  const polling = { ...context, signal };
  const copy = new LiveCopy(context.decodes !== true);
  let since: LivePosition | undefined;
  while (isAborted() !== true) {
    const request = { type: "live", ...fields, since, waitMs: LIVE_WAIT_MS } as const;
    const answer = await poll(executor, request, polling);
    if (answer === undefined) return;
    for (const step of answer.steps) {
      const result = copy.apply(step, answer.isWhole);
      if (isAborted() === true) return;
      if (since === undefined || result.changes.length > 0) yield result;
    }
    since = { version: answer.version, token: answer.token };
  }
}

/** Gives `undefined` if the query ends. A server is not told of the signal: its answer comes later, and is dropped. */
async function poll(
  executor: Executor,
  request: LiveRequest,
  context: RequestContext,
): Promise<LiveAnswer | undefined> {
  const { promise: aborted, resolve } = Promise.withResolvers<undefined>();
  const abort = (): void => resolve(undefined);
  context.signal?.addEventListener("abort", abort);
  try {
    return await Promise.race([aborted, executor.execute(request, context)]);
  } catch (error) {
    const isClosed = isKvsError(error, "TXN_CLOSED", "CLIENT_CLOSED");
    if (isClosed && request.since !== undefined) return undefined;
    throw error;
  } finally {
    context.signal?.removeEventListener("abort", abort);
  }
}

/** A reader's copy of a result. */
class LiveCopy {
  readonly #isExact: boolean;
  #entries: readonly (LiveEntry & LiveDocument)[] = [];

  /** @param isExact As `DocumentReadOptions.exact`. */
  constructor(isExact: boolean) {
    this.#isExact = isExact;
  }

  /** @param isWhole As in the answer that has the step. */
  apply({ version, edits }: LiveStep, isWhole: boolean): LiveResult<DocumentObject> {
    const before = this.#entries;
    const after = isWhole ? [] : [...before];
    const known = new Map(before.map((entry) => [entry.key, entry]));
    for (const { index, document } of edits) {
      if (document === undefined) {
        after.splice(index, 1);
        continue;
      }
      const old = known.get(document.key);
      const isSame = old !== undefined && compareBytes(old.data, document.data) === 0;
      after.splice(index, 0, isSame ? old : this.#decoded(document));
    }
    this.#entries = after;
    const documents = after.map(({ document }) => document);
    return { documents, changes: changesBetween(before, after), version };
  }

  /** Copies the bytes, because a view would keep their whole frame in memory. */
  #decoded({ key, data }: LiveDocument): LiveEntry & LiveDocument {
    const found = { data: data.slice() };
    return { key, ...found, document: objectOf(this.#isExact ? exact(found) : found) };
  }
}
