/**
 * What each session of a gateway did last. Its driver numbers its writes and transactions, has one of them under way,
 * and sends that again if the answer is lost.
 *
 *   key    space 4, session, part (1)
 *   value  part 0: number (varint), state (1), count of parts (1), a part of the answer;  others: a part of the answer
 *
 * 1. A write locks the row before it reads anything, and writes it in its own batch. So of all copies one takes effect.
 * 2. A write that changes nothing or fails writes the row alone. Otherwise a late copy could take effect after its
 *    caller was told that none did. The same holds for the question whether a transaction was committed.
 * 3. The number of a row only grows, until the row is removed `KEPT_MS` after its last write.
 * 4. Errors are given again only to a write of the same collection: its rights decide how much of them is shown.
 * 5. An owner that may not write stores nothing. Its rights keep a late copy from taking effect.
 */
import { ByteReader, ByteWriter, UUID, concatBytes, decodeExactAt } from "@kvs/codec/internal";
import { KvsError, isKvsError, withoutCode } from "@kvs/env/internal";
import {
  type ModifyAnswer,
  type RequestContext,
  type RetryableWrite,
  encodeModifyAnswer,
  hasModified,
} from "@kvs/protocol/internal";
import {
  type Evaluator,
  type Evaluation,
  type Mutation,
  type Timestamp,
  UNORDERED,
  type VersionedValue,
  timestampToMs,
} from "@kvs/txn/internal";
import { type AnswerOwners } from "./answer-owners.ts";
import { BackgroundTask } from "./background-task.ts";
import { type RowAccess } from "./row-access.ts";
import { type RowStore } from "./row-store.ts";
import { SPACE_SESSIONS, answerParts, keyOfRow, rowKey, rowRange, withPart } from "./rows.ts";

/** MongoDB's `logicalSessionTimeoutMinutes`. */
const KEPT_MS = 1_800_000;
const SWEEP_MS = 300_000;
/** The longest names of a database and a collection, and a dot. A longer one has not been checked yet. */
const PLACE_CHARACTERS_MAX = 320;
/** The gateway's name for a session begins with its UUID. */
const UUID_BYTES = 16;
const WHOLE_SPACE = rowRange(SPACE_SESSIONS, undefined, undefined);

/** What became of a number: of a write, or of a transaction. */
const State = { ANSWERED: 0, FAILED: 1, COMMITTED: 2, ABORTED: 3 } as const;

interface Result {
  readonly state: number;
  /** Of `FAILED`: its one error. */
  readonly answer: ModifyAnswer & { readonly place?: string };
}

export class SessionRows {
  readonly #rows: RowStore;
  readonly #owners: AnswerOwners;
  readonly #sweeps: BackgroundTask;

  constructor(rows: RowStore, owners: AnswerOwners) {
    this.#rows = rows;
    this.#owners = owners;
    this.#sweeps = new BackgroundTask(rows.clock, () => this.#sweep());
  }

  /** Begins to remove what earlier leaders have stored. */
  async start(): Promise<void> {
    for await (const rows of this.#rows.walk({ ...WHOLE_SPACE, limit: 1 })) {
      if (rows.length > 0) this.#sweeps.wake(SWEEP_MS);
    }
  }

  stop(): Promise<void> {
    return this.#sweeps.stop();
  }

  /**
   * The row of one write, or of one commit.
   *
   * @param owner As `RequestContext.answerOwner`.
   * @param place The database and the collection of a write.
   */
  rowOf(write: RetryableWrite, owner: string | undefined, place = ""): SessionRow {
    this.#sweeps.wake(SWEEP_MS);
    const markOf =
      owner === undefined ? undefined : (key: Uint8Array) => this.#owners.mark(owner, key);
    return new SessionRow(this.#rows, write, place, markOf);
  }

  async #sweep(): Promise<number | undefined> {
    // One moment for all, or a further part could go while part 0 stays.
    const nowMs = this.#rows.nowMs();
    let keptCount = 0;
    for await (const rows of this.#rows.walk(WHOLE_SPACE)) {
      const old = rows.filter((row) => isOld(row, nowMs)).map(({ key }) => key);
      keptCount += rows.length - old.length;
      if (old.length === 0) continue;
      const locked = old.flatMap((key) => [key, withPart(key, 0)]);
      await this.#rows.write(locked, () => this.#removals(old, nowMs), undefined, UNORDERED);
    }
    return keptCount > 0 ? SWEEP_MS : undefined;
  }

  /** A session may have written since the walk began. */
  async #removals(keys: readonly Uint8Array[], nowMs: number): Promise<Mutation[]> {
    const removals: Mutation[] = [];
    for (const key of keys) {
      const row = await this.#rows.readForWrite(key);
      if (row !== undefined && isOld(row, nowMs)) removals.push({ type: "delete", key });
    }
    return removals;
  }
}

function isOld({ version }: VersionedValue, nowMs: number): boolean {
  return nowMs - timestampToMs(version) >= KEPT_MS;
}

/** The row of a session, as one copy of a write uses it. Its methods throw {KvsError} `WRITE_SUPERSEDED`. */
export class SessionRow {
  readonly key: Uint8Array;
  readonly #rows: RowStore;
  readonly #number: number;
  readonly #isReadOnly: boolean;
  readonly #place: string;
  /** What a commit keeps: the answer of its gateway, in the place of a document. */
  readonly #commitAnswer: ModifyAnswer;
  readonly #recall: RetryableWrite["recall"];
  readonly #markOf: ((key: Uint8Array) => Mutation) | undefined;
  /** Whether the row was absent when it was last read under its lock. */
  #isAbsent = false;

  constructor(
    rows: RowStore,
    { session, number, isReadOnly = false, answer, recall }: RetryableWrite,
    place: string,
    markOf: ((key: Uint8Array) => Mutation) | undefined,
  ) {
    const key = new Uint8Array(session.length + 1);
    key.set(session);
    this.key = rowKey(SPACE_SESSIONS, key);
    this.#rows = rows;
    this.#number = number;
    this.#isReadOnly = isReadOnly;
    this.#commitAnswer = answer === undefined ? {} : { document: answer };
    this.#recall = recall;
    this.#markOf = markOf;
    this.#place = place.slice(0, PLACE_CHARACTERS_MAX).toWellFormed();
  }

  /**
   * Answers as the first copy of the write did.
   *
   * @param execute Makes this copy. What it commits passes `around`, or `lock` and `mutations`.
   * @param onCommit Is told the version of an earlier copy that has written. The row has that version, by rule 1.
   */
  async answer(
    execute: () => Promise<ModifyAnswer>,
    onCommit: RequestContext["onCommit"],
  ): Promise<ModifyAnswer> {
    let own: Result;
    try {
      const answer = await execute();
      if (hasModified(answer)) return answer;
      own = { state: State.ANSWERED, answer };
    } catch (error) {
      if (!isKvsError(error) || error.retryable || error.outcome !== "none") throw error;
      const { code, message, details } = error;
      own = { state: State.FAILED, answer: { errors: [{ index: 0, code, message, details }] } };
    }
    return this.#told(await this.#settle(own), onCommit);
  }

  /** Gives the result that counts as an answer, or throws it as an error. */
  #told(
    {
      state,
      version,
      answer: { place = this.#place, ...answer },
    }: Result & { readonly version?: Timestamp },
    onCommit: RequestContext["onCommit"],
  ): ModifyAnswer {
    if (place !== this.#place) throw superseded(this.#number, this.#number);
    if (state === State.ANSWERED) {
      if (version !== undefined && hasModified(answer)) onCommit?.(version);
      return answer;
    }
    if (state !== State.FAILED) throw superseded(this.#number, this.#number);
    const error = answer.errors![0]!;
    throw new KvsError(error.code, withoutCode(error), { outcome: "none", details: error.details });
  }

  /** Adds the row to the batch of an autocommit write, which has to lock `key`. @param answer Asked after `evaluate`. */
  around(evaluate: Evaluator, answer: () => ModifyAnswer): Evaluator {
    const withRow = (evaluated: Evaluation): Evaluation =>
      "mutations" in evaluated
        ? { ...evaluated, mutations: [...evaluated.mutations, ...this.mutations(answer())] }
        : evaluated; // it changes nothing
    const evaluateIfNew = (row: VersionedValue | undefined): ReturnType<Evaluator> => {
      this.#requireNew(row);
      const evaluated = evaluate();
      return evaluated instanceof Promise ? evaluated.then(withRow) : withRow(evaluated);
    };
    return () => {
      const row = this.#rows.readForWrite(this.key);
      return row instanceof Promise ? row.then(evaluateIfNew) : evaluateIfNew(row);
    };
  }

  /** Locks the row in a transaction. */
  async lock(transaction: RowAccess): Promise<void> {
    await transaction.write([this.key], async () => {
      this.#requireNew(await transaction.readForWrite(this.key));
      return [];
    });
  }

  /** The rows that keep an answer. */
  mutations(answer: ModifyAnswer, state: number = State.ANSWERED): Mutation[] {
    const kept: Result["answer"] = answer.errors ? { ...answer, place: this.#place } : answer;
    const [first, ...further] = answerParts(encodeModifyAnswer(kept));
    const head = new ByteWriter({ initialBytes: first!.length + 10 });
    head.varint(this.#number);
    head.u8(state);
    head.u8(1 + further.length);
    head.bytes(first!);
    const parts = [head.view(), ...further].map((value, part): Mutation => ({
      type: "put",
      key: withPart(this.key, part),
      value,
    }));
    if (this.#isAbsent && this.#markOf !== undefined) parts.push(this.#markOf(this.key));
    return parts;
  }

  /** The last write of a transaction before its commit. */
  async noteCommit(transaction: RowAccess): Promise<void> {
    await this.lock(transaction);
    await transaction.write([], () => this.mutations(this.#commitAnswer, State.COMMITTED));
  }

  /** The version under which the transaction was committed; 0 if it was not, and then it never will be. */
  async settleCommit(): Promise<Timestamp> {
    const own = { state: State.ABORTED, answer: this.#commitAnswer };
    const { state, answer, version = 0 } = await this.#settle(own);
    this.#recall?.(answer.document);
    return state === State.COMMITTED ? version : 0;
  }

  /** Stores a result, unless the number has one. @returns The one that counts. */
  async #settle(own: Result): Promise<Result & { readonly version?: Timestamp }> {
    let stored: (Result & { readonly version: Timestamp }) | undefined;
    await this.#rows.write([this.key], async () => {
      const row = await this.#rows.readForWrite(this.key);
      this.#isAbsent = row === undefined;
      const reader = row && new ByteReader(row.value);
      const number = reader?.varint() ?? -1;
      if (number < this.#number)
        return this.#isReadOnly ? [] : this.mutations(own.answer, own.state);
      if (number > this.#number) throw superseded(this.#number, number);
      const [state, partCount] = [reader!.u8(), reader!.u8()];
      const parts = [reader!.bytes(reader!.remaining)];
      while (parts.length < partCount)
        parts.push((await this.#rows.readForWrite(withPart(this.key, parts.length)))!.value);
      // Exact, or the `_id` of an upsert would come back as another type of number.
      const answer = decodeExactAt(concatBytes(parts), 0) as ModifyAnswer;
      stored = { state, answer, version: row!.version };
      return [];
    });
    return stored ?? own;
  }

  #requireNew(row: VersionedValue | undefined): void {
    this.#isAbsent = row === undefined;
    const number = row === undefined ? -1 : new ByteReader(row.value).varint();
    if (number >= this.#number) throw superseded(this.#number, number);
  }
}

/** A transaction of a session: the session's UUID as text, and the `txnNumber`. */
export type SessionTransaction = readonly [session: string, number: number];

/** The transaction whose commit writes this row of the space of sessions; `undefined` for any other row of it. */
export function committedBy(key: Uint8Array, value: Uint8Array): SessionTransaction | undefined {
  const session = keyOfRow(key).subarray(0, -1);
  if (key.at(-1) !== 0 || session.length < UUID_BYTES) return undefined;
  const reader = new ByteReader(value);
  const number = reader.varint();
  if (reader.u8() !== State.COMMITTED) return undefined;
  return [new UUID(session.slice(0, UUID_BYTES)).toString(), number];
}

/**
 * - `WRITE_SUPERSEDED`: the MongoDB session has already used this transaction number, or a higher one. This attempt had
 *   no effect, but an earlier attempt may have.
 */
type SessionErrorCode = "WRITE_SUPERSEDED";

/** MongoDB's `TransactionTooOld` and `IncompleteTransactionHistory`. */
function superseded(number: number, latest: number): KvsError<SessionErrorCode> {
  const use =
    latest > number
      ? `has already advanced to txnNumber ${latest}`
      : "has already used it for a different operation";
  const message = `txnNumber ${number} was rejected because its session ${use}; use a session for only one command at a time`;
  const details = { mongoCode: latest > number ? 225 : 217 };
  return new KvsError("WRITE_SUPERSEDED", message, { outcome: "none", details });
}
