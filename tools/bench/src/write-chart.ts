/** Redraws docs/benchmarks.svg from the first table of docs/benchmarks.md. */
import { readFileSync, writeFileSync } from "node:fs";
import { drawChart } from "./chart.ts";

const page = readFileSync(new URL("../../../docs/benchmarks.md", import.meta.url), "utf8");
writeFileSync(new URL("../../../docs/benchmarks.svg", import.meta.url), drawChart(page));
