import type { IndexDefinition } from "@kvs/protocol";
import type { FilterNode } from "../../language/filter/filter-node.ts";
import type { IndexPlan, PlannedIndex } from "../../plans/index-plan.ts";
import type { PlanSearch } from "../../plans/plan-search.ts";
import type { IndexPlanner } from "../index-kind.ts";

/** Offers the one plan that an ordered index has for some conditions. The documents themselves are such an index of `_id`. */
export class OrderedPlanner implements IndexPlanner {
  readonly name: string;
  readonly key: IndexDefinition["key"];
  readonly whole: PlannedIndex;

  constructor(key: IndexDefinition["key"], whole: PlannedIndex) {
    this.name = whole.name;
    this.key = key;
    this.whole = whole;
  }

  addPlans(search: PlanSearch, conditions: readonly FilterNode[], plans: IndexPlan[]): void {
    const plan = search.usefulPlan(this.whole, conditions);
    if (plan !== undefined) plans.push(plan);
  }
}
