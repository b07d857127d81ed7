/**
 * Tracks which subjects have written the pending documents of one index, so that the subject that
 * causes a backlog waits for it, and the other writers do not.
 *
 *   listed by an open transaction ──(it ends)──▶ queued ──(the packer passes its position)──▶ gone
 *
 * 1. Documents count from the write on, or a subject could fill many transactions and commit them at once.
 * 2. The packer takes the oldest documents first. So those of a transaction are packed once as many
 *    documents are packed as had been committed when it ended. The same frees those of a rollback.
 */
import { type Amount, NOTHING, sum } from "./pending-rows.ts";

/** A transaction of a subject. */
export interface SubjectWriter {
  readonly shareOwner: string | undefined;
  readonly isOpen: boolean;
  readonly isDecided: boolean;
}

interface Queued {
  readonly subject: string | undefined;
  readonly amount: Amount;
  /** Rule 2. */
  readonly position: number;
}

export class SubjectBacklogs {
  readonly #listed = new Map<SubjectWriter, Amount>();
  /** The oldest first. */
  readonly #queued: Queued[] = [];
  /** The listed and queued documents of each subject. */
  readonly #totals = new Map<string | undefined, Amount>();

  add(writer: SubjectWriter, amount: Amount): void {
    this.#listed.set(writer, sum(this.#listed.get(writer) ?? NOTHING, amount));
    this.#setTotal(writer.shareOwner, sum(this.#totalOf(writer.shareOwner), amount));
  }

  /**
   * Notes the transactions that have ended, and forgets what is packed.
   *
   * @param committedCount All documents that were ever committed to the backlog.
   * @param pendingCount The documents that are pending now.
   */
  advance(committedCount: number, pendingCount: number): void {
    for (const [writer, amount] of this.#listed) {
      if (!writer.isDecided) continue;
      this.#listed.delete(writer);
      this.#queued.push({ subject: writer.shareOwner, amount, position: committedCount });
    }
    const queued = this.#queued;
    while (queued.length > 0 && queued[0]!.position <= committedCount - pendingCount) {
      const { subject, amount } = queued.shift()!;
      this.#setTotal(subject, difference(this.#totalOf(subject), amount));
    }
  }

  /** What the writer's subject has pending in its other transactions. A transaction must not wait for itself. */
  pendingBeside(writer: SubjectWriter): Amount {
    return difference(this.#totalOf(writer.shareOwner), this.#listed.get(writer) ?? NOTHING);
  }

  /** What is left of a backlog without the most documents, and the most bytes, that one subject has queued. */
  withoutLargest(backlog: Amount): Amount {
    const sums = new Map<string | undefined, Amount>();
    const largest = { documents: 0, bytes: 0 };
    for (const { subject, amount } of this.#queued) {
      const queued = sum(sums.get(subject) ?? NOTHING, amount);
      sums.set(subject, queued);
      largest.documents = Math.max(largest.documents, queued.documents);
      largest.bytes = Math.max(largest.bytes, queued.bytes);
    }
    return difference(backlog, largest);
  }

  #totalOf(subject: string | undefined): Amount {
    return this.#totals.get(subject) ?? NOTHING;
  }

  #setTotal(subject: string | undefined, total: Amount): void {
    if (total.documents === 0) this.#totals.delete(subject);
    else this.#totals.set(subject, total);
  }
}

function difference(left: Amount, right: Amount): Amount {
  return { documents: left.documents - right.documents, bytes: left.bytes - right.bytes };
}
