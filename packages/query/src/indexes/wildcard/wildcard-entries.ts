import { type AnyDocument, type DocumentValue, isDocument } from "@kvs/codec/internal";
import { assert } from "@kvs/env/internal";
import { isArray } from "../../language/filter/value-kind.ts";
import { showValue } from "../../language/show-value.ts";
import {
  DOCUMENT_ENTRIES_MAX,
  type FoundFlags,
  PAUSE,
  follow,
  membersOf,
  refused,
  tooMany,
} from "../index-keys.ts";
import type { Index } from "../index-kind.ts";
import { EMPTY_ARRAY, type FieldValue, isCovered } from "../index-rows.ts";
import { type Selection, selectionAt } from "./wildcard-definition.ts";
import {
  INDEXED_PATH_CHARACTERS_MAX,
  SOME_ARRAY,
  SOME_OBJECT,
  type WildcardLayout,
  pathMultikeyFlag,
  storedPath,
} from "./wildcard-rows.ts";

/** The walk pauses after so many steps, whether they give entries or not. */
const PAUSE_STEPS = 256;
/** It also pauses before a longer text or binary value, since all of that is collated and hashed. */
const LONG_VALUE_LENGTH = 4096;

/** A value that the walk meets. */
interface Visit {
  readonly path: string;
  readonly value: DocumentValue | undefined;
  readonly selection: Selection;
  /** Whether the value is an element of the array at `path`. */
  readonly isElement: boolean;
  /** Whether any array lies on the way to it. */
  readonly isInArray: boolean;
}

/** Finds the entries that a wildcard index has for a document, by the rules of wildcard-rows.ts. */
export function wildcardEntries(index: WildcardLayout): Index["entries"] {
  const { pathField, collation } = index;
  return function* (members, idKey, flags, keys) {
    const ordinary = ordinaryValues(index, members);
    const mayCover = collation === undefined && ordinary.every(isCovered);
    if (pathField > 0) yield keys.entry(index, ordinary, idKey, flags, mayCover);
    let count = 0;
    for (const visit of walk(members, index.selection)) {
      if (visit === undefined) {
        yield PAUSE;
        continue;
      }
      noteArray(index, visit, flags);
      const value = storedValue(visit);
      if (value === undefined) continue;
      if (++count > DOCUMENT_ENTRIES_MAX) throw tooMany(index, members);
      const isFlagged = !visit.isElement || flags.others?.has(visit.path) === true;
      assert(isFlagged, "an entry for an array element sets the multikey flag of its path");
      const values = ordinary.toSpliced(pathField, 2, storedPath(visit.path), value);
      const covers = mayCover && !visit.isInArray && isCovered(value);
      yield keys.entry(index, values, idKey, flags, covers);
    }
  };
}

/** The values of all fields, with null for the path and its value. */
function ordinaryValues(index: WildcardLayout, members: AnyDocument): FieldValue[] {
  return index.fields.map(({ path }, field) => {
    if (field === index.pathField || field === index.pathField + 1) return null;
    const { value } = follow(members, path.names, 0);
    if (!isArray(value)) return value;
    const why = `${showValue(path.text)} contains an array, which is only allowed in the wildcard field`;
    throw refused(index, members, why, 7_246_301);
  });
}

/**
 * Visits the values at selected paths and on the way to them, and gives `undefined` where it is time for a pause.
 * It keeps a stack, because recursive generators would hand each value up through all levels of the document.
 */
function* walk(document: AnyDocument, selection: Selection): Iterable<Visit | undefined> {
  const root = { path: "", value: document, selection, isElement: false, isInArray: false };
  const stack = [visitsOfMembers(root, document)];
  for (let steps = 1; stack.length > 0; steps++) {
    const { done, value: visit } = stack.at(-1)!.next();
    if (done === true) stack.pop();
    if (steps % PAUSE_STEPS === 0 || isLong(visit?.value)) yield undefined;
    if (visit === undefined) continue;
    yield visit;
    const { value, isElement } = visit;
    if (isDocument(value)) stack.push(visitsOfMembers(visit, value));
    else if (isArray(value) && !isElement) stack.push(visitsOfElements(visit, value));
  }
}

/** Gives `undefined` for a member that is left out. */
function* visitsOfMembers(
  holder: Visit,
  object: AnyDocument,
): Generator<Visit | undefined, undefined> {
  const { isInArray } = holder;
  for (const [name, value] of membersOf(object)) {
    const path = holder.path === "" ? name : `${holder.path}.${name}`;
    const canBeNamed =
      path.length <= INDEXED_PATH_CHARACTERS_MAX && name !== "" && !name.includes(".");
    const selection = selectionAt(holder.selection, name);
    const isWanted = canBeNamed && (selection.isIndexed || selection.members.size > 0);
    yield isWanted ? { path, value, selection, isElement: false, isInArray } : undefined;
  }
}

function* visitsOfElements(
  { path, selection }: Visit,
  array: readonly DocumentValue[],
): Generator<Visit, undefined> {
  for (const value of array) yield { path, value, selection, isElement: true, isInArray: true };
}

/** @returns `undefined` if the path is not indexed, or the elements of the value give the entries. */
function storedValue({ value, selection, isElement }: Visit): FieldValue {
  if (!selection.isIndexed) return undefined;
  if (isDocument(value)) return hasMembers(value) ? SOME_OBJECT : value;
  if (!isArray(value)) return value;
  if (isElement) return value.length > 0 ? SOME_ARRAY : value;
  return value.length > 0 ? undefined : EMPTY_ARRAY;
}

function hasMembers(object: AnyDocument): boolean {
  const [first] = membersOf(object);
  return first !== undefined;
}

function noteArray(index: WildcardLayout, { path, value }: Visit, flags: FoundFlags): void {
  if (!isArray(value)) return;
  flags.others ??= new Map();
  if (!flags.others.has(path)) flags.others.set(path, pathMultikeyFlag(index, path));
}

function isLong(value: DocumentValue | undefined): boolean {
  return (
    (typeof value === "string" || value instanceof Uint8Array) && value.length > LONG_VALUE_LENGTH
  );
}
