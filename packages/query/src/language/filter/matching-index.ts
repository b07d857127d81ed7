import { type AnyDocument, type DocumentValue } from "@kvs/codec";
import { type Collation } from "../collation/collation.ts";
import { type ValueQuestion, indexOfName, readMember } from "../document-path.ts";
import { compileFilter } from "./compile-filter.ts";
import { type FilterNode, type ValueTest } from "./filter-node.ts";
import { type SlicedFilter } from "./sliced-filter.ts";
import { isArray, isObject } from "./value-kind.ts";

/**
 * The position that the positional `$` stands for, in a document that matches the filter: that of the first element
 * that satisfies a condition. `undefined` if no condition holds because of one element.
 *
 * Of several conditions the one counts that MongoDB tests last. Negations and alternatives give no position. Unlike in
 * MongoDB, a condition on the array at `arrayPath` wins over those on other arrays.
 */
export function firstMatchingIndex(
  node: FilterNode,
  document: AnyDocument,
  arrayPath: string,
  collation?: Collation,
): number | undefined {
  let finder = FINDERS.get(node);
  if (finder === undefined || finder.collation !== collation) {
    FINDERS.set(node, (finder = new PositionFinder(node, collation)));
  }
  return finder.find(document, arrayPath);
}

/** An update asks about many documents with one filter, whose conditions are compiled once. */
const FINDERS = new WeakMap<FilterNode, PositionFinder>();

type FieldNode = Extract<FilterNode, { type: "field" }>;

/** An array that a condition meets, and what the condition asks of each element. */
interface Candidate {
  readonly array: readonly DocumentValue[];
  readonly question: FilterNode;
  /** What to ask in place of the element; `undefined` if it cannot match. */
  readonly subjectOf: (element: DocumentValue) => DocumentValue | undefined;
}

/** `firstMatchingIndex` for one filter. */
export class PositionFinder {
  readonly collation: Collation | undefined;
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
  }

  find(document: AnyDocument, arrayPath: string): number | undefined {
    for (const { array, question, subjectOf } of this.#candidates(document, arrayPath)) {
      const holds =
        this.#compiled.get(question) ?? (compileFilter(question, this.collation) as ValueQuestion);
      this.#compiled.set(question, holds);
      for (let position = 0; position < array.length; position++) {
        const subject = subjectOf(array[position]!);
        if (subject !== undefined && holds(subject)) return position;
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
    for (const { array, question, subjectOf } of this.#candidates(document, arrayPath)) {
      const position = await filter.firstMatching(question, array, subjectOf);
      if (position !== undefined) return position;
    }
    return undefined;
  }

  #candidates(document: AnyDocument, arrayPath: string): Candidate[] {
    const [own, others]: [Candidate[], Candidate[]] = [[], []];
    for (const [position, { path, test }] of this.#conditions.entries()) {
      const names = path.split(".");
      const { array, depth } = firstArray(document, names, test.type === "elemMatch");
      if (array === undefined || (test.type === "size" && depth === names.length)) continue;
      const rest = names.slice(depth).join(".");
      const key = `${position} ${depth}`;
      const question: FilterNode =
        this.#questions.get(key) ??
        (rest === "" ? { type: "element", test } : { type: "field", path: rest, test });
      this.#questions.set(key, question);
      const subjectOf: Candidate["subjectOf"] = (element) => {
        if (rest !== "") return isObject(element) ? element : undefined;
        return test.type === "elemMatch" ? [element] : element;
      };
      const isOwn = `${arrayPath}.`.startsWith(`${names.slice(0, depth).join(".")}.`);
      (isOwn ? own : others).push({ array, question, subjectOf });
    }
    return [...own, ...others];
  }
}

/**
 * The first array on a path that the path does not leave by an index, and the number of names that lead to it.
 *
 * @param entersLast Whether the condition looks into the value at the end of the path, as `$elemMatch` does.
 */
function firstArray(
  document: AnyDocument,
  names: readonly string[],
  entersLast: boolean,
): { array: readonly DocumentValue[] | undefined; depth: number } {
  let value: DocumentValue | undefined = document;
  const indexesEnd = entersLast ? names.length : names.length - 1;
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
