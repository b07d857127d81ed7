import { type AnyDocument, type DocumentValue } from "@kvs/codec/internal";
import { assert } from "@kvs/env/internal";
import { type DocumentPath, compilePath, indexOfName } from "../../language/document-path.ts";
import { isArray } from "../../language/filter/value-kind.ts";
import { showValue } from "../../language/show-value.ts";
import {
  DOCUMENT_ENTRIES_MAX,
  type FoundFlags,
  type IndexKeys,
  type KeyedEntry,
  follow,
  refused,
  tooMany,
} from "../index-keys.ts";
import type { EntrySources, Index, IndexLayout } from "../index-kind.ts";
import { EMPTY_ARRAY, type FieldValue, isCovered } from "../index-rows.ts";

/**
 * Finds the entries that an ordered index has for a document. Where paths meet arrays, the rules are MongoDB's:
 *
 * 1. An array at the end of a path gives one entry for each element; an element that is an array is one value.
 * 2. Where the path goes on, it goes on in each element. In one that is no document, and in an empty array, the field is
 *    missing.
 * 3. Fields that meet the same array take their values from the same element. Fields that meet different arrays are
 *    refused: their entries would multiply.
 * 4. A sparse index has no entry in which all fields are missing.
 *
 * A path with a position in it, such as `a.0`, takes every value that a filter reaches by that path, and is missing
 * only if there is none. It is combined with each entry of the other fields.
 *
 * Source: MongoDB manual, "Multikey Indexes".
 */
export function orderedEntries(index: IndexLayout): Index["entries"] {
  const { fields, collation, isSparse } = index;
  const keepsValues = collation === undefined && fields.every(({ order }) => order !== "hashed");

  function* entriesOfArrays(
    members: AnyDocument,
    idKey: Uint8Array,
    flags: FoundFlags,
    keys: IndexKeys,
  ): Iterable<KeyedEntry> {
    let count = 0;
    for (const values of new Expansion(index, members, flags).all()) {
      if (++count > DOCUMENT_ENTRIES_MAX) throw tooMany(index, members);
      assert(flags.arrays !== 0, "an entry from an array sets a multikey flag");
      if (!(isSparse && values.every(isMissing)))
        yield keys.entry(index, values, idKey, flags, false);
    }
  }

  return (members, idKey, flags, keys) => {
    const values = fields.map(({ path }) => follow(members, path.names, 0).value);
    if (values.some(isArray)) return entriesOfArrays(members, idKey, flags, keys);
    if (isSparse && values.every(isMissing)) return [];
    return [keys.entry(index, values, idKey, flags, keepsValues && values.every(isCovered))];
  };
}

interface MutablePathTree extends Map<string, MutablePathTree | "end"> {}

/** Undefined if a path has a position, whose value changes when the elements before it do. */
export function orderedSources({ fields }: IndexLayout): EntrySources | undefined {
  if (fields.some(({ path }) => hasPosition(path))) return undefined;
  const paths: MutablePathTree = new Map();
  for (const { path } of fields) addPath(paths, path.names);
  return { paths, wholeMembers: new Set() };
}

function addPath(tree: MutablePathTree, [name, ...rest]: readonly string[]): void {
  const below: MutablePathTree | "end" =
    rest.length === 0 ? "end" : (tree.get(name!) ?? new Map<string, "end">());
  tree.set(name!, below);
  if (below !== "end") addPath(below, rest);
}

/** The values of one field by the same rules, for a kind that combines each with all values of its other fields. */
export function valuesOfField(
  index: IndexLayout,
  field: number,
  members: AnyDocument,
  flags: FoundFlags,
): readonly FieldValue[] {
  const own = index.fields[field]!;
  const { value } = follow(members, own.path.names, 0);
  if (!isArray(value)) return [value];
  flags.arrays |= 1 << field;
  const alone = new Expansion({ ...index, fields: [own] }, members, { arrays: 0, isCut: false });
  const values: FieldValue[] = [];
  for (const [each] of alone.all())
    if (values.push(each) > DOCUMENT_ENTRIES_MAX) throw tooMany(index, members);
  return values;
}

/** A field that has its value, in place of the number of its next name. */
const DONE = -1;
const NO_ELEMENT: readonly FieldValue[] = [EMPTY_ARRAY];

/** The values of the entries of a document that has arrays. */
class Expansion {
  readonly #index: IndexLayout;
  readonly #members: AnyDocument;
  readonly #flags: FoundFlags;

  constructor(index: IndexLayout, members: AnyDocument, flags: FoundFlags) {
    this.#index = index;
    this.#members = members;
    this.#flags = flags;
  }

  all(): Iterable<readonly FieldValue[]> {
    const { fields } = this.#index;
    const reached = fields.map(({ path }, field) =>
      hasPosition(path) ? this.#reached(field) : undefined,
    );
    const places = reached.map((values) => (values === undefined ? 0 : DONE));
    const all = this.#within(this.#members, places, []);
    return places.includes(DONE) ? eachCombined(all, reached) : all;
  }

  /** Recursion ends: each call stands at least one name further. */
  *#within(
    element: FieldValue,
    from: readonly number[],
    before: readonly FieldValue[],
  ): Iterable<FieldValue[]> {
    const { fields } = this.#index;
    const [places, values] = [[...from], [...before]];
    let array: readonly DocumentValue[] | undefined;
    const ending: number[] = [];
    for (const [field, { path }] of fields.entries()) {
      if (from[field] === DONE) continue;
      const { value, at } = follow(element, path.names, from[field]!);
      places[field] = DONE;
      values[field] = value;
      if (!isArray(value)) continue;
      if ((array ?? value) !== value) throw this.#parallel(path);
      array = value;
      this.#noteArray(field, value);
      if (at === path.names.length) ending.push(field);
      else places[field] = at;
    }
    if (array === undefined) {
      yield values;
      return;
    }
    const isLast = places.every((place) => place === DONE);
    for (const each of array.length === 0 ? NO_ELEMENT : array) {
      for (const field of ending) values[field] = each;
      if (isLast) yield [...values];
      else yield* this.#within(each, places, values);
    }
  }

  #reached(field: number): readonly FieldValue[] {
    const { path } = this.#index.fields[field]!;
    const { value: first } = follow(this.#members, path.names, 0);
    if (!isArray(first)) return [first];
    this.#noteArray(field, first);
    const values: FieldValue[] = [];
    compilePath(path, (value) => values.push(value) > DOCUMENT_ENTRIES_MAX)(this.#members);
    // Each document in the array lacks the name "0". As entries, these would collide in a unique index.
    const present = values.filter((value) => !isMissing(value));
    return present.length === 0 ? [undefined] : present;
  }

  #noteArray(field: number, array: readonly DocumentValue[]): void {
    const { path, order } = this.#index.fields[field]!;
    if (order === "hashed") {
      throw refused(
        this.#index,
        this.#members,
        `the hashed field ${showValue(path.text)} must not contain an array`,
        16_766,
      );
    }
    if (array.length > DOCUMENT_ENTRIES_MAX) throw tooMany(this.#index, this.#members);
    this.#flags.arrays |= 1 << field;
  }

  #parallel({ text }: DocumentPath): Error {
    return refused(
      this.#index,
      this.#members,
      `${showValue(text)} and an earlier index field are in different arrays (parallel arrays cannot be indexed)`,
      171,
    );
  }
}

function* eachCombined(
  all: Iterable<readonly FieldValue[]>,
  lists: readonly (readonly FieldValue[] | undefined)[],
): Iterable<readonly FieldValue[]> {
  for (const values of all) yield* combined(values, lists, 0);
}

/** The values, with each choice from the lists that some fields have. */
function* combined(
  values: readonly FieldValue[],
  lists: readonly (readonly FieldValue[] | undefined)[],
  from: number,
): Iterable<readonly FieldValue[]> {
  const field = lists.findIndex((list, at) => at >= from && list !== undefined);
  if (field < 0) {
    yield values;
    return;
  }
  for (const value of lists[field]!) {
    yield* combined(
      Array.from(lists, (_, at) => (at === field ? value : values[at])),
      lists,
      field + 1,
    );
  }
}

function hasPosition({ names }: DocumentPath): boolean {
  return names.some((name, at) => at > 0 && indexOfName(name) >= 0);
}

function isMissing(value: FieldValue): boolean {
  return value === undefined;
}
