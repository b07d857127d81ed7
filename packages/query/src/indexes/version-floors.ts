/**
 * Keeps a `_version` from matching a later document with the same `_id`. A new document starts
 * above its collection's *floor*, which is at least the version of every deleted document.
 *
 *   space 8   collection's space (4) 00 → { ceiling }   no version in the space was ever higher
 *             collection's space (4) 01 → nothing       present until the first delete
 *             00 00 00 00 00            → `StoreFloor`  present once the store has lost commits
 *
 * 1. The engine that evaluates writes keeps the floor in memory, so inserts and deletes share no
 *    lock. A later engine starts from the ceiling, or from 0 if nothing was ever deleted.
 * 2. The rows change in a commit of their own, before the write that needs the change is proposed
 *    or prepared. The ceiling rises in large steps, so such commits are rare.
 * 3. The first delete removes a row and writes none, because a full disk accepts only deletes.
 * 4. A drop, a rename or `$out` takes a space from its name. The name then remembers the ceiling,
 *    as `Listed.versionFloor`, and the documents of its next space start above that.
 * 5. A space that an older release or `$out` has made gets its rows with its next write.
 * 6. A store that has lost commits has a floor for all names: see engine/open/rollback.ts.
 *
 * Format: docs/formats/database.md.
 */
import { decodeDocument, encodeDocument } from "@kvs/codec";
import { type Soon, andThen, assert, isKvsError } from "@kvs/env/internal";
import { type Mutation, UNORDERED, type VersionedValue } from "@kvs/txn/internal";
import type { RowStore } from "../rows/row-store.ts";
import { SPACE_BYTES, SPACE_VERSIONS, rowKey, writeSpace } from "../rows/rows.ts";
import type { Listed } from "./space-list.ts";

/** The ceiling that is assumed for a space without rows. */
const ASSUMED_CEILING = 1_000_000;
const CEILING = 0;
const NO_DELETES = 1;

/** The row of rule 6. No collection has the space 0. */
export const STORE_FLOOR_ROW: Uint8Array = ceilingKey(0);

export type StoreFloor = {
  /** Every `_version` in the store is higher, including those of future collections. */
  readonly floor: number;
  /** False while some of the existing collections have not been raised yet. */
  readonly isComplete: boolean;
};

/** What the rows of one space say. */
interface StoredBounds {
  /** Undefined if the space has no rows. */
  readonly ceiling: number | undefined;
  readonly hasDeletes: boolean;
}

/** The state of one collection in the engine that evaluates writes. */
export interface VersionBounds {
  /** The highest stored version that a deleted document may have had. */
  floor: number;
  stored: StoredBounds;
  /** The commit of rule 2, while it is under way. */
  storing: Promise<void> | undefined;
}

export class VersionFloors {
  readonly #rows: RowStore;
  readonly #listedOf: (space: number) => Listed | undefined;
  readonly #bySpace = new Map<number, VersionBounds>();

  constructor(rows: RowStore, listedOf: (space: number) => Listed | undefined) {
    this.#rows = rows;
    this.#listedOf = listedOf;
  }

  boundsOf(space: number): Soon<VersionBounds> {
    return this.#bySpace.get(space) ?? this.#load(space);
  }

  /** The stored version of a document that is inserted now. */
  firstVersion(space: number, { floor }: VersionBounds): number {
    const listed = this.#listedOf(space);
    return Math.max(floor, (listed?.versionFloor ?? 0) - (listed?.versionBase ?? 0)) + 1;
  }

  /** The `Listed.versionBase` of a space whose name was just found. */
  baseOf(space: number): number {
    return this.#listedOf(space)?.versionBase ?? 0;
  }

  /**
   * Makes the rows cover the floor and a version that a write stores (rule 2).
   *
   * @param written The highest version that the write stores, or 0 if it only deletes.
   * @returns Undefined if the rows cover both already.
   */
  cover(space: number, bounds: VersionBounds, written: number): Promise<void> | undefined {
    const { floor, stored } = bounds;
    const version = Math.max(floor, written);
    if (version <= (stored.ceiling ?? 0) && (floor === 0 || stored.hasDeletes)) return undefined;
    bounds.storing ??= this.#store(space, bounds, version).finally(() => {
      bounds.storing = undefined;
    });
    return bounds.storing.then(
      () => this.cover(space, bounds, written),
      (error: unknown) => {
        // Under rule 5 a delete needs a new row, but it must be able to free a full disk. The floor
        // stays in memory, and is stored before the collection's next insert.
        if (written > 0 || !isKvsError(error, "DISK_FULL", "WAL_DISK_FULL")) throw error;
      },
    );
  }

  /**
   * An upper bound of all versions that the documents under a name have had so far. From the second
   * call on, the result is no promise.
   *
   * @param exists Whether the collection exists. Otherwise only deleted documents count.
   */
  highestUnder(listed: Listed, exists: boolean): Soon<number> {
    const { space, versionFloor = 0, versionBase = 0 } = listed;
    if (space === undefined) return versionFloor;
    return andThen(this.boundsOf(space), ({ floor, stored }) => {
      const { ceiling = ASSUMED_CEILING, hasDeletes } = stored;
      const highest = Math.max(floor, exists || hasDeletes ? ceiling : 0);
      return Math.max(versionFloor, versionBase + highest);
    });
  }

  /** Applies rule 6 to the entry of a collection's name that may be about to get a space. */
  async withStoreFloor(listed: Listed): Promise<Listed> {
    if (listed.space !== undefined) return listed;
    const row = await this.#rows.readForWrite(STORE_FLOOR_ROW);
    if (row === undefined) return listed;
    const versionFloor = Math.max(storeFloorIn(row).floor, listed.versionFloor ?? 0);
    return { ...listed, versionFloor, versionBase: versionFloor }; // stored versions stay short
  }

  /** The rows for the commit that makes a space. */
  rowsOfNew(space: number): Mutation[] {
    return [ceilingRow(space, this.#rows.thresholds.versionStep), noDeletesRow(space)];
  }

  forget(space: number): void {
    this.#bySpace.delete(space);
  }

  #load(space: number): Soon<VersionBounds> {
    return andThen(this.#read(space), (stored) => {
      const floor = stored.hasDeletes ? stored.ceiling! : 0;
      if (!this.#bySpace.has(space))
        this.#bySpace.set(space, { floor, stored, storing: undefined });
      return this.#bySpace.get(space)!;
    });
  }

  #read(space: number): Soon<StoredBounds> {
    const rows = this.#rows;
    return andThen(rows.readForWrite(ceilingKey(space)), (row) =>
      andThen(rows.readForWrite(keyOf(space, NO_DELETES)), (mark) => ({
        ceiling: row && ceilingIn(row),
        hasDeletes: row !== undefined && mark === undefined,
      })),
    );
  }

  async #store(space: number, bounds: VersionBounds, version: number): Promise<void> {
    const keys = [ceilingKey(space), keyOf(space, NO_DELETES)];
    let after = bounds.stored;
    const evaluate = async (): Promise<Mutation[]> => {
      const before = await this.#read(space);
      const held = before.ceiling ?? ASSUMED_CEILING;
      const ceiling = version <= held ? held : version + this.#rows.thresholds.versionStep;
      const hasDeletes = before.hasDeletes || bounds.floor > 0;
      after = { ceiling, hasDeletes };
      const mutations = ceiling === before.ceiling ? [] : [ceilingRow(space, ceiling)];
      if (hasDeletes && !before.hasDeletes) mutations.push({ type: "delete", key: keys[1]! });
      if (!hasDeletes && before.ceiling === undefined) mutations.push(noDeletesRow(space));
      return mutations;
    };
    // The write that needs these rows has its place in the order of writes, and waits for this one.
    await this.#rows.write(keys, evaluate, undefined, UNORDERED);
    bounds.stored = after;
  }
}

/**
 * Lifts the versions of a space above `highestVersion`, without rewriting its documents.
 *
 * @param listed The entry that the space has had so far, possibly under another name.
 */
export function versionsAbove(highestVersion: number, listed: Listed): Listed {
  const { versionFloor, versionBase } = listed;
  const shift = highestVersion - (versionFloor ?? 0);
  if (shift <= 0) return { versionFloor, versionBase };
  return { versionFloor: highestVersion, versionBase: (versionBase ?? 0) + shift };
}

export function storeFloorIn({ value }: VersionedValue): StoreFloor {
  return decodeDocument(value) as StoreFloor;
}

function ceilingKey(space: number): Uint8Array {
  return keyOf(space, CEILING);
}

/** Deletes the rows of a space whose documents have been freed. */
export function versionRowRemovals(space: number): Mutation[] {
  return [CEILING, NO_DELETES].map((tag) => ({ type: "delete", key: keyOf(space, tag) }));
}

function keyOf(space: number, tag: number): Uint8Array {
  const key = new Uint8Array(SPACE_BYTES + 1);
  writeSpace(key, space);
  key[SPACE_BYTES] = tag;
  return rowKey(SPACE_VERSIONS, key);
}

function ceilingRow(space: number, ceiling: number): Mutation {
  return { type: "put", key: ceilingKey(space), value: encodeDocument({ ceiling }) };
}

function noDeletesRow(space: number): Mutation {
  return { type: "put", key: keyOf(space, NO_DELETES), value: new Uint8Array(0) };
}

function ceilingIn({ value }: VersionedValue): number {
  const { ceiling } = decodeDocument(value) as { readonly ceiling: number };
  assert(Number.isSafeInteger(ceiling), "the ceiling of a collection's versions is an integer");
  return ceiling;
}
