import { type BsonType, type DocumentValue, bsonTypeOf } from "@kvs/codec/internal";

/**
 * A filter that was parsed and checked: what the planner reads, `explain` shows and `compileFilter`
 * turns into code. It is plain data, and `encodeDocument` takes it.
 *
 * - `and` of nothing is true, `or` of nothing false; `nor` is true if none of its filters is.
 * - `field`: the test holds for some value that the path reaches. So `{$gt: 1, $lt: 5}` on one path
 *   is two nodes, and two elements of an array may satisfy them in turn.
 * - `element`: the test holds for the value itself. It stands only within an `elemMatch` of values.
 * - `expr`, `jsonSchema`: ask about the document as a whole.
 *
 * The values in it are exact, as `toExact` gives them.
 */
export type FilterNode =
  | { readonly type: "and"; readonly filters: readonly FilterNode[] }
  | { readonly type: "or"; readonly filters: readonly FilterNode[] }
  | { readonly type: "nor"; readonly filters: readonly FilterNode[] }
  | { readonly type: "not"; readonly filter: FilterNode }
  | { readonly type: "field"; readonly path: string; readonly test: ValueTest }
  | { readonly type: "element"; readonly test: ValueTest }
  | ExpressionNode
  | { readonly type: "jsonSchema"; readonly schema: DocumentValue };

export interface ExpressionNode {
  readonly type: "expr";
  readonly expression: DocumentValue;
  /** The top-level members that it reads. */
  readonly fields: readonly string[] | "all";
  /** Names of those that its scope has. */
  readonly variables?: readonly string[];
}

/** A question about one value. Negations are `not` nodes: `$ne`, `$nin`, `$exists: false`. */
export type ValueTest =
  | ComparisonTest
  | InTest
  | RegexTest
  | ModTest
  | BitsTest
  | GeoTest
  | { readonly type: "exists" }
  | { readonly type: "type"; readonly names: readonly TypeName[] }
  | { readonly type: "size"; readonly size: number }
  | {
      readonly type: "elemMatch";
      readonly of: "documents" | "values";
      readonly filter: FilterNode;
    };

export type ComparisonOperator = "$eq" | "$gt" | "$gte" | "$lt" | "$lte";

/** Compares within the type of `value`; null equals missing. */
export interface ComparisonTest {
  readonly type: "compare";
  readonly operator: ComparisonOperator;
  readonly value: DocumentValue;
}

/** Equals one of the values, or is a text that one of the expressions finds. */
export interface InTest {
  readonly type: "in";
  readonly values: readonly DocumentValue[];
  readonly expressions: readonly RegexTest[];
}

/** A text in which the expression finds a match, or a stored expression that equals it. */
export interface RegexTest {
  readonly type: "regex";
  /** In the syntax of RE2. */
  readonly pattern: string;
  /** Of `ims`, in this order. */
  readonly options: string;
  /** Whether the text is also searched without a line feed at its end, as PCRE's `$` allows. */
  readonly hasSoftEnd?: boolean;
  /** As it was given, which is how a document would store it. */
  readonly written?: { readonly pattern: string; readonly options: string } | undefined;
}

export interface ModTest {
  readonly type: "mod";
  readonly divisor: bigint;
  readonly remainder: bigint;
}

export type BitsOperator = "$bitsAllClear" | "$bitsAllSet" | "$bitsAnyClear" | "$bitsAnySet";

export interface BitsTest {
  readonly type: "bits";
  readonly operator: BitsOperator;
  /** Ascending; 0 is the lowest bit. */
  readonly positions: readonly number[];
}

/** A shape within a region, or one that intersects it. */
export interface GeoTest {
  readonly type: "geo";
  readonly relation: "within" | "intersects";
  /** As it was given: `{$geometry: …}`, `{$box: …}` and so on. */
  readonly operand: DocumentValue;
}

/** Types as `$type` names them, of those that documents can hold. */
export type TypeName = BsonType;

/** Conditions of a filter: what one request may cost to parse and, per document, to test. */
export const FILTER_TESTS_MAX = 10_000;

/** Values in a filter, those in lists and literals included; with `$in` some 10 MB. */
export const FILTER_VALUES_MAX = 100_000;

/** Logical operators and `$elemMatch` within each other; each level is a call deep per document. */
export const FILTER_DEPTH_MAX = 100;

/** The top-level members that a filter reads. */
export function fieldsOf(node: FilterNode): ReadonlySet<string> | "all" {
  const fields = new Set<string>();
  const add = (part: FilterNode): boolean => {
    if ("filters" in part) return part.filters.every(add);
    if (part.type === "not") return add(part.filter);
    if (part.type === "field") fields.add(part.path.split(".", 1)[0]!);
    if (part.type !== "expr") return part.type !== "jsonSchema";
    if (part.fields === "all") return false;
    for (const field of part.fields) fields.add(field);
    return true;
  };
  return add(node) ? fields : "all";
}

/** Whether a filter may answer otherwise for a plain document, which has lost the widths of numbers and the order of some names. */
export function needsExactValues(part: FilterNode | ValueTest): boolean {
  if ("filters" in part) return part.filters.some(needsExactValues);
  if ("filter" in part) return needsExactValues(part.filter);
  if ("test" in part) return needsExactValues(part.test);
  if (part.type === "compare") return isChangedByPlain(part.value);
  if (part.type === "in") return part.values.some(isChangedByPlain);
  if (part.type !== "type") return part.type === "expr" || part.type === "jsonSchema";
  return (
    part.names.filter((name) => name === "int" || name === "long" || name === "double").length %
      3 !==
    0
  );
}

/** Whether a value may compare otherwise once it is decoded plainly. */
function isChangedByPlain(value: DocumentValue): boolean {
  if (typeof value !== "object" || value === null) return false;
  if (Array.isArray(value)) return value.some(isChangedByPlain);
  const type = bsonTypeOf(value);
  return type === "object" || type === "regex";
}
