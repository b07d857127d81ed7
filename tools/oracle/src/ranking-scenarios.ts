/** `$score`, `$rankFusion` and `$scoreFusion`, which MongoDB has without Atlas. */
import { type DocumentValue } from "@kvs/codec";
import { type Call, SELF, type Scenario } from "./scenario.ts";

type Stages = readonly DocumentValue[];
type Members = Readonly<Record<string, DocumentValue>>;

const DOCUMENTS: readonly DocumentValue[] = [
  { _id: 1, a: 3, b: 1, text: "red fox" },
  { _id: 2, a: 2, b: 5, text: "red red" },
  { _id: 3, a: 2, b: 2.5, text: "blue" },
  { _id: "four", a: -1, b: 9n },
  { _id: 5, a: 0, b: 5 },
];

const RED = { $match: { $text: { $search: "red" } } };
const RANKED: readonly Stages[] = [
  [{ $sort: { a: -1 } }],
  [{ $sort: { b: 1, _id: 1 } }, { $skip: 1 }, { $limit: 3 }],
  [{ $sort: { a: 1 } }, { $match: { b: { $gt: 1 } } }, { $sort: { b: -1 } }],
  [RED, { $sort: { score: { $meta: "textScore" } } }],
];
const SCORED: readonly Stages[] = [
  [{ $score: { score: "$a" } }],
  [{ $match: { b: { $gt: 1 } } }, { $score: { score: "$b", weight: 0.5, scoreDetails: true } }],
  [{ $score: { score: { $add: ["$a", "$b"] }, normalization: "minMaxScaler" } }],
  [RED],
];
const [BY_A, OF_A] = [RANKED[0]!, SCORED[0]!];

const SCORE = { $project: { score: { $meta: "score" } } };
/** Without the texts, which are each database's own. */
const DETAILS: Stages = [
  { $project: { d: { $meta: "scoreDetails" } } },
  {
    $unset: ["d", "d.combination", "d.details.details"].flatMap((path) => [
      `${path}.description`,
      `${path}.expression`,
    ]),
  },
];

const run = (...stages: Stages): Call => ({ method: "aggregate", operand: stages });
const byRank = (pipelines: DocumentValue, more: Members = {}): DocumentValue => ({
  $rankFusion: { input: { pipelines }, ...more },
});
const byScore = (
  pipelines: Members,
  normalization = "none",
  more: Members = {},
): DocumentValue => ({
  $scoreFusion: { input: { pipelines, normalization }, ...more },
});
const pairsOf = (all: readonly Stages[]): Members[] =>
  all.flatMap((y, at) => all.slice(0, at).map((x) => ({ y, x })));

const WEIGHTED = { combination: { weights: { x: 2 } }, scoreDetails: true };
const EXPRESSION = { method: "expression", expression: { $add: ["$$x", "$$y", "$a"] } };

const RESULTS: readonly Call[] = [
  ...pairsOf(RANKED).flatMap((pipelines) => [
    run(byRank(pipelines), { $set: { score: { $meta: "score" } } }),
    run(byRank(pipelines, WEIGHTED), { $limit: 4 }, ...DETAILS),
  ]),
  ...pairsOf(SCORED).flatMap((pipelines) => [
    // With `minMaxScaler` MongoDB ignores the weights, and KVS does not: docs/aggregation.md.
    run(byScore(pipelines, "minMaxScaler"), SCORE),
    run(byScore(pipelines, "none", WEIGHTED), ...DETAILS),
    run(byScore(pipelines, "none", { combination: EXPRESSION }), SCORE),
  ]),
  ...SCORED.slice(0, -1).map((stages) =>
    run(...stages, { $sort: { s: { $meta: "score" }, _id: 1 } }, SCORE),
  ),
  run(byScore({ x: [{ $score: { score: 0 } }] }, "sigmoid"), SCORE),
  run(...OF_A, { $sort: { _id: 1 } }, { $project: { b: 0, score: { $meta: "score" } } }),
  run(...OF_A, { $group: { _id: null, best: { $max: { $meta: "score" } } } }),
  run(
    { $match: { _id: 1 } },
    { $unionWith: { coll: SELF, pipeline: [byRank({ x: BY_A }), SCORE] } },
  ),
  run(
    { $match: { _id: 2 } },
    { $lookup: { from: SELF, pipeline: [byRank({ x: BY_A }), SCORE], as: "same" } },
  ),
];

const REFUSALS: readonly Call[] = [
  ...[{}, { x: 1 }, { x: [] }, { "x.y": BY_A }, { x: OF_A }, { x: [RED] }].map((each) =>
    run(byRank(each)),
  ),
  run(byRank({ x: [...BY_A, { $set: { a: 1 } }] })),
  run(byRank({ x: [byRank({ x: BY_A })] })),
  run({ $match: {} }, byRank({ x: BY_A })),
  ...[{ y: 1 }, { x: 1, y: 1 }, { x: -1 }, { x: "1" }].map((weights) =>
    run(byRank({ x: BY_A }, { combination: { weights } })),
  ),
  run(byRank({ x: BY_A }), ...DETAILS),
  ...[[], BY_A, [...OF_A, { $unset: "a" }], [byScore({ x: OF_A })]].map((x) => run(byScore({ x }))),
  run(byScore({ x: OF_A }, "linear")),
  run(byScore({ x: OF_A }, "none", { combination: { method: "expression" } })),
  run(byScore({ x: OF_A }, "none", { combination: { ...EXPRESSION, weights: { x: 1 } } })),
  ...[{}, { score: "$text" }, { score: 1, weight: 2 }].map(($score) => run({ $score }, SCORE)),
  ...["score", "searchScore", "vectorSearchScore"].map(($meta) =>
    run({ $project: { s: { $meta } } }),
  ),
  run({ $sort: { s: { $meta: "searchHighlights" } } }),
  run({ $project: { meta: "$$SEARCH_META" } }),
];

export const RANKING_SCENARIO: Scenario = {
  documents: DOCUMENTS,
  calls: [{ method: "createIndex", operand: { text: "text" } }, ...RESULTS, ...REFUSALS],
};
