/**
 * A filter that names claims and lookups. It is parsed once, with the names in the place of values, and bound for each caller.
 *
 * 1. Values go into the parsed filter, so no claim can become an operator or a pattern.
 * 2. A condition with a missing value is unknown, as in SQL. Neither it nor its negation holds, but another branch of an `$or`
 *    may. Null counts as missing, because it would match every document that lacks the field.
 * 3. A lookup may be known only for some candidates. A condition is then unknown for a document with any other value.
 */
import {
  type DocumentValue,
  ObjectId,
  bsonTypeOf,
  entriesIn,
  entriesOf,
  isDocument,
  toDate,
} from "@kvs/codec/internal";
import { KvsError, closestName, isKvsError, quote, withoutCode } from "@kvs/env/internal";
import { errorAt } from "../expression/operator.ts";
import { compileFilter } from "../filter/compile-filter.ts";
import type { FilterNode, ValueTest } from "../filter/filter-node.ts";
import { parseFilter } from "../filter/parse-filter.ts";
import { isArray } from "../filter/value-kind.ts";

export const CLAIM_PREFIX = "$$user.";
export const NOTHING: FilterNode = { type: "or", filters: [] };
export const EVERYTHING: FilterNode = { type: "and", filters: [] };
const NOW = "$$NOW";
/** `{ $toObjectId: "$$user.sub" }` is parsed as a variable whose name is this prefix and the claim's name. */
const AS_OBJECT_ID = "$$toObjectId:";
/** Begins the path of a condition that tests a variable in place of a field. The parser takes no path that begins with `$`. */
const TESTED = "\u0001";
const OF_WHOLE_ARRAYS: ReadonlySet<string> = new Set(["exists", "type", "size"]);
const NO_VALUES: ReadonlySet<string> = new Set(["null", "undefined", "regex", "minKey", "maxKey"]);

/** The values of one caller. */
export interface Binding {
  /** @param name With its `$$`. */
  valueFor(name: string): DocumentValue | undefined;
  /** The value of `$$NOW`, in milliseconds since 1970. */
  readonly nowMs: number;
  /** Rule 3: the candidates of each such lookup. `valueFor` gives those of them that the lookup has. */
  readonly candidates?: ReadonlyMap<string, readonly DocumentValue[]>;
  /** Whether a condition on one of the `boundedPaths` fails whatever it matches. */
  readonly refuses?: (path: string, test: ValueTest) => boolean;
}

type Condition = Extract<FilterNode, { readonly test: ValueTest }>;

export class RuleFilter {
  /** With the names of variables as texts. */
  readonly template: FilterNode;
  /** Those that it names, with their `$$`. */
  readonly variables: string[] = [];
  /** The paths of conditions that bound each element of an array. */
  readonly boundedPaths: string[] = [];
  /** The variables that convert a claim, with `AS_OBJECT_ID`. */
  readonly #conversions: string[] = [];
  /** The variables within each `$elemMatch`, by its test. */
  readonly #nested = new Map<ValueTest, readonly string[]>();
  readonly #bounding = new Set<FilterNode>();
  readonly #at: string;
  readonly #lookups: readonly string[];

  /**
   * @param at Its place in the rules, for messages.
   * @param lookups The names that it may use beside claims.
   * @throws {KvsError} `QUERY_…`.
   */
  constructor(filter: DocumentValue, at: string, lookups: readonly string[]) {
    this.#at = at;
    this.#lookups = lookups;
    this.template = parseAt(this.#parseable(filter), at);
    this.#check(this.template, true);
  }

  /**
   * The filter for one caller. It is `NOTHING` itself if no document can match.
   *
   * @param part A filter that consists of nodes of the template. Default: the whole template.
   */
  bind(binding: Binding, part: FilterNode = this.template): FilterNode {
    return this.#bind(part, binding, true);
  }

  get usesTime(): boolean {
    return this.variables.some((name) => this.#isTime(name));
  }

  /** Whether none of its variables is missing. */
  isKnown(binding: Binding): boolean {
    return [...this.variables, ...this.#conversions].every(
      (name) => usable(this.variableValue(name, binding)) !== undefined,
    );
  }

  /** @param name With its `$$`. */
  variableValue(name: string, binding: Binding): DocumentValue | undefined {
    if (this.#isTime(name)) return toDate(binding.nowMs);
    if (!name.startsWith(AS_OBJECT_ID)) return binding.valueFor(name);
    const claim = binding.valueFor(name.slice(AS_OBJECT_ID.length));
    if (!isArray(claim)) return objectIdOf(claim);
    const ids = claim.map(objectIdOf);
    return ids.every((id) => id !== undefined) ? ids : undefined;
  }

  /** The variable that a condition of the template tests, or `undefined` if it tests the document. */
  testedVariable(node: FilterNode): string | undefined {
    return node.type === "field" && node.path.startsWith(TESTED)
      ? this.variables[Number(node.path.slice(1))]
      : undefined;
  }

  /** Rules from before `$$NOW` may have a lookup of that name. */
  #isTime(name: string): boolean {
    return name === NOW && !this.#lookups.includes(NOW);
  }

  /** Notes the variables, and rewrites `{ "$$a": … }` and `{ $in: "$$a" }` into forms that the parser takes. */
  #parseable(part: DocumentValue): DocumentValue {
    if (isVariable(part)) this.#note(part);
    if (isArray(part)) return part.map((each) => this.#parseable(each));
    if (!isDocument(part)) return part;
    const [only, ...others] = entriesOf(part);
    if (only?.[0] === "$toObjectId" && others.length === 0 && isVariable(only[1]))
      return this.#noteConversion(only[1]);
    const members = entriesOf(part).map(([name, given]): [string, DocumentValue] => {
      if (name.startsWith(TESTED))
        throw this.#malformed("a path must not start with a control character");
      if (REFUSED_OPERATORS.test(name))
        throw this.#malformed(`a rule cannot use ${name}; use a comparison such as $eq or $in`);
      const key = isVariable(name) ? TESTED + this.#note(name) : name;
      const operand = this.#parseable(given);
      if (name === "$regex" && isVariable(operand))
        throw this.#malformed(
          "a rule cannot use $regex with a variable; use a constant pattern, or a comparison such as $eq or $in",
        );
      const isList = (name === "$in" || name === "$nin") && isVariable(operand);
      return [key, isList ? [operand] : operand];
    });
    return new Map(members);
  }

  /** @returns The variable that stands for the converted claim. */
  #noteConversion(claim: string): string {
    if (!claim.startsWith(CLAIM_PREFIX))
      throw this.#malformed(
        `$toObjectId requires a claim such as "$$user.sub", but got ${quote(claim)}`,
      );
    this.#note(claim);
    this.#conversions.push(AS_OBJECT_ID + claim);
    return AS_OBJECT_ID + claim;
  }

  /** @returns The place of the variable. */
  #note(name: string): number {
    const isClaim = name.startsWith(CLAIM_PREFIX) && name !== CLAIM_PREFIX;
    if (!isClaim && name !== NOW && !this.#lookups.includes(name)) {
      const known = [`${CLAIM_PREFIX}sub`, ...this.#lookups, NOW];
      const nearest = closestName(name, known);
      const advice =
        nearest === undefined
          ? `use a name such as ${known.join(" or ")}`
          : `did you mean ${nearest}?`;
      throw this.#malformed(`unknown variable ${quote(name)}; ${advice}`);
    }
    if (!this.variables.includes(name)) this.variables.push(name);
    return this.variables.indexOf(name);
  }

  /** @param isPlain Whether the node stands outside of negations and of `$elemMatch`. */
  #check(node: FilterNode, isPlain: boolean): void {
    if ("filters" in node)
      for (const each of node.filters) this.#check(each, isPlain && node.type !== "nor");
    else if (node.type === "not") this.#check(node.filter, false);
    else if (!("test" in node)) throw this.#malformed("a rule cannot use expressions or schemas");
    else if (node.test.type === "elemMatch") {
      this.#check(node.test.filter, false);
      this.#nested.set(node.test, this.#variablesIn(node.test.filter));
    } else this.#checkValues(node, isPlain);
  }

  #variablesIn(node: FilterNode): string[] {
    if ("filters" in node) return node.filters.flatMap((each) => this.#variablesIn(each));
    if (node.type === "not") return this.#variablesIn(node.filter);
    const { test } = node as Condition;
    const inner = test.type === "elemMatch" ? this.#variablesIn(test.filter) : operandsOf(test);
    return [this.testedVariable(node), ...inner].filter(isVariable);
  }

  #checkValues(node: Condition, isPlain: boolean): void {
    const { test } = node;
    const values = operandsOf(test);
    if (values.some((value) => !isVariable(value) && holdsVariable(value)))
      throw this.#malformed(
        "a variable cannot be nested in an object or array; " +
          'refer to the field by its dotted path, as in {"owner.id": "$$user.sub"}',
      );
    const variable = values.find(isVariable);
    if (test.type === "compare" && this.#lookups.includes(variable!))
      throw this.#malformed(
        `${variable} is a list, so it must be matched with {$in: ${quote(variable!)}}`,
      );
    if (isPlain) this.#notePath(node);
  }

  #notePath(node: Condition): void {
    const { test } = node;
    if (node.type !== "field" || node.path.startsWith(TESTED) || OF_WHOLE_ARRAYS.has(test.type))
      return;
    if (test.type === "compare" && test.operator !== "$eq" && isArray(test.value)) return;
    this.boundedPaths.push(node.path);
    this.#bounding.add(node);
  }

  /** @param isPositive False within a negation, where an unknown condition has to hold so that the whole fails. */
  #bind(node: FilterNode, binding: Binding, isPositive: boolean): FilterNode {
    if ("filters" in node) {
      const filters = node.filters.map((each) =>
        this.#bind(each, binding, isPositive !== (node.type === "nor")),
      );
      return node.type === "nor" ? negation(joined("or", filters)) : joined(node.type, filters);
    }
    if (node.type === "not") return negation(this.#bind(node.filter, binding, !isPositive));
    return (
      this.#bindCondition(node as Condition, binding, isPositive) ??
      (isPositive ? NOTHING : EVERYTHING)
    );
  }

  /** @returns `undefined` if it is unknown. */
  #bindCondition(node: Condition, binding: Binding, isPositive: boolean): FilterNode | undefined {
    const test = this.#bindTest(node.test, binding, isPositive);
    if (test === undefined) return undefined;
    const bound = { ...node, test };
    if (node.type === "field" && node.path.startsWith(TESTED))
      return this.#decide(bound, node.path, binding);
    const unknown = isPositive ? [] : beyondCandidates(node, binding);
    if (unknown.length > 0) return joined("or", [bound, ...unknown]);
    if (node.type !== "field") return bound;
    if (this.#bounding.has(node) && binding.refuses?.(node.path, test) === true) return NOTHING;
    return test.type === "in" && test.values.length + test.expressions.length === 0
      ? NOTHING
      : bound;
  }

  /** Decides a condition on a variable. */
  #decide(condition: FilterNode, path: string, binding: Binding): FilterNode | undefined {
    const value = usable(this.variableValue(this.testedVariable(condition)!, binding));
    if (value === undefined) return undefined;
    return compileFilter(condition)({ [path]: value }) ? EVERYTHING : NOTHING;
  }

  #bindTest(test: ValueTest, binding: Binding, isPositive: boolean): ValueTest | undefined {
    const valueFor = (name: string): DocumentValue | undefined =>
      usable(this.variableValue(name, binding));
    if (test.type === "elemMatch") {
      // The negation would otherwise hold for an empty array, even for a caller without claims.
      if (!isPositive && this.#nested.get(test)!.some((name) => valueFor(name) === undefined))
        return undefined;
      return { ...test, filter: this.#bind(test.filter, binding, isPositive) };
    }
    if (test.type === "compare" && isVariable(test.value)) {
      const value = valueFor(test.value);
      return value === undefined ? undefined : { ...test, value };
    }
    if (test.type !== "in" || !test.values.some(isVariable)) return test;
    const lists = test.values.map((each) => (isVariable(each) ? listOf(valueFor(each)) : [each]));
    if (!isPositive && lists.includes(undefined)) return undefined;
    return { ...test, values: lists.flatMap((list) => list ?? []) };
  }

  #malformed(problem: string): Error {
    return errorAt("QUERY_BAD_OPERAND", this.#at, problem);
  }
}

/** These can throw on a hidden document, or depend on the indexes of their collection. */
const REFUSED_OPERATORS = /^\$(?:expr|jsonSchema|sampleRate|text|near|geo|within)/u;

/** The value, unless rule 2 counts it as missing. */
export function usable(value: DocumentValue | undefined): DocumentValue | undefined {
  return value === undefined || NO_VALUES.has(bsonTypeOf(value)) ? undefined : value;
}

/** `and` or `or`, without the parts that are decided. The planner then sees a filter as it would be written by hand. */
export function joined(type: "and" | "or", parts: readonly FilterNode[]): FilterNode {
  const [neutral, deciding] = type === "and" ? [EVERYTHING, NOTHING] : [NOTHING, EVERYTHING];
  if (parts.includes(deciding)) return deciding;
  const filters = parts.filter((part) => part !== neutral);
  return filters.length > 1 ? { type, filters } : (filters[0] ?? neutral);
}

function negation(filter: FilterNode): FilterNode {
  if (filter === NOTHING) return EVERYTHING;
  return filter === EVERYTHING ? NOTHING : { type: "not", filter };
}

/** Rule 3. These filters match the documents for which a condition is unknown. */
function beyondCandidates(node: Condition, { candidates }: Binding): FilterNode[] {
  const lists = operandsOf(node.test)
    .filter(isVariable)
    .map((name) => candidates?.get(name))
    .filter((list) => list !== undefined);
  return lists.flatMap((list) => {
    const test: ValueTest = { type: "in", values: [null, ...list], expressions: [] };
    const outside = negation({ ...node, test });
    if (node.type !== "field") return outside;
    // An array can hold a candidate beside other values. Only the elements of the last one are tested.
    const filter = negation({ type: "element", test });
    const someOutside: FilterNode = { ...node, test: { type: "elemMatch", of: "values", filter } };
    return [outside, someOutside, ...arraysAlong(node.path).slice(0, -1)];
  });
}

/** These filters match the documents with an array at a path or at one of its parents. */
export function arraysAlong(path: string): FilterNode[] {
  const names = path.split(".");
  return names.map((_, at) => ({
    type: "field",
    path: names.slice(0, at + 1).join("."),
    test: { type: "type", names: ["array"] },
  }));
}

function operandsOf(test: ValueTest): readonly DocumentValue[] {
  if (test.type === "in") return test.values;
  return test.type === "compare" ? [test.value] : [];
}

/** Only lower-case digits count, so that two different claims never stand for the same id. */
function objectIdOf(claim: DocumentValue | undefined): DocumentValue | undefined {
  if (typeof claim === "string")
    return /^[\da-f]{24}$/u.test(claim) ? new ObjectId(claim) : undefined;
  return claim !== undefined && bsonTypeOf(claim) === "objectId" ? claim : undefined;
}

function listOf(value: DocumentValue | undefined): DocumentValue[] | undefined {
  if (value === undefined) return undefined;
  return (isArray(value) ? value : [value]).filter(
    (each) => usable(each) !== undefined && !isArray(each),
  );
}

export function isVariable(value: unknown): value is `$$${string}` {
  return typeof value === "string" && value.startsWith("$$");
}

function holdsVariable(value: DocumentValue): boolean {
  if (isArray(value)) return value.some(holdsVariable);
  return (
    isVariable(value) ||
    entriesIn(value).some(([name, member]) => name.startsWith(TESTED) || holdsVariable(member))
  );
}

function parseAt(filter: DocumentValue, at: string): FilterNode {
  try {
    return parseFilter(filter);
  } catch (error) {
    if (!isKvsError(error)) throw error;
    const message = withoutCode(error)
      .replace(/^at filter/u, () => `at ${at}`)
      .replaceAll(TESTED, "#");
    throw new KvsError(error.code, message, { outcome: "none", details: error.details });
  }
}
