/** Asks the server for the lines of a chart: one value for each series and each interval of time. */
import { type AnyDocument, type DocumentValue, memberOf, toPlain } from "@kvs/codec/internal";
import type { TimeSeriesOptions } from "@kvs/protocol";
import { type Api } from "../../api/api.ts";
import { type CollectionName, findPage } from "../../api/documents.ts";
import { readDocuments } from "../../api/read-documents.ts";
import { preview } from "../../values/print-value.ts";

/** As many as have a colour of their own. */
export const LINES_MAX = 7;
const INTERVALS_MAX = 400;
const NAME_CHARACTERS_MAX = 60;
const DAY_SECONDS = 86_400;
/** `$dateTrunc` counts its intervals from this time. */
const ORIGIN_MS = Date.UTC(2000, 0, 1);
const INTERVALS_SECONDS = [1, 5, 10, 30, 60, 300, 600, 1800, 3600, 10_800, 21_600, 43_200];

export interface Range {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface Question {
  readonly name: CollectionName;
  readonly series: TimeSeriesOptions;
  readonly filter: object;
  readonly field: string;
  readonly accumulator: "avg" | "min" | "max" | "sum";
  /** A range, or a span that ends at the newest point. */
  readonly time: Range | { readonly spanMs: number };
}

export interface Lines extends Range {
  readonly intervalMs: number;
  /** The beginnings of the intervals in which some line has a value. */
  readonly timesMs: readonly number[];
  readonly lines: readonly { readonly name: string; readonly values: readonly (number | null)[] }[];
  readonly hasMoreSeries: boolean;
}

/** `null` if no point of the range has a number in the field. */
export async function loadLines(
  api: Api,
  question: Question,
  signal: AbortSignal,
): Promise<Lines | null> {
  const { name, series, filter, field, accumulator } = question;
  const range = await rangeOf(api, question, signal);
  if (range === undefined) return null;
  const binSize = intervalSecondsOf(range);
  const whole = wholeIntervals(range, 1000 * binSize);
  const within = {
    [series.timeField]: { $gte: new Date(whole.fromMs), $lt: new Date(whole.toMs) },
  };
  const points = [
    { $match: { $and: [within, filter] } },
    { $match: { $expr: { $isNumber: `$${field}` } } },
  ];
  const meta = series.metaField === undefined ? null : { $ifNull: [`$${series.metaField}`, null] };
  const run = async (...stages: object[]): Promise<readonly AnyDocument[]> =>
    (await readDocuments(api, name, { pipeline: [...points, ...stages] }, signal)).documents;

  // The series are chosen first, so that the server holds no intervals of the thousands that are not drawn.
  const found = await run(
    { $group: { _id: meta } },
    { $sort: { _id: 1 } },
    { $limit: LINES_MAX + 1 },
  );
  const metas = found.slice(0, LINES_MAX).map((group) => memberOf(group, "_id")!);
  const at = { $dateTrunc: { date: `$${series.timeField}`, unit: "second", binSize } };
  const groups = await run(
    { $match: { $expr: { $in: [meta, { $literal: metas }] } } },
    {
      $group: {
        _id: { line: { $indexOfArray: [{ $literal: metas }, meta] }, at },
        value: { [`$${accumulator}`]: `$${field}` },
      },
    },
    { $project: { _id: 0, line: "$_id.line", at: "$_id.at", value: { $toDouble: "$value" } } },
  );
  if (groups.length === 0) return null;
  const names = metas.map((each) => (meta === null ? field : nameOf(each)));
  return {
    ...range,
    intervalMs: 1000 * binSize,
    ...aligned(groups, names),
    hasMoreSeries: found.length > LINES_MAX,
  };
}

async function rangeOf(
  api: Api,
  { name, series: { timeField }, filter, time }: Question,
  signal: AbortSignal,
): Promise<Range | undefined> {
  if ("fromMs" in time) return time;
  const endMs = async (order: number): Promise<number | undefined> => {
    const query = { filter, sort: { [timeField]: order }, limit: 1 };
    const [point] = (await findPage(api, name, query, signal)).documents;
    return point && Number(memberOf(point, timeField));
  };
  const [oldestMs, toMs] = await Promise.all([endMs(1), endMs(-1)]);
  if (oldestMs === undefined || toMs === undefined) return undefined;
  return { fromMs: Math.max(oldestMs, toMs - time.spanMs), toMs };
}

/** The range that is `factor` times as long, and whose middle lies `shift` lengths later. */
export function movedRange({ fromMs, toMs }: Range, factor: number, shift: number): Range {
  const lengthMs = Math.max(1000, toMs - fromMs);
  const middleMs = (fromMs + toMs) / 2 + shift * lengthMs;
  const halfMs = (factor * lengthMs) / 2;
  return { fromMs: Math.round(middleMs - halfMs), toMs: Math.round(middleMs + halfMs) };
}

/** Widens a range to the intervals that it touches, so that no value covers only a part of its interval. `toMs` is then exclusive. */
export function wholeIntervals({ fromMs, toMs }: Range, intervalMs: number): Range {
  const startOf = (ms: number): number =>
    ORIGIN_MS + intervalMs * Math.floor((ms - ORIGIN_MS) / intervalMs);
  return { fromMs: startOf(fromMs), toMs: startOf(toMs) + intervalMs };
}

/** A range also touches an interval at its beginning that it does not fill. */
function intervalSecondsOf({ fromMs, toMs }: Range): number {
  const least = (toMs - fromMs) / 1000 / (INTERVALS_MAX - 1);
  return (
    INTERVALS_SECONDS.find((seconds) => seconds >= least) ??
    DAY_SECONDS * Math.ceil(least / DAY_SECONDS)
  );
}

function nameOf(meta: DocumentValue): string {
  const isShortText = typeof meta === "string" && meta !== "" && meta.length <= NAME_CHARACTERS_MAX;
  return isShortText ? meta : preview(meta, NAME_CHARACTERS_MAX);
}

function aligned(
  groups: readonly AnyDocument[],
  names: readonly string[],
): Pick<Lines, "timesMs" | "lines"> {
  const rows = groups.map(
    (group) => toPlain(group) as unknown as { line: number; at: Date; value: number },
  );
  const timesMs = [...new Set(rows.map(({ at }) => Number(at)))].toSorted(
    (one, other) => one - other,
  );
  const lines = names.map((name) => ({ name, values: timesMs.map((): number | null => null) }));
  for (const { line, at, value } of rows)
    if (Number.isFinite(value)) lines[line]!.values[timesMs.indexOf(Number(at))] = value;
  return { timesMs, lines };
}
