import { codeUnitAt } from "./code-unit.ts";
import { decodeUtf8 } from "./utf8.ts";

/**
 * Names of members, as strings the engine has seen before.
 *
 * Documents repeat the same few names. A string made anew for each of them must be looked up in the
 * engine's own table before it can name a property; one that is kept must not. Measured on a
 * document of 92 bytes with 7 names: 0.83 µs to decode instead of 1.12 µs.
 *
 * That is why this file breaks the rule against state in a module. Nobody can tell but by the clock:
 * a kept string is used only if its characters equal the bytes. It never grows: 1024 names of at
 * most 32 ASCII characters.
 */
const names: (string | undefined)[] = Array.from({ length: 1024 });
/**
 * Whether the name in a slot is the engine's own copy. Getting one takes 2 µs, which pays from the second time
 * on: an object with a million names has each of them once.
 */
const isOwnCopy = new Uint8Array(1024);

/** Longer names, and those not in ASCII, are rare enough to be made anew. */
const KEPT_BYTES = 32;

/** The text of the bytes in [from, to), which are known to be valid UTF-8. */
export function readName(bytes: Uint8Array, from: number, to: number): string {
  const length = to - from;
  if (length === 0 || length > KEPT_BYTES) return decodeUtf8(bytes, from, to);
  const middle = bytes[from + (length >> 1)]!;
  const tail = bytes[to - 1]! + (bytes[to - 1 - (length >> 2)]! << 8); // field10 differs from field20
  const mixed = Math.imul(bytes[from]! + (middle << 8) + (tail << 16), 0x9e37_79b1);
  // A name has two slots. With one, some two of a program's sixty names would most likely push each other out all the time.
  const first = ((mixed >>> 16) + length * 37) & 1022;
  for (let slot = first; slot <= first + 1; slot++) {
    const kept = names[slot];
    if (kept !== undefined && isSame(kept, bytes, from, length))
      return isOwnCopy[slot] === 1 ? kept : keepOwnCopy(slot, kept);
  }
  const name = decodeUtf8(bytes, from, to);
  if (name.length !== length) return name; // ASCII has one byte for each character
  names[first + 1] = names[first];
  isOwnCopy[first + 1] = isOwnCopy[first]!;
  names[first] = name;
  isOwnCopy[first] = 0;
  return name;
}

/** The engine's own copy of a name: as a property key it needs no further look-up. */
function keepOwnCopy(slot: number, name: string): string {
  const own = Object.keys({ [name]: 0 })[0]!;
  names[slot] = own;
  isOwnCopy[slot] = 1;
  return own;
}

function isSame(name: string, bytes: Uint8Array, from: number, length: number): boolean {
  if (name.length !== length) return false;
  for (let at = 0; at < length; at++) {
    if (codeUnitAt(name, at) !== bytes[from + at]) return false;
  }
  return true;
}
