/** The reader of a live query. It keeps the result, and polls for what follows it (live-requests.ts). */
import type { DocumentObject } from "@kvs/codec";
import {
  type CancelSignal,
  CancelSource,
  type Clock,
  endable,
  isKvsError,
} from "@kvs/env/internal";
import { exact } from "../../executors/exact-reads.ts";
import type { Executor, CallerContext } from "../../executors/executor.ts";
import { objectOf } from "../../data/encoded.ts";
import type { RawChanges } from "../../requests/change-requests.ts";
import {
  LIVE_WAIT_MS,
  type LiveAnswer,
  type LiveDocument,
  type LivePosition,
  type LiveStep,
} from "../../requests/live-requests.ts";
import type { QueryFields } from "../../requests/query-requests.ts";
import type { RestoreLongs } from "../collections/declared-longs.ts";
import { withEncodedQuery } from "../collections/collection-writes.ts";
import { KnownOptions } from "../../base/known-options.ts";
import { type Difference, differenceOf, resultOf } from "./live-difference.ts";
import type { LiveGroup } from "./live-group.ts";

/**
 * The result of a live query at one version. Later results share its documents, so do not modify
 * them.
 */
export interface LiveResult<T> {
  /**
   * The documents that the query matches at `version`. An unchanged document is the same object as
   * in the previous result.
   */
  readonly documents: readonly T[];
  /**
   * The changes that turn the previous result into `documents`, when applied in order. In the first
   * result, every document is reported as `entered`.
   */
  readonly changes: readonly LiveChange<T>[];
  /** The version of the database that this result reflects. */
  readonly version: number;
}

/**
 * One change to a live result. Its indexes refer to the list after the preceding changes have been
 * applied.
 */
export type LiveChange<T> =
  | { readonly type: "entered" | "left"; readonly index: number; readonly document: T }
  | { readonly type: "changed"; readonly index: number; readonly document: T; readonly previous: T }
  /**
   * The document was removed at `from`, and then inserted at `to`. If its content also changed, a
   * `changed` follows.
   */
  | { readonly type: "moved"; readonly from: number; readonly to: number; readonly document: T };

export interface LiveOptions {
  /** Ends the loop at once when it is aborted, without an error. */
  readonly signal?: CancelSignal | undefined;
}

export const LIVE_OPTIONS: KnownOptions<LiveOptions> = new KnownOptions("live", { signal: true });

/** A reader that takes longer over the steps of one answer gets the remaining ones as one, unless they are few. */
const SLOW_MS = 250;
const FEW_STEPS = 8;

/** What the readers of one database handle have in common. Each `db.as` is a handle of its own. */
export interface LiveReaders {
  readonly clock: Clock;
  /**
   * The polls under way, by their position and consistency. Readers at one position have the same query and the same result,
   * so they share a poll. A first poll is never shared, because its answer must not be older than the call.
   */
  readonly polls: Map<string, Poll>;
  /** The same for change feeds, by their subject and token. */
  readonly feedPolls: Map<string, Promise<RawChanges | undefined>>;
  /** Of the handle. The polls of groups go through it. */
  readonly executor: Executor;
  /** Those that the callers of `joinGroup` share. */
  readonly groups: Set<LiveGroup>;
  /** As in `ExecutorDatabaseDependencies`. */
  readonly loginEnd?: (() => CancelSignal) | undefined;
  /** Gives the conversion for a collection whose schema declares longs. */
  readonly longsOf: (collection: string) => RestoreLongs | undefined;
  /** Present for a collection with a schema or indexes in its options, which have to be there before a group reads it. */
  readonly setUp?: () => Promise<unknown>;
}

interface Poll {
  /** `undefined` if the database is closed, or if `signal` has ended the poll. A server is not told of that signal. */
  readonly reply: Promise<LiveAnswer | undefined>;
  /** Of the reader that has sent it. */
  readonly signal: CancelSignal;
  /** Only the latest is kept, so a reader that is slower than the others compares for itself. */
  difference?: Difference;
}

/** What `liveResults` follows. Documents have exact values unless the context `decodes` them to plain ones. */
export interface LiveSource {
  readonly executor: Executor;
  readonly fields: QueryFields;
  readonly context: CallerContext;
  readonly readers: LiveReaders | undefined;
}

type Result = LiveResult<DocumentObject>;
type LiveResults = AsyncGenerator<Result, void, undefined>;

/** Implements `Cursor.live`. */
export function liveResults(source: LiveSource, options: LiveOptions | undefined): LiveResults {
  return endable((ended) => follow(source, options, ended));
}

async function* follow(
  source: LiveSource,
  options: LiveOptions | undefined,
  ended: CancelSignal,
): LiveResults {
  const { signal } = LIVE_OPTIONS.read(options);
  if (signal?.aborted === true) return;
  const ending = new CancelSource();
  const reader = new LiveReader(source, ending.signal);
  const end = (): void => ending.cancel();
  ended.addEventListener("abort", end);
  signal?.addEventListener("abort", end);
  try {
    for (let results; (results = await reader.next());) for (const result of results) yield result;
  } finally {
    signal?.removeEventListener("abort", end);
  }
}

/** One reader's position, and its copy of the result. */
class LiveReader {
  readonly #source: LiveSource;
  readonly #signal: CancelSignal;
  readonly #consistency: string;
  /** It belongs to one login. The next login starts without a position, and gets a whole result. */
  #since: LivePosition | undefined;
  #loginEnd: CancelSignal | undefined;
  #hasResult = false;
  #stored: readonly LiveDocument[] = [];
  #documents: readonly DocumentObject[] = [];
  /** Ends the latest wait. */
  #resolve: ((ended: undefined) => void) | undefined;

  constructor(source: LiveSource, signal: CancelSignal) {
    this.#source = { ...source, fields: withEncodedQuery(source.fields) };
    this.#signal = signal;
    this.#consistency = JSON.stringify(source.context.consistency);
    signal.addEventListener("abort", () => this.#resolve?.(undefined));
  }

  /** The results of the next answer, which may be none. Gives `undefined` if the query has ended. */
  next(): Promise<Iterable<Result> | undefined> | undefined {
    if (this.#signal.aborted) return undefined;
    if (this.#loginEnd?.aborted === true) this.#since = undefined;
    const loginEnd = (this.#loginEnd = this.#source.readers?.loginEnd?.());
    const poll = this.#poll();
    return new Promise((resolve, reject) => {
      this.#resolve = resolve;
      poll.reply.then(
        (answer) => {
          if (answer !== undefined) resolve(this.#resultsOf(poll, answer));
          // If only the sender of the poll has ended, this reader asks again.
          else resolve(poll.signal.aborted ? [] : undefined);
        },
        (error: unknown) => (loginEnd?.aborted === true ? resolve([]) : reject(error)),
      );
    });
  }

  #poll(): Poll {
    const [since, signal] = [this.#since, this.#signal];
    const { executor, fields, context, readers } = this.#source;
    const key = since === undefined ? "" : `${since.token} ${since.version} ${this.#consistency}`;
    const known = readers?.polls.get(key);
    if (known !== undefined) return known;
    const ask = async (): Promise<LiveAnswer | undefined> => {
      try {
        const request = { type: "live", ...fields, since, waitMs: LIVE_WAIT_MS } as const;
        return await executor.execute(request, { ...context, signal });
      } catch (error) {
        const isClosed = isKvsError(error, "TXN_CLOSED", "CLIENT_CLOSED") && this.#hasResult;
        if (isClosed || signal.aborted) return undefined;
        throw error;
      }
    };
    const poll = { reply: ask().finally(() => readers?.polls.delete(key)), signal };
    if (since !== undefined) readers?.polls.set(key, poll);
    return poll;
  }

  *#resultsOf(poll: Poll, { steps, isWhole, version, token }: LiveAnswer): Generator<Result> {
    const clock = steps.length > FEW_STEPS ? this.#source.readers?.clock : undefined;
    const startMs = clock?.monotonicMs();
    for (let at = 0; at < steps.length && this.#mayShow;) {
      const isSlow =
        clock && steps.length - at > FEW_STEPS && clock.monotonicMs() - startMs! > SLOW_MS;
      const taken = steps.slice(at, isSlow === true ? undefined : at + 1);
      at += taken.length;
      const result = this.#apply(poll, merged(taken), isWhole);
      if (this.#since === undefined || result.changes.length > 0) yield result;
    }
    this.#since = { version, token };
  }

  get #mayShow(): boolean {
    return !this.#signal.aborted && this.#loginEnd?.aborted !== true;
  }

  #apply(poll: Poll, step: LiveStep, isWhole: boolean): Result {
    if (poll.difference?.step !== step) poll.difference = differenceOf(this.#stored, step, isWhole);
    const { difference } = poll;
    const added = decoded(difference.added, this.#source);
    const result = resultOf([...this.#documents, ...added], difference);
    this.#hasResult = true;
    this.#stored = difference.stored;
    this.#documents = [...result.documents];
    return result;
  }
}

/** Each reader decodes for itself, so that none sees what another does to a document. */
export function decoded(
  added: readonly Uint8Array[],
  { context, readers, fields }: LiveSource,
): DocumentObject[] {
  if (context.decodes !== true) return added.map((data) => objectOf(exact({ data })));
  const documents = added.map((data) => objectOf({ data }));
  const longs = readers?.longsOf(fields.collection);
  return longs === undefined ? documents : documents.map(longs);
}

export function merged(steps: readonly LiveStep[]): LiveStep {
  const last = steps.at(-1)!;
  return steps.length === 1 ? last : { ...last, edits: steps.flatMap(({ edits }) => edits) };
}
