import { ByteReader, concatBytes, varintLength, writeVarint } from "@kvs/codec/internal";
import { type NumberedWrite, protocolError } from "@kvs/protocol/internal";
import {
  type Entry,
  type Mutation,
  type Timestamp,
  UNORDERED,
  timestampToMs,
} from "@kvs/txn/internal";
import { AnswerOwners, answerKeyOf } from "./answer-owners.ts";
import { BackgroundTask } from "./background-task.ts";
import { type RowView } from "./row-access.ts";
import { type RowStore } from "./row-store.ts";
import {
  SPACE_ANSWERS,
  SPACE_BYTES,
  answerParts,
  rowRange,
  spaceOfRow,
  withPart,
  writeSpace,
} from "./rows.ts";
import { SessionRows } from "./session-rows.ts";

/** As long as a session lasts without a write. */
const KEPT_MS = 3_600_000;
/** From an answer to the next sweep, and between sweeps while answers only grow old. */
const SWEEP_MS = 5000;
const IDLE_SWEEP_MS = 600_000;
/** Rows that one batch of a sweep removes. */
const SWEPT_ROWS = 1000;
/** The parts of a closure and of a receipt. No answer has so many parts. */
const CLOSURE = 254;
const RECEIPT = 255;
const WHOLE_SPACE = rowRange(SPACE_ANSWERS, undefined, undefined);

/**
 * The answers of numbered writes, where the request and its version do not tell them: a client that has lost an answer
 * repeats the write, perhaps at another leader, and gets the same one.
 *
 *   key    space 3, session (8), sequence (8), part (1)      big-endian
 *   value  floor (varint), a part of the answer
 *
 * 1. An answer is written in the batch of its write.
 * 2. It stays for an hour, or until a later answer's floor shows that the client will not ask for it.
 * 3. A store without a cluster's log has no table of sessions. There each numbered write also stores a receipt: part 255,
 *    with no bytes of an answer. The version of that row is the version of the write. A write that had no effect, and
 *    must have none, gets a closure instead: part 254. Programs that know no closures remove them as they remove answers.
 */
export class StoredAnswers {
  /** The answers of writes that a gateway numbers. They start and stop with these. */
  readonly sessions: SessionRows;
  readonly #rows: RowStore;
  readonly #owners: AnswerOwners;
  readonly #sweeps: BackgroundTask;

  constructor(rows: RowStore) {
    this.#owners = new AnswerOwners(rows);
    this.sessions = new SessionRows(rows, this.#owners);
    this.#rows = rows;
    this.#sweeps = new BackgroundTask(rows.clock, () => this.#sweep());
  }

  /** Begins to remove what earlier leaders have stored. */
  async start(): Promise<void> {
    for await (const rows of this.#rows.walk({ ...WHOLE_SPACE, limit: 1 })) {
      if (rows.length > 0) this.#sweeps.wake(SWEEP_MS);
    }
    await this.sessions.start();
    await this.#owners.start();
  }

  async stop(): Promise<void> {
    await Promise.all([this.#sweeps.stop(), this.sessions.stop(), this.#owners.stop()]);
  }

  /** The rows that store an answer. Nobody else writes their keys. @param owner As `RequestContext.answerOwner`. */
  mutations(write: NumberedWrite, answer: Uint8Array, owner: string | undefined): Mutation[] {
    this.#sweeps.wake(SWEEP_MS);
    const parts = answerParts(answer).map((bytes, part) => answerRow(write, part, bytes));
    return owner === undefined ? parts : [...parts, this.#owners.mark(owner, parts[0]!.key)];
  }

  /** The row that shows that a write took effect. */
  receipt(write: NumberedWrite): Mutation {
    this.#sweeps.wake(SWEEP_MS);
    return answerRow(write, RECEIPT, NO_BYTES);
  }

  /** The row that shows that a write had no effect, and must have none. */
  closure(write: NumberedWrite): Mutation {
    this.#sweeps.wake(SWEEP_MS);
    return answerRow(write, CLOSURE, NO_BYTES);
  }

  /** The writes that took effect or are closed, and that their clients may still repeat. It skips the rows below each session's floor. */
  async receipts(): Promise<Receipt[]> {
    const found: Receipt[] = [];
    let range = WHOLE_SPACE;
    for (;;) {
      let [session, floor] = [0, 0];
      walk: for await (const rows of this.#rows.walk({ ...range, reverse: true })) {
        for (const row of rows) {
          const read = readRow(row);
          session ||= read.session;
          if (read.session !== session || read.sequence < floor) break walk;
          floor = Math.max(floor, read.floor);
          const part = row.key.at(-1)!;
          const version = part === RECEIPT ? row.version : undefined;
          if (part >= CLOSURE) found.push({ session, sequence: read.sequence, floor, version });
        }
      }
      if (session === 0) return found;
      range = { ...WHOLE_SPACE, lt: answerKey({ session, sequence: 0 }, 0) };
    }
  }

  /**
   * The answer of a write that took effect under this version; `undefined` if none was stored.
   *
   * @throws {KvsError} `SESSION_EXPIRED` (outcome applied) if it may have been removed.
   */
  async find(write: NumberedWrite, version: Timestamp): Promise<Uint8Array | undefined> {
    const parts: Uint8Array[] = [];
    const range = { gte: answerKey(write, 0), lt: answerKey(write, CLOSURE) };
    for await (const rows of this.#rows.walk(range))
      parts.push(...rows.map((row) => readRow(row).part));
    if (!this.#isOld(version)) return parts.length === 0 ? undefined : concatBytes(parts);
    const message =
      "the write was applied more than an hour ago, and its result is no longer stored";
    throw protocolError("SESSION_EXPIRED", message, { outcome: "applied" });
  }

  /** Walks backwards, so that it meets the newest floor of each session first. */
  async #sweep(): Promise<number | undefined> {
    const done: Mutation[] = [];
    let [session, floor, keptCount] = [0, 0, 0];
    for await (const rows of this.#rows.walk({ ...WHOLE_SPACE, reverse: true })) {
      for (const row of rows) {
        const read = readRow(row);
        floor = read.session === session ? Math.max(floor, read.floor) : read.floor;
        ({ session } = read);
        if (read.sequence < floor || this.#isOld(row.version))
          done.push({ type: "delete", key: row.key });
        else keptCount++;
      }
      if (done.length >= SWEPT_ROWS) await this.#remove(done.splice(0));
    }
    if (done.length > 0) await this.#remove(done);
    return keptCount > 0 ? IDLE_SWEEP_MS : undefined;
  }

  async #remove(mutations: readonly Mutation[]): Promise<void> {
    await this.#rows.write([], () => mutations, undefined, UNORDERED);
  }

  #isOld(version: Timestamp): boolean {
    return this.#rows.nowMs() - timestampToMs(version) >= KEPT_MS;
  }
}

/**
 * Gives the bytes of the answer that a mark of `AnswerOwners` stands for. An answer that its client has acknowledged counts as
 * none: the next sweep removes it within seconds, and a busy client would otherwise be refused for answers that it has read.
 */
export function answerSizesIn(view: RowView): (mark: Uint8Array) => Promise<number> {
  const floors = new Map<number, number>();
  const isAcknowledged = async (key: Uint8Array): Promise<boolean> => {
    const { session, sequence } = readKey(key);
    if (!floors.has(session)) {
      const range = { gte: key, lt: answerKey({ session: session + 1, sequence: 0 }, 0) };
      for await (const [last] of view.walk({ ...range, reverse: true, limit: 1 }))
        if (last !== undefined) floors.set(session, readRow(last).floor);
    }
    return sequence < (floors.get(session) ?? 0);
  };
  return async (mark) => {
    const first = answerKeyOf(mark);
    if (spaceOfRow(first) === SPACE_ANSWERS && (await isAcknowledged(first))) return 0;
    let bytes = 0;
    for (let part = 0; ; part++) {
      const row = await view.read(withPart(first, part));
      if (row === undefined) return part === 0 ? 0 : mark.length + bytes;
      bytes += first.length + row.value.length;
    }
  };
}

export interface Receipt extends Pick<NumberedWrite, "session" | "sequence" | "floor"> {
  /** `undefined` if the write is closed. */
  readonly version: Timestamp | undefined;
}

const NO_BYTES: Uint8Array = new Uint8Array(0);

/** Every increment stores a row, and two `ByteWriter`s for it took 2 % of a server's time. */
function answerRow(write: NumberedWrite, part: number, bytes: Uint8Array): Mutation {
  const value = new Uint8Array(varintLength(write.floor) + bytes.length);
  writeVarint(value, 0, write.floor);
  value.set(bytes, value.length - bytes.length);
  return { type: "put", key: answerKey(write, part), value };
}

function answerKey(
  { session, sequence }: Pick<NumberedWrite, "session" | "sequence">,
  part: number,
): Uint8Array {
  const key = new Uint8Array(SPACE_BYTES + 17);
  writeSpace(key, SPACE_ANSWERS);
  writeU64be(key, SPACE_BYTES, session);
  writeU64be(key, SPACE_BYTES + 8, sequence);
  key[SPACE_BYTES + 16] = part;
  return key;
}

function writeU64be(target: Uint8Array, offset: number, value: number): void {
  for (let at = offset + 7, rest = value; rest > 0; at--, rest = Math.floor(rest / 256))
    target[at] = rest % 256;
}

function readRow({ key, value }: Entry): {
  session: number;
  sequence: number;
  floor: number;
  part: Uint8Array;
} {
  const reader = new ByteReader(value);
  return { ...readKey(key), floor: reader.varint(), part: value.subarray(reader.position) };
}

function readKey(key: Uint8Array): Pick<NumberedWrite, "session" | "sequence"> {
  const numbers = new ByteReader(key, SPACE_BYTES);
  return { session: numbers.u64be(), sequence: numbers.u64be() };
}
