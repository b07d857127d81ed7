import { type HTMLAttributes, type RefObject, type VNode } from "preact";
import { useState } from "preact/hooks";
import UPlot from "uplot";
import { useTheme } from "../../app/theme.ts";
import { formatUtc } from "../../ui/format.ts";
import { axisOf, colourOf, usePlot } from "../../ui/plot.ts";
import { type Lines, type Range } from "./series-lines.ts";

const HEIGHT = 340;
const NUMBER = new Intl.NumberFormat("en", { maximumSignificantDigits: 6 });
const COMPACT = new Intl.NumberFormat("en", { maximumSignificantDigits: 6, notation: "compact" });
const DAY_SECONDS = 86_400;

interface SeriesChartProps {
  readonly title: string;
  readonly data: Lines;
  readonly onZoom: (range: Range) => void;
}

/** The lines, and below them each line's value as text: its last one, or that under the cursor. */
export function SeriesChart({ title, data, onZoom }: SeriesChartProps): VNode {
  const theme = useTheme();
  const [cursor, setCursor] = useState<number>();
  const { timesMs, lines } = data;
  const { parent, plot: drawn } = usePlot(() => {
    const series = lines.map((_, at): UPlot.Series => {
      const stroke = colourOf(theme, at);
      return { stroke, width: 1.5, spanGaps: true, points: { size: 4, fill: stroke } };
    });
    const fromMs = Math.min(data.fromMs, timesMs[0]!);
    const options: Omit<UPlot.Options, "width"> = {
      height: HEIGHT,
      padding: [8, 36, 0, 0],
      tzDate: (seconds) => UPlot.tzDate(new Date(1000 * seconds), "Etc/UTC"),
      legend: { show: false },
      cursor: { y: false, drag: { x: true, y: false, setScale: false, dist: 5 } },
      series: [{}, ...series],
      scales: {
        x: { range: [fromMs / 1000, Math.max(data.toMs, fromMs + data.intervalMs) / 1000] },
      },
      axes: [
        { ...axisOf(theme), size: 40, space: 80, values: timeLabels },
        {
          ...axisOf(theme),
          size: 62,
          values: (_, values) => values.map((value) => COMPACT.format(value)),
        },
      ],
      hooks: {
        setCursor: [(plot) => setCursor(plot.cursor.idx ?? undefined)],
        setSelect: [(plot) => plot.select.width > 0 && onZoom(selectedRange(plot))],
      },
    };
    return {
      options,
      data: [timesMs.map((atMs) => atMs / 1000), ...lines.map(({ values }) => [...values])],
    };
  }, [theme, data]);
  const atMs = cursor === undefined ? undefined : timesMs[cursor];
  return (
    <section class="card cluster-chart series-chart" aria-label="Chart">
      <div class="cluster-chart-head">
        <h2>{title}</h2>
        <small>{atMs === undefined ? "last values" : `${formatUtc(atMs)} UTC`}</small>
      </div>
      <div ref={parent} class="cluster-plot" tabIndex={0} {...sliderOf(timesMs, cursor, drawn)} />
      <Legend lines={lines} cursor={cursor} />
    </section>
  );
}

function Legend({ lines, cursor }: { lines: Lines["lines"]; cursor: number | undefined }): VNode {
  const theme = useTheme();
  return (
    <dl>
      {lines.map(({ name, values }, at) => {
        const value =
          cursor === undefined ? values.findLast((each) => each !== null) : values[cursor];
        return (
          <div key={at}>
            <dt style={{ borderColor: colourOf(theme, at) }}>{name}</dt>
            <dd>{typeof value === "number" ? NUMBER.format(value) : "–"}</dd>
          </div>
        );
      })}
    </dl>
  );
}

/** For the keyboard and for screen readers, the chart is a slider that moves the cursor through the intervals. */
function sliderOf(
  timesMs: readonly number[],
  cursor: number | undefined,
  drawn: RefObject<UPlot | null>,
): HTMLAttributes<HTMLDivElement> {
  const last = timesMs.length - 1;
  const at = Math.min(cursor ?? last, last);
  return {
    role: "slider",
    "aria-label": "Time of the shown values",
    "aria-valuemax": last,
    "aria-valuenow": at,
    "aria-valuetext": formatUtc(timesMs[at]!),
    onKeyDown(event) {
      const to = {
        ArrowLeft: at - 1,
        ArrowRight: at + 1,
        PageDown: at - 20,
        PageUp: at + 20,
        Home: 0,
        End: last,
      }[event.key];
      const plot = drawn.current;
      if (to === undefined || event.altKey || plot === null) return;
      event.preventDefault();
      const seconds = timesMs[Math.max(0, Math.min(last, to))]! / 1000;
      plot.setCursor({ left: plot.valToPos(seconds, "x"), top: 1 });
    },
  };
}

function selectedRange(plot: UPlot): Range {
  const { left, width } = plot.select;
  const timeMs = (x: number): number => Math.round(1000 * plot.posToVal(x, "x"));
  return { fromMs: timeMs(left), toMs: timeMs(left + width) };
}

/** Days, or times of day with the day below wherever it changes. */
function timeLabels(_plot: UPlot, ticks: number[]): string[] {
  const stepSeconds = (ticks[1] ?? 0) - (ticks[0] ?? 0);
  const parts = ticks.map((seconds) => formatUtc(1000 * seconds).split(" "));
  return parts.map(([day = "", clock = ""], at) => {
    if (stepSeconds >= DAY_SECONDS) return day;
    const time = stepSeconds < 60 ? clock : clock.slice(0, 5);
    return day === parts[at - 1]?.[0] ? time : `${time}\n${day}`;
  });
}
