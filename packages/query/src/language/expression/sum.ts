import { Decimal128, type DocumentValue } from "@kvs/codec";
import { enlarged } from "../enlarged.ts";
import {
  type NumberValue,
  asDouble,
  checkedLong,
  intOrLong,
  isInt,
  toDecimal,
  toDouble,
} from "./arithmetic.ts";
import { addDecimals, divideDecimals, doubleToDecimal } from "./decimal.ts";

/** The cells of one sum. */
const COUNT = 0;
const TYPE = 1;
const HIGH = 2;
const LOW = 3;
/** The sum of the terms that are infinite or NaN, which would spoil the error. */
const SPECIAL = 4;
const CELLS = 5;

/** The values of `TYPE`: the widest type of the terms, apart from decimals. */
const INT = 0;
const LONG = 1;
const DOUBLE = 2;

/**
 * A sum that loses nothing of integers, and carries the rounding errors of doubles along.
 *
 * After `reserve`, it holds many such sums side by side, one for each `index`. An object for each
 * would scatter their numbers over the heap.
 *
 * Source: Knuth, "The Art of Computer Programming", volume 2, §4.2.2, the exact error of a sum of two.
 */
export class Sum {
  #cells = new Float64Array(CELLS);
  #decimals: Map<number, Decimal128> | undefined;

  /** Makes room for the sums up to this index. */
  reserve(index: number): void {
    if (index * CELLS >= this.#cells.length) this.#cells = enlarged(this.#cells, 2 * index * CELLS);
  }

  add(value: NumberValue, index = 0): void {
    if (typeof value !== "bigint" && !(value instanceof Decimal128))
      return this.addNumber(toDouble(value), typeof value !== "number", index);
    const at = index * CELLS;
    this.#cells[at + COUNT]!++;
    if (value instanceof Decimal128) {
      const decimals = (this.#decimals ??= new Map());
      decimals.set(index, addDecimals(decimals.get(index) ?? toDecimal(0), value));
      return undefined;
    }
    if (this.#cells[at + TYPE] === INT) this.#cells[at + TYPE] = LONG;
    const low = value % 0x1_0000_0000n;
    this.#addDouble(Number(low), at);
    return this.#addDouble(Number(value - low), at);
  }

  /** As `add`, for loops over columns. @param isDouble True if the value is a double although it may fit an int. */
  addNumber(value: number, isDouble: boolean, index: number): void {
    const at = index * CELLS;
    this.#cells[at + COUNT]!++;
    if (isDouble || !isInt(value)) this.#cells[at + TYPE] = DOUBLE;
    this.#addDouble(value, at);
  }

  #addDouble(term: number, at: number): void {
    const cells = this.#cells;
    if (!Number.isFinite(term)) {
      cells[at + SPECIAL]! += term;
      return;
    }
    const high = cells[at + HIGH]!;
    const low = cells[at + LOW]!;
    // The error so far joins the term first, as in MongoDB: the last digit of the sum depends on it.
    const next = term + low;
    const sum = high + next;
    const taken = sum - high;
    const left = low - (next - term);
    if (Number.isFinite(sum)) cells[at + LOW] = left + (high - (sum - taken) + (next - taken));
    cells[at + HIGH] = sum;
  }

  save(index = 0): DocumentValue[] {
    const saved: DocumentValue[] = [];
    for (let cell = 0; cell < CELLS; cell++) saved.push(this.#cells[index * CELLS + cell]!);
    saved.push(this.#decimals?.get(index) ?? null);
    return saved;
  }

  /** Adds the terms of the sum whose `save` gave this. */
  load(saved: readonly DocumentValue[], index = 0): void {
    const cells = this.#cells;
    const at = index * CELLS;
    const other = saved as readonly number[];
    for (const cell of [HIGH, LOW]) {
      if (cells[at + COUNT] === 0) cells[at + cell] = other[cell]!;
      else this.#addDouble(other[cell]!, at);
    }
    cells[at + COUNT]! += other[COUNT]!;
    cells[at + SPECIAL]! += other[SPECIAL]!;
    cells[at + TYPE] = Math.max(cells[at + TYPE]!, other[TYPE]!);
    const added = saved[CELLS] as Decimal128 | null;
    if (added === null) return;
    const own = (this.#decimals ??= new Map()).get(index);
    this.#decimals.set(index, own === undefined ? added : addDecimals(own, added));
  }

  total(index = 0): NumberValue {
    const cells = this.#cells;
    const at = index * CELLS;
    if (this.#decimals?.has(index) === true) return this.#asDecimal(index);
    if (cells[at + TYPE] === DOUBLE) return asDouble(this.#asDouble(at));
    const isOfInts = cells[at + TYPE] === INT;
    if (isOfInts && cells[at + LOW] === 0 && isInt(cells[at + HIGH])) return cells[at + HIGH]! | 0;
    const exact = checkedLong(BigInt(cells[at + HIGH]!) + BigInt(cells[at + LOW]!));
    if (exact === undefined) return this.#asDouble(at);
    return isOfInts ? intOrLong(exact) : exact;
  }

  average(index = 0): DocumentValue {
    const count = this.#cells[index * CELLS + COUNT]!;
    if (count === 0) return null;
    if (this.#decimals?.has(index) !== true) return asDouble(this.#asDouble(index * CELLS) / count);
    return divideDecimals(this.#asDecimal(index), toDecimal(count));
  }

  #asDouble(at: number): number {
    const special = this.#cells[at + SPECIAL]!;
    return special === 0 ? this.#cells[at + HIGH]! : special;
  }

  #asDecimal(index: number): Decimal128 {
    const high = doubleToDecimal(this.#asDouble(index * CELLS), 34);
    const low = doubleToDecimal(this.#cells[index * CELLS + LOW]!, 34);
    return addDecimals(this.#decimals!.get(index)!, addDecimals(high, low));
  }
}
