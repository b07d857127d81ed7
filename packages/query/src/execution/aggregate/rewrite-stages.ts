/**
 * Moves filters, sorts and limits towards the start of a pipeline, where they become a query that an index can serve.
 *
 * 1. A condition moves before a sort, and before each stage that treats documents one by one and leaves the condition's
 *    paths alone. If a stage only renames a field, the condition takes the old name. A condition also moves before a
 *    `$unionWith`, and a copy is appended to that stage's pipeline. A comparison with the key of a `$group` moves
 *    before the `$group`, since it keeps or drops whole groups. A condition on the unwound results of a `$lookup` moves
 *    to the end of the `$lookup`'s pipeline.
 * 2. A condition that can fail or is random stays where it is. Elsewhere it would see other documents.
 * 3. `$skip`, `$limit` and `$sample` move before stages that yield exactly one document for each input document.
 * 4. A `$sort` moves only if a `$limit` follows it. Without one, all documents are read anyway, and a projection before
 *    the sort makes them smaller.
 *
 * For the same input in the same order, the results stay the same. An error may disappear, if the document that caused
 * it is filtered out earlier. No stage is checked here. A malformed stage is refused when it is compiled, and the
 * message names its original position.
 */
import { type DocumentValue, documentOf, entriesIn, isDocument } from "@kvs/codec/internal";
import { exactLong, isNumber } from "../../language/expression/arithmetic.ts";
import { isArray } from "../../language/expression/evaluation.ts";
import {
  type Condition,
  type PathMap,
  conditionsIn,
  filterOfAll,
  mapAll,
  withPaths,
} from "./match-conditions.ts";
import { type Effect, effectOf, groupKeysOf, unwoundJoinOf } from "./stage-effects.ts";
import { type GivenStage, JOIN_STAGE } from "./stage.ts";

/**
 * The most paths that are traced through stages for one pipeline, which takes some milliseconds. After that no
 * condition moves.
 */
const STEPS_MAX = 16_384;
/**
 * The most stages that are added to sub-pipelines. Every later filter could add one to every sub-pipeline, and the
 * added stages count towards the limit of stages.
 */
const ADDED_STAGES_MAX = 32;
/** A pipeline without any of these stages has nothing to move. */
const MOVING_STAGES: ReadonlySet<string> = new Set([
  "$match",
  JOIN_STAGE,
  "$skip",
  "$limit",
  "$sample",
]);

/** A stage in the list that is being rewritten, with its effect on documents. */
interface Place {
  stage: GivenStage;
  readonly effect: Effect | undefined;
  /** The filters that have moved to just before it. */
  readonly filters: GivenStage[];
}

/** Returns the stages in an order that gives the same results with less work. The given stages are not modified. */
export function rewriteStages(given: readonly GivenStage[]): GivenStage[] {
  if (given.length < 2 || !given.some(({ name }) => MOVING_STAGES.has(name))) return [...given];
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

/** Maps each moving condition, as the user wrote it, to the form that it has at the position it has reached. */
type Moving = ReadonlyMap<Condition, Condition>;

const NONE: Moving = new Map();

/** Moves the conditions of filters towards the start, by rules 1 and 2 of the header. */
class FilterMoves {
  readonly places: Place[] = [];
  #stepsLeft = STEPS_MAX;
  #addedStagesLeft = ADDED_STAGES_MAX;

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
    let moving: Moving = new Map(conditions.map((condition) => [condition, condition]));
    let passed: Place | undefined;
    for (let at = this.places.length - 1; moving.size > 0; at--) {
      const place = this.places[at];
      if (isFilter(place)) continue;
      const onward = this.#mapped(moving, place && this.#pathsBefore(place));
      const joined = stage.name === "$match" ? this.#intoJoin(moving, at) : NONE;
      const stopped = [...moving].filter(
        ([written]) => !onward.has(written) && !joined.has(written),
      );
      if (stopped.length > 0)
        passed?.filters.push(stageOf(stopped.map(([, condition]) => condition)));
      if (place?.stage.name === "$unionWith") this.#addToPipeline(place, onward, stageOf);
      this.#addToPipeline(this.places[at - 1]!, joined, stageOf);
      for (const written of [...onward.keys(), ...joined.keys()]) staying.delete(written);
      [moving, passed] = [onward, place];
    }
    if (staying.size === conditions.length) this.places.push(placeOf(stage));
    else if (staying.size > 0) this.places.push(placeOf(stageOf([...staying])));
  }

  /** Translates the conditions by `map`, and drops each one that has a path without a counterpart. */
  #mapped(moving: Moving, map: PathMap | undefined): Moving {
    if (map === undefined || this.#stepsLeft-- <= 0) return NONE;
    const counted: PathMap = (path, reader) =>
      this.#stepsLeft-- > 0 ? map(path, reader) : undefined;
    const mapped = new Map<Condition, Condition>();
    for (const [written, condition] of moving) {
      const counterpart = withPaths(condition, counted);
      if (counterpart !== undefined) mapped.set(written, counterpart);
    }
    return mapped;
  }

  #pathsBefore({ stage, effect }: Place): PathMap | undefined {
    if (effect !== undefined) return effect.sourceOf;
    if (stage.name === "$group") return groupKeysOf(stage);
    const passesAll =
      stage.name === "$sort" || (stage.name === "$unionWith" && this.#takesStages(stage));
    return passesAll ? (path) => path : undefined;
  }

  /**
   * If the stage at `at` unwinds the results of a `$lookup`, returns the conditions on those results, translated to the
   * paths that they have within the `$lookup`'s pipeline.
   */
  #intoJoin(moving: Moving, at: number): Moving {
    const lookup = this.places[at - 1]?.stage;
    const as = lookup && unwoundJoinOf(lookup, this.places[at]!.stage);
    if (as === undefined || !this.#takesStages(lookup!)) return NONE;
    // Only conditions on fields move. A top-level operator may contain an `$expr`, and the join's `let` could shadow
    // its variables.
    const onFields = new Map([...moving].filter(([, [name]]) => !name.startsWith("$")));
    return this.#mapped(onFields, (path) =>
      path.startsWith(`${as}.`) && path[as.length + 1] !== "$"
        ? path.slice(as.length + 1)
        : undefined,
    );
  }

  #takesStages(stage: GivenStage): boolean {
    return this.#addedStagesLeft > 0 && membersWithPipeline(stage) !== undefined;
  }

  #addToPipeline(
    place: Place,
    conditions: Moving,
    stageOf: (some: readonly Condition[]) => GivenStage,
  ): void {
    if (conditions.size === 0) return;
    const { name, operand } = stageOf([...conditions.values()]);
    const members = membersWithPipeline(place.stage)!;
    const stages = members.get("pipeline") as readonly DocumentValue[];
    members.set("pipeline", [...stages, documentOf([[name, operand]])]);
    place.stage = { ...place.stage, operand: documentOf(members) };
    this.#addedStagesLeft--;
  }
}

function isFilter(place: Place | undefined): boolean {
  return place?.stage.name === "$match" || place?.stage.name === JOIN_STAGE;
}

/**
 * Returns the members of a `$unionWith` or `$lookup`, with an empty `pipeline` added if it has none. Returns
 * `undefined` if the stage is malformed in a way that adding a pipeline would hide.
 */
function membersWithPipeline({
  name,
  operand,
}: GivenStage): Map<string, DocumentValue> | undefined {
  const members = new Map(entriesIn(typeof operand === "string" ? { coll: operand } : operand));
  const mayLackPipeline =
    name === "$unionWith" ? members.has("coll") : members.has("localField") && !members.has("let");
  if (mayLackPipeline && !members.has("pipeline")) members.set("pipeline", []);
  return isArray(members.get("pipeline")) ? members : undefined;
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
 * `$skip` and `$limit`, the cuts, cannot move before an `$unwind`, but the sort can. The stages after the sort then
 * stop reading once they have enough. If the `$unwind` drops no document, the sort also takes along a new `$limit` of
 * as many documents as the cuts read.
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
