import { type DocumentValue, documentOf, toExact } from "@kvs/codec/internal";
import { type Random, createRandom } from "@kvs/env";
import { DataDrawer } from "./draw-data.ts";
import {
  EXPRESSION_DOCUMENT,
  STAGE_DOCUMENT,
  drawExpression,
  drawStage,
} from "./draw-expression.ts";
import { drawOrdered, drawSeries } from "./draw-layouts.ts";
import { drawPipelines } from "./draw-pipeline.ts";
import { QueryDrawer } from "./draw-query.ts";
import { UpdateDrawer } from "./draw-update.ts";
import { drawWrite } from "./draw-write.ts";
import { FAULT_SCENARIOS } from "./fault-scenarios.ts";
import { type Call, type Scenario } from "./scenario.ts";

/** Draws a scenario of about `calls` calls. */
type Draw = (random: Random, calls: number) => Scenario;

/** The kinds of scenarios, which take turns, with the calls of a whole one. */
const KINDS: Readonly<Record<DrawnKind, readonly [Draw, number]>> = {
  scans: [drawScans, 250],
  indexes: [drawIndexedReads, 250],
  writes: [drawWrites, 100],
  updates: [drawUpdates, 100],
  expressions: [drawExpressions, 100],
  pipelines: [drawPipelines, 200],
  order: [drawOrdered, 100],
  series: [drawSeries, 150],
};

export type Kind =
  | "faults"
  | "scans"
  | "indexes"
  | "writes"
  | "updates"
  | "expressions"
  | "pipelines"
  | "order"
  | "series";

/** The kinds whose scenarios are generated, and not fixed. */
export type DrawnKind = Exclude<Kind, "faults">;

export const KIND_NAMES: readonly string[] = ["faults", ...Object.keys(KINDS)];

export function kindOf(number: number): Kind {
  const names = Object.keys(KINDS) as Kind[];
  return number < FAULT_SCENARIOS.length ? "faults" : names[number % names.length]!;
}

/**
 * The scenario of this number, which follows from the seed alone.
 *
 * @param share Of the usual number of calls.
 */
export function drawScenario(seed: number, number: number, share = 1): Scenario {
  const kind = kindOf(number);
  if (kind === "faults") return FAULT_SCENARIOS[number]!;
  const [draw, calls] = KINDS[kind];
  return draw(createRandom(seed).split(String(number)), Math.ceil(calls * share));
}

/** A scenario of about so many calls. */
export function drawOfKind(kind: DrawnKind, random: Random, calls: number): Scenario {
  return KINDS[kind][0](random, calls);
}

function drawScans(random: Random, calls: number): Scenario {
  const data = new DataDrawer(random);
  const queries = new QueryDrawer(data);
  return {
    documents: data.documents(12),
    calls: data.list(calls, calls, () =>
      random.chance(0.03) ? queries.positionalRead() : queries.read(),
    ),
  };
}

/** The indexes are built over documents that are there. */
function drawIndexedReads(random: Random, calls: number): Scenario {
  const data = new DataDrawer(random);
  const queries = new QueryDrawer(data);
  return {
    documents: data.documents(16),
    calls: [
      ...data.list(3, 6, () => queries.index(0.1)),
      ...drawWildcardIndexes(random),
      ...data.list(calls, calls, () => queries.read()),
    ],
  };
}

/** The indexes come first, so writes maintain them and meet their constraints. Reads look through them in between. */
function drawWrites(random: Random, calls: number): Scenario {
  const data = new DataDrawer(random);
  const queries = new QueryDrawer(data);
  const refill = (): Call => ({
    method: "insertMany",
    operand: data.documents(10),
    options: { ordered: false },
  });
  const next = (): Call =>
    random.chance(0.05) ? refill() : random.chance(0.3) ? queries.read() : drawWrite(data, queries);
  return {
    documents: [],
    calls: [
      ...data.list(0, 3, () => queries.index(0.4)),
      ...drawWildcardIndexes(random),
      refill(),
      ...data.list(calls, calls, next),
    ],
  };
}

/** They come from a stream of their own, so the other calls of a seed do not depend on them. */
function drawWildcardIndexes(random: Random): Call[] {
  const data = new DataDrawer(random.split("wildcard"));
  const queries = new QueryDrawer(data);
  return data.list(0, 2, () => queries.wildcardIndex());
}

/** Each update has a document of its own, which a replacement puts in place. */
function drawUpdates(random: Random, calls: number): Scenario {
  const drawer = new UpdateDrawer((bound) => random.below(bound));
  const pairs = Array.from({ length: calls / 2 }, (): Call[] => {
    const { document, filter, update, ...options } = drawer.draw();
    return [
      { method: "replaceOne", filter: { _id: 1 }, operand: documentOf([["_id", 1], ...document]) },
      { method: "updateOne", filter: documentOf(filter), operand: update, options },
    ];
  });
  return { documents: [{ _id: 1 }], calls: pairs.flat() };
}

/** Expressions as computed fields of a projection, or stages as pipeline updates. */
function drawExpressions(random: Random, calls: number): Scenario {
  if (random.chance(0.15)) {
    const operand = toExact(STAGE_DOCUMENT);
    const reset: Call = { method: "replaceOne", filter: {}, operand };
    const pairs = Array.from({ length: calls / 2 }, (): Call[] => [
      { method: "updateOne", filter: {}, operand: [drawStage(random)] },
      reset,
    ]);
    return { documents: [operand], calls: pairs.flat() };
  }
  const document: DocumentValue = toExact({ _id: 1, ...EXPRESSION_DOCUMENT });
  const computing = (): Call => ({
    method: "find",
    options: { projection: { _id: 0, result: drawExpression(random) } },
  });
  return { documents: [document], calls: Array.from({ length: calls }, computing) };
}
