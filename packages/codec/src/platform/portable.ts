/** `#platform` in browsers and wherever else Node's modules are missing. `node.ts` describes the functions. */
declare class TextEncoder {
  encode(text: string): Uint8Array;
}
declare class TextDecoder {
  constructor(label: string, options: { readonly fatal: boolean });
  decode(bytes: Uint8Array): string;
}
declare function btoa(binary: string): string;
declare function atob(text: string): string;

const CRC_POLYNOMIAL = 0xedb8_8320;
/** The most arguments of one call, far below what overflows a stack. */
const ARGUMENTS_MAX = 4096;

/** Goes bit by bit, without tables: only stored data have checksums, and a browser stores none. */
export function platformCrc32(bytes: Uint8Array, seed: number): number {
  let crc = ~seed;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (-(crc & 1) & CRC_POLYNOMIAL);
  }
  return ~crc >>> 0;
}

export function platformEquals(left: Uint8Array, right: Uint8Array): boolean {
  return left.length === right.length && left.every((byte, at) => byte === right[at]);
}

/** The encoder writes U+FFFD for a lone surrogate, which has three bytes, too. */
export function platformUtf8Length(text: string): number {
  return new TextEncoder().encode(text).length;
}

export function platformIsUtf8(bytes: Uint8Array): boolean {
  try {
    new TextDecoder("utf-8", { fatal: true }).decode(bytes);
    return true;
  } catch {
    return false;
  }
}

export function platformToBase64(bytes: Uint8Array, alphabet: "base64" | "base64url"): string {
  let binary = "";
  for (let at = 0; at < bytes.length; at += ARGUMENTS_MAX) {
    binary += String.fromCharCode(...bytes.subarray(at, at + ARGUMENTS_MAX));
  }
  const text = btoa(binary);
  return alphabet === "base64"
    ? text
    : text.replaceAll("=", "").replaceAll("+", "-").replaceAll("/", "_");
}

export function platformFromBase64(text: string): Uint8Array {
  const digits = text
    .replaceAll("-", "+")
    .replaceAll("_", "/")
    .replaceAll(/[^A-Za-z0-9+/]/g, "");
  // `atob` throws at a last digit that fills no byte.
  const binary = atob(digits.length % 4 === 1 ? digits.slice(0, -1) : digits);
  const bytes = new Uint8Array(binary.length);
  for (let at = 0; at < bytes.length; at++) bytes[at] = binary.charCodeAt(at);
  return bytes;
}
