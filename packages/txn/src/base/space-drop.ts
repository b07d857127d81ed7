/**
 * A *space* is the set of keys in the main tree that begin with the same four bytes. One put into
 * the catalog tree drops a whole space. Its row is the *marker* of that drop:
 *
 *   key = ff space (4, big-endian), value = nothing, version = the drop's timestamp
 *
 * No name of a tree begins with ff, which UTF-8 does not use. dropped-spaces.ts has the rules.
 * Format: docs/formats/batch.md.
 */
import { BatchReader, CATALOG_TREE, MUTATION_DELETE, type Mutation } from "./batch-format.ts";

export const SPACE_PREFIX_BYTES = 4;
const MARKER_TAG = 0xff;

/**
 * Internal to KVS. Returns the mutation that drops a space. It needs format 25, and no later batch
 * may write to the space. Dropping a space again does no harm.
 */
export function dropSpace(space: number): Mutation {
  return { type: "put", tree: CATALOG_TREE, key: markerKey(space), value: new Uint8Array(0) };
}

/** Returns the space that the reader's current mutation drops, if it drops one. */
export function spaceDroppedBy(row: BatchReader): number | undefined {
  if (row.tree !== CATALOG_TREE || row.type === MUTATION_DELETE) return undefined;
  if (row.valueTo > row.valueFrom) return undefined;
  return spaceOfMarker(row.bytes.subarray(row.keyFrom, row.keyTo));
}

export function* spacesDroppedBy(batch: Uint8Array): Iterable<number> {
  for (const row = new BatchReader().reset(batch); row.next();) {
    const space = spaceDroppedBy(row);
    if (space !== undefined) yield space;
  }
}

export function markerKey(space: number): Uint8Array {
  return Uint8Array.of(MARKER_TAG, ...spacePrefix(space));
}

/** Returns the space of a key of the catalog tree, or `undefined` if the key is no marker. */
export function spaceOfMarker(key: Uint8Array): number | undefined {
  const isMarker = key.length === 1 + SPACE_PREFIX_BYTES && key[0] === MARKER_TAG;
  return isMarker ? spaceOfKey(key.subarray(1)) : undefined;
}

export function spacePrefix(space: number): Uint8Array {
  return Uint8Array.of(space >>> 24, space >>> 16, space >>> 8, space);
}

/** Returns a key's space. A shorter key has none, and gives the first space that follows it. */
export function spaceOfKey(key: Uint8Array): number {
  let space = 0;
  for (let at = 0; at < SPACE_PREFIX_BYTES; at++) space = space * 256 + (key[at] ?? 0);
  return space;
}

/** Returns the first key after all keys of a space, or `undefined` for the last space. */
export function spaceEnd(space: number): Uint8Array | undefined {
  const prefix = spacePrefix(space);
  const last = prefix.findLastIndex((byte) => byte < 0xff);
  return last < 0 ? undefined : prefix.subarray(0, last + 1).with(last, prefix[last]! + 1);
}
