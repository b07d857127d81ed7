import {
  type DocumentValue,
  EMPTY_ARRAY_KEY,
  type Turns,
  bsonTypeOf,
  encodeValueKey,
  typeKeyRange,
} from "@kvs/codec/internal";
import { type Collation, collate } from "../language/collation/collation.ts";
import {
  type ComparisonTest,
  type InTest,
  type RegexTest,
  type ValueTest,
} from "../language/filter/filter-node.ts";
import { FIELDS_BYTES_MAX, hashOf } from "../indexes/index-rows.ts";
import { sortInTurns } from "../language/sort/sort-in-turns.ts";
import { type FieldComparison } from "./expression-bounds.ts";
import {
  ALL,
  type Interval,
  type Intervals,
  between,
  compareIntervals,
  holds,
  merged,
  point,
  stringOf,
  successor,
  union,
  withPrefix,
} from "./intervals.ts";
import { regexPrefix } from "../language/filter/regex-prefix.ts";

/** What a condition says about one field of an index. */
export interface Bounds {
  /** Each document that matches has an entry whose field is within them. They ascend, whatever the field does. */
  readonly intervals: Intervals;
  /** Whether the document of each such entry matches. */
  readonly isExact: boolean;
  /** Whether the field is not missing in that entry. */
  readonly isPresent: boolean;
}

/** How a field of an index turns values into keys. */
export interface FieldKeys {
  readonly collation: Collation | undefined;
  readonly isHashed: boolean;
  /** Whether the document may have an array on the field's path. */
  readonly hasArrays: boolean;
}

/** A longer list is encoded and sorted over several turns. */
const SHORT_LIST_MAX = 256;
/** What one search for plans may take, in conditions looked at: some 3 ms. Conditions beyond that give no bounds. */
const STEPS_MAX = 32_768;
const VALUE_STEPS = 4;

const NULL_KEY = stringOf(encodeValueKey(null));
const NAN_KEY = stringOf(encodeValueKey(Number.NaN));
const EMPTY_ARRAY = point(stringOf(EMPTY_ARRAY_KEY));
const NUMBERS = typeInterval(0);
const EXPRESSIONS = typeInterval(/./u);
const NOTHING: Bounds = { intervals: [], isExact: true, isPresent: true };

export const MISSING: Bounds = { intervals: [point(NULL_KEY)], isExact: false, isPresent: false };

const NUMBER_TYPES: readonly string[] = ["int", "long", "double", "decimal"];
const TYPE_INTERVALS: ReadonlyMap<string, Interval> = new Map([
  ...NUMBER_TYPES.map((name) => [name, NUMBERS] as const),
  ["string", typeInterval("")],
  ["object", typeInterval({})],
  ["binData", typeInterval(new Uint8Array(0))],
  ["bool", typeInterval(false)],
  // oxlint-disable-next-line eslint/no-restricted-globals -- a value, not the time
  ["date", typeInterval(new Date(0))],
]);

/** Finds the bounds of tests of one value, for one query. Whatever it does not know gives no bounds. */
export class ValueBounds {
  /** That of the query. */
  readonly collation: Collation | undefined;
  #stepsLeft = STEPS_MAX;
  /** The long lists that were asked for. */
  readonly #lists: LongList[] = [];

  constructor(collation: Collation | undefined) {
    this.collation = collation;
  }

  /** Whether there is time left for so many steps, which it takes. */
  spend(steps: number): boolean {
    if (steps > this.#stepsLeft) return false;
    this.#stepsLeft -= steps;
    return true;
  }

  /** Begins another search, which may take so many steps. */
  allow(steps: number): void {
    this.#stepsLeft = steps;
  }

  of(test: ValueTest, field: FieldKeys): Bounds | undefined {
    if (test.type === "compare") return this.#compared(test, field);
    if (test.type === "in") return this.#listed(test, field);
    if (test.type === "exists") return { intervals: ALL, isExact: false, isPresent: true };
    if (field.isHashed) return undefined;
    if (test.type === "regex") return found(test, field);
    return test.type === "type" ? typed(test.names) : undefined;
  }

  /** The bounds of a comparison in `$expr`. They are never exact: a missing value has the key of null, and is less. */
  ofExpression(comparison: FieldComparison, field: FieldKeys): Bounds | undefined {
    if (comparison.operator === "$in") return this.#equalAny(comparison.values, field);
    const { operator, value = null } = comparison;
    return operator === "$eq"
      ? this.#equalAny([value], field)
      : this.#acrossTypes(operator, value, field);
  }

  #equalAny(values: readonly DocumentValue[], field: FieldKeys): Bounds | undefined {
    const parts = new Alternatives();
    for (const value of values)
      if (!this.spend(1) || !parts.add(this.#equal(value, field))) return undefined;
    return { ...parts.bounds(union(parts.intervals))!, isExact: false };
  }

  #acrossTypes(operator: string, value: DocumentValue, field: FieldKeys): Bounds | undefined {
    // An array is greater than any number, whatever its elements are.
    if (field.hasArrays || field.isHashed) return undefined;
    const key = this.#keyOf(value, field);
    if (key === undefined) return undefined;
    const isIncluded = operator.endsWith("e") || key === NULL_KEY || key.length >= FIELDS_BYTES_MAX;
    const { from, to } = ALL[0]!;
    const intervals = operator.startsWith("$g")
      ? between(isIncluded ? key : successor(key), to)
      : between(from, isIncluded ? successor(key) : key);
    return { intervals, isExact: false, isPresent: !holds(intervals, NULL_KEY) };
  }

  /** Whether a long list gave no bounds because `prepareLists` has not seen it. */
  get lacksLists(): boolean {
    return this.#lists.some(({ isDone }) => !isDone);
  }

  /** Begins another search. */
  async prepareLists(turns: Turns): Promise<void> {
    for (const list of this.#lists) {
      if (!list.isDone) list.bounds = await this.#listInTurns(list, turns);
      list.isDone = true;
    }
    this.#stepsLeft = STEPS_MAX;
  }

  #compared({ operator, value }: ComparisonTest, field: FieldKeys): Bounds | undefined {
    if (operator === "$eq") return this.#equal(value, field);
    const type = bsonTypeOf(value);
    // MinKey and MaxKey compare with every type. An array compares with whole arrays, which have no entries.
    if (field.isHashed || type === "array" || type === "minKey" || type === "maxKey")
      return undefined;
    const key = this.#keyOf(value, field);
    if (key !== NULL_KEY && key !== NAN_KEY)
      return key === undefined ? key : beyond(operator, key, value);
    return operator.endsWith("e") ? this.#equal(value, field) : NOTHING;
  }

  #equal(value: DocumentValue, field: FieldKeys): Bounds | undefined {
    const key = this.#keyOf(value, field);
    if (key === undefined) return undefined;
    const isWhole = key.length < FIELDS_BYTES_MAX;
    const intervals = [isWhole ? point(key) : withPrefix(key)];
    if (Array.isArray(value)) return this.#equalArray(value, intervals, field);
    // An array without documents has the key of null for a path through it, and does not equal null.
    const isExact = isWhole && !field.isHashed && (value !== null || !field.hasArrays);
    return { intervals, isExact, isPresent: value !== null };
  }

  /** The array is an element of the field, or it is the field: then its first element has an entry. */
  #equalArray(
    array: readonly DocumentValue[],
    own: Intervals,
    field: FieldKeys,
  ): Bounds | undefined {
    const key = array.length === 0 ? EMPTY_ARRAY.from : this.#keyOf(array[0]!, field);
    if (key === undefined) return undefined;
    const first = key.length < FIELDS_BYTES_MAX ? point(key) : withPrefix(key);
    return { intervals: union([...own, first]), isExact: false, isPresent: true };
  }

  /** Cut where the keys of an index are. `undefined` if index and query compare the value differently. */
  #keyOf(value: DocumentValue, { collation, isHashed }: FieldKeys): string | undefined {
    if (collation?.id !== this.collation?.id && mayHoldText(value)) return undefined;
    const collated = collation === undefined ? value : collate(value, collation);
    const key = encodeValueKey(isHashed ? hashOf(collated) : collated);
    this.#stepsLeft -= VALUE_STEPS + (key.length >>> 4);
    return stringOf(key, 0, Math.min(key.length, FIELDS_BYTES_MAX));
  }

  #listed(test: InTest, field: FieldKeys): Bounds | undefined {
    const { values, expressions } = test;
    if (values.length + expressions.length > SHORT_LIST_MAX) return this.#longList(test, field);
    const parts = new Alternatives();
    for (const value of values) parts.add(this.#equal(value, field));
    for (const expression of expressions) parts.add(this.of(expression, field));
    return parts.bounds(union(parts.intervals));
  }

  #longList(test: InTest, field: FieldKeys): Bounds | undefined {
    const known = this.#lists.find((list) => list.test === test && isSame(list.field, field));
    if (known === undefined) this.#lists.push({ test, field, isDone: false, bounds: undefined });
    return known?.bounds;
  }

  async #listInTurns({ test, field }: LongList, turns: Turns): Promise<Bounds | undefined> {
    const parts = new Alternatives();
    for (const value of test.values) {
      parts.add(this.#equal(value, field));
      if (this.#stepsLeft > 0) continue;
      await turns.wait();
      this.#stepsLeft = VALUE_STEPS * SHORT_LIST_MAX;
    }
    for (const expression of test.expressions) {
      parts.add(this.of(expression, field));
      await turns.wait();
    }
    return parts.bounds(merged(await sortInTurns(parts.intervals, compareIntervals, turns)));
  }
}

interface LongList {
  readonly test: InTest;
  readonly field: FieldKeys;
  isDone: boolean;
  bounds: Bounds | undefined;
}

/** Gathers the bounds of conditions of which one has to hold. */
export class Alternatives {
  readonly intervals: Interval[] = [];
  #isBounded = true;
  #isExact = true;
  #isPresent = true;

  /** @returns Whether all so far have bounds. */
  add(bounds: Bounds | undefined): boolean {
    if (bounds === undefined) return (this.#isBounded = false);
    for (const interval of bounds.intervals) this.intervals.push(interval);
    this.#isExact &&= bounds.isExact;
    this.#isPresent &&= bounds.isPresent;
    return this.#isBounded;
  }

  /** @param intervals The union of `this.intervals`. */
  bounds(intervals: Intervals): Bounds | undefined {
    return this.#isBounded
      ? { intervals, isExact: this.#isExact, isPresent: this.#isPresent }
      : undefined;
  }
}

/** Values of the same type above or below a key. NaN is neither. */
function beyond(operator: string, key: string, value: DocumentValue): Bounds {
  const type = typeInterval(value);
  const isExact = key.length < FIELDS_BYTES_MAX;
  const isIncluded = !isExact || operator.endsWith("e");
  const least = type.from === NUMBERS.from ? successor(NAN_KEY) : type.from;
  const intervals = operator.startsWith("$g")
    ? between(isIncluded ? key : successor(key), type.to)
    : between(least, isIncluded ? successor(key) : key);
  return { intervals, isExact, isPresent: true };
}

/** An expression ignores the collation of its query, and also matches a stored expression that equals it. */
function found(test: RegexTest, { collation }: FieldKeys): Bounds | undefined {
  const prefix = collation === undefined ? regexPrefix(test) : "";
  if (prefix === "") return undefined;
  const key = encodeValueKey(prefix);
  const texts = withPrefix(stringOf(key, 0, Math.min(key.length - 1, FIELDS_BYTES_MAX)));
  return { intervals: [texts, EXPRESSIONS], isExact: false, isPresent: true };
}

function typed(names: readonly string[]): Bounds | undefined {
  const hasAllNumbers = NUMBER_TYPES.every((name) => names.includes(name));
  const parts = new Alternatives();
  for (const name of names) {
    const interval = TYPE_INTERVALS.get(name);
    const isExact = interval !== NUMBERS || hasAllNumbers;
    parts.add(interval && { intervals: [interval], isExact, isPresent: true });
  }
  return parts.bounds(union(parts.intervals));
}

function typeInterval(value: DocumentValue): Interval {
  const { from, to } = typeKeyRange(value);
  return { from: stringOf(from), to: stringOf(to), isPoint: false };
}

function mayHoldText(value: DocumentValue): boolean {
  const type = bsonTypeOf(value);
  return type === "string" || type === "array" || type === "object";
}

function isSame(left: FieldKeys, right: FieldKeys): boolean {
  const isAlike = left.isHashed === right.isHashed && left.hasArrays === right.hasArrays;
  return isAlike && left.collation?.id === right.collation?.id;
}
