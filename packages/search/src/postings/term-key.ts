/**
 * The keys of a segment's dictionary:
 *
 *   00 id                  the document with this id
 *   01 field               the documents that have this field
 *   02 field ff term       the documents that have this term
 *
 * Fields and terms are UTF-8, which has no byte ff. In memory a key is a *byte string*, with one character for each byte,
 * because JavaScript compares and sorts those natively, and an ASCII text is its own byte string.
 */
export const ID_KEYS = "\x00";
export const FIELD_KEYS = "\x01";
/** A prefix of a field or term, followed by this, comes after every key with that prefix. */
export const AFTER_TEXT = "\xff";

const NOT_ASCII = /[\u0080-\uffff]/;
/** So many arguments fit any stack. */
const ARGUMENTS_MAX = 4096;

export function idKey(id: Uint8Array): string {
  return ID_KEYS + byteString(id, 0, id.length);
}

export function fieldKey(field: string): string {
  return FIELD_KEYS + encodeText(field);
}

/** What the keys of all terms of a field begin with. */
export function termKeys(field: string): string {
  return `\x02${encodeText(field)}${AFTER_TEXT}`;
}

/** The first key that comes after `key`. */
export function keyAfter(key: string): string {
  return `${key}\x00`;
}

/** The UTF-8 of a text as a byte string. A lone surrogate is encoded like a character, so that no text is refused. */
export function encodeText(text: string): string {
  if (!NOT_ASCII.test(text)) return text;
  const bytes = new Uint8Array(3 * text.length);
  let length = 0;
  for (const character of text) length = writePoint(character.codePointAt(0)!, bytes, length);
  return byteString(bytes, 0, length);
}

/** Writes a code point as `encodeText` does. @returns The offset behind it. */
export function writePoint(point: number, bytes: Uint8Array, offset: number): number {
  if (point < 0x80) {
    bytes[offset] = point;
    return offset + 1;
  }
  const length = point < 0x800 ? 2 : point < 0x1_0000 ? 3 : 4;
  let rest = point;
  for (let at = offset + length - 1; at > offset; at--, rest >>= 6)
    bytes[at] = 0x80 | (rest & 0x3f);
  bytes[offset] = (0xf00 >> length) | rest;
  return offset + length;
}

/** The reverse of `encodeText`. */
export function decodeText(bytes: string): string {
  if (!NOT_ASCII.test(bytes)) return bytes;
  let text = "";
  for (let at = 0; at < bytes.length;) {
    const lead = bytes.charCodeAt(at++);
    const tails = lead < 0x80 ? 0 : Math.clz32(~lead << 24) - 1;
    let point = tails === 0 ? lead : lead & (0x3f >> tails);
    for (let left = tails; left > 0; left--) point = (point << 6) | (bytes.charCodeAt(at++) & 0x3f);
    text += String.fromCodePoint(point);
  }
  return text;
}

export function byteString(bytes: Uint8Array, from: number, to: number): string {
  let text = "";
  for (let start = from; start < to; start += ARGUMENTS_MAX) {
    // A plain array, because making a view of the bytes and passing that takes several times as long.
    const codes: number[] = [];
    for (let at = start; at < to && codes.length < ARGUMENTS_MAX; at++) codes.push(bytes[at]!);
    text += String.fromCharCode.apply(undefined, codes);
  }
  return text;
}

export function bytesOf(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at++) bytes[at] = text.charCodeAt(at);
  return bytes;
}

/** A key that changes in place, for loops over a dictionary that would otherwise make a string of each key. */
export class KeyBuffer {
  bytes: Uint8Array = new Uint8Array(64);
  length = 0;

  /** Keeps the first `kept` bytes, and lets the bytes [from, to) of `source` follow them. */
  splice(kept: number, source: Uint8Array, from: number, to: number): void {
    const bytes = this.#resize(kept + to - from);
    for (let at = from, next = kept; at < to; at++) bytes[next++] = source[at]!;
  }

  /** Keeps the first `kept` bytes, and lets the first `length` bytes of a byte string follow them. */
  spliceText(kept: number, text: string, length: number = text.length): void {
    const bytes = this.#resize(kept + length);
    for (let at = 0; at < length; at++) bytes[kept + at] = text.charCodeAt(at);
  }

  /** How many bytes at its start it has in common with another key. */
  shared(other: KeyBuffer): number {
    const most = Math.min(this.length, other.length);
    const { bytes } = this;
    const others = other.bytes;
    let at = 0;
    while (at < most && bytes[at] === others[at]) at++;
    return at;
  }

  sharedWithText(text: string): number {
    const most = Math.min(this.length, text.length);
    const { bytes } = this;
    let at = 0;
    while (at < most && bytes[at] === text.charCodeAt(at)) at++;
    return at;
  }

  compare(other: KeyBuffer): number {
    const at = this.shared(other);
    if (at === this.length || at === other.length) return this.length - other.length;
    return this.bytes[at]! - other.bytes[at]!;
  }

  compareText(text: string): number {
    const at = this.sharedWithText(text);
    if (at === this.length || at === text.length) return this.length - text.length;
    return this.bytes[at]! - text.charCodeAt(at);
  }

  /** As a byte string. */
  slice(from: number, to: number = this.length): string {
    return byteString(this.bytes, from, to);
  }

  #resize(length: number): Uint8Array {
    if (length > this.bytes.length) {
      const grown = new Uint8Array(2 * length);
      grown.set(this.bytes);
      this.bytes = grown;
    }
    this.length = length;
    return this.bytes;
  }
}
