import { Token } from "@kvs/codec/internal";

/**
 * UUIDs as lowercase text, which is the `_id` that KVS gives a point without one. As four integers they take only their random bits:
 *
 *   0198c0de-7a11-7c3f-9b2e-5d41f08a6c77
 *   └─────0─────┘ └1─┘ └2─┘ └────3─────┘      in version 7, part 0 is the time
 */
export const UUID_PARTS: readonly (readonly [from: number, to: number])[] = [
  [2, 15],
  [16, 20],
  [21, 25],
  [26, 38],
];

const HYPHEN = 0x2d;
const DIGITS = "0123456789abcdef";

/** An encoded UUID whose digits are all 0. */
const ZERO = Uint8Array.of(
  Token.STRING_8,
  36,
  ...Array.from("00000000-0000-0000-0000-000000000000", (unit) => unit.charCodeAt(0)),
);

/** The value of each character as a digit, or -1. Never written after loading. */
const VALUES = Int8Array.from({ length: 256 }, (_, code) =>
  DIGITS.indexOf(String.fromCharCode(code)),
);

export function isUuidAt(bytes: Uint8Array, start: number): boolean {
  if (bytes[start] !== ZERO[0] || bytes[start + 1] !== ZERO[1]) return false;
  for (let at = 2; at < ZERO.length; at++) {
    const code = bytes[start + at]!;
    if (ZERO[at] === HYPHEN ? code !== HYPHEN : VALUES[code]! < 0) return false;
  }
  return true;
}

/** The integer that the digits in [from, to) of an encoded UUID make. */
export function readUuidPart(bytes: Uint8Array, from: number, to: number): number {
  let value = 0;
  for (let at = from; at < to; at++)
    if (bytes[at] !== HYPHEN) value = value * 16 + VALUES[bytes[at]!]!;
  return value;
}

/** Puts encoded UUIDs together. Each result is overwritten by the next. */
export class UuidWriter {
  readonly #bytes = ZERO.slice();

  /** @param parts For each of `UUID_PARTS`, its integers. */
  encode(parts: readonly Float64Array[], index: number): Uint8Array {
    for (let part = 0; part < UUID_PARTS.length; part++) {
      const [from, to] = UUID_PARTS[part]!;
      for (let at = to - 1, rest = parts[part]![index]!; at >= from; at--) {
        if (ZERO[at] === HYPHEN) continue;
        this.#bytes[at] = DIGITS.charCodeAt(rest & 15);
        rest = Math.floor(rest / 16);
      }
    }
    return this.#bytes;
  }
}
