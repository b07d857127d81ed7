import { type TurnBudget, requireBytes } from "@kvs/env/internal";
import { KEY_BYTES_MAX, MAIN_TREE } from "../base/batch-format.ts";
import type { KeyInterval } from "../trees/short-scan.ts";

/**
 * The lock key of a row: its tree and key as text. Locks, the conflict window and write sets are looked up by it. Lock
 * keys of one tree compare as their keys do.
 *
 * Cost: 0.2 µs for 24 bytes; the text takes a byte for each byte of the key, and some 20 more.
 */
export function lockKeyOf(tree: number, key: Uint8Array): string {
  requireBytes("key", key); // every key of a transaction passes here first
  const length = TREE_CHARACTERS + key.length;
  const codes = length <= KEPT_LENGTH_MAX ? (lists[length] ??= listOf(length)) : listOf(length);
  codes[0] = tree >>> 24;
  codes[1] = (tree >>> 16) & 0xff;
  codes[2] = (tree >>> 8) & 0xff;
  codes[3] = tree & 0xff;
  for (let at = 0; at < key.length; at++) codes[TREE_CHARACTERS + at] = key[at]!;
  // In one piece: text put together from two takes twice the memory, and as long again to look up.
  // From a plain array: `apply` takes twice as long with a typed one.
  return String.fromCharCode.apply(undefined, codes);
}

/** The lock key of a mutation, or of a key whose tree may be left out. */
export function lockKeyIn({
  tree,
  key,
}: {
  readonly tree?: number;
  readonly key: Uint8Array;
}): string {
  return lockKeyOf(tree ?? MAIN_TREE, key);
}

function listOf(length: number): number[] {
  const list: number[] = [];
  while (list.length < length) list.push(0);
  return list.slice(); // without the spare room of its growth
}

/** The tree of a lock key. */
export function treeOfLockKey(lockKey: string): number {
  let tree = 0;
  for (let at = 0; at < TREE_CHARACTERS; at++) tree = tree * 0x100 + lockKey.charCodeAt(at);
  return tree;
}

/** The number in the first four bytes of the key. A shorter key is padded with zeros. */
export function spaceOfLockKey(lockKey: string): number {
  let space = 0;
  for (let at = TREE_CHARACTERS; at < TREE_CHARACTERS + 4; at++)
    space = space * 0x100 + (at < lockKey.length ? lockKey.charCodeAt(at) : 0);
  return space;
}

/** The lock key of the first bytes of the key. */
export function prefixOfLockKey(lockKey: string, bytes: number): string {
  return lockKey.slice(0, TREE_CHARACTERS + bytes);
}

/** The key that a lock key stands for, in bytes of its own. */
export function keyOfLockKey(lockKey: string): Uint8Array {
  const key = new Uint8Array(lockKey.length - TREE_CHARACTERS);
  for (let at = 0; at < key.length; at++) key[at] = lockKey.charCodeAt(at + TREE_CHARACTERS);
  return key;
}

const TREE_CHARACTERS = 4;
/** A list is kept for each length that a key of the store can have. If all occur, they take 5 MB. */
const KEPT_LENGTH_MAX: number = TREE_CHARACTERS + KEY_BYTES_MAX;
/** By length. Each is filled before each use in the same call: nothing passes from one call to the next. */
const lists: (number[] | undefined)[] = [];

/** Collects very many lock keys over several turns of the event loop. */
export async function lockKeySetOf(
  lockKeys: Iterable<string>,
  turns: TurnBudget,
): Promise<Set<string>> {
  const set = new Set<string>();
  let count = 0;
  for (const lockKey of lockKeys) {
    if (count++ % SLICE_KEYS === 0) await turns.wait();
    set.add(lockKey);
  }
  return set;
}

/** More lock keys are kept as a `LockKeySet`: so many take about 8 ms to lock one by one. */
export const SEPARATE_LOCKS_MAX = 4096;
/** Keys that are dealt with between two looks at the clock. */
export const SLICE_KEYS = 1024;

/**
 * The range [from, to) of lock keys (rows' trees and keys as strings) in one tree. If `to` is
 * `undefined`, the range extends to the end of the tree.
 */
export interface LockKeyRange {
  readonly tree: number;
  readonly from: string;
  readonly to: string | undefined;
}

/** The lock keys of a range of the main tree. */
export function lockKeyRangeOf({ gte, lt }: KeyInterval): LockKeyRange {
  return { tree: MAIN_TREE, from: lockKeyOf(MAIN_TREE, gte), to: lockKeyOf(MAIN_TREE, lt) };
}

/** Whether a lock key lies in the range. */
export function isInRange(lockKey: string, { tree, from, to }: LockKeyRange): boolean {
  return treeOfLockKey(lockKey) === tree && lockKey >= from && (to === undefined || lockKey < to);
}
