/**
 * Results that a driver fetches in batches.
 *
 * 1. A cursor serves any connection of its owner. To everybody else it does not exist.
 * 2. It ends with its last document, an error, `killCursors`, its transaction, its database or the gateway; when its time
 *    is over (cursor-lifetimes.ts); and to make room for others (cursor-limits.ts). It also ends if a connection closes
 *    while a batch is made for it, since that batch is lost.
 * 3. A cursor that was ended early fails. It never passes for complete. One that the server kills
 *    gives its memory back at once, and keeps only its id to say why.
 * 4. A batch counts as its owner's request memory while it grows. Once that is short, it ends at the size of KVS's own batches.
 *    A single batch cannot end early, and is refused: batches that hold memory while they wait for more would block each other.
 */
import { DOCUMENT_MAX_BYTES, isShortDocument } from "@kvs/codec/internal";
import {
  BufferPool,
  type CancelSignal,
  EngineTurns,
  type Environment,
  FreshMap,
  type KvsError,
  ManyFields,
  type Reservation,
  type Soon,
  TurnBudget,
  type Turns,
  shortcutsOf,
} from "@kvs/env/internal";
import {
  type Batch,
  type Batches,
  CURSOR_BATCH_BYTES,
  CURSOR_BATCH_DEFAULT,
  type CursorCharge,
  type FoundDocument,
  type GatewayCursorContext,
  type RequestContext,
  type RequestOf,
  type ResultSink,
} from "@kvs/protocol/internal";
import type { Command, Reply, Scope } from "../command.ts";
import { ServerParameters } from "../parameters.ts";
import { Found, FoundBatch } from "../wire/bson.ts";
import { CursorLifetimes } from "./cursor-lifetimes.ts";
import { type BoundedCursor, CursorLimits } from "./cursor-limits.ts";
import { mongoError } from "./errors.ts";
import { membersOf } from "./members.ts";

/** As in MongoDB. */
const FIRST_BATCH_DOCUMENTS = 101;
/** What an element of an array takes beside its value: its type and its index. */
const ELEMENT_BYTES = 10;
/** A cursor whose last step is longer stays among the server's operations while it has that step, so that it can be killed. */
const UNLISTED_BYTES_MAX: number = 16 << 10;

export interface CursorOptions {
  /** `database.collection`. */
  readonly namespace: string;
  /** Documents of the first batch. */
  readonly batchSize?: number | undefined;
  readonly isSingleBatch?: boolean | undefined;
  /** `noCursorTimeout`. */
  readonly isLongLived?: boolean | undefined;
  /** Whether its documents are the unchanged results of its request, so that a sink may take them. */
  readonly takesResults?: boolean;
  /** Its batches, if it is a change stream or a tailable cursor. */
  readonly stream?: Stream;
}

/** Batches that are given out as they come, empty ones too. */
export interface Stream extends Batches<FoundDocument> {
  /** Says how long the next step waits for an event. */
  waitFor(waitMs: number | undefined): void;
  /** The place after the last step of a change stream. */
  readonly resumeToken: Reply | undefined;
}

/** The cursors of one gateway. */
export class Cursors {
  readonly lifetimes: CursorLifetimes;
  readonly #limits: CursorLimits;
  readonly #environment: Environment;
  readonly #turns: Turns;
  readonly #buffers: BufferPool;
  readonly #open = new FreshMap<bigint, Cursor>();
  #isClosed = false;

  constructor(environment: Environment, parameters: ServerParameters = new ServerParameters()) {
    this.#environment = environment;
    const shortDocument = shortcutsOf(environment)["short-document"];
    this.#turns = new EngineTurns(TurnBudget.of(environment.clock), shortDocument);
    this.lifetimes = new CursorLifetimes(
      environment.clock,
      () => parameters.values.cursorTimeoutMillis,
    );
    this.#limits = new CursorLimits(environment);
    this.#buffers = new BufferPool(environment.memory?.limitBytes);
  }

  get count(): number {
    return this.#open.size;
  }

  /** Those that the gateway has ended because they were idle: for too long, or when others needed their room. */
  get timedOutCount(): number {
    return this.lifetimes.expiredCount + this.#limits.evictedCount;
  }

  /**
   * Answers with the first batch, and keeps the rest.
   *
   * @param begin Is given a context without the deadline and the signal of the command, which the cursor outlives.
   */
  async start(
    command: Command,
    scope: Scope,
    options: CursorOptions,
    begin: (context: RequestContext) => Soon<Batches<FoundDocument>>,
  ): Promise<Reply> {
    const id = this.#newId();
    const results: ResultSink = {
      take: (bytes, from, to, key) => cursor.take(bytes, from, to, key),
    };
    const context: GatewayCursorContext = {
      ...contextOfCursor(scope),
      results: options.takesResults === true ? results : undefined,
      // A stream reads nothing ahead, and opens and closes the cursors of its steps itself.
      onCursorClosed: (killedFor) => {
        if (options.stream === undefined) void this.#open.get(id)?.lose(killedFor ?? killed());
      },
      keepsLastStep: ({ items }, end) => {
        const open = options.stream === undefined ? this.#open.get(id) : undefined;
        if (open === undefined || bytesOf(items as FoundDocument[]) <= UNLISTED_BYTES_MAX)
          return false;
        open.endWith(end);
        return true;
      },
    };
    const batches = await begin(context);
    const cursor: Cursor = new Cursor(this.#environment, batches, {
      ...options,
      owner: command.owner,
      shareOwner: command.caller.shareOwner,
      charge: command.caller.newCursorCharge?.(),
      database: command.database,
      transactionEnd: scope.transactionEnd,
      limits: this.#limits,
      turns: this.#turns,
      buffers: this.#buffers,
      onEnd: () => {
        this.#open.delete(id);
        this.lifetimes.remove(cursor);
      },
    });
    this.#open.set(id, cursor);
    if (this.#isClosed) void cursor.end();
    const firstBatch = await cursor.next(
      options.batchSize ?? FIRST_BATCH_DOCUMENTS,
      command.signal,
    );
    const isLast = cursor.isComplete || options.isSingleBatch === true;
    if (!cursor.isEnded) {
      cursor.release = scope.keep();
      this.lifetimes.add(cursor, command, options.isLongLived === true);
    }
    const postBatchResumeToken = options.stream?.resumeToken;
    return {
      cursor: { firstBatch, postBatchResumeToken, id: isLast ? 0n : id, ns: options.namespace },
    };
  }

  /** As `start`, for a `find` outside a transaction whose limit is 1. It makes no cursor for a short document. */
  async findOne(
    command: Command,
    scope: Scope,
    options: CursorOptions,
    request: RequestOf<"find">,
  ): Promise<Reply> {
    const { signal } = command;
    const batches = await scope.executor.execute(request, contextOfCursor(scope));
    let closing: Promise<void> | undefined;
    const stop = (): void => void (closing = batches.close());
    let found: FoundDocument | undefined;
    signal.addEventListener("abort", stop);
    try {
      for (let isEnd = false; !isEnd && found === undefined && !signal.aborted;) {
        const step = await batches.next(2, CURSOR_BATCH_BYTES);
        found = step.items[0];
        isEnd = step.isEnd;
      }
    } finally {
      signal.removeEventListener("abort", stop);
      await (closing ?? batches.close());
    }
    if (signal.aborted) throw killed();
    if (found !== undefined && !isShortDocument(found.data.length, this.#turns))
      return this.start(command, scope, options, () => batchesOf([found]));
    const firstBatch = found === undefined ? [] : [new Found(found)];
    return { cursor: { firstBatch, id: 0n, ns: options.namespace } };
  }

  async getMore(command: Command, scope: Scope): Promise<Reply> {
    const members = membersOf(command);
    const id = cursorId(members.value(command.name));
    const ns = `${command.database}.${members.text("collection") ?? members.missing("collection")}`;
    const batchSize = members.integer("batchSize") ?? 0;
    const cursor = this.#owned(id, command);
    if (cursor === undefined) throw notFound(id);
    const { namespace, transactionEnd, stream } = cursor.facts;
    if (namespace !== ns)
      throw mongoError("Unauthorized", `cursor ${id} belongs to ${namespace}, not to ${ns}`);
    if (transactionEnd !== scope.transactionEnd) {
      const message =
        `cursor ${id} must be read where it was opened: in the same transaction, ` +
        "or outside of any transaction";
      throw mongoError("IllegalOperation", message);
    }
    if (cursor.isBusy) throw mongoError("CursorInUse", `cursor id ${id} is already in use`);
    stream?.waitFor(members.integer("maxTimeMS"));
    const nextBatch = await cursor.next(batchSize === 0 ? Infinity : batchSize, command.signal);
    this.lifetimes.noteBatch(cursor);
    const postBatchResumeToken = stream?.resumeToken;
    return { cursor: { nextBatch, postBatchResumeToken, id: cursor.isComplete ? 0n : id, ns } };
  }

  /** Whether the cursor of a `getMore` is a change stream or tailable. */
  isStream(getMore: Command): boolean {
    return this.#named(getMore)?.facts.stream !== undefined;
  }

  has(getMore: Command): boolean {
    return this.#named(getMore) !== undefined;
  }

  async end(getMore: Command): Promise<void> {
    await this.#named(getMore)?.end();
  }

  async kill(command: Command): Promise<Reply> {
    const members = membersOf(command);
    members.text(command.name);
    if (members.array("cursors") === undefined) members.missing("cursors");
    const cursorsKilled: bigint[] = [];
    const cursorsNotFound: bigint[] = [];
    for (const id of (members.value("cursors") as unknown[]).map(cursorId)) {
      const cursor = this.#owned(id, command);
      (cursor === undefined ? cursorsNotFound : cursorsKilled).push(id);
      await cursor?.end();
    }
    return { cursorsKilled, cursorsNotFound, cursorsAlive: [], cursorsUnknown: [] };
  }

  /** Runs `drop`, then empties the cursors that were open in the database. A change stream has yet to report the drop. */
  async dropping(database: string, drop: () => Promise<Reply>): Promise<Reply> {
    const doomed = [...this.#open.values()].filter(
      ({ facts }) =>
        facts.database === database && (facts.stream ?? facts.transactionEnd) === undefined,
    );
    const reply = await drop();
    await Promise.all(doomed.map((cursor) => cursor.loseDatabase()));
    return reply;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(Array.from(this.#open.values(), (cursor) => cursor.end()));
  }

  #named(getMore: Command): Cursor | undefined {
    return this.#owned(cursorId(membersOf(getMore).value(getMore.name)), getMore);
  }

  #owned(id: bigint, { owner }: Command): Cursor | undefined {
    const cursor = this.#open.get(id);
    return cursor?.facts.owner === owner ? cursor : undefined;
  }

  /** From 2^62 on: a driver makes a smaller long a number, and may send that back as another type. */
  #newId(): bigint {
    const { random } = this.#environment;
    for (;;) {
      const id = (BigInt(2 ** 30 + random.below(2 ** 30)) << 32n) | BigInt(random.nextUint32());
      if (!this.#open.has(id)) return id;
    }
  }
}

/** Returns the batch in the reply of a cursor, which the connection releases when it is sent. */
export function batchIn(reply: Reply): FoundBatch | undefined {
  const cursor = reply["cursor"] as Reply | undefined;
  const batch = cursor?.["firstBatch"] ?? cursor?.["nextBatch"];
  return batch instanceof FoundBatch ? batch : undefined;
}

function contextOfCursor({ context }: Scope): RequestContext {
  return { ...context, deadlineMs: undefined, signal: undefined };
}

function bytesOf(documents: readonly FoundDocument[]): number {
  return documents.reduce((bytes, { data }) => bytes + data.length, 0);
}

function notFound(id: bigint): Error {
  const reasons =
    "it was closed, was idle for too long, or was evicted to make room for newer cursors";
  return mongoError("CursorNotFound", `cursor id ${id} not found: ${reasons}; run the query again`);
}

function killed(): KvsError {
  return mongoError(
    "CursorKilled",
    "the cursor was killed while it was being read; run the query again",
  );
}

function cursorId(value: unknown): bigint {
  if (typeof value === "bigint") return value;
  throw mongoError("TypeMismatch", "a cursor id must be a long");
}

interface CursorFacts extends CursorOptions {
  readonly owner: string;
  readonly shareOwner: string | undefined;
  readonly charge: CursorCharge | undefined;
  readonly database: string;
  readonly transactionEnd: CancelSignal | undefined;
  readonly limits: CursorLimits;
  readonly turns: Turns;
  readonly buffers: BufferPool;
  readonly onEnd: () => void;
}

class Cursor extends ManyFields implements BoundedCursor, ResultSink {
  readonly facts: CursorFacts;
  isBusy = false;
  isEnded = false;
  /** Of the documents that it keeps for the next batch, or of those that the engine keeps: without a projection they are the same. */
  aheadBytes = 0;
  /** Gives back the database that it reads. */
  release: (() => void) | undefined;
  readonly #environment: Environment;
  readonly #batches: Batches<FoundDocument>;
  /** The latest step of `#batches`, and how many of its documents were given out. */
  #step: Batch<FoundDocument> = { items: [], isEnd: false };
  #used = 0;
  /** The batch that is being made, and the number of documents that it may have. */
  #filling: { readonly batch: FoundBatch; readonly count: number } | undefined;
  /** The memory of the batch that is being made. */
  #batchMemory: Reservation | undefined;
  /** The memory of a long document of the latest step. */
  #stepMemory: Reservation | undefined;
  /** Why its next batch fails, once it has lost its query. */
  #lostFor: KvsError | undefined;
  /** Takes its query off the list of operations, once that has given its last step. */
  #unlist: (() => void) | undefined;

  constructor(environment: Environment, batches: Batches<FoundDocument>, facts: CursorFacts) {
    super();
    this.#environment = environment;
    this.#batches = batches;
    this.facts = facts;
    facts.transactionEnd?.addEventListener("abort", this.#stop);
  }

  get owner(): string {
    return this.facts.owner;
  }

  get holder(): string {
    return this.facts.shareOwner ?? this.facts.owner;
  }

  get charge(): CursorCharge | undefined {
    return this.facts.charge;
  }

  /** Has `unlist` called when it ends. */
  endWith(unlist: () => void): void {
    this.#unlist?.(); // that of an earlier query of the same cursor
    this.#unlist = unlist;
  }

  /** Whether all its documents were given out. */
  get isComplete(): boolean {
    return this.#step.isEnd && this.#used === this.#step.items.length;
  }

  /** At most `count` documents and 16 MB. @param lost Set if nobody receives them. */
  async next(count: number, lost: CancelSignal): Promise<FoundBatch> {
    this.isBusy = true;
    lost.addEventListener("abort", this.#stop);
    if (lost.aborted || this.facts.transactionEnd?.aborted === true) this.#stop();
    try {
      if (this.#lostFor !== undefined) throw this.#lostFor;
      const batch = await (this.facts.stream ? this.#takeStep(count) : this.#fill(count));
      this.#keepUnused();
      if (this.isComplete || this.facts.isSingleBatch === true) await this.end();
      if (!this.isEnded) await this.facts.limits.keep(this);
      return batch;
    } catch (error) {
      await this.end();
      throw error;
    } finally {
      lost.removeEventListener("abort", this.#stop);
      this.#endBatch();
    }
  }

  take(bytes: Uint8Array, from: number, to: number, id: string | undefined): boolean {
    const { batch, count } = this.#filling!;
    return batch.length < count && batch.take(bytes, from, to, id);
  }

  #endBatch(): void {
    this.isBusy = false;
    this.#filling = undefined;
    this.#batchMemory?.release();
    this.#chargeStep(0);
    if (this.#lostFor !== undefined && !this.isEnded) void this.#empty();
  }

  async end(): Promise<void> {
    if (this.isEnded) return;
    this.isEnded = true;
    this.facts.limits.remove(this);
    this.facts.transactionEnd?.removeEventListener("abort", this.#stop);
    this.facts.onEnd();
    this.#unlist?.();
    await this.#batches.close();
    this.release?.();
  }

  async loseDatabase(): Promise<void> {
    if (this.isBusy) return this.end();
    return this.lose(mongoError("QueryPlanKilled", "the database was dropped"));
  }

  /** Gives back what it holds, after the batch under way. As in MongoDB, its id stays until it is read, which fails, or killed. */
  async lose(reason: KvsError): Promise<void> {
    if (this.isEnded || this.#lostFor !== undefined) return;
    this.#lostFor = reason;
    if (!this.isBusy) await this.#empty();
  }

  async #empty(): Promise<void> {
    const { release } = this;
    this.release = undefined;
    [this.#step, this.#used, this.aheadBytes] = [{ items: [], isEnd: false }, 0, 0];
    this.facts.limits.note(this);
    await this.#batches.close().catch(() => undefined); // its next batch fails anyway
    release?.();
  }

  readonly #stop = (): void => void this.end();

  /** Reads one document ahead, so that the last batch says that it is the last. */
  async #fill(count: number): Promise<FoundBatch> {
    const { turns, buffers } = this.facts;
    const batch = new FoundBatch(DOCUMENT_MAX_BYTES, buffers);
    this.#filling = { batch, count };
    this.#batchMemory = this.#environment.memory?.charge(0, this.facts.shareOwner);
    while (!this.isEnded) {
      const { items, isEnd } = this.#step;
      const { length } = batch;
      if (this.#used === items.length) {
        if (isEnd || !(await this.#readStep(count, length))) return batch;
        continue;
      }
      if (length === count || this.#mustEndBatch()) return batch;
      const to = Math.min(items.length, this.#used + count - length);
      const adding = batch.add(items, this.#used, to, turns);
      if (adding !== undefined) await adding;
      this.#used += batch.length - length;
      // `next` gives this memory back, also if the cursor has ended meanwhile.
      this.#batchMemory?.resize(batch.byteLength);
      if (batch.isFull) return batch;
      if (this.#used < to) await turns.wait();
    }
    throw killed();
  }

  /** Nothing is read ahead or left over: the resume token would be past it. */
  async #takeStep(count: number): Promise<FoundBatch> {
    const { turns, buffers } = this.facts;
    this.#step = await this.#batches.next(count, CURSOR_BATCH_BYTES);
    const batch = new FoundBatch(Number.POSITIVE_INFINITY, buffers);
    const events = this.#step.items;
    this.#used = events.length;
    while (batch.length < events.length) {
      await batch.add(events, batch.length, events.length, turns);
      await turns.wait();
    }
    if (this.isEnded) throw killed();
    return batch;
  }

  /** Returns false, and reads nothing, if a batch that has `length` of `count` documents must end here. */
  async #readStep(count: number, length: number): Promise<boolean> {
    // The BSON of the last step counts as the batch by now. The engine holds its documents until it has read the next.
    this.#chargeStep((this.#stepMemory?.bytes ?? 0) / 2);
    // A single batch of one document, as that of `findOne`, is never refused: only its end is still to be read.
    const lengthMin = this.facts.isSingleBatch === true ? 2 : 1;
    if (length >= lengthMin && this.#mustEndBatch()) return false;
    const wanted = Math.min(count - length + 1, CURSOR_BATCH_DEFAULT);
    this.#step = await this.#batches.next(wanted, CURSOR_BATCH_BYTES);
    this.#used = 0;
    this.#batchMemory?.resize(this.#filling!.batch.byteLength); // a sink may have taken documents
    // Only the last document of a step can be long. Its conversion takes many turns, and as much memory again.
    const lastBytes = this.#step.items.at(-1)?.data.length ?? 0;
    this.#chargeStep(lastBytes >= CURSOR_BATCH_BYTES ? 2 * lastBytes : 0);
    if (!this.#step.isEnd) await this.facts.turns.wait();
    return true;
  }

  #chargeStep(bytes: number): void {
    const memory = bytes > 0 ? this.#environment.memory : undefined;
    const before = this.#stepMemory;
    this.#stepMemory = memory?.charge(bytes, this.facts.shareOwner); // first, or waiters would be let in between
    before?.release();
  }

  #keepUnused(): void {
    const { items, heldBytes = 0 } = this.#step;
    [this.#step, this.#used] = [{ ...this.#step, items: items.slice(this.#used) }, 0];
    this.aheadBytes = Math.max(bytesOf(this.#step.items), heldBytes);
  }

  /** @throws {KvsError} for a single batch that others are in the way of: its rest would be lost. */
  #mustEndBatch(): boolean {
    const { memory } = this.#environment;
    const batchBytes = this.#batchMemory?.bytes ?? 0;
    if (memory === undefined || batchBytes < CURSOR_BATCH_BYTES) return false;
    const { shareOwner } = this.facts;
    const isShort = !memory.fits(0, shareOwner) || memory.hasWaiters(shareOwner);
    if (!isShort || this.facts.isSingleBatch !== true) return isShort;
    const othersBytes = memory.usedBytes - batchBytes - (this.#stepMemory?.bytes ?? 0);
    if (othersBytes <= memory.limitBytes / 2) return false;
    const message =
      "the server does not have enough free memory for a batch of this size; try again, or use a cursor";
    throw mongoError("TemporarilyUnavailable", message);
  }
}

/** Documents that are at hand, for a cursor. */
export function batchesOf(items: readonly FoundDocument[]): Batches<FoundDocument> {
  let used = 0;
  return {
    next: async (itemsMax) => ({
      items: items.slice(used, (used += itemsMax)),
      isEnd: used >= items.length,
    }),
    close: async () => undefined,
  };
}

/** All documents of an answer that is sent whole. @throws {KvsError} if they exceed one document. */
export async function readWhole(
  batches: Batches<FoundDocument>,
  { name, signal }: Command,
): Promise<FoundDocument[]> {
  const all: FoundDocument[] = [];
  try {
    for (let bytes = 0, isEnd = false; !isEnd;) {
      if (signal.aborted) throw mongoError("Interrupted", "the connection has closed");
      const step = await batches.next(CURSOR_BATCH_DEFAULT, CURSOR_BATCH_BYTES);
      for (const { data } of step.items) bytes += data.length + ELEMENT_BYTES;
      if (bytes > DOCUMENT_MAX_BYTES) {
        const message = `the response to ${name} exceeds 16 MB; request less data, or use aggregate`;
        throw mongoError("BSONObjectTooLarge", message);
      }
      all.push(...step.items);
      ({ isEnd } = step);
    }
    return all;
  } finally {
    await batches.close();
  }
}
