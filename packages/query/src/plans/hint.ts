import { entriesOf, isDocument } from "@kvs/codec/internal";
import { type NumberValue, isNumber, toDouble } from "../language/expression/arithmetic.ts";
import { queryError } from "../language/query-error.ts";
import { showValue } from "../language/show-value.ts";
import type { IndexPlanner } from "../indexes/index-kind.ts";
import { INDEX_FIELDS_MAX } from "../indexes/index-rows.ts";

/** The index that a caller asks for, by its name or its fields; or a scan. */
export type Hint =
  | { readonly type: "name"; readonly name: string }
  | { readonly type: "key"; readonly key: readonly (readonly unknown[])[] }
  | { readonly type: "natural"; readonly direction: number; readonly isSort?: boolean };

/** @returns `undefined` for no hint, or an empty one. @throws {KvsError} `QUERY_BAD_HINT`. */
export function parseHint(hint: unknown): Hint | undefined {
  if (hint === undefined) return undefined;
  if (typeof hint === "string") return { type: "name", name: hint };
  const pairs: unknown = isDocument(hint) ? entriesOf(hint) : hint;
  if (!Array.isArray(pairs) || pairs.length > INDEX_FIELDS_MAX || !pairs.every(isPair)) {
    throw badHint(
      "a hint must be an index name, the fields of an index such as {email: 1}, or {$natural: 1}",
    );
  }
  const key = pairs.map(
    ([path, order]) => [path, typeof order === "string" ? order : toDouble(order)] as const,
  );
  if (key.length === 0) return undefined;
  const [path, direction] = key[0]!;
  if (path !== "$natural") return { type: "key", key };
  if (key.length === 1 && (direction === 1 || direction === -1))
    return { type: "natural", direction };
  throw badHint("$natural must be the only field in a hint, and must be 1 or -1");
}

/** The scan that the sort `{$natural: 1}` or `{$natural: -1}` asks for; `undefined` for any other sort. */
export function naturalSort(sort: unknown): Hint | undefined {
  const pairs: unknown = isDocument(sort) ? entriesOf(sort) : sort;
  const only: unknown = Array.isArray(pairs) && pairs.length === 1 ? pairs[0] : undefined;
  const hint = isPair(only) && only[0] === "$natural" ? parseHint(pairs) : undefined;
  return hint?.type === "natural" ? { ...hint, isSort: true } : undefined;
}

/** The error for a query that asks for the insertion order of a collection that has none. */
export function noInsertionOrder(collection: string): Error {
  return badHint(
    `to be ordered by $natural, a collection must keep insertion order, but ${showValue(collection)} does not; ` +
      'sort by _id or another field, or copy the documents into a new collection with "insertionOrder"',
  );
}

function isPair(pair: unknown): pair is [string, string | NumberValue] {
  if (!Array.isArray(pair) || pair.length !== 2 || typeof pair[0] !== "string") return false;
  return ["hashed", "2dsphere", "2d"].includes(pair[1]) || isNumber(pair[1]);
}

/** @throws {KvsError} `QUERY_BAD_HINT` unless exactly one index fits. */
export function hintedIndex<Named extends Pick<IndexPlanner, "name" | "key">>(
  hint: Exclude<Hint, { type: "natural" }>,
  indexes: readonly Named[],
): Named {
  const fitting = indexes.filter(({ name, key: fields }) => {
    if (hint.type === "name") return name === hint.name;
    const { key } = hint;
    return (
      key.length === fields.length &&
      fields.every(([path, order], at) => key[at]![0] === path && key[at]![1] === order)
    );
  });
  // A collection with a collation has two of the name `_id_`.
  if (new Set(fitting.map(({ name }) => name)).size === 1) return fitting[0]!;
  const names = (fitting.length === 0 ? indexes : fitting)
    .map(({ name }) => showValue(name))
    .join(", ");
  const problem =
    fitting.length === 0
      ? "the hint does not match any index that is ready"
      : "the hint matches several indexes";
  throw badHint(`${problem}; use one of ${names}`);
}

/** The error for a hint of an index that has no plan for the query. */
export function unservedHint({ name }: IndexPlanner): Error {
  const message = `the index ${showValue(name)} cannot be used for this query; remove the hint`;
  return badHint(message, 291);
}

function badHint(message: string, mongoCode = 2): Error {
  return queryError("QUERY_BAD_HINT", message, { mongoCode });
}
