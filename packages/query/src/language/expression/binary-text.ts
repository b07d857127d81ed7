/** Bytes as texts, in the formats of `$convert`. Source of the alphabets: RFC 4648. */
import { type Binary, UUID, decodeUtf8, encodeUtf8, isUtf8 } from "@kvs/codec/internal";

export const BINARY_FORMATS = ["auto", "base64", "base64url", "hex", "utf8", "uuid"] as const;
export type BinaryFormat = (typeof BINARY_FORMATS)[number];

export const UUID_SUBTYPE = 4;

/** Matches a character outside each alphabet. `Uint8Array.fromBase64` would skip white space. */
const NOT_A_DIGIT = {
  base64: /[^A-Za-z\d+/]/,
  base64url: /[^\w-]/,
  hex: /[^A-Fa-f\d]/,
};

/** `undefined` if the bytes do not fit the format. `auto` is `uuid` for a UUID, else `base64`. */
export function bytesToText({ bytes, subtype }: Binary, format: BinaryFormat): string | undefined {
  const isUuid = subtype === UUID_SUBTYPE && bytes.length === 16;
  if (format === "utf8") return isUtf8(bytes) ? decodeUtf8(bytes) : undefined;
  if (format === "uuid" || (format === "auto" && isUuid))
    return isUuid ? new UUID(bytes).toString() : undefined;
  if (format === "hex") return bytes.toHex().toUpperCase();
  if (format === "base64url") return bytes.toBase64({ alphabet: format, omitPadding: true });
  return bytes.toBase64();
}

/** `undefined` if the text does not fit the format. */
export function textToBytes(text: string, format: BinaryFormat): Uint8Array | undefined {
  if (format === "auto") return undefined;
  if (format === "utf8") return encodeUtf8(text);
  if (format === "uuid")
    return /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i.test(text)
      ? new UUID(text).bytes
      : undefined;
  const digits = format === "hex" ? text : text.replace(/==?$/, "");
  const isWhole =
    format === "base64url"
      ? digits.length % 4 !== 1
      : text.length % (format === "hex" ? 2 : 4) === 0;
  if (!isWhole || NOT_A_DIGIT[format].test(digits)) return undefined;
  return format === "hex"
    ? Uint8Array.fromHex(digits)
    : Uint8Array.fromBase64(digits, { alphabet: format });
}
