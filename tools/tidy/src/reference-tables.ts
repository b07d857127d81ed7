/**
 * Generates the manual's tables of settings and metrics. Each table replaces the first table below
 * its heading, and the rest of the page is written by hand.
 */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { type Finding } from "./finding.ts";
import { type SourceTree } from "./source-tree.ts";

export const SETTINGS_PAGE = "docs/operating/configure.md";
export const METRICS_PAGE = "docs/operating/metrics.md";

/** What the sources declare. */
export interface Reference {
  readonly settings: readonly SettingRow[];
  /** The rows for each heading of the page. */
  readonly metrics: Readonly<Record<string, readonly MetricRow[]>>;
}

interface SettingRow {
  readonly path: string;
  readonly flag: string;
  readonly description: string;
  readonly manual?: string;
  /** The default as a user would type it, or `undefined` if it is off or empty. */
  readonly shownDefault: string | undefined;
}

interface MetricRow {
  readonly names: readonly string[];
  readonly help: string;
  readonly labels?: readonly string[];
  readonly manual?: string;
}

/** The headings of the page of settings, each with the first parts of its settings' paths. */
const SETTING_GROUPS: Readonly<Record<string, readonly string[]>> = {
  Network: ["network"],
  "MongoDB drivers": ["mongodb"],
  "Login and access": ["security"],
  "Limits and timeouts": ["limits"],
  Storage: ["storage", "engine"],
  Cluster: ["node", "cluster"],
  "Backups, standbys and verification": ["backup", "restore", "standby", "across", "verify"],
  "Audit and logging": ["audit", "log"],
};

/** The manual's tables of settings and metrics say what the sources declare. */
export function checkReferenceTables(tree: SourceTree, reference: Reference): Finding[] {
  return [...renderReference(tree, reference)]
    .filter(([file, text]) => tree.read(file) !== text)
    .map(([file]) => ({ file, line: 1, message: `is out of date: run "pnpm generate"` }));
}

/**
 * Loads the tables of the repository at `root`. They are imported and not read as text, because
 * many settings compute their names, or take their defaults from other packages.
 */
export async function loadReference(root: string): Promise<Reference> {
  const load = <Module>(file: string): Promise<Module> =>
    import(pathToFileURL(join(root, file)).href) as Promise<Module>;
  const { SETTINGS } = await load<{ SETTINGS: Record<string, Omit<SettingRow, "shownDefault">> }>(
    "apps/server/src/settings/settings.ts",
  );
  const { formatDefault } = await load<{ formatDefault: (setting: object) => string | undefined }>(
    "apps/server/src/settings/setting-schemas.ts",
  );
  const { METRICS } = await load<{ METRICS: Reference["metrics"] }>(
    "packages/server/src/base/metric-table.ts",
  );
  const settings = Object.values(SETTINGS).map((setting) =>
    Object.assign({ shownDefault: formatDefault(setting) }, setting),
  );
  return { settings, metrics: METRICS };
}

/** Returns the text of both pages, by their paths. */
export function renderReference(tree: SourceTree, reference: Reference): Map<string, string> {
  const settings = Map.groupBy(reference.settings, headingOf);
  const metrics = new Map(Object.entries(reference.metrics));
  return new Map([
    [SETTINGS_PAGE, replaceTables(tree.read(SETTINGS_PAGE), settings, renderSettings)],
    [METRICS_PAGE, replaceTables(tree.read(METRICS_PAGE), metrics, renderMetrics)],
  ]);
}

function headingOf({ path }: SettingRow): string {
  const first = path.split(".")[0]!;
  const group = Object.entries(SETTING_GROUPS).find(([, firsts]) => firsts.includes(first));
  if (group === undefined) throw new Error(`the setting ${path} must be in SETTING_GROUPS`);
  return group[0];
}

function replaceTables<Rows>(
  page: string,
  groups: ReadonlyMap<string, Rows>,
  render: (rows: Rows) => string,
): string {
  let text = page;
  for (const [heading, rows] of groups) {
    const section = new RegExp(`^(### ${heading}\\n(?:(?![#|]).*\\n)*)(?:\\|.*\\n)+`, "m");
    if (!section.test(text)) throw new Error(`the manual must have a table below "### ${heading}"`);
    text = text.replace(section, (_, introduction: string) => introduction + render(rows));
  }
  return text;
}

/** The variables have no column, because each is named after its flag. */
function renderSettings(settings: readonly SettingRow[]): string {
  return renderTable(
    ["in the file", "flag", "default", "meaning"],
    settings.map(({ path, flag, shownDefault = "", description, manual }) => [
      renderName(path, manual),
      renderName(flag),
      shownDefault,
      description,
    ]),
  );
}

function renderMetrics(metrics: readonly MetricRow[]): string {
  return renderTable(
    ["metric", "labels", "meaning"],
    metrics.map(({ names, labels = [], help, manual }) => [
      names.map((name) => renderName(name, manual)).join(", "),
      labels.join(", "),
      help,
    ]),
  );
}

function renderName(name: string, link?: string): string {
  return link === undefined ? `\`${name}\`` : `[\`${name}\`](${link})`;
}

function renderTable(headings: readonly string[], rows: readonly (readonly string[])[]): string {
  const rule = `|${"---|".repeat(headings.length)}\n`;
  return renderRow(headings) + rule + rows.map(renderRow).join("");
}

function renderRow(cells: readonly string[]): string {
  const padded = cells.map((cell) => (cell === "" ? " " : ` ${cell.replaceAll("|", "\\|")} `));
  return `|${padded.join("|")}|\n`;
}
