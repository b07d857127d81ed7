/** Finds the elements in which two versions of an encoded array differ, without decoding any. */
import {
  ByteWriter,
  SHAPE_OF,
  Shape,
  Token,
  type Turns,
  isSameRange,
  readLength,
  rewriteCount,
  tokenEnd,
} from "@kvs/codec/internal";
import { type Steps } from "@kvs/env/internal";

/** Two encoded values. */
export interface Versions {
  readonly before: Uint8Array;
  readonly after: Uint8Array;
}

/** Values that are passed over between two looks at the clock. */
const SLICE_VALUES = 8192;
/** Elements that are hashed between two looks at the clock. */
const SLICE_ELEMENTS = 256;

/**
 * Drops the elements that both arrays have, except for one. Each element of either result is one of its array, and each dropped
 * element has the same bytes as one of the other array. The order of the results has no meaning.
 *
 * @returns Undefined if it finds no common element.
 */
export function* changedElements(versions: Versions, turns: Turns): Steps<Versions | undefined> {
  const { before, after } = versions;
  const { old, fresh, common: first } = yield* withoutCommonEnds(versions, turns);
  // The rest is compared as sets, because `$slice` and `$sort` move all elements.
  const known = new ElementSet(before, Math.min(readLength(before, 0), old.end - old.to));
  const removed = new ArrayWriter();
  const added = new ArrayWriter();
  let common = first;
  for (let count = 1; old.to < old.end; count++) {
    while (!old.pass(old.to + 1)) yield turns.wait();
    if (!known.add(old.from, old.to)) removed.add(before, old.from, old.to);
    if (count % SLICE_ELEMENTS === 0) yield turns.wait();
  }
  for (let count = 1; fresh.to < fresh.end; count++) {
    while (!fresh.pass(fresh.to + 1)) yield turns.wait();
    if (known.mark(after, fresh.from, fresh.to)) common ??= after.subarray(fresh.from, fresh.to);
    else added.add(after, fresh.from, fresh.to);
    if (count % SLICE_ELEMENTS === 0) yield turns.wait();
  }
  if (common === undefined) return undefined;
  known.writeUnmarked(removed);
  return { before: removed.finish(common), after: added.finish(common) };
}

/** The elements of two arrays between the ones with which both begin and end. */
interface Middles {
  readonly old: ElementCursor;
  readonly fresh: ElementCursor;
  /** One of the elements around them, if there is any. */
  readonly common: Uint8Array | undefined;
}

function* withoutCommonEnds({ before, after }: Versions, turns: Turns): Steps<Middles> {
  const oldStart = tokenEnd(before, 0);
  const shift = tokenEnd(after, 0) - oldStart;
  const shorter = Math.min(before.length, after.length - shift) - oldStart;
  const prefix = longestLength(shorter, (from, to) =>
    isSameRange(before, oldStart + from, after, oldStart + shift + from, to - from),
  );
  const old = new ElementCursor(before, oldStart);
  while (!old.pass(oldStart + prefix)) yield turns.wait();
  const start = old.to > oldStart + prefix ? old.from : old.to;
  const suffix = longestLength(shorter - (start - oldStart), (from, to) =>
    isSameRange(before, before.length - to, after, after.length - to, to - from),
  );
  old.to = start;
  while (!old.pass(before.length - suffix)) yield turns.wait();
  const tail = before.length - old.to;
  const fresh = new ElementCursor(after, start + shift);
  while (!fresh.pass(after.length - tail)) yield turns.wait();
  // The same bytes are the same elements only if an element begins there in both arrays.
  const cut = fresh.to === after.length - tail ? tail : 0;
  const sample = new ElementCursor(before, start > oldStart ? oldStart : before.length - cut);
  while (!sample.pass(Math.min(sample.to + 1, before.length))) yield turns.wait();
  return {
    old: new ElementCursor(before, start, before.length - cut),
    fresh: new ElementCursor(after, start + shift, after.length - cut),
    common: sample.from < sample.to ? before.subarray(sample.from, sample.to) : undefined,
  };
}

/** The greatest length, up to `max`, for which `isSame` holds from 0 on. It compares each byte about twice at most. */
function longestLength(max: number, isSame: (from: number, to: number) => boolean): number {
  if (isSame(0, max)) return max;
  let low = 0;
  for (let high = max; high - low > 1;) {
    const middle = (low + high) >>> 1;
    if (isSame(low, middle)) low = middle;
    else high = middle;
  }
  return low;
}

/** Moves over the elements of an encoded array, in slices. */
class ElementCursor {
  /** The latest element that was passed lies in [from, to). */
  from: number;
  to: number;
  readonly end: number;
  readonly #bytes: Uint8Array;
  /** Within an element: the offset that is reached, and the values that are left of the element. */
  #at = 0;
  #left = 0;

  /** @param start Where an element begins. */
  constructor(bytes: Uint8Array, start: number, end: number = bytes.length) {
    this.#bytes = bytes;
    this.from = this.to = start;
    this.end = end;
  }

  /** Passes elements until `to` is at least `offset`. Returns false if it is time for a pause; call it again then. */
  pass(offset: number): boolean {
    const bytes = this.#bytes;
    let left = this.#left;
    let at = left > 0 ? this.#at : this.to;
    let { from, to } = this;
    for (let allowed = SLICE_VALUES; to < offset && allowed > 0; allowed--) {
      if (left === 0) left = 1;
      const shape = SHAPE_OF[bytes[at]!];
      if (shape === Shape.MAP) left += 2 * readLength(bytes, at);
      else if (shape === Shape.ARRAY) left += readLength(bytes, at);
      at = tokenEnd(bytes, at);
      if (--left > 0) continue;
      from = to;
      to = at;
    }
    this.from = from;
    this.to = to;
    this.#at = at;
    this.#left = left;
    return !(to < offset);
  }
}

/** Only this prefix of an element is hashed. */
const HASHED_BYTES_MAX = 512;
/** Slots that are tried for one element. More are needed only where somebody chose elements that collide. */
const PROBES_MAX = 16;
/** The integers of one slot of an `ElementSet`. A slot whose `FROM` is 0 is free, because the header of the array lies there. */
const Slot = { HASH: 0, FROM: 1, TO: 2, IS_MARKED: 3, SIZE: 4 } as const;

/** The distinct elements of an encoded array, by their bytes, in a hash table with linear probing. */
class ElementSet {
  readonly #array: Uint8Array;
  readonly #slots: Int32Array;
  readonly #mask: number;

  /** @param count The most elements that will be added. */
  constructor(array: Uint8Array, count: number) {
    const size = 2 ** Math.ceil(Math.log2(2 * count + 1));
    this.#array = array;
    this.#slots = new Int32Array(size * Slot.SIZE);
    this.#mask = size - 1;
  }

  /** Adds the element in [from, to) of the array. False if the set has no room for it. */
  add(from: number, to: number): boolean {
    const slot = this.#slotOf(this.#array, from, to);
    if (slot < 0) return false;
    this.#slots[slot + Slot.FROM] = from;
    this.#slots[slot + Slot.TO] = to;
    return true;
  }

  /** Marks the element that has these bytes. False if there is none. */
  mark(bytes: Uint8Array, from: number, to: number): boolean {
    const slot = this.#slotOf(bytes, from, to);
    if (slot < 0 || this.#slots[slot + Slot.FROM] === 0) return false;
    this.#slots[slot + Slot.IS_MARKED] = 1;
    return true;
  }

  writeUnmarked(writer: ArrayWriter): void {
    const slots = this.#slots;
    for (let slot = 0; slot < slots.length; slot += Slot.SIZE) {
      if (slots[slot + Slot.FROM] !== 0 && slots[slot + Slot.IS_MARKED] === 0)
        writer.add(this.#array, slots[slot + Slot.FROM]!, slots[slot + Slot.TO]!);
    }
  }

  /** The slot of the element with these bytes, or a free slot that now has their hash, or -1. */
  #slotOf(bytes: Uint8Array, from: number, to: number): number {
    const slots = this.#slots;
    const hash = hashOf(bytes, from, Math.min(to, from + HASHED_BYTES_MAX), to - from);
    for (let probe = 0; probe < PROBES_MAX; probe++) {
      const slot = ((hash + probe) & this.#mask) * Slot.SIZE;
      const known = slots[slot + Slot.FROM]!;
      if (known === 0) {
        slots[slot + Slot.HASH] = hash;
        return slot;
      }
      if (slots[slot + Slot.HASH] !== hash || slots[slot + Slot.TO]! - known !== to - from)
        continue;
      if (isSameRange(this.#array, known, bytes, from, to - from)) return slot;
    }
    return -1;
  }
}

/** FNV-1a, with the high bits mixed into the low ones, which choose the slot. */
export function hashOf(bytes: Uint8Array, from: number, to: number, seed: number): number {
  let hash = seed;
  for (let at = from; at < to; at++) hash = Math.imul(hash ^ bytes[at]!, 0x0100_0193);
  hash = Math.imul(hash ^ (hash >>> 15), 0x9e37_79b1);
  return (hash ^ (hash >>> 16)) & 0x3fff_ffff;
}

/** Makes an encoded array of encoded elements. */
class ArrayWriter {
  readonly #writer = new ByteWriter();
  #count = 0;

  constructor() {
    this.#writer.u8(Token.ARRAY);
  }

  add(bytes: Uint8Array, from: number, to: number): void {
    this.#writer.bytesOf(bytes, from, to);
    this.#count++;
  }

  finish(last: Uint8Array): Uint8Array {
    this.add(last, 0, last.length);
    rewriteCount(this.#writer, 0, this.#count);
    return this.#writer.view();
  }
}
