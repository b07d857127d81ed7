import { type DocumentValue, compareValues, encodeDocument } from "@kvs/codec/internal";
import { type Steps } from "@kvs/env/internal";
import { type FilterNode } from "../filter/filter-node.ts";
import { type UpdateContext } from "./effort.ts";
import { parseSet } from "./field-operators.ts";
import { Operand, type OperandScope } from "./operation.ts";
import { Rewrite } from "./rewrite.ts";
import { TreeWalk } from "./tree-walk.ts";
import { Mongo, updateError } from "./update-error.ts";
import { addOperation, membersNode, parseUpdatePath } from "./update-tree.ts";

const EMPTY_OBJECT = encodeDocument({});

/**
 * The document that an upsert starts from: it has the value of each equality of the filter, in the order of the paths.
 *
 * @param scope `id`: only `_id` is taken, as for a replacement.
 */
export function* upsertSeed(
  filter: FilterNode,
  scope: "all" | "id",
  context: UpdateContext,
): Steps<Uint8Array> {
  const tree = membersNode();
  const operands: OperandScope = { collation: undefined, bytes: 0 };
  refuseExpression(filter);
  for (const { path, value } of equalitiesOf(filter)) {
    if (scope === "id" && path.startsWith("_id.")) throw partOfId(path);
    if (scope === "id" && path !== "_id") continue;
    const names = parseUpdatePath(path, "the filter");
    const operand = new Operand({ operator: "$eq", path, names, value, scope: operands });
    const other = addOperation(tree, names, parseSet(operand), true);
    if (other !== undefined) throw ambiguous(other.path, path);
  }
  const rewrite = new Rewrite(context, 0);
  yield* new TreeWalk(rewrite).write(tree, EMPTY_OBJECT);
  return rewrite.take();
}

interface Equality {
  readonly path: string;
  readonly value: DocumentValue;
}

/** The equalities that every match satisfies. As in MongoDB, an `$in` or an `$or` with one alternative is one too. */
function equalitiesOf(node: FilterNode): readonly Equality[] {
  if (node.type === "and") return node.filters.flatMap(equalitiesOf);
  if (node.type === "or")
    return node.filters.length === 1
      ? equalitiesOf(node.filters[0]!)
      : commonEquality(node.filters);
  if (node.type !== "field") return [];
  const { path, test } = node;
  if (test.type === "compare") return test.operator === "$eq" ? [{ path, value: test.value }] : [];
  if (test.type !== "in" || test.expressions.length > 0) return [];
  const [value] = test.values;
  const isSingle =
    value !== undefined && test.values.every((each) => compareValues(each, value) === 0);
  return isSingle ? [{ path, value }] : [];
}

/** The equality that each of several alternatives consists of. */
function commonEquality(alternatives: readonly FilterNode[]): readonly Equality[] {
  const all = alternatives.map((each) =>
    each.type === "field" ? equalitiesOf(each)[0] : undefined,
  );
  const [first] = all;
  if (first === undefined) return [];
  const isSame = all.every(
    (each) => each?.path === first.path && compareValues(each.value, first.value) === 0,
  );
  return isSame ? [first] : [];
}

function refuseExpression(node: FilterNode): void {
  if ("filters" in node) node.filters.forEach(refuseExpression);
  if (node.type !== "expr") return;
  const message =
    "the filter of an upsert cannot use $expr; use operators such as $eq or $in, or insert the document separately";
  throw updateError("QUERY_UNSUPPORTED", Mongo.QUERY_FEATURE_NOT_ALLOWED, message);
}

function ambiguous(first: string, second: string): Error {
  return updateError(
    "UPDATE_PATH_CONFLICT",
    Mongo.NOT_SINGLE_VALUE_FIELD,
    `the upsert cannot build a document from the filter, because the equality conditions on ${JSON.stringify(first)} and ` +
      `${JSON.stringify(second)} set the same field; keep only one as an equality, and remove the others or use $elemMatch`,
  );
}

function partOfId(path: string): Error {
  return updateError(
    "QUERY_BAD_PATH",
    Mongo.NOT_EXACT_VALUE_FIELD,
    `the filter of a replacement with upsert must specify the whole _id, but specifies only ${JSON.stringify(path)}`,
  );
}
