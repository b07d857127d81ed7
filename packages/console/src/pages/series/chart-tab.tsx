import type { TimeSeriesOptions } from "@kvs/protocol";
import { type VNode } from "preact";
import { useContext } from "preact/hooks";
import { ShownOptions } from "../../api/collection-options.ts";
import { type CollectionName } from "../../api/documents.ts";
import { useLoadedFields } from "../../api/use-fields.ts";
import { useLoad } from "../../api/use-load.ts";
import { changeQuery, useRoute } from "../../app/route.ts";
import { Button } from "../../ui/button.tsx";
import { EmptyState } from "../../ui/empty-state.tsx";
import { SelectField } from "../../ui/field.tsx";
import { formatDuration, formatUtc } from "../../ui/format.ts";
import { Loaded, Loading } from "../../ui/loaded.tsx";
import { Notice } from "../../ui/notice.tsx";
import { NUMBER_TYPES } from "../../values/numbers.ts";
import { type Fields } from "../../values/completions.ts";
import { QueryBar, useUrlQuery } from "../data/query-bar.tsx";
import { SeriesChart } from "./series-chart.tsx";
import {
  LINES_MAX,
  type Lines,
  type Question,
  type Range,
  loadLines,
  movedRange,
} from "./series-lines.ts";

const HOUR_MS = 3_600_000;
const SPANS = [
  { value: "hour", title: "Newest hour", spanMs: HOUR_MS },
  { value: "day", title: "Newest day", spanMs: 24 * HOUR_MS },
  { value: "week", title: "Newest week", spanMs: 7 * 24 * HOUR_MS },
  { value: "month", title: "Newest 30 days", spanMs: 30 * 24 * HOUR_MS },
  { value: "year", title: "Newest year", spanMs: 365 * 24 * HOUR_MS },
  { value: "all", title: "All points", spanMs: Infinity },
];
const ACCUMULATORS = [
  { value: "avg", title: "Mean" },
  { value: "min", title: "Minimum" },
  { value: "max", title: "Maximum" },
  { value: "sum", title: "Sum" },
] as const;

export function ChartTab(name: CollectionName): VNode {
  const options = useContext(ShownOptions);
  if (options === undefined) return <Loading />;
  if (options.timeseries === undefined)
    return <Notice>Charts are available only for time series.</Notice>;
  return <ChartOfSeries name={name} series={options.timeseries} />;
}

/** The URL has the choices: `field`, `value`, and in `time` a span or `FROM_TO` in milliseconds. */
function ChartOfSeries({ name, series }: Pick<Question, "name" | "series">): VNode {
  const asked = useRoute().query;
  const { query } = useUrlQuery();
  const fields = useLoadedFields(name);
  const numeric = numericFields(fields.value, series);
  const field = asked.get("field") ?? numeric[0];
  const accumulator =
    ACCUMULATORS.find(({ value }) => value === asked.get("value")) ?? ACCUMULATORS[0];
  const zoom = zoomOf(asked.get("time") ?? "");
  const time = zoom ?? SPANS.find(({ value }) => value === asked.get("time")) ?? SPANS[1]!;
  const load = useLoad(
    async (api, signal) => {
      if (field === undefined || query === undefined) return undefined;
      const question = { name, series, field, time, filter: query.filter ?? {} };
      return loadLines(api, { ...question, accumulator: accumulator.value }, signal);
    },
    [query, field, accumulator, time.value],
  );
  return (
    <>
      <QueryBar {...name} action="Draw" onRepeat={load.reload} />
      {field === undefined ? (
        <Loaded load={fields}>
          {() => (
            <EmptyState icon="chart" title="No numeric fields to chart">
              Only numeric fields found in the oldest and newest points can be charted.
            </EmptyState>
          )}
        </Loaded>
      ) : (
        <div class="row fields series-choices">
          <SelectField
            label="Field"
            options={[...new Set([...numeric, field])]}
            value={field}
            onValue={(chosen) => changeQuery({ field: chosen })}
          />
          <SelectField
            label="Value"
            options={ACCUMULATORS}
            value={accumulator.value}
            onValue={(value) => changeQuery({ value })}
          />
          <SelectField
            label="Time"
            options={zoom ? [...SPANS, zoom] : SPANS}
            value={time.value}
            onValue={(chosen) => changeQuery({ time: chosen })}
          />
          <Moves range={zoom ?? load.value} />
        </div>
      )}
      <Loaded load={load}>
        {(data) => <Result title={`${accumulator.title} of ${field}`} data={data ?? null} />}
      </Loaded>
    </>
  );
}

function Moves({ range }: { range: Range | null | undefined }): VNode {
  const move = (factor: number, shift: number) => (): void => {
    if (range) showRange(movedRange(range, factor, shift));
  };
  return (
    <div class="row">
      <Button icon="left" label="Earlier" onClick={move(1, -0.5)} />
      <Button icon="right" label="Later" onClick={move(1, 0.5)} />
      <Button icon="plus" label="Zoom in" onClick={move(0.5, 0)} />
      <Button icon="minus" label="Zoom out" onClick={move(2, 0)} />
    </div>
  );
}

function showRange({ fromMs, toMs }: Range): void {
  changeQuery({ time: `${fromMs}_${toMs}` });
}

function Result({ title, data }: { title: string; data: Lines | null }): VNode {
  if (data === null)
    return (
      <EmptyState
        icon="chart"
        title="No matching points in this time range have a number in this field"
      />
    );
  return (
    <>
      <SeriesChart title={title} data={data} onZoom={showRange} />
      <small>
        From {formatUtc(data.fromMs)} to {formatUtc(data.toMs)} UTC, in intervals of{" "}
        {formatDuration(data.intervalMs)}. Each value covers all points of its interval, so the
        newest one may still change. Drag across the chart to zoom in.
      </small>
      {data.hasMoreSeries && (
        <Notice>
          The chart shows only the first {LINES_MAX} series. Use a filter to see others.
        </Notice>
      )}
    </>
  );
}

function zoomOf(
  value: string,
): { value: string; title: string; fromMs: number; toMs: number } | undefined {
  const [, from, to] = /^(-?\d{1,15})_(-?\d{1,15})$/.exec(value) ?? [];
  return to === undefined
    ? undefined
    : { value, title: "Chosen range", fromMs: Number(from), toMs: Number(to) };
}

function numericFields(fields: Fields | undefined, { metaField }: TimeSeriesOptions): string[] {
  const isMeasured = (path: string): boolean => !["_id", metaField].includes(path.split(".")[0]);
  return [...(fields ?? [])]
    .filter(
      ([path, types]) => isMeasured(path) && [...types].some((type) => NUMBER_TYPES.has(type)),
    )
    .map(([path]) => path);
}
