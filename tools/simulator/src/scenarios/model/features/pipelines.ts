/**
 * Pipelines whose stages have their own ways to the stored rows: groups, joins, samples and what a plan can take over. The
 * meaning of each operator is left to the oracle.
 */
import { pick } from "@kvs/env/internal";
import {
  drawCollation,
  drawLimit,
  drawSkip,
  drawSort,
  endingWithId,
  fieldsOf,
  scoped,
} from "../draws.ts";
import {
  type Draw,
  type Feature,
  type ReadKind,
  type Setup,
  type View,
  isCaseless,
  readKind,
} from "../feature.ts";
import { drawFilter, matches } from "../filters.ts";
import { type Sort, judgeTexts, orderOf, pageOf, pageStages } from "../judges.ts";
import {
  type Doc,
  type Fields,
  compare,
  elementsAt,
  isFields,
  numberOf,
  present,
  textOf,
} from "../values.ts";
import { type Query, matchesOf } from "./documents.ts";

interface Request extends Pick<Query, "filter" | "collation" | "skip" | "limit"> {
  readonly shape: string;
  /** The `_id` of a group, as an expression. */
  readonly key: unknown;
  /** A field of numbers. */
  readonly input: string;
  readonly sort: Sort;
  /** A filter behind the first stage. */
  readonly later: Fields;
}

interface Context {
  readonly view: View;
  readonly caseless: boolean;
}

interface Shape {
  /** What follows the leading `$match`. */
  stages(request: Request, setup: Setup): Fields[];
  /** The results for the documents that match. */
  results(documents: Doc[], request: Request, context: Context): unknown[];
  readonly isOrdered?: boolean;
}

/** The start of the bins of `$dateTrunc`. */
const ORIGIN_MS = Date.UTC(2000, 0);
const UNIT_MS: Readonly<Record<string, number>> = {
  millisecond: 1,
  second: 1000,
  minute: 60_000,
  day: 86_400_000,
};

/** A path, `$dateTrunc`, an object of these, or a constant. */
function evaluate(expression: unknown, document: Doc): unknown {
  if (typeof expression === "string") return document[expression.slice(1)];
  if (!isFields(expression)) return expression;
  const truncation = expression["$dateTrunc"] as { unit: string; binSize: number } | undefined;
  if (truncation === undefined)
    return present(
      Object.fromEntries(
        Object.entries(expression).map(([name, each]) => [name, evaluate(each, document)]),
      ),
    );
  const [at, lengthMs] = [
    document["at"] as Date | undefined,
    UNIT_MS[truncation.unit]! * truncation.binSize,
  ];
  return at === undefined
    ? null
    : new Date(ORIGIN_MS + Math.floor((at.getTime() - ORIGIN_MS) / lengthMs) * lengthMs);
}

function drawKey({ random, setup }: Draw): unknown {
  const names = fieldsOf(setup).map(([name]) => name);
  if (!names.includes("at") || random.chance(0.2))
    return pick(random, [
      null,
      "$s",
      "$s",
      "$n",
      { s: "$s", n: "$n" },
      names.includes("a") ? "$a" : "$n",
    ]);
  const [unit, binSize] = pick(random, [
    ["second", 1],
    ["second", 3],
    ["second", 7],
    ["second", 20],
    ["millisecond", 1500],
    ["minute", 1],
    ["day", 1],
  ] as const);
  const time = { $dateTrunc: { date: "$at", unit, binSize } };
  return pick(random, [time, time, { time, m: "$m" }, { time, m: "$m" }, "$m", null]);
}

function groupsOf(
  documents: Doc[],
  key: unknown,
  caseless: boolean,
): { _id: unknown; members: Doc[] }[] {
  const idOf = (document: Doc): unknown => evaluate(key, document) ?? null;
  const groups = Map.groupBy(documents, (document) => spell(idOf(document), caseless));
  return Array.from(groups.values(), (members) => ({ _id: idOf(members[0]!), members }));
}

function numbersOf(documents: readonly Doc[], name: string): number[] {
  return documents.map((document) => numberOf(document[name])).filter((each) => each !== undefined);
}

/** It keeps what each addition rounds away, as the database does. A plain sum of large and small numbers would differ. */
function sumOf(numbers: readonly number[]): number {
  let [sum, lost] = [0, 0];
  for (const each of numbers) {
    const next = sum + each;
    lost += Math.abs(sum) >= Math.abs(each) ? sum - next + each : each - next + sum;
    sum = next;
  }
  return sum + lost;
}

const SHAPES: Readonly<Record<string, Shape>> = {
  totals: {
    stages: ({ key, input }) => [
      {
        $group: {
          _id: key,
          count: { $sum: 1 },
          sum: { $sum: `$${input}` },
          mean: { $avg: `$${input}` },
          least: { $min: `$${input}` },
          most: { $max: `$${input}` },
          last: { $max: "$at" },
        },
      },
    ],
    results: (documents, { key, input }, { caseless }) =>
      groupsOf(documents, key, caseless).map(({ _id, members }) => {
        const numbers = numbersOf(members, input).toSorted(compare);
        const [sum, last] = [
          sumOf(numbers),
          members
            .map(({ at }) => at ?? null)
            .toSorted(compare)
            .at(-1),
        ];
        const mean = numbers.length === 0 ? null : sum / numbers.length;
        return {
          _id,
          count: members.length,
          sum,
          mean,
          least: numbers[0] ?? null,
          most: numbers.at(-1) ?? null,
          last,
        };
      }),
  },
  // With an index on the key and the input, the plan skips from group to group.
  ends: {
    stages: ({ key, input, sort }) => {
      const direction = Object.values(sort)[0];
      const first = typeof key === "string" &&
        key !== "$a" &&
        key !== "$m" && { [key.slice(1)]: 1 };
      return [
        { $sort: { ...first, [input]: direction } },
        { $group: { _id: key, first: { $first: `$${input}` } } },
      ];
    },
    results: (documents, { key, input, sort }, { caseless }) =>
      groupsOf(documents, key, caseless).map(({ _id, members }) => ({
        _id,
        first: members.toSorted(orderOf({ [input]: Object.values(sort)[0]! }))[0]![input] ?? null,
      })),
  },
  top: {
    stages: ({ key, sort }) => [
      { $sort: endingWithId(sort) },
      { $group: { _id: key, first: { $first: "$_id" }, last: { $last: "$_id" } } },
    ],
    results: (documents, { key, sort }, { caseless }) =>
      groupsOf(documents.toSorted(orderOf(endingWithId(sort), caseless)), key, caseless).map(
        ({ _id, members }) => ({ _id, first: members[0]!._id, last: members.at(-1)!._id }),
      ),
  },
  page: {
    isOrdered: true,
    stages: (request) => [
      { $set: { t: "$n" } },
      { $sort: endingWithId(request.sort) },
      { $match: request.later },
      ...pageStages(request),
      { $project: { s: 1, t: 1 } },
    ],
    results(documents, request, { caseless }) {
      const sorted = documents
        .filter((it) => matches(request.later, it, caseless))
        .toSorted(orderOf(endingWithId(request.sort), caseless));
      return pageOf(sorted, request).map(({ _id, s, n }) => ({ _id, s, t: n }));
    },
  },
  filteredPage: {
    isOrdered: true,
    stages: (request) => [
      { $sort: endingWithId(request.sort) },
      ...pageStages(request),
      { $match: request.later },
    ],
    results: (documents, request, { caseless }) =>
      pageOf(documents.toSorted(orderOf(endingWithId(request.sort), caseless)), request).filter(
        (it) => matches(request.later, it, caseless),
      ),
  },
  elements: {
    stages: () => [{ $unwind: "$tags" }, { $sortByCount: "$tags" }],
    results: (documents, _request, { caseless }) =>
      groupsOf(
        documents.flatMap((it) => elementsAt(it, "tags").map((tags) => ({ _id: 0, tags }))),
        "$tags",
        caseless,
      ).map(({ _id, members }) => ({ _id, count: members.length })),
  },
  join: {
    stages: ({ later, sort, key }, setup) => [
      { $sort: endingWithId(sort) },
      { $limit: 12 },
      {
        $lookup: {
          from: setup.name,
          localField: key === "$s" ? "s" : "n",
          foreignField: joinedField(key),
          pipeline: [{ $match: scoped(setup, later) }],
          as: "joined",
        },
      },
      { $project: { ids: { $sortArray: { input: "$joined._id", sortBy: 1 } } } },
    ],
    results(documents, { later, sort, key }, { view, caseless }) {
      const others = view.documents.filter((it) => matches(later, it, caseless));
      return documents
        .toSorted(orderOf(endingWithId(sort), caseless))
        .slice(0, 12)
        .map((document) => {
          const filter = { [joinedField(key)]: document[key === "$s" ? "s" : "n"] ?? null };
          return {
            _id: document._id,
            ids: others
              .filter((it) => matches(filter, it, caseless))
              .map(({ _id }) => _id)
              .toSorted(compare),
          };
        });
    },
  },
  union: {
    stages: ({ later }, setup) => [
      { $unionWith: { coll: setup.name, pipeline: [{ $match: scoped(setup, later) }] } },
      { $project: { n: 1 } },
    ],
    results: (documents, { later }, { view, caseless }) =>
      [...documents, ...view.documents.filter((it) => matches(later, it, caseless))].map(
        ({ _id, n }) => ({ _id, n }),
      ),
  },
  facets: {
    stages: ({ later }) => [
      { $facet: { all: [{ $count: "count" }], some: [{ $match: later }, { $count: "count" }] } },
    ],
    results(documents, { later }, { caseless }) {
      const counted = ({ length }: Doc[]): Fields[] => (length === 0 ? [] : [{ count: length }]);
      return [
        {
          all: counted(documents),
          some: counted(documents.filter((it) => matches(later, it, caseless))),
        },
      ];
    },
  },
  window: {
    stages: ({ input, skip = 0, limit = 1 }) => [
      {
        $setWindowFields: {
          partitionBy: "$s",
          sortBy: { _id: 1 },
          output: {
            sum: { $sum: `$${input}`, window: { documents: [-limit, skip] } },
            place: { $documentNumber: {} },
          },
        },
      },
      { $project: { sum: 1, place: 1 } },
    ],
    results: (documents, { input, skip = 0, limit = 1 }, { caseless }) =>
      groupsOf(documents.toSorted(orderOf({ _id: 1 })), "$s", caseless).flatMap(({ members }) =>
        members.map(({ _id }, at) => ({
          _id,
          sum: sumOf(numbersOf(members.slice(Math.max(0, at - limit), at + skip + 1), input)),
          place: at + 1,
        })),
      ),
  },
  sample: {
    stages: ({ limit = 5 }) => [
      { $sample: { size: limit } },
      { $group: { _id: "$_id" } },
      { $count: "count" },
    ],
    results: ({ length }, { limit = 5 }) =>
      length === 0 ? [] : [{ count: Math.min(length, limit) }],
  },
};

function joinedField(key: unknown): string {
  if (key === null) return "_id";
  return key === "$s" || key === "$a" ? key.slice(1) : "n";
}

/** Sums depend on their order in the last digits, and a caseless group has the spelling of any of its members. */
function spell(value: unknown, caseless: boolean): string {
  const text = textOf(value).replaceAll(
    /-?\d+\.\d+(?:e-\d+)?/gu,
    (number) => `${Number(Number(number).toFixed(Math.abs(Number(number)) < 1e6 ? 6 : 3))}`,
  );
  return caseless ? text.toLowerCase() : text;
}

export const aggregate: ReadKind = readKind<Request, unknown[]>({
  name: "pipeline",
  weight: 8,
  respects: {
    shape: ({ random }) =>
      pick(random, ["totals", "totals", "totals", "ends", ...Object.keys(SHAPES)]),
    filter: (draw) => (draw.random.chance(0.2) ? {} : drawFilter(draw)),
    key: drawKey,
    input: ({ random, setup }) =>
      fieldsOf(setup).some(([name]) => name === "w") && random.chance(0.6) ? "w" : "n",
    sort: drawSort,
    later: drawFilter,
    skip: drawSkip,
    limit: drawLimit,
    collation: drawCollation,
  },
  ask({ collection, setup, options }, request) {
    const filter = scoped(setup, request.filter);
    const first = Object.keys(filter).length === 0 ? [] : [{ $match: filter }];
    const stages = [...first, ...SHAPES[request.shape]!.stages(request, setup)];
    return collection
      .aggregate(stages, present({ ...options, collation: request.collation }) as object)
      .toArray();
  },
  judge(found, request, view) {
    const [shape, caseless] = [SHAPES[request.shape]!, isCaseless(view.setup, request.collation)];
    const [has, needs] = [
      found,
      shape.results(matchesOf(view, request), request, { view, caseless }),
    ].map((results) => {
      const texts = results.map((result) => spell(result, caseless));
      return shape.isOrdered === true ? texts : texts.toSorted();
    });
    return judgeTexts(has!, needs!);
  },
});

/** Totals that the columns of a time series can give, which a drawn pipeline seldom is. */
export const groupsOfPoints: ReadKind = {
  ...aggregate,
  name: "groups of points",
  weight: 12,
  respects: {
    ...aggregate.respects,
    shape: () => "totals",
    filter: (draw) => (draw.random.chance(0.6) ? {} : drawFilter(draw)),
    collation: () => undefined,
  },
};

export const pipelines: Feature = { name: "pipelines", reads: [aggregate] };
