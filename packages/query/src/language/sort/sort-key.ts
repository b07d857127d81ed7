import {
  compareStrings,
  compareValues,
  type AnyDocument,
  type DocumentValue,
  MinKey,
  type Turns,
  isDate,
} from "@kvs/codec/internal";
import { type Soon } from "@kvs/env";
import { type Collation, collate } from "../collation/collation.ts";
import { indexOfName, readMember } from "../document-path.ts";
import { ElementStack, PAUSE_WORK } from "../element-stack.ts";
import { isArray, isObject } from "../filter/value-kind.ts";
import { queryError } from "../query-error.ts";
import { type SortSpec } from "./sort-spec.ts";

/**
 * What a document is sorted by: one value for each field, taken as MongoDB takes it.
 *
 * - A missing field counts as null, so null and missing are equal.
 * - Of an array counts the element that comes first in the field's direction: the least when
 *   ascending, the greatest when descending. Nested arrays count as a whole.
 * - An empty array is `undefined` here and comes between `MinKey` and null.
 * - Under a collation, texts are replaced by their keys.
 * - Fields that meet the same array take their values from the same element of it.
 *
 * Source: MongoDB, src/mongo/db/index/btree_key_generator.cpp and sort_key_generator.cpp.
 */
export type SortKey = readonly (DocumentValue | undefined)[];

/**
 * The key of one document. It shares values with the document.
 *
 * @throws {KvsError} `QUERY_SORT_PARALLEL_ARRAYS` if two fields meet different arrays.
 */
export function sortKeyOf(document: AnyDocument, sort: SortSpec): SortKey {
  return keyWithoutArrays(document, sort) ?? leastKey(document, sort);
}

/** As `sortKeyOf`, for a document of any length. Only a field that meets an array may take long, and gives a promise. */
export function sortKeySoon(document: AnyDocument, sort: SortSpec, turns: Turns): Soon<SortKey> {
  return keyWithoutArrays(document, sort) ?? sortKeyInTurns(document, sort, turns);
}

/** `undefined` if the path of a field meets an array. */
function keyWithoutArrays(document: AnyDocument, sort: SortSpec): SortKey | undefined {
  const key: (DocumentValue | undefined)[] = [];
  for (const { path, collation } of sort) {
    let value: DocumentValue | undefined = document;
    for (const name of path.names) {
      value = isObject(value) ? readMember(value, name) : undefined;
      if (isArray(value)) return undefined;
    }
    key.push(collate(value ?? null, collation));
  }
  return key.slice(); // an array that has grown keeps room for 17 elements: 130 bytes for each document of a sort
}

/** As `sortKeyOf`, with pauses between the elements of arrays. */
export async function sortKeyInTurns(
  document: AnyDocument,
  sort: SortSpec,
  turns: Turns,
): Promise<SortKey> {
  const stack = new ElementStack();
  const search = startSearch(document, sort, stack);
  while (!stack.run(PAUSE_WORK / sort.length)) await turns.wait();
  return search.least();
}

/** Orders two keys of the same sort: negative, zero or positive. */
export function compareSortKeys(left: SortKey, right: SortKey, sort: SortSpec): number {
  for (let at = 0; at < sort.length; at++) {
    const order = compareSortValues(left[at], right[at]);
    if (order !== 0) return order * sort[at]!.direction;
  }
  return 0;
}

/** Orders two documents; for many of them make the keys once and compare those. */
export function compareDocuments(left: AnyDocument, right: AnyDocument, sort: SortSpec): number {
  return compareSortKeys(sortKeyOf(left, sort), sortKeyOf(right, sort), sort);
}

/** Orders two values of keys, ascending. Numbers and texts first: they are what people sort by. */
export function compareSortValues(
  left: DocumentValue | undefined,
  right: DocumentValue | undefined,
): number {
  if (typeof left === "number" && typeof right === "number") {
    if (left < right) return -1;
    if (left > right) return 1;
    if (left === right) return 0;
  }
  if (typeof left === "string" && typeof right === "string") return compareStrings(left, right);
  if (isDate(left) && isDate(right)) return left.getTime() - right.getTime();
  if (left === undefined || right === undefined) {
    return rankBesideMissing(left) - rankBesideMissing(right);
  }
  return compareValues(left, right);
}

/** Ranks a value against `undefined`, which sorts after `MinKey` and before every other value. */
export function rankBesideMissing(value: DocumentValue | undefined): number {
  if (value === undefined) return 0;
  return value instanceof MinKey ? -1 : 1;
}

/** An array that an index names counts as a whole, unless it is empty. */
function namedByIndex(value: DocumentValue): DocumentValue | undefined {
  return isArray(value) && value.length === 0 ? undefined : value;
}

/** The first of all keys that a document with arrays has. */
function leastKey(document: AnyDocument, sort: SortSpec): SortKey {
  return startSearch(document, sort, undefined).least();
}

/** With a stack, the search is complete once the caller has run it; without one, at once. */
function startSearch(
  document: AnyDocument,
  sort: SortSpec,
  stack: ElementStack | undefined,
): LeastValue | LeastKey {
  const search = sort.length === 1 ? new LeastValue(sort[0]!, stack) : new LeastKey(sort, stack);
  search.start(document);
  return search;
}

function visitEach(
  array: readonly DocumentValue[],
  stack: ElementStack | undefined,
  visit: (element: DocumentValue) => void,
): void {
  if (stack === undefined) for (const element of array) visit(element);
  else stack.push(array, visit);
}

/**
 * As `LeastKey`, for a sort by one field, which most are. An array may have millions of elements, and an object for each of
 * them takes the event loop for seconds.
 *
 * Recursion ends: each call stands deeper in the document.
 */
class LeastValue {
  readonly #names: readonly string[];
  readonly #indexes: readonly number[];
  readonly #direction: number;
  readonly #collation: Collation | undefined;
  readonly #stack: ElementStack | undefined;
  #least: DocumentValue | undefined;
  #isFound = false;

  constructor({ path, direction, collation }: SortSpec[number], stack: ElementStack | undefined) {
    this.#collation = collation;
    this.#stack = stack;
    this.#names = path.names;
    this.#indexes = path.names.map(indexOfName);
    this.#direction = direction;
  }

  start(document: AnyDocument): void {
    this.#visit(document, 0);
  }

  least(): SortKey {
    return [this.#least];
  }

  #visit(start: DocumentValue, from: number): void {
    let value = start;
    let isWhole = false;
    for (let at = from; at < this.#names.length; at++) {
      if (isArray(value)) {
        const index = this.#indexes[at]!;
        if (index < 0 || index >= value.length) {
          this.#visitElements(value, at);
          return;
        }
        value = value[index] ?? null;
        isWhole = at + 1 === this.#names.length;
      } else {
        value = (isObject(value) ? readMember(value, this.#names[at]!) : null) ?? null;
        isWhole = false;
      }
    }
    if (!isArray(value) || isWhole) this.#offer(namedByIndex(collate(value, this.#collation)));
    else if (value.length === 0) this.#offer(undefined);
    else visitEach(value, this.#stack, (element) => this.#offer(collate(element, this.#collation)));
  }

  /** Elements that are no documents have no members; an array without elements has none either. */
  #visitElements(array: readonly DocumentValue[], at: number): void {
    if (array.length === 0) this.#visit(null, at);
    visitEach(array, this.#stack, (element) => this.#visit(isObject(element) ? element : null, at));
  }

  #offer(value: DocumentValue | undefined): void {
    const isFirst = !this.#isFound || compareSortValues(value, this.#least) * this.#direction < 0;
    if (isFirst) this.#least = value;
    this.#isFound = true;
  }
}

/** How far one field's path has been followed. */
interface Place {
  readonly value: DocumentValue | undefined;
  /** The next name of the path; past the last one, `value` is the field's. */
  readonly at: number;
  /** The value is a whole: an element of an array that was gone through, or named by an index. */
  readonly isWhole?: boolean;
}

/**
 * Goes through every element of the array that the fields meet, and of those within.
 *
 * Recursion ends: each level lies within an array of the level above.
 */
class LeastKey {
  readonly #sort: SortSpec;
  readonly #stack: ElementStack | undefined;
  #least: SortKey | undefined;

  constructor(sort: SortSpec, stack: ElementStack | undefined) {
    this.#sort = sort;
    this.#stack = stack;
  }

  start(document: AnyDocument): void {
    const place: Place = { value: document, at: 0 };
    this.#visit(this.#sort.map(() => place));
  }

  least(): SortKey {
    return this.#least!;
  }

  #visit(from: readonly Place[]): void {
    const places = this.#followAll(from);
    const isOpen = places.map((place) => isArray(place.value) && place.isWhole !== true);
    const array = places[isOpen.indexOf(true)]?.value;
    if (!isArray(array)) {
      this.#offer(
        places.map(({ value }, field) =>
          value === undefined ? undefined : collate(value, this.#sort[field]!.collation),
        ),
      );
      return;
    }
    if (places.some((place, field) => isOpen[field] && place.value !== array)) {
      throw parallelArrays(this.#sort.filter((_, field) => isOpen[field]));
    }
    const enter = (element?: DocumentValue): void =>
      this.#visit(
        places.map((place, field) => (isOpen[field] ? this.#enter(place, field, element) : place)),
      );
    // An empty array ends its own fields; a path that goes on beyond it finds nothing.
    if (array.length === 0) enter();
    else visitEach(array, this.#stack, enter);
  }

  /**
   * Goes on along all paths until they end or meet an array to go through. An index into that same array waits until
   * the array is entered: an array beyond it would else seem parallel to the one that holds it.
   */
  #followAll(from: readonly Place[]): readonly Place[] {
    let places = from;
    for (let hasMoved = true; hasMoved;) {
      hasMoved = false;
      const stopped = places.map((place, field) => this.#follow(place, field));
      const indexed = stopped.map((place, field) => this.#byIndex(place, field));
      places = stopped.map((place, field) => {
        const isShared = (other: Place, at: number): boolean =>
          other.value === place.value && indexed[at] === undefined && other.isWhole !== true;
        if (indexed[field] === undefined || stopped.some(isShared)) return place;
        hasMoved = true;
        return indexed[field];
      });
    }
    return places;
  }

  /** Goes on along a path until it ends or meets an array. */
  #follow(place: Place, field: number): Place {
    if (place.isWhole === true) return place;
    const { names } = this.#sort[field]!.path;
    let { value, at } = place;
    for (; at < names.length && !isArray(value); at++) {
      value = (isObject(value) ? readMember(value, names[at]!) : null) ?? null;
    }
    return { value, at };
  }

  /** The place behind the next name, if that is the index of an element. */
  #byIndex({ value, at }: Place, field: number): Place | undefined {
    const { names } = this.#sort[field]!.path;
    const index = isArray(value) && at < names.length ? indexOfName(names[at]!) : -1;
    const element = index < 0 ? undefined : (value as readonly DocumentValue[])[index];
    if (element === undefined) return undefined;
    const isWhole = at + 1 === names.length;
    return { value: isWhole ? namedByIndex(element) : element, at: at + 1, isWhole };
  }

  /** Goes on in one element of an array. Elements that are no documents have no members. */
  #enter(place: Place, field: number, element: DocumentValue | undefined): Place {
    const { at } = place;
    const isEnd = at === this.#sort[field]!.path.names.length;
    if (isEnd) return { value: element, at, isWhole: true };
    return this.#byIndex(place, field) ?? { value: isObject(element) ? element : null, at };
  }

  #offer(key: SortKey): void {
    if (this.#least === undefined || compareSortKeys(key, this.#least, this.#sort) < 0) {
      this.#least = key;
    }
  }
}

function parallelArrays(fields: SortSpec): Error {
  const names = fields.map(({ path }) => JSON.stringify(path.text)).join(" and ");
  return queryError(
    "QUERY_SORT_PARALLEL_ARRAYS",
    `cannot sort by parallel arrays: a document has separate arrays at ${names}; sort by only one of these fields`,
  );
}
