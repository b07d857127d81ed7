import { ListedObject, decodeExactInto, decodeExactMembers, entriesOf } from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env";
import { type RowFilter, type RowTest } from "@kvs/txn";
import { type DocumentQuestion } from "../language/document-path.ts";
import { compileUnindexed } from "../language/filter/compile-filter.ts";
import { type FilterNode } from "../language/filter/filter-node.ts";
import {
  AT_ONCE_WORK_MAX,
  CONFLICT_TEST_BYTES_MAX,
  costOf,
} from "../language/filter/sliced-filter.ts";
import { headOf } from "../language/sort/sorted-runs.ts";
import { type QueryPlan } from "./query-plan.ts";
import { type ReadFields } from "./read-fields.ts";
import { rowRange, storedDocument } from "../rows/rows.ts";

/** About what a value of a filter takes beside its text or bytes, with its part of the compiled filter. */
const VALUE_BYTES = 32;

/**
 * The filter of a query, for a serializable transaction that tests others' writes against it when it commits. These count
 * as matching: a document too long to test within a turn, and one for which the filter throws. A filter that reaches
 * `$rand` throws, because it gets no source of randomness here. `indexSearch` is left out, so more documents match.
 *
 * @param fields What the query reads of a document that matches. Default: all of it.
 * @returns `undefined` if every write matters.
 */
export function rowFilterOf(
  plan: QueryPlan,
  space: number,
  fields?: ReadFields,
): RowFilter | undefined {
  const test = testOfFilter(plan, fields) ?? (fields && testOfFields(fields));
  return test && { ...test, range: rowRange(space, undefined, undefined) };
}

/**
 * The same for a read by `_id`. Its filter is not kept, since `fields` has the members of that filter. A rule is kept, or a
 * conflict would tell which members of a hidden document have changed.
 */
export function rowTestOf({ rule }: QueryPlan, fields: ReadFields): RowTest {
  return (rule && testOfFilter({ ...rule, rule }, fields)) ?? testOfFields(fields);
}

function testOfFields(fields: ReadFields): RowTest {
  return {
    sizeBytes: fields.sizeBytes,
    matches: () => true,
    differs: (before, after) => fields.differs(before, after),
  };
}

/** `undefined` if every document matches. */
function testOfFilter(plan: QueryPlan, fields: ReadFields | undefined): RowTest | undefined {
  const { collation, names, decoding } = plan;
  const isRuled = plan.rule !== undefined;
  const filter = isRuled ? withoutExpressions(plan.filter) : plan.filter;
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
  const isTooLong = ({ length }: Uint8Array): boolean =>
    length > CONFLICT_TEST_BYTES_MAX || length * (compiled ??= compile()).cost > AT_ONCE_WORK_MAX;
  return {
    sizeBytes: sizeOf(filter) + sizeOf(variables) + (fields?.sizeBytes ?? 0),
    // A hidden document that is too long to test counts as matching, so its members must not decide.
    differs:
      fields &&
      ((before, after) =>
        (isRuled && (isTooLong(before) || isTooLong(after))) || fields.differs(before, after)),
    matches: (key, row) => {
      try {
        if (isTooLong(row)) return true;
        const document = storedDocument(key, row);
        return compiled!.matches(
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

/**
 * A filter that matches at least the same documents, without `$expr` and `$jsonSchema`. Other commits
 * wait while a commit is checked, and no time limit ends that, so a ruled caller must not make it slow.
 * Rules have neither operator, so they stay whole.
 */
function withoutExpressions(filter: FilterNode): FilterNode {
  if (filter.type === "and") return { ...filter, filters: filter.filters.map(withoutExpressions) };
  return hasExpression(filter) ? { type: "and", filters: [] } : filter;
}

function hasExpression(filter: FilterNode): boolean {
  if (filter.type === "expr" || filter.type === "jsonSchema") return true;
  if (filter.type === "not") return hasExpression(filter.filter);
  return "filters" in filter && filter.filters.some(hasExpression);
}

/** About the memory of a filter or a value. */
function sizeOf(value: unknown): number {
  if (typeof value === "string") return VALUE_BYTES + 2 * value.length;
  if (typeof value !== "object" || value === null) return VALUE_BYTES;
  if (ArrayBuffer.isView(value)) return VALUE_BYTES + value.byteLength;
  let bytes = VALUE_BYTES;
  for (const part of partsOf(value)) bytes += sizeOf(part);
  return bytes;
}

function partsOf(value: object): Iterable<unknown> {
  if (Array.isArray(value) || value instanceof Map) return value;
  return value instanceof ListedObject ? entriesOf(value) : Object.values(value);
}
