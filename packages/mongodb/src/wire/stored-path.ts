import { SHAPE_OF, Shape, readLength, tokenEnd } from "@kvs/codec/internal";
import { stepOf } from "./bson-element.ts";

/** The names and positions that lead to the name or value at an offset of the stored encoding. */
export function storedPath(stored: Uint8Array, offset: number): string[] {
  const open: { readonly count: number; readonly isMap: boolean; index: number; nameAt: number }[] =
    [];
  for (let at = 0; ;) {
    const inner = open.at(-1);
    if (inner !== undefined) {
      inner.index++;
      inner.nameAt = at;
      if (inner.isMap) at = tokenEnd(stored, at);
    }
    const shape = SHAPE_OF[stored[at]!];
    const end = tokenEnd(stored, at);
    if (offset < end || end >= stored.length) break;
    if (shape === Shape.MAP || shape === Shape.ARRAY) {
      const count = readLength(stored, at);
      open.push({ count, isMap: shape === Shape.MAP, index: -1, nameAt: 0 });
    }
    at = end;
    while (open.length > 0 && open.at(-1)!.index + 1 === open.at(-1)!.count) open.pop();
  }
  return open.map(({ isMap, index, nameAt }) => {
    if (!isMap) return String(index);
    const to = tokenEnd(stored, nameAt);
    return stepOf(stored, to - readLength(stored, nameAt), to);
  });
}
