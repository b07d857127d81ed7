/** What a stage does to the documents that pass it, as far as the rewriting of a pipeline has to know. */
import { type DocumentValue, entriesIn, isDocument, memberOf } from "@kvs/codec/internal";
import { isWithin } from "../../language/document-path.ts";
import { isNumber } from "../../language/expression/arithmetic.ts";
import { type Value, isTruthy } from "../../language/expression/evaluation.ts";
import { type PathMap } from "./match-conditions.ts";
import { type GivenStage } from "./stage.ts";
import { unwindOptions } from "./unwind.ts";

/** The effect of a stage that treats each document by itself, and keeps their order. */
export interface Effect {
  /** How many documents the stage yields for each input document. */
  readonly makes: "one" | "at least one" | "any number";
  /**
   * Translates a path of the stage's output to the path of its input that gives a filter or a sort the same answer.
   *
   * @returns `undefined` if the stage may change what is there.
   */
  readonly sourceOf: PathMap;
}

/**
 * The operand has not been checked yet. A malformed stage may get any effect, because it is refused wherever it stands.
 *
 * @returns `undefined` for a stage that groups, cuts, orders or adds documents, or that may change any of their paths.
 */
export function effectOf({ name, operand }: GivenStage): Effect | undefined {
  return EFFECTS.get(name)?.(operand);
}

/**
 * Translates paths through a `$group`. If `_id`, or a member of it, is a copy of a top-level field, then all documents
 * of a group have equal values in that field. So a comparison with that part of the `_id` can test the field instead.
 */
export function groupKeysOf({ operand }: GivenStage): PathMap {
  const id = isDocument(operand) ? memberOf(operand, "_id") : undefined;
  const keys = new Map(leavesOf({ _id: id ?? null }));
  return (path, reader) => {
    const key = keys.get(path);
    const isCopy = typeof key === "string" && PLAIN_FIELD.test(key);
    return isCopy && reader === "comparison" && !POSITION.test(path) ? key.slice(1) : undefined;
  };
}

/**
 * Returns the `as` path of a `$lookup` if the `$unwind` after it yields exactly one document for each joined document,
 * and nothing else. Otherwise returns `undefined`.
 */
export function unwoundJoinOf(lookup: GivenStage, unwind: GivenStage): string | undefined {
  if (lookup.name !== "$lookup" || unwind.name !== "$unwind") return undefined;
  const as = new Map(entriesIn(lookup.operand)).get("as");
  const options = entriesIn(unwindOptions(unwind.operand));
  const isPlain = options.every(([name, value]) =>
    name === "path" ? typeof as === "string" && value === `$${as}` : value === false,
  );
  return typeof as === "string" && isPlain ? as : undefined;
}

const EFFECTS: ReadonlyMap<string, (operand: DocumentValue) => Effect> = new Map([
  ["$set", setting],
  ["$addFields", setting],
  ["$unset", (operand) => excluding([operand].flat().filter((path) => typeof path === "string"))],
  ["$project", projecting],
  ["$replaceRoot", replacing],
  ["$replaceWith", replacing],
  ["$lookup", joining],
  ["$graphLookup", joining],
  ["$unwind", unwinding],
]);

/** A name in a path that a filter may take for a position in an array. */
const POSITION = /\.\d+(?:\.|$)/u;
/**
 * Matches an expression that names a top-level field. A longer path does not count as a copy: if it passes through an
 * array, the expression builds a new array, on which a filter may answer differently.
 */
const PLAIN_FIELD = /^\$[^$.]+$/u;

function replacing(): Effect {
  return { makes: "one", sourceOf: () => undefined };
}

function joining(operand: DocumentValue): Effect {
  return changing("one", [isDocument(operand) ? memberOf(operand, "as") : undefined]);
}

function unwinding(operand: DocumentValue): Effect {
  const [path, index, preserves] = ["path", "includeArrayIndex", "preserveNullAndEmptyArrays"].map(
    (name) => memberOf(unwindOptions(operand), name),
  );
  const changed = [typeof path === "string" ? path.slice(1) : undefined, index];
  return changing(preserves === true ? "at least one" : "any number", changed);
}

/** Setting `a.b` puts objects in the place of whatever `a` holds, so it changes all of `a`. */
function changing(makes: Effect["makes"], paths: readonly Value[]): Effect {
  const changed = new Set(paths.filter((path) => typeof path === "string").map(topOf));
  return { makes, sourceOf: (path) => (changed.has(topOf(path)) ? undefined : path) };
}

function setting(operand: DocumentValue): Effect {
  const leaves = byTopName(leavesOf(operand));
  const sourceOf = (path: string): string | undefined => {
    const named = leaves.get(topOf(path));
    return named === undefined ? path : renamed(path, named);
  };
  return { makes: "one", sourceOf };
}

function projecting(operand: DocumentValue): Effect {
  const all = leavesOf(operand);
  const deciding = all.find(([path]) => path !== "_id") ?? all[0];
  if (deciding === undefined || flagOf(deciding[1]) === false)
    return excluding(all.filter(([, value]) => flagOf(value) !== true).map(([path]) => path));
  const leaves = byTopName(all);
  const sourceOf: PathMap = (path, reader) => {
    const named = leaves.get(topOf(path));
    if (named === undefined) return topOf(path) === "_id" ? path : undefined;
    if (!named.every(([, value]) => flagOf(value) === true)) return renamed(path, named);
    const [included] = named.find(([own]) => isWithin(path, own)) ?? [];
    if (included === undefined) return undefined;
    // Including `a.b` drops the elements of `a` that are not objects. That changes a sort, which treats such elements
    // as null, and it shifts the positions of the other elements.
    const isSame = !included.includes(".") || (reader !== "sort" && !POSITION.test(included));
    return isSame ? path : undefined;
  };
  return { makes: "one", sourceOf };
}

function excluding(paths: readonly string[]): Effect {
  const leaves = byTopName(paths.map((path) => [path, false]));
  const sourceOf = (path: string): string | undefined => {
    const meets = ([own]: Leaf): boolean =>
      POSITION.test(path) || isWithin(path, own) || isWithin(own, path);
    return leaves.get(topOf(path))?.some(meets) === true ? undefined : path;
  };
  return { makes: "one", sourceOf };
}

/** A path that a stage names, by dots or by nested objects, and what stands at its end. */
type Leaf = readonly [path: string, value: DocumentValue];

function leavesOf(operand: DocumentValue, above = ""): Leaf[] {
  return entriesIn(operand).flatMap(([name, value]): Leaf[] => {
    const isNested = entriesIn(value)[0]?.[0].startsWith("$") === false;
    return isNested ? leavesOf(value, `${above}${name}.`) : [[above + name, value]];
  });
}

function byTopName(leaves: readonly Leaf[]): ReadonlyMap<string, readonly Leaf[]> {
  const byName = new Map<string, Leaf[]>();
  for (const leaf of leaves) {
    const name = topOf(leaf[0]);
    if (byName.get(name)?.push(leaf) === undefined) byName.set(name, [leaf]);
  }
  return byName;
}

/**
 * If the stage sets the path's top-level field to a copy of another field, returns the same path within that other
 * field.
 */
function renamed(path: string, [leaf]: readonly Leaf[]): string | undefined {
  const [name, value] = leaf!;
  const isCopy = !name.includes(".") && typeof value === "string" && PLAIN_FIELD.test(value);
  return isCopy ? value.slice(1) + path.slice(name.length) : undefined;
}

/** Whether `$project` includes or excludes a field; `undefined` if it computes it. */
export function flagOf(value: DocumentValue): boolean | undefined {
  return typeof value === "boolean" || isNumber(value) ? isTruthy(value) : undefined;
}

function topOf(path: string): string {
  return path.split(".", 1)[0]!;
}
