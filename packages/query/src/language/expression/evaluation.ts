/**
 * One evaluation of an expression, and the bound of its work.
 *
 * 1. Whatever takes longer for larger values spends steps before it does the work, and so does each round of a loop.
 * 2. Values share their parts: forty rounds of `["$$value", "$$value"]` make a value of 2^40 leaves in forty steps. So
 *    a value is weighed, which walks it as a tree, before it is compared, converted or returned.
 */
import {
  Binary,
  DOCUMENT_DEPTH_MAX,
  DOCUMENT_MAX_BYTES,
  Decimal128,
  type DocumentValue,
  RegularExpression,
  entriesOf,
  isDocument,
} from "@kvs/codec/internal";
import { type Random, type TimeZones } from "@kvs/env";
import { queryError } from "../query-error.ts";
import { isZero } from "./decimal.ts";
import { isNumber, toDouble } from "./arithmetic.ts";

/** An exact value; `undefined` is "missing". */
export type Value = DocumentValue | undefined;

/** A compiled part of an expression. */
export type Evaluator = (run: Evaluation) => Value;

/** What an expression knows beside its document. */
export interface ExpressionScope {
  /** `$$NOW`, in milliseconds since 1970. */
  readonly nowMs: number;
  /** For `$rand`, which is refused without it. */
  readonly random?: Random | undefined;
  /** For names of time zones, which are refused without it. */
  readonly timeZones?: TimeZones | undefined;
  /** The values of the variables that were named when the expression was compiled. */
  readonly variables?: ReadonlyMap<string, DocumentValue> | undefined;
}

/** Steps of one evaluation. A step is about one operator on small values; an evaluation cannot pause. */
const EXPRESSION_STEPS_MAX = 2 << 20;

/** Characters that are copied or searched in one step, and elements that are copied in one. */
const STEP_CHARACTERS = 32;
const STEP_ELEMENTS = 4;

/** An operation on decimals, which takes them apart into `bigint`s. */
export const DECIMAL_STEPS = 128;

export class Evaluation {
  /** The document. A `DocumentSink` changes it, so that several documents share one limit of work. */
  root: DocumentValue;
  /** If set, they replace `root`: one for each of the compiler's `paths`, in the same order. */
  fields: readonly { value(run: Evaluation): Value }[] | undefined = undefined;
  readonly scope: ExpressionScope;
  /** The values of the variables that the expression binds, by the numbers that the compiler gave them. */
  readonly slots: Value[] = [];
  #stepsLeft = EXPRESSION_STEPS_MAX;

  constructor(root: DocumentValue, scope: ExpressionScope) {
    this.root = root;
    this.scope = scope;
  }

  /** @throws {KvsError} `QUERY_EXPRESSION_LIMIT`. */
  spend(steps: number): void {
    this.#stepsLeft -= steps;
    if (this.#stepsLeft < 0) {
      throw beyondLimit(`takes more than ${EXPRESSION_STEPS_MAX} steps`, EXPRESSION_STEPS_MAX);
    }
  }

  /** Pays for copying so many elements. */
  spendOnElements(count: number): void {
    // A longer array of a document is a view of chunks, which is slow to read.
    this.spend(count > 1 << 20 ? count * 2 : count / STEP_ELEMENTS);
  }

  /** Pays for reading or making a text of this length, which must fit a document. */
  spendOnText(length: number): void {
    if (length > DOCUMENT_MAX_BYTES) {
      throw beyondLimit(
        `produces a string of more than ${DOCUMENT_MAX_BYTES} characters`,
        DOCUMENT_MAX_BYTES,
        10_334,
      );
    }
    this.spend(length / STEP_CHARACTERS);
  }

  /** Pays for a walk through all of the value, and returns it. */
  weigh<T extends Value>(value: T): T {
    if (typeof value === "string" || typeof value === "object") this.#walk(value, 0);
    return value;
  }

  #walk(value: Value, depth: number): void {
    if (typeof value === "string") return this.spendOnText(value.length);
    if (typeof value !== "object" || value === null) return undefined;
    const isList = isArray(value);
    if (!isList && !isDocument(value)) return this.spend(leafSteps(value));
    if (depth >= DOCUMENT_DEPTH_MAX) {
      throw beyondLimit(
        `nests a value deeper than ${DOCUMENT_DEPTH_MAX} levels`,
        DOCUMENT_DEPTH_MAX,
      );
    }
    if (isList) {
      this.spend(1 + value.length / 2);
      for (const element of value) this.#walk(element, depth + 1);
      return undefined;
    }
    for (const [name, member] of this.entries(value)) {
      this.spendOnText(name.length);
      this.#walk(member, depth + 1);
    }
    return undefined;
  }

  /** The members of a document, paid for. */
  entries(document: Value): [string, DocumentValue][] {
    const entries = entriesOf(document as Parameters<typeof entriesOf>[0]);
    // An object of many members is a hash table, which is listed ten times more slowly.
    this.spend(2 + entries.length * (entries.length > 100 ? 16 : 2));
    return entries;
  }
}

function leafSteps(value: object): number {
  if (value instanceof Uint8Array) return value.length / STEP_CHARACTERS;
  if (value instanceof Binary) return value.bytes.length / STEP_CHARACTERS;
  if (value instanceof RegularExpression) return value.pattern.length / STEP_CHARACTERS;
  return value instanceof Decimal128 ? DECIMAL_STEPS / 8 : 0;
}

function beyondLimit(what: string, max: number, mongoCode = 146): Error {
  return queryError(
    "QUERY_EXPRESSION_LIMIT",
    `an expression ${what} for one document; simplify the expression, or use shorter arrays and strings`,
    { max, mongoCode },
  );
}

/** Whether a condition holds: all values do but `false`, `null`, a missing one and zeros. */
export function isTruthy(value: Value): boolean {
  if (typeof value === "boolean") return value;
  if (value instanceof Decimal128) return !isZero(value.toParts());
  return isNumber(value) ? toDouble(value) !== 0 : !isNullish(value);
}

export function isNullish(value: Value): value is null | undefined {
  return value === null || value === undefined;
}

export function isArray(value: unknown): value is readonly DocumentValue[] {
  return Array.isArray(value);
}
