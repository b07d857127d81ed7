/**
 * Runs a write only while its sender holds a lease: see `RequestContext.lease`.
 *
 *   lock the lease's holder document ─▶ check the holder ─▶ run the write ─▶ unlock
 *
 * 1. A takeover writes the holder document. So it commits either before the check, or after the
 *    last commit of the write, however many commits and catalog changes the write takes.
 * 2. The lock lasts only while the engine works on a write. A frozen client holds nothing.
 * 3. The lock belongs to one engine, which can commit nothing after its term as leader.
 * 4. Overlapping writes of one holder share the lock, and start in the order of their calls.
 *
 * The documents of leases: docs/formats/queues.md.
 */
import { type DocumentObject, decodeDocument } from "@kvs/codec";
import { quote } from "@kvs/env/internal";
import { type RequestContext, protocolError } from "@kvs/protocol/internal";
import { type Transaction } from "@kvs/txn";
import { type SpaceList } from "../indexes/space-list.ts";
import { rowKeyOfId } from "../rows/document-id.ts";
import { type RowStore } from "../rows/row-store.ts";
import { storedDocument } from "../rows/rows.ts";

const LEASES = "_kvs.leases";

type LeaseClaim = NonNullable<RequestContext["lease"]>;

interface SharedLock {
  /** Owns the lock, and writes nothing. */
  readonly transaction: Transaction;
  /** Resolves when the document is locked and names the holder. */
  readonly checked: Promise<void>;
  writeCount: number;
}

export class LeaseFence {
  readonly #rows: RowStore;
  readonly #spaces: SpaceList;
  /** By database, lease and holder. An entry exists only while it has writes in flight. */
  readonly #locks = new Map<string, SharedLock>();

  constructor(rows: RowStore, spaces: SpaceList) {
    this.#rows = rows;
    this.#spaces = spaces;
  }

  /** @throws {KvsError} `LEASE_LOST`, `TXN_LOCK_TIMEOUT`, `TXN_TOO_MANY`: `write` was not called. */
  async run(
    database: string,
    lease: LeaseClaim,
    shareOwner: string | undefined,
    write: () => unknown,
  ): Promise<unknown> {
    const label = JSON.stringify([database, lease.name, lease.holder]);
    const lock = this.#locks.get(label) ?? this.#lock(database, lease, shareOwner);
    this.#locks.set(label, lock);
    lock.writeCount++;
    const call = this.#rows.begin(false); // closing the database waits for the write
    try {
      await lock.checked;
      return await write();
    } finally {
      this.#rows.end(call);
      if (--lock.writeCount === 0) {
        this.#locks.delete(label);
        await lock.transaction.rollback();
      }
    }
  }

  /** No timeout, no limit on the age of snapshots and no close may end the lock before its writes. */
  #lock(database: string, lease: LeaseClaim, shareOwner: string | undefined): SharedLock {
    const transaction = this.#rows.transactions.begin({
      isolation: "read-committed",
      timeoutMs: Infinity,
      shareOwner,
    });
    transaction.isCommitDue = true;
    return { transaction, checked: this.#check(transaction, database, lease), writeCount: 0 };
  }

  async #check(
    transaction: Transaction,
    database: string,
    { name, holder }: LeaseClaim,
  ): Promise<void> {
    const space = await this.#spaces.find(database, "collection", LEASES);
    const key = space === undefined ? undefined : rowKeyOfId(space, `holder/${name}`);
    if (key !== undefined) {
      await transaction.lock(key);
      // This read also sees a takeover that a full disk has left in doubt.
      const row = await this.#rows.readForWrite(key);
      const found = row && (decodeDocument(storedDocument(key, row.value).data) as DocumentObject);
      if (found?.["holder"] === holder) return;
    }
    const message =
      `the write was rejected because the lease ${quote(name)} was released or taken over; ` +
      "stop the work that needs the lease, or acquire it again";
    throw protocolError("LEASE_LOST", message, { details: { lease: name } });
  }
}
