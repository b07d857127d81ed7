// oxlint-disable-next-line typescript/triple-slash-reference -- As in crc32.ts.
/// <reference path="./node-functions.d.ts" />
// oxlint-disable-next-line eslint/no-restricted-imports -- Pure functions of their input, as in crc32.ts.
import nodeBuffer from "node:buffer";

/** The alphabets of RFC 4648: `base64` with padding, `base64url` without. */
export type Base64Alphabet = "base64" | "base64url";

export function encodeBase64(bytes: Uint8Array, alphabet: Base64Alphabet = "base64"): string {
  return nodeBuffer.Buffer.from(bytes).toString(alphabet);
}

/** The bytes that `encodeBase64` turns into exactly this text; `undefined` for every other text. */
export function decodeBase64(
  text: string,
  alphabet: Base64Alphabet = "base64",
): Uint8Array | undefined {
  const bytes = nodeBuffer.Buffer.from(text, alphabet);
  // The platform skips what it does not know, so that many texts would stand for one signature.
  return bytes.toString(alphabet) === text ? new Uint8Array(bytes) : undefined;
}

/** As `decodeBase64`, but the padding may be missing and unused bits may be set, as in texts that people write. */
export function decodeBase64Loosely(text: string): Uint8Array | undefined {
  const isBase64 = /^[A-Za-z0-9+/]*={0,2}$/.test(text);
  return isBase64 ? new Uint8Array(nodeBuffer.Buffer.from(text, "base64")) : undefined;
}
