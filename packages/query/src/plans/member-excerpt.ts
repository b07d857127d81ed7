import {
  ByteWriter,
  type MemberNames,
  ValueSkipper,
  encodeDocument,
  rewriteCount,
  tokenEnd,
} from "@kvs/codec/internal";
import { type ScanRange } from "@kvs/txn";
import { contentAt, countAt } from "../language/stored/encoded-values.ts";
import { copyDocumentHead, documentStart } from "../rows/rows.ts";

type LongRow = Parameters<NonNullable<ScanRange["keepsParts"]>>[0];

/** The longest header of a value: a token and a length. */
const HEADER_BYTES_MAX = 5;
/** The window has this size after a jump, and doubles while the row is read without one. */
const WINDOW_BYTES_MIN = 256;
const WINDOW_BYTES_MAX = 4096;
/** Longer members are evaluated in the whole row, because finding their end would double the work. */
const EXCERPT_BYTES_MAX = 4096;
/** No more than this is read of a row, because an excerpt cannot pause. */
const READ_BYTES_MAX: number = 128 << 10;
const FAILED = -1;
const EMPTY = encodeDocument({});

/**
 * Copies some top-level members of a long row into a short row. It jumps over the strings and binary data of the other
 * members, so their pages are neither copied nor loaded.
 */
export class MemberExcerpt {
  /** Holds the latest excerpt. */
  readonly writer: ByteWriter = new ByteWriter();
  /** The bytes that were read for the latest excerpt. */
  readBytes = 0;
  readonly #names: MemberNames;
  readonly #skipper = new ValueSkipper();
  /** Holds the bytes [#windowFrom, #windowTo) of the row. */
  readonly #window = new Uint8Array(WINDOW_BYTES_MAX);
  #windowFrom = 0;
  #windowTo = 0;

  constructor(names: MemberNames) {
    this.#names = names;
  }

  /** Makes the excerpt of a row. Returns false if that is beyond the limits, or if a page is not at hand. */
  copy(row: LongRow): boolean {
    const { writer } = this;
    const window = this.#window;
    writer.reset();
    this.readBytes = 0;
    this.#windowFrom = 0;
    this.#windowTo = 0;
    const start = this.#view(row, 0, 1) ? documentStart(window, 0, row.length) : FAILED;
    if (start < 0) return false;
    copyDocumentHead(writer, window);
    const header = writer.position;
    writer.bytes(EMPTY);
    let at = contentAt(window, start);
    let found = 0;
    for (let left = countAt(window, start); left > 0 && found < this.#names.count; left--) {
      if (!this.#view(row, at, HEADER_BYTES_MAX)) return false;
      const nameBytes = tokenEnd(window, at - this.#windowFrom) - (at - this.#windowFrom);
      if (!this.#view(row, at, nameBytes)) return false;
      const nameAt = at - this.#windowFrom;
      const isWanted = this.#names.has(window, contentAt(window, nameAt), nameAt + nameBytes);
      const endMax = isWanted ? at + EXCERPT_BYTES_MAX - writer.position : row.length;
      const end = this.#valueEnd(row, at + nameBytes, Math.min(endMax, row.length));
      if (end === FAILED || (isWanted && !this.#append(row, at, end))) return false;
      if (isWanted) found++;
      at = end;
    }
    rewriteCount(writer, header, found);
    return true;
  }

  /** Returns where the value at `from` ends, or `FAILED` if that is beyond `endMax`. */
  #valueEnd(row: LongRow, from: number, endMax: number): number {
    const skipper = this.#skipper;
    let at = from;
    for (skipper.left = 1; skipper.left !== 0; at = this.#windowFrom + skipper.at) {
      if (!(at < endMax && this.#view(row, at, HEADER_BYTES_MAX))) return FAILED;
      // Only tokens whose header lies within the window may be passed.
      const margin = this.#windowTo === row.length ? 0 : HEADER_BYTES_MAX - 1;
      skipper.at = at - this.#windowFrom;
      const end = this.#windowTo - this.#windowFrom - margin;
      if (skipper.run(this.#window, end, WINDOW_BYTES_MAX) === WINDOW_BYTES_MAX) return FAILED;
    }
    return at <= endMax ? at : FAILED;
  }

  #append(row: LongRow, from: number, to: number): boolean {
    if (!this.#view(row, from, to - from)) return false;
    this.writer.bytesOf(this.#window, from - this.#windowFrom, to - this.#windowFrom);
    return true;
  }

  /** Moves the window, if need be, so that it holds `length` bytes from `from` on, or all up to the end of the row. */
  #view(row: LongRow, from: number, length: number): boolean {
    if (from >= row.length || length > WINDOW_BYTES_MAX) return false;
    if (from >= this.#windowFrom && Math.min(from + length, row.length) <= this.#windowTo)
      return true;
    const doubled = from > this.#windowTo ? 0 : 2 * (this.#windowTo - this.#windowFrom);
    const size = Math.min(Math.max(length, doubled, WINDOW_BYTES_MIN), WINDOW_BYTES_MAX);
    this.#windowFrom = from;
    this.#windowTo = Math.min(from + size, row.length);
    this.readBytes += this.#windowTo - from;
    return this.readBytes <= READ_BYTES_MAX && row.read(from, this.#windowTo, this.#window, 0);
  }
}
