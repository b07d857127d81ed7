/**
 * Counts what the cursors of all protocols hold between their steps.
 *
 * 1. The cursors of an owner may hold half of what those of the others leave of the memory of requests. They also count in the
 *    owner's share of the memory of queries, so both together leave a quarter of it. A tenant's quota does not count them:
 *    applications abandon cursors all the time, and one cursor of a long document would exceed a small quota.
 * 2. An owner's only cursor is never refused, so that every result can be read. Nor is one that holds no more than before.
 * 3. Cursors stay for minutes, and a budget that they had overdrawn would stop all requests for that long. So the memory of
 *    requests is charged with them only up to half of it, and only while that leaves some of it free.
 */
import { KvsError, MemoryBudget, type Reservation, groupOfOwner } from "@kvs/env/internal";
import { type CursorCharge } from "@kvs/protocol";

/** What an open cursor takes beside its documents: a short query, its scan, and the guards of its database. */
const CURSOR_BYTES: number = 16 << 10;
/** The part of the memory that the cursors of an owner may hold however little the others leave. */
const SHARE_MIN = 1 / 64;
/** The two parts of rule 3. */
const CHARGED_SHARE = 1 / 2;
const FREE_SHARE = 1 / 8;

export class IdleCursors {
  readonly #requests: MemoryBudget | undefined;
  readonly #queries: MemoryBudget;
  readonly #cursors: MemoryBudget;
  /** The part of `#cursors` that counts as request memory, by rule 3. */
  readonly #charged: Reservation | undefined;

  /** @param queries Counts by owner what queries hold. It has the size of `requests`. */
  constructor(requests: MemoryBudget | undefined, queries: MemoryBudget) {
    this.#requests = requests;
    this.#queries = queries;
    this.#cursors = new MemoryBudget("idleCursors", requests);
    this.#charged = requests?.charge(0);
  }

  heldBy(owner: string): number {
    return this.#cursors.heldBy(owner);
  }

  /** The charge of one new cursor. @param owner As `Owner.name`. */
  newCharge(owner: string | undefined): CursorCharge {
    const held = this.#cursors.charge(0, owner);
    let hasGrown = false;
    const resize = (bytes: number): void => {
      const beforeBytes = held.bytes;
      held.resize(bytes);
      hasGrown = held.bytes > beforeBytes;
      if (held.bytes !== beforeBytes) this.#chargeRequests();
    };
    return {
      hold: (documentBytes) => resize(CURSOR_BYTES + documentBytes),
      refusal: () =>
        hasGrown && owner !== undefined ? this.#refusal(owner, held.bytes) : undefined,
      release: () => {
        resize(0);
        held.release();
      },
    };
  }

  #chargeRequests(): void {
    const charged = this.#charged;
    if (charged === undefined) return;
    const { limitBytes, usedBytes } = this.#requests!;
    const roomBytes = Math.max(0, limitBytes * (1 - FREE_SHARE) - usedBytes);
    const bytesMax = Math.floor(Math.min(limitBytes * CHARGED_SHARE, charged.bytes + roomBytes));
    charged.resize(Math.min(this.#cursors.usedBytes, bytesMax));
  }

  #refusal(owner: string, cursorBytes: number): KvsError | undefined {
    const [cursors, queries] = [this.#cursors, this.#queries];
    const leftBytes = queries.limitOf(owner) - queries.heldBy(owner);
    const leastBytes = Math.floor(cursors.limitBytes * SHARE_MIN);
    const limitBytes = Math.max(Math.min(cursors.shareOf(owner), leftBytes), leastBytes);
    if (cursors.heldBy(owner) <= Math.max(limitBytes, cursorBytes)) {
      // The exceptions above hold for each subject, so only the group's limit bounds them all.
      const group = groupOfOwner(owner);
      return group === undefined ? undefined : this.#refusal(group, cursorBytes);
    }
    const message =
      `the open cursors of ${owner} need more than its share of ${limitBytes} bytes of memory; ` +
      "close some or read them to the end, or give the server more memory";
    const details = { limitBytes, mongoCode: 146 };
    return new KvsError("MEMORY_LIMIT", message, { outcome: "none", details });
  }
}
