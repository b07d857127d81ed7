/** Writes the keys of indexes and sorts from the bytes of a stored value. */
import {
  type ByteWriter,
  decodeExactAt,
  encodedValueEnd,
  isReadableKey,
  writeUtf8Key,
  writeValueKey,
} from "@kvs/codec/internal";
import { numberAt, textStart } from "./encoded-values.ts";

/** Appends the key of the value at `at`. Returns whether the value can be read back from it. */
export function writeScalar(writer: ByteWriter, bytes: Uint8Array, at: number): boolean {
  const start = textStart(bytes, at);
  if (start >= 0) {
    writeUtf8Key(writer, bytes, start, encodedValueEnd(bytes, at));
    return true;
  }
  const number = numberAt(bytes, at);
  // The exact value of a long, or of a double without a fraction, is no plain number.
  const isPlain = isInt(bytes[at]!) || (bytes[at] === FLOAT_64 && Math.floor(number) < number);
  const value = isPlain ? number : decodeExactAt(bytes, at);
  writeValueKey(writer, value);
  return isPlain || isReadableKey(value);
}

/** Turns the key of a field, which ends at the position of `writer`, into that of a descending field. */
export function invertFrom({ buffer, position }: ByteWriter, from: number): void {
  for (let at = from; at < position; at++) buffer[at] = ~buffer[at]!;
}

/** The first bytes of values are those of docs/formats/document.md. */
const FLOAT_64 = 0xcb;

function isInt(token: number): boolean {
  return token < 0x80 || token >= 0xe0 || (token >= 0xcc && token <= 0xd2 && token !== 0xcf);
}
