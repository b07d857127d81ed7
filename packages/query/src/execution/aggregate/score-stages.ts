/**
 * `$score`, and the stages that join several rankings of one collection: `$rankFusion` and `$scoreFusion`.
 *
 * A fusion runs its inputs one after the other, at the pipeline's snapshot. An input only selects and orders documents.
 * So the fusion keeps just their ids, and reads a document again when it gives it out.
 *
 * Reciprocal rank fusion is from Cormack, Clarke and Büttcher, SIGIR 2009. The rules and error numbers are MongoDB's.
 */
import {
  type DocumentValue,
  documentOf,
  entriesOf,
  isDocument,
  memberOf,
} from "@kvs/codec/internal";
import { type Soon, closestName, quote } from "@kvs/env/internal";
import {
  type DocumentMeta,
  asDouble,
  metaOf,
  scoreOf,
  withMeta,
} from "../../language/document-meta.ts";
import { isNumber, toDouble } from "../../language/expression/arithmetic.ts";
import { type Value, isNullish } from "../../language/expression/evaluation.ts";
import { readExpression } from "../../language/expression/expression-compiler.ts";
import { Call, describe, errorAt } from "../../language/expression/operator.ts";
import { showValue } from "../../language/show-value.ts";
import { type SortKey, compareSortKeys, sortKeyOf } from "../../language/sort/sort-key.ts";
import { type SortSpec, withScores } from "../../language/sort/sort-spec.ts";
import type { StoredDocument } from "../../language/sort/sorted-runs.ts";
import { type DocumentSource, NO_ID_INDEX } from "../../plans/collection-view.ts";
import { idOf } from "../../rows/document-id.ts";
import { notById } from "../collection-resolver.ts";
import type { StageMemory } from "./pipeline-memory.ts";
import { keyBytes, keyOf } from "../../language/map-key.ts";
import {
  type GivenStage,
  NO_INPUT,
  Output,
  type PipelineContext,
  type Stage,
  StageCall,
  type Stages,
  type Stream,
  givenStages,
  heapBytes,
  mapped,
  visitAll,
} from "./stage.ts";
import { BY_KEY, sorted, wantedBy } from "./stream-stages.ts";

export const FUSION_STAGES: Stages = { $rankFusion: rankFusion, $scoreFusion: scoreFusion };

type Members = ReadonlyMap<string, DocumentValue>;

// $score

const NORMALIZATIONS = ["none", "sigmoid", "minMaxScaler"] as const;
type Normalization = (typeof NORMALIZATIONS)[number];

/** Brings the scores of one list to the range from 0 to 1. `minMaxScaler` must have seen them all. */
class Normalizer {
  readonly #method: Normalization;
  #min = Infinity;
  #max = -Infinity;

  constructor(method: Normalization) {
    this.#method = method;
  }

  see(raw: number): void {
    this.#min = Math.min(this.#min, raw);
    this.#max = Math.max(this.#max, raw);
  }

  apply(raw: number): number {
    if (this.#method === "none") return raw;
    if (this.#method === "sigmoid") return 1 / (1 + Math.exp(-raw));
    return this.#max === this.#min ? 0 : (raw - this.#min) / (this.#max - this.#min);
  }
}

export function scoreStage(call: StageCall): Stage {
  const members = call.members(["score"], ["normalization", "weight", "scoreDetails"]);
  const expression = members.get("score")!;
  const evaluate = call.compile(expression, "score");
  const normalization = choiceOf(call, members, "normalization", NORMALIZATIONS) ?? "none";
  const weight = numberOf(call, members.get("weight") ?? 1, "weight", 14);
  if (!(weight >= 0 && weight <= 1))
    throw call.malformed(`"weight" must be a number from 0 to 1, but got ${weight}`, 2);
  const hasDetails = wantsDetails(call, members);
  return (input) => {
    const normalizer = new Normalizer(normalization);
    const raw = withMetas(input, call, (document) =>
      call.read(document, (evaluation) => {
        const score = checkedScore(call, evaluate(evaluation));
        normalizer.see(score);
        return { score };
      }),
    );
    // `minMaxScaler` has to see every score before it yields the first. A sort by a constant key serves as the buffer:
    // it keeps the order, and spills to disk if need be.
    const isHeld = normalization === "minMaxScaler";
    const all = isHeld ? sorted(raw, call.run, { sort: [BY_KEY], keyOf: () => [0] }) : raw;
    return withMetas(all, call, (document) => {
      const rawScore = metaOf(document)!.score!;
      const score = weight * normalizer.apply(rawScore);
      if (!hasDetails) return { score };
      const scoreDetails = documentOf([
        ["value", asDouble(score)],
        ["description", "the weight times the normalized value of the expression"],
        ["rawScore", asDouble(rawScore)],
        ["normalization", normalization],
        ["weight", asDouble(weight)],
        ["expression", showValue(expression)],
        ["details", []],
      ]);
      return { score, scoreDetails };
    });
  };
}

/**
 * Adds to the `DocumentMeta` of each document. It works on copies, because the branches of a `$facet` share the
 * originals.
 */
async function* withMetas(
  input: Stream,
  { run }: StageCall,
  more: (document: StoredDocument) => Soon<DocumentMeta>,
): Stream {
  for await (const documents of input) {
    const copies: StoredDocument[] = [];
    for (const document of documents) {
      copies.push(withMeta({ ...document }, { ...metaOf(document), ...(await more(document)) }));
      await run.wait();
    }
    yield copies;
  }
}

function checkedScore(call: StageCall, value: Value): number {
  if (isNumber(value)) return toDouble(value);
  throw call.needs("a number as the score", value, 14);
}

// What both fusions have in common

/** One of the pipelines of a fusion. */
interface Input {
  readonly name: string;
  readonly weight: number;
  readonly stages: readonly GivenStage[];
  readonly within: PipelineContext;
  readonly found: Stage;
}

/** Where a document stands in one input. */
interface Place {
  /** The document's rank in `$rankFusion`, or its score in `$scoreFusion`. */
  readonly value: number;
  readonly meta: DocumentMeta | undefined;
}

/** A document that at least one input has found. `places` has `undefined` for each input that has not found it. */
interface Candidate {
  readonly id: DocumentValue;
  readonly places: (Place | undefined)[];
}

/** What one run of a fusion computes. */
interface Fusion {
  /** Is called for the documents of each input in their order. */
  valueOf(input: number, document: StoredDocument): Soon<number>;
  /** Is called when all inputs have ended. */
  combine(candidate: Candidate): Soon<Pick<DocumentMeta, "scoreDetails"> & { score: number }>;
}

/** MongoDB's error codes for an input that is empty, that holds another fusion, or that changes documents. */
interface InputCodes {
  readonly empty: number;
  readonly nested: number;
  readonly changing: number;
}

const SEARCHES: ReadonlySet<string> = new Set(["$search", "$vectorSearch"]);
const ORDERING = ["$sort", "$sample", ...SEARCHES];
const SELECTING = ["$match", "$skip", "$limit", "$score", ...ORDERING];

/**
 * Compiles the input pipelines, in the order of their names.
 *
 * @param check Throws if the stages of an input do not give the kind of ranking that the fusion needs.
 */
async function inputsOf(
  call: StageCall,
  given: { readonly pipelines: Value; readonly weights: Value; readonly codes: InputCodes },
  check: (stages: readonly GivenStage[], at: string) => void,
): Promise<Input[]> {
  const pipelines = objectOf(call, given.pipelines, "input.pipelines");
  if (pipelines.size === 0)
    throw call.malformed("input.pipelines must contain at least one pipeline", 2);
  const weights = weightsOf(call, given.weights, [...pipelines.keys()]);
  const { source } = call.within;
  const inputs: Input[] = [];
  for (const name of [...pipelines.keys()].toSorted()) {
    const at = `${call.at}.input.pipelines.${name}`;
    if (name === "" || call.outputPath(name, "a name").length > 1) {
      const problem = `invalid pipeline name ${quote(name)}: it must not be empty or contain a dot`;
      throw call.malformed(problem, name === "" ? 15_998 : 16_412);
    }
    const stages = givenStages(pipelines.get(name), at);
    if (stages.length === 0)
      throw errorAt(
        "QUERY_BAD_OPERAND",
        at,
        "the pipeline must have at least one stage",
        given.codes.empty,
      );
    const nested = stages.find((stage) => Object.hasOwn(FUSION_STAGES, stage.name));
    if (nested !== undefined) {
      const problem = "fusion stages cannot be nested; list the inner pipelines in the outer stage";
      throw errorAt("QUERY_BAD_OPERAND", nested.at, problem, given.codes.nested);
    }
    const changing = stages.find((stage) => !SELECTING.includes(stage.name));
    if (changing !== undefined) {
      const problem = `an input pipeline can contain only ${SELECTING.join(", ")}; move other stages after ${call.name}`;
      throw errorAt("QUERY_BAD_OPERAND", changing.at, problem, given.codes.changing);
    }
    check(stages, at);
    const within = call.inner();
    const { stage: found } = await within.compile(stages, within, source!.collection);
    inputs.push({ name, weight: weights.get(name) ?? 1, stages, within, found });
  }
  return inputs;
}

function weightsOf(call: StageCall, given: Value, names: readonly string[]): Map<string, number> {
  const members = objectOf(call, given ?? {}, "combination.weights");
  const weights = new Map<string, number>();
  for (const [name, member] of members) {
    if (!names.includes(name)) {
      const nearest = closestName(name.slice(0, 100), names);
      const advice = nearest === undefined ? "remove it" : `did you mean ${nearest}?`;
      const problem = `the weight ${quote(name)} does not match any input pipeline; ${advice}`;
      throw call.malformed(problem, members.size > names.length ? 9_460_301 : 9_967_500);
    }
    const weight = numberOf(call, member, `the weight of ${quote(name)}`, 13_118);
    if (!(weight >= 0))
      throw call.malformed(
        `the weight of ${quote(name)} must not be negative, but got ${weight}`,
        9_460_300,
      );
    weights.set(name, weight);
  }
  return weights;
}

/** Equal scores come in the order of their ids. */
const BY_SCORE_AND_ID: SortSpec = [{ ...BY_KEY, direction: -1 }, BY_KEY];
const keyOfScored = (scored: StoredDocument): SortKey => [metaOf(scored)!.score, idOf(scored)];

/** The approximate memory of a `Candidate` without its id, and of a `Place` without its highlights and details. */
const PLACE_BYTES = 128;

/** Reads the document of a candidate again. @throws {KvsError} `BAD_OPTION` in a time series. */
async function candidateOf(source: DocumentSource, id: DocumentValue): Promise<StoredDocument> {
  const found = await source.byId(id);
  if (found === NO_ID_INDEX) throw notById(source.collection);
  return found!;
}

function fusing(call: StageCall, inputs: readonly Input[], begin: () => Fusion): Stage {
  const { run, at } = call;
  const source = run.source(call.within.source!.collection);
  const limit = wantedBy(call.following);
  return async function* () {
    const memory = run.memory.reserve(at);
    try {
      const fusion = begin();
      const candidates = await collect(call, inputs, fusion, memory);
      const scored = mapped([candidates], run, async (candidate) => {
        const { id, places } = candidate;
        const highlighted = places.find((place) => place?.meta?.searchHighlights !== undefined);
        const searchHighlights = highlighted?.meta!.searchHighlights;
        const meta = await fusion.combine(candidate);
        const stub = await run.encode({ _id: id }, at);
        return withMeta(stub, searchHighlights ? { ...meta, searchHighlights } : meta);
      });
      const best = sorted(scored, run, { sort: BY_SCORE_AND_ID, keyOf: keyOfScored, limit });
      const output = new Output();
      for await (const stubs of best) {
        for (const stub of stubs) {
          const document = { ...(await candidateOf(source, idOf(stub))) };
          if (output.add(withMeta(document, metaOf(stub)))) yield output.take();
          await run.wait();
        }
        if (!output.isEmpty) yield output.take();
      }
    } finally {
      memory.release();
    }
  };
}

async function collect(
  call: StageCall,
  inputs: readonly Input[],
  fusion: Fusion,
  memory: StageMemory,
): Promise<Iterable<Candidate>> {
  const candidates = new Map<string | number, Candidate>();
  for (const [input, { within, found }] of inputs.entries()) {
    call.enter(within);
    await visitAll(found(NO_INPUT), call.run, async (document) => {
      const [id, meta] = [idOf(document), metaOf(document)];
      const key = keyOf(id, undefined);
      if (!candidates.has(key)) {
        memory.add(PLACE_BYTES + 2 * keyBytes(key));
        candidates.set(key, { id, places: [] });
      }
      memory.add(PLACE_BYTES + heapBytes(meta?.searchHighlights) + heapBytes(detailsOf(meta)));
      candidates.get(key)!.places[input] = { value: await fusion.valueOf(input, document), meta };
    });
  }
  return candidates.values();
}

function detailsOf(meta: DocumentMeta | undefined): DocumentValue | undefined {
  return meta?.scoreDetails ?? meta?.searchScoreDetails;
}

// $rankFusion

/** The larger it is, the less the first ranks of one input outweigh the other inputs. */
const RANK_CONSTANT = 60;
const RANK_CODES: InputCodes = { empty: 9_834_300, nested: 10_473_002, changing: 9_191_103 };

async function rankFusion(call: StageCall): Promise<Stage> {
  const members = call.members(["input"], ["combination", "scoreDetails"]);
  const pipelines = partOf(call, members, "input", [["pipelines"]]).get("pipelines");
  const weights = partOf(call, members, "combination", [["weights"]]).get("weights");
  const hasDetails = wantsDetails(call, members);
  const inputs = await inputsOf(call, { pipelines, weights, codes: RANK_CODES }, checkRanked);
  const orders = inputs.map(orderOf);
  return fusing(call, inputs, () => {
    const rankers = orders.map(rankerOf);
    return {
      valueOf: (input, document) => rankers[input]!(document),
      combine({ places }) {
        let score = 0;
        for (const [at, { weight }] of inputs.entries())
          if (places[at] !== undefined) score += weight * (1 / (RANK_CONSTANT + places[at].value));
        if (!hasDetails) return { score };
        const description = `the sum of weight / (${RANK_CONSTANT} + rank) over the pipelines that found the document`;
        const details = inputs.map((input, at) => rankDetails(input, places[at]));
        return { score, scoreDetails: { value: asDouble(score), description, details } };
      },
    };
  });
}

function checkRanked(stages: readonly GivenStage[], at: string): void {
  const score = stages.find(({ name }) => name === "$score");
  if (score !== undefined) {
    const problem =
      "$score is not allowed in $rankFusion, which combines ranks; use $sort, or $scoreFusion";
    throw errorAt("QUERY_BAD_OPERAND", score.at, problem, 10_614_800);
  }
  if (stages.some(({ name }) => name === "$sort" || SEARCHES.has(name))) return;
  const problem =
    "the input pipeline must be sorted; begin it with $search or $vectorSearch, or add $sort";
  throw errorAt("QUERY_BAD_OPERAND", at, problem, 9_191_100);
}

/** What an input orders its documents by. */
interface Order {
  readonly sort: SortSpec;
  readonly keyOf: (document: StoredDocument) => Soon<SortKey>;
}

/**
 * Returns the order of an input, or `undefined` if its sort keys are not known here. Such an input is ranked without
 * ties.
 */
function orderOf({ stages, within }: Input): Order | undefined {
  const last = stages.findLast(({ name }) => ORDERING.includes(name))!;
  if (last.name === "$sort") {
    const call = new StageCall(last, within);
    const sort = call.order(last.operand);
    return {
      sort,
      keyOf: (document) =>
        call.read(document, ({ root }) =>
          withScores(sortKeyOf(root as never, sort), sort, document),
        ),
    };
  }
  if (last.name === "$sample" || memberOf(last.operand as never, "sort") !== undefined)
    return undefined;
  return { sort: [BY_KEY], keyOf: (document) => [scoreOf(metaOf(document))] };
}

/** Documents with equal keys share a rank, and leave a gap behind it: 1, 2, 2, 4. */
function rankerOf(order: Order | undefined): (document: StoredDocument) => Promise<number> {
  let [count, rank] = [0, 0];
  let lastKey: SortKey | undefined;
  return async (document) => {
    const key = await order?.keyOf(document);
    count++;
    if (lastKey === undefined || compareSortKeys(lastKey, key!, order!.sort) !== 0) rank = count;
    lastKey = key;
    return rank;
  };
}

function rankDetails({ name, weight }: Input, place: Place | undefined): DocumentValue {
  if (place === undefined) return { inputPipelineName: name, rank: "NA" };
  const score = scoreOf(place.meta);
  return {
    inputPipelineName: name,
    rank: place.value,
    weight: asDouble(weight),
    ...(score !== undefined && { value: asDouble(score) }),
    details: detailsOf(place.meta) ?? [],
  };
}

// $scoreFusion

const SCORE_CODES: InputCodes = { empty: 9_402_503, nested: 10_473_003, changing: 9_402_502 };

async function scoreFusion(call: StageCall): Promise<Stage> {
  const members = call.members(["input"], ["combination", "scoreDetails"]);
  const input = partOf(call, members, "input", [["pipelines", "normalization"]]);
  const combination = partOf(call, members, "combination", [
    [],
    ["weights", "method", "expression"],
  ]);
  const normalization = choiceOf(call, input, "normalization", NORMALIZATIONS) ?? "none";
  const [pipelines, weights] = [input.get("pipelines"), combination.get("weights")];
  const expression = expressionOf(call, combination);
  const hasDetails = wantsDetails(call, members);
  const inputs = await inputsOf(call, { pipelines, weights, codes: SCORE_CODES }, checkScored);
  const combine = expression === undefined ? average : combining(call, inputs, expression);
  const method =
    expression === undefined
      ? { method: "average" }
      : { method: "custom expression", expression: showValue(expression) };
  return fusing(call, inputs, () => {
    const normalizers = inputs.map(() => new Normalizer(normalization));
    return {
      valueOf(at, document) {
        const raw = scoreOf(metaOf(document))!;
        normalizers[at]!.see(raw);
        return raw;
      },
      async combine({ id, places }) {
        // As in MongoDB, a negative value counts like an input that has not found the document.
        const values = inputs.map(({ weight }, at) =>
          places[at] ? Math.max(0, weight * normalizers[at]!.apply(places[at].value)) : 0,
        );
        const score = await combine(values, id);
        if (!hasDetails) return { score };
        const scoreDetails = {
          value: asDouble(score),
          description: "the combination of the weighted, normalized scores of the pipelines",
          normalization,
          combination: method,
          details: inputs.map((each, at) => scoreDetailsOf(each, places[at], values[at]!)),
        };
        return { score, scoreDetails };
      },
    };
  });
}

function expressionOf(call: StageCall, combination: Members): DocumentValue | undefined {
  const method = choiceOf(call, combination, "method", ["avg", "expression"]);
  const expression = combination.get("expression");
  if ((method === "expression") !== (expression !== undefined))
    throw call.malformed(
      'method: "expression" and the option "expression" must be specified together',
      10_017_300,
    );
  if (expression !== undefined && !isNullish(combination.get("weights")))
    throw call.malformed(
      '"weights" cannot be combined with "expression"; apply the weights inside the expression',
      10_017_301,
    );
  return expression;
}

function checkScored(stages: readonly GivenStage[], at: string): void {
  if (stages.some(givesScores)) return;
  const problem =
    "the input pipeline must produce scores; begin it with a search stage, or add $score";
  throw errorAt("QUERY_BAD_OPERAND", at, problem, 9_402_500);
}

function givesScores({ name, operand }: GivenStage): boolean {
  return name === "$score" || SEARCHES.has(name) || (name === "$match" && hasText(operand));
}

function hasText(filter: DocumentValue): boolean {
  if (!isDocument(filter)) return false;
  const all = memberOf(filter, "$and");
  return memberOf(filter, "$text") !== undefined || (Array.isArray(all) && all.some(hasText));
}

type Combination = (values: readonly number[], id: DocumentValue) => Soon<number>;

const average: Combination = (values) => values.reduce((sum, each) => sum + each) / values.length;

/**
 * Compiles `combination.expression`. It sees each input's score in a variable with that input's name, and may read the
 * document.
 */
function combining(call: StageCall, inputs: readonly Input[], given: DocumentValue): Combination {
  const names = inputs.map(({ name }) => name);
  call.variables(documentOf(names.map((name) => [name, null])));
  const inner = call.inner(names);
  const at = `${call.at}.combination`;
  const own = new StageCall({ name: call.name, operand: given, at }, inner);
  const evaluate = own.compile(readExpression(given, at), "expression");
  const source = call.run.source(call.within.source!.collection);
  return async (values, id) => {
    const document = await candidateOf(source, id);
    const variables = names.map((name, position) => [name, asDouble(values[position]!)] as const);
    call.enter(inner, variables);
    return own.read(document, (evaluation) => checkedScore(own, evaluate(evaluation)));
  };
}

function scoreDetailsOf(input: Input, place: Place | undefined, value: number): DocumentValue {
  return {
    inputPipelineName: input.name,
    inputPipelineRawScore: positiveOrZero(place?.value ?? 0),
    weight: asDouble(input.weight),
    value: positiveOrZero(value),
    ...(place && { details: detailsOf(place.meta) ?? [] }),
  };
}

/** MongoDB reports a score of zero as an int, and any other score as a double. */
function positiveOrZero(score: number): DocumentValue {
  return score > 0 ? asDouble(score) : 0;
}

// Options

/**
 * Checks and returns the members of an option that is an object. An absent option has no members, but `input` is
 * required.
 */
function partOf(
  call: StageCall,
  members: Members,
  name: string,
  [required, optional]: readonly [required: string[], optional?: string[]],
): Members {
  const given = members.get(name);
  if (isNullish(given) && name !== "input") return new Map();
  objectOf(call, given, name);
  return new Call(call.name, given!, `${call.at}.${name}`, call.compiler).members(
    required,
    optional,
  );
}

function objectOf(call: StageCall, given: Value, what: string): Members {
  if (isDocument(given)) return new Map(entriesOf(given));
  throw call.malformed(`${what} must be an object, but got ${describe(given)}`, 14);
}

function numberOf(call: StageCall, given: Value, what: string, mongoCode: number): number {
  if (isNumber(given)) return toDouble(given);
  throw call.malformed(`${what} must be a number, but got ${describe(given)}`, mongoCode);
}

function choiceOf<Choice extends string>(
  call: StageCall,
  members: Members,
  name: string,
  choices: readonly Choice[],
): Choice | undefined {
  const given = members.get(name);
  const choice = choices.find((each) => each === given);
  if (choice !== undefined || isNullish(given)) return choice;
  const problem = `"${name}" must be one of ${choices.join(", ")}, but got ${showValue(given)}`;
  throw call.malformed(problem, typeof given === "string" ? 2 : 14);
}

function wantsDetails(call: StageCall, members: Members): boolean {
  const given = members.get("scoreDetails") ?? false;
  if (typeof given === "boolean") return given;
  throw call.malformed(`"scoreDetails" must be true or false, but got ${describe(given)}`, 14);
}
