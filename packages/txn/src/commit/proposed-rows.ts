import { BatchReader, MAIN_TREE, MUTATION_DELETE } from "../base/batch-format.ts";
import { type Timestamp } from "../base/timestamp.ts";
import { lockKeyOf } from "../isolation/lock-key.ts";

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
  readonly #rows = new Map<string, ProposedRow>();

  get isEmpty(): boolean {
    return this.#rows.size === 0;
  }

  /** The row of the main tree in the newest batch that is shown; `undefined` if none of them has it. */
  find(key: Uint8Array): ProposedRow | undefined {
    return this.#rows.size === 0 ? undefined : this.#rows.get(lockKeyOf(MAIN_TREE, key));
  }

  show(proposal: Proposal): void {
    const { batch, version } = proposal;
    if (proposal.shownLockKeys !== undefined || batch === undefined) return;
    proposal.shownLockKeys = [];
    for (const reader = new BatchReader().reset(batch); reader.next();) {
      const lockKey = lockKeyOf(reader.tree, batch.subarray(reader.keyFrom, reader.keyTo));
      const isDeleted = reader.type === MUTATION_DELETE;
      const value = isDeleted ? undefined : batch.subarray(reader.valueFrom, reader.valueTo);
      this.#rows.set(lockKey, { value, version });
      proposal.shownLockKeys.push(lockKey);
    }
  }

  /** Call it when the batch is decided. */
  hide({ shownLockKeys = [], version }: Proposal): void {
    for (const lockKey of shownLockKeys) {
      if (this.#rows.get(lockKey)?.version === version) this.#rows.delete(lockKey);
    }
  }
}
