/** The one document in which a database records its migrations. Format: docs/formats/migrations.md. */
import { type Clock, type CancelSignal, type KvsError, throwIfCanceled } from "@kvs/env/internal";
import { foreignCollection } from "../../base/names.ts";
import { protocolError } from "../../base/protocol-error.ts";
import type { RetryOptions } from "../../data/transaction-options.ts";
import type { Database } from "../database.ts";
import type { Lease } from "../leases/lease.ts";
import { requireOwn } from "../own-collections.ts";
import type { Transaction } from "../transactions/transaction.ts";

/** The name of the collection, and of the lease under which it is written. */
export const MIGRATIONS = "_kvs.migrations";
const ID = "record";

export interface MigrationStatus {
  /**
   * The state of the newest revision. It is `none` before the first `migrate`, and after
   * `undeclare`.
   */
  readonly state: "none" | "started" | "failed" | "done";
  /** The revision of the newest definition that `migrate` has started to apply. */
  readonly revision: number;
  /** What went wrong, if the state is `failed`. */
  readonly error?: string | undefined;
  /** The progress of each migration. */
  readonly migrations: readonly MigrationProgress[];
}

export interface MigrationRecord extends MigrationStatus {
  /** The newest revision that was applied to its end. */
  readonly completed?: number | undefined;
  /** The collections of that revision. Absent after `undeclare`. */
  readonly collections?: readonly CheckedCollection[] | undefined;
  /** The collections that steps have written since, or that have had another declaration. */
  readonly written: readonly string[];
  readonly migrations: readonly RecordedMigration[];
}

/** A collection whose documents were found to fit the declaration with this digest. */
export interface CheckedCollection {
  readonly name: string;
  readonly id: number;
  /** See declaration-digests.ts. */
  readonly digest: string;
  /** Absent if release 4e992dc7 has completed the revision. */
  readonly canonicalDigest?: string;
}

export interface MigrationProgress {
  readonly name: string;
  /**
   * The state of the migration. If its process was killed, it remains `started` until another
   * process finishes it.
   */
  readonly state: "pending" | "started" | "failed" | "done";
  /** The migration's `breaking` flag. */
  readonly breaking: boolean;
  /** The number of documents that the migration's `walk` steps have processed. */
  readonly documentCount: number;
  /** When the migration last made progress, by the clock of the process that ran it. */
  readonly updatedAtMs: number;
}

export interface RecordedMigration extends MigrationProgress {
  /** Describes each step that has committed something. It is emptied when the migration is done. */
  readonly steps: readonly string[];
  /** Present if the last of these steps is a walk that has not ended. */
  readonly walk?: WalkPosition | undefined;
}

export interface WalkPosition {
  /** The token of the next page. */
  readonly after: string;
  /**
   * The value key of the greatest `_id` when the walk began. Without this end, inserts could keep a walk going for ever.
   * `undeclare` and a failure remove it, because an earlier program then appends documents of the old shape.
   */
  readonly lastKey?: Uint8Array;
}

/** @throws {KvsError} `COLLECTION_EXISTS` if the collection is a user's. */
export async function readRecord(database: Database): Promise<MigrationRecord> {
  const collection = database.collection<MigrationRecord>(MIGRATIONS);
  const found = await collection.get(ID, { consistency: "linearizable" });
  if (found === undefined) await requireOwn(collection);
  else if (!("_kvs" in found)) throw foreignCollection(MIGRATIONS);
  return found ?? { state: "none", revision: 0, written: [], migrations: [] };
}

/**
 * Changes the record under the lease. Nobody else writes it meanwhile, so the copy in memory is the stored one. That does not
 * hold after a failed commit, whose outcome may be unknown: then only `noteFailure` may follow.
 */
export class RecordWriter {
  record: MigrationRecord;
  readonly #lease: Lease;
  readonly #clock: Clock;
  readonly #signal: CancelSignal | undefined;

  constructor(record: MigrationRecord, lease: Lease, clock: Clock, signal?: CancelSignal) {
    this.record = record;
    this.#lease = lease;
    this.#clock = clock;
    this.#signal = signal;
  }

  /** @throws {KvsError} `LEASE_LOST`; the reason of the caller's signal. */
  requireHeld(): void {
    throwIfCanceled(this.#signal);
    throwIfCanceled(this.#lease.signal);
  }

  /** As `requireHeld`, but asks the database. A process that wakes from a pause does not know yet that it has lost the lease. */
  confirmHeld(): Promise<void> {
    return this.#lease.transaction(async () => this.requireHeld());
  }

  /** Commits the writes of a body together with the changes of the record that the body returns. */
  async commit(
    body: (tx: Transaction) => Partial<MigrationRecord> | Promise<Partial<MigrationRecord>>,
    retries?: RetryOptions,
  ): Promise<void> {
    this.record = await this.#lease.transaction(async (tx) => {
      this.requireHeld();
      const record = { ...this.record, ...(await body(tx)), _kvs: "migrations" };
      await tx.collection<MigrationRecord>(MIGRATIONS).update(ID, record, { upsert: true });
      return record;
    }, retries);
  }

  /** The changes of the record by which one migration changes. */
  withMigration(at: number, changes: Partial<RecordedMigration>): Partial<MigrationRecord> {
    const { migrations } = this.record;
    return {
      migrations: migrations.with(at, {
        ...migrations[at]!,
        ...changes,
        updatedAtMs: this.#clock.wallMs(),
      }),
    };
  }

  /** Sets only the error and the state, since the stored progress may be ahead of the copy in memory. */
  async noteFailure(error: string): Promise<void> {
    const at = this.record.migrations.findIndex(({ state }) => state === "started");
    await this.#lease.transaction(async (tx) => {
      const [records, state] = [tx.collection(MIGRATIONS), `migrations.${at}.state`];
      await records.updateOne({ _id: ID }, { $set: { state: "failed", error } });
      if (at >= 0)
        await records.updateOne({ _id: ID, [state]: "started" }, { $set: { [state]: "failed" } });
    });
  }
}

export function mismatch(message: string): KvsError {
  return protocolError("MIGRATION_MISMATCH", message);
}
