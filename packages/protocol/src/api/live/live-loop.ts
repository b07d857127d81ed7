/** Implements `Database.live`: a loop over a `LiveGroup` of its own, which polls only while somebody waits for it. */
import { type CancelSignal, CancelSource } from "@kvs/env";
import { badArgument } from "../../base/arguments.ts";
import { checkGroupSize } from "../../requests/live-requests.ts";
import { type LiveEntry, changesBetween } from "./live-changes.ts";
import { type GroupedSource, LiveGroup, isSameConsistency } from "./live-group.ts";
import { LIVE_OPTIONS, type LiveOptions, type LiveReaders, type LiveResult } from "./live-query.ts";

/** The cursors for `db.live`, under names of your choice. */
export type LiveCursors<Documents> = {
  readonly [Name in keyof Documents]: { live(): AsyncIterable<LiveResult<Documents[Name]>> };
};

/**
 * The result of each query in `db.live`. All results have the same `version`. A result that has not
 * changed has no `changes`.
 */
export type LiveResults<Documents> = {
  readonly [Name in keyof Documents]: LiveResult<Documents[Name]>;
};

/** Yields the results of several live queries, all at one version. */
export interface LiveLoop<Documents> extends AsyncIterable<LiveResults<Documents>> {
  /** Waits for the next results. */
  next(): Promise<IteratorResult<LiveResults<Documents>, undefined>>;
  /** Ends the loop, even while it is waiting for results. */
  return(): Promise<IteratorResult<LiveResults<Documents>, undefined>>;
  /**
   * Resolves once the results include all of this handle's writes that were acknowledged before the
   * call, even writes that changed nothing. If the loop was waiting for results, it has received
   * them by then. Otherwise, it gets them in its next iteration. The call also resolves if the loop
   * ends.
   *
   * @throws {KvsError} The error that ended the loop.
   */
  caughtUp(): Promise<void>;
}

type Named = Record<string, unknown>;
type Step = IteratorResult<LiveResults<Named>, undefined>;

interface NamedQuery {
  readonly name: string;
  readonly source: GroupedSource;
  latest: readonly LiveEntry<unknown>[];
  /** What the loop has received last. */
  given: readonly LiveEntry<unknown>[];
}

const DONE: Step = { done: true, value: undefined };

export class GroupLoop implements LiveLoop<Named> {
  readonly #queries: readonly NamedQuery[];
  readonly #group: LiveGroup;
  readonly #signal: LiveOptions["signal"];
  readonly #ending = new CancelSource();
  /** The calls of `next` that wait. */
  readonly #takers: ((step: Step | Promise<Step>) => void)[] = [];
  #loginEnd: CancelSignal | undefined;
  #starting: Promise<void> | undefined;
  /** Present while the loop has not received the latest results. */
  #version: number | undefined;
  #error: Error | undefined;

  /** @throws {KvsError} `BAD_OPTION`. */
  constructor(readers: LiveReaders, cursors: object, options: LiveOptions | undefined) {
    this.#signal = LIVE_OPTIONS.read(options).signal;
    this.#queries = queriesOf(cursors, readers);
    this.#group = new LiveGroup(readers, () => this.#takers.length > 0);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  next(): Promise<Step> {
    return new Promise((resolve) => {
      this.#takers.push(resolve);
      this.#starting ??= this.#start();
      this.#give();
      this.#group.resume();
    });
  }

  async return(): Promise<Step> {
    this.#end();
    return DONE;
  }

  async caughtUp(): Promise<void> {
    await (this.#starting ??= this.#start());
    await this.#group.caughtUp();
    if (this.#error !== undefined) throw this.#error;
  }

  async #start(): Promise<void> {
    if (this.#signal?.aborted === true || this.#ending.signal.aborted) return this.#end();
    this.#signal?.addEventListener("abort", this.#abort);
    for (const { source } of this.#queries) await source.readers.setUp?.().catch(this.#end);
    this.#addQueries();
  }

  /** Runs again for each login. The results of an earlier login that the loop has not received are dropped. */
  readonly #addQueries = (): void => {
    if (this.#ending.signal.aborted) return;
    const loginEnd = (this.#loginEnd = this.#queries[0]!.source.readers.loginEnd?.());
    const end = (error?: unknown): void => {
      if (loginEnd?.aborted !== true) this.#end(error);
    };
    this.#version = undefined;
    for (const query of this.#queries) {
      const show = (entries: NamedQuery["latest"], version: number): void => {
        query.latest = entries;
        this.#version = version;
        void Promise.resolve().then(() => this.#give()); // after the other queries of this answer
      };
      this.#group.add(query.source, { show, end }, this.#ending.signal);
    }
    loginEnd?.addEventListener("abort", this.#addQueries);
  };

  #give(): void {
    const [version, error] = [this.#version, this.#error];
    if (this.#ending.signal.aborted)
      for (const take of this.#takers.splice(0))
        take(error === undefined ? DONE : Promise.reject(error));
    if (version === undefined || this.#takers.length === 0) return;
    this.#version = undefined;
    const results = this.#queries.map((query) => {
      const { name, given, latest } = query;
      query.given = latest;
      const changes = given === latest ? [] : changesBetween(given, latest);
      return [
        name,
        { documents: latest.map(({ document }) => document), changes, version },
      ] as const;
    });
    this.#takers.shift()!({ done: false, value: Object.fromEntries(results) });
  }

  readonly #abort = (): void => this.#end();

  readonly #end = (error?: unknown): void => {
    if (this.#ending.signal.aborted) return;
    this.#error = error as Error | undefined;
    this.#signal?.removeEventListener("abort", this.#abort);
    this.#loginEnd?.removeEventListener("abort", this.#addQueries);
    this.#ending.cancel();
    this.#give();
  };
}

function queriesOf(cursors: object | undefined, { executor }: LiveReaders): NamedQuery[] {
  const named = Object.entries(cursors ?? {}) as [
    string,
    { "~source"?(): GroupedSource } | undefined,
  ][];
  checkGroupSize(named.length);
  const queries = named.map(([name, cursor]) => {
    const source = cursor?.["~source"]?.();
    if (source?.readers.executor === executor) return { name, source, latest: [], given: [] };
    throw badArgument(
      name,
      `"${name}" must be a cursor from this database handle, as in db.live({ ${name}: db.collection(…).find(…) })`,
    );
  });
  if (queries.every(({ source }) => isSameConsistency(source, queries[0]!.source))) return queries;
  throw badArgument(
    "consistency",
    "all live queries in a group must have the same consistency, because they are read together",
  );
}
