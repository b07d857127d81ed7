import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { drawChart } from "../src/chart.ts";

function read(path: string): string {
  return readFileSync(new URL(path, import.meta.url), "utf8");
}

function pageWith(...ratios: string[]): string {
  const rows = ratios.map((ratio) => `| Redis | \`a\` < ${ratio} | 1/s | 1/s | ${ratio} |`);
  const other = ["| Failure | Median | Slowest |", "|---|--:|--:|", "| Killed | 1 ms | 2 ms |"];
  const header = ["| Against | Operation | KVS | Peer | Ratio |", "|---|---|--:|--:|--:|"];
  return ["# Benchmarks", "", ...header, ...rows, "", ...other].join("\n");
}

test("the committed chart shows the table of the page", () => {
  const chart = drawChart(read("../../../docs/benchmarks.md"));

  expect(read("../../../docs/benchmarks.svg"), "run node tools/bench/src/write-chart.ts").toBe(
    chart,
  );
});

test("half and twice the speed give bars of one length, on both sides of 1", () => {
  const chart = drawChart(pageWith("0.5", "2"));

  const bars = [...chart.matchAll(/class="(\w+)" x="(\d+)" y="\d+" width="(\d+)" height="13"/g)];
  const [worse, better] = bars.map(([, kind, x, width]) => ({ kind, x: +x!, width: +width! }));
  expect(bars.map(([, kind]) => kind)).toEqual(["worse", "better"]);
  expect(worse!.x + worse!.width).toBe(better!.x);
  expect(Math.abs(worse!.width - better!.width)).toBeLessThanOrEqual(1);
  expect(chart.match(/>Against Redis</g)).toHaveLength(1);
  expect(chart).toContain(">a &lt; 0.5<");
  expect(chart).not.toContain("Killed");
});

test.each(["40", "0.1", "fast"])("the ratio %s is refused, not drawn off the axis", (ratio) => {
  expect(() => drawChart(pageWith(ratio))).toThrow("is not on the chart's axis");
});

test("a page that begins with another table is refused, not drawn empty", () => {
  expect(() => drawChart(`| Failure |\n|---|\n\n${pageWith("1")}`)).toThrow('no column "Against"');
});
