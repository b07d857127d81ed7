import { SLICE_VALUES, type Turns } from "./document-scan.ts";
import { SHAPE_OF, Shape, Token, isLongDateAt, tokenEnd } from "./msgpack.ts";

/**
 * Whether a document holds a value that needs the feature `NEW_VALUES`: commit 30e44e9 would refuse its bytes.
 *
 * @param bytes What `checkDocument` accepts. Of other bytes the answer means nothing, but there is one.
 *
 * Cost: a search for the two bytes that begin such a value, a fifth of `checkDocument`. Only if one occurs does it step from
 * value to value. A long document is first stepped through, since it mostly consists of a few texts.
 */
export function usesNewTypes(bytes: Uint8Array): boolean {
  // The first step passes all of a document that is one text or number.
  const at = search(bytes, 0, bytes.length > SEARCHED_BYTES_MAX ? SLICE_VALUES : 1);
  return at === FOUND || (mayFollow(bytes, at) && search(bytes, at, bytes.length) === FOUND);
}

/** As `usesNewTypes`, over as many turns as it takes: 16 MiB may hold as many values. */
export async function usesNewTypesInTurns(bytes: Uint8Array, turns: Turns): Promise<boolean> {
  let at = search(bytes, 0, SLICE_VALUES);
  while (at !== FOUND && at < bytes.length) {
    await turns.wait();
    at = search(bytes, at, 64 * SLICE_VALUES);
  }
  return at === FOUND;
}

const FOUND = -1;
/** Up to this length the search for two bytes costs less than the steps over ordinary values. */
const SEARCHED_BYTES_MAX = 512;

/** Looks at so many values from an offset on, whatever they are nested in. Returns `FOUND`, or the offset of the next. */
function search(bytes: Uint8Array, from: number, valuesMax: number): number {
  let at = from;
  for (let left = valuesMax; left > 0 && at < bytes.length; left--) {
    if (SHAPE_OF[bytes[at]!] === Shape.EXTENSION && !isLongDateAt(bytes, at)) return FOUND;
    at = tokenEnd(bytes, at);
  }
  return at;
}

function mayFollow(bytes: Uint8Array, from: number): boolean {
  if (!(from < bytes.length)) return false;
  return bytes.includes(Token.EXTENSION_8, from) || bytes.includes(Token.EXTENSION_32, from);
}
