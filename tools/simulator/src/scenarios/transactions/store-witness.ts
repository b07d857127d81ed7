import { type Transaction as JudgedTransaction, type MicroOperation } from "@kvs/sim";
import { type Isolation, type Store } from "@kvs/txn";
import { toText } from "./tagged-value.ts";
import { TransactionRecord } from "./transaction-record.ts";
import { WhiteBox } from "./white-box.ts";

/** Keys that are deleted now and then: histories know no deletes, the replay does. */
export const DELETED_PREFIX = "d/";

/** What a store held at a moment. */
export type FoundRows = ReadonlyMap<string, { readonly text: string; readonly version: number }>;

/** What is known of a prepared transaction. */
export interface PreparedNote {
  readonly record: TransactionRecord;
  /** Whether `prepare` has answered. */
  isPrepared: boolean;
  /** What was asked for first, whatever was answered. */
  decision: "commit" | "rollback" | undefined;
}

/** Time and numbers that all stores of a run share. */
export interface RunNumbers {
  /** Nanoseconds, each time later than before. */
  now(): number;
  /** Never given before. */
  next(): number;
}

/**
 * Remembers, over all lives of a store, what its clients asked and were told, for judges from outside
 * (a history) and from inside (timestamps).
 */
export class StoreWitness {
  readonly name: string;
  readonly whiteBox: WhiteBox;
  readonly history: JudgedTransaction[] = [];
  /** Keys that were ever written, or were to be. */
  readonly keys: Set<string> = new Set<string>();
  /** Transactions that were prepared, or may have been, by their global id. */
  readonly prepared: Map<string, PreparedNote> = new Map<string, PreparedNote>();
  readonly #numbers: RunNumbers;
  readonly #open = new Set<TransactionRecord>();
  #unknown: TransactionRecord[] = [];
  /** Transactions that were found after a crash that cut off their answer. */
  foundAfterCrash = 0;

  constructor(name: string, numbers: RunNumbers) {
    this.name = name;
    this.#numbers = numbers;
    this.whiteBox = new WhiteBox(name);
  }

  get openCount(): number {
    return this.#open.size;
  }

  begin(isolation: Isolation, process: number = this.#numbers.next()): TransactionRecord {
    const numbers = this.#numbers;
    const record = new TransactionRecord(numbers.next(), process, isolation, numbers.now());
    this.#open.add(record);
    return record;
  }

  now(): number {
    return this.#numbers.now();
  }

  /** Its commit was answered, or it was found to be committed. */
  committed(record: TransactionRecord, version: number, isAnswered = true): void {
    const acknowledgedAt = this.#numbers.now();
    const { writes, commitAskedAt: invokedAt } = record;
    if (writes.size > 0) {
      const commit = { timestamp: version, writes: [...writes], invokedAt };
      this.whiteBox.addCommit(isAnswered ? { ...commit, acknowledgedAt } : commit);
      this.#addReadsAtCommit(record, version);
    }
    this.#addReads(record, acknowledgedAt);
    this.#end(record, "ok");
  }

  /** It has no effect, for certain. */
  failed(record: TransactionRecord): void {
    if (!record.hasUndecidedReads()) this.#addReads(record, this.#numbers.now());
    this.#end(record, "fail");
  }

  /** Nobody knows whether it was committed: the next audit may. */
  leaveUnknown(record: TransactionRecord): void {
    this.#unknown.push(record);
    this.#end(record, "info");
  }

  /** The process has ended: what it had open is over. */
  processDied(): void {
    for (const record of this.#open) {
      if (record.phase === "open") this.failed(record);
      else if (record.phase === "committing") this.leaveUnknown(record);
    }
  }

  /** Reads a whole store that nobody else uses, and settles what a crash left unknown. */
  async audit(store: Store): Promise<FoundRows> {
    const found = new Map<string, { text: string; version: number }>();
    const invokedAt = this.#numbers.now();
    for await (const { key, value, version } of store.scan()) {
      found.set(toText(key), { text: toText(value), version });
    }
    this.#settleUnknown(found);
    const timestamp = store.publishedTs;
    const acknowledgedAt = this.#numbers.now();
    for (const key of this.keys) {
      const value = found.get(key)?.text;
      this.whiteBox.addRead({ timestamp, key, value, invokedAt, acknowledgedAt });
    }
    for (const { text, version } of found.values()) this.whiteBox.addVersion(text, version);
    return found;
  }

  #settleUnknown(found: FoundRows): void {
    const hidden = overwrittenAmong(this.#unknown, found);
    const newest = Math.max(0, ...Array.from(found.values(), ({ version }) => version));
    for (const record of this.#unknown) {
      // Followers may have overwritten all its rows. It is in the log if a later commit is.
      const { promisedVersion = Infinity } = record;
      const version =
        versionOf(record, found) ?? (promisedVersion <= newest ? promisedVersion : undefined);
      if (version === undefined) continue;
      this.foundAfterCrash++;
      const { writes, commitAskedAt: invokedAt } = record;
      this.whiteBox.addCommit({ timestamp: version, writes: [...writes], invokedAt });
      this.#addReadsAtCommit(record, version, hidden);
    }
    this.#unknown = [];
    for (const { record } of this.prepared.values()) {
      const version = versionOf(record, found);
      if (version === undefined || record.phase === "ended") continue;
      this.foundAfterCrash++;
      this.committed(record, version, false);
    }
  }

  #addReads({ reads, invokedAt, isolation }: TransactionRecord, acknowledgedAt: number): void {
    for (const { key, text: value, timestamp } of reads) {
      if (timestamp === undefined) continue;
      const read = { timestamp, key, value };
      const isTimed = isolation !== "read-committed";
      this.whiteBox.addRead(isTimed ? { ...read, invokedAt, acknowledgedAt } : read);
    }
  }

  /** What must have been the same when the writes took effect, but for values of `hidden` commits. */
  #addReadsAtCommit(
    record: TransactionRecord,
    version: number,
    hidden: readonly TransactionRecord[] = [],
  ): void {
    const { reads, writes, isolation, readTimestamp } = record;
    for (const { key, text: value, isLocked } of reads) {
      if (isolation !== "serializable" && !isLocked) continue;
      if (hidden.some((other) => wrote(other, key, value))) continue;
      this.whiteBox.addRead({ timestamp: version - 1, key, value });
    }
    if (isolation !== "read-committed" && readTimestamp !== undefined) {
      this.whiteBox.addKept([...writes.keys()], readTimestamp, version);
    }
  }

  #end(record: TransactionRecord, outcome: "ok" | "fail" | "info"): void {
    record.phase = "ended";
    record.outcome = outcome;
    this.#open.delete(record);
    const completedAt = outcome === "info" ? Number.POSITIVE_INFINITY : this.#numbers.now();
    const { id, process, invokedAt } = record;
    const operations =
      outcome === "ok" ? record.operations : record.operations.map((step) => asAsked(step));
    if (operations.length === 0) return;
    this.history.push({ id, process, invokedAt, completedAt, outcome, operations });
  }
}

/** A step as it was asked for: without what was read. */
export function asAsked(step: MicroOperation): MicroOperation {
  if (step[0] === "r") return ["r", step[1], null];
  return step[0] === "range" ? ["range", step[1], null] : step;
}

/**
 * Commits without an answer of which other such commits have overwritten every key: an autocommit write follows a commit that
 * is applied and not yet durable. They may have taken effect, but no row tells their timestamp, which the replay needs.
 */
function overwrittenAmong(
  unknown: readonly TransactionRecord[],
  found: FoundRows,
): TransactionRecord[] {
  return unknown.filter((record) =>
    [...record.writes.keys()].every((key) =>
      unknown.some((other) => other !== record && wrote(other, key, found.get(key)?.text)),
    ),
  );
}

function wrote({ writes }: TransactionRecord, key: string, text: string | undefined): boolean {
  return text !== undefined && writes.get(key) === text;
}

/** When a transaction was committed, if one of its values is there. */
function versionOf({ writes }: TransactionRecord, found: FoundRows): number | undefined {
  for (const [key, text] of writes) {
    const row = found.get(key);
    if (text !== undefined && row?.text === text) return row.version;
  }
  return undefined;
}
