/**
 * The paths of an update as one tree, so that a document is walked once, however many paths there are.
 *
 *   {$set: {"a.b": 1, "a.c.$[]": 2}, $inc: {n: 1}}      members ─ a ─ members ─ b ─ leaf $set
 *                                                          │              └──── c ─ elements ─ "" ─ leaf $set
 *                                                          └───── n ─ leaf $inc
 *
 * 1. An operation is a leaf: no path equals another or lies within it.
 * 2. Below one path stand either names and `$`, or `$[]` and `$[name]`.
 *
 * Positions are known only per document. Where two subtrees meet in one element, they are merged under the same rules.
 *
 * Source: MongoDB, src/mongo/db/update/update_object_node.cpp and update_array_node.cpp.
 */
import { DOCUMENT_DEPTH_MAX, compareStrings } from "@kvs/codec/internal";
import { PATH_MAX_CHARACTERS, parsePath } from "../document-path.ts";
import { type Operation, tooDeep } from "./operation.ts";
import { Mongo, updateError } from "./update-error.ts";

export type UpdateNode = Leaf | MembersNode | ElementsNode;

export interface Leaf {
  readonly type: "leaf";
  readonly operation: Operation;
}

/** Goes on in members of an object, or in elements of an array by their positions. */
export interface MembersNode {
  readonly type: "members";
  readonly children: Map<string, UpdateNode>;
  /** The path of this node, if the child `$` stands for the position that the filter matched. */
  positionalPath: string | undefined;
}

/** Goes on in each element that an array filter selects. The child with the empty name is for all elements. */
export interface ElementsNode {
  readonly type: "elements";
  readonly children: Map<string, UpdateNode>;
}

export function membersNode(): MembersNode {
  return { type: "members", children: new Map(), positionalPath: undefined };
}

/** The names of a path of an update. */
export function parseUpdatePath(path: string, operator: string): readonly string[] {
  const names = path.includes(".") ? path.split(".") : [path];
  if (names.includes("")) {
    const message =
      `the path ${JSON.stringify(path.slice(0, 100))} in ${operator} contains an empty field name; ` +
      "separate field names with single dots";
    throw updateError("QUERY_BAD_PATH", Mongo.EMPTY_FIELD_NAME, message);
  }
  if (names.length > DOCUMENT_DEPTH_MAX) throw tooDeep(`update.${operator}`);
  const isPlain = path.length <= PATH_MAX_CHARACTERS && path.isWellFormed();
  return isPlain ? names : parsePath(path, `update.${operator}`).names;
}

/** The name in `$[name]`, empty for `$[]`; `undefined` for any other part of a path. */
export function identifierOf(name: string): string | undefined {
  return name.startsWith("$[") && name.endsWith("]") ? name.slice(2, -1) : undefined;
}

/** Whether a part of a path stands for elements of an array: `$`, `$[]` or `$[name]`. */
export function isDynamic(name: string): boolean {
  return name === "$" || identifierOf(name) !== undefined;
}

/**
 * Adds an operation to a tree, and returns `undefined`; or adds nothing, and returns an operation that it conflicts with.
 *
 * @param isLiteral Whether `$` and `$[]` are names like others.
 */
export function addOperation(
  root: MembersNode,
  names: readonly string[],
  operation: Operation,
  isLiteral?: true,
): Operation | undefined {
  let node: MembersNode | ElementsNode = root;
  for (let at = 0; ; at++) {
    const key = isLiteral ? names[at]! : enter(node, names, at);
    const known: UpdateNode | undefined = node.children.get(key);
    if (at === names.length - 1) {
      if (known === undefined) node.children.set(key, { type: "leaf", operation });
      return known && firstOperation(known);
    }
    const isElements = !isLiteral && identifierOf(names[at + 1]!) !== undefined;
    const child: UpdateNode =
      known ?? (isElements ? { type: "elements", children: new Map() } : membersNode());
    if (child.type === "leaf" || (child.type === "elements") !== isElements)
      return firstOperation(child);
    node.children.set(key, child);
    node = child;
  }
}

/** The key of the child for one name of a path. Notes a `$` in the node. */
function enter(node: MembersNode | ElementsNode, names: readonly string[], at: number): string {
  const name = names[at]!;
  if (node.type === "elements") return identifierOf(name)!;
  if (name === "$") node.positionalPath = names.slice(0, at).join(".");
  return name;
}

/** A tree that does what both do, and shares their subtrees. @throws {KvsError} `UPDATE_PATH_CONFLICT`. */
export function merged(left: UpdateNode | undefined, right: UpdateNode): UpdateNode {
  if (left === undefined) return right;
  if (left.type === "leaf" || right.type === "leaf" || left.type !== right.type) {
    throw conflict(firstOperation(left), firstOperation(right));
  }
  const children = new Map(left.children);
  for (const [name, child] of right.children) children.set(name, merged(children.get(name), child));
  if (left.type === "elements" || right.type === "elements") return { type: "elements", children };
  return { type: "members", children, positionalPath: left.positionalPath ?? right.positionalPath };
}

/** One of the operations in a tree, for a message. */
export function firstOperation(node: UpdateNode): Operation {
  return node.type === "leaf"
    ? node.operation
    : firstOperation(node.children.values().next().value!);
}

/** `UPDATE_PATH_CONFLICT`. */
export function conflict(first: Operation, second: Operation): Error {
  return updateError(
    "UPDATE_PATH_CONFLICT",
    Mongo.CONFLICTING_UPDATE_OPERATORS,
    `${first.operator} of ${JSON.stringify(first.path)} and ${second.operator} of ${JSON.stringify(second.path)} ` +
      "conflict, because they may change the same field; update each field only once, or use two updates or a pipeline",
  );
}

/** The order in which new members are appended: by code point, and positions among each other by value. */
export function compareNames(left: string, right: string): number {
  const isNumeric = left.length !== right.length && POSITION.test(left) && POSITION.test(right);
  return isNumeric ? left.length - right.length : compareStrings(left, right);
}

const POSITION = /^(?:0|[1-9]\d*)$/u;
