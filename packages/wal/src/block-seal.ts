/**
 * Records that are sealed together, by one call: a *block*. A call costs some 3 µs, however little it
 * seals, and that is more than all else there is to do for a record.
 *
 *     ┌ first: flag 32 ──────┐┌ flags 32, 64 ────────┐┌ last: flag 64 ───────┐
 *     │ header seal content  ││ header link content  ││ header link content  │
 *     └──────────────────────┘└──────────────────────┘└──────────────────────┘
 *                     └───────── one text, one nonce, one tag ─────────┘
 *
 * Where the first has its seal, those that follow have a link, as long as a seal, so that lengths
 * alone tell where a record ends:
 *
 *   offset  size  field      integers are little-endian
 *        0     4  keyId      as in the first
 *        4     4  distance   start of this fragment minus that of the first
 *        8    24  zero
 *
 * 1. A block lies within one group and one segment, and holds whole records of one key only. What is cut
 *    into fragments is sealed by itself, each fragment.
 * 2. It is opened as a whole or not at all. So a log ends where a block ends.
 * 3. From its first byte to its last it is at most `SEAL_BLOCK_BYTES_MAX` long.
 *
 * Sealing a whole group at once would encrypt up to 4 MiB in one turn, and one damaged record would cost all of it. Headers
 * and checksums stay readable so that the end of a log can be found without its keys. Raft's log does not use blocks, because
 * it must skip a single damaged record and truncate its tail anywhere.
 *
 * Format: docs/formats/wal.md.
 */
import { readU32 } from "@kvs/codec/internal";
import { assert } from "@kvs/env/internal";
import {
  type FragmentSealer,
  type PlacedHeader,
  type SealKey,
  type SealedBlock,
} from "./fragment-seal.ts";
import type { Fragment } from "./log-cursor.ts";
import {
  FRAGMENT_HEADER_BYTES,
  type FragmentHeader,
  IN_BLOCK,
  BLOCK_FLAGS,
  BLOCK_GOES_ON,
  SEAL_BYTES,
  writeChecksum,
  writeFragmentHeader,
} from "./record-format.ts";
import { SEAL_BLOCK_BYTES_MAX } from "./wal-options.ts";

const OVERHEAD_BYTES: number = FRAGMENT_HEADER_BYTES + SEAL_BYTES;
const FLAGS_OFFSET = 13;
const DISTANCE_OFFSET = 4;
/** Below this a loop copies faster than a call out of the engine. */
const LOOP_COPY_BYTES = 48;

/** What a fragment of a block is written from. */
export type BlockHeader = FragmentHeader & PlacedHeader;

/** The block that is being filled: headers in their places, contents here until it is sealed. */
export class BlockSealer {
  readonly #sealer: FragmentSealer;
  readonly #seed: number;
  readonly #maxBytes: number;
  readonly #binding: ReturnType<FragmentSealer["newBinding"]>;
  /** All contents so far. */
  readonly #text: Uint8Array;
  #textBytes = 0;
  /** Of the first fragment; -1: there is none. */
  #offset = -1;
  #start = 0;
  /** Of the last one. */
  #lastOffset = 0;
  #end = 0;
  #key: SealKey | undefined;

  /** @param seed That every checksum begins with. @param maxBytes Of a block; at most `SEAL_BLOCK_BYTES_MAX`. */
  constructor(sealer: FragmentSealer, seed: number, maxBytes: number) {
    assert(maxBytes > OVERHEAD_BYTES && maxBytes <= SEAL_BLOCK_BYTES_MAX, "a block holds a record");
    this.#sealer = sealer;
    this.#seed = seed;
    this.#maxBytes = maxBytes;
    this.#text = new Uint8Array(maxBytes);
    this.#binding = sealer.newBinding();
  }

  /** Whether a record with this much content may be in a block at all. */
  takes(contentBytes: number): boolean {
    return OVERHEAD_BYTES + contentBytes <= this.#maxBytes;
  }

  /** Whether the record, which a block takes, may be added to this one: else `close` it first. */
  continuesWith(contentBytes: number, key: SealKey): boolean {
    if (this.#offset < 0) return true;
    const bytes = this.#end - this.#offset + OVERHEAD_BYTES + contentBytes;
    return key === this.#key && bytes <= this.#maxBytes;
  }

  /**
   * Adds a whole record: writes its header, and keeps its content until `close`.
   *
   * @param view Of the buffer that the group is in. It may have moved since the last call, with all
   *   that was written.
   * @param offset Where the fragment begins: where the one before ended.
   */
  add(
    view: DataView,
    offset: number,
    record: { readonly header: BlockHeader; readonly content: Uint8Array; readonly key: SealKey },
  ): void {
    const { header, content, key } = record;
    assert(this.continuesWith(content.length, key), "a block is closed when it is full");
    const isFirst = this.#offset < 0;
    header.flags |= isFirst ? BLOCK_GOES_ON : BLOCK_FLAGS;
    writeFragmentHeader(view, offset, header);
    if (isFirst) {
      this.#offset = offset;
      this.#start = header.start;
      this.#key = key;
      this.#binding.begin(header, header.length, header.start, key.id);
    } else {
      assert(offset === this.#end, "a block has no gaps");
      this.#binding.add(header, header.length);
      writeLink(view, offset + FRAGMENT_HEADER_BYTES, key.id, header.start - this.#start);
    }
    this.#text.set(content, this.#textBytes);
    this.#textBytes += content.length;
    this.#lastOffset = offset;
    this.#end = offset + OVERHEAD_BYTES + content.length;
  }

  /**
   * Seals what was added, if anything was, and writes it to its places.
   *
   * @param bytes The buffer that the group is in now. @param view Of all of it.
   */
  close(bytes: Uint8Array, view: DataView): void {
    const first = this.#offset;
    const key = this.#key;
    if (first < 0 || key === undefined) return;
    const flagsAt = this.#lastOffset + FLAGS_OFFSET;
    bytes[flagsAt] = bytes[flagsAt]! & ~BLOCK_GOES_ON;
    const sealAt = first + FRAGMENT_HEADER_BYTES;
    const seal = bytes.subarray(sealAt, sealAt + SEAL_BYTES);
    const text = this.#text.subarray(0, this.#textBytes);
    this.#sealer.sealText({ seal, associated: this.#binding.bytes(), key }, text, text);
    let from = 0;
    for (let offset = first; offset < this.#end;) {
      const length = view.getUint32(offset + 4, true);
      const count = length - SEAL_BYTES;
      this.#copyText(from, count, bytes, offset + OVERHEAD_BYTES);
      writeChecksum(bytes, view, offset, this.#seed);
      from += count;
      offset += OVERHEAD_BYTES + count;
    }
    assert(from === this.#textBytes, "all of the text has a place");
    this.#offset = -1;
    this.#textBytes = 0;
    this.#key = undefined;
  }

  #copyText(from: number, count: number, target: Uint8Array, to: number): void {
    const text = this.#text;
    if (count > LOOP_COPY_BYTES) target.set(text.subarray(from, from + count), to);
    else for (let at = 0; at < count; at++) target[to + at] = text[from + at]!;
  }
}

function writeLink(view: DataView, at: number, keyId: number, distance: number): void {
  view.setUint32(at, keyId, true);
  view.setUint32(at + DISTANCE_OFFSET, distance, true);
  for (let zero = at + 8; zero < at + SEAL_BYTES; zero += 4) view.setUint32(zero, 0);
}

/** How far behind the first fragment of its block one with flag 64 begins. */
export function blockDistance(payload: Uint8Array): number {
  assert(payload.length >= SEAL_BYTES, "a sealed payload begins with its seal");
  return readU32(payload, DISTANCE_OFFSET);
}

/** Follows the blocks of a log as it is walked. */
export class BlockWalk {
  /** Where the open block begins; -1: none is open. */
  #start = -1;
  #keyId = 0;
  #epoch = 0;
  /** The walk has not begun: it may do so inside a block. */
  #isNew = true;

  /** Whether a block has begun whose last fragment was not seen. */
  get isOpen(): boolean {
    return this.#start >= 0;
  }

  /** Whether a fragment may come next. Its checksum need not have been looked at. */
  allows({ flags, epoch }: FragmentHeader, isFirstInSegment: boolean): boolean {
    const isInside = (flags & IN_BLOCK) !== 0;
    if (this.#start < 0) return !isInside || (this.#isNew && !isFirstInSegment);
    return isInside && epoch === this.#epoch && !isFirstInSegment;
  }

  /** Whether the link of the fragment at `start`, which may come next, is right. */
  links(view: DataView, offset: number, { flags, length }: FragmentHeader, start: number): boolean {
    if ((flags & IN_BLOCK) === 0) return true;
    const at = offset + FRAGMENT_HEADER_BYTES;
    const distance = view.getUint32(at + DISTANCE_OFFSET, true);
    const isOpen = this.#start >= 0;
    if (isOpen && start - this.#start !== distance) return false;
    if (isOpen && view.getUint32(at, true) !== this.#keyId) return false;
    for (let zero = at + 8; zero < at + SEAL_BYTES; zero += 4) {
      if (view.getUint32(zero, true) !== 0) return false;
    }
    return distance > 0 && distance + FRAGMENT_HEADER_BYTES + length <= SEAL_BLOCK_BYTES_MAX;
  }

  /** The fragment at `start` is taken. */
  take(view: DataView, offset: number, { flags, epoch }: FragmentHeader, start: number): void {
    this.#isNew = false;
    if ((flags & BLOCK_GOES_ON) === 0) {
      this.#start = -1;
    } else if (this.#start < 0) {
      const at = offset + FRAGMENT_HEADER_BYTES;
      const distance = (flags & IN_BLOCK) === 0 ? 0 : view.getUint32(at + DISTANCE_OFFSET, true);
      this.#start = start - distance;
      this.#keyId = view.getUint32(at, true);
      this.#epoch = epoch;
    }
  }
}

const TEXT_BYTES_MIN = 4096;

/** A fragment of a block, all but its content. */
export interface BlockPart extends PlacedHeader {
  readonly lsn: number;
}

/** A block that is there as a whole. */
export interface WholeBlock extends SealedBlock {
  readonly headers: readonly BlockPart[];
}

/** Whether a fragment is sealed together with others. */
export function isInBlock(flags: number): boolean {
  return (flags & BLOCK_FLAGS) !== 0;
}

/** Collects the fragments of a block, in order. Memory: at most that of a block, twice. */
export class BlockCollector {
  #headers: BlockPart[] = [];
  #seal: Uint8Array = new Uint8Array(0);
  #text: Uint8Array = new Uint8Array(TEXT_BYTES_MIN);
  #textBytes = 0;

  /** Whether a block has begun. */
  get isOpen(): boolean {
    return this.#headers.length > 0;
  }

  /**
   * Takes the next fragment; its bytes are copied.
   *
   * @returns The block, if this was its last. Its bytes are the caller's.
   */
  add(fragment: Omit<Fragment, "type">): WholeBlock | undefined {
    const { kind, flags, epoch, syncedDistance, start, lsn } = fragment;
    const payload = fragment.bytes.subarray(fragment.from, fragment.to);
    const isFirst = (flags & IN_BLOCK) === 0;
    assert(isFirst !== this.isOpen, "a block is collected from its first fragment on");
    if (isFirst) this.#seal = payload.slice(0, SEAL_BYTES);
    const { length } = payload;
    this.#headers.push({ kind, flags, epoch, syncedDistance, start, lsn, length });
    this.#append(payload.subarray(SEAL_BYTES));
    if ((flags & BLOCK_GOES_ON) !== 0) return undefined;
    const block = { headers: this.#headers, seal: this.#seal, text: this.#takeText() };
    this.#headers = [];
    return block;
  }

  #append(content: Uint8Array): void {
    const end = this.#textBytes + content.length;
    if (end > this.#text.length) {
      const larger = new Uint8Array(Math.max(end, 2 * this.#text.length));
      larger.set(this.#text.subarray(0, this.#textBytes));
      this.#text = larger;
    }
    this.#text.set(content, this.#textBytes);
    this.#textBytes = end;
  }

  #takeText(): Uint8Array {
    const text = this.#text.slice(0, this.#textBytes);
    this.#textBytes = 0;
    return text;
  }
}

/** The fragments of a block that was opened, and what they hold: views. */
export function* contentsOf({
  headers,
  text,
}: WholeBlock): Generator<
  { readonly header: BlockPart; readonly content: Uint8Array },
  void,
  void
> {
  let from = 0;
  for (const header of headers) {
    const to = from + header.length - SEAL_BYTES;
    yield { header, content: text.subarray(from, to) };
    from = to;
  }
  assert(from === text.length, "all of the text is of some fragment");
}
