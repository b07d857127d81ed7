import { Decimal128, compareValues, type DocumentValue, type Turns } from "@kvs/codec/internal";
import { type Steps, awaited, finish } from "@kvs/env/internal";
import { type Collation } from "../collation/collation.ts";
import { type ValueQuestion } from "../document-path.ts";
import { sortInTurns } from "../sort/sort-in-turns.ts";
import { compareWithOperand, operandOf, unwrapped } from "./comparison.ts";
import { type InTest } from "./filter-node.ts";
import { truncated } from "./integer-tests.ts";
import { CompiledRegex } from "./regular-expression.ts";

/** Values that are indexed between two looks at the clock. */
const SLICE_VALUES = 1024;

/** A part of a compiled filter that takes long to make ready. Call `index` once or `indexInTurns`, before the filter is used. */
export interface Preparation {
  /** The regular expressions that it has compiled. */
  readonly expressions: readonly CompiledRegex[];
  index(): void;
  indexInTurns(turns: Turns): Promise<void> | undefined;
}

/**
 * `$in`: equality with one of many values, or a text that one of the expressions finds. null among the values also
 * means missing. Call `index` once or `indexInTurns`, before `has`.
 *
 * Cost: one look-up for null, booleans, numbers and texts; a binary search for all else, and for decimals.
 */
export class Membership implements Preparation {
  /** Filled when the list is indexed. */
  readonly expressions: CompiledRegex[] = [];
  readonly #test: InTest;
  readonly #scalars: Set<unknown> = new Set();
  readonly #collation: Collation | undefined;
  #others: DocumentValue[] = [];
  #hasDecimals = false;
  /** The plan of a sub-pipeline is executed again for each document. */
  #isIndexed = false;

  constructor(test: InTest, collation?: Collation) {
    this.#test = test;
    this.#collation = collation;
  }

  readonly has: ValueQuestion = (value) => {
    if (typeof value === "string") return this.#hasText(value);
    const plain = typeof value === "number" ? value : unwrapped(value ?? null);
    if (typeof plain !== "object" || plain === null) {
      return this.#scalars.has(plain) || (this.#hasDecimals && this.#isAmongOthers(plain));
    }
    if (plain instanceof Decimal128 && this.#hasEqualOf(plain)) return true;
    return this.#isAmongOthers(plain) || this.expressions.some((each) => each.equals(plain));
  };

  index(): void {
    this.#add(this.#test.values);
    this.#others.sort(compareValues);
    for (const expression of this.#test.expressions)
      this.expressions.push(new CompiledRegex(expression));
  }

  /** As `index`, over as many turns as it takes: 100,000 texts take 20 ms, and objects several times as long. */
  indexInTurns(turns: Turns): Promise<void> | undefined {
    return this.#isIndexed ? undefined : finish(this.#indexSteps(turns));
  }

  *#indexSteps(turns: Turns): Steps<undefined> {
    const { values, expressions } = this.#test;
    for (let from = 0; from < values.length; from += SLICE_VALUES) {
      yield turns.wait();
      this.#add(values.slice(from, from + SLICE_VALUES));
    }
    if (this.#others.length > 1)
      this.#others = yield* awaited(sortInTurns(this.#others, compareValues, turns));
    for (const expression of expressions) {
      yield turns.wait();
      this.expressions.push(new CompiledRegex(expression));
    }
    this.#isIndexed = true;
  }

  #add(values: readonly DocumentValue[]): void {
    for (const given of values) {
      const value = operandOf(unwrapped(given), this.#collation);
      if (typeof value === "object" && value !== null) this.#others.push(value);
      else this.#scalars.add(value);
      this.#hasDecimals ||= value instanceof Decimal128;
    }
  }

  #hasText(text: string): boolean {
    const isEqual = this.#scalars.size > 0 && this.#scalars.has(this.#collation?.key(text) ?? text);
    return isEqual || this.expressions.some((each) => each.test(text));
  }

  /** Only the nearest double, or the integer part, can equal a decimal. */
  #hasEqualOf(decimal: Decimal128): boolean {
    return [Number(decimal.toString()), truncated(decimal)?.integer].some(
      (number) =>
        number !== undefined && this.#scalars.has(number) && compareValues(number, decimal) === 0,
    );
  }

  #isAmongOthers(value: DocumentValue): boolean {
    let low = 0;
    let high = this.#others.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const order = compareWithOperand(value, this.#others[middle]!, this.#collation);
      if (order === 0) return true;
      if (order > 0) low = middle + 1;
      else high = middle;
    }
    return false;
  }
}
