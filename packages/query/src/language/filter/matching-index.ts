import { type AnyDocument, type DocumentValue } from "@kvs/codec";
import { type Collation } from "../collation/collation.ts";
import { type ValueQuestion, indexOfName, readMember } from "../document-path.ts";
import { compileFilter } from "./compile-filter.ts";
import { type FilterNode, type ValueTest } from "./filter-node.ts";
import { type SlicedFilter } from "./sliced-filter.ts";
import { isArray, isObject } from "./value-kind.ts";

type FieldNode = Extract<FilterNode, { type: "field" }>;

/** The path of a condition. Only its names before `indexesEnd` may stand for positions. */
export interface ArrayPath {
  readonly names: readonly string[];
  readonly indexesEnd: number;
}

/** The first array on a path that the path does not leave by an index, and the number of names that lead to it. */
export interface FoundArray<A> {
  readonly array: A | undefined;
  readonly depth: number;
}

/** An array that a condition meets, and what the condition asks of each element. */
export interface Candidate<A> {
  readonly array: A;
  readonly question: FilterNode;
  /** What to ask in place of an element: the element if it is an `object`, any `value`, or a `list` of only the element. */
  readonly subject: keyof typeof SUBJECTS;
}

/** The result is `undefined` if the element cannot match. */
const SUBJECTS: Record<
  "object" | "value" | "list",
  (element: DocumentValue) => DocumentValue | undefined
> = {
  object: (element) => (isObject(element) ? element : undefined),
  value: (element) => element,
  list: (element) => [element],
};

/**
 * Finds the position that the positional `$` stands for, in a document that matches the filter: that of the first element
 * that satisfies a condition. `undefined` if no condition holds because of one element.
 *
 * Of several conditions the one counts that MongoDB tests last. Negations and alternatives give no position. Unlike in
 * MongoDB, a condition on the array at `arrayPath` wins over those on other arrays.
 */
export class PositionFinder {
  readonly collation: Collation | undefined;
  /** The paths of the conditions. */
  readonly paths: readonly ArrayPath[];
  /** The one that counts most comes first. */
  readonly #conditions: readonly FieldNode[];
  /** By the position of the condition and the depth of the array. */
  readonly #questions = new Map<string, FilterNode>();
  readonly #compiled = new Map<FilterNode, ValueQuestion>();

  constructor(node: FilterNode, collation: Collation | undefined) {
    this.collation = collation;
    this.#conditions = conditionsOf(node)
      .toSorted(
        (left, right) =>
          orderOf(left.test) - orderOf(right.test) ||
          Number(left.path > right.path) - Number(left.path < right.path),
      )
      .toReversed();
    this.paths = this.#conditions.map(arrayPathOf);
  }

  find(document: AnyDocument, arrayPath: string): number | undefined {
    for (const { array, question, subject } of this.#candidates(document, arrayPath)) {
      const holds =
        this.#compiled.get(question) ?? (compileFilter(question, this.collation) as ValueQuestion);
      this.#compiled.set(question, holds);
      for (let position = 0; position < array.length; position++) {
        const asked = SUBJECTS[subject](array[position]!);
        if (asked !== undefined && holds(asked)) return position;
      }
    }
    return undefined;
  }

  /** As `find`, with pauses. @param filter Has the same collation. */
  async findInTurns(
    document: AnyDocument,
    arrayPath: string,
    filter: SlicedFilter,
  ): Promise<number | undefined> {
    for (const { array, question, subject } of this.#candidates(document, arrayPath)) {
      const position = await filter.firstMatching(question, array, SUBJECTS[subject]);
      if (position !== undefined) return position;
    }
    return undefined;
  }

  #candidates(document: AnyDocument, arrayPath: string): Candidate<readonly DocumentValue[]>[] {
    return this.candidatesAmong(
      this.paths.map((path) => firstArray(document, path)),
      arrayPath,
    );
  }

  /** The arrays to search, in their order. @param arrays What each of `paths` meets in a document. */
  candidatesAmong<A>(arrays: readonly FoundArray<A>[], arrayPath: string): Candidate<A>[] {
    const [own, others]: [Candidate<A>[], Candidate<A>[]] = [[], []];
    for (const [position, { test }] of this.#conditions.entries()) {
      const { names } = this.paths[position]!;
      const { array, depth } = arrays[position]!;
      if (array === undefined || (test.type === "size" && depth === names.length)) continue;
      const rest = names.slice(depth).join(".");
      const key = `${position} ${depth}`;
      const question: FilterNode =
        this.#questions.get(key) ??
        (rest === "" ? { type: "element", test } : { type: "field", path: rest, test });
      this.#questions.set(key, question);
      const atEnd = test.type === "elemMatch" ? "list" : "value";
      const isOwn = `${arrayPath}.`.startsWith(`${names.slice(0, depth).join(".")}.`);
      (isOwn ? own : others).push({ array, question, subject: rest === "" ? atEnd : "object" });
    }
    return [...own, ...others];
  }
}

/** `$elemMatch` looks into the value at the end of its path, so its last name may be a position too. */
function arrayPathOf({ path, test }: FieldNode): ArrayPath {
  const names = path.split(".");
  return { names, indexesEnd: test.type === "elemMatch" ? names.length : names.length - 1 };
}

function firstArray(
  document: AnyDocument,
  { names, indexesEnd }: ArrayPath,
): FoundArray<readonly DocumentValue[]> {
  let value: DocumentValue | undefined = document;
  let depth = 0;
  for (; depth < names.length; depth++) {
    if (isObject(value)) value = readMember(value, names[depth]!);
    else if (isArray(value) && indexOfName(names[depth]!) >= 0 && depth < indexesEnd)
      value = value[indexOfName(names[depth]!)];
    else break;
  }
  return { array: isArray(value) ? value : undefined, depth };
}

function conditionsOf(node: FilterNode): readonly FieldNode[] {
  if (node.type === "field") return [node];
  if (node.type === "and" || (node.type === "or" && node.filters.length === 1))
    return node.filters.flatMap(conditionsOf);
  return node.type === "or" ? asList(node.filters) : [];
}

/** MongoDB makes an `$in` of equalities on one path, and that gives a position. */
function asList(alternatives: readonly FilterNode[]): readonly FieldNode[] {
  const [first] = alternatives;
  if (first?.type !== "field") return [];
  const tests = alternatives.map((each) =>
    each.type === "field" && each.path === first.path ? each.test : undefined,
  );
  const values = tests.flatMap((test) =>
    test?.type === "compare" && test.operator === "$eq" ? [test.value] : [],
  );
  const expressions = tests.filter((test) => test?.type === "regex");
  const isList = values.length + expressions.length === tests.length;
  return isList
    ? [{ type: "field", path: first.path, test: { type: "in", values, expressions } }]
    : [];
}

/** The order in which MongoDB tests conditions; within a kind it goes by their paths. */
const ORDER = "documents values size $lte $lt $eq $gt $gte regex mod exists in bits type".split(
  " ",
);

function orderOf(test: ValueTest): number {
  if (test.type === "in" && test.values.length === 1 && test.expressions.length === 0)
    return ORDER.indexOf("$eq");
  if (test.type === "elemMatch") return ORDER.indexOf(test.of);
  return ORDER.indexOf(test.type === "compare" ? test.operator : test.type);
}
