/**
 * A filter that names claims and lookups. It is parsed once, with the names in the place of values, and bound for each caller.
 *
 * 1. Values go into the parsed filter, so no claim can become an operator or a pattern.
 * 2. A condition with a missing value is unknown, as in SQL. Neither it nor its negation holds, but another branch of an `$or`
 *    may. Null counts as missing, because it would match every document that lacks the field.
 */
import { type DocumentValue, bsonTypeOf, entriesIn, entriesOf, isDocument } from "@kvs/codec";
import { KvsError, closestName, isKvsError, quote, withoutCode } from "@kvs/env";
import { errorAt } from "../expression/operator.ts";
import { compileFilter } from "../filter/compile-filter.ts";
import type { FilterNode, ValueTest } from "../filter/filter-node.ts";
import { parseFilter } from "../filter/parse-filter.ts";
import { isArray } from "../filter/value-kind.ts";

export const CLAIM_PREFIX = "$$user.";
export const NOTHING: FilterNode = { type: "or", filters: [] };
const EVERYTHING: FilterNode = { type: "and", filters: [] };
/** Begins the path of a condition that tests a variable in place of a field. The parser takes no path that begins with `$`. */
const TESTED = "\u0001";
const OF_WHOLE_ARRAYS: ReadonlySet<string> = new Set(["exists", "type", "size"]);
const NO_VALUES: ReadonlySet<string> = new Set(["null", "undefined", "regex", "minKey", "maxKey"]);

/** The values of one caller. */
export interface Binding {
  /** @param name With its `$$`. */
  valueFor(name: string): DocumentValue | undefined;
  /** Whether a condition on one of the `boundedPaths` fails whatever it matches. */
  readonly refuses?: (path: string, test: ValueTest) => boolean;
}

type Condition = Extract<FilterNode, { readonly test: ValueTest }>;

export class RuleFilter {
  /** With the names of variables as texts. */
  readonly template: FilterNode;
  /** Those that it names, with their `$$`. */
  readonly variables: string[] = [];
  /** The paths of conditions that bound each element of an array, and of those that ask whether it includes a claim. */
  readonly boundedPaths: string[] = [];
  readonly equalPaths: string[] = [];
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

  /** The filter for one caller. It is `NOTHING` itself if no document can match. */
  bind(binding: Binding): FilterNode {
    return this.#bind(this.template, binding, true);
  }

  /** Notes the variables, and rewrites `{ "$$a": … }` and `{ $in: "$$a" }` into forms that the parser takes. */
  #parseable(part: DocumentValue): DocumentValue {
    if (isVariable(part)) this.#note(part);
    if (isArray(part)) return part.map((each) => this.#parseable(each));
    if (!isDocument(part)) return part;
    const members = entriesOf(part).map(([name, operand]): [string, DocumentValue] => {
      if (name.startsWith(TESTED)) throw this.#malformed("a path begins with a control character");
      if (REFUSED_OPERATORS.test(name) || (name === "$regex" && isVariable(operand)))
        throw this.#malformed(
          `a rule cannot use ${name}${name === "$regex" ? " with a variable" : ""}; compare fields with values`,
        );
      const isList = (name === "$in" || name === "$nin") && isVariable(operand);
      return [
        isVariable(name) ? TESTED + this.#note(name) : name,
        this.#parseable(isList ? [operand] : operand),
      ];
    });
    return new Map(members);
  }

  /** @returns The place of the variable. */
  #note(name: string): number {
    const isClaim = name.startsWith(CLAIM_PREFIX) && name !== CLAIM_PREFIX;
    if (!isClaim && !this.#lookups.includes(name)) {
      const known = [`${CLAIM_PREFIX}sub`, ...this.#lookups];
      const nearest = closestName(name, known);
      const advice =
        nearest === undefined
          ? `write a name such as ${known.join(" or ")}`
          : `did you mean ${nearest}?`;
      throw this.#malformed(`${quote(name)} is not known here; ${advice}`);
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
    else if (node.test.type === "elemMatch") this.#check(node.test.filter, false);
    else this.#checkValues(node, isPlain);
  }

  #checkValues(node: Condition, isPlain: boolean): void {
    const { test } = node;
    const values = test.type === "in" ? test.values : test.type === "compare" ? [test.value] : [];
    if (values.some((value) => !isVariable(value) && holdsVariable(value)))
      throw this.#malformed(
        'a variable stands within an object or an array; name the field by its path, as in {"owner.id": "$$user.sub"}',
      );
    const variable = values.find(isVariable);
    if (test.type === "compare" && this.#lookups.includes(variable!))
      throw this.#malformed(`${variable} is a list; write {$in: ${quote(variable!)}}`);
    if (isPlain) this.#notePath(node);
  }

  #notePath(node: Condition): void {
    const { test } = node;
    if (node.type !== "field" || node.path.startsWith(TESTED) || OF_WHOLE_ARRAYS.has(test.type))
      return;
    if (test.type === "compare" && isArray(test.value)) return;
    if (test.type === "compare" && test.operator === "$eq" && isVariable(test.value)) {
      this.equalPaths.push(node.path);
      return;
    }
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
    if (node.type !== "field") return bound;
    if (node.path.startsWith(TESTED)) return this.#decide(bound, node.path, binding);
    if (this.#bounding.has(node) && binding.refuses?.(node.path, test) === true) return NOTHING;
    return test.type === "in" && test.values.length + test.expressions.length === 0
      ? NOTHING
      : bound;
  }

  /** Decides a condition on a variable. */
  #decide(condition: FilterNode, path: string, binding: Binding): FilterNode | undefined {
    const value = usable(binding.valueFor(this.variables[Number(path.slice(1))]!));
    if (value === undefined) return undefined;
    return compileFilter(condition)({ [path]: value }) ? EVERYTHING : NOTHING;
  }

  #bindTest(test: ValueTest, binding: Binding, isPositive: boolean): ValueTest | undefined {
    const valueFor = (name: string): DocumentValue | undefined => usable(binding.valueFor(name));
    if (test.type === "elemMatch")
      return { ...test, filter: this.#bind(test.filter, binding, isPositive) };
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

function listOf(value: DocumentValue | undefined): DocumentValue[] | undefined {
  if (value === undefined) return undefined;
  return (isArray(value) ? value : [value]).filter(
    (each) => usable(each) !== undefined && !isArray(each),
  );
}

function isVariable(value: unknown): value is `$$${string}` {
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
