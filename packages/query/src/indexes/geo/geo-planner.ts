import {
  ancestorsOf,
  coverRegion,
  coverRegionInGrid,
  isOnSphere,
  rangesOf,
} from "@kvs/geo/internal";
import type { IndexDefinition } from "@kvs/protocol";
import type { FilterNode, GeoTest } from "../../language/filter/filter-node.ts";
import { regionOf } from "../../language/filter/geo-test.ts";
import { type FieldBounds, conditionsOf } from "../../plans/field-bounds.ts";
import { type IndexPlan, type PlannedIndex, plannedIndex } from "../../plans/index-plan.ts";
import { ALL, type Intervals, union } from "../../plans/intervals.ts";
import type { PlanSearch } from "../../plans/plan-search.ts";
import type { IndexPlanner } from "../index-kind.ts";
import { ALL_CELLS, intervalOf } from "./cell-keys.ts";
import type { GeoLayout } from "./geo-index.ts";

/**
 * Offers a geo index for `$geoWithin` and `$geoIntersects`. The cells that cover the region bound the geo field, the other
 * fields get their bounds as in any index, and the filter tests the exact shapes.
 */
export class GeoPlanner implements IndexPlanner {
  readonly name: string;
  readonly key: IndexDefinition["key"];
  readonly whole: PlannedIndex;
  readonly index: GeoLayout;

  constructor(index: GeoLayout) {
    this.name = index.name;
    this.key = index.definition.key;
    this.index = index;
    const planned = plannedIndex(index);
    const fields = planned.fields.map((field, place): PlannedIndex["fields"][number] =>
      index.geoFields.includes(place)
        ? {
            ...field,
            findBounds: ({ hasArrays }, conditions) =>
              boundsOf(this.#cellsOf(this.#testOf(place, conditions), hasArrays)),
          }
        : field,
    );
    this.whole = { ...planned, fields };
  }

  /** The index lacks documents without a location, so it has a plan only for conditions that ask for one. */
  addPlans(search: PlanSearch, conditions: readonly FilterNode[], plans: IndexPlan[]): void {
    if (!this.index.geoFields.some((field) => this.#testOf(field, conditions))) return;
    const plan = search.usefulPlan(this.whole, conditions);
    if (plan !== undefined) plans.push(plan);
  }

  /** The index as `$near` plans it, which narrows the bounds of this geo field while it reads. */
  withAllCellsOf(place: number): PlannedIndex {
    const { fields } = this.whole;
    const field = { ...fields[place]!, findBounds: () => boundsOf([ALL_CELLS]) };
    return { ...this.whole, fields: fields.with(place, field) };
  }

  /** The first condition on a geo field whose region the index can cover. Cells of the sphere cover no flat region. */
  #testOf(field: number, conditions: readonly FilterNode[]): GeoTest | undefined {
    const { fields, grid } = this.index;
    return geoTestsOn(fields[field]!.path.text, conditions).find(
      (test) => grid !== undefined || isOnSphere(regionOf(test)),
    );
  }

  #cellsOf(test: GeoTest | undefined, hasFigures: boolean): Intervals {
    if (test === undefined) return ALL;
    const { grid, readsPairsFirst } = this.index;
    if (readsPairsFirst) return [ALL_CELLS]; // rule 2 of geo-rule.ts
    const region = regionOf(test);
    if (grid !== undefined) return rangesOf(coverRegionInGrid(grid, region)).map(intervalOf);
    if (!isOnSphere(region)) return ALL;
    const cells = coverRegion(region);
    const larger = hasFigures ? ancestorsOf(cells).map((first) => ({ first, last: first })) : [];
    return union([...rangesOf(cells), ...larger].map(intervalOf));
  }
}

/** Cells are not the values of documents, so they decide no condition and give no order. */
function boundsOf(intervals: Intervals): FieldBounds {
  return { intervals, isExact: false, isPresent: intervals !== ALL, hasPlaceholders: true };
}

/** The geo tests among some conditions that hold for a location at a path, also within `$elemMatch`. */
function geoTestsOn(path: string, conditions: readonly FilterNode[]): GeoTest[] {
  return conditions.flatMap((node) => {
    if (node.type !== "field") return [];
    const { test } = node;
    if (test.type === "geo") return node.path === path ? [test] : [];
    // Within `$elemMatch`, a position names other values than it does in a path.
    const isAbove = path.startsWith(`${node.path}.`) && !/\.\d/u.test(path);
    if (test.type !== "elemMatch" || test.of !== "documents" || !isAbove) return [];
    return geoTestsOn(path.slice(node.path.length + 1), conditionsOf(test.filter));
  });
}
