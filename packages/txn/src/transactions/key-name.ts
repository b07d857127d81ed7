import { KEY_BYTES_MAX, MAIN_TREE } from "../batch-format.ts";
import type { KeyInterval } from "../short-scan.ts";

/**
 * A key of a tree as text: what locks, windows and write sets are looked up by. Names of one tree
 * compare as their keys do.
 *
 * Cost: 0.3 µs for 24 bytes; the text takes a byte for each byte of the key, and some 20 more.
 */
export function keyName(tree: number, key: Uint8Array): string {
  const length = TREE_CHARACTERS + key.length;
  const bytes = length <= scratch.length ? scratch : new Uint8Array(length);
  bytes[0] = tree >>> 24;
  bytes[1] = tree >>> 16;
  bytes[2] = tree >>> 8;
  bytes[3] = tree;
  bytes.set(key, TREE_CHARACTERS);
  // In one piece: text put together from two takes twice the memory, and as long again to look up.
  // Not by spreading, four times as slow; nor byte by byte, twice.
  const name = bytes === scratch ? (views[length] ??= scratch.subarray(0, length)) : bytes;
  return String.fromCharCode.apply(undefined, name as unknown as number[]);
}

/** The tree of a name. */
export function treeOfName(name: string): number {
  let tree = 0;
  for (let at = 0; at < TREE_CHARACTERS; at++) tree = tree * 0x100 + name.charCodeAt(at);
  return tree;
}

/** The key of a name, in bytes of its own. */
export function keyOfName(name: string): Uint8Array {
  const key = new Uint8Array(name.length - TREE_CHARACTERS);
  for (let at = 0; at < key.length; at++) key[at] = name.charCodeAt(at + TREE_CHARACTERS);
  return key;
}

const TREE_CHARACTERS = 4;
/** Filled before each use in the same call: nothing passes from one call to the next. */
const scratch = new Uint8Array(TREE_CHARACTERS + KEY_BYTES_MAX);
/** Its beginnings, by length: a view is made once for each. */
const views: (Uint8Array | undefined)[] = [];

/** The names of a large write, which the lock table and the conflict window take and drop as a whole. */
export interface NameSet {
  readonly size: number;
  has(name: string): boolean;
  keys(): Iterable<string>;
}

/** More names are kept as a `NameSet`: so many take about 8 ms to lock one by one. */
export const SEPARATE_NAMES_MAX = 4096;
/** Names that are dealt with between two looks at the clock. */
export const SLICE_NAMES = 1024;

/** Names [from, to): `to` is `undefined` if all names of the tree from there on are in it. */
export interface NameRange {
  readonly tree: number;
  readonly from: string;
  readonly to: string | undefined;
}

/** The names of some keys of the main tree. */
export function namesOf({ gte, lt }: KeyInterval): NameRange {
  return { tree: MAIN_TREE, from: keyName(MAIN_TREE, gte), to: keyName(MAIN_TREE, lt) };
}

/** Whether a name lies in the range. */
export function isInRange(name: string, { tree, from, to }: NameRange): boolean {
  return treeOfName(name) === tree && name >= from && (to === undefined || name < to);
}
