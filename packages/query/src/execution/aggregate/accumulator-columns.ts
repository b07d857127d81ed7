/**
 * A column holds the state of one accumulated field for many groups, which are numbered from 0.
 * Sums and extremes keep their numbers and dates in typed arrays. Other accumulators have an object for each
 * group.
 */
import { type DocumentValue, isDate, toDate } from "@kvs/codec/internal";
import { type Collation, collate } from "../../language/collation/collation.ts";
import { enlarged } from "../../language/enlarged.ts";
import { isNumber } from "../../language/expression/arithmetic.ts";
import { type Value, isNullish } from "../../language/expression/evaluation.ts";
import { Sum } from "../../language/expression/sum.ts";
import { compareSortValues } from "../../language/sort/sort-key.ts";
import { heapBytes } from "./stage.ts";

/** `start`, `add` and `load` return by how many bytes the column's memory has grown. */
export interface Column {
  /** Appends an empty group. */
  start(group: number, id: DocumentValue): number;
  add(group: number, value: Value): number;
  /** The result may share objects with the state, so the caller encodes it before the next `add`. */
  result(group: number): DocumentValue;
  /**
   * Returns the state of a group. A group that spills to disk is saved in this way, and so are the
   * parts from which a window is put together.
   */
  save(group: number): readonly DocumentValue[];
  /** Merges a saved state into a group, as if the group had been given the inputs that led to it. */
  load(group: number, saved: readonly DocumentValue[]): number;
}

/** Adds one document to a group. Its inputs begin at `from`. @returns The growth in bytes. */
export function addInputs(
  columns: readonly Column[],
  group: number,
  inputs: readonly Value[],
  from: number,
): number {
  let bytes = 0;
  for (let at = 0; at < columns.length; at++) bytes += columns[at]!.add(group, inputs[from + at]);
  return bytes;
}

/** The memory of a group in a column of numbers, whose arrays double. It also covers a decimal. */
const NUMBERS_BYTES = 160;
/** The memory of an `Accumulator`, beside the values that it holds. */
const ACCUMULATOR_BYTES = 240;

/** `$sum`, `$avg` and `$count`. */
export class SumColumn implements Column {
  readonly sums: Sum = new Sum();
  readonly #isAverage: boolean;

  constructor(isAverage: boolean) {
    this.#isAverage = isAverage;
  }

  start(group: number): number {
    this.sums.reserve(group);
    return NUMBERS_BYTES;
  }

  add(group: number, value: Value): number {
    if (typeof value === "number") this.sums.addNumber(value, false, group);
    else if (isNumber(value)) this.sums.add(value, group);
    return 0;
  }

  result(group: number): DocumentValue {
    return this.#isAverage ? this.sums.average(group) : this.sums.total(group);
  }

  save(group: number): readonly DocumentValue[] {
    return this.sums.save(group);
  }

  load(group: number, saved: readonly DocumentValue[]): number {
    this.sums.load(saved, group);
    return 0;
  }
}

/** `$min` and `$max`. They ignore `null` and missing values, and keep the first of equal ones. */
export class ExtremeColumn implements Column {
  readonly #direction: 1 | -1;
  readonly #collation: Collation | undefined;
  /** Each group's `Extreme`, and its number or time. */
  #kinds = new Uint8Array(1);
  #numbers = new Float64Array(1);
  /** The extremes of other kinds, each followed by its collation key. */
  readonly #others: DocumentValue[] = [];

  /** @param direction 1 for the least value, and -1 for the greatest. */
  constructor(direction: 1 | -1, collation: Collation | undefined) {
    this.#direction = direction;
    this.#collation = collation;
  }

  start(group: number): number {
    if (group === this.#kinds.length) {
      this.#kinds = enlarged(this.#kinds, 2 * group);
      this.#numbers = enlarged(this.#numbers, 2 * group);
    }
    this.#others.push(null, null);
    return NUMBERS_BYTES;
  }

  add(group: number, value: Value): number {
    if (isNullish(value)) return 0;
    const kind = kindOf(value);
    if (kind === Extreme.OTHER || kind !== this.#kinds[group]) return this.#addOther(group, value);
    const number = numberOf(value);
    if (this.#direction * (this.#numbers[group]! - number) > 0) this.#numbers[group] = number;
    return 0;
  }

  #addOther(group: number, value: DocumentValue): number {
    const others = this.#others;
    const heldKey = others[2 * group + 1] ?? this.result(group);
    const key = collate(value, this.#collation);
    if (heldKey !== null && this.#direction * compareSortValues(key, heldKey) >= 0) return 0;
    const kind = kindOf(value);
    const isOther = kind === Extreme.OTHER;
    const oldBytes = heapBytes(others[2 * group]);
    this.#kinds[group] = kind;
    this.#numbers[group] = isOther ? 0 : numberOf(value);
    others[2 * group] = isOther ? value : null;
    others[2 * group + 1] = isOther ? key : null;
    return 2 * (heapBytes(others[2 * group]) - oldBytes);
  }

  result(group: number): DocumentValue {
    const kind = this.#kinds[group];
    if (kind === Extreme.OTHER) return this.#others[2 * group]!;
    return kind === Extreme.DATE ? toDate(this.#numbers[group]!) : this.#numbers[group]!;
  }

  save(group: number): readonly DocumentValue[] {
    return [this.result(group)];
  }

  load(group: number, [extreme]: readonly DocumentValue[]): number {
    return this.add(group, extreme);
  }
}

/** An empty group has the kind `OTHER`, and the extreme `null`. */
const Extreme = { OTHER: 0, NUMBER: 1, DATE: 2 } as const;

function kindOf(value: DocumentValue): number {
  if (typeof value === "number") return Number.isNaN(value) ? Extreme.OTHER : Extreme.NUMBER;
  return isDate(value) ? Extreme.DATE : Extreme.OTHER;
}

function numberOf(value: DocumentValue): number {
  return isDate(value) ? value.getTime() : (value as number);
}

/** The state of one field in one group. Its methods are those of `Column`. */
export interface Accumulator {
  add(value: Value): number;
  result(): DocumentValue;
  save(): readonly DocumentValue[];
  /** An accumulator omits `load` if calling `add` with each saved value does the same. */
  load?(saved: readonly DocumentValue[]): number | void;
}

export class ObjectColumn implements Column {
  readonly #accumulators: Accumulator[] = [];
  readonly #start: (id: DocumentValue) => Accumulator;

  /** @param start Makes an empty accumulator for the group with this `_id`. */
  constructor(start: (id: DocumentValue) => Accumulator) {
    this.#start = start;
  }

  start(group: number, id: DocumentValue): number {
    this.#accumulators[group] = this.#start(id);
    return ACCUMULATOR_BYTES;
  }

  add(group: number, value: Value): number {
    return this.#accumulators[group]!.add(value);
  }

  result(group: number): DocumentValue {
    return this.#accumulators[group]!.result();
  }

  save(group: number): readonly DocumentValue[] {
    return this.#accumulators[group]!.save();
  }

  load(group: number, saved: readonly DocumentValue[]): number {
    const accumulator = this.#accumulators[group]!;
    if (accumulator.load !== undefined) return accumulator.load(saved) ?? 0;
    let bytes = 0;
    for (const value of saved) bytes += accumulator.add(value);
    return bytes;
  }
}
