import {
  compareStrings,
  compareValues,
  type DocumentObject,
  type DocumentValue,
  type Turns,
} from "@kvs/codec";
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
 * - An empty array is `undefined` here and comes before null.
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
export function sortKeyOf(document: DocumentObject, sort: SortSpec): SortKey {
  const key: (DocumentValue | undefined)[] = [];
  for (const { path } of sort) {
    let value: DocumentValue | undefined = document;
    for (const name of path.names) {
      value = isObject(value) ? readMember(value, name) : undefined;
      if (isArray(value)) return leastKey(document, sort);
    }
    key.push(value ?? null);
  }
  return key.slice(); // an array that has grown keeps room for 17 elements: 130 bytes for each document of a sort
}

/** As `sortKeyOf`, with pauses between the elements of arrays. */
export async function sortKeyInTurns(
  document: DocumentObject,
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
export function compareDocuments(
  left: DocumentObject,
  right: DocumentObject,
  sort: SortSpec,
): number {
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
  if (left === undefined || right === undefined) {
    return Number(left !== undefined) - Number(right !== undefined);
  }
  return compareValues(left, right);
}

/** The first of all keys that a document with arrays has. */
function leastKey(document: DocumentObject, sort: SortSpec): SortKey {
  return startSearch(document, sort, undefined).least();
}

/** With a stack, the search is complete once the caller has run it; without one, at once. */
function startSearch(
  document: DocumentObject,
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
  readonly #stack: ElementStack | undefined;
  #least: DocumentValue | undefined;
  #isFound = false;

  constructor({ path, direction }: SortSpec[number], stack: ElementStack | undefined) {
    this.#stack = stack;
    this.#names = path.names;
    this.#indexes = path.names.map(indexOfName);
    this.#direction = direction;
  }

  start(document: DocumentObject): void {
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
    if (!isArray(value) || isWhole) this.#offer(value);
    else if (value.length === 0) this.#offer(undefined);
    else visitEach(value, this.#stack, (element) => this.#offer(element));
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

  start(document: DocumentObject): void {
    const place: Place = { value: document, at: 0 };
    this.#visit(this.#sort.map(() => place));
  }

  least(): SortKey {
    return this.#least!;
  }

  #visit(from: readonly Place[]): void {
    const places = from.map((place, field) => this.#follow(place, field));
    const isOpen = places.map((place) => isArray(place.value) && place.isWhole !== true);
    const array = places[isOpen.indexOf(true)]?.value;
    if (!isArray(array)) {
      this.#offer(places.map(({ value }) => value));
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

  /** Goes on along a path until it ends or meets an array. */
  #follow(place: Place, field: number): Place {
    const { names } = this.#sort[field]!.path;
    let { value, at, isWhole = false } = place;
    while (at < names.length) {
      if (isArray(value)) {
        const index = indexOfName(names[at]!);
        if (index < 0 || index >= value.length) return { value, at };
        value = value[index];
        isWhole = at + 1 === names.length;
      } else {
        value = isObject(value) ? readMember(value, names[at]!) : null;
        isWhole = false;
      }
      value ??= null;
      at++;
    }
    return { value, at, isWhole };
  }

  /** Goes on in one element of an array. Elements that are no documents have no members. */
  #enter({ at }: Place, field: number, element: DocumentValue | undefined): Place {
    const isEnd = at === this.#sort[field]!.path.names.length;
    if (isEnd) return { value: element, at, isWhole: true };
    return { value: isObject(element) ? element : null, at };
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
    `one document has different arrays at ${names}; sort by one of these fields only`,
  );
}
