import { type Timestamp } from "../base/timestamp.ts";
import { type LockKeyRange, isInRange, prefixOfLockKey, spaceOfLockKey } from "./lock-key.ts";

/** Groups that are remembered. Each range that a commit has read is compared with all of them. */
const GROUPS_MAX = 4096;

/**
 * Tells conflict detection which database each key belongs to. Keys are classified by their
 * *space*, which is the number in a key's first four bytes.
 */
export interface KeySpaces {
  /**
   * Returns the database that owns the keys whose first four bytes are the number `space`, if it is
   * known.
   */
  ownerOf(space: number): string | undefined;
  /**
   * Returns the length of the prefix by which to group the keys whose first four bytes are the
   * number `space`. When there are too many recent writes to track each key, conflicts are detected
   * per group. No two databases should share a group. The result for a given `space` must never
   * change.
   *
   * @returns `undefined` if no transaction reads these keys, and they are only ever written
   *   together with a key that has a group.
   */
  groupBytesOf(space: number): number | undefined;
}

export const NO_SPACES: KeySpaces = { ownerOf: () => undefined, groupBytesOf: () => 4 };

/** The writes that a full conflict window has dropped, as the time of the latest one in each group of keys. */
export class ForgottenWrites {
  readonly #spaces: KeySpaces;
  /** By the prefix that the lock keys of a group have in common. */
  readonly #groups = new Map<string, Timestamp>();
  #latestTs: Timestamp = 0;
  #floor: Timestamp = 0;

  constructor(spaces: KeySpaces) {
    this.#spaces = spaces;
  }

  /** No later write was forgotten. */
  get latestTs(): Timestamp {
    return this.#latestTs;
  }

  /** Up to this timestamp, not even the groups of all writes are known. */
  get floor(): Timestamp {
    return this.#floor;
  }

  add(lockKeys: readonly string[], timestamp: Timestamp): void {
    this.#latestTs = Math.max(this.#latestTs, timestamp);
    for (const lockKey of lockKeys) {
      if (timestamp <= this.#floor) return;
      const group = this.#groupOf(lockKey);
      if (group === undefined || (this.#groups.get(group) ?? 0) >= timestamp) continue;
      this.#groups.set(group, timestamp);
      if (this.#groups.size > GROUPS_MAX) this.#dropOlderHalf();
    }
  }

  /** Whether one of them may have written the key after this timestamp. */
  covers(lockKey: string, timestamp: Timestamp): boolean {
    if (timestamp >= this.#latestTs) return false;
    const group = this.#groupOf(lockKey);
    return group !== undefined && (this.#groups.get(group) ?? 0) > timestamp;
  }

  /** A key of the range that one of them may have written after this timestamp. */
  keyInRange(range: LockKeyRange, timestamp: Timestamp): string | undefined {
    if (timestamp >= this.#latestTs) return undefined;
    for (const [group, writtenTs] of this.#groups) {
      const first = range.from.startsWith(group) ? range.from : group;
      if (writtenTs > timestamp && isInRange(first, range)) return first;
    }
    return undefined;
  }

  /** Drops what nobody needs who reads at this timestamp or above. */
  trim(timestamp: Timestamp): void {
    if (timestamp >= this.#latestTs && this.#groups.size > 0) this.#groups.clear();
  }

  #dropOlderHalf(): void {
    this.#floor = Float64Array.from(this.#groups.values()).toSorted()[GROUPS_MAX / 2]!;
    for (const [group, writtenTs] of this.#groups)
      if (writtenTs <= this.#floor) this.#groups.delete(group);
  }

  #groupOf(lockKey: string): string | undefined {
    const bytes = this.#spaces.groupBytesOf(spaceOfLockKey(lockKey));
    return bytes === undefined ? undefined : prefixOfLockKey(lockKey, bytes);
  }
}
