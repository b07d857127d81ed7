/**
 * Lists a slow pipeline with all its stages and its whole time. Its text has `?` for each value, as
 * that of a query has (query-text.ts), and is also its shape.
 */
import { type DocumentObject, type DocumentValue, entriesIn } from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env";
import { FIND_STAGE, readQueryDocument } from "@kvs/protocol/internal";
import { isArray } from "../../language/expression/evaluation.ts";
import { NO_COLLECTION } from "../../plans/describe-plan.ts";
import { type SlowRun, isSlow, logSlowQuery } from "../../plans/document-search.ts";
import { type QueryMeter } from "../../plans/query-meter.ts";
import { parseConditions } from "../../plans/query-plan.ts";
import {
  type Member,
  cut,
  print,
  printConditions,
  printExpression,
} from "../../plans/query-text.ts";
import type { Pipeline } from "./pipeline.ts";
import { RANKED_STAGES } from "./ranked-stages.ts";
import { type GivenStage, JOIN_STAGE, type PipelineContext, type PipelineSource } from "./stage.ts";

/** So many stages fill the text, and the others are not visited. */
const STAGES_MAX = 50;
/** The stages whose operands are expressions, or objects of expressions. */
const OF_EXPRESSIONS: ReadonlySet<string> = new Set(
  "$group $project $set $addFields $unwind $sortByCount $replaceRoot $replaceWith".split(" "),
);
const WITH_PIPELINES: ReadonlySet<string> = new Set(["$lookup", "$graphLookup", "$unionWith"]);
/** The members of those stages that name a collection or a path. */
const NAMES: ReadonlySet<string> = new Set(
  "from coll localField foreignField connectFromField connectToField as".split(" "),
);

/**
 * Makes the run list the pipeline when it ends, if it was slow. The leading query or search is then
 * not listed by itself, but gives the entry its plan, its example and its advice on indexes.
 *
 * @param given The stages as they were written, with a final `$out` or `$merge`.
 */
export function listIfSlow(
  given: readonly GivenStage[],
  pipeline: Pipeline,
  { run, scope }: PipelineContext,
  { collection, comment }: PipelineSource,
): void {
  if (collection === "") return;
  const { leading, calls } = pipeline;
  const source = run.source(collection);
  // A pipeline that is only a query or a search is listed as such.
  const writes = given.some(({ name }) => name === "$out" || name === "$merge");
  const isOneQuery = calls.length <= Number(!leading) && calls[0]?.name !== FIND_STAGE;
  if (source.slowQueries === undefined || (!writes && isOneQuery)) return;
  if (leading === undefined) calls[0]!.isUnlisted = true;
  else leading.leaveUnlisted();
  run.onClose = () => {
    const { meter } = run;
    if (!isSlow(source, meter)) return;
    addFigures(meter, pipeline);
    const stages = given.map(({ name, operand }) => [name, operand] as const);
    const text = cut(new StagePrinter(scope.variables.keys()).print(stages));
    logSlowQuery(source, meter, { ...queryOf(pipeline), shape: text, text, comment });
  };
}

/** Adds what the query and the joins have examined, and what the last stage has returned. */
function addFigures(meter: QueryMeter, { leading, calls }: Pipeline): void {
  const ofQuery =
    leading === undefined ? (calls[0]!.execution?.meter ?? calls[0]!.query) : leading.latest?.meter;
  const parts = [...(ofQuery === undefined ? [] : [ofQuery]), ...calls.map(({ report }) => report)];
  for (const { keysExamined = 0, documentsExamined = 0, documentsReturned } of parts) {
    meter.keysExamined += keysExamined;
    meter.documentsExamined += documentsExamined;
    meter.documentsReturned = documentsReturned;
  }
}

function queryOf({ leading, calls }: Pipeline): Pick<SlowRun, "plan" | "wanted" | "example"> {
  const plan = calls[0]?.query?.plan ?? NO_COLLECTION;
  return (
    (leading?.latest ?? calls[0]?.execution)?.slowRun ?? { plan, wanted: [], example: undefined }
  );
}

type NamedOperand = readonly [name: string, operand: DocumentValue];

class StagePrinter {
  /** The variables that a filter may read. */
  readonly #variables: string[];
  #stagesLeft = STAGES_MAX;

  constructor(variables: Iterable<string>) {
    this.#variables = [...variables];
  }

  print(stages: readonly NamedOperand[]): string {
    const shown = stages.filter(([name]) => name !== JOIN_STAGE).slice(0, this.#stagesLeft);
    this.#stagesLeft -= shown.length;
    return `[${shown.map(([name, operand]) => print([[name, this.#operand(name, operand)]])).join(", ")}]`;
  }

  #operand(name: string, operand: DocumentValue): string {
    const members = (each: (member: NamedOperand) => string): string =>
      print(entriesIn(operand).map((member): Member => [member[0], each(member)]));
    if (name === "$match") return this.#filter(operand);
    if (name === "$sort")
      return members(([, order]) => (order === 1 || order === -1 ? `${order}` : "?"));
    if (Object.hasOwn(RANKED_STAGES, name)) return members(() => "?");
    if (name === FIND_STAGE) return this.#findWithRelations(operand as DocumentObject);
    if (name === "$facet") return members(([, stages]) => this.#pipeline(stages));
    if (!WITH_PIPELINES.has(name))
      return OF_EXPRESSIONS.has(name) ? printExpression(operand, true) : "?";
    if (typeof operand === "string") return JSON.stringify(operand);
    const variables = new Map(entriesIn(operand)).get("let") ?? {};
    for (const [variable] of entriesIn(variables)) this.#variables.push(variable);
    return members((member) => this.#memberOfJoin(member));
  }

  #findWithRelations(operand: DocumentObject): string {
    const { filter = {} } = readQueryDocument(operand);
    return print([
      ["filter", this.#filter(filter as DocumentValue)],
      ["pipeline", this.#pipeline(operand["pipeline"]!)],
    ]);
  }

  #memberOfJoin([name, value]: NamedOperand): string {
    if (NAMES.has(name) && typeof value === "string") return JSON.stringify(value);
    if (name === "pipeline") return this.#pipeline(value);
    return name === "let" || name === "startWith" ? printExpression(value, name === "let") : "?";
  }

  #pipeline(stages: DocumentValue): string {
    return isArray(stages) ? this.print(stages.flatMap((stage) => entriesIn(stage))) : "?";
  }

  #filter(filter: DocumentValue): string {
    try {
      return printConditions(parseConditions([filter], this.#variables));
    } catch (error) {
      if (!isKvsError(error)) throw error;
      return "?";
    }
  }
}
