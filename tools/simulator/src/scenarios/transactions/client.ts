import { type Environment, type KvsError, type Random, isKvsError, sleep } from "@kvs/env";
import { type Isolation, type TransactionMode, type TransactionOptions } from "@kvs/txn";
import { type LiveStore } from "./live-store.ts";
import { type RunNotes } from "./run-notes.ts";
import { type TransactionKnobs } from "./transaction-knobs.ts";
import { WitnessedTransaction } from "./witnessed-transaction.ts";

export interface ClientDependencies {
  readonly environment: Environment;
  readonly random: Random;
  readonly live: LiveStore;
  readonly knobs: TransactionKnobs;
  readonly notes: RunNotes;
  /** Transactions that have ended in this life, by name. */
  readonly ended: Set<string>;
}

/** Codes that a transaction that only reads never hears. */
const WRITERS_CODES: ReadonlySet<string> = new Set([
  "TXN_CONFLICT",
  "TXN_DEADLOCK",
  "TXN_LOCK_TIMEOUT",
]);

/** One who does a transaction after the other in one store. */
export class Client {
  readonly environment: Environment;
  readonly random: Random;
  readonly live: LiveStore;
  readonly knobs: TransactionKnobs;
  readonly notes: RunNotes;
  readonly #ended: Set<string>;
  #process: number;

  constructor({ environment, random, live, knobs, notes, ended }: ClientDependencies) {
    this.environment = environment;
    this.random = random;
    this.live = live;
    this.knobs = knobs;
    this.notes = notes;
    this.#ended = ended;
    this.#process = notes.next();
  }

  /** The same chance, in another store. */
  at(live: LiveStore): Client {
    const { environment, random, knobs, notes } = this;
    return new Client({ environment, random, live, knobs, notes, ended: this.#ended });
  }

  /** A level that this run allows. */
  drawIsolation(): Isolation {
    const { isolation, strongerShare } = this.knobs;
    if (!this.random.chance(strongerShare)) return isolation;
    return isolation === "read-committed" ? "snapshot" : "serializable";
  }

  drawMode(): TransactionMode {
    return this.random.chance(this.knobs.optimisticShare) ? "optimistic" : "pessimistic";
  }

  /** Begins a transaction. @param process Whose it is, if not this client's. */
  begin(options: TransactionOptions = {}, process: number = this.#process): WitnessedTransaction {
    const { live, notes } = this;
    notes.transactions++;
    const isolation = options.isolation ?? this.drawIsolation();
    const record = live.witness.begin(isolation, process);
    const transaction = live.transactions.begin({
      mode: this.drawMode(),
      lockTimeoutMs: this.knobs.lockTimeoutMs,
      ...options,
      isolation,
    });
    const { followingShare } = this.knobs;
    if (followingShare > 0 && this.random.chance(followingShare))
      transaction.startFollowing(this.random.chance(0.3) ? "from-start" : "from-lock");
    return new WitnessedTransaction({
      store: live.store,
      witness: live.witness,
      transaction,
      record,
      nextNumber: () => notes.next(),
      onOperation: () => void notes.operations++,
      onRefresh: () => notes.count("refreshes"),
    });
  }

  /**
   * Runs one transaction to its end: commits it, unless the body has ended it.
   *
   * @returns Whether it was committed; one that others were in the way of is not.
   * @throws What is no matter of transactions.
   */
  async attempt(
    body: (tx: WitnessedTransaction) => Promise<unknown>,
    options: TransactionOptions = {},
  ): Promise<boolean> {
    const tx = this.begin(options);
    try {
      await body(tx);
      if (tx.record.phase === "open") await tx.commit();
      return tx.record.outcome === "ok";
    } catch (error) {
      await tx.rollback();
      if (tx.record.outcome === "info") this.#process = this.notes.next();
      this.noteFailure(error, tx);
      return false;
    } finally {
      this.#ended.add(tx.transaction.id);
    }
  }

  /** Counts why a transaction was ended by others. @throws the error, if that is not why. */
  noteFailure(error: unknown, tx: WitnessedTransaction): void {
    if (!isKvsError(error) || error.outcome !== "none" || !error.retryable) throw error;
    const { code, details } = error;
    const hasNoKey = code === "TXN_CONFLICT" && details["key"] === undefined;
    const isOverflow = hasNoKey && details["transaction"] !== undefined;
    this.notes.count(isOverflow ? "window overflow" : (FAILURES[code] ?? code));
    const { id, options } = tx.transaction;
    if (options.readOnly && WRITERS_CODES.has(code)) {
      this.notes.violation(`${id} only reads, and was refused with ${code}`);
    }
    if (code === "TXN_LOCK_TIMEOUT") this.#checkHolder(error, id);
  }

  async pause(): Promise<void> {
    const { random, environment, knobs } = this;
    if (random.chance(0.4)) return;
    await sleep(environment.clock, random.nextFloat() * knobs.pauseMs);
  }

  /** A wait that ended with its time was for somebody who has the lock. */
  #checkHolder({ details }: KvsError, id: string): void {
    const holder = String(details["holder"]);
    if (!this.#ended.has(holder)) return;
    this.notes.violation(`lost wake-up: ${id} waited for ${holder}, which had ended`);
  }
}

const FAILURES: Readonly<Record<string, string>> = {
  TXN_CONFLICT: "conflicts",
  TXN_DEADLOCK: "deadlocks",
  TXN_LOCK_TIMEOUT: "lock timeouts",
  TXN_TIMEOUT: "forgotten transactions rolled back",
  TXN_SNAPSHOT_TOO_OLD: "snapshots too old",
};
