/** What the charts share: the life of a uPlot, and the colours of axes and lines. */
import { type RefObject } from "preact";
import { useEffect, useRef } from "preact/hooks";
import UPlot from "uplot";
import { type Theme } from "../app/theme.ts";

const FONT = "11px system-ui, sans-serif";
/** A canvas cannot use the variables of the style sheet. The lines differ also for people who confuse red and green. */
const COLOURS = {
  light: {
    text: "#596273",
    grid: "#eceef2",
    lines: ["#2f5bd8", "#d9730d", "#0f9080", "#b5399e", "#6b7280", "#8a7400", "#1aa3d9"],
  },
  dark: {
    text: "#9ba4b5",
    grid: "#262b35",
    lines: ["#8aa9ff", "#f5a756", "#4fd1bd", "#ee8fdc", "#b6bdc9", "#dcd05a", "#63cdf5"],
  },
};

export function colourOf(theme: Theme, at: number): string {
  const { lines } = COLOURS[theme];
  return lines[at % lines.length]!;
}

export function textColourOf(theme: Theme): string {
  return COLOURS[theme].text;
}

export function axisOf(theme: Theme): UPlot.Axis {
  const { text, grid } = COLOURS[theme];
  return { stroke: text, font: FONT, ticks: { show: false }, grid: { stroke: grid, width: 1 } };
}

/** Draws into the element that gets `parent`, follows its width, and begins anew when an input changes. */
export function usePlot(
  make: () => { readonly options: Omit<UPlot.Options, "width">; readonly data: UPlot.AlignedData },
  inputs: readonly unknown[],
): { readonly parent: RefObject<HTMLDivElement | null>; readonly plot: RefObject<UPlot | null> } {
  const parent = useRef<HTMLDivElement>(null);
  const plot = useRef<UPlot>(null);
  useEffect(() => {
    const element = parent.current!;
    const { options, data } = make();
    const made = new UPlot({ ...options, width: element.clientWidth }, data, element);
    const observer = new ResizeObserver(() =>
      made.setSize({ width: element.clientWidth, height: options.height }),
    );
    observer.observe(element);
    plot.current = made;
    return () => {
      observer.disconnect();
      made.destroy();
    };
  }, inputs);
  return { parent, plot };
}
