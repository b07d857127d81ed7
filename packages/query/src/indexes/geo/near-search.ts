import { type AnyDocument, MemberNames, type Turns } from "@kvs/codec";
import { inTurns } from "@kvs/env/internal";
import type { PlanDescription } from "@kvs/protocol";
import { type DocumentMeta, metaNamesIn, withMeta } from "../../language/document-meta.ts";
import { type DocumentPath, parsePath } from "../../language/document-path.ts";
import { queryError } from "../../language/query-error.ts";
import { showValue } from "../../language/show-value.ts";
import type { SortSpace } from "../../language/sort/external-sorter.ts";
import type { StoredDocument } from "../../language/sort/sorted-runs.ts";
import { type AccessPath, PlannedPath } from "../../plans/access-path.ts";
import type { IndexFlags } from "../../plans/choice-cache.ts";
import type { CollectionView } from "../../plans/collection-view.ts";
import { describePlan } from "../../plans/describe-plan.ts";
import { type Hint, hintedIndex } from "../../plans/hint.ts";
import { type IndexPlan, isScan } from "../../plans/index-plan.ts";
import { ALL } from "../../plans/intervals.ts";
import { PlanSearch, type PlannedQuery } from "../../plans/plan-search.ts";
import { type Estimate, Planner, flagsOf } from "../../plans/planner.ts";
import type { IndexKind, IndexPlanner, IndexSearch } from "../index-kind.ts";
import { withIndexedMembers } from "../indexed-members.ts";
import { GeoPlanner } from "./geo-planner.ts";
import { NarrowFilterReader, narrowFilterOf, queryOfAllMatches } from "./narrow-filter.ts";
import { type NearPlan, NearReader } from "./near-reader.ts";
import { NearSortReader } from "./near-sort.ts";
import { Distances, type Nearness, type NearestLocation } from "./nearness.ts";

/** A search as `$near` or the stage `$geoNear` gives it. */
export interface NearRequest {
  readonly operator: string;
  /** It is absent for the stage. */
  readonly filter?: AnyDocument;
  /** Without one, the collection's only geo index names it. */
  readonly path: string | undefined;
  /** Is called for each run: in a join, the center may come from a variable. */
  readonly nearness: () => Nearness;
}

/** The `$near` of one query. It chooses the index and its bounds, and `NearReader` finds the documents, unless the filter is narrow. */
export class NearSearch implements IndexSearch {
  readonly kind: IndexKind;
  readonly operator: string;
  readonly filter: AnyDocument;
  readonly takesHint = true;
  /** The document that an upsert inserts has matched nothing. */
  lastMeta: DocumentMeta = { geoNearDistance: 0 };
  readonly #request: NearRequest;
  #needsLocation = false;

  constructor(kind: IndexKind, request: NearRequest) {
    this.kind = kind;
    this.operator = request.operator;
    this.filter = request.filter ?? {};
    this.#request = request;
  }

  prepareMeta(parts: unknown): void {
    this.#needsLocation ||= metaNamesIn(parts).has("geoNearPoint");
  }

  /** As in MongoDB, only the stage fails on a collection that does not exist. */
  missingIndex(): Error | undefined {
    if (this.#request.filter !== undefined) return undefined;
    return refusal("$geoNear needs a collection with a 2dsphere or 2d index; create the index", 26);
  }

  /** @throws {KvsError} `QUERY_BAD_OPERAND` unless a geo index serves the query; `QUERY_BAD_HINT`. */
  async accessPath(
    view: CollectionView,
    query: PlannedQuery,
    turns: Turns,
    hint?: Hint,
  ): Promise<AccessPath> {
    const { planners } = await view.catalog();
    const allowed = hint === undefined ? planners : hinted(hint, planners);
    const indexes = allowed.filter((planner) => planner instanceof GeoPlanner);
    const path = parsePath(this.#request.path ?? onlyGeoPath(indexes));
    const nearness = this.#request.nearness();
    const planning = { view, query, turns };
    const measuring = indexes.filter((each) => measures(each, path, nearness));
    const chosen = await bestPlanOn(measuring, path, planning);
    if (chosen === undefined) throw this.#unserved(path, nearness);
    const distances = new Distances(nearness, path);
    const unordered = chosen.isOutdated ? await pathOfMatches(chosen, planning) : undefined;
    const narrow =
      hint === undefined && unordered === undefined
        ? await narrowFilterOf(chosen.plan, nearness, planning)
        : undefined;
    const filterFirst = narrow?.afterDocuments === 0 ? narrow.path : unordered;
    const plans = filterFirst?.plans ?? [chosen.plan];
    const describe = (estimate: Estimate): PlanDescription => ({
      ...describePlan(estimate),
      ...(filterFirst && { sortsDocuments: true }),
    });
    return {
      isSorted: chosen.plan.isSorted,
      isScan: false,
      plans,
      open: (given) => {
        const nearestIn = nearestFinder(distances, path, turns, given.sortSpace);
        const deps = { ...given, distances, needsLocation: this.#needsLocation, nearestIn };
        if (unordered !== undefined) return new NearSortReader(unordered, deps, turns);
        const cells = new NearReader(chosen, deps);
        return narrow === undefined ? cells : new NarrowFilterReader(cells, narrow, deps);
      },
      describe: () => describe({ plans, rows: 0 }),
      explain: async () => ({
        plan: describe(await new Planner(view, query, turns).estimate(plans)),
        rejectedPlans: [],
        isCached: false,
      }),
    };
  }

  /** Only writes ask this, and their operator has a path. */
  async matching(
    documents: readonly StoredDocument[],
    turns: Turns,
    space: SortSpace,
  ): Promise<StoredDocument[]> {
    const path = parsePath(this.#request.path!);
    const distances = new Distances(this.#request.nearness(), path);
    const nearestIn = nearestFinder(distances, path, turns, space);
    const found: StoredDocument[] = [];
    for (const document of documents) {
      const nearest = await nearestIn(document);
      if (nearest === undefined) continue;
      this.lastMeta = nearest;
      found.push(withMeta({ ...document }, nearest));
    }
    return found;
  }

  #unserved({ text }: DocumentPath, { unit }: Nearness): Error {
    const needed =
      unit === "plane"
        ? `with a coordinate pair needs the index {${showValue(text)}: "2d"}; ` +
          "create it, or use a GeoJSON Point with a 2dsphere index"
        : `needs the index {${showValue(text)}: "2dsphere"}; create it`;
    return refusal(
      `unable to find index for $geoNear query: ${this.operator} ${needed}. ` +
        "To use a compound index, the query must also filter on its first field; " +
        "to use a partial index, it must include the index's filter",
      291,
    );
  }
}

function hinted(hint: Hint, planners: readonly IndexPlanner[]): readonly IndexPlanner[] {
  if (hint.type !== "natural") return [hintedIndex(hint, planners)];
  const message = "a search by distance must use a geospatial index; remove the $natural hint";
  throw queryError("QUERY_BAD_HINT", message, { mongoCode: 2 });
}

/** As in MongoDB, a `2d` index comes first. */
function onlyGeoPath(planners: readonly GeoPlanner[]): string {
  const flat = planners.filter(({ index }) => index.grid !== undefined);
  const [only, other] = flat.length > 0 ? flat : planners;
  if (only === undefined)
    throw refusal(
      '$geoNear requires a 2d or 2dsphere index; create one, such as {place: "2dsphere"}',
      27,
    );
  if (other !== undefined)
    throw refusal(
      'the collection has several geospatial indexes; set "key" in $geoNear to the field to use',
      27,
    );
  return only.index.fields[only.index.geoFields[0]!]!.path.text;
}

function placeOf({ index }: GeoPlanner, { text }: DocumentPath): number | undefined {
  return index.geoFields.find((field) => index.fields[field]!.path.text === text);
}

/** Whether an index has this geo field, and measures in the unit of the search. Both kinds measure in radians. */
function measures(planner: GeoPlanner, path: DocumentPath, { unit }: Nearness): boolean {
  const otherUnit = planner.index.grid === undefined ? "plane" : "meters";
  return unit !== otherUnit && placeOf(planner, path) !== undefined;
}

interface Planning {
  readonly view: CollectionView;
  readonly query: PlannedQuery;
  readonly turns: Turns;
}

interface Candidate extends NearPlan {
  /** Whether the index may have documents in the wrong cells: geo-rule.ts. */
  readonly isOutdated: boolean;
}

async function bestPlanOn(
  planners: readonly GeoPlanner[],
  path: DocumentPath,
  planning: Planning,
): Promise<Candidate | undefined> {
  let best: Candidate | undefined;
  for (const planner of planners) {
    const found = await planOn(planner, path, planning);
    if (found && (!best || isBetter(found, best))) best = found;
  }
  return best;
}

function isBetter(one: Candidate, other: Candidate): boolean {
  if (one.isOutdated !== other.isOutdated) return other.isOutdated;
  return boundedFields(one.plan) > boundedFields(other.plan);
}

/** Finds all matches of the filter. The plan on all cells is better than a scan only if another field comes before them. */
async function pathOfMatches(
  { plan, place }: NearPlan,
  { view, query, turns }: Planning,
): Promise<AccessPath> {
  const planner = new Planner(view, queryOfAllMatches(query), turns);
  const choice = await planner.choose(undefined);
  const isOnCells = place > 0 && choice.plans.some(isScan);
  return new PlannedPath(isOnCells ? { plans: [plan], isCached: false } : choice, planner, true);
}

/** The bounds that the rest of the filter gives to the other fields, or `undefined` if the index does not serve it. */
async function planOn(
  planner: GeoPlanner,
  path: DocumentPath,
  { view, query, turns }: Planning,
): Promise<Candidate | undefined> {
  const place = placeOf(planner, path)!;
  // A document has a location if it matches, so the index lacks none.
  const index = { ...planner.withAllCellsOf(place), isSparse: false };
  const flags = await readFlags(view, planner);
  const search = new PlanSearch({
    ...query,
    sort: [],
    paths: undefined,
    isDistinct: false,
    groups: undefined,
  });
  search.flags.set(index.id, flags);
  let plan = search.completePlanOn(index);
  while (search.values.lacksLists) {
    await search.values.prepareLists(turns);
    plan = search.completePlanOn(index);
  }
  if (plan === undefined || plan.bounds[0] === ALL) return undefined;
  const { grid, readsPairsFirst: isOutdated } = planner.index;
  return { plan: { ...plan, isSorted: query.sort.length === 0 }, place, flags, grid, isOutdated };
}

async function readFlags({ rows }: CollectionView, { whole }: GeoPlanner): Promise<IndexFlags> {
  const existing = [];
  for (const row of whole.flagRows) {
    const reading = rows.read(row.key);
    if ((reading instanceof Promise ? await reading : reading) !== undefined) existing.push(row);
  }
  return flagsOf(existing);
}

function boundedFields({ bounds }: IndexPlan): number {
  return bounds.filter((intervals) => intervals !== ALL).length;
}

function nearestFinder(
  distances: Distances,
  path: DocumentPath,
  turns: Turns,
  { decoding }: SortSpace,
): (document: StoredDocument) => Promise<NearestLocation | undefined> {
  let names: MemberNames | undefined;
  return async (document) =>
    withIndexedMembers(
      document,
      (names ??= new MemberNames(new Set([path.names[0]!]))),
      { turns, decoding },
      (members) => inTurns(distances.nearestIn(members), turns),
    );
}

function refusal(message: string, mongoCode: number): Error {
  return queryError("QUERY_BAD_OPERAND", message, { mongoCode });
}
