import { encodeValueKey } from "@kvs/codec";
import type { IndexDefinition } from "@kvs/protocol";
import { indexOfName } from "../../language/document-path.ts";
import type { FilterNode } from "../../language/filter/filter-node.ts";
import { comparisonOf } from "../../plans/expression-bounds.ts";
import type { FieldBounds } from "../../plans/field-bounds.ts";
import type { FlagRow, IndexPlan, PlannedField, PlannedIndex } from "../../plans/index-plan.ts";
import { ALL, point, stringOf, union } from "../../plans/intervals.ts";
import type { PlanSearch } from "../../plans/plan-search.ts";
import type { IndexPlanner } from "../index-kind.ts";
import { cutKeyFlag } from "../index-rows.ts";
import { boundsOfValue, withNestedArrays } from "./wildcard-bounds.ts";
import { selectionAt } from "./wildcard-definition.ts";
import {
  INDEXED_PATH_CHARACTERS_MAX,
  type WildcardLayout,
  pathMultikeyFlag,
  storedPath,
} from "./wildcard-rows.ts";

/** The paths of a filter that get a plan. Each costs an estimate, and a read for each of its flags. */
const PATHS_MAX = 32;
/** What a plan costs beside its conditions, in the steps of `ValueBounds`. */
const PLAN_STEPS = 32;
/** Each name of a path that may be a position in an array doubles the paths to read. */
const POSITIONS_MAX = 4;

const NULL_BOUNDS = pointsOf([encodeValueKey(null)]);

/**
 * Offers a plan for each path that the conditions bound, and one for the leading fields alone. It describes the entries of
 * each path as a sparse ordered index, so `PlanSearch` finds the bounds and the order, and `Planner` picks the cheapest.
 */
export class WildcardPlanner implements IndexPlanner {
  readonly name: string;
  readonly key: IndexDefinition["key"];
  readonly whole = undefined;
  readonly #index: WildcardLayout;
  readonly #cutFlag: FlagRow;
  /** The document entries, which are an ordered index of the ordinary fields. */
  readonly #documents: PlannedIndex;

  constructor(index: WildcardLayout) {
    this.name = index.name;
    this.key = index.definition.key;
    this.#index = index;
    this.#cutFlag = { key: cutKeyFlag(index), field: undefined };
    const value = { ...index.fields[index.pathField + 1]!, findBounds: () => NULL_BOUNDS };
    this.#documents = this.#part(index.space, NULL_BOUNDS, value, [this.#cutFlag]);
  }

  addPlans(search: PlanSearch, conditions: readonly FilterNode[], plans: IndexPlan[]): void {
    const { pathField } = this.#index;
    for (const [path, own] of this.#conditionsByPath(conditions)) {
      if (!search.values.spend(PLAN_STEPS)) break;
      const plan = this.#planAt(path, own, search, conditions);
      if (plan !== undefined) plans.push(plan);
    }
    const plan = pathField > 0 ? search.usefulPlan(this.#documents, conditions) : undefined;
    if (plan !== undefined) plans.push({ ...plan, hasRepeats: plan.bounds[pathField] === ALL });
  }

  /** The indexed paths that the conditions may bound, each with the conditions that name it. */
  #conditionsByPath(conditions: readonly FilterNode[]): Map<string, FilterNode[]> {
    const byPath = new Map<string, FilterNode[]>();
    for (const node of conditions) {
      for (const path of pathsOf(node, "")) {
        const own = byPath.get(path);
        if (own === undefined && byPath.size === PATHS_MAX) return byPath;
        if (own === undefined && this.#isIndexed(path)) byPath.set(path, [node]);
        else if (own?.at(-1) !== node) own?.push(node);
      }
    }
    return byPath;
  }

  #isIndexed(path: string): boolean {
    return (
      path.length <= INDEXED_PATH_CHARACTERS_MAX &&
      path.split(".").reduce(selectionAt, this.#index.selection).isIndexed
    );
  }

  /**
   * The plan on the entries of the values that a filter reaches by one path.
   *
   * @param own Those of the `conditions` that name the path.
   */
  #planAt(
    path: string,
    own: readonly FilterNode[],
    search: PlanSearch,
    conditions: readonly FilterNode[],
  ): IndexPlan | undefined {
    const { space, fields, pathField } = this.#index;
    const id = `${space} ${path}`;
    const names = path.split(".");
    const hasPositions = search.flags.get(id)?.hasArrays[pathField] === true;
    const stored = hasPositions ? pathsByPositions(names) : [path];
    if (stored?.every((each) => this.#isIndexed(each)) !== true) return undefined;
    let found: FieldBounds | undefined;
    const value: PlannedField = {
      path: { text: path, names },
      order: fields[pathField + 1]!.order,
      findBounds: (fieldSearch, _all, decided) => {
        found = boundsOfValue(path, own, fieldSearch, hasPositions ? [] : decided);
        return hasPositions ? found && withNestedArrays(found) : found;
      },
    };
    const paths = pointsOf(stored.map((each) => encodeValueKey(storedPath(each))));
    const part = { ...this.#part(id, paths, value, this.#flagRows(names)), isSparse: true };
    const plan = search.usefulPlan(part, conditions);
    // Bounds on an ordinary field give a plan, too, but that one would miss the documents that lack the path.
    if (plan === undefined || found === undefined) return undefined;
    // An open first field has the whole index read, and an open path lets the entries of other paths pass for this one's.
    return plan.bounds[0] === ALL || plan.bounds[pathField] === ALL ? undefined : plan;
  }

  /**
   * The value field is multikey if an array has been at the path or on the way to it. The path field is multikey if the name
   * after such an array is a position.
   */
  #flagRows(names: readonly string[]): FlagRow[] {
    const { pathField } = this.#index;
    const rows = [this.#cutFlag];
    for (let count = 1; count <= names.length; count++) {
      const key = pathMultikeyFlag(this.#index, names.slice(0, count).join("."));
      rows.push({ key, field: pathField + 1 });
      if (isPosition(names[count])) rows.push({ key, field: pathField });
    }
    return rows;
  }

  #part(
    id: PlannedIndex["id"],
    paths: FieldBounds,
    value: PlannedField,
    flagRows: readonly FlagRow[],
  ): PlannedIndex {
    const { name, space, partial, collation, pathField } = this.#index;
    const path: PlannedField = { ...this.#index.fields[pathField]!, findBounds: () => paths };
    const fields = this.#index.fields.toSpliced(pathField, 2, path, value);
    return {
      id,
      name,
      space,
      partial,
      collation,
      fields,
      flagRows,
      isUnique: false,
      isSparse: false,
    };
  }
}

function pointsOf(keys: readonly Uint8Array[]): FieldBounds {
  const intervals = union(keys.map((key) => point(stringOf(key))));
  return { intervals, isExact: false, isPresent: false };
}

/**
 * The paths that a condition may bound.
 *
 * @param above The path of the array whose elements the node is about, with a dot behind it.
 */
function* pathsOf(node: FilterNode, above: string): Iterable<string> {
  if (node.type === "field") {
    const { path, test } = node;
    yield above + path;
    if (test.type === "elemMatch" && test.of === "documents")
      yield* pathsOf(test.filter, `${above}${path}.`);
  } else if (node.type === "not") yield* pathsOf(node.filter, above);
  else if ("filters" in node) {
    // Alternatives bound a path only if each of them does, so it is among those of the first.
    for (const each of node.type === "and" ? node.filters : node.filters.slice(0, 1))
      yield* pathsOf(each, above);
  } else {
    const path = comparisonOf(node)?.path;
    if (path !== undefined) yield path;
  }
}

/**
 * The stored paths that a path with positions may reach. For `a.0.b` they are `a.0.b`, where `0` is a name; `a.b`, where it is a
 * position; and `a`, where the element at that position is an array, which has one entry and is not entered.
 *
 * @returns `undefined` if they are too many.
 */
function pathsByPositions([first, ...rest]: readonly string[]): string[] | undefined {
  if (rest.filter(isPosition).length > POSITIONS_MAX) return undefined;
  let paths = [first!];
  const arrays: string[] = [];
  for (const name of rest) {
    const shorter = isPosition(name) ? paths : [];
    arrays.push(...shorter);
    paths = [...paths.map((path) => `${path}.${name}`), ...shorter];
  }
  return [...paths, ...arrays];
}

function isPosition(name: string | undefined): boolean {
  return name !== undefined && indexOfName(name) >= 0;
}
