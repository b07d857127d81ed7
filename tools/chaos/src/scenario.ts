import { type Random } from "@kvs/env";
import { type Sandbox } from "./sandbox.ts";

/** One way to break real processes on real files. */
export interface Scenario {
  readonly name: string;
  readonly description: string;
  /** Rounds unless told; what a round is, the description says. */
  readonly rounds: number;
  /** Whether a run of all scenarios leaves it out, for it takes too long. */
  readonly isOnlyByName?: boolean;
  run(context: ScenarioContext): Promise<ScenarioResult>;
}

export interface ScenarioContext {
  /** Decides what is drawn, not what happens: real processes do not repeat themselves. */
  readonly random: Random;
  /** A folder of this run, and the mounts below it. */
  readonly sandbox: Sandbox;
  /** Deliberate bugs to put into the processes that write. */
  readonly mutants: readonly string[];
  /** Where a scenario that records what clients did writes it, if that is wanted. */
  readonly historyFile?: string | undefined;
  /** The time that the user has given to this scenario, for one that plans its stages. */
  readonly minutes?: number | undefined;
  /** Whether another round is wanted, after so many. */
  readonly wantsMore: (roundsDone: number) => boolean;
  /** Tells the user how far the run is. */
  readonly progress: (text: string) => void;
}

export interface ScenarioResult {
  readonly rounds: number;
  /** Batches, or other things that clients asked for, whose answers were seen. */
  readonly acknowledged: number;
  /** Promises that were broken; empty if all is well. */
  readonly violations: readonly string[];
  /** Why nothing, or only a part, was tried. */
  readonly skipped?: string;
  /** What happened how often. */
  readonly counts: Readonly<Record<string, number>>;
}

/** The result of a scenario that this machine or user cannot run. */
export function skippedBecause(reason: string): ScenarioResult {
  return { rounds: 0, acknowledged: 0, violations: [], skipped: reason, counts: {} };
}
