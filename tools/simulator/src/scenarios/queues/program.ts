import { type Clock, type Random, isKvsError, sleep } from "@kvs/env";
import { type Database } from "@kvs/protocol";
import { type ClusterNotes } from "../cluster/cluster-notes.ts";

/** What a process of the application needs for one of its roles. */
export interface Program {
  readonly database: Database;
  readonly clock: Clock;
  readonly random: Random;
  readonly notes: ClusterNotes;
  readonly ttlMs: number;
  /** False once the faults have ended. The program then begins nothing new. */
  isBusy(): boolean;
  /** Marks a place soon after which the process may be killed or frozen. */
  mayFail(): void;
}

/** Takes the time of some work, in which the process may fail. Now and then that is longer than the time to live. */
export function spendTime(program: Program): Promise<void> {
  const { clock, random, ttlMs } = program;
  program.mayFail();
  return sleep(clock, random.below(random.chance(0.1) ? 2 * ttlMs : 20));
}

/** What a writer knows of its write. It stays `unknown` if the writer dies. */
export type Outcome = "committed" | "none" | "unknown";

export function contradicts(outcome: Outcome, isStored: boolean): boolean {
  return outcome === (isStored ? "none" : "committed");
}

/** A holder may be told of its loss, beside what any client may be told. @param state Counts the losses. */
export function noteRefusal({ notes }: Program, error: unknown, state: string): void {
  if (isKvsError(error, "LEASE_LOST")) notes.probe(state);
  else notes.refused(error);
}
