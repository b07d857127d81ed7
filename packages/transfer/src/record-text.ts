import { concatBytes } from "@kvs/codec/internal";

/** The text of one record of a file, or why there is none. */
export interface RecordText {
  readonly text: string;
  /** Line on which it begins, from 1. */
  readonly line: number;
  readonly problem: string | undefined;
}

/** A document has up to 16 MiB, and JSON takes six bytes for a control character. */
export const RECORD_BYTES_MAX: number = 128 << 20;
const NOT_UTF8 =
  "the record is not valid UTF-8; for a file from Excel, pass --encoding windows-1252";

/** Gathers the bytes of a record from chunks. */
export class RecordBytes {
  #parts: Uint8Array[] = [];
  #length = 0;
  readonly #decoder = new TextDecoder("utf-8", { fatal: true });

  push(bytes: Uint8Array): void {
    this.#length += bytes.length;
    if (this.#length > RECORD_BYTES_MAX) this.#parts = [];
    else if (bytes.length > 0) this.#parts.push(bytes);
  }

  take(line: number): RecordText {
    const parts = this.#parts;
    const isTooLong = this.#length > RECORD_BYTES_MAX;
    this.#parts = [];
    this.#length = 0;
    if (isTooLong) return { text: "", line, problem: "the record is too large to be a document" };
    try {
      const text = this.#decoder.decode(parts.length === 1 ? parts[0] : concatBytes(parts));
      return { text, line, problem: undefined };
    } catch {
      return { text: "", line, problem: NOT_UTF8 };
    }
  }
}

/** Leaves out the byte-order mark that some programs put before UTF-8. */
export async function* withoutMark(
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void, undefined> {
  let head: Uint8Array | undefined = new Uint8Array();
  for await (const chunk of chunks) {
    if (head === undefined) yield chunk;
    else {
      head = concatBytes([head, chunk]);
      if (head.length < MARK.length) continue;
      yield MARK.every((byte, at) => head![at] === byte) ? head.subarray(MARK.length) : head;
      head = undefined;
    }
  }
  if (head !== undefined) yield head;
}

const MARK = [0xef, 0xbb, 0xbf];

/** A stream whose beginning was looked at. */
export interface Begun {
  /** At least as many bytes as were asked for, unless `isWhole`. */
  readonly head: Uint8Array;
  readonly isWhole: boolean;
  /** All of it, from its first byte. */
  readonly chunks: AsyncIterable<Uint8Array>;
}

/** Looks at the first bytes of a stream. */
export async function peek(chunks: AsyncIterable<Uint8Array>, length: number): Promise<Begun> {
  const iterator = chunks[Symbol.asyncIterator]();
  const parts: Uint8Array[] = [];
  let size = 0;
  let isWhole = false;
  while (size < length && !isWhole) {
    const { done, value } = (await iterator.next()) as IteratorResult<Uint8Array, undefined>;
    isWhole = done === true;
    if (value !== undefined) parts.push(value);
    size += value?.length ?? 0;
  }
  const head = concatBytes(parts);
  return { head, isWhole, chunks: goOn(head, iterator) };
}

async function* goOn(
  head: Uint8Array,
  iterator: AsyncIterator<Uint8Array>,
): AsyncGenerator<Uint8Array, void, undefined> {
  yield head;
  yield* { [Symbol.asyncIterator]: () => iterator };
}
