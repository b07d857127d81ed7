import { BatchReader, MAIN_TREE, MUTATION_DELETE } from "../base/batch-format.ts";
import { type Timestamp } from "../base/timestamp.ts";
import { type LockKeyRange, isInRange, lockKeyOf } from "../isolation/lock-key.ts";

/** A batch that has its position in a replicated log, and is neither applied nor decided. */
export interface Proposal {
  readonly batch: Uint8Array | undefined;
  readonly version: Timestamp;
  /** Of `ProposedRows`: the lock keys of its rows, once they are shown. */
  shownLockKeys: string[] | undefined;
}

export interface ProposedRow {
  /** A view of the batch; `undefined`: the row is deleted. */
  readonly value: Uint8Array | undefined;
  readonly version: Timestamp;
}

/**
 * Rows as the batches in flight will leave them, for the writes that follow these batches. A replicated store applies
 * a batch when a majority has it. Writes of one key that waited for that would take a round of disks and network each.
 *
 * Cost: a batch is looked into only when somebody follows it.
 */
export class ProposedRows {
  /** By lock key: the row's versions, the oldest first. No list is empty. */
  readonly #rows = new Map<string, ProposedRow[]>();
  readonly #isNeeded: boolean;

  /** @param isNeeded False if the store applies a batch before others may follow it. */
  constructor(isNeeded: boolean) {
    this.#isNeeded = isNeeded;
  }

  get isEmpty(): boolean {
    return this.#rows.size === 0;
  }

  /** The row of the main tree in the newest batch that is shown; `undefined` if none of them has it. */
  find(key: Uint8Array): ProposedRow | undefined {
    return this.#rows.size === 0 ? undefined : this.#rows.get(lockKeyOf(MAIN_TREE, key))?.at(-1);
  }

  /** Returns the newest version of a row up to a timestamp, if a batch that is shown has one. */
  findAt(lockKey: string, timestamp: Timestamp): ProposedRow | undefined {
    return this.#rows.get(lockKey)?.findLast(({ version }) => version <= timestamp);
  }

  /** Returns what `findAt` finds for the keys of a range, in ascending order. */
  findAllAt(range: LockKeyRange, timestamp: Timestamp): [lockKey: string, row: ProposedRow][] {
    const found: [string, ProposedRow][] = [];
    for (const lockKey of this.#rows.keys()) {
      const row = isInRange(lockKey, range) ? this.findAt(lockKey, timestamp) : undefined;
      if (row !== undefined) found.push([lockKey, row]);
    }
    return found.toSorted(([a], [b]) => (a < b ? -1 : 1));
  }

  /** Adds the rows of a batch, unless it was shown or hidden before. Batches may come in any order. */
  show(proposal: Proposal): void {
    const { batch, version } = proposal;
    if (!this.#isNeeded || proposal.shownLockKeys !== undefined || batch === undefined) return;
    proposal.shownLockKeys = [];
    for (const reader = new BatchReader().reset(batch); reader.next();) {
      const lockKey = lockKeyOf(reader.tree, batch.subarray(reader.keyFrom, reader.keyTo));
      const isDeleted = reader.type === MUTATION_DELETE;
      const value = isDeleted ? undefined : batch.subarray(reader.valueFrom, reader.valueTo);
      const row = { value, version };
      const rows = this.#rows.get(lockKey);
      if (rows === undefined) this.#rows.set(lockKey, [row]);
      else if (rows.at(-1)!.version <= version) rows.push(row);
      else rows.splice(rows.findLastIndex((each) => each.version <= version) + 1, 0, row);
      proposal.shownLockKeys.push(lockKey);
    }
  }

  /** Call it when the batch is decided. It cannot be shown afterwards. */
  hide(proposal: Proposal): void {
    const { shownLockKeys, version } = proposal;
    proposal.shownLockKeys = HIDDEN;
    if (shownLockKeys === undefined) return;
    for (const lockKey of shownLockKeys) {
      const rows = this.#rows.get(lockKey)!;
      if (rows.length === 1) this.#rows.delete(lockKey);
      else if (rows[0]!.version === version) rows.shift();
      else
        rows.splice(
          rows.findLastIndex((each) => each.version === version),
          1,
        );
    }
  }
}

const HIDDEN: string[] = [];
