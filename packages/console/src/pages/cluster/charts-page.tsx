import { type VNode } from "preact";
import { useMemo, useState } from "preact/hooks";
import { changeQuery, useRoute } from "../../app/route.ts";
import { useTheme } from "../../app/theme.ts";
import { EmptyState } from "../../ui/empty-state.tsx";
import { SelectField } from "../../ui/field.tsx";
import { formatTime } from "../../ui/format.ts";
import { Loading } from "../../ui/loaded.tsx";
import { ErrorNotice, Notice } from "../../ui/notice.tsx";
import { Page } from "../../ui/page.tsx";
import { colourOf } from "../../ui/plot.ts";
import { FIGURES, INTERVAL_MS, align, currentOf } from "./chart-data.ts";
import { Chart, type ChartProps } from "./chart.tsx";
import { viewOf } from "./cluster-view.ts";
import { type Watched, useCluster } from "./cluster-watch.ts";
import { StaleNotice } from "./stale-notice.tsx";
import { timelineOf } from "./timeline.ts";

const SPANS = [
  { value: "60", title: "Last hour" },
  { value: "15", title: "Last 15 minutes" },
  { value: "5", title: "Last 5 minutes" },
];

export function ChartsPage(): VNode {
  const watched = useCluster();
  const asked = useRoute().query.get("minutes");
  const minutes = SPANS.find(({ value }) => value === asked)?.value ?? "60";
  const view = viewOf(watched);
  const refusal = watched.refusals.get("/history");
  const span = (
    <SelectField
      label="Time"
      isLabelHidden
      options={SPANS}
      value={minutes}
      onValue={(value) => changeQuery({ minutes: value })}
    />
  );
  const marks = view?.isSingle === false ? " A dashed line marks an election." : "";
  const isTroubled =
    view !== undefined && view.level !== "success" && watched.failure === undefined;
  return (
    <Page
      title="Charts"
      description={`Each node takes a sample every five seconds, and keeps one hour of samples.${marks}`}
      actions={span}
    >
      <StaleNotice watched={watched} />
      {isTroubled && <Notice kind={view.level}>{view.headline}</Notice>}
      <ErrorNotice error={refusal} />
      {view === undefined
        ? watched.failure === undefined && <Loading />
        : refusal === undefined && (
            <Charts watched={watched} spanMs={60_000 * Number(minutes)} isSingle={view.isSingle} />
          )}
    </Page>
  );
}

function Charts({
  watched,
  spanMs,
  isSingle,
}: {
  watched: Watched;
  spanMs: number;
  isSingle: boolean;
}): VNode {
  const theme = useTheme();
  const [cursor, setCursor] = useState<number>();
  const names = [...watched.nodes.keys()].toSorted();
  const series = names.map((name) => watched.nodes.get(name)!.samples);
  const nowMs = Date.now() + watched.clockOffsetMs;
  // The charts are drawn again only when a sample comes, or an interval passes.
  const newest = `${Math.floor(nowMs / INTERVAL_MS)} ${series.map((each) => each.at(-1)?.atMs).join()}`;
  const data = useMemo(() => align(series, nowMs, spanMs), [newest, spanMs]);
  const elections = isSingle
    ? []
    : timelineOf(watched.nodes).filter(({ type }) => type === "leaderElected");
  const shared = {
    data,
    theme,
    electionsMs: elections.map(({ atMs }) => atMs),
    onCursor: setCursor,
  };
  if (series.every((samples) => samples.length === 0)) {
    return (
      <EmptyState icon="chart" title="No samples yet">
        A node takes its first sample within five seconds of starting.
      </EmptyState>
    );
  }
  const figures = FIGURES.filter(({ name }) => {
    if (name === "lagEntries" && isSingle) return false;
    // An idle node has no latency, and its chart should not come and go.
    return (
      name.startsWith("latency") ||
      series.some((samples) => samples.some((sample) => sample[name] !== undefined))
    );
  });
  return (
    <div class="cluster-charts">
      {figures.map((figure) => (
        <ChartCard key={figure.name} names={names} cursor={cursor} chart={{ ...shared, figure }} />
      ))}
    </div>
  );
}

/** A chart, and below it each node's figure as text: the present one, or that under the cursor. */
function ChartCard(props: {
  names: readonly string[];
  cursor: number | undefined;
  chart: ChartProps;
}): VNode {
  const { names, cursor, chart } = props;
  const { figure, data, theme } = chart;
  const atMs = cursor === undefined ? undefined : data.timesMs[cursor];
  return (
    <section class="card cluster-chart" aria-label={figure.title}>
      <div class="cluster-chart-head">
        <h2>{figure.title}</h2>
        <small>{atMs === undefined ? "now" : formatTime(atMs).slice(-8)}</small>
      </div>
      <Chart {...chart} />
      <dl>
        {data.samples.map((samples, at) => {
          const value = (cursor === undefined ? currentOf(samples) : samples[cursor])?.[
            figure.name
          ];
          return (
            <div key={names[at]}>
              <dt style={{ borderColor: colourOf(theme, at) }}>{names[at]}</dt>
              <dd>{value === undefined ? "–" : figure.format(value)}</dd>
            </div>
          );
        })}
      </dl>
    </section>
  );
}
