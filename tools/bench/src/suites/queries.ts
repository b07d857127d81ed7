/**
 * Everyday operations and reports through MongoDB's driver, chosen to find losses. A row's value is
 * the server's CPU time for one sample: a single scan, or so many short calls that the sample can
 * be measured. All servers get the same calls in the same order, and a row fails if their answers
 * differ.
 *
 * Work that a server puts off for many seconds, such as a checkpoint, falls into some later sample
 * on both sides. The median of the samples leaves it out.
 */
import { Answers } from "../queries/answers.ts";
import { kvsQueryServer, mongodbQueryServer } from "../queries/query-server.ts";
import { type Query } from "../queries/query.ts";
import { READS } from "../queries/reads.ts";
import { REPORTS } from "../queries/reports.ts";
import { Side } from "../queries/side.ts";
import { WRITES } from "../queries/writes.ts";
import { type Row } from "../report.ts";
import { type Measure, type Suite } from "../suite.ts";

/** Only a row whose sample takes KVS longer than this can be the worst one. */
const NOTICEABLE_MS = 50;
/** A short call has reached its final cost after so many calls, when V8 has compiled its code. */
const WARMING_CALLS = 16_000;

/**
 * The writes follow the reads, so that the reads see the data as it was loaded. The warm rows come
 * last, because they would warm the others. The reports' tables never change, so a warm report is
 * not compared with PostgreSQL.
 */
export const QUERIES: readonly Query[] = [
  ...READS,
  ...REPORTS.map((query) => ({ ...query, name: `reports.${query.name}` })),
  ...WRITES,
  ...[...READS, ...REPORTS, ...WRITES]
    .filter(({ isShort }) => isShort)
    .map(({ sql: _sql, ...query }) => ({
      ...query,
      name: `warm.${query.name}`,
      description: `${query.description}, after ${WARMING_CALLS.toLocaleString("en")} such calls`,
    })),
];

export const queriesSuite: Suite = {
  name: "queries",
  description:
    "everyday operations and reports through MongoDB's driver, by each server's CPU time",
  measures: QUERIES.map(measureOf),
  summarize: (rows) => [
    ...summarize(rows, /^queries\.[^.]+@mongodb$/, "queries.", "mongod"),
    ...summarize(rows, /^queries\.warm\..+@mongodb$/, "queries.warm.", "mongod"),
    ...summarize(rows, /^queries\.reports\..+@mongodb$/, "queries.reports.", "mongod"),
    ...summarize(rows, /@postgresql$/, "queries.reports.postgresql-", "PostgreSQL"),
  ],
};

function measureOf(query: Query): Measure {
  const answers = new Answers();
  const ours = new Side(query, (texts) => answers.record("ours", texts));
  // KVS goes on counting its calls from one peer to the next, so the peers share one count too.
  const theirs = new Side(query, (texts) => answers.record("theirs", texts));
  const { sql } = query;
  return {
    id: `queries.${query.name}`,
    unit: "ms",
    better: "less",
    samples: 3,
    warmUps: warmUpsOf(query),
    isAloneOnlyWithoutPeers: true,
    ...ours.throughDriver(kvsQueryServer),
    peers: [
      { name: "mongodb", ...theirs.throughDriver(mongodbQueryServer) },
      ...(sql === undefined ? [] : [{ name: "postgresql", ...theirs.throughSql(sql) }]),
    ],
  };
}

function warmUpsOf({ name, calls }: Query): number {
  if (calls === undefined) return 1;
  return name.startsWith("warm.") ? Math.ceil(WARMING_CALLS / calls) : 3;
}

/**
 * Returns the geometric mean and the worst of the rows whose ids match `pattern`. Both figures are
 * KVS's time divided by the peer's, which is the inverse of a row's ratio.
 */
function summarize(rows: readonly Row[], pattern: RegExp, prefix: string, peer: string): Row[] {
  const costs = rows.flatMap(({ id, value, ratio }) =>
    ratio !== undefined && pattern.test(id) ? [{ id, ms: value, factor: 1 / ratio }] : [],
  );
  if (costs.length === 0) return [];
  const meanLog = costs.reduce((sum, { factor }) => sum + Math.log(factor), 0) / costs.length;
  const mean = {
    id: `${prefix}geometric-mean`,
    unit: "×",
    value: Math.exp(meanLog),
    note: `KVS's CPU time divided by ${peer}'s, over ${costs.length} rows`,
  };
  const [worst] = costs
    .filter(({ ms }) => ms > NOTICEABLE_MS)
    .toSorted((left, right) => right.factor - left.factor);
  if (worst === undefined) return [mean];
  const note = `${worst.id}, the worst of the rows that take KVS over ${NOTICEABLE_MS} ms`;
  return [mean, { id: `${prefix}worst`, unit: "×", value: worst.factor, note }];
}
