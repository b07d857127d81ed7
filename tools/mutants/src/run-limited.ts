import { spawn } from "node:child_process";
import { readdirSync } from "node:fs";
import { hasProc, readProcessStat } from "../../toolchain/process-stat.ts";

/** How a program ended. */
export interface Ended {
  readonly exitCode: number | null;
  readonly output: string;
  /** The time that its processes computed or slept, in the step that took the longest. */
  readonly longestStepMs: number;
  /** Whether it was killed at its limit. */
  readonly isLate: boolean;
}

interface RunOptions {
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
  /** The limit of each step. */
  readonly limitMs: number;
  /** A new step begins whenever this number changes. Without it, the program has one step. */
  readonly readProgress?: () => number;
}

const SAMPLE_MS = 250;
/**
 * Runs a program with all that it starts, until it ends or has used its time.
 *
 * A limit by the clock would take a busy machine for an endless loop. So only the time counts in which the processes
 * compute or all of them sleep, and waiting for a processor or the disk is free. Without Linux's `/proc` all time counts.
 */
export async function runLimited(
  program: string,
  given: readonly string[],
  { cwd, env, limitMs, readProgress = () => 0 }: RunOptions,
): Promise<Ended> {
  // A group of its own: the processes of the tests end with it.
  const child = spawn(program, given, {
    cwd,
    env,
    detached: true,
    stdio: ["ignore", "pipe", "pipe"],
  });
  const end = (): void => killGroup(child.pid!);
  process.once("exit", end);
  // A process that a failed test has left behind would keep the pipes open.
  child.once("exit", end);
  let output = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8").on("data", (text: string) => (output += text));
  }
  let computedMs = 0;
  let sleptMs = 0;
  let longestStepMs = 0;
  let step = { progress: readProgress(), startMs: 0 };
  const timer = setInterval(() => {
    const sample = sampleGroup(child.pid!);
    computedMs = Math.max(computedMs, sample.computedMs);
    if (sample.isAsleep) sleptMs += SAMPLE_MS;
    const usedMs = computedMs + sleptMs;
    const progress = readProgress();
    if (progress !== step.progress) step = { progress, startMs: usedMs };
    longestStepMs = Math.max(longestStepMs, usedMs - step.startMs);
    if (longestStepMs > limitMs) end();
  }, SAMPLE_MS);
  try {
    const exitCode = await new Promise<number | null>((resolve, reject) => {
      child.once("error", reject);
      child.once("close", resolve);
    });
    return {
      exitCode,
      output,
      longestStepMs,
      isLate: exitCode === null && longestStepMs > limitMs,
    };
  } finally {
    clearInterval(timer);
    process.off("exit", end);
  }
}

function sampleGroup(group: number): { computedMs: number; isAsleep: boolean } {
  const sample = { computedMs: 0, isAsleep: true };
  if (!hasProc) return sample;
  for (const pid of readdirSync("/proc").filter((name) => /^\d+$/u.test(name))) {
    try {
      const status = readProcessStat(Number(pid));
      if (status.group !== group) continue;
      sample.computedMs += status.processorMs + status.endedChildrenMs;
      sample.isAsleep &&= readdirSync(`/proc/${pid}/task`).every(
        (thread) => !["R", "D"].includes(readProcessStat(Number(pid), Number(thread)).state),
      );
    } catch {
      // It has ended since it was listed.
    }
  }
  return sample;
}

function killGroup(pid: number): void {
  try {
    process.kill(-pid, "SIGKILL");
  } catch {
    // It has ended by itself.
  }
}
