import { type PlanDescription, type SlowQuery } from "@kvs/protocol";
import { type FilterNode } from "../language/filter/filter-node.ts";
import { type SortSpec } from "../language/sort/sort-spec.ts";
import { conditionsOf } from "./field-bounds.ts";

/** When the table is full, the shape that was not seen for the longest time makes room. */
const SHAPES_MAX = 500;
/** A query that examines fewer times what it returns gains little from an index. */
const WASTE_FACTOR = 4;
const SUGGESTED_FIELDS_MAX = 8;
const PATH_CHARACTERS_MAX = 200;

const NONE = {
  count: 0,
  timeMs: 0,
  timeMsMax: 0,
  keysExamined: 0,
  documentsExamined: 0,
  documentsReturned: 0,
};

/** Sums up the slow queries of a store by their shape. It holds no values of users. */
export class SlowQueryTable {
  /** The one that was seen last comes last. */
  readonly #shapes = new Map<string, SlowQuery>();

  add(query: Omit<SlowQuery, "count" | "timeMsMax">): void {
    const key = JSON.stringify([query.database, query.collection, query.shape]);
    const before = this.#shapes.get(key) ?? NONE;
    this.#shapes.delete(key);
    if (this.#shapes.size >= SHAPES_MAX) this.#shapes.delete(this.#shapes.keys().next().value!);
    this.#shapes.set(key, {
      ...query,
      count: 1 + before.count,
      timeMs: query.timeMs + before.timeMs,
      timeMsMax: Math.max(query.timeMs, before.timeMsMax),
      keysExamined: query.keysExamined + before.keysExamined,
      documentsExamined: query.documentsExamined + before.documentsExamined,
      documentsReturned: query.documentsReturned + before.documentsReturned,
    });
  }

  /** Those with the most time first. */
  list(): SlowQuery[] {
    return [...this.#shapes.values()].toSorted((a, b) => b.timeMs - a.timeMs);
  }
}

/**
 * An index for a query that has examined much more than it returned, or has sorted. It has the fields that the filter
 * compares for equality, then those of the sort, then one with a range: the entries that match are then next to each other,
 * and in order. `undefined` if the plan has read such an index already.
 */
export function suggestIndex(
  { filter, sort }: { readonly filter: FilterNode; readonly sort: SortSpec },
  plan: PlanDescription,
  figures: Pick<SlowQuery, "keysExamined" | "documentsExamined" | "documentsReturned">,
): SlowQuery["suggestedIndex"] {
  const examined = Math.max(figures.keysExamined, figures.documentsExamined);
  const isWasteful = examined > WASTE_FACTOR * Math.max(1, figures.documentsReturned);
  if (!isWasteful && !plan.sortsDocuments) return undefined;
  const kept = [...fieldsFor(filter, sort)].slice(0, SUGGESTED_FIELDS_MAX);
  const isUsable = kept.every(
    ([path]) => path.length <= PATH_CHARACTERS_MAX && !path.includes("$"),
  );
  const isRead = plan.reads.some(({ bounds }) =>
    kept.every(([path]) => Object.hasOwn(bounds, path)),
  );
  if (kept.length === 0 || !isUsable || (isRead && !plan.sortsDocuments)) return undefined;
  return Object.fromEntries(kept);
}

function fieldsFor(filter: FilterNode, sort: SortSpec): Map<string, 1 | -1> {
  const [equal, ranged]: [string[], string[]] = [[], []];
  for (const condition of conditionsOf(filter)) {
    if (condition.type !== "field") continue;
    const { path, test } = condition;
    if (test.type === "in" || (test.type === "compare" && test.operator === "$eq"))
      equal.push(path);
    else if (test.type === "compare") ranged.push(path);
  }
  const fields = new Map<string, 1 | -1>(equal.map((path) => [path, 1]));
  for (const { path, direction } of sort)
    if (!fields.has(path.text)) fields.set(path.text, direction === -1 ? -1 : 1);
  const range = ranged.find((path) => !fields.has(path));
  if (range !== undefined) fields.set(range, 1);
  return fields;
}
