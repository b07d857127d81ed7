import type { Loader } from "./loader.ts";
import { Part } from "./manifest.ts";
import { NO_BYTES, type Segment, VarintReader } from "./segment.ts";
import { KeyBuffer } from "./term-key.ts";

/**
 * Walks forward through the dictionary of a segment, within attempts of a loader. It starts with a `seek`.
 *
 * A leaf is a series of entries: the bytes that the key shares with the one before it, the lengths of the rest of the key and
 * of the value, and then those two. A leaf is searched from its start, without putting the keys together.
 */
export class TermCursor {
  readonly key: KeyBuffer = new KeyBuffer();
  isDone = false;
  /** The value of the entry is the bytes [from, to) of `page`. */
  page: Uint8Array = NO_BYTES;
  from = 0;
  to = 0;
  readonly #loader: Loader;
  readonly #segment: Segment;
  readonly #reader = new VarintReader();
  #leaf = -1;
  /** The separator that was looked up last, and its leaf. */
  #separator = "";
  #separatorLeaf = -1;

  constructor(loader: Loader, segment: Segment) {
    this.#loader = loader;
    this.#segment = segment;
  }

  /** The value of a key, or `undefined`. Keys must be asked for in ascending order. */
  find(key: string): Uint8Array | undefined {
    this.seek(key);
    if (this.isDone || this.key.compareText(key) !== 0) return undefined;
    return this.page.subarray(this.from, this.to);
  }

  isBefore(key: string): boolean {
    return !this.isDone && this.key.compareText(key) < 0;
  }

  /** Moves to the first key that is not below `target`, unless it is there or beyond. */
  seek(target: string): void {
    const segment = this.#segment;
    if (this.#leaf >= 0) {
      if (!this.isBefore(target)) return;
      if (this.#isInLeaf(target)) {
        this.#reader.reset(this.page, this.to);
        return this.#scan(this.#leaf, target, this.key.sharedWithText(target));
      }
    }
    const leaf = segment.leafOf(this.#loader, target);
    this.#reader.reset(segment.page(this.#loader, Part.leaves, leaf), 0);
    this.#scan(leaf, target, 0);
  }

  #isInLeaf(target: string): boolean {
    const next = this.#leaf + 1;
    if (next === this.#segment.leafCount) return true;
    if (next !== this.#separatorLeaf) {
      this.#separator = this.#segment.separator(this.#loader, next);
      this.#separatorLeaf = next;
    }
    return target < this.#separator;
  }

  next(): void {
    if (this.to < this.page.length) this.#enter(this.#leaf, this.page, this.to);
    else this.#enterLeaf(this.#leaf + 1);
  }

  /** @param known The bytes that the target shares with the key before the reader, which is below the target. */
  #scan(leaf: number, target: string, known: number): void {
    const reader = this.#reader;
    const page = reader.bytes;
    for (let matched = known; reader.at < page.length;) {
      const entry = reader.at;
      const shared = reader.next();
      const length = shared + reader.next();
      const valueLength = reader.next();
      const start = reader.at - shared; // where the key would begin if it were whole
      reader.at = start + length + valueLength;
      if (shared > matched) continue;
      if (shared === matched) {
        const most = Math.min(length, target.length);
        while (matched < most && page[start + matched] === target.charCodeAt(matched)) matched++;
        const isBelow =
          matched < most
            ? page[start + matched]! < target.charCodeAt(matched)
            : length < target.length;
        if (isBelow) continue;
      }
      this.key.spliceText(0, target, shared);
      return this.#enter(leaf, page, entry);
    }
    this.#enterLeaf(leaf + 1);
  }

  #enterLeaf(leaf: number): void {
    if (leaf < this.#segment.leafCount) {
      this.#enter(leaf, this.#segment.page(this.#loader, Part.leaves, leaf), 0);
    } else {
      this.#leaf = leaf;
      this.isDone = true;
    }
  }

  #enter(leaf: number, page: Uint8Array, entry: number): void {
    const reader = this.#reader.reset(page, entry);
    const shared = reader.next();
    const rest = reader.next();
    const valueLength = reader.next();
    this.#leaf = leaf;
    this.page = page;
    this.from = reader.at + rest;
    this.to = this.from + valueLength;
    this.key.splice(shared, page, reader.at, this.from);
  }
}

/** Walks forward through the dictionaries of several segments as if they were one. It starts with a `seek`. */
export class TermUnion {
  readonly cursors: readonly TermCursor[];
  /** The indexes of the cursors that are at the least key, in ascending order. There are none at the end. */
  readonly holders: number[] = [];

  constructor(loader: Loader, segments: readonly Segment[]) {
    this.cursors = segments.map((segment) => new TermCursor(loader, segment));
  }

  get key(): KeyBuffer {
    return this.cursors[this.holders[0]!]!.key;
  }

  isBefore(key: string): boolean {
    return this.holders.length > 0 && this.key.compareText(key) < 0;
  }

  /** After an interruption, this call must be repeated before any other. */
  seek(target: string): void {
    for (const cursor of this.cursors) cursor.seek(target);
    this.#findLeast();
  }

  /** After an interruption, this call must be repeated before any other. */
  next(): void {
    const { holders } = this;
    for (; holders.length > 0; holders.pop()) this.cursors[holders[holders.length - 1]!]!.next();
    this.#findLeast();
  }

  #findLeast(): void {
    const { cursors, holders } = this;
    while (holders.length > 0) holders.pop();
    let least: KeyBuffer | undefined;
    for (let at = 0; at < cursors.length; at++) {
      const { key, isDone } = cursors[at]!;
      if (isDone) continue;
      const order = least === undefined ? -1 : key.compare(least);
      if (order > 0) continue;
      if (order < 0) while (holders.length > 0) holders.pop();
      least = key;
      holders.push(at);
    }
  }
}
