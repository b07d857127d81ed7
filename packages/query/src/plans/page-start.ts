/** Where a plan in the order of the sort begins to read, so that a page costs the same at any depth. */
import { EMPTY_ARRAY_KEY, KEY_MAX_BYTES, encodeValueKey } from "@kvs/codec/internal";
import { FIELDS_BYTES_MAX, ID_BYTES_MAX } from "../indexes/index-rows.ts";
import type { SortKey } from "../language/sort/sort-key.ts";
import { type IndexPlan, type PageStart, rowKeyOf } from "./index-plan.ts";
import { inverted, isOneValue, stringOf, successor } from "./intervals.ts";

/** One field of the sort, with the keys of intervals.ts. */
export interface SoughtField {
  readonly direction: number;
  /** Of the last document of the page before. */
  readonly key: string;
  /** Set if all entries within the bounds have this one value. */
  readonly constant: string | undefined;
}

/** The keys of the values of a sort key, as far as any entry can have them. */
export function valueKeysOf(key: SortKey): string[] {
  return key.map((value) =>
    stringOf(
      value === undefined ? EMPTY_ARRAY_KEY : encodeValueKey(value).subarray(0, KEY_MAX_BYTES),
    ),
  );
}

/** No entry before the result leads to a document that follows the position. */
export function pageStartOf(plan: IndexPlan, sought: readonly SoughtField[]): PageStart {
  const { index, bounds, tiedFields = Infinity } = plan;
  let [fields, next] = ["", plan.mergedFields];
  const add = (key: string): void => {
    fields += index.fields[next++]!.order === -1 ? inverted(key) : key;
  };
  for (const { direction, key, constant } of sought) {
    if (constant === key) continue;
    // In a branch of an `$or`, the entries that have tied so far lie all before the position, or all behind it.
    if (constant !== undefined) return { fields, isExcluded: constant < key === direction > 0 };
    if (next >= tiedFields) break;
    while (next < bounds.length && isOneValue(bounds[next]!)) add(bounds[next]![0]!.from);
    if (next === bounds.length) return index.isUnique ? { fields } : { fields, id: key };
    add(key);
  }
  return { fields };
}

/**
 * The row key from which a plan reads, or below which it reads if it is reversed. Entries are in order only up to where
 * their keys are cut, so all that agree with the position up to there are read.
 *
 * @param merged The keys of the plan's merged fields, in one of its streams.
 */
export function edgeOf(
  { index, isReverse }: IndexPlan,
  start: PageStart,
  merged: string,
): Uint8Array {
  const { id = "", isExcluded = false } = start;
  const fields = merged + start.fields;
  const isCut = fields.length > FIELDS_BYTES_MAX;
  const prefix = isCut ? fields.slice(0, FIELDS_BYTES_MAX) : fields + id.slice(0, ID_BYTES_MAX);
  if (isReverse === (isExcluded && !isCut)) return rowKeyOf(index.space, prefix);
  return rowKeyOf(index.space, prefix === "" ? "\u00ff" : successor(prefix));
}
