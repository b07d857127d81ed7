import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { PAIRS_FULL, PAIRS_MAX, PAIRS_QUICK, alternate } from "./alternation.ts";
import { type Row, type Skipped } from "./report.ts";
import { type Sample } from "./sample.ts";
import { median, medianOfPresent, ratioOf, spreadOf } from "./statistics.ts";
import { Subjects } from "./subjects.ts";
import {
  type Contender,
  type Measure,
  type Peer,
  RowFailure,
  type RunContext,
  createContext,
} from "./suite.ts";
import { untilQuiet } from "./until-quiet.ts";

/** Where the files of a run are: beside the sources, on a real disk, where /tmp may be memory. */
const FILES_FOLDER = join(import.meta.dirname, "../node_modules/.cache");

/** What to run, and how thoroughly. */
export interface RunOptions {
  readonly isQuick: boolean;
  /** Samples of each row, or pairs of them, in place of the row's usual number. */
  readonly samples?: number | undefined;
  readonly losses?: number | undefined;
  readonly scale?: number | undefined;
  /** Whether this row is wanted; `id` is complete, with the peer if there is one. */
  readonly wantsRow: (id: string) => boolean;
  /** Whether this peer is wanted at all. */
  readonly wantsPeer: (name: string) => boolean;
  /** Hears what is about to run. */
  readonly progress: (line: string) => void;
  /** Gets each row when it has ended, or has been skipped. */
  readonly onRow: (row: Row | Skipped) => void;
}

/** Runs the wanted rows of `measures`, one after the other. */
export async function runMeasures(
  measures: readonly Measure[],
  options: RunOptions,
): Promise<void> {
  mkdirSync(FILES_FOLDER, { recursive: true });
  const folder = mkdtempSync(join(FILES_FOLDER, "kvs-bench-"));
  const subjects = new Subjects(options.isQuick);
  try {
    for (const measure of measures)
      await new MeasureRun(measure, options, { folder, subjects }).run();
  } finally {
    await subjects.close();
    rmSync(folder, { recursive: true, force: true });
  }
}

/** What the measures of a run have in common. */
type RunPlace = Pick<RunContext, "folder" | "subjects">;

/** One measure with its peers: prepares, warms up, alternates, cleans up. */
class MeasureRun {
  readonly #measure: Measure;
  readonly #options: RunOptions;
  readonly #place: RunPlace;

  constructor(measure: Measure, options: RunOptions, place: RunPlace) {
    this.#measure = measure;
    this.#options = options;
    this.#place = place;
  }

  async run(): Promise<void> {
    const measure = this.#measure;
    const peers = (measure.peers ?? []).filter(
      (peer) => this.#options.wantsPeer(peer.name) && this.#options.wantsRow(rowId(measure, peer)),
    );
    const wantsOwnRow = measure.isOnlyBesidePeers !== true && this.#options.wantsRow(measure.id);
    if (wantsOwnRow || peers.length > 0) {
      await this.#whilePrepared(measure, measure.id, async (note) => {
        const isFallback = measure.isAloneOnlyWithoutPeers === true;
        if (wantsOwnRow && !isFallback) await this.#measureAlone(note);
        let hasPeer = false;
        for (const peer of peers) {
          await this.#whilePrepared(peer, rowId(measure, peer), (theirs) => {
            hasPeer = true;
            return this.#compareWith(peer, theirs ?? note);
          });
        }
        if (wantsOwnRow && isFallback && !hasPeer) await this.#measureAlone(note);
      });
    }
  }

  async #whilePrepared(
    contender: Contender,
    id: string,
    body: (note: string | undefined) => Promise<void>,
  ): Promise<void> {
    this.#options.progress(id);
    const prepared = await contender.prepare?.(this.#context(false));
    if (prepared?.type === "unavailable") {
      this.#options.onRow({ id, reason: prepared.reason });
      return;
    }
    try {
      await body(prepared?.note);
    } catch (error) {
      if (!(error instanceof RowFailure)) throw error;
      this.#options.onRow({ id, reason: error.message, hasFailed: true });
    } finally {
      await prepared?.dispose?.();
    }
  }

  async #measureAlone(note: string | undefined): Promise<void> {
    const { id, unit } = this.#measure;
    const samples: Sample[] = [];
    await this.#warmUp(this.#measure);
    for (let taken = 0; taken < this.#pairs; taken++) {
      samples.push(await this.#sample(this.#measure));
    }
    const values = samples.map(({ value }) => value);
    this.#options.onRow({
      id,
      unit,
      value: median(values),
      spread: samples.length === 1 ? (samples[0]!.spread ?? spreadOf(values)) : spreadOf(values),
      ...costsOf(samples),
      ...(note === undefined ? {} : { note }),
    });
  }

  async #compareWith(peer: Peer, note: string | undefined): Promise<void> {
    const measure = this.#measure;
    const ours: Sample[] = [];
    const theirs: Sample[] = [];
    await this.#warmUp(measure, peer);
    const isCountGiven =
      this.#options.isQuick || (this.#options.samples ?? measure.samples) !== undefined;
    const better = measure.better ?? "more";
    for (const { side } of alternate(isCountGiven ? this.#pairs : PAIRS_MAX)) {
      if (side === "ours") ours.push(await this.#sample(measure));
      else theirs.push(await this.#sample(peer));
      const isRoundEnd = ours.length === theirs.length && ours.length % this.#pairs === 0;
      if (isRoundEnd && isConsistent(compared(ours, theirs, better), better)) break;
    }
    this.#options.onRow({
      id: rowId(measure, peer),
      unit: measure.unit,
      peer: peer.name,
      ...compared(ours, theirs, better),
      ...costsOf(ours),
      ...(note === undefined ? {} : { note }),
    });
  }

  get #pairs(): number {
    const { isQuick, samples = this.#measure.samples } = this.#options;
    return isQuick ? PAIRS_QUICK : (samples ?? PAIRS_FULL);
  }

  /** A quick run shows that everything works, warm or not. */
  async #warmUp(...contenders: readonly Contender[]): Promise<void> {
    if (this.#options.isQuick) return;
    // No row pays for the garbage of the one before. Any later collection would undo the warm-up of the
    // clients in this process: V8 drops the code that was compiled for classes without instances.
    globalThis.gc?.();
    for (let left = this.#measure.warmUps ?? 1; left > 0; left--) {
      for (const contender of contenders) await this.#sample(contender, true);
    }
  }

  async #sample(contender: Contender, isWarmUp = false): Promise<Sample> {
    if (this.#measure.beginsQuiet === true && !this.#options.isQuick) await untilQuiet();
    return contender.run(this.#context(isWarmUp));
  }

  #context(isWarmUp: boolean): RunContext {
    const { isQuick, losses, scale } = this.#options;
    return createContext({ isQuick, losses, scale, isWarmUp, ...this.#place });
  }
}

type Comparison = Required<Pick<Row, "value" | "peerValue" | "ratio" | "spread" | "pairs">>;

function compared(
  ours: readonly Sample[],
  theirs: readonly Sample[],
  better: "more" | "less",
): Comparison {
  const ratios = ours.map(({ value }, pair) => ratioOf(value, theirs[pair]!.value, better));
  return {
    value: median(ours.map(({ value }) => value)),
    peerValue: median(theirs.map(({ value }) => value)),
    ratio: median(ratios),
    spread: spreadOf(ratios),
    pairs: ratios.length,
  };
}

/** Whether the ratio and the quotient of the two medians name the same winner, and differ by at most a fifth. */
function isConsistent({ value, peerValue, ratio }: Comparison, better: "more" | "less"): boolean {
  const quotient = ratioOf(value, peerValue, better);
  return (ratio - 1) * (quotient - 1) >= 0 && Math.max(ratio / quotient, quotient / ratio) <= 1.2;
}

/** The id of a row: the measure's alone, or against a peer. */
function rowId(measure: Measure, peer?: Peer): string {
  return peer === undefined ? measure.id : `${measure.id}@${peer.name}`;
}

/** Every row a suite can give, in order. */
export function rowIdsOf(measures: readonly Measure[]): string[] {
  return measures.flatMap((measure) => [
    ...(measure.isOnlyBesidePeers === true ? [] : [measure.id]),
    ...(measure.peers ?? []).map((peer) => rowId(measure, peer)),
  ]);
}

function costsOf(
  samples: readonly Sample[],
): Pick<Row, "cpuMicrosPerOp" | "mainPercent" | "p50" | "p99"> {
  const cpuMicrosPerOp = medianOfPresent(samples.map((sample) => sample.cpuMicrosPerOp));
  const mainPercent = medianOfPresent(samples.map((sample) => sample.mainPercent));
  const p50 = medianOfPresent(samples.map((sample) => sample.p50));
  const p99 = medianOfPresent(samples.map((sample) => sample.p99));
  return {
    ...(cpuMicrosPerOp === undefined ? {} : { cpuMicrosPerOp }),
    ...(mainPercent === undefined ? {} : { mainPercent }),
    ...(p50 === undefined ? {} : { p50 }),
    ...(p99 === undefined ? {} : { p99 }),
  };
}
