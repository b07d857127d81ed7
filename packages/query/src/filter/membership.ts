import { compareValues, type DocumentValue, type Turns } from "@kvs/codec";
import { type ValueQuestion } from "../document-path.ts";
import { sortInTurns } from "../sort/sort-in-turns.ts";
import { listed } from "./comparison.ts";
import { type InTest } from "./filter-node.ts";
import { CompiledRegex } from "./regular-expression.ts";

/** Values that are indexed between two looks at the clock. */
const SLICE_VALUES = 1024;

/**
 * `$in`: equality with one of many values, or a text that one of the expressions finds. null among the values also
 * means missing. Call `index` or `indexInTurns` once, before `has`.
 *
 * Cost: one look-up for null, booleans, numbers and texts; a binary search for all else.
 */
export class Membership {
  /** Filled when the list is indexed. */
  readonly expressions: CompiledRegex[] = [];
  readonly #test: InTest;
  readonly #scalars: Set<unknown> = new Set();
  #others: DocumentValue[] = [];

  constructor(test: InTest) {
    this.#test = test;
  }

  readonly has: ValueQuestion = (value) => {
    if (value === undefined) return this.#scalars.has(null);
    if (typeof value === "object" && value !== null) return isAmong(this.#others, value);
    if (this.#scalars.has(canonical(value))) return true;
    return typeof value === "string" && this.expressions.some((each) => each.test(value));
  };

  index(): void {
    this.#add(this.#test.values);
    this.#others.sort(compareValues);
    for (const expression of this.#test.expressions)
      this.expressions.push(new CompiledRegex(expression));
  }

  /** As `index`, over as many turns as it takes: 100,000 texts take 20 ms, and objects several times as long. */
  async indexInTurns(turns: Turns): Promise<void> {
    const { values, expressions } = this.#test;
    for (let from = 0; from < values.length; from += SLICE_VALUES) {
      await turns.wait();
      this.#add(values.slice(from, from + SLICE_VALUES));
    }
    this.#others = await sortInTurns(this.#others, compareValues, turns);
    for (const expression of expressions) {
      await turns.wait();
      this.expressions.push(new CompiledRegex(expression));
    }
  }

  #add(values: readonly DocumentValue[]): void {
    for (const value of values) {
      if (typeof value === "object" && value !== null) this.#others.push(listed(value));
      else this.#scalars.add(canonical(value));
    }
  }
}

/** A Set finds NaN by NaN and 0 by -0, but not 2^53 by its `bigint`. */
function canonical(value: DocumentValue): DocumentValue {
  if (typeof value !== "bigint") return value;
  const asNumber = Number(value);
  return BigInt(asNumber) === value ? asNumber : value;
}

function isAmong(sorted: readonly DocumentValue[], value: DocumentValue): boolean {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const order = compareValues(sorted[middle], value);
    if (order === 0) return true;
    if (order < 0) low = middle + 1;
    else high = middle;
  }
  return false;
}
