/**
 * The parts of a projection that do more than select: expressions, `$elemMatch`, the positional `$` and `$slice`.
 *
 * 1. They read the original document, and change what the selection has left of it.
 * 2. Selected members keep their places. Computed ones follow in the order of the projection, and so do those of
 *    `$elemMatch` in an inclusion.
 */
import {
  type AnyDocument,
  type DocumentValue,
  type Turns,
  documentOf,
  entriesOf,
} from "@kvs/codec/internal";
import { type Collation } from "../collation/collation.ts";
import { type ValueQuestion, readMember } from "../document-path.ts";
import { Evaluation, type Evaluator, type ExpressionScope } from "../expression/evaluation.ts";
import { ExpressionCompiler, readExpression } from "../expression/expression-compiler.ts";
import { TIMELESS, compileFilter } from "../filter/compile-filter.ts";
import { type FilterNode, fieldsOf } from "../filter/filter-node.ts";
import { PositionFinder } from "../filter/matching-index.ts";
import { SlicedFilter } from "../filter/sliced-filter.ts";
import { isArray, isObject } from "../filter/value-kind.ts";
import { queryError } from "../query-error.ts";
import type { Projection } from "./parse-projection.ts";

/** What a projection needs of its query. */
export interface ProjectionContext {
  /** For the positional `$`. */
  readonly filter?: FilterNode;
  readonly collation?: Collation | undefined;
  readonly scope?: ExpressionScope;
  /** Names of those that the scope has. */
  readonly variables?: readonly string[] | undefined;
}

export type FieldRule = { readonly names: readonly string[] } & (
  | { readonly type: "expression"; readonly expression: DocumentValue; readonly at: string }
  | { readonly type: "elemMatch"; readonly condition: FilterNode }
  | { readonly type: "position" }
  /** A negative `skip` counts from the end. */
  | { readonly type: "slice"; readonly skip: number; readonly count: number }
);

export type SliceRule = Extract<FieldRule, { type: "slice" }>;

type Value = DocumentValue | undefined;
/** The position of the element that each rule with a condition has found. */
type Positions = ReadonlyMap<FieldRule, number | undefined>;
/** The members that are computed within an object. */
type Additions = Map<string, Additions | ((run: Evaluation, positions: Positions) => Value)>;

export class ComputedFields {
  readonly selection: Projection;
  /** The top-level members that it reads of the original. */
  readonly reads: ReadonlySet<string> | "all";
  /** The top-level members that it changes or adds. */
  readonly writes: ReadonlySet<string>;
  /** All its rules, if each of them is a `$slice`. */
  readonly slices: readonly SliceRule[] | undefined;
  readonly #rules: readonly FieldRule[];
  readonly #additions: Additions = new Map();
  readonly #conditions = new Map<FieldRule, ValueQuestion>();
  readonly #finder: PositionFinder;
  readonly #scope: ExpressionScope;

  constructor(selection: Projection, rules: readonly FieldRule[], context: ProjectionContext) {
    const { filter = { type: "and", filters: [] }, collation, scope = TIMELESS } = context;
    this.selection = selection;
    this.slices = rules.every((rule) => rule.type === "slice") ? rules : undefined;
    this.#rules = rules;
    this.#scope = scope;
    this.#finder = new PositionFinder(filter, collation);
    this.writes = new Set(rules.map(({ names }) => names[0]!));
    const compiler = new ExpressionCompiler({ collation, variables: context.variables });
    const reads: (Iterable<string> | "all")[] = [];
    for (const rule of rules) {
      if (rule.type === "position") reads.push(fieldsOf(filter));
      if (rule.type === "expression") {
        const evaluate: Evaluator = compiler.compile(
          readExpression(rule.expression, rule.at),
          rule.at,
        );
        this.#add(rule.names, (run) => run.weigh(evaluate(run)));
      } else if (rule.type === "elemMatch") {
        reads.push(rule.names);
        this.#conditions.set(rule, compileFilter(rule.condition, collation) as ValueQuestion);
        this.#add(rule.names, (run, positions) => {
          const position = positions.get(rule);
          return position === undefined
            ? undefined
            : [elementsOf(run.root as AnyDocument, rule)[position]!];
        });
      }
    }
    reads.push(compiler.fields);
    this.reads = reads.includes("all")
      ? "all"
      : new Set(reads.flatMap((names) => [...(names as Iterable<string>)]));
  }

  /**
   * @param original Exact, with at least the members in `reads`.
   * @param selected What the selection leaves of it, or of that the members in `writes`.
   * @throws {KvsError} The errors of expressions; `QUERY_BAD_PROJECTION` if the positional `$` finds no element.
   */
  apply(original: AnyDocument, selected: AnyDocument): AnyDocument {
    const positions = new Map<FieldRule, number | undefined>();
    for (const rule of this.#rules) {
      if (rule.type === "position")
        positions.set(rule, this.#finder.find(original, rule.names.join(".")));
      if (rule.type !== "elemMatch") continue;
      const holds = this.#conditions.get(rule)!;
      const position = elementsOf(original, rule).findIndex((element) => holds([element]));
      if (position >= 0) positions.set(rule, position);
    }
    return this.#finish(original, selected, positions);
  }

  /** As `apply`, with pauses while it looks for elements. */
  async applyInTurns(
    original: AnyDocument,
    selected: AnyDocument,
    turns: Turns,
  ): Promise<AnyDocument> {
    const filter = new SlicedFilter(turns, this.#finder.collation);
    const positions = new Map<FieldRule, number | undefined>();
    for (const rule of this.#rules) {
      if (rule.type === "position") {
        positions.set(rule, await this.#finder.findInTurns(original, rule.names.join("."), filter));
      } else if (rule.type === "elemMatch") {
        positions.set(
          rule,
          await filter.firstMatching(rule.condition, elementsOf(original, rule), (element) => [
            element,
          ]),
        );
      }
    }
    return this.#finish(original, selected, positions);
  }

  #finish(original: AnyDocument, selected: AnyDocument, positions: Positions): AnyDocument {
    let result: DocumentValue = selected;
    if (this.#additions.size > 0) {
      result = withAdditions(
        result,
        this.#additions,
        new Evaluation(original, this.#scope),
        positions,
      );
    }
    for (const rule of this.#rules) {
      if (rule.type === "position")
        result = withElement(result, rule.names, positions.get(rule), rule);
      else if (rule.type === "slice") result = withSlice(result, rule.names, rule);
    }
    return result as AnyDocument;
  }

  #add(names: readonly string[], compute: (run: Evaluation, positions: Positions) => Value): void {
    let additions = this.#additions;
    for (const name of names.slice(0, -1)) {
      if (!additions.has(name)) additions.set(name, new Map());
      additions = additions.get(name) as Additions;
    }
    additions.set(names.at(-1)!, compute);
  }
}

function elementsOf(document: AnyDocument, { names }: FieldRule): readonly DocumentValue[] {
  const value = readMember(document, names[0]!);
  return isArray(value) ? value : [];
}

/** A path goes on in every element of an array; where it meets no object, it makes one. */
function withAdditions(
  value: Value,
  additions: Additions,
  run: Evaluation,
  positions: Positions,
): DocumentValue {
  if (isArray(value))
    return value.map((element) => withAdditions(element, additions, run, positions));
  const members = new Map(isObject(value) ? entriesOf(value) : []);
  run.spend(additions.size);
  for (const [name, addition] of additions) {
    const member =
      addition instanceof Map
        ? withAdditions(members.get(name), addition, run, positions)
        : addition(run, positions);
    if (member === undefined) members.delete(name);
    else members.set(name, member);
  }
  return documentOf(members);
}

/** Leaves one element of the first array on the path. */
function withElement(
  value: DocumentValue,
  names: readonly string[],
  position: number | undefined,
  rule: FieldRule,
): DocumentValue {
  if (!isArray(value))
    return withMember(value, names, (member, rest) => withElement(member, rest, position, rule));
  if (position !== undefined && position < value.length) return [value[position]!];
  const message =
    `at projection.${rule.names.join(".")}.$: the positional $ requires the filter to ` +
    "match an element of this array; add a condition on the array, or use $elemMatch";
  throw queryError("QUERY_BAD_PROJECTION", message, {
    mongoCode: position === undefined ? 51_246 : 51_247,
  });
}

/** The path goes on in the objects of an array, but not in its arrays. */
function withSlice(value: DocumentValue, names: readonly string[], rule: SliceRule): DocumentValue {
  const enter = (inner: DocumentValue): DocumentValue =>
    withMember(inner, names, (member, rest) => withSlice(member, rest, rule));
  if (!isArray(value)) return enter(value);
  if (names.length > 0) return value.map(enter);
  const from = sliceStart(rule, value.length);
  return value.slice(from, from + rule.count);
}

/** The position of the first element that a `$slice` keeps of an array of this length. It may lie beyond the end. */
export function sliceStart({ skip }: SliceRule, length: number): number {
  return skip < 0 ? Math.max(0, length + skip) : skip;
}

/** An object with the member changed that a path begins with. Any other value stays. */
function withMember(
  value: DocumentValue,
  [name, ...rest]: readonly string[],
  change: (member: DocumentValue, rest: readonly string[]) => DocumentValue,
): DocumentValue {
  if (name === undefined || !isObject(value)) return value;
  return documentOf(
    entriesOf(value).map(([each, member]) => [each, each === name ? change(member, rest) : member]),
  );
}
