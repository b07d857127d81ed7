import { truncated } from "./codec-error.ts";
import { SHAPE_OF, Shape, Token, WIDTH_OF, readLength, tokenEnd } from "./msgpack.ts";

/**
 * For each first byte that tells a length, that length in the low byte, and else 0. For a short object or array it is the
 * length of the header, and the high byte has the number of names and values that follow. Never written after loading.
 */
export const SKIP_OF: Uint16Array = Uint16Array.from(SHAPE_OF, (shape, token) => {
  const width = WIDTH_OF[token]!;
  if (shape === Shape.SCALAR) return 1 + width;
  if (shape === Shape.TIMESTAMP) return 2 + width;
  if (shape === Shape.REFUSED || width > 0) return 0;
  if (shape === Shape.STRING) return 1 + (token & 0x1f);
  return 1 | (((token & 0x0f) * (shape === Shape.MAP ? 2 : 1)) << 8);
});

/** Passes over encoded values without decoding them. It can pause before any token. */
export class ValueSkipper {
  /** The offset of the next token. */
  at = 0;
  /** The values that are still to be passed, with the names and values of the containers that were entered. */
  left = 0;

  /**
   * Passes tokens until `left` is 0, `tokensMax` are passed, or the next one is invalid or begins at or after `end`. The last
   * token may reach beyond `end`. If its header is cut off, `at` becomes NaN.
   *
   * @returns How many of `tokensMax` it has not used.
   */
  run(bytes: Uint8Array, end: number, tokensMax: number): number {
    let { at, left } = this;
    let allowed = tokensMax;
    for (; left > 0 && allowed > 0 && at < end; left--, allowed--) {
      const token = bytes[at]!;
      // Most tokens are short strings. With a branch for them, the next token does not wait for a load from the table.
      if (token >>> 5 === 5) {
        at += token - (Token.STRING - 1);
        continue;
      }
      const skip = SKIP_OF[token]!;
      if (skip !== 0) {
        left += skip >>> 8;
        at += skip & 0xff;
      } else if (token === Token.STRING_8) at += 2 + bytes[at + 1]!;
      else if (token === Token.EXTENSION_8) at += 3 + bytes[at + 1]!;
      else {
        const shape = SHAPE_OF[token];
        if (shape === Shape.REFUSED) break;
        if (shape === Shape.MAP) left += 2 * readLength(bytes, at);
        else if (shape === Shape.ARRAY) left += readLength(bytes, at);
        at = tokenEnd(bytes, at);
      }
    }
    this.at = at;
    this.left = left;
    return allowed;
  }
}

/** Set before each use in the same call. */
const shared = new ValueSkipper();

/** The offset behind the value that begins at `offset` of bytes that `checkDocument` accepted. */
export function encodedValueEnd(bytes: Uint8Array, offset: number): number {
  shared.at = offset;
  shared.left = 1;
  shared.run(bytes, bytes.length, bytes.length);
  if (shared.left !== 0) throw truncated(shared.at, 1, bytes.length);
  return shared.at;
}
