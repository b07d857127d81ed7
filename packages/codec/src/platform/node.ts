/**
 * `#platform` on Node.js: the functions that are faster in its native code. The manifest's `imports` choose between this
 * file and `portable.ts`, which gives the same results.
 */
// oxlint-disable-next-line typescript/triple-slash-reference -- Nothing to import: the file declares modules that TypeScript cannot find by itself.
/// <reference path="./node-functions.d.ts" />
// oxlint-disable-next-line eslint/no-restricted-imports -- Pure functions of their input; node-functions.d.ts keeps the rest of Node out.
import nodeBuffer from "node:buffer";
// oxlint-disable-next-line eslint/no-restricted-imports -- As above.
import { crc32 } from "node:zlib";

export const platformCrc32: (bytes: Uint8Array, seed: number) => number = crc32;

export function platformEquals(left: Uint8Array, right: Uint8Array): boolean {
  return nodeBuffer.Buffer.compare(left, right) === 0;
}

/** A lone surrogate counts as three bytes. */
export function platformUtf8Length(text: string): number {
  return nodeBuffer.Buffer.byteLength(text);
}

export function platformIsUtf8(bytes: Uint8Array): boolean {
  return nodeBuffer.isUtf8(bytes);
}

export function platformToBase64(bytes: Uint8Array, alphabet: "base64" | "base64url"): string {
  return nodeBuffer.Buffer.from(bytes).toString(alphabet);
}

/**
 * Reads the digits of both alphabets, with any padding behind them, and drops the bits that fill no byte. The result for
 * other characters is not defined. The bytes may share their buffer.
 */
export function platformFromBase64(text: string): Uint8Array {
  return nodeBuffer.Buffer.from(text, "base64");
}
