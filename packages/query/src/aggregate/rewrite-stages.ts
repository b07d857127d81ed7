/**
 * Moves filters, sorts and limits towards the start of a pipeline, where they become a query that an index can serve.
 *
 * 1. A condition moves before each stage that treats documents one by one and leaves its paths alone, and before a sort.
 *    It follows a field that was only renamed. Before a `$unionWith`, it also joins the end of that stage's pipeline.
 * 2. A condition that can fail or is random stays where it is. Elsewhere it would see other documents.
 * 3. `$skip`, `$limit` and `$sample` move before the stages that make one document of each.
 * 4. A `$sort` moves only if a `$limit` follows it. Without one, all documents are read anyway, and a projection before
 *    the sort makes them smaller.
 *
 * For the same input in the same order, the results are the same. A failure may disappear with the document that caused it.
 * No stage is checked here: a malformed one keeps its place in messages, and is refused when it is compiled.
 */
import { type DocumentValue, documentOf, entriesIn, isDocument } from "@kvs/codec";
import { exactLong, isNumber } from "../expression/arithmetic.ts";
import { isArray } from "../expression/evaluation.ts";
import {
  type Condition,
  type PathMap,
  conditionsIn,
  filterOfAll,
  mapAll,
  withPaths,
} from "./match-conditions.ts";
import { type Effect, effectOf } from "./stage-effects.ts";
import { type GivenStage, JOIN_STAGE } from "./stage.ts";

/** Paths that are followed through a stage, for one list of stages: some milliseconds. Beyond that nothing more moves. */
const STEPS_MAX = 16_384;
/** Each `$unionWith` may get a stage from every later filter, and these count towards the limit of stages. */
const UNION_STAGES_MAX = 32;

/** A stage, with what is known of it. */
interface Place {
  stage: GivenStage;
  readonly effect: Effect | undefined;
  /** The filters that have moved to just before it. */
  readonly filters: GivenStage[];
}

/** The stages in an order that gives the same results with less work. It changes none of those given. */
export function rewriteStages(given: readonly GivenStage[]): GivenStage[] {
  if (given.length < 2) return [...given];
  const filtered = new FilterMoves();
  for (const stage of given) filtered.add(stage);
  const places: Place[] = [];
  for (const { stage, effect, filters } of filtered.places) {
    places.push(...filters.map(placeOf));
    addCutEarly(places, { stage, effect, filters: [] });
  }
  return places.map(({ stage }) => stage);
}

function placeOf(stage: GivenStage): Place {
  return { stage, effect: effectOf(stage), filters: [] };
}

/** Rules 1 and 2. */
class FilterMoves {
  readonly places: Place[] = [];
  #stepsLeft = STEPS_MAX;
  #unionStagesLeft = UNION_STAGES_MAX;

  add(stage: GivenStage): void {
    const { name, operand } = stage;
    if (name === "$match" && isDocument(operand)) {
      this.#move(stage, conditionsIn(operand), filterOfAll);
    } else if (name === JOIN_STAGE && typeof operand === "string") {
      this.#move(stage, [[operand, null]], ([condition]) => condition![0]);
    } else this.places.push(placeOf(stage));
  }

  /** @param operandOf Gives the operand of a stage of the same kind that tests only these conditions. */
  #move(
    stage: GivenStage,
    conditions: readonly Condition[],
    operandOf: (some: readonly Condition[]) => DocumentValue,
  ): void {
    const stageOf = (some: readonly Condition[]): GivenStage => ({
      ...stage,
      operand: operandOf(some),
    });
    const staying = new Set(conditions);
    // Each condition as it was written, and as it reads before the earliest stage that it has passed.
    let moving = new Map(conditions.map((condition) => [condition, condition]));
    let passed: Place | undefined;
    for (let at = this.places.length - 1; moving.size > 0; at--) {
      const place = this.places[at];
      if (isFilter(place)) continue;
      const [onward, stopped] = this.#pass(moving, place);
      if (stopped.length > 0) passed?.filters.push(stageOf(stopped));
      if (onward.size > 0 && place!.stage.name === "$unionWith")
        this.#addToUnion(place!, stageOf([...onward.values()]));
      for (const written of onward.keys()) staying.delete(written);
      [moving, passed] = [onward, place];
    }
    if (staying.size === conditions.length) this.places.push(placeOf(stage));
    else if (staying.size > 0) this.places.push(placeOf(stageOf([...staying])));
  }

  /** Parts conditions into those that may stand before a stage, as they read there, and the others. */
  #pass(
    moving: ReadonlyMap<Condition, Condition>,
    place: Place | undefined,
  ): [onward: Map<Condition, Condition>, stopped: Condition[]] {
    const [onward, stopped] = [new Map<Condition, Condition>(), [] as Condition[]];
    const map = place && this.#stepsLeft-- > 0 ? this.#pathsBefore(place) : undefined;
    const counted: PathMap = (path) => (this.#stepsLeft-- > 0 ? map!(path) : undefined);
    for (const [written, condition] of moving) {
      const before = map && withPaths(condition, counted);
      if (before === undefined) stopped.push(condition);
      else onward.set(written, before);
    }
    return [onward, stopped];
  }

  #pathsBefore({ stage: { name, operand }, effect }: Place): PathMap | undefined {
    if (effect !== undefined) return (path) => effect.sourceOf(path, "filter");
    const isOpenUnion =
      name === "$unionWith" && this.#unionStagesLeft > 0 && unionMembers(operand) !== undefined;
    return name === "$sort" || isOpenUnion ? (path) => path : undefined;
  }

  #addToUnion(place: Place, { name, operand }: GivenStage): void {
    const members = unionMembers(place.stage.operand)!;
    const stages = members.get("pipeline") as readonly DocumentValue[];
    members.set("pipeline", [...stages, documentOf([[name, operand]])]);
    place.stage = { ...place.stage, operand: documentOf(members) };
    this.#unionStagesLeft--;
  }
}

function isFilter(place: Place | undefined): boolean {
  return place?.stage.name === "$match" || place?.stage.name === JOIN_STAGE;
}

/** The members of `$unionWith` in its long form; `undefined` if it is malformed. */
function unionMembers(operand: DocumentValue): Map<string, DocumentValue> | undefined {
  if (typeof operand === "string") return unionMembers({ coll: operand });
  const members = new Map<string, DocumentValue>([["pipeline", []], ...entriesIn(operand)]);
  return isDocument(operand) && isArray(members.get("pipeline")) ? members : undefined;
}

/** Appends a stage, by rule 3. */
function addCutEarly(places: Place[], added: Place): void {
  const { name } = added.stage;
  let at = places.length;
  if (name === "$skip" || name === "$limit" || name === "$sample")
    while (places[at - 1]?.effect?.makes === "one") at--;
  places.splice(at, 0, added);
  if (name === "$limit") movePage(places, at);
}

/**
 * Rule 4. Moves the `$limit` at this position, with the skips and the sort just before it.
 *
 * The cuts cannot pass an `$unwind`, but the sort can: the stages after it then stop reading once they have enough.
 * If the `$unwind` drops no document, a further `$limit` of as many documents as the cuts read goes with the sort.
 */
function movePage(places: Place[], limitAt: number): void {
  let start = limitAt;
  while (places[start - 1]?.stage.name === "$skip") start--;
  let cuts = places.splice(start, limitAt + 1 - start);
  let sort = places[start - 1]?.stage.name === "$sort" ? places.splice(--start, 1) : [];
  for (; sort.length + cuts.length > 0; start--) {
    const effect = places[start - 1]?.effect;
    const sortBefore = effect && mapAll(sort, ({ stage }) => sortingBefore(stage, effect));
    if (sortBefore === undefined) break;
    sort = sortBefore;
    if (effect!.makes === "one") continue;
    places.splice(start, 0, ...cuts);
    cuts = effect!.makes === "at least one" ? limitOfAll(cuts) : [];
  }
  places.splice(start, 0, ...sort, ...cuts);
}

/** The sort that gives the same order before a stage. */
function sortingBefore(sort: GivenStage, effect: Effect): Place | undefined {
  const fields = mapAll(entriesIn(sort.operand), ([path, direction]) => {
    const source = isNumber(direction) ? effect.sourceOf(path, "sort") : undefined;
    return source === undefined ? undefined : ([source, direction] as const);
  });
  if (fields === undefined || fields.length === 0 || new Map(fields).size < fields.length)
    return undefined;
  // A sort by several fields fails on parallel arrays, perhaps only in a document that the stage drops.
  if (effect.makes === "any number" && fields.length > 1) return undefined;
  return placeOf({ ...sort, operand: documentOf(fields) });
}

/** A `$limit` of as many documents as these skips and their limit read; nothing if one of them is malformed. */
function limitOfAll(cuts: readonly Place[]): Place[] {
  const counts = cuts.map(({ stage }) => Number(exactLong(stage.operand)));
  const total = counts.reduce((sum, count) => sum + count, 0);
  const isValid = total > 0 && Number.isSafeInteger(total) && counts.every((count) => count >= 0);
  return isValid ? [placeOf({ ...cuts.at(-1)!.stage, operand: total })] : [];
}
