import {
  KvsError,
  type MemoryBudget,
  type Reservation,
  SUBJECT_SHARE,
  formatSize,
} from "@kvs/env/internal";
import { type OwnedQuota } from "@kvs/protocol";
import { type IdleCursors } from "./idle-cursors.ts";

/** The part of the memory of queries that each owner gets whatever the others hold. Scans of long documents can exceed it for a moment. */
const QUERIES_SHARE_MIN = 1 / 16;
/** Sorts and groups can go on in a file, so they leave the rest of a quota or a share to the queries that cannot. */
const SPARE_SHARE = 0.75;

interface QueryQuotaOptions {
  /** The quota that an administrator has set for the owner's tenant. */
  readonly quotaBytes: () => number | undefined;
  readonly files: NonNullable<OwnedQuota["files"]>;
  /** Present if the owner is a subject. */
  readonly subject?: { readonly group: QueryQuota; readonly takeTurn: () => void };
}

/**
 * Holds the queries of one owner to what its idle cursors leave of its share, and those of a tenant
 * to its quota too. A subject gets a part of what the others leave of its group's limit.
 */
export class QueryQuota implements OwnedQuota {
  readonly shareOwner: string;
  readonly files: NonNullable<OwnedQuota["files"]>;
  readonly takeTurn: (() => void) | undefined;
  readonly #queries: MemoryBudget;
  /** The sum of all that was added to this quota. */
  readonly #added: Reservation;
  readonly #idleCursors: IdleCursors;
  readonly #quotaBytes: () => number | undefined;
  readonly #group: QueryQuota | undefined;

  constructor(
    queries: MemoryBudget,
    idleCursors: IdleCursors,
    owner: string,
    { quotaBytes, files, subject }: QueryQuotaOptions,
  ) {
    this.shareOwner = owner;
    this.files = files;
    this.takeTurn = subject?.takeTurn;
    this.#queries = queries;
    this.#added = queries.charge(0, owner);
    this.#idleCursors = idleCursors;
    this.#quotaBytes = quotaBytes;
    this.#group = subject?.group;
  }

  /** The quota of one of this owner's subjects. */
  forSubject(name: string, takeTurn: () => void): QueryQuota {
    return new QueryQuota(this.#queries, this.#idleCursors, name, {
      quotaBytes: this.#quotaBytes,
      files: this.files,
      subject: { group: this, takeTurn },
    });
  }

  get isShareOnly(): boolean {
    return this.#quotaBytes() === undefined;
  }

  hasSpare(bytes: number): boolean {
    return this.#heldBytes + bytes <= this.#limitBytes * SPARE_SHARE;
  }

  require(bytes: number): void {
    const limitBytes = this.#limitBytes;
    if (this.#heldBytes + bytes <= limitBytes) return;
    const [limit, remedy] =
      limitBytes === this.#quotaBytes()
        ? ["its", "ask for a larger quota"]
        : ["its share of", "give the server more memory"];
    const message =
      `the queries of ${this.shareOwner} need more than ${limit} ${formatSize(limitBytes)} of memory; ` +
      `run fewer at once, close cursors and live queries, or ${remedy}`;
    const details = { limitBytes, mongoCode: 146 };
    throw new KvsError("MEMORY_LIMIT", message, { outcome: "none", details });
  }

  add(bytes: number): void {
    this.#added.add(bytes);
  }

  get #heldBytes(): number {
    return this.#queries.heldBy(this.shareOwner);
  }

  get #limitBytes(): number {
    const group = this.#group;
    if (group !== undefined) {
      const othersBytes = group.#heldBytes - this.#heldBytes;
      return Math.floor(SUBJECT_SHARE * Math.max(0, group.#limitBytes - othersBytes));
    }
    const queries = this.#queries;
    const leastBytes = Math.floor(queries.limitBytes * QUERIES_SHARE_MIN);
    const leftBytes = queries.shareOf(this.shareOwner) - this.#idleCursors.heldBy(this.shareOwner);
    const shareBytes = Math.max(leftBytes, leastBytes);
    return Math.min(shareBytes, this.#quotaBytes() ?? Infinity);
  }
}
