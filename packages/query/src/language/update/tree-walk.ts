import { MemberWalk, encodeDocument, isEncodedArray, isEncodedObject } from "@kvs/codec/internal";
import { type Steps, awaited } from "@kvs/env/internal";
import { STEP_WORK } from "./effort.ts";
import { type ElementTest } from "./element-test.ts";
import { type Operation, type Place, describeEncoded, pathOf } from "./operation.ts";
import { type Rewrite } from "./rewrite.ts";
import { Mongo, updateError } from "./update-error.ts";
import { Edit, ElementsTrace, type UpdateTrace } from "./update-trace.ts";
import {
  type ElementsNode,
  type MembersNode,
  type UpdateNode,
  compareNames,
  firstOperation,
  merged,
} from "./update-tree.ts";

/** Nulls that one path may add to an array before its element, as in MongoDB. */
const UPDATE_PADDING_MAX = 1_500_000;

/** So many names are searched faster than a set of them is made. */
const FEW_NAMES = 8;

const EMPTY_OBJECT = encodeDocument({});
const NULL = encodeDocument(null)[0]!;

/** The test of `$[]`. */
const EVERY_ELEMENT: ElementTest = { tryAt: () => true, holds: () => awaited(true) };

/** What the dynamic parts of paths stand for in one document. */
export interface Selectors {
  readonly arrayFilters?: ReadonlyMap<string, ElementTest> | undefined;
  /** The position of `$`, by the path before it. */
  readonly positions?: ReadonlyMap<string, number | undefined> | undefined;
}

/**
 * Writes a document with a tree of operations applied. It works on encoded values from the root to the leaves: what no
 * path names is copied, never decoded, and a container is read only as far as its last named member.
 *
 * Recursion is as deep as the longest path.
 */
export class TreeWalk {
  readonly #rewrite: Rewrite;
  readonly #selectors: Selectors;
  readonly #trace: UpdateTrace | undefined;

  constructor(rewrite: Rewrite, selectors: Selectors = {}, trace?: UpdateTrace) {
    this.#trace = trace;
    this.#rewrite = rewrite;
    this.#selectors = selectors;
  }

  /** Appends what becomes of a value. */
  write(node: UpdateNode, value: Uint8Array, place?: Place): Steps {
    if (node.type === "leaf") {
      const { operation } = node;
      if (!this.#applies(operation)) return this.#rewrite.copy(value);
      return this.#trace === undefined
        ? operation.write(this.#rewrite, value, place!)
        : this.#writeTraced(operation, value, place!);
    }
    if (node.type === "elements") return this.#eachElement(node, value, place!);
    const children = this.#childrenOf(node);
    if (isEncodedObject(value)) return this.#object(children, value, place);
    if (isEncodedArray(value)) return this.#array(children, value, place!);
    for (const child of children.values()) this.#refuseBlocked(child, value, place!);
    return this.#rewrite.copy(value);
  }

  *#writeTraced(operation: Operation, value: Uint8Array, place: Place): Steps {
    const rewrite = this.#rewrite;
    const wasModified = rewrite.isModified;
    Object.assign(rewrite, { isModified: false, appendedFrom: undefined });
    yield* operation.write(rewrite, value, place);
    const { isModified, appendedFrom: from } = rewrite;
    if (isModified) this.#trace!.add(place, from === undefined ? Edit.CHANGED : { from });
    rewrite.isModified ||= wasModified;
  }

  #applies({ applies }: Operation): boolean {
    return applies === undefined || applies(this.#rewrite);
  }

  *#object(children: Children, object: Uint8Array, place: Place | undefined): Steps {
    const rewrite = this.#rewrite;
    const header = rewrite.position;
    const walk = new MemberWalk(object);
    const found: string[] = [];
    let { count } = walk;
    let copied = 0;
    while (
      found.length < children.size &&
      (rewrite.advance(walk) ?? (yield* rewrite.advanceInTurns(walk)))
    ) {
      const name = walk.name();
      const child = children.get(name);
      if (child === undefined) continue;
      found.push(name);
      if (child.type === "leaf" && child.operation.effect === "remove") {
        yield* rewrite.copy(object, copied, walk.memberFrom);
        rewrite.isModified = true;
        this.#trace?.add({ parent: place, name }, Edit.REMOVED);
        count--;
      } else {
        yield* rewrite.copy(object, copied, walk.from);
        yield* this.write(child, object.subarray(walk.from, walk.to), { parent: place, name });
      }
      copied = walk.to;
    }
    yield* rewrite.copy(object, copied);
    if (found.length < children.size) count += yield* this.#newMembers(children, found, place);
    if (count !== walk.count) rewrite.recount(header, count);
  }

  /** Appends the members that are missing and get a value. Returns how many they are. */
  *#newMembers(
    children: Children,
    found: readonly string[],
    parent: Place | undefined,
  ): Steps<number> {
    const rewrite = this.#rewrite;
    const present = found.length > FEW_NAMES ? new Set(found) : undefined;
    const missing: string[] = [];
    for (const name of children.keys()) {
      if (!(present?.has(name) ?? found.includes(name))) missing.push(name);
    }
    let count = 0;
    for (const name of missing.length > 1 ? missing.toSorted(compareNames) : missing) {
      if (rewrite.isDue(4 * STEP_WORK)) yield rewrite.pause();
      const child = children.get(name)!;
      const place = { parent, name };
      if (!this.#creates(child, place)) continue;
      yield* rewrite.encode(name);
      const since = this.#trace?.length;
      yield* this.#create(child, place);
      this.#trace?.add(place, Edit.ADDED, since);
      count++;
    }
    return count;
  }

  /** A path creates objects on its way, never arrays: `a.0` makes `{a: {"0": …}}`. */
  #create(node: UpdateNode, place: Place): Steps {
    return node.type === "leaf"
      ? node.operation.write(this.#rewrite, undefined, place)
      : this.write(node, EMPTY_OBJECT, place);
  }

  /** Whether a tree writes anything at a place where the document has nothing. */
  #creates(node: UpdateNode, place: Place): boolean {
    if (node.type === "leaf")
      return node.operation.effect === "write" && this.#applies(node.operation);
    if (node.type === "elements") throw notArray(node, place, "nothing");
    let creates = false;
    for (const [name, child] of this.#childrenOf(node)) {
      this.#rewrite.count(STEP_WORK);
      creates = this.#creates(child, { parent: place, name }) || creates;
    }
    return creates;
  }

  *#array(children: Children, array: Uint8Array, parent: Place): Steps {
    const rewrite = this.#rewrite;
    const header = rewrite.position;
    const walk = new MemberWalk(array);
    let { count } = walk;
    let [passed, copied] = [0, 0];
    for (const [position, child] of this.#byPosition(children, array, parent)) {
      if (rewrite.isDue(4 * STEP_WORK)) yield rewrite.pause();
      const place = { parent, name: position };
      if (position < walk.count) {
        for (; passed <= position; passed++) {
          if (rewrite.advance(walk) === undefined) yield* rewrite.advanceInTurns(walk);
        }
        yield* rewrite.copy(array, copied, walk.from);
        yield* this.write(child, array.subarray(walk.from, walk.to), place);
        copied = walk.to;
      } else if (this.#creates(child, place)) {
        if (position - count > UPDATE_PADDING_MAX) throw tooMuchPadding(child, place);
        yield* rewrite.copy(array, copied);
        copied = array.length;
        rewrite.fill(NULL, position - count);
        const since = this.#trace?.length;
        yield* this.#create(child, place);
        this.#trace?.add(place, Edit.ADDED, since);
        count = position + 1;
      }
    }
    yield* rewrite.copy(array, copied);
    if (count !== walk.count) rewrite.recount(header, count);
  }

  /** The children that name an element, in ascending order. Here "01" is a position too, as in MongoDB. */
  #byPosition(children: Children, array: Uint8Array, place: Place): [number, UpdateNode][] {
    const positions = new Map<number, UpdateNode>();
    for (const [name, child] of children) {
      if (/^\d+$/u.test(name))
        positions.set(Number(name), merged(positions.get(Number(name)), child));
      else this.#refuseBlocked(child, array, place);
    }
    return [...positions].toSorted(([left], [right]) => left - right);
  }

  *#eachElement(node: ElementsNode, array: Uint8Array, parent: Place): Steps {
    if (!isEncodedArray(array)) throw notArray(node, parent, describeEncoded(array));
    const rewrite = this.#rewrite;
    const walk = new MemberWalk(array);
    const trace = ElementsTrace.within(this.#trace, parent);
    const branches = Array.from(node.children, ([identifier, child]) => ({
      test: this.#selectors.arrayFilters?.get(identifier) ?? EVERY_ELEMENT,
      child,
    }));
    rewrite.count(STEP_WORK * branches.length);
    let copied = 0;
    for (let name = 0; rewrite.advance(walk) ?? (yield* rewrite.advanceInTurns(walk)); name++) {
      const { from, to } = walk;
      let selected: UpdateNode | undefined;
      for (const { test, child } of branches) {
        const holds =
          test.tryAt(rewrite, array, from, to) ??
          (yield* test.holds(rewrite, array.subarray(from, to)));
        if (!holds) continue;
        if (selected !== undefined && rewrite.isDue(STEP_WORK * (sizeOf(selected) + sizeOf(child))))
          yield rewrite.pause();
        selected = merged(selected, child);
      }
      if (selected === undefined) continue;
      yield* rewrite.copy(array, copied, walk.from);
      yield* this.write(selected, array.subarray(from, to), { parent, name });
      trace?.noteWritten(name);
      copied = walk.to;
    }
    yield* rewrite.copy(array, copied);
  }

  /** The children of a node, with the matched position in place of `$`. */
  #childrenOf(node: MembersNode): Children {
    if (node.positionalPath === undefined) return node.children;
    const positional = node.children.get("$")!;
    const position = this.#selectors.positions?.get(node.positionalPath);
    if (position === undefined) throw noPosition(firstOperation(positional), node.positionalPath);
    const children = new Map(node.children);
    this.#rewrite.count(STEP_WORK * children.size);
    children.delete("$");
    return children.set(String(position), merged(children.get(String(position)), positional));
  }

  /** Refuses paths that go on where a value has no such member and can get none. Only `$unset` may. */
  #refuseBlocked(node: UpdateNode, value: Uint8Array, place: Place): void {
    this.#rewrite.count(STEP_WORK);
    if (node.type === "elements") throw notArray(node, place, "no array");
    if (node.type === "members") {
      for (const child of this.#childrenOf(node).values()) this.#refuseBlocked(child, value, place);
    } else if (node.operation.effect !== "remove" && this.#applies(node.operation)) {
      throw blocked(node.operation, place, value);
    }
  }
}

type Children = ReadonlyMap<string, UpdateNode>;

function sizeOf(node: UpdateNode): number {
  let size = 1;
  if (node.type !== "leaf") for (const child of node.children.values()) size += sizeOf(child);
  return size;
}

function blocked({ operator, path, effect }: Operation, place: Place, value: Uint8Array): Error {
  const isRenamedIntoArray =
    operator === "$rename" && effect === "write" && (isEncodedArray(value) || isInArray(place));
  const advice = isEncodedArray(value)
    ? "address its elements with an index, $, $[] or $[name]"
    : "$set it to an object first, or $unset it";
  return updateError(
    "UPDATE_WRONG_TYPE",
    isRenamedIntoArray ? Mongo.BAD_VALUE : Mongo.PATH_NOT_VIABLE,
    `${operator} cannot reach ${JSON.stringify(path)}: the document has ${describeEncoded(value)} at ` +
      `${JSON.stringify(pathOf(place))}; ${advice}`,
  );
}

function isInArray(place: Place | undefined): boolean {
  return place !== undefined && (typeof place.name === "number" || isInArray(place.parent));
}

function notArray(node: ElementsNode, place: Place, found: string): Error {
  const { operator, path } = firstOperation(node);
  return updateError(
    "UPDATE_WRONG_TYPE",
    Mongo.BAD_VALUE,
    `${operator} of ${JSON.stringify(path)} requires an array, but the document has ${found} at ` +
      `${JSON.stringify(pathOf(place))}; filter for documents that have the array, with {$type: "array"}`,
  );
}

function noPosition({ operator, path }: Operation, arrayPath: string): Error {
  return updateError(
    "UPDATE_NO_POSITION",
    Mongo.BAD_VALUE,
    `${operator} of ${JSON.stringify(path)} uses the positional $, but the filter did not match an array element; ` +
      `add a condition on the elements of ${JSON.stringify(arrayPath)} to the filter, or use $[] or $[name]`,
  );
}

function tooMuchPadding(node: UpdateNode, place: Place): Error {
  return updateError(
    "UPDATE_TOO_LARGE",
    Mongo.CANNOT_BACKFILL_ARRAY,
    `${firstOperation(node).operator} of ${JSON.stringify(pathOf(place))} would pad the array with more than the ` +
      `${UPDATE_PADDING_MAX} nulls allowed; use $push, or an object instead of the array`,
  );
}
