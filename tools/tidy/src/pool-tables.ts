import { type Finding } from "./finding.ts";
import { type SourceTree } from "./source-tree.ts";

/** `pnpm generate` writes the two tables of pools on this page. The rest is written by hand. */
export const LIMITS_FILE = "docs/operating/built-in-limits.md";
export const POOLS_FILE = "packages/env/src/pools.ts";

/** A row of the table of pools. */
export interface PoolRow {
  readonly name: string;
  /** The row's doc comment, as one line. */
  readonly text: string;
  /** The source text of each member's value, without quotes. */
  readonly members: ReadonlyMap<string, string>;
}

const ROW = /^ {2}\/\*\*((?:(?!\*\/).)*)\*\/\n {2}(\w+): \{([^}]*)\}/gms;
const MEMBER = /(\w+): "?([^",]+)"?(?:,|\s*$)/g;

/** The first heading of each unit's table, by which the table is found on the page. */
const HEADINGS = { bytes: "memory for", slots: "number of" } as const;
const OUTCOMES: Readonly<Record<string, string>> = {
  wait: "waits",
  spill: "spills to disk",
  fail: "fails",
  drop: "is dropped",
};

/** The manual's tables of pools say what the sources declare. */
export function checkPoolTables(tree: SourceTree): Finding[] {
  if (tree.read(LIMITS_FILE) === renderLimits(tree)) return [];
  return [{ file: LIMITS_FILE, line: 1, message: `is out of date: run "pnpm generate"` }];
}

/** The text of the page of limits, with a line for each pool that has shares. */
export function renderLimits(tree: SourceTree): string {
  const shared = listPools(tree).filter(({ members }) => members.has("share"));
  let page = tree.read(LIMITS_FILE);
  for (const [unit, heading] of Object.entries(HEADINGS)) {
    const oldTable = new RegExp(`^\\| ${heading} \\|.*\\n(?:\\|.*\\n)*`, "m");
    if (!oldTable.test(page)) throw new Error(`${LIMITS_FILE} must have a table "${heading}"`);
    const lines = [
      `| ${heading} | pool size | share | when the share is used up |`,
      "|---|---|---|---|",
      ...shared.filter(({ members }) => members.get("unit") === unit).map(renderRow),
    ];
    page = page.replace(oldTable, () => `${lines.join("\n")}\n`);
  }
  return page;
}

export function listPools(tree: SourceTree): PoolRow[] {
  const source = tree.read(POOLS_FILE);
  const table = source.slice(source.indexOf("export const POOLS"));
  const rows = Array.from(table.matchAll(ROW), ([, comment, name, body]) => ({
    name: name!,
    text: comment!.replaceAll(/\s*\n\s*\*?\s*/g, " ").trim(),
    members: new Map(Array.from(body!.matchAll(MEMBER), ([, key, value]) => [key!, value!.trim()])),
  }));
  if (rows.length !== table.match(/^ {2}\w+: \{/gm)?.length)
    throw new Error(`each row in ${POOLS_FILE} must directly follow a doc comment`);
  return rows;
}

function renderRow({ text, members }: PoolRow): string {
  const [, what, details] = /^(.*?)(?:: (.*?))?\.$/.exec(text)!;
  const outcome = OUTCOMES[members.get("whenFull")!]!;
  const cells = [
    what,
    renderSize(members),
    renderNumber(members.get("share")!),
    details === undefined ? outcome : `${outcome}: ${details}`,
  ];
  return `| ${cells.join(" | ")} |`;
}

function renderSize(members: PoolRow["members"]): string {
  if (members.has("setting")) return `\`${members.get("setting")!}\``;
  const size = members.get("fraction") ?? members.get("size")!;
  const parts = [size === "1" && members.has("fraction") ? "all" : renderNumber(size)];
  if (members.has("sizeMax")) parts.push(`up to ${renderNumber(members.get("sizeMax")!)}`);
  if (members.has("parent")) parts.push("counts as request memory");
  return parts.join(", ");
}

/** Renders a number that is written as `1 / 2`, `8 << 20` or `10_000`. */
function renderNumber(source: string): string {
  if (/^\d+ \/ \d+$/.test(source)) return source.replace(" / ", "/");
  if (/^\d+ << 20$/.test(source)) return source.replace("<< 20", "MiB");
  if (/^[\d_]+$/.test(source))
    return source.replaceAll("_", "").replaceAll(/\B(?=(\d{3})+$)/g, ",");
  throw new Error(
    `a number in ${POOLS_FILE} must look like 1 / 2, 8 << 20 or 10, but got ${source}`,
  );
}
