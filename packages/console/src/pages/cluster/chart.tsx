import { type VNode } from "preact";
import { useEffect, useRef } from "preact/hooks";
import type UPlot from "uplot";
import { type Theme } from "../../app/theme.ts";
import { formatTime } from "../../ui/format.ts";
import { axisOf, colourOf, textColourOf, usePlot } from "../../ui/plot.ts";
import { type Aligned, type Figure } from "./chart-data.ts";

const HEIGHT = 150;
/** In seconds. Whole minutes keep the labels short. */
const TIME_STEPS = [60, 120, 300, 600, 900, 1800];
const BINARY_STEPS = Array.from({ length: 50 }, (_, power) => 2 ** power);
const WHOLE_STEPS = Array.from({ length: 12 }, (_, power) =>
  [1, 2, 5].map((step) => step * 10 ** power),
).flat();

export interface ChartProps {
  readonly figure: Figure;
  readonly data: Aligned;
  readonly electionsMs: readonly number[];
  readonly theme: Theme;
  /** Told the place in `data` under the cursor, which all charts share. */
  readonly onCursor: (at: number | undefined) => void;
}

/** One figure, with a line for each node. */
export function Chart(props: ChartProps): VNode {
  const { figure, data, theme, electionsMs } = props;
  const latest = useRef(props);
  latest.current = props;
  const { parent, plot } = usePlot(
    () => ({ options: optionsOf(() => latest.current), data: columnsOf(props) }),
    [theme, data.samples.length],
  );
  useEffect(() => plot.current?.setData(columnsOf(props)), [data, electionsMs.length]);
  return (
    <div ref={parent} class="cluster-plot" role="img" aria-label={`${figure.title}, over time`} />
  );
}

function columnsOf({ data, figure }: ChartProps): UPlot.AlignedData {
  const lines = data.samples.map((ofNode) => ofNode.map((sample) => sample?.[figure.name] ?? null));
  return [data.timesMs.map((atMs) => atMs / 1000), ...lines];
}

function optionsOf(props: () => ChartProps): Omit<UPlot.Options, "width"> {
  const { figure, data, theme } = props();
  const axis = axisOf(theme);
  const lines = data.samples.map((_, at): UPlot.Series => {
    const stroke = colourOf(theme, at);
    return {
      stroke,
      width: 1.5,
      points: { show: false, size: 4, fill: stroke, filter: lonePoints },
    };
  });
  return {
    height: HEIGHT,
    padding: [8, 20, 0, 0],
    legend: { show: false },
    cursor: { sync: { key: "cluster" }, y: false, drag: { x: false, y: false } },
    series: [{}, ...lines],
    scales: { y: { range: (_, _low, high) => [0, topOf(figure, high)] } },
    axes: [
      { ...axis, size: 24, space: 44, incrs: TIME_STEPS, values: clockTimes },
      {
        ...axis,
        size: 62,
        space: 28,
        values: (_, values) => values.map(figure.format),
        ...(figure.steps && { incrs: figure.steps === "whole" ? WHOLE_STEPS : BINARY_STEPS }),
      },
    ],
    hooks: {
      draw: [(plot) => markElections(plot, props().electionsMs, textColourOf(theme))],
      setCursor: [({ cursor }) => props().onCursor(cursor.idx ?? undefined)],
    },
  };
}

function topOf({ name, topMin }: Figure, high: number | null): number {
  return name === "cacheHitPercent" ? topMin : Math.max(topMin, 1.1 * (high ?? 0));
}

function clockTimes(_: UPlot, seconds: number[]): string[] {
  return seconds.map((each) => formatTime(1000 * each).slice(-8, -3));
}

/** A value between two gaps has no line, and would be invisible. */
function lonePoints(plot: UPlot, series: number): number[] {
  const values = plot.data[series]!;
  const isKnown = (at: number): boolean => typeof values[at] === "number";
  return [...values.keys()].filter((at) => isKnown(at) && !isKnown(at - 1) && !isKnown(at + 1));
}

function markElections(plot: UPlot, electionsMs: readonly number[], colour: string): void {
  const { ctx, bbox } = plot;
  ctx.save();
  Object.assign(ctx, { strokeStyle: colour, lineWidth: devicePixelRatio });
  ctx.setLineDash([3 * devicePixelRatio, 3 * devicePixelRatio]);
  ctx.beginPath();
  for (const atMs of electionsMs) {
    const x = Math.round(plot.valToPos(atMs / 1000, "x", true));
    if (x < bbox.left || x > bbox.left + bbox.width) continue;
    ctx.moveTo(x, bbox.top);
    ctx.lineTo(x, bbox.top + bbox.height);
  }
  ctx.stroke();
  ctx.restore();
}
