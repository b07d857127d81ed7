/**
 * Everyday operations through MongoDB's driver, chosen to find losses. A row's value is the server's
 * CPU time for one sample: a single scan, or so many short calls that the sample can be measured.
 * Both servers get the same calls in the same order, and a row fails if their answers differ.
 *
 * Work that a server puts off for many seconds, such as a checkpoint, falls into some later sample
 * on both sides. The median of the samples leaves it out.
 */
import { Answers, answerText } from "../queries/answers.ts";
import { type QueryServer, kvsQueryServer, mongodbQueryServer } from "../queries/query-server.ts";
import { type Query } from "../queries/query.ts";
import { READS } from "../queries/reads.ts";
import { WRITES } from "../queries/writes.ts";
import { type Row } from "../report.ts";
import { type Make, contenderOn } from "../search/built-once.ts";
import { type Contender, type Measure, type Suite } from "../suite.ts";

/** Only a row whose sample takes KVS longer than this can be the worst one. */
const NOTICEABLE_MS = 50;
const QUICK_CALLS = 2;

/** The writes come last, so that the reads see the data as it was loaded. */
export const QUERIES: readonly Query[] = [...READS, ...WRITES];

export const queriesSuite: Suite = {
  name: "queries",
  description: "everyday operations through MongoDB's driver, by each server's CPU time",
  measures: QUERIES.map(measureOf),
  summarize,
};

function measureOf(query: Query): Measure {
  const answers = new Answers();
  const theirs = contenderFor(query, mongodbQueryServer, (all) => answers.record("theirs", all));
  return {
    id: `queries.${query.name}`,
    unit: "ms",
    better: "less",
    samples: 3,
    // Node.js compiles the code of a whole request only after many calls.
    warmUps: query.calls === undefined ? 1 : 3,
    isAloneOnlyWithoutPeers: true,
    ...contenderFor(query, kvsQueryServer, (all) => answers.record("ours", all)),
    peers: [{ name: "mongodb", ...theirs }],
  };
}

function contenderFor(
  query: Query,
  start: Make<QueryServer>,
  onAnswers: (texts: readonly string[]) => void,
): Contender {
  let serial = 0;
  return contenderOn(start, async (server, context) => {
    const target = await server.load(query.on, context);
    if (query.joins !== undefined) await server.load(query.joins, context);
    const calls = Math.min(query.calls ?? 1, context.isQuick ? QUICK_CALLS : Infinity);
    await query.setUp?.(target);

    const answers: unknown[] = [];
    const value = await server.measureCpuMs(async () => {
      while (answers.length < calls) answers.push(await query.call(target, serial++));
    });

    const texts = answers.map((answer) => answerText(answer, query.isUnordered));
    if (query.check !== undefined) texts.push(answerText(await query.check(target)));
    onAnswers(texts);
    return { value, cpuMicrosPerOp: (value * 1000) / calls };
  });
}

/** Both figures are KVS's time divided by mongod's, which is the inverse of a row's ratio. */
function summarize(rows: readonly Row[]): Row[] {
  const costs = rows.flatMap(({ id, value, ratio }) =>
    ratio === undefined ? [] : [{ id, ms: value, factor: 1 / ratio }],
  );
  if (costs.length === 0) return [];
  const meanLog = costs.reduce((sum, { factor }) => sum + Math.log(factor), 0) / costs.length;
  const mean = {
    id: "queries.geometric-mean",
    unit: "×",
    value: Math.exp(meanLog),
    note: `KVS's CPU time divided by mongod's, over ${costs.length} rows`,
  };
  const [worst] = costs
    .filter(({ ms }) => ms > NOTICEABLE_MS)
    .toSorted((left, right) => right.factor - left.factor);
  if (worst === undefined) return [mean];
  const note = `${worst.id}, the worst of the rows that take KVS over ${NOTICEABLE_MS} ms`;
  return [mean, { id: "queries.worst", unit: "×", value: worst.factor, note }];
}
