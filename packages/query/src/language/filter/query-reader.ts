import {
  Binary,
  DOCUMENT_DEPTH_MAX,
  type DocumentValue,
  RegularExpression,
  documentOf,
  isDate,
} from "@kvs/codec/internal";
import { WorkLimit } from "@kvs/geo";
import {
  type GivenMember,
  QUERY_BYTES_MAX,
  QUERY_VALUES_MAX,
  givenMembers,
  givenScalar,
  noDocumentValue,
} from "@kvs/protocol/internal";
import { queryError } from "../query-error.ts";
import {
  FILTER_DEPTH_MAX,
  FILTER_TESTS_MAX,
  FILTER_VALUES_MAX,
  type RegexTest,
} from "./filter-node.ts";
import { copyDate } from "./value-kind.ts";

/** Each `$expr` and `$jsonSchema` may take milliseconds to compile, and as long for each document. */
const WHOLE_TESTS_MAX = 100;

/** About the memory of a compiled filter, for each of its parts. A position of a shape is three values, and gets an edge and a box. */
const PART_BYTES = {
  test: 400,
  value: 64,
  shapeValue: 256,
  expression: 4096,
  character: 2,
} as const;

/** Validating shapes with so many values takes a few milliseconds, however their edges lie. */
const SHAPE_VALUES_AT_ONCE = 1024;

/** Is given one of `INDEX_OPERATORS` with its operand, and where it stands. */
export type IndexOperatorSink = (operator: string, operand: DocumentValue, at: string) => void;

/** Reads one query from outside: counts what it costs and copies its values. */
export class QueryReader {
  /** Names of those that `$expr` may use. */
  readonly variables: readonly string[] | undefined;
  /** Absent where a filter can have no such operator. */
  takeIndexOperator: IndexOperatorSink | undefined;
  #tests = 0;
  #wholes = 0;
  #values = 0;
  #shapeValues = 0;
  #isInShape = false;
  #shapeWorkLimit: WorkLimit | undefined;
  #bytes = 0;
  #expressions = 0;
  readonly #expressionsAtOnce: number;

  /** @param expressionsAtOnce Regular expressions after so many are a `DeferredRegex`. */
  constructor(expressionsAtOnce: number = Infinity, variables?: readonly string[]) {
    this.variables = variables;
    this.#expressionsAtOnce = expressionsAtOnce;
  }

  /** About the memory that what it has read takes once it is compiled. */
  get sizeBytes(): number {
    return (
      this.#tests * PART_BYTES.test +
      this.#values * PART_BYTES.value +
      this.#shapeValues * PART_BYTES.shapeValue +
      this.#expressions * PART_BYTES.expression +
      this.#bytes * PART_BYTES.character
    );
  }

  /** Parses a regular expression, now or when it is first used. */
  expression(parse: () => RegexTest): RegexTest {
    return this.#expressions++ < this.#expressionsAtOnce ? parse() : new DeferredRegex(parse);
  }

  /** @throws {KvsError} `QUERY_TOO_LARGE` at the condition that is one too many. */
  countTest(): void {
    this.#tests++;
    if (this.#tests > FILTER_TESTS_MAX) throw tooLarge("conditions", FILTER_TESTS_MAX);
  }

  /** As `countTest`, for `$expr` and `$jsonSchema`. */
  countWhole(): void {
    this.countTest();
    if (++this.#wholes > WHOLE_TESTS_MAX)
      throw tooLarge("$expr and $jsonSchema conditions", WHOLE_TESTS_MAX);
  }

  /** @throws {KvsError} `QUERY_TOO_DEEP`. */
  checkDepth(depth: number, at: string): void {
    if (depth > FILTER_DEPTH_MAX) throw tooDeep(at, FILTER_DEPTH_MAX);
  }

  /**
   * An exact, deep copy of a value to compare with, so that a later change by the caller has no effect.
   * Storing leaves members out that are `undefined`; here that would ask for less than was meant.
   *
   * @throws {KvsError} `QUERY_BAD_OPERAND` for what no document can hold; `QUERY_TOO_DEEP`, also
   *   for a cycle; `QUERY_TOO_LARGE`.
   */
  value(value: unknown, at: string, depth = 0): DocumentValue {
    this.countValue();
    if (depth > DOCUMENT_DEPTH_MAX) throw tooDeep(at, DOCUMENT_DEPTH_MAX);
    if (value === null || typeof value === "boolean" || typeof value === "number") return value;
    if (typeof value === "string") {
      this.#countBytes(value.length);
      return text(value, at);
    }
    if (typeof value === "bigint") return integer(value, at);
    if (typeof value === "object") return this.#compound(value, at, depth);
    throw noDocumentValue(at, value);
  }

  /** As `value`, for the operand of a geospatial operator. A country's border has more values than other operands may have. */
  shape(value: unknown, at: string): DocumentValue {
    this.#isInShape = true;
    const copy = this.value(value, at);
    this.#isInShape = false;
    return copy;
  }

  /** Whether the latest shape is to be validated when the filter's lists are indexed, as later regular expressions are. */
  get defersShapes(): boolean {
    return this.#expressionsAtOnce < Infinity && this.#shapeValues > SHAPE_VALUES_AT_ONCE;
  }

  /** Bounds the validation of all shapes in the filter together. */
  get shapeWorkLimit(): WorkLimit {
    return (this.#shapeWorkLimit ??= new WorkLimit());
  }

  /** A value of a list; its place is put together only if something is wrong with it. */
  element(value: unknown, at: string, position: number): DocumentValue {
    const isText = typeof value === "string" && value.isWellFormed();
    if (!isText && typeof value !== "number") return this.value(value, `${at}[${position}]`);
    this.countValue();
    if (isText) this.#countBytes(value.length);
    return value;
  }

  /** @throws {KvsError} `QUERY_TOO_LARGE`. */
  countValue(): void {
    if (this.#isInShape) {
      if (++this.#shapeValues > QUERY_VALUES_MAX)
        throw tooLarge("values in geo shapes", QUERY_VALUES_MAX);
    } else if (++this.#values > FILTER_VALUES_MAX) throw tooLarge("values", FILTER_VALUES_MAX);
  }

  #countBytes(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes > QUERY_BYTES_MAX) throw tooLarge("bytes of strings", QUERY_BYTES_MAX);
  }

  #compound(value: object, at: string, depth: number): DocumentValue {
    if (Array.isArray(value)) return this.#array(value, at, depth);
    if (value instanceof Uint8Array) {
      this.#countBytes(value.length);
      return new Uint8Array(value);
    }
    if (isDate(value)) {
      if (Number.isNaN(value.getTime())) throw badOperand(at, "the date is invalid");
      return copyDate(value);
    }
    const members = givenMembers(value);
    if (members !== undefined) return this.#object(members, at, depth);
    const scalar = givenScalar(value, at);
    if (scalar instanceof Binary || scalar instanceof Uint8Array) {
      this.#countBytes((scalar instanceof Binary ? scalar.bytes : scalar).length);
    }
    if (scalar instanceof RegularExpression) this.#countBytes(scalar.pattern.length);
    return scalar;
  }

  /** A border has 160,000 numbers, so the place of a number is not put together. */
  #array(given: readonly unknown[], at: string, depth: number): DocumentValue {
    const copy = [...given];
    for (let position = 0; position < copy.length; position++) {
      const element = copy[position];
      if (typeof element === "number" && depth < DOCUMENT_DEPTH_MAX) this.countValue();
      else copy[position] = this.value(element, `${at}[${position}]`, depth + 1);
    }
    return copy as DocumentValue[];
  }

  #object(members: readonly GivenMember[], at: string, depth: number): DocumentValue {
    return documentOf(
      members.map(([name, member]) => [
        text(name, at),
        this.value(member, `${at}.${name}`, depth + 1),
      ]),
    );
  }
}

/** A regular expression that is parsed when it is first read, and throws then if it is invalid. */
class DeferredRegex implements RegexTest {
  readonly type = "regex";
  readonly #parse: () => RegexTest;
  #parsed: RegexTest | undefined;

  constructor(parse: () => RegexTest) {
    this.#parse = parse;
  }

  get pattern(): string {
    return (this.#parsed ??= this.#parse()).pattern;
  }

  get options(): string {
    return (this.#parsed ??= this.#parse()).options;
  }

  get hasSoftEnd(): boolean {
    return (this.#parsed ??= this.#parse()).hasSoftEnd === true;
  }

  get written(): RegexTest["written"] {
    return (this.#parsed ??= this.#parse()).written;
  }
}

function text(value: string, at: string): string {
  if (!value.isWellFormed())
    throw badOperand(at, "a string contains invalid Unicode (a lone surrogate)");
  return value;
}

function integer(value: bigint, at: string): DocumentValue {
  if (BigInt.asIntN(64, value) !== value && BigInt.asUintN(64, value) !== value) {
    throw badOperand(at, "the bigint does not fit in 64 bits", "use a number instead");
  }
  return value;
}

/** `QUERY_BAD_OPERAND` with the place in the query, what is wrong, and what to do. */
export function badOperand(at: string, problem: string, advice?: string, mongoCode = 2): Error {
  const message = `at ${at}: ${problem}${advice === undefined ? "" : `; ${advice}`}`;
  return queryError("QUERY_BAD_OPERAND", message, { mongoCode });
}

function tooLarge(what: string, max: number): Error {
  return queryError(
    "QUERY_TOO_LARGE",
    `the filter exceeds the limit of ${max} ${what}; split it into several queries`,
    { max },
  );
}

function tooDeep(at: string, depthMax: number): Error {
  return queryError(
    "QUERY_TOO_DEEP",
    `at ${shortened(at)}: the filter is nested more than ${depthMax} levels deep, or contains a circular reference`,
    { depthMax },
  );
}

/** A hundred levels make a long place; its ends say enough. */
function shortened(at: string): string {
  return at.length <= 100 ? at : `${at.slice(0, 50)} … ${at.slice(-40)}`;
}
