import { type ValueTest } from "../language/filter/filter-node.ts";
import { conditionsOf } from "./field-bounds.ts";
import { type IndexPlan, isIdIndex } from "./index-plan.ts";
import type { PlannedQuery } from "./plan-search.ts";
import { type FieldKeys, type ValueBounds } from "./value-bounds.ts";

/** A query for whole documents with one value at one path. */
export interface Equality {
  readonly path: string;
  readonly test: ValueTest;
}

const PLAIN_KEYS: FieldKeys = { collation: undefined, isHashed: false, hasArrays: false };

/** The condition of a query that is an equality and nothing else. */
export function equalityOf({
  filter,
  sort,
  collation,
  paths,
  groups,
}: PlannedQuery): Equality | undefined {
  if (sort.length > 0 || (collation ?? paths ?? groups) !== undefined) return undefined;
  const [node, other] = conditionsOf(filter);
  if (other !== undefined || node?.type !== "field" || node.test.type !== "compare")
    return undefined;
  return node.test.operator === "$eq" ? node : undefined;
}

/**
 * By path, the plan of an earlier equality, which spares the next one the search. It reads only matches, whatever the
 * value, so no other index can be better. There is at most one for each index.
 */
export class EqualityPlans {
  readonly #plans = new Map<string, IndexPlan>();

  /** @param plan The only one that the search found. Its index has no flags. */
  note({ path }: Equality, plan: IndexPlan): void {
    const { index } = plan;
    const isPlain = !index.isSparse && index.partial === undefined && index.collation === undefined;
    if (isPlain && plan.isExact && !isIdIndex(index)) this.#plans.set(path, plan);
  }

  /** It holds only if its index still has no flags. */
  planFor({ path, test }: Equality, values: ValueBounds): IndexPlan | undefined {
    const plan = this.#plans.get(path);
    const bounds = plan && values.of(test, PLAIN_KEYS);
    if (plan === undefined || bounds?.isExact !== true) return undefined;
    return { ...plan, bounds: plan.bounds.with(0, bounds.intervals) };
  }

  delete({ path }: Equality): void {
    this.#plans.delete(path);
  }
}
