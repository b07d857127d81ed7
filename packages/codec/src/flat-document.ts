import { type ByteWriter } from "./byte-writer.ts";
import { SHORT_DOCUMENT_BYTES } from "./document-members.ts";
import { SHAPE_OF, Shape, Token, WIDTH_OF, tokenEnd } from "./msgpack.ts";
import { isNameAt, isSimpleAt } from "./series-decoder.ts";
import { decodeUtf8, isUtf8 } from "./utf8.ts";

/**
 * Does the work of `checkDocument` and `writeWithoutMember` in one pass, for a *flat* document: a short object of up to
 * 15 texts and scalars, whose names are short and in ASCII. Such a document uses no new types.
 *
 * @param name That of the member to leave out.
 * @returns The text of that member, if there is one. `undefined`, with nothing written, if the document is invalid, if
 *   it is not flat, or if the member is no text.
 */
export function tryWriteFlatWithout(
  writer: ByteWriter,
  bytes: Uint8Array,
  name: string,
): { readonly text: string | undefined } | undefined {
  const from = checkFlat(bytes, name);
  if (from === NOT_FLAT) return undefined;
  const start = writer.position;
  if (from === NO_MEMBER) {
    writer.bytes(bytes);
    return { text: undefined };
  }
  const value = from + 1 + name.length;
  if (SHAPE_OF[bytes[value]!] !== Shape.STRING) return undefined;
  const to = tokenEnd(bytes, value);
  writer.bytes(bytes);
  writer.buffer[start]!--;
  if (to < bytes.length) writer.buffer.copyWithin(start + from, start + to, writer.position);
  writer.truncate(writer.position - (to - from));
  return { text: decodeUtf8(bytes, value + 1 + WIDTH_OF[bytes[value]!]!, to) };
}

const NOT_FLAT = -1;
const NO_MEMBER = 0;
/** Of the names so far. Filled before each use in the same call. */
const hashes = new Int32Array(Token.ARRAY - Token.MAP);

/** Returns the offset of the member with this name, `NO_MEMBER` or `NOT_FLAT`. */
function checkFlat(bytes: Uint8Array, name: string): number {
  const count = bytes[0]! - Token.MAP;
  if (!(count >= 0 && count < hashes.length) || bytes.length > SHORT_DOCUMENT_BYTES)
    return NOT_FLAT;
  let found = NO_MEMBER;
  let at = 1;
  for (let member = 0; member < count; member++) {
    const token = bytes[at]!;
    const value = at + 1 + token - Token.STRING;
    if (!(token >= Token.STRING && token < Token.NULL && isSimpleAt(bytes, value))) return NOT_FLAT;
    if (!isNewName(bytes, at + 1, value, member)) return NOT_FLAT;
    if (isNameAt(bytes, at, name)) found = at;
    at = tokenEnd(bytes, value);
    if (isBadText(bytes, value, at)) return NOT_FLAT;
  }
  return at === bytes.length ? found : NOT_FLAT;
}

/** Whether the value in [from, to) is a text that is not UTF-8. */
function isBadText(bytes: Uint8Array, from: number, to: number): boolean {
  const token = bytes[from]!;
  return SHAPE_OF[token] === Shape.STRING && !isUtf8(bytes, from + 1 + WIDTH_OF[token]!, to);
}

/** Whether the name in [from, to) is in ASCII, and no earlier member has a name with its hash. */
function isNewName(bytes: Uint8Array, from: number, to: number, member: number): boolean {
  let hash = to - from;
  for (let at = from; at < to; at++) {
    if (bytes[at]! >= 0x80) return false;
    hash = Math.imul(hash ^ bytes[at]!, 0x0100_0193); // FNV-1a
  }
  for (let earlier = 0; earlier < member; earlier++) if (hashes[earlier] === hash) return false;
  hashes[member] = hash;
  return true;
}
