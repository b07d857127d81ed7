import { platformFromBase64, platformToBase64 } from "#platform";

/** The alphabets of RFC 4648: `base64` with padding, `base64url` without. */
export type Base64Alphabet = "base64" | "base64url";

export function encodeBase64(bytes: Uint8Array, alphabet: Base64Alphabet = "base64"): string {
  return platformToBase64(bytes, alphabet);
}

/** The bytes that `encodeBase64` turns into exactly this text; `undefined` for every other text. */
export function decodeBase64(
  text: string,
  alphabet: Base64Alphabet = "base64",
): Uint8Array | undefined {
  const bytes = platformFromBase64(text);
  // The platform skips what it does not know, so that many texts would stand for one signature.
  return platformToBase64(bytes, alphabet) === text ? new Uint8Array(bytes) : undefined;
}

/** As `decodeBase64`, but the padding may be missing and unused bits may be set, as in texts that people write. */
export function decodeBase64Loosely(text: string): Uint8Array | undefined {
  const isBase64 = /^[A-Za-z0-9+/]*={0,2}$/.test(text);
  return isBase64 ? new Uint8Array(platformFromBase64(text)) : undefined;
}
