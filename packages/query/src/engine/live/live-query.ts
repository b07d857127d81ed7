/**
 * One distinct query, which all its readers share.
 *
 *   waiting ─▶ running ─▶ catching up ─▶ following
 *      ▲                       │             │
 *      └───────────────────────┴─────────────┘  a gap, no spare document left, or a change that it cannot place
 *
 * 1. The history always holds the result of a fresh query at some version, which never goes back.
 * 2. A run reads one snapshot. The commits that are delivered meanwhile wait, and are applied afterwards.
 * 3. Each commit that changes the result is one step of the history. A later run is one step for all that it has passed.
 * 4. A document for which the filter throws only leads to a run, which fails as a fresh query does. Then the query is closed.
 * 5. A run that exceeds its time limit closes the query, whether or not a poll still waits for it.
 */
import { type DocumentValue, entriesOf, isDocument } from "@kvs/codec/internal";
import {
  type CancelSignal,
  CancelSource,
  type KvsError,
  ManyFields,
  type Reservation,
  type Semaphore,
  type Slot,
  type Timer,
  groupOfOwner,
  isKvsError,
  orCanceled,
  sleep,
  throwIfCanceled,
} from "@kvs/env/internal";
import {
  type FindQuery,
  type LiveAnswer,
  type LiveDocument,
  type LivePosition,
  type LiveStep,
  decodeQueryInTurns,
  protocolError,
  type MemoryLimits,
} from "@kvs/protocol/internal";
import { type Timestamp } from "@kvs/txn";
import { QueryExecution } from "../../execution/query-execution.ts";
import { type FilterNode } from "../../language/filter/filter-node.ts";
import { queryError } from "../../language/query-error.ts";
import { type StoredDocument } from "../../language/sort/sorted-runs.ts";
import { type DocumentSource } from "../../plans/collection-view.ts";
import { type QueryPlan, planOf, planOfFilter, underRule } from "../../plans/query-plan.ts";
import { idKeyOf, idOf } from "../../rows/document-id.ts";
import { type RowView } from "../../rows/row-access.ts";
import { type RowStore } from "../../rows/row-store.ts";
import { rowKey, sequenceOf } from "../../rows/rows.ts";
import { type CollectionCommit, type CommitFeed } from "./commit-feed.ts";
import { type DeliveryTime } from "./delivery-time.ts";
import {
  type DocumentChange,
  type LiveCollection,
  type Moment,
  changeOf,
} from "./live-collection.ts";
import { type LiveMemory } from "./live-memory.ts";
import { type HeldDocument, LiveResult, type RowDocument } from "./live-result.ts";
import { type LiveRule } from "./live-rules.ts";
import { textOfBytes } from "./query-dispatch.ts";
import { ResultHistory } from "./result-history.ts";
import { comparePlaces } from "./result-order.ts";

/** A query pauses so many times as long as its latest run has taken, so that it runs for a fifth of the time at most. */
const PAUSE_FACTOR = 4;
/** A run that a stalled disk or a frozen process has held up says nothing about its cost. */
const PAUSE_MS_MAX = 20_000;
/** The least pause of a query that runs again for each change. */
const RERUN_PAUSE_MS = 50;
/** A query with a time limit does not begin its first run once it has had no poll for so long. */
const ABANDONED_MS = 1000;
/** About what a query takes without documents, and for each byte of its encoded form. */
const QUERY_BYTES = 4096;
const QUERY_BYTE_FACTOR = 16;

export interface LiveQueryDependencies {
  readonly rows: RowStore;
  readonly feed: CommitFeed;
  readonly memory: LiveMemory;
  /** Each run takes 1 of it. */
  readonly runs: Semaphore;
  readonly deliveryTime: DeliveryTime;
  readonly onRerun: () => void;
  readonly onClosed: (query: LiveQuery) => void;
}

export interface LiveQueryOptions {
  /** Equal queries have the same key. */
  readonly key: string;
  readonly token: string;
  readonly collection: LiveCollection;
  readonly encoded: Uint8Array;
  readonly rule: LiveRule | undefined;
  readonly limits: MemoryLimits;
  /** As `RequestContext.liveRunMsMax`. */
  readonly runMsMax?: number | undefined;
}

interface SharedRead {
  readonly documents: Promise<readonly LiveDocument[]>;
  /** Of the caller that has begun the read. */
  readonly signal: CancelSignal | undefined;
}

export class LiveQuery extends ManyFields {
  readonly key: string;
  /** No other query has it, on any node. Readers that present it have a result of this very history. */
  readonly token: string;
  readonly collection: LiveCollection;
  /** Each is called when readers have something to look at. */
  readonly waiting: Set<() => void> = new Set();
  /** `undefined` until the first run has ended. */
  #history: ResultHistory | undefined;
  /** When a poll last began or ended. */
  polledAtMs = 0;
  readonly #deps: LiveQueryDependencies;
  #options: LiveQueryOptions;
  /** Ends the wait for a run under the former owner, when the query gets another. */
  #ownerChange: CancelSource | undefined;
  readonly #closing = new CancelSource();
  #source: DocumentSource;
  readonly #resultBytesMax: number;
  #state: "waiting" | "running" | "following" | "closed" = "waiting";
  #result: LiveResult | undefined;
  /** Of the latest run or commit that the result has taken. */
  #version: Timestamp = 0;
  /** Of the latest run. The history has a step for each later commit that has changed the result. */
  #runTs: Timestamp = 0;
  #stepTs: Timestamp = 0;
  /** Whether the commit under way has changed the result. */
  #isChanged = false;
  #postponed: CollectionCommit[] = [];
  #postponedBytes = 0;
  #nextRunMs = 0;
  #charged: Reservation;
  /** Of the result that readers see while the query runs again. */
  #formerBytes = 0;
  /** The reads of `readOnce` that are under way, by their versions. Each belongs to a request. */
  #reads: Map<Timestamp, SharedRead> | undefined;

  constructor(deps: LiveQueryDependencies, options: LiveQueryOptions) {
    super();
    this.#deps = deps;
    this.key = options.key;
    this.token = options.token;
    this.collection = options.collection;
    this.#options = options;
    this.#source = { ...options.collection.source(options.limits), kill: this.closed };
    this.#charged = deps.memory.pool.charge(0, this.owner, this.#source.sortSpace.quota);
    this.#resultBytesMax = Math.min(
      deps.memory.resultBytesMax,
      options.limits.memoryBytes ?? Infinity,
    );
  }

  /** Its reason is what readers are told. */
  get closed(): CancelSignal {
    return this.#closing.signal;
  }

  get owner(): string | undefined {
    return this.#source.sortSpace.quota?.shareOwner;
  }

  /** The result is the same at all versions from this one on that the query `covers`. */
  get changedTs(): Timestamp {
    return Math.max(this.#runTs, this.#stepTs);
  }

  /** Whether it runs, or waits for its run. */
  get isRunning(): boolean {
    return this.#state === "waiting" || this.#state === "running";
  }

  get isStarting(): boolean {
    return this.isRunning && this.#history === undefined;
  }

  /** The newest version of which the history is known to hold the result. */
  get currentTs(): Timestamp {
    if (this.#state !== "following") return this.#version;
    return Math.max(this.#version, this.#deps.feed.deliveredTs(this.collection));
  }

  /** Runs the query, as soon as its pause is over and there is room for another run. */
  start(): void {
    void this.#run().catch((error: unknown) => this.#fail(error));
  }

  /**
   * Makes a reader the owner if the present owner is a subject that uses more of its shares. A subject
   * could otherwise open a popular query first, and starve it by filling its own shares.
   */
  offerTo(limits: MemoryLimits): void {
    const { runs, memory } = this.#deps;
    const from = this.owner;
    const to = limits.memoryQuota?.shareOwner;
    if (to === undefined || from === to || groupOfOwner(from) === undefined) return;
    const before = this.#charged;
    const moreRuns = runs.heldBy(from!) - runs.heldBy(to);
    const holdsMore = memory.pool.heldBy(from!) > memory.pool.heldBy(to) + before.bytes;
    if (moreRuns < 0 || !(holdsMore || (moreRuns > 0 && this.#state === "waiting"))) return;
    this.#charged = memory.pool.charge(before.bytes, to, limits.memoryQuota);
    before.release();
    this.#options = { ...this.#options, limits };
    this.#source = { ...this.collection.source(limits), kill: this.closed };
    this.#ownerChange?.cancel();
  }

  close(reason?: KvsError): void {
    if (this.#state === "closed") return;
    this.#leave("closed");
    this.#closing.cancel(reason);
    this.#history = undefined;
    this.#charged.release();
    this.#deps.onClosed(this);
    this.#wake();
  }

  /**
   * The steps behind a position, perhaps none, or else the whole result.
   *
   * @returns `undefined` while that would be older than `version`.
   */
  answerTo(since: LivePosition | undefined, version: Timestamp): LiveAnswer | undefined {
    const position = { token: this.token, version: this.currentTs };
    const isKnown = since?.token === position.token && since.version <= position.version;
    const steps = isKnown ? this.#history?.stepsAfter(since.version) : undefined;
    if (steps !== undefined) return { ...position, isWhole: false, steps };
    if (this.#history === undefined || position.version < version) return undefined;
    const whole = { version: position.version, edits: this.#history.whole };
    return { ...position, isWhole: true, steps: [whole] };
  }

  /** Whether the steps up to a version lead to the result at that version. Those of a run pass over the versions before it. */
  covers(version: Timestamp): boolean {
    return this.#history !== undefined && this.#runTs <= version && version <= this.currentTs;
  }

  /** @returns `undefined` unless the present result is that of this version. */
  documentsAt(version: Timestamp): readonly LiveDocument[] | undefined {
    return this.covers(version) && this.#stepTs <= version ? this.#history!.documents : undefined;
  }

  /** @param fromTs The version of an earlier answer. @returns `undefined` if the history lacks some of them. */
  stepsBetween(fromTs: Timestamp, toTs: Timestamp): readonly LiveStep[] | undefined {
    if (fromTs > toTs || !this.covers(toTs)) return undefined;
    return this.#history!.stepsAfter(fromTs)?.filter(({ version }) => version <= toTs);
  }

  /**
   * Reads the result at a snapshot. Callers with the same version share the read of the first one. That read uses the first
   * caller's view and ends with its signal, and then the next caller begins again.
   */
  async readOnce(
    view: RowView,
    signal: CancelSignal | undefined,
  ): Promise<readonly LiveDocument[]> {
    const version = view.timestamp!;
    const reads = (this.#reads ??= new Map<Timestamp, SharedRead>());
    for (let read; (read = reads.get(version));) {
      try {
        return await (signal === undefined ? read.documents : orCanceled(read.documents, signal));
      } catch (error) {
        throwIfCanceled(signal);
        if (read.signal?.aborted !== true) throw error;
      }
    }
    const documents = this.#readByCopy(view, signal).finally(() => reads.delete(version));
    reads.set(version, { documents, signal });
    return documents;
  }

  /** The copy has the limits of this query, and no readers. */
  async #readByCopy(
    view: RowView,
    signal: CancelSignal | undefined,
  ): Promise<readonly LiveDocument[]> {
    const { runs, onRerun } = this.#deps;
    const slot = await runs.take(signal, this.owner);
    const copy = new LiveQuery({ ...this.#deps, onClosed: () => undefined }, this.#options);
    const close = (): void => copy.close();
    signal?.addEventListener("abort", close);
    try {
      throwIfCanceled(signal);
      onRerun();
      const plan = await copy.#plan();
      return (await copy.#readAt(await this.collection.at(view, copy.#source), plan)).visible();
    } finally {
      signal?.removeEventListener("abort", close);
      close();
      slot.release();
    }
  }

  /**
   * Waits for a step, the end of a run, or the signal.
   *
   * @param alsoWake Arranges one more reason to wake.
   */
  untilNews(
    signal: CancelSignal | undefined,
    alsoWake: (wake: () => void) => Timer | undefined,
  ): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        if (!this.waiting.delete(wake)) return;
        timer?.cancel();
        signal?.removeEventListener("abort", wake);
        this.polledAtMs = this.#deps.rows.clock.monotonicMs();
        resolve();
      };
      const timer = alsoWake(wake);
      signal?.addEventListener("abort", wake);
      this.waiting.add(wake);
    });
  }

  /** Forgets the steps up to a version. */
  forgetSteps(version: Timestamp): void {
    const before = this.#history?.bytes ?? 0;
    this.#history?.forgetUntil(version);
    const freed = Math.min(before - (this.#history?.bytes ?? 0), this.#charged.bytes);
    this.#charged.add(-freed);
  }

  /** Keeps a commit that is delivered while the query runs. */
  postpone(commit: CollectionCommit): void {
    this.#postponedBytes += commit.bytes;
    if (this.#postponedBytes <= this.#deps.rows.thresholds.liveWaitingBytes)
      this.#postponed.push(commit);
    else {
      const beforeTs = (this.#postponed[0] ?? commit).beforeTs;
      this.#postponed = [{ beforeTs, timestamp: commit.timestamp, rows: undefined, bytes: 0 }];
    }
  }

  /** As `LiveResult.mayChange`. */
  mayChange(key: string, stored: StoredDocument | undefined): boolean {
    return this.#state === "following" && this.#result!.mayChange(key, stored);
  }

  /** Takes one row of a commit. Readers see it after `endCommit`. */
  applyChange(commit: CollectionCommit, change: DocumentChange): Promise<void> | undefined {
    return this.#follows(commit) ? this.#applyInTime(commit, change) : undefined;
  }

  endCommit(commit: CollectionCommit): void {
    if (this.#follows(commit)) this.#end(commit);
  }

  passGap(gap: CollectionCommit): void {
    if (this.#follows(gap)) this.#runAgain(gap);
  }

  /** A run may have read a snapshot that is newer than the commits that are still being delivered. */
  #follows({ timestamp }: CollectionCommit): boolean {
    return this.#state === "following" && timestamp > this.#version;
  }

  /** Runs again in place of a change for which its subject has no time left. */
  #applyInTime(commit: CollectionCommit, change: DocumentChange): Promise<void> {
    const { owner } = this;
    if (groupOfOwner(owner) === undefined) return this.#apply(commit, change);
    const result = this.#result;
    const giveUp = (): void => {
      if (result === this.#result) this.#runAgain(commit);
    };
    return this.#deps.deliveryTime.spend(owner!, () => this.#apply(commit, change), giveUp);
  }

  async #apply(commit: CollectionCommit, { key, document }: DocumentChange): Promise<void> {
    const result = this.#result!;
    const outcome = await result.apply(key, document).catch((error: unknown) => {
      if (!isKvsError(error)) throw error;
      return "needs-run" as const;
    });
    if (result !== this.#result) return;
    // A later row of the commit may make room again. A run tells whether the result is too large in the end.
    if (outcome === "needs-run" || result.bytes > this.#resultBytesMax) this.#runAgain(commit);
    else if (outcome === "changed") this.#isChanged = true;
  }

  #end(commit: CollectionCommit): void {
    const result = this.#result!;
    if (!result.isSufficient) return this.#runAgain(commit);
    this.#version = commit.timestamp;
    if (!this.#isChanged) return;
    this.#isChanged = false;
    const precedes = (old: HeldDocument, next: HeldDocument): boolean =>
      comparePlaces(old, next, result.order!) <= 0;
    try {
      const hasStep = this.#history!.advance(result.visible(), commit.timestamp, precedes);
      if (hasStep) this.#stepTs = commit.timestamp;
      this.#charge();
      if (hasStep) this.#wake();
    } catch (error) {
      this.#fail(error);
    }
  }

  #runAgain({ beforeTs }: CollectionCommit): void {
    this.#version = Math.max(this.#version, beforeTs);
    this.#formerBytes = this.#result!.bytes;
    this.#leave("waiting");
    this.#deps.onRerun();
    this.start();
  }

  #leave(state: "waiting" | "closed"): void {
    this.#state = state;
    this.collection.running.delete(this);
    this.collection.dispatch.delete(this);
    this.#result?.close();
    this.#result = undefined;
    this.#isChanged = false;
    this.#postponed = [];
    this.#postponedBytes = 0;
  }

  async #run(): Promise<void> {
    const { clock } = this.#deps.rows;
    const pauseMs = this.#nextRunMs - clock.monotonicMs();
    if (pauseMs > 0) await sleep(clock, pauseMs, this.closed);
    const endRun = await this.#beginRun();
    const isFirst = this.#history === undefined;
    const startMs = clock.monotonicMs();
    const result = await this.#read().finally(endRun);
    throwIfCanceled(this.closed);
    const endMs = clock.monotonicMs();
    // The first run is often followed at once by the creation of the collection.
    const restMs = isFirst ? 0 : Math.min(PAUSE_FACTOR * (endMs - startMs), PAUSE_MS_MAX);
    this.#nextRunMs = endMs + Math.max(restMs, result.order === undefined ? RERUN_PAUSE_MS : 0);
    await this.#catchUp(result);
  }

  /** Waits for room for a run, and starts the timer of rule 5. @returns What to call when the run has ended. */
  async #beginRun(): Promise<() => void> {
    const { rows } = this.#deps;
    const slot = await this.#takeRun();
    const { runMsMax } = this.#options;
    if (runMsMax === undefined) return () => slot.release();
    const isIdle = rows.clock.monotonicMs() - this.polledAtMs >= ABANDONED_MS;
    if (this.isStarting && this.waiting.size === 0 && isIdle) this.close();
    const timer = rows.clock.schedule(runMsMax, () => this.close(runTooSlow(runMsMax)));
    return () => {
      timer.cancel();
      slot.release();
    };
  }

  /** Waits for a slot, and begins anew if the query's owner changes meanwhile. */
  async #takeRun(): Promise<Slot> {
    for (;;) {
      const change = new CancelSource();
      this.#ownerChange = change;
      // A listener that stayed on `closed` would be kept for each run of the query's life.
      const cancel = (): void => change.cancel();
      throwIfCanceled(this.closed);
      this.closed.addEventListener("abort", cancel);
      try {
        return await this.#deps.runs.take(change.signal, this.owner);
      } catch (error) {
        if (!change.signal.aborted) throw error;
      } finally {
        this.closed.removeEventListener("abort", cancel);
        this.#ownerChange = undefined;
      }
    }
  }

  async #plan(): Promise<QueryPlan> {
    const { encoded, rule } = this.#options;
    const { budget } = this.#deps.rows;
    await budget.begin();
    this.#source.sortSpace.quota?.takeTurn?.();
    this.#charge();
    const query = await decodeQueryInTurns(encoded, budget);
    const given = planOf(query);
    requireRepeatable(given, query);
    return underRule(given, rule && planOfFilter(rule.filter));
  }

  /** Reads the result at one snapshot, and shows it to readers. */
  async #read(): Promise<LiveResult> {
    const given = await this.#plan();
    throwIfCanceled(this.closed);
    this.#state = "running";
    this.collection.running.add(this);
    const moment = await this.collection.open(this.#source);
    try {
      const result = await this.#readAt(moment, given);
      this.#version = moment.view.timestamp!;
      this.#runTs = this.#version;
      if (this.#history === undefined)
        this.#history = new ResultHistory(
          result.visible(),
          this.#version,
          this.#deps.rows.thresholds.liveHistoryBytes,
        );
      else this.#history.advance(result.visible(), this.#version);
      this.#formerBytes = 0;
      this.#charge();
      this.#wake();
      return result;
    } finally {
      moment.view.close();
    }
  }

  async #readAt(moment: Moment, given: QueryPlan): Promise<LiveResult> {
    const plan = (moment.collation && given.under?.(moment.collation)) ?? given;
    const wider = {
      ...plan,
      skip: 0,
      limit: LiveResult.capacityOf(plan, this.#deps.rows.thresholds.liveSpareDocuments),
      under: undefined,
    };
    const run = new QueryExecution(wider, moment.source);
    for await (const documents of run.found()) {
      const result = this.#resultOf(plan, run);
      for (const stored of documents) {
        await result.append(await rowDocumentOf(stored, moment, result));
        if (result.bytes > this.#resultBytesMax) throw resultTooLarge(this.#resultBytesMax);
        this.#charge();
        if (result.isCut) return result;
      }
    }
    return this.#resultOf(plan, run);
  }

  /** The result is made once the run has chosen its plan. */
  #resultOf(plan: QueryPlan, run: QueryExecution): LiveResult {
    throwIfCanceled(this.closed);
    const { dispatch } = this.collection;
    return (this.#result ??= new LiveResult(plan, run, {
      source: this.#source,
      bytesMax: this.#resultBytesMax,
      spareMin: this.#deps.rows.thresholds.liveSpareDocuments,
      keys: {
        add: (key) => dispatch.addHolder(this, key),
        delete: (key) => dispatch.deleteHolder(this, key),
      },
    }));
  }

  async #catchUp(result: LiveResult): Promise<void> {
    while (this.#postponed.length > 0) {
      const commit = this.#postponed.shift()!;
      this.#postponedBytes -= commit.bytes;
      if (commit.timestamp <= this.#version) continue;
      if (commit.rows === undefined) return this.#runAgain(commit);
      for (const row of commit.rows) {
        await this.#applyInTime(commit, changeOf(row));
        await this.#deps.rows.budget.wait();
        if (result !== this.#result) return;
      }
      this.#end(commit);
      if (result !== this.#result) return;
      this.#wake();
    }
    this.#postponedBytes = 0;
    this.#state = "following";
    this.collection.running.delete(this);
    this.collection.dispatch.add(this, result.plan);
    this.#wake();
  }

  /** @throws {KvsError} `MEMORY_LIMIT`; why it is closed. */
  #charge(): void {
    throwIfCanceled(this.closed);
    const { memory } = this.#deps;
    const { encoded, rule } = this.#options;
    const missing = (): number =>
      QUERY_BYTES +
      QUERY_BYTE_FACTOR * (rule?.key.length ?? 0) +
      Math.max(QUERY_BYTE_FACTOR * encoded.length, this.#result?.plan.sizeBytes ?? 0) +
      (this.#result?.bytes ?? 0) +
      this.#formerBytes +
      (this.#history?.bytes ?? 0) -
      this.#charged.bytes;
    const { quota } = this.#source.sortSpace;
    if (quota?.hasSpare(missing()) === false) this.forgetSteps(this.#version);
    const isNew = this.#history === undefined;
    if (!memory.hasRoom(missing(), isNew, this.owner))
      memory.reclaim(memory.hasRoom(missing(), isNew, undefined) ? this.owner : undefined);
    throwIfCanceled(this.closed);
    const bytes = missing();
    if (bytes > 0) {
      quota?.require(bytes);
      memory.requireRoom(bytes, isNew, this.owner);
    }
    this.#charged.add(bytes);
  }

  #fail(error: unknown): void {
    if (!isKvsError(error)) throw error;
    this.close(error);
  }

  #wake(): void {
    for (const wake of this.waiting) wake();
  }
}

async function rowDocumentOf(
  stored: StoredDocument,
  { view, space }: Moment,
  { order }: LiveResult,
): Promise<RowDocument> {
  const idKey = idKeyOf(idOf(stored))!;
  const row = order?.isByInsertion === true ? await view.read(rowKey(space!, idKey)) : undefined;
  return {
    key: textOfBytes(idKey),
    sequence: row === undefined ? 0 : sequenceOf(row.value),
    stored,
  };
}

/** What gives another value each time that it is evaluated. `$sampleRate` is parsed into `$rand`. */
const CHANGING_OPERATORS = new Set(["$rand", "$currentDate", "$createUUID", "$createObjectId"]);
const CHANGING_VARIABLE = /^\$\$(?:NOW|CLUSTER_TIME)(?![^.])/;

/** @throws {KvsError} `BAD_OPTION` if the result can change without a commit. */
function requireRepeatable({ filter }: QueryPlan, query: FindQuery): void {
  const name = changingIn([expressionsIn(filter), query.projection, query.let] as DocumentValue);
  if (name === undefined) return;
  const message = `a live query cannot use ${name}, because its result would change without a write; use a fixed value instead`;
  throw protocolError("BAD_OPTION", message);
}

function expressionsIn(filter: FilterNode): DocumentValue[] {
  if (filter.type === "expr") return [filter.expression];
  if (filter.type === "not") return expressionsIn(filter.filter);
  return "filters" in filter ? filter.filters.flatMap(expressionsIn) : [];
}

function changingIn(value: DocumentValue | undefined): string | undefined {
  if (typeof value === "string") return CHANGING_VARIABLE.exec(value)?.[0];
  let parts: readonly DocumentValue[] = Array.isArray(value) ? value : [];
  if (value !== undefined && isDocument(value)) {
    const members = entriesOf(value);
    const operator = members.find(([name]) => CHANGING_OPERATORS.has(name));
    if (operator !== undefined) return operator[0];
    parts = members.filter(([name]) => name !== "$literal").map(([, member]) => member);
  }
  for (const part of parts) {
    const name = changingIn(part);
    if (name !== undefined) return name;
  }
  return undefined;
}

function runTooSlow(limitMs: number): KvsError {
  const message =
    `the live query exceeded the time limit of ${limitMs} ms per run for ruled callers; ` +
    "add an index, request less data, or raise limits.ruled.query_time";
  return protocolError("OPERATION_KILLED", message);
}

function resultTooLarge(limitBytes: number): KvsError {
  const message =
    `the result of the live query, including skipped documents, exceeds the memory limit of ${limitBytes} ` +
    "bytes; set a limit, narrow the filter, or project fewer fields";
  return queryError("QUERY_TOO_LARGE", message, { limitBytes });
}
