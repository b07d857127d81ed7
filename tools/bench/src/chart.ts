/** Draws the chart of docs/benchmarks.md from the first table of that page, so that the two cannot disagree. */

interface Comparison {
  readonly peer: string;
  readonly label: string;
  readonly ratio: string;
}

const WIDTH = 760;
const MARGIN = 20;
const ROW_HEIGHT = 19;
const TITLE_HEIGHT = 30;
const PLOT = { left: 270, right: 715, top: 84 };
/** The ratios that the axis marks. It is logarithmic, so that half and twice the speed give bars of the same length. */
const TICKS = [0.125, 0.25, 0.5, 1, 2, 4, 8, 16];
/** The page asks its readers to treat ratios in this range as a tie. */
const TIE = { least: 0.8, greatest: 1.2 };

/** The picture has its own background, because a site's theme may differ from the system's, which is all that it can see. */
const STYLE = `
text { font: 13px system-ui, "Segoe UI", Helvetica, Arial, sans-serif; fill: #1f2328 }
.title { font-size: 17px; font-weight: 700 }
.group { font-weight: 700 }
.paper { fill: #ffffff }
.grid { stroke: #d8dee4 }
.equal { stroke: #1f2328 }
.better { fill: #2f81d8 }
.tie { fill: #8c959f }
.worse { fill: #e0761f }
@media (prefers-color-scheme: dark) {
  text { fill: #e6edf3 }
  .paper { fill: #161b22 }
  .grid { stroke: #363d47 }
  .equal { stroke: #e6edf3 }
}
`;

/** Returns an SVG with one bar for each row of the page's first table, which has the columns Against, Operation and Ratio. */
export function drawChart(page: string): string {
  const bars: string[] = [];
  let y = PLOT.top;
  for (const [peer, rows] of Map.groupBy(readComparisons(page), (row) => row.peer)) {
    y += TITLE_HEIGHT;
    bars.push(text(MARGIN, y - 6, `Against ${peer}`, 'class="group"'));
    for (const { label, ratio } of rows) {
      bars.push(...drawBar(y, label, ratio));
      y += ROW_HEIGHT;
    }
  }
  const bottom = y + 8;
  const height = bottom + 58;
  const title = "KVS relative to other databases";
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${height}" viewBox="0 0 ${WIDTH} ${height}" role="img">`,
    `<title>${title}</title>`,
    `<style>${STYLE}</style>`,
    `<rect class="paper" width="${WIDTH}" height="${height}" rx="8"/>`,
    text(MARGIN, 32, title, 'class="title"'),
    ...drawLegend(56),
    ...drawAxis(bottom),
    ...bars,
    "</svg>\n",
  ].join("\n");
}

function readComparisons(page: string): Comparison[] {
  const table = /^\|.*(?:\n\|.*)+/m.exec(page.replaceAll("`", ""))?.[0] ?? "";
  const [names, , ...rows] = table.split("\n").map((line) => line.split(/\s*\|\s*/));
  const column = (name: string): number => {
    if (!names!.includes(name)) throw new Error(`the first table has no column "${name}"`);
    return names!.indexOf(name);
  };
  const [peer, label, ratio] = [column("Against"), column("Operation"), column("Ratio")];
  return rows.map((cells) => ({ peer: cells[peer]!, label: cells[label]!, ratio: cells[ratio]! }));
}

function drawLegend(y: number): string[] {
  const entries = [
    ["better", "KVS is better"],
    ["tie", `Tie (${TIE.least} to ${TIE.greatest})`],
    ["worse", "KVS is worse"],
  ] as const;
  return entries.flatMap(([kind, label], index) => {
    const x = MARGIN + 140 * index;
    return [
      `<rect class="${kind}" x="${x}" y="${y - 11}" width="12" height="12"/>`,
      text(x + 18, y, label),
    ];
  });
}

function drawAxis(bottom: number): string[] {
  const centered = 'text-anchor="middle"';
  const caption = "Times as fast or as compact as the peer (logarithmic scale)";
  return [
    ...TICKS.flatMap((tick) => {
      const x = xOf(tick);
      return [
        `<path class="${tick === 1 ? "equal" : "grid"}" d="M${x} ${PLOT.top + 8}V${bottom}"/>`,
        text(x, PLOT.top, `${tick}×`, centered),
        text(x, bottom + 17, `${tick}×`, centered),
      ];
    }),
    text((PLOT.left + PLOT.right) / 2, bottom + 40, caption, centered),
  ];
}

function drawBar(y: number, label: string, ratioText: string): string[] {
  const ratio = Number(ratioText);
  if (!(ratio >= TICKS[0]! && ratio <= TICKS.at(-1)!)) {
    throw new RangeError(`the ratio "${ratioText}" of "${label}" is not on the chart's axis`);
  }
  const kind = ratio <= TIE.least ? "worse" : ratio > TIE.greatest ? "better" : "tie";
  const [left, right] = [xOf(Math.min(ratio, 1)), xOf(Math.max(ratio, 1))];
  return [
    text(MARGIN + 12, y + 13, label),
    `<rect class="${kind}" x="${left}" y="${y + 2}" width="${right - left}" height="13"/>`,
    ratio < 1
      ? text(left - 5, y + 13, ratioText, 'text-anchor="end"')
      : text(right + 5, y + 13, ratioText),
  ];
}

function xOf(ratio: number): number {
  const share = Math.log2(ratio / TICKS[0]!) / Math.log2(TICKS.at(-1)! / TICKS[0]!);
  return Math.round(PLOT.left + share * (PLOT.right - PLOT.left));
}

function text(x: number, y: number, content: string, attributes = ""): string {
  const escaped = content.replaceAll("&", "&amp;").replaceAll("<", "&lt;");
  return `<text ${`x="${x}" y="${y}" ${attributes}`.trim()}>${escaped}</text>`;
}
