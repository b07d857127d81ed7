const DIGITS: readonly string[] = Array.from({ length: 256 }, (_, byte) =>
  byte.toString(16).padStart(2, "0"),
);

/** Two lower-case hexadecimal digits for each byte. */
export function toHex(bytes: Uint8Array): string {
  return readHex(bytes, 0, bytes.length);
}

/** The bytes in [from, to) as lower-case hexadecimal digits. */
export function readHex(bytes: Uint8Array, from: number, to: number): string {
  if (to - from === OBJECT_ID_CODES.length / 2) return readObjectIdHex(bytes, from);
  const pairs: string[] = [];
  for (let at = from; at < to; at++) pairs.push(DIGITS[bytes[at]!]!);
  // Adding the pairs one by one would leave a chain of strings, several times the size.
  return pairs.join("");
}

/** The digits of the twelve bytes of an ObjectId. Filled before each use in the same call. */
const OBJECT_ID_CODES: number[] = Array.from({ length: 24 }, () => 0);

/** Most documents have an ObjectId, and making its string in one call takes a third of the time. */
function readObjectIdHex(bytes: Uint8Array, from: number): string {
  for (let at = 0; at < OBJECT_ID_CODES.length; at += 2) {
    const byte = bytes[from + (at >>> 1)]!;
    OBJECT_ID_CODES[at] = codeOf(byte >>> 4);
    OBJECT_ID_CODES[at + 1] = codeOf(byte & 0xf);
  }
  return String.fromCharCode.apply(undefined, OBJECT_ID_CODES);
}

function codeOf(digit: number): number {
  return digit + (digit < 10 ? 0x30 : 0x57);
}

/** Writes the bytes that an even number of hexadecimal digits stands for. */
export function writeHex(hex: string, target: Uint8Array, offset: number): void {
  for (let digit = 0, at = offset; digit < hex.length; digit += 2) {
    target[at++] = (valueOf(hex.charCodeAt(digit)) << 4) | valueOf(hex.charCodeAt(digit + 1));
  }
}

/** The bytes that an even number of hexadecimal digits stands for. */
export function bytesOfHex(hex: string): Uint8Array {
  const bytes = new Uint8Array(hex.length / 2);
  writeHex(hex, bytes, 0);
  return bytes;
}

/** Letters of both cases have bit 6 set, and count from 1 in their low four bits. */
function valueOf(code: number): number {
  return (code & 0xf) + 9 * (code >> 6);
}

/** The inverse of `toHex`; `undefined` for any other text. */
export function fromHex(text: string): Uint8Array | undefined {
  if (text.length % 2 !== 0 || !/^[0-9a-f]*$/.test(text)) return undefined;
  return Uint8Array.from({ length: text.length / 2 }, (_, at) =>
    Number.parseInt(text.slice(2 * at, 2 * at + 2), 16),
  );
}
