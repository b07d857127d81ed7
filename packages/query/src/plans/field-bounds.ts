import { type DocumentValue, compareValues } from "@kvs/codec/internal";
import { type Collation } from "../language/collation/collation.ts";
import { type FilterNode, type ValueTest } from "../language/filter/filter-node.ts";
import { type FieldComparison, comparisonOf } from "./expression-bounds.ts";
import { ALL, complement, holds, intersection, union } from "./intervals.ts";
import { Alternatives, type Bounds, type FieldKeys, MISSING, ValueBounds } from "./value-bounds.ts";

/** A field of an index. */
export interface BoundedField extends FieldKeys {
  readonly path: string;
}

export interface FieldBounds extends Bounds {
  /** If they come from an `$elemMatch` of documents: that test, and the name within the element that they are about. */
  readonly element?: { readonly test: ValueTest; readonly name: string } | undefined;
  /**
   * Set by a kind if entries within the bounds may hold a placeholder that stands for many values. The field then gives no
   * sort, no groups and no distinct values.
   */
  readonly hasPlaceholders?: boolean;
}

/** A path with a name that may be a position in an array. */
const POSITIONAL = /\.\d+(?:\.|$)/u;

/**
 * Finds what a filter says about one field of an index.
 *
 * An array gives an entry for each element, and conditions may hold for different elements: `[1, 10]` matches
 * `{$gt: 5, $lt: 2}`. So where the field has had an array, only one condition bounds it, unless `$elemMatch` ties several
 * to one element. A negation speaks of all elements, and bounds only a field without arrays.
 */
export class FieldSearch {
  readonly #field: BoundedField;
  readonly #values: ValueBounds;

  constructor(field: BoundedField, values: ValueBounds) {
    this.#field = field;
    this.#values = values;
  }

  /** Whether the field has its multikey flag. */
  get hasArrays(): boolean {
    return this.#field.hasArrays;
  }

  /**
   * The bounds of conditions that all have to hold.
   *
   * @param decided Gets those that hold for the document of each entry within the bounds.
   */
  ofAll(conditions: readonly FilterNode[], decided: FilterNode[]): FieldBounds | undefined {
    return this.#all(conditions, "", decided);
  }

  /** @param above The path of the array whose elements the node is about, with a dot behind it. */
  #of(node: FilterNode, above: string): FieldBounds | undefined {
    if (node.type === "field") return this.#ofField(above + node.path, node.test, above !== "");
    if (node.type === "and") return this.#all(node.filters, above, []);
    if (node.type === "or") return this.#any(node.filters, above);
    if (node.type === "expr") return this.#ofExpression(comparisonOf(node));
    if (above !== "" || this.#field.hasArrays || this.#field.isHashed) return undefined;
    if (node.type === "nor") return this.#negated(this.#any(node.filters, above));
    return node.type === "not" ? this.#not(node.filter) : undefined;
  }

  #ofExpression(comparison: FieldComparison | undefined): Bounds | undefined {
    const field = this.#field;
    if (comparison?.path !== field.path) return undefined;
    // A dotted path makes a new array of what it finds in one, which no entry tells of.
    const values = comparison.operator === "$in" ? comparison.values : [comparison.value];
    const mayBeMade = field.hasArrays && field.path.includes(".") && values.some(Array.isArray);
    return mayBeMade ? undefined : this.#values.ofExpression(comparison, field);
  }

  #ofField(path: string, test: ValueTest, isWithin: boolean): FieldBounds | undefined {
    const field = this.#field;
    // An array that a position names has one entry as a whole, and none for its elements.
    if (test.type === "elemMatch")
      return POSITIONAL.test(field.path) ? undefined : this.#ofElements(path, test);
    const bounds = path === field.path ? this.#values.of(test, field) : undefined;
    // To `$elemMatch`, an array within the array is a document that lacks every name.
    // A position has no entry for the documents of its array that lack it as a name.
    const mayLackEntry = isWithin || (field.hasArrays && POSITIONAL.test(field.path));
    return mayLackEntry && bounds?.isPresent !== true ? undefined : bounds;
  }

  #ofElements(path: string, test: ValueTest & { type: "elemMatch" }): FieldBounds | undefined {
    const own = this.#field.path;
    if (test.of === "values") return path === own ? this.#ofElement(test.filter) : undefined;
    const above = `${path}.`;
    const bounds = own.startsWith(above) ? this.#of(test.filter, above) : undefined;
    if (bounds === undefined) return undefined;
    const name = own.slice(above.length).split(".", 1)[0]!;
    return { ...bounds, isExact: false, element: bounds.element ?? { test, name } };
  }

  /** These conditions are about one element, so all of them bound its entry. */
  #ofElement(filter: FilterNode): Bounds {
    let intervals = ALL;
    for (const part of conditionsOf(filter)) {
      const isKnown = part.type === "element" && this.#values.spend(intervals.length);
      const bounds = isKnown ? this.#values.of(part.test, this.#field) : undefined;
      if (bounds === undefined || !this.#values.spend(bounds.intervals.length)) continue;
      intervals = intervals === ALL ? bounds.intervals : intersection(intervals, bounds.intervals);
    }
    return { intervals, isExact: false, isPresent: true };
  }

  #all(
    nodes: readonly FilterNode[],
    above: string,
    decided: FilterNode[],
  ): FieldBounds | undefined {
    let all: FieldBounds | undefined;
    for (const node of nodes) {
      if (!this.#values.spend(1)) break;
      const next = this.#of(node, above);
      if (next === undefined) continue;
      if (all !== undefined && this.#canIntersect(all, next)) {
        const intervals = intersection(all.intervals, next.intervals);
        all = { intervals, isExact: false, isPresent: all.isPresent || next.isPresent };
      } else if (all === undefined || widthOf(next) < widthOf(all)) {
        all = next;
        decided.length = 0;
      } else continue;
      if (next.isExact) decided.push(node);
    }
    if (all === undefined) return undefined;
    const isExact = decided.length === nodes.length;
    return isExact === all.isExact ? all : { ...all, isExact };
  }

  #canIntersect(left: Bounds, right: Bounds): boolean {
    if (this.#field.hasArrays) return false;
    return this.#values.spend(left.intervals.length + right.intervals.length);
  }

  #any(nodes: readonly FilterNode[], above: string): Bounds | undefined {
    const parts = new Alternatives();
    for (const node of nodes) {
      const bounds = this.#of(node, above);
      const isKnown = bounds !== undefined && this.#values.spend(1 + bounds.intervals.length);
      if (!parts.add(isKnown ? bounds : undefined)) return undefined;
    }
    return parts.bounds(union(parts.intervals));
  }

  #not(node: FilterNode): Bounds | undefined {
    const isOwn = node.type === "field" && node.path === this.#field.path;
    return isOwn && node.test.type === "exists" ? MISSING : this.#negated(this.#of(node, ""));
  }

  #negated(bounds: Bounds | undefined): Bounds | undefined {
    if (bounds?.isExact !== true || !this.#values.spend(bounds.intervals.length)) return undefined;
    // `{a: []}` has no `a.b`, and is not null there either. A sparse index has not seen that array.
    const isPresent =
      holds(bounds.intervals, MISSING.intervals[0]!.from) && !this.#field.path.includes(".");
    return { intervals: complement(bounds.intervals), isExact: true, isPresent };
  }
}

/** A guess at how much bounds let through, to choose between two. */
function widthOf({ intervals }: Bounds): number {
  if (intervals === ALL) return Infinity;
  return intervals[0]?.isPoint === false ? 1e6 + intervals.length : intervals.length;
}

/** The conditions of a filter that all have to hold. */
export function conditionsOf(filter: FilterNode): readonly FilterNode[] {
  if (filter.type !== "and") return [filter];
  const { filters } = filter;
  return filters.some(({ type }) => type === "and") ? filters.flatMap(conditionsOf) : filters;
}

/** Decides whether a partial index has all that a query finds. "No" is always safe. */
export class Implication {
  readonly #values: ValueBounds;
  readonly #keys: FieldKeys;

  /** @param collation That of the index. */
  constructor(values: ValueBounds, collation: Collation | undefined) {
    this.#values = values;
    this.#keys = { collation, isHashed: false, hasArrays: false };
  }

  /** Whether each document that matches `query` matches `partial`. */
  holds(query: FilterNode, partial: FilterNode): boolean {
    if (!this.#values.spend(1)) return false;
    if (partial.type === "and") return partial.filters.every((each) => this.holds(query, each));
    if (query.type === "or") return query.filters.every((each) => this.holds(each, partial));
    if (query.type === "and" && query.filters.some((each) => this.holds(each, partial)))
      return true;
    if (partial.type === "or") return partial.filters.some((each) => this.holds(query, each));
    return this.isSame(query, partial) || this.#isWithin(query, partial);
  }

  /** Whether two conditions on a field say the same. */
  isSame(query: FilterNode, partial: FilterNode): boolean {
    if (query.type !== "field" || partial.type !== "field" || query.path !== partial.path)
      return false;
    if (this.#keys.collation?.id !== this.#values.collation?.id) return false;
    return compareValues(query.test as DocumentValue, partial.test as DocumentValue) === 0;
  }

  /** Both tests see the same values, so it is enough that one value that passes the first passes the second. */
  #isWithin(query: FilterNode, partial: FilterNode): boolean {
    if (query.type !== "field" || partial.type !== "field" || query.path !== partial.path)
      return false;
    const inner = this.#values.of(query.test, this.#keys);
    if (inner === undefined || !this.#values.spend(inner.intervals.length)) return false;
    if (partial.test.type === "exists") return inner.isPresent;
    const outer = new ValueBounds(this.#keys.collation).of(partial.test, this.#keys);
    if (outer?.isExact !== true) return false;
    return intersection(inner.intervals, complement(outer.intervals)).length === 0;
  }
}
