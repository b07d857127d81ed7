/** The bytes of a geo field in the key of an entry: the value key of `[cell, x, y]` or `[cell]`, as geo-index.ts says. */
import { concatBytes, encodeValueKey, readValueKey, valueKeyEnd } from "@kvs/codec/internal";
import type { CellRange, Point } from "@kvs/geo";
import type { KeyInterval } from "@kvs/txn";
import { type Interval, stringOf, withPrefix } from "../../plans/intervals.ts";

const [ARRAY_START, ARRAY_END] = encodeValueKey([]);

/** No value of a geo field has a longer key. */
export const CELL_KEY_BYTES_MAX = 64;

/** Every location. It leaves out the null of a geo field that a document lacks. */
export const ALL_CELLS: Interval = withPrefix(String.fromCharCode(ARRAY_START!));

export function intervalOf({ first, last }: CellRange): Interval {
  return { from: keyOf(first), to: keyOf(last + 1), isPoint: false };
}

function keyOf(cell: number): string {
  return ALL_CELLS.from + stringOf(encodeValueKey(cell));
}

/** @param prefix A row key up to and with the start of `ALL_CELLS`. */
export function rowsOfCells(prefix: Uint8Array, { first, last }: CellRange): KeyInterval {
  return {
    gte: concatBytes([prefix, encodeValueKey(first)]),
    lt: concatBytes([prefix, encodeValueKey(last + 1)]),
  };
}

/** @param at Where the geo field begins in the key. */
export function cellIn(key: Uint8Array, at: number): number {
  return readValueKey(key, at + 1, false).value as number;
}

/** @returns `undefined` if the entry is not that of a point. */
export function pointIn(key: Uint8Array, at: number): Point | undefined {
  if (key[at] !== ARRAY_START) return undefined;
  const cellEnd = valueKeyEnd(key, at + 1, false);
  if (key[cellEnd] === ARRAY_END) return undefined;
  const { value: x, end } = readValueKey(key, cellEnd, false);
  const y = readValueKey(key, end, false).value;
  return { type: "point", x: x as number, y: y as number, isLegacy: true };
}
