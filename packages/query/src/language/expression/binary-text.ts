/** Bytes as texts, in the formats of `$convert`. Source of the alphabets: RFC 4648. */
import { type Binary, UUID, decodeUtf8, encodeUtf8, isUtf8 } from "@kvs/codec/internal";

export const BINARY_FORMATS = ["auto", "base64", "base64url", "hex", "utf8", "uuid"] as const;
export type BinaryFormat = (typeof BINARY_FORMATS)[number];

export const UUID_SUBTYPE = 4;

const LETTERS_AND_DIGITS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
const ALPHABETS = {
  base64: `${LETTERS_AND_DIGITS}+/`,
  base64url: `${LETTERS_AND_DIGITS}-_`,
  hex: "0123456789ABCDEF",
};

/** `undefined` if the bytes do not fit the format. `auto` is `uuid` for a UUID, else `base64`. */
export function bytesToText({ bytes, subtype }: Binary, format: BinaryFormat): string | undefined {
  const isUuid = subtype === UUID_SUBTYPE && bytes.length === 16;
  if (format === "utf8") return isUtf8(bytes) ? decodeUtf8(bytes) : undefined;
  if (format === "uuid" || (format === "auto" && isUuid))
    return isUuid ? new UUID(bytes).toString() : undefined;
  const alphabet = ALPHABETS[format === "auto" ? "base64" : format];
  const digits = regrouped(bytes, 8, Math.log2(alphabet.length));
  const text = decodeUtf8(digits.map((digit) => alphabet.charCodeAt(digit)));
  return alphabet === ALPHABETS.base64 ? text.padEnd(Math.ceil(text.length / 4) * 4, "=") : text;
}

/** `undefined` if the text does not fit the format. */
export function textToBytes(text: string, format: BinaryFormat): Uint8Array | undefined {
  if (format === "auto") return undefined;
  if (format === "utf8") return encodeUtf8(text);
  if (format === "uuid")
    return /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i.test(text)
      ? new UUID(text).bytes
      : undefined;
  const alphabet = ALPHABETS[format];
  const bare = format === "hex" ? text.toUpperCase() : text.replace(/==?$/, "");
  const isWhole =
    format === "base64url" ? bare.length % 4 !== 1 : text.length % (format === "hex" ? 2 : 4) === 0;
  const digits = encodeUtf8(bare).map((code) => alphabet.indexOf(String.fromCharCode(code)));
  if (!isWhole || digits.includes(0xff)) return undefined;
  const bits = Math.log2(alphabet.length);
  return regrouped(digits, bits, 8).slice(0, Math.floor((digits.length * bits) / 8));
}

/** The same bits in groups of another width; zeros fill the last group. */
function regrouped(groups: Uint8Array, fromBits: number, toBits: number): Uint8Array {
  const result = new Uint8Array(Math.ceil((groups.length * fromBits) / toBits));
  const mask = (1 << toBits) - 1;
  let [held, heldBits, at] = [0, 0, 0];
  for (const group of groups) {
    held = (held << fromBits) | group;
    for (heldBits += fromBits; heldBits >= toBits; heldBits -= toBits)
      result[at++] = (held >>> (heldBits - toBits)) & mask;
  }
  if (heldBits > 0) result[at] = (held << (toBits - heldBits)) & mask;
  return result;
}
