import { isKvsError } from "@kvs/env";
import {
  type Entry,
  type Savepoint,
  type Store,
  type Transaction,
  type TransactionScan,
  type VersionedValue,
} from "@kvs/txn";
import { DELETED_PREFIX, type StoreWitness } from "./store-witness.ts";
import { type RecordMark, type TransactionRecord } from "./transaction-record.ts";
import { type TaggedValue, behind, readTag, tagText, toBytes, toText } from "./tagged-value.ts";

/** Lists, which are appended to. */
const LIST_PREFIX = "l/";

/** What a transaction is used through, so that a witness sees it all. */
export interface TransactionDependencies {
  readonly store: Store;
  readonly witness: StoreWitness;
  readonly transaction: Transaction;
  readonly record: TransactionRecord;
  /** A number that no other write has. */
  readonly nextNumber: () => number;
  /** Called before each operation. */
  readonly onOperation: () => void;
  readonly onRefresh: () => void;
}

/** A range to scan, from its first key to before its end. */
export interface WitnessedRange {
  readonly from: string;
  readonly to: string;
  readonly reverse?: boolean;
  readonly limit?: number;
}

export interface WitnessedSavepoint {
  readonly savepoint: Savepoint;
  readonly mark: RecordMark;
}

/** A transaction of which every question and answer is taken down. */
export class WitnessedTransaction {
  readonly transaction: Transaction;
  readonly record: TransactionRecord;
  readonly #deps: TransactionDependencies;
  #scanCount = 0;

  constructor(deps: TransactionDependencies) {
    this.#deps = deps;
    this.transaction = deps.transaction;
    this.record = deps.record;
    const { link } = deps.transaction;
    deps.record.hasUndecidedReads = () => link.readPrefix?.isDurable === false;
    deps.transaction.onOrdered = () => void (deps.record.promisedVersion = link.version);
  }

  async get(key: string): Promise<TaggedValue | undefined> {
    return this.#read(key, false, () => this.transaction.getEntry(toBytes(key)));
  }

  async getForUpdate(key: string): Promise<TaggedValue | undefined> {
    return this.#read(key, true, () => this.transaction.getForUpdate(toBytes(key)));
  }

  async scan(range: WitnessedRange): Promise<(readonly [key: string, value: TaggedValue])[]> {
    this.#deps.onOperation();
    const { from, to, reverse = false, limit = Number.POSITIVE_INFINITY } = range;
    const before = this.#deps.store.publishedTs;
    const found = new Map<string, string>();
    const bounds = { gte: toBytes(from), lt: toBytes(to), reverse };
    const { writes } = this.record;
    const sawOwn = [...writes.keys()].some((key) => key >= from && key < to);
    let last = "";
    const scan = this.#walk(limit === Infinity ? bounds : { ...bounds, limit });
    for await (const { key, value, version } of scan) {
      last = toText(key);
      found.set(last, toText(value));
      if (version !== 0) this.#deps.witness.whiteBox.addVersion(toText(value), version);
    }
    const isCut = found.size === limit;
    const seen = {
      from: isCut && reverse ? last : from,
      to: isCut && !reverse ? behind(last) : to,
    };
    this.#noteRange(seen, found, { timestamp: this.#timestampSince(before), sawOwn, reverse });
    return [...found].map(([key, text]) => [key, readTag(text)] as const);
  }

  /** Every other scan goes in batches: two of the same range answer the same. */
  async *#walk(range: TransactionScan): AsyncGenerator<Entry, void, undefined> {
    if (this.#scanCount++ % 2 === 0) {
      yield* this.transaction.scan(range);
      return;
    }
    for await (const batch of this.transaction.scanBatches(range)) {
      for (let index = 0; index < batch.count; index++) {
        yield { key: batch.key(index), value: batch.value(index), version: batch.version(index) };
      }
    }
  }

  #noteRange(
    seen: WitnessedRange,
    found: ReadonlyMap<string, string>,
    how: { readonly timestamp: number | undefined; sawOwn: boolean; readonly reverse: boolean },
  ): void {
    const { from, to } = seen;
    const { record } = this;
    for (const key of this.#deps.witness.keys) {
      if (key < from || key >= to) continue;
      if (record.writes.has(key)) how.sawOwn = true;
      else {
        const { timestamp } = how;
        record.reads.push({ key, text: found.get(key), timestamp, isLocked: false });
      }
    }
    if (from.startsWith(DELETED_PREFIX)) return;
    const rows = [...found].map(([key, text]) => [key, readTag(text).number] as const);
    const answer = how.reverse ? rows.toReversed() : rows;
    record.add(["range", [from, to], answer], how.sawOwn);
  }

  async put(key: string, meaning: string): Promise<number> {
    const number = this.#deps.nextNumber();
    const text = tagText(number, meaning);
    this.#deps.onOperation();
    this.#deps.witness.keys.add(key);
    await this.#refreshing(() => this.transaction.put(toBytes(key), toBytes(text)));
    this.record.writes.set(key, text);
    if (key.startsWith(LIST_PREFIX)) this.record.add(["append", key, number]);
    else if (!key.startsWith(DELETED_PREFIX)) this.record.add(["w", key, number]);
    return number;
  }

  /** Appends to a list, whose elements so far were read. */
  async append(key: string, before: readonly number[]): Promise<void> {
    const number = this.#deps.nextNumber();
    const text = tagText(number, [...before, number].join(","));
    this.#deps.onOperation();
    this.#deps.witness.keys.add(key);
    await this.#refreshing(() => this.transaction.put(toBytes(key), toBytes(text)));
    this.record.writes.set(key, text);
    this.record.add(["append", key, number]);
  }

  async delete(key: string): Promise<void> {
    this.#deps.onOperation();
    this.#deps.witness.keys.add(key);
    await this.#refreshing(() => this.transaction.delete(toBytes(key)));
    this.record.writes.set(key, undefined);
  }

  savepoint(): WitnessedSavepoint {
    return { savepoint: this.transaction.savepoint(), mark: this.record.mark() };
  }

  rollbackTo({ savepoint, mark }: WitnessedSavepoint): void {
    this.transaction.rollbackTo(savepoint);
    this.record.rollbackTo(mark);
  }

  async commit(): Promise<number> {
    const { record, transaction } = this;
    const { witness } = this.#deps;
    this.#deps.onOperation();
    this.askForCommit();
    try {
      const { version } = await transaction.commit();
      witness.committed(record, version);
      return version;
    } catch (error) {
      if (isKvsError(error) && error.outcome === "none") witness.failed(record);
      else witness.leaveUnknown(record);
      throw error;
    }
  }

  /** Notes that from now on it may be committed. */
  askForCommit(): void {
    const { record, transaction } = this;
    record.phase = "committing";
    record.commitAskedAt = this.#deps.witness.now();
    record.readTimestamp = transaction.readTimestamp;
  }

  async rollback(): Promise<void> {
    if (this.record.phase !== "open") return;
    await this.transaction.rollback();
    this.#deps.witness.failed(this.record);
  }

  async #read(
    key: string,
    isLocked: boolean,
    call: () => Promise<VersionedValue | undefined>,
  ): Promise<TaggedValue | undefined> {
    this.#deps.onOperation();
    const before = this.#deps.store.publishedTs;
    const entry = await this.#refreshing(call);
    const text = entry === undefined ? undefined : toText(entry.value);
    const sawOwn = this.record.writes.has(key);
    if (!sawOwn) {
      const timestamp = this.#timestampSince(before);
      this.record.reads.push({ key, text, timestamp, isLocked });
      if (entry !== undefined) this.#deps.witness.whiteBox.addVersion(text!, entry.version);
    }
    const value = text === undefined ? undefined : readTag(text);
    if (key.startsWith(LIST_PREFIX)) this.record.add(["r", key, elementsOf(value)], sawOwn);
    else if (!key.startsWith(DELETED_PREFIX)) {
      this.record.add(["r", key, value?.number ?? null], sawOwn);
    }
    return value;
  }

  /** As of when it reads: where it has no moment of its own, known only if nothing happened meanwhile. */
  #timestampSince(before: number): number | undefined {
    const own = this.transaction.readTimestamp;
    if (own !== undefined) return own;
    return this.#deps.store.publishedTs === before ? before : undefined;
  }

  async #refreshing<T>(call: () => Promise<T>): Promise<T> {
    const before = this.transaction.readTimestamp;
    const result = await call();
    if (before !== undefined && this.transaction.readTimestamp !== before) {
      this.#deps.onRefresh();
    }
    return result;
  }
}

/** The elements of a list. */
export function elementsOf(value: TaggedValue | undefined): number[] {
  return value === undefined || value.meaning === "" ? [] : value.meaning.split(",").map(Number);
}
