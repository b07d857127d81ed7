/**
 * A shortcut is a second way to do what general code does too, with the same answers and in less time. Each has a name and
 * a switch, so that tests can compare the two ways, and so that whoever hunts a fault can rule a shortcut out.
 */
import { closestName } from "./closest-name.ts";
import { quote } from "./describe-value.ts";
import { KvsError } from "./kvs-error.ts";
import { type TestHooks } from "./test-hooks.ts";

/** The shortcuts, by name. `savedPercent` is the share of the processor time that one saves in its best case: `pnpm bench shortcuts`. */
export const SHORTCUTS = {
  "few-by-equality": {
    savedPercent: 50,
    does: "takes an equality straight to the index that served the last one",
  },
  "equality-plan": {
    savedPercent: 14,
    does: "plans an equality as the last one on its path was planned",
  },
  "short-range": {
    savedPercent: 83,
    does: "reads the first rows of a range without starting a scan",
  },
  "leaf-count": { savedPercent: 91, does: "counts the rows of a leaf without reading them" },
  "column-groups": { savedPercent: 95, does: "groups the points of a time series by column" },
  "write-by-id": {
    savedPercent: 24,
    does: "writes a document by its _id without parsing a filter",
  },
  "write-any-match": {
    savedPercent: 56,
    does: "writes any one matching document without a transaction",
  },
  "flat-update": {
    savedPercent: 25,
    does: "applies $set and $inc of top-level fields without compiling them",
  },
  "encoded-fields": { savedPercent: 52, does: "makes index entries without decoding the document" },
  "first-taken": {
    savedPercent: 20,
    does: "finds that many new ids are free by one read of the gap around them",
  },
  "entry-run": {
    savedPercent: 46,
    does: "builds an index from sorted runs of entries, without locks",
  },
  "short-document": {
    savedPercent: 41,
    does: "handles a document of up to 32 KiB without the code that can pause",
  },
  "commit-at-once": {
    savedPercent: 36,
    does: "takes a write to the log within its call, if nothing makes it wait",
  },
  "commit-following": {
    savedPercent: 81,
    does: "lets the next write of a key begin before the last one is durable",
  },
  "blind-put": { savedPercent: 28, does: "commits a plain put on a server without a lock" },
  "batch-run": {
    savedPercent: 49,
    does: "applies several short commits of a cluster with one log record",
  },
  "bulk-insert": { savedPercent: 51, does: "writes ascending rows as whole leaves" },
} as const;

/** Shortcuts that the general code has replaced. The options still accept their names, which have no effect. */
const RETIRED_SHORTCUTS = ["byte-filter", "row-grouping", "update-in-place"] as const;

/** The name of a shortcut that exists. */
type CurrentShortcutName = keyof typeof SHORTCUTS;

/** A name that the options accept. */
export type ShortcutName = CurrentShortcutName | (typeof RETIRED_SHORTCUTS)[number];

/** The switch of one shortcut. */
export interface Shortcut {
  readonly isOn: boolean;
  /** Call it where the shortcut has done the work. Tests hear of it as the probe `shortcut.NAME`. */
  noteTaken(): void;
}

export type Shortcuts = Readonly<Record<ShortcutName, Shortcut>>;

/** The switches of an `Environment`. A component reads them once, when it is made. */
export function shortcutsOf(environment: {
  readonly hooks: TestHooks;
  readonly shortcutsOff?: readonly ShortcutName[] | undefined;
}): Shortcuts {
  const { hooks, shortcutsOff = [] } = environment;
  const entries = [...shortcutNames(), ...RETIRED_SHORTCUTS].map(
    (name): [ShortcutName, Shortcut] => {
      const state = `shortcut.${name}`;
      return [name, { isOn: !shortcutsOff.includes(name), noteTaken: () => hooks.probe(state) }];
    },
  );
  return Object.fromEntries(entries) as Shortcuts;
}

/** The names of all shortcuts, in the order of the table. */
export function shortcutNames(): CurrentShortcutName[] {
  return Object.keys(SHORTCUTS) as CurrentShortcutName[];
}

/**
 * The shortcuts that a person has named. The name `all` stands for all of them, and a retired name for none.
 *
 * @throws {KvsError} `BAD_OPTION` for an unknown name.
 */
export function parseShortcuts(given: readonly string[]): ShortcutName[] {
  const names = shortcutNames();
  const known = ["all", ...names];
  const accepted: readonly string[] = [...known, ...RETIRED_SHORTCUTS];
  const unknown = given.find((name) => !accepted.includes(name));
  if (unknown === undefined)
    return names.filter((name) => given.includes(name) || given.includes("all"));
  const meant = closestName(unknown, known);
  const advice = meant === undefined ? `use ${known.join(", ")}` : `did you mean ${quote(meant)}?`;
  const message = `there is no shortcut ${quote(unknown)}; ${advice}`;
  throw new KvsError("BAD_OPTION", message, { outcome: "none" });
}
