import { type Shortcut } from "@kvs/env";
import { type PageId, type PageView } from "@kvs/pager";
import { Probe } from "./probe.ts";
import { findChild } from "./search.ts";
import { HEAD_BYTES, childAt, copyKey, entryCount, firstChild, prefixLength } from "./tree-page.ts";

/** Directories of one tree: 3 MB at most, for some 400 MB of leaves. */
const DIRECTORIES_MAX = 512;
/** Every so many searches without a directory, the page of that search gets one: making it reads every separator. */
const SEARCHES_PER_DIRECTORY = 256;
/** Separators of a block. Their heads and children fill two cache lines. */
const BLOCK_ENTRIES = 8;
/** Key bytes of a wide head: a double holds them exactly. */
const WIDE_HEAD_BYTES = 6;

/**
 * Finds the child of an interior page that a probe belongs to. Pages that are searched often have a directory in
 * memory for this. Hot, as search.ts.
 *
 * The heads in a page begin behind the prefix of its fences. A root has none, so that keys which begin alike have equal
 * heads there; and each step among equal heads reads a cell, as does the child. A directory has wider heads, which begin
 * behind what all separators share, and the children beside them:
 *
 *     │ the shared bytes, in words │ last head of each block │ child 0, head 1, child 1, head 2, … │
 *
 * 1. Heads are in the order of their keys. So a probe with the shared bytes whose head equals none of them lies
 *    between two separators, whatever its version. All other probes are searched in the page.
 * 2. A directory holds as long as its page is unchanged. Every change of an interior page raises the tree's
 *    `structureVersion`, which voids all directories; see `noteSplit` for the exception.
 *
 * With directories, a read of a cached row takes 0.89 of the processor time. Wider heads in the pages would need a new format,
 * and leave room for fewer children. A page's LSN cannot tell whether its directory is valid: all pages of a load share one.
 */
export class ChildFinder {
  /** In the order in which they were made. */
  readonly #directories = new Map<PageId, Directory>();
  /** The `structureVersion` that they belong to. */
  #version = 0;
  #searchesLeft = SEARCHES_PER_DIRECTORY;
  readonly #shortcut: Shortcut | undefined;

  /** @param shortcut Hears of each directory that is made. */
  constructor(shortcut?: Shortcut) {
    this.#shortcut = shortcut;
  }

  /** As `childAt` of `findChild`, for the page `id` in a tree of this `structureVersion`. */
  // oxlint-disable-next-line eslint/max-params -- an object for them would cost as much as the search
  find(id: PageId, page: PageView, probe: Probe, structureVersion: number): PageId {
    if (structureVersion !== this.#version) this.#voidAll(structureVersion);
    const directory = this.#directories.get(id);
    if (directory !== undefined) {
      const child = search(directory, probe);
      if (child !== UNDECIDED) return child as PageId;
    } else if (--this.#searchesLeft === 0) this.#add(id, page);
    return childAt(page, findChild(page, probe));
  }

  /** A leaf was split, which raised the tree to `structureVersion` and changed no interior page but its parent. */
  noteSplit(parent: PageId, structureVersion: number): void {
    if (structureVersion !== this.#version + 1) return;
    this.#version = structureVersion;
    this.#directories.delete(parent);
  }

  #voidAll(structureVersion: number): void {
    this.#version = structureVersion;
    if (this.#directories.size > 0) this.#directories.clear();
  }

  #add(id: PageId, page: PageView): void {
    const directories = this.#directories;
    this.#searchesLeft = SEARCHES_PER_DIRECTORY;
    if (entryCount(page) < BLOCK_ENTRIES) return;
    if (directories.size === DIRECTORIES_MAX) directories.delete(directories.keys().next().value!);
    directories.set(id, directoryOf(page));
    this.#shortcut?.noteTaken();
  }
}

interface Directory {
  readonly numbers: Float64Array;
  /** The separators share the key bytes [from, to), behind the page's prefix. */
  readonly from: number;
  readonly to: number;
  readonly blockCount: number;
}

const UNDECIDED = -1;

function search({ numbers, from, to, blockCount }: Directory, probe: Probe): number {
  if (probe.length < to) return UNDECIDED;
  let blocks = 0;
  for (let at = from; at < to; at += HEAD_BYTES) {
    if (sharedWord(probe, at, to) !== numbers[blocks++]) return UNDECIDED;
  }
  const head = wideHead(probe, to);
  let block = 0;
  for (let count = blockCount; count > 1;) {
    const half = count >>> 1;
    block += half & -Number(numbers[blocks + block + half - 1]! < head);
    count -= half;
  }
  // Counting has no branch to mispredict, and the block's cache lines are asked for together.
  const first = blocks + blockCount + 2 * BLOCK_ENTRIES * block;
  let before = 0;
  for (let at = 1; at < 2 * BLOCK_ENTRIES; at += 2) before += Number(numbers[first + at]! < head);
  const child = first + 2 * before;
  return numbers[child + 1] === head ? UNDECIDED : numbers[child]! >>> 0;
}

/** The last block is filled up with heads that no probe reaches, one at least. */
function directoryOf(page: PageView): Directory {
  const count = entryCount(page);
  const from = prefixLength(page);
  const key = readKey(page, 0, new Probe());
  const last = readKey(page, count - 1, new Probe());
  let to = from;
  while (to < key.length && to < last.length && key.bytes[to] === last.bytes[to]) to++;
  const blocks = Math.ceil((to - from) / HEAD_BYTES);
  const blockCount = Math.floor(count / BLOCK_ENTRIES) + 1;
  const first = blocks + blockCount;
  const numbers = new Float64Array(first + 2 * BLOCK_ENTRIES * blockCount).fill(Infinity);
  for (let word = 0; word < blocks; word++) {
    numbers[word] = sharedWord(key, from + word * HEAD_BYTES, to);
  }
  numbers[first] = firstChild(page);
  for (let slot = 0; slot < count; slot++) {
    const head = wideHead(readKey(page, slot, key), to);
    numbers[first + 2 * slot + 1] = head;
    numbers[first + 2 * slot + 2] = childAt(page, slot);
    if ((slot + 1) % BLOCK_ENTRIES === 0) numbers[blocks + Math.floor(slot / BLOCK_ENTRIES)] = head;
  }
  return { numbers, from, to, blockCount };
}

function readKey(page: PageView, slot: number, into: Probe): Probe {
  into.length = copyKey(page, slot, into.bytes);
  for (let at = 0; at < HEAD_BYTES; at++) into.bytes[into.length + at] = 0;
  return into;
}

/** Up to four bytes of the key from `at` on, and before `to`. */
function sharedWord(key: Probe, at: number, to: number): number {
  return key.headFrom(at) >>> (to - at >= HEAD_BYTES ? 0 : 8 * (HEAD_BYTES - to + at));
}

/** Six bytes of the key from `at` on, zero-padded. */
function wideHead(key: Probe, at: number): number {
  const tail = at + WIDE_HEAD_BYTES - HEAD_BYTES;
  return key.headFrom(at) * 0x1_0000 + (tail <= key.length ? key.headFrom(tail) & 0xffff : 0);
}
