/** The definition of a wildcard index, and the paths that it selects. The rules and the numbers of errors are MongoDB's. */
import {
  type DocumentObject,
  type DocumentValue,
  documentOf,
  entriesIn,
  isDocument,
  memberOf,
} from "@kvs/codec/internal";
import { INDEX_SYNTAX, type IndexDefinition } from "@kvs/protocol/internal";
import { isWithin, parsePath } from "../../language/document-path.ts";
import { pathsIn, parseProjection } from "../../language/projection/parse-projection.ts";
import { showValue } from "../../language/show-value.ts";
import { badDefinition } from "../index-error.ts";

type Key = IndexDefinition["key"];

/** Paths with 1 to index them, or with 0 to leave them out. Only `_id` may differ from the others. */
type Flags = readonly (readonly [string, 0 | 1])[];

/**
 * The projection is stored as a sorted list of dotted paths, so that two ways to write it give the same index.
 *
 * @throws {KvsError} `INDEX_BAD_DEFINITION`; `QUERY_…` for a path or the projection.
 */
export function checkWildcardDefinition(key: Key, given: DocumentObject): IndexDefinition {
  const [wildcard, second] = key.filter(isWildcardField);
  if (second !== undefined)
    throw badDefinition("only one field of an index can be a wildcard", 7_246_201);
  if (key.some(([, order]) => order === "hashed"))
    throw badDefinition('a wildcard index cannot have a hashed field; use 1 instead of "hashed"');
  for (const option of ["unique", "sparse", "expireAfterSeconds"]) {
    if ((given[option] ?? false) !== false)
      throw badDefinition(`a wildcard index does not support "${option}"`);
  }
  const [pattern] = wildcard!;
  const ordinary = key.filter((field) => field !== wildcard).map(([path]) => path);
  const projection = given["wildcardProjection"];
  if (pattern !== "$**") {
    checkSubtree(pattern, ordinary);
    if (projection === undefined) return { key };
    throw badDefinition(
      `"wildcardProjection" requires the index field "$**", but got ${showValue(pattern)}`,
      9,
    );
  }
  if (projection === undefined) {
    if (ordinary.length === 0) return { key };
    throw badDefinition('an index with "$**" and other fields needs a wildcardProjection');
  }
  const flags = checkProjection(projection);
  for (const path of ordinary) checkLeftOut(path, flags);
  return { key, wildcardProjection: documentOf(flags) as Record<string, number> };
}

export function refuseProjection(given: DocumentObject): void {
  if (given["wildcardProjection"] !== undefined)
    throw badDefinition(
      '"wildcardProjection" is only valid for a wildcard index, such as {"$**": 1}',
      2,
    );
}

export function isWildcardField([path, order]: Key[number]): boolean {
  return INDEX_SYNTAX.wildcard.hasField(path, order);
}

/** The `a.b` of `a.b.$**`. */
function rootOf(pattern: string): string {
  return pattern.slice(0, -".$**".length);
}

function checkSubtree(pattern: string, ordinary: readonly string[]): void {
  const root = rootOf(pattern);
  if (parsePath(root, "the index", 67).names.some((name) => name.startsWith("$")))
    throw badDefinition(`only the last part of the path ${showValue(pattern)} can begin with $`);
  const twice = ordinary.find((path) => isWithin(path, root));
  if (twice === undefined) return;
  const message = `the field ${showValue(twice)} is already covered by ${showValue(pattern)}; index it only once`;
  throw badDefinition(message, 7_246_204);
}

function checkProjection(given: DocumentValue): Flags {
  if (!isDocument(given))
    throw badDefinition(`"wildcardProjection" must be an object, but got ${showValue(given)}`, 14);
  if (entriesIn(given).length === 0)
    throw badDefinition(
      '"wildcardProjection" must not be empty; add a path, or remove the option',
      9,
    );
  const { type, includesId, members } = parseProjection(given);
  if (type === "compute")
    throw badDefinition(
      '"wildcardProjection" cannot have computed fields; set each path to 1 or 0',
      51_271,
    );
  const flags = pathsIn(members).map((path) => [path, Number(type === "include")] as const);
  if (memberOf(given, "_id") !== undefined && !members.has("_id"))
    flags.push(["_id", Number(includesId)]);
  return flags.toSorted(([left], [right]) => (left < right ? -1 : 1)) as Flags;
}

/** The projection must leave out each ordinary field of the index. */
function checkLeftOut(path: string, flags: Flags): void {
  const named = flags.find(([other]) => isWithin(path, other));
  if (named === undefined ? isInclusion(flags) : named[1] === 0) return;
  const message = `${showValue(path)} is also a regular field of the index, so "wildcardProjection" must exclude it`;
  if (named !== undefined) throw badDefinition(message, 7_246_208);
  throw badDefinition(message, flags.at(-1)![0] > path ? 7_246_209 : 7_246_210);
}

function isInclusion(flags: Flags): boolean {
  return (flags.find(([path]) => path !== "_id") ?? flags[0])?.[1] === 1;
}

/** Which paths at and below one path have entries. */
export interface Selection {
  /** Whether the path itself has entries. The same holds for all paths below it that `members` does not name. */
  readonly isIndexed: boolean;
  readonly members: Map<string, Selection>;
}

const EVERYTHING: Selection = { isIndexed: true, members: new Map() };
const NOTHING: Selection = { isIndexed: false, members: new Map() };

/** That of the whole document. It has `_id` only if the definition asks for it, since the documents are sorted by `_id`. */
export function selectionOf({ key, wildcardProjection }: IndexDefinition): Selection {
  const [pattern] = key.find(isWildcardField)!;
  const flags = (
    pattern === "$**" ? entriesIn(wildcardProjection) : [[rootOf(pattern), 1]]
  ) as Flags;
  const isIndexed = !isInclusion(flags);
  const root: Selection = { isIndexed, members: new Map() };
  for (const [path, flag] of flags) {
    const names = path.split(".");
    let { members } = root;
    for (const name of names.slice(0, -1)) {
      if (!members.has(name)) members.set(name, { isIndexed, members: new Map() });
      members = members.get(name)!.members;
    }
    members.set(names.at(-1)!, flag === 1 ? EVERYTHING : NOTHING);
  }
  if (isIndexed && !root.members.has("_id")) root.members.set("_id", NOTHING);
  return root;
}

/** The selection of one member. */
export function selectionAt({ isIndexed, members }: Selection, name: string): Selection {
  return members.get(name) ?? (isIndexed ? EVERYTHING : NOTHING);
}
