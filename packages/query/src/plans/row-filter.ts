import { ListedObject, decodeExactInto, decodeExactMembers, entriesOf } from "@kvs/codec";
import { isKvsError } from "@kvs/env";
import { type RowFilter } from "@kvs/txn";
import { type DocumentQuestion } from "../language/document-path.ts";
import { compileUnindexed } from "../language/filter/compile-filter.ts";
import {
  AT_ONCE_WORK_MAX,
  CONFLICT_TEST_BYTES_MAX,
  costOf,
} from "../language/filter/sliced-filter.ts";
import { headOf } from "../language/sort/sorted-runs.ts";
import { type QueryPlan } from "./query-plan.ts";
import { rowRange, storedDocument } from "../rows/rows.ts";

/** About what a value of a filter takes beside its text or bytes, with its part of the compiled filter. */
const VALUE_BYTES = 32;

/**
 * The filter of a query, for a serializable transaction that tests others' writes against it when it commits. These count
 * as matching: a document too long to test within a turn, and one for which the filter throws. A filter that reaches
 * `$rand` throws, because it gets no source of randomness here. `indexSearch` is left out, so more documents match.
 *
 * @returns `undefined` if every document matches.
 */
export function rowFilterOf(plan: QueryPlan, space: number): RowFilter | undefined {
  const { filter, collation, names, decoding } = plan;
  if (filter.type === "and" && filter.filters.length === 0) return undefined;
  // A pipeline gives its variables other values for each document that it joins.
  const variables = decoding === "plain" ? undefined : new Map(plan.scope.variables);
  const scope = { nowMs: plan.scope.nowMs, timeZones: plan.scope.timeZones, variables };
  /** Made at the first test: most transactions need none. */
  let compiled: { readonly matches: DocumentQuestion; readonly cost: number } | undefined;
  const compile = (): NonNullable<typeof compiled> => {
    const { matches, lists } = compileUnindexed(filter, collation, scope);
    for (const list of lists) list.index();
    return { matches, cost: costOf(filter, lists, collation) };
  };
  return {
    range: rowRange(space, undefined, undefined),
    sizeBytes: sizeOf(filter) + sizeOf(variables),
    matches: (key, row) => {
      try {
        const { matches, cost } = (compiled ??= compile());
        if (row.length > CONFLICT_TEST_BYTES_MAX || row.length * cost > AT_ONCE_WORK_MAX)
          return true;
        const document = storedDocument(key, row);
        return matches(
          decoding === "whole"
            ? decodeExactInto(document.data, headOf(document))
            : decodeExactMembers(document.data, names, headOf(document)),
        );
      } catch (error) {
        if (!isKvsError(error)) throw error;
        return true;
      }
    },
  };
}

/** About the memory of a filter or a value. */
function sizeOf(value: unknown): number {
  if (typeof value === "string") return VALUE_BYTES + 2 * value.length;
  if (typeof value !== "object" || value === null) return VALUE_BYTES;
  if (ArrayBuffer.isView(value)) return VALUE_BYTES + value.byteLength;
  let bytes = VALUE_BYTES;
  const parts = value instanceof ListedObject ? entriesOf(value) : Object.values(value);
  for (const part of value instanceof Map ? value : parts) bytes += sizeOf(part);
  return bytes;
}
