import type { LockOwner } from "./lock-table.ts";

/** Keys that one keeps as they are, whether they are there or not. */
export interface GuardedKeys {
  readonly points: readonly string[];
  /** Whether a key lies in the ranges that are kept besides; `undefined`: there are none. */
  readonly covers: ((key: string) => boolean) | undefined;
}

/**
 * Keys that owners keep from being written, without a lock on each.
 *
 * Cost: a look-up for each key that is asked for, and a call for each owner that keeps ranges.
 */
export class LockGuards {
  readonly #guards = new Map<LockOwner, GuardedKeys>();
  /** By key: who keeps it. Several may. */
  readonly #owners = new Map<string, Set<LockOwner>>();
  /** Those that keep ranges. */
  readonly #ranged = new Map<LockOwner, (key: string) => boolean>();

  get isEmpty(): boolean {
    return this.#guards.size === 0;
  }

  has(owner: LockOwner): boolean {
    return this.#guards.has(owner);
  }

  /** These keys take the place of those that the owner has guarded so far. */
  add(owner: LockOwner, keys: GuardedKeys): void {
    this.delete(owner);
    const { points, covers } = keys;
    if (points.length === 0 && covers === undefined) return;
    this.#guards.set(owner, keys);
    if (covers !== undefined) this.#ranged.set(owner, covers);
    for (const key of points) {
      const owners = this.#owners.get(key);
      if (owners === undefined) this.#owners.set(key, new Set([owner]));
      else owners.add(owner);
    }
  }

  delete(owner: LockOwner): void {
    if (this.#guards.size === 0) return;
    const keys = this.#guards.get(owner);
    if (keys === undefined) return;
    this.#guards.delete(owner);
    this.#ranged.delete(owner);
    for (const key of keys.points) {
      const owners = this.#owners.get(key);
      owners?.delete(owner);
      if (owners?.size === 0) this.#owners.delete(key);
    }
  }

  move(from: LockOwner, to: LockOwner): void {
    const keys = this.#guards.get(from);
    if (keys === undefined) return;
    this.delete(from);
    this.add(to, keys);
  }

  /** One who keeps this key from being written, and is not the one who asks. */
  guardianOf(key: string, asking: LockOwner | undefined): LockOwner | undefined {
    if (this.#guards.size === 0) return undefined;
    for (const owner of this.#owners.get(key) ?? []) if (owner !== asking) return owner;
    for (const [owner, covers] of this.#ranged) if (owner !== asking && covers(key)) return owner;
    return undefined;
  }
}
