/**
 * A shortcut is a second way to do what general code does too, with the same answers and in less time. Each has a name and
 * a switch, so that tests can compare the two ways, and so that whoever hunts a fault can rule a shortcut out.
 */
import { closestName } from "./closest-name.ts";
import { quote } from "./describe-value.ts";
import { KvsError } from "./kvs-error.ts";
import { type TestHooks } from "./test-hooks.ts";

/**
 * The shortcuts (fast paths that can be turned off), by name. `savedPercent` is the percentage of
 * CPU time that a shortcut saves in its best case, as measured by `pnpm bench shortcuts`.
 */
export const SHORTCUTS = {
  "few-by-equality": {
    savedPercent: 50,
    does: "sends an equality query straight to the index that served the previous one",
  },
  "equality-plan": {
    savedPercent: 14,
    does: "reuses the plan of the previous equality query on the same field",
  },
  "short-range": {
    savedPercent: 83,
    does: "reads the first rows of a range without starting a scan",
  },
  "leaf-count": { savedPercent: 91, does: "counts the rows of a B-tree leaf without reading them" },
  "stored-count": {
    savedPercent: 96,
    does: "takes the count of a whole collection from a counter",
  },
  "unordered-scan": {
    savedPercent: 85,
    does: "scans in _id order if the insertion order cannot affect the result",
  },
  "sort-by-position": {
    savedPercent: 83,
    does: "scans in _id order for a sort, and breaks its ties by insertion order",
  },
  "filter-first": {
    savedPercent: 89,
    does: "tests a filter in _id order, and then reads only the matches in insertion order",
  },
  "row-lengths": {
    savedPercent: 70,
    does: "stores the lengths of a document's objects and arrays, so that scans jump over them",
  },
  "column-groups": { savedPercent: 95, does: "groups the points of a time series by column" },
  "equality-join": {
    savedPercent: 79,
    does: "joins by equality through a table of keys, without a query for each document",
  },
  "write-by-id": {
    savedPercent: 24,
    does: "writes a document by its _id without parsing a filter",
  },
  "write-any-match": {
    savedPercent: 56,
    does: "writes a single matching document without a transaction",
  },
  "flat-update": {
    savedPercent: 25,
    does: "applies $set and $inc of top-level fields without compiling them",
  },
  "encoded-fields": {
    savedPercent: 52,
    does: "builds index entries without decoding the document",
  },
  "first-taken": {
    savedPercent: 20,
    does: "checks that many new ids are unused with one read of their key range",
  },
  "entry-run": {
    savedPercent: 46,
    does: "builds an index from sorted runs, without locking documents",
  },
  "short-document": {
    savedPercent: 41,
    does: "processes a document of up to 32 KiB without yielding to the event loop",
  },
  "commit-at-once": {
    savedPercent: 36,
    does: "appends a write to the log synchronously, if it does not have to wait",
  },
  "commit-following": {
    savedPercent: 81,
    does: "lets the next write or transaction on a key begin before the previous one is durable",
  },
  "blind-put": { savedPercent: 28, does: "commits a plain put on a server without a lock" },
  "batch-run": {
    savedPercent: 49,
    does: "applies several short commits of a cluster with one log record",
  },
  "bulk-insert": {
    savedPercent: 51,
    does: "writes rows with ascending keys as whole B-tree leaves",
  },
} as const;

/** Shortcuts that the general code has replaced. The options still accept their names, which have no effect. */
const RETIRED_SHORTCUTS = ["byte-filter", "row-grouping", "update-in-place"] as const;

/** The name of a shortcut (an optional fast path) in this version of KVS. */
type CurrentShortcutName = keyof typeof SHORTCUTS;

/** The name of a shortcut, as accepted in options. */
export type ShortcutName = CurrentShortcutName | (typeof RETIRED_SHORTCUTS)[number];

/** The on/off switch of one shortcut (an optional fast path). */
export interface Shortcut {
  readonly isOn: boolean;
  /** Records that the shortcut was used. Tests observe this as the probe `shortcut.NAME`. */
  noteTaken(): void;
}

export type Shortcuts = Readonly<Record<ShortcutName, Shortcut>>;

/**
 * Returns the shortcut switches of an `Environment`. A component reads them once, when it is
 * created.
 */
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

/** Returns the names of all shortcuts, in the order of `SHORTCUTS`. */
export function shortcutNames(): CurrentShortcutName[] {
  return Object.keys(SHORTCUTS) as CurrentShortcutName[];
}

/**
 * Parses a user's list of shortcut names. `all` selects all shortcuts, and the names of retired
 * shortcuts are ignored.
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
  const message = `unknown shortcut ${quote(unknown)}; ${advice}`;
  throw new KvsError("BAD_OPTION", message, { outcome: "none" });
}
