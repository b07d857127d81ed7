import { type Row } from "./report.ts";
import { type Sample } from "./sample.ts";
import { Subjects } from "./subjects.ts";

/** One subject of measurement, with everything it measures. Suites live in `src/suites`. */
export interface Suite {
  readonly name: string;
  /** One line for `pnpm bench` without arguments. */
  readonly description: string;
  /** What the ids of its rows begin with, if not with its name alone. */
  readonly prefixes?: readonly string[];
  /** The measures, in the order in which they run. Opens nothing yet. */
  readonly measures: readonly Measure[];
  /** Derives further rows from the measured ones, at the end of a run. */
  summarize?(rows: readonly Row[]): Row[];
}

/** Thrown by a sample whose result is wrong. Its row fails, and the run goes on with the next row. */
export class RowFailure extends Error {
  override readonly name = "RowFailure";
}

/** Something that can be measured: KVS, or a peer. */
export interface Contender {
  /**
   * Gets ready once, before the first sample: starts servers, loads data.
   *
   * @returns What to undo at the end, or why this contender cannot take part on this machine.
   */
  prepare?(context: RunContext): Promise<Prepared>;
  /** Takes one sample. Called many times, alternating with the other contender. */
  run(context: RunContext): Promise<Sample>;
}

/**
 * What `prepare` found: a contender that is ready, perhaps with a note on how it is measured here; or
 * the reason why it is not.
 */
export type Prepared =
  | { readonly type: "ready"; readonly note?: string; dispose?(): Promise<void> | void }
  | { readonly type: "unavailable"; readonly reason: string };

export interface Measure extends Contender {
  /** `suite.measure[.callers]`, without a peer. */
  readonly id: string;
  /** `1/s`, `ms`, `MB/s`, … */
  readonly unit: string;
  /** Which way is better. Default: `more`; times are `less`. */
  readonly better?: "more" | "less";
  /** Samples, or pairs of them, where the usual five would take too long. */
  readonly samples?: number;
  /** How often each side warms up. Default: once. */
  readonly warmUps?: number;
  /** Whether a sample waits until the process does nothing else: for reads, which put nothing off. */
  readonly beginsQuiet?: boolean;
  /** Who is measured against it, each in a row of its own. */
  readonly peers?: readonly Peer[];
  /** It has no row without a peer: another measure of this id has. */
  readonly isOnlyBesidePeers?: boolean;
  /** Its row without a peer is measured only if no peer takes part, so both sides take the same samples. */
  readonly isAloneOnlyWithoutPeers?: boolean;
}

export interface Peer extends Contender {
  /** What follows `@` in the row's id. */
  readonly name: string;
}

/** What a contender may know of the run it is part of. */
export interface RunContext {
  /** Small sizes: the figures only show that everything works. */
  readonly isQuick: boolean;
  /** How often a leader is lost in each way, if the user has said so. */
  readonly losses?: number | undefined;
  /** A factor for the data of the suites `search`, `recall`, `places`, `queries` and `volume`. */
  readonly scale: number;
  /** A sample that is thrown away, so that code is compiled and caches are filled. */
  readonly isWarmUp: boolean;
  /** Opens what takes long to start. */
  readonly subjects: Subjects;
  /** A folder of this run for files; removed at its end. */
  readonly folder: string;
  /** How many operations to do where a full sample does `full`: fewer when quick or warming up. */
  operations(full: number): number;
}

/** A quick sample does this fraction of a full one's operations. */
const QUICK_FRACTION = 1 / 1000;
/** A warm-up does this fraction of a sample's operations: enough to compile the hot paths. */
const WARM_UP_FRACTION = 1 / 4;

/** Makes the context of one sample. */
export function createContext(options: {
  readonly isQuick: boolean;
  readonly losses?: number | undefined;
  readonly scale?: number | undefined;
  readonly isWarmUp: boolean;
  readonly folder: string;
  readonly subjects?: Subjects;
}): RunContext {
  const fraction =
    (options.isQuick ? QUICK_FRACTION : 1) * (options.isWarmUp ? WARM_UP_FRACTION : 1);
  return {
    subjects: new Subjects(false),
    ...options,
    scale: options.scale ?? 1,
    operations: (full) => Math.max(1, Math.round(full * fraction)),
  };
}
