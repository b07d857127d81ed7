import {
  ByteSlabs,
  ByteWriter,
  type AnyDocument,
  type DocumentValue,
  SHORT_LIVED_SLAB_BYTES,
  isDocument,
  isReadableKey,
  memberOf,
} from "@kvs/codec";
import { type DocumentPath, compilePath, indexOfName } from "../language/document-path.ts";
import { showValue } from "../language/show-value.ts";
import { type Index, TERM_FIELD } from "./index-definition.ts";
import { indexError } from "./index-error.ts";
import {
  EMPTY_ARRAY,
  type FieldValue,
  ID_BYTES_MAX,
  type IndexEntry,
  endEntry,
  endFields,
  writeFieldKey,
} from "./index-rows.ts";
import { SPACE_BYTES } from "../rows/rows.ts";
import { INSENSITIVE, isStopWord, termOf, wordsOf } from "../language/text/words.ts";
import { addScores } from "./text/text-matcher.ts";
import { type WeightedText } from "./text/text-fields.ts";

/**
 * Finds the entries that an index has for a document. Where paths meet arrays, the rules are MongoDB's:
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
export class IndexKeys {
  readonly #writer = new ByteWriter({ initialBytes: 1024 });
  readonly #copies = new ByteSlabs(SHORT_LIVED_SLAB_BYTES);

  /**
   * The entries of a document; the same one may come twice. Among those of a text index is `PAUSE`.
   *
   * @param members Exact values of at least the index's `members`.
   * @param flags Is told which flag rows these entries need.
   * @throws {KvsError} `INDEX_BAD_DOCUMENT`, also while they are read.
   */
  entries(
    index: Index,
    members: AnyDocument,
    idKey: Uint8Array,
    flags: FoundFlags,
  ): Iterable<KeyedEntry> {
    if (index.partial?.matches(members) === false) return [];
    if (index.text !== undefined) return this.#entriesOfTexts(index, members, idKey, flags);
    const values = index.fields.map(({ path }) => follow(members, path.names, 0).value);
    if (values.some(isArray)) return this.#entriesOfArrays(index, members, idKey, flags);
    if (index.isSparse && values.every(isMissing)) return [];
    return [this.#entry(index, values, idKey, flags, values.every(isCovered))];
  }

  /** One for each term. */
  *#entriesOfTexts(
    index: Index,
    members: AnyDocument,
    idKey: Uint8Array,
    flags: FoundFlags,
  ): Iterable<KeyedEntry> {
    const place = index.fields.indexOf(TERM_FIELD);
    const values = index.fields.map(({ path }) => follow(members, path.names, 0).value);
    values.fill(undefined, place, place + (index.isUnique ? 2 : 1));
    if (values.some(isArray))
      throw refused(index, members, "a field beside the text fields meets an array", 201);
    const scores = new Map<string, number>();
    for (const each of index.text!.textsOf(members)) {
      yield PAUSE;
      if (each !== undefined) yield* addTerms(scores, each, index, members);
    }
    for (const [term, score] of scores) {
      const own = values.with(place, term);
      if (index.isUnique) own[place + 1] = score;
      yield this.#entry(index, own, idKey, flags, false);
    }
  }

  *#entriesOfArrays(
    index: Index,
    members: AnyDocument,
    idKey: Uint8Array,
    flags: FoundFlags,
  ): Iterable<KeyedEntry> {
    let count = 0;
    for (const values of new Expansion(index, members, flags).all()) {
      if (++count > ENTRIES_MAX) throw tooMany(index, members);
      if (!(index.isSparse && values.every(isMissing)))
        yield this.#entry(index, values, idKey, flags, false);
    }
  }

  // oxlint-disable-next-line eslint/max-params -- an object for each entry costs imports 3 %
  #entry(
    index: Index,
    values: readonly FieldValue[],
    idKey: Uint8Array,
    flags: FoundFlags,
    isPlain: boolean,
  ): KeyedEntry {
    const writer = this.#writer;
    writer.reset();
    writer.u32be(index.space);
    for (let field = 0; field < values.length; field++)
      writeFieldKey(writer, index, field, values[field]);
    const isCut = endFields(writer, SPACE_BYTES);
    flags.isCut ||= isCut || (idKey.length > ID_BYTES_MAX && !index.isUnique);
    const value = endEntry(writer, index, idKey, isPlain && !isCut && index.keepsValues);
    return { key: this.#copies.copy(writer.buffer, 0, writer.position), value, values };
  }
}

/** An entry, and the values of its fields. */
export interface KeyedEntry extends IndexEntry {
  readonly values: readonly FieldValue[];
}

/** No entry, but a place to let others have their turn: a long text may have few terms. */
export const PAUSE: KeyedEntry = { key: new Uint8Array(0), value: new Uint8Array(0), values: [] };

/** The flags that some entries of an index need. */
export interface FoundFlags {
  /** A bit for each field that has met an array. */
  arrays: number;
  isCut: boolean;
}

/** Entries of one document in one index, as in MongoDB: their keys take some 20 MB and half a second. */
const ENTRIES_MAX = 100_000;

/** Adds the terms of a text, and gives `PAUSE` meanwhile. Only a unique index needs their scores. */
function* addTerms(
  scores: Map<string, number>,
  each: WeightedText,
  index: Index,
  members: AnyDocument,
): Iterable<KeyedEntry> {
  const counts = new Map<string, number>();
  let total = 0;
  for (const word of wordsOf(each.text, each.language)) {
    if (word === undefined) yield PAUSE;
    if (word === undefined || isStopWord(word, each.language)) continue;
    const term = termOf(word, each.language, INSENSITIVE);
    if (term === "") continue;
    total++;
    counts.set(term, (counts.get(term) ?? 0) + 1);
    if (!scores.has(term)) scores.set(term, 0);
    if (scores.size > ENTRIES_MAX) throw tooMany(index, members);
  }
  if (index.isUnique) addScores(scores, each, counts, total);
}

/** Where a path stops: at its end, or at an array. */
interface Stop {
  readonly value: DocumentValue | undefined;
  /** The place of the next name. */
  readonly at: number;
}

function follow(start: FieldValue, names: readonly string[], from: number): Stop {
  let value: DocumentValue | undefined = isDocument(start) ? start : undefined;
  let at = from;
  while (at < names.length && !isArray(value)) {
    value = isDocument(value) ? memberOf(value, names[at]!) : undefined;
    at++;
  }
  return { value, at };
}

/** A field that has its value, in place of the number of its next name. */
const DONE = -1;
const NO_ELEMENT: readonly FieldValue[] = [EMPTY_ARRAY];

/** The values of the entries of a document that has arrays. */
class Expansion {
  readonly #index: Index;
  readonly #members: AnyDocument;
  readonly #flags: FoundFlags;

  constructor(index: Index, members: AnyDocument, flags: FoundFlags) {
    this.#index = index;
    this.#members = members;
    this.#flags = flags;
  }

  *all(): Iterable<readonly FieldValue[]> {
    const { fields } = this.#index;
    const reached = fields.map(({ path }, field) =>
      hasPosition(path) ? this.#reached(field) : undefined,
    );
    const places = reached.map((values) => (values === undefined ? 0 : DONE));
    for (const values of this.#within(this.#members, places, []))
      yield* combined(values, reached, 0);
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
    for (const each of array.length === 0 ? NO_ELEMENT : array) {
      for (const field of ending) values[field] = each;
      yield* this.#within(each, places, values);
    }
  }

  #reached(field: number): readonly FieldValue[] {
    const { path } = this.#index.fields[field]!;
    const { value: first } = follow(this.#members, path.names, 0);
    if (!isArray(first)) return [first];
    this.#noteArray(field, first);
    const values: FieldValue[] = [];
    compilePath(path, (value) => values.push(value) > ENTRIES_MAX)(this.#members);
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
        `${showValue(path.text)} is hashed, and meets an array`,
        16_766,
      );
    }
    if (array.length > ENTRIES_MAX) throw tooMany(this.#index, this.#members);
    this.#flags.arrays |= 1 << field;
  }

  #parallel({ text }: DocumentPath): Error {
    return refused(
      this.#index,
      this.#members,
      `${showValue(text)} and an earlier field meet different arrays`,
      171,
    );
  }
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

function isArray(value: FieldValue): value is readonly DocumentValue[] {
  return Array.isArray(value);
}

function isMissing(value: FieldValue): boolean {
  return value === undefined;
}

function isCovered(value: DocumentValue | undefined): boolean {
  return value !== undefined && isReadableKey(value);
}

function tooMany(index: Index, members: AnyDocument): Error {
  return refused(index, members, `it has more than ${ENTRIES_MAX} keys`, 384);
}

function refused({ name }: Index, members: AnyDocument, why: string, mongoCode: number): Error {
  const message = `the index ${showValue(name)} cannot hold the document ${showValue(memberOf(members, "_id"))}: ${why}`;
  return indexError("INDEX_BAD_DOCUMENT", message, { index: name, mongoCode });
}
