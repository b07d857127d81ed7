import { SLICE_VALUES, type Turns } from "./document-scan.ts";
import { SHAPE_OF, Shape, Token, isLongDateAt, tokenEnd } from "./msgpack.ts";

/**
 * Whether a document holds a value that needs the feature `NEW_VALUES`: commit 30e44e9 would refuse its bytes.
 *
 * @param bytes What `checkDocument` accepts. Of other bytes the answer means nothing, but there is one.
 *
 * Cost: it steps from value to value, over texts and bytes at once. Beyond 1,024 values it goes on only if the rest has one
 * of the two bytes that begin such a value.
 */
export function usesNewTypes(bytes: Uint8Array): boolean {
  const at = search(bytes, 0, SLICE_VALUES);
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
