import { type DocumentValue } from "@kvs/codec";
import { type Database } from "@kvs/protocol";
import { type Db } from "mongodb";
import { differenceOf } from "./difference.ts";
import { drawScenario, kindOf } from "./draw-scenario.ts";
import { type Difference, judge } from "./judge.ts";
import { MongoSide } from "./mongo-side.ts";
import { type Report, comparisonsOf, describeCase } from "./report.ts";
import { type Recording, type Scenario, isRead } from "./scenario.ts";
import { show } from "./show.ts";
import { shrink } from "./shrink.ts";

/** Scenarios under way at once, so that each database works while the other does. */
const LANES = 4;

export interface RunOptions {
  readonly seed: number;
  /** The numbers of the scenarios to run. */
  readonly numbers: Iterator<number>;
  /** No scenario begins after so many. */
  readonly comparisons: number;
  /** Of the usual number of calls in a scenario. */
  readonly share: number;
  /** How many differences are shrunk and printed; the run ends with the last. */
  readonly cases: number;
  readonly print: (text: string) => void;
  readonly onRecording: (number: number, recording: Recording) => void;
}

/** Runs scenarios on both databases, and adds what they come to to a report. */
export class Run {
  readonly #ours: Database;
  readonly #options: RunOptions;
  readonly #report: Report;
  #collections = 0;
  /** What the differences that were shrunk look like. Another of the same look is only counted. */
  readonly #looks = new Set<string>();

  constructor(ours: Database, report: Report, options: RunOptions) {
    this.#ours = ours;
    this.#report = report;
    this.#options = options;
  }

  async against(theirs: Db): Promise<void> {
    const lanes = Array.from(
      { length: LANES },
      (_, lane) => new MongoSide(theirs.collection(`lane${lane}`)),
    );
    await Promise.all(lanes.map((lane) => this.#runLane(lane)));
  }

  async #runLane(mongo: MongoSide): Promise<void> {
    const { seed, numbers, share, comparisons, cases, onRecording } = this.#options;
    while (comparisonsOf(this.#report) < comparisons && this.#looks.size < cases) {
      const { done, value: number } = numbers.next();
      if (done === true) return;
      const recording = await mongo.record(drawScenario(seed, number, share));
      onRecording(number, recording);
      for (const difference of await this.#count(mongo, number, recording)) {
        if (this.#looks.size >= cases || this.#looks.has(lookOf(difference))) continue;
        this.#looks.add(lookOf(difference));
        const text = `--seed ${seed} --scenario ${number}: ${await this.#shrunk(mongo, recording, difference)}`;
        this.#report.cases.push(text);
        this.#options.print(text);
      }
    }
  }

  async #count(
    mongo: MongoSide,
    number: number,
    recording: Recording,
  ): Promise<readonly Difference[]> {
    const { comparisons, explained, differences } = await judge(
      this.#ours,
      `c${this.#collections++}`,
      recording,
    );
    const report = this.#report;
    report.scenarios++;
    report.calls += recording.calls.length;
    report.comparisons[kindOf(number)] = (report.comparisons[kindOf(number)] ?? 0) + comparisons;
    for (const name of explained) report.known[name] = (report.known[name] ?? 0) + 1;
    const left: Difference[] = [];
    for (const difference of differences) {
      if (await isOfOptimizer(mongo, difference)) report.optimized++;
      else left.push(difference);
    }
    report.unexplained += left.length;
    return left;
  }

  async #shrunk(
    mongo: MongoSide,
    { documents, calls }: Scenario,
    first: Difference,
  ): Promise<string> {
    let difference = first;
    const stillDiffers = async (scenario: Scenario): Promise<boolean> => {
      const { differences } = await judge(
        this.#ours,
        `c${this.#collections++}`,
        await mongo.record(scenario),
      );
      const found = differences.find(
        ({ at, kind }) => at === scenario.calls.length - 1 && kind === first.kind,
      );
      difference = found ?? difference;
      return found !== undefined;
    };
    // Most differences need neither the history nor the indexes, and each try is much faster without them.
    const writes = calls.slice(0, first.at).filter((call) => !isRead(call));
    const indexes = first.indexes.filter((call) => call !== first.call);
    const starts = [
      { documents: first.before, calls: [first.call] },
      { documents: first.before, calls: [...indexes, first.call] },
      { documents, calls: [...writes, first.call] },
    ];
    for (const start of starts) {
      if (await stillDiffers(start))
        return describeCase(await shrink(start, stillDiffers), difference);
    }
    return `not repeatable: ${describeCase(starts[2]!, first)}`;
  }
}

/** Whether MongoDB gives the answer of KVS once it may neither move nor merge the stages of a pipeline. */
async function isOfOptimizer(mongo: MongoSide, difference: Difference): Promise<boolean> {
  const { call, before } = difference;
  if (call.method !== "aggregate" || !isRead(call)) return false;
  const stages = call.operand as readonly DocumentValue[];
  const operand = stages.flatMap((stage) => [{ $_internalInhibitOptimization: {} }, stage]);
  const { answers } = await mongo.record({ documents: before, calls: [{ ...call, operand }] });
  return differenceOf({ ...difference, theirs: answers[0]! }) === undefined;
}

/** Differences of one cause mostly have the same kind, method, errors and operators. */
function lookOf({ kind, call, ours, theirs }: Difference): string {
  const codes = [ours, theirs].map(({ errors }) => errors?.[0]!.code);
  const operators = kind === "result" ? new Set(show(call).match(/\$\w+(?=:)/g)) : [];
  return [kind, call.method, ...codes, ...operators].join();
}
