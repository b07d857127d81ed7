import { existsSync, readFileSync, readdirSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { readProcessStat } from "../../toolchain/process-stat.ts";

/**
 * Processor time in microseconds that a process has used so far, all threads, user and system.
 *
 * @param pid Default: this process, exact; another one in steps of 10 ms.
 * @throws Error if there is no such process, or no /proc.
 */
export function cpuMicrosOf(pid?: number): number {
  if (pid === undefined) {
    const usage = process.cpuUsage();
    return usage.user + usage.system;
  }
  return readProcessStat(pid).processorMs * 1000;
}

/**
 * As `cpuMicrosOf`, but from the scheduler's counters, which have nanoseconds. The time of a thread
 * that has ended is missing, so this suits servers that keep their threads.
 *
 * Source: Documentation/scheduler/sched-stats.rst of Linux.
 */
export function exactCpuMicrosOf(pid: number): number {
  let nanos = 0;
  for (const thread of readdirSync(`/proc/${pid}/task`)) {
    try {
      nanos += Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8"), 10);
    } catch (error) {
      // The thread may have ended since the folder was listed.
      if (existsSync(`/proc/${pid}/task/${thread}`)) throw error;
    }
  }
  return nanos / 1000;
}

/** As `cpuMicrosOf`, of the thread that runs a process's event loop. */
export function mainThreadMicrosOf(pid: number): number {
  return readProcessStat(pid, pid).processorMs * 1000;
}

/** Waits until a process uses less than a fifth of a core, for a minute at most. */
export async function untilIdle(pid?: number): Promise<void> {
  for (let looks = 0; looks < 300; looks++) {
    const before = cpuMicrosOf(pid);
    await sleep(200);
    if (cpuMicrosOf(pid) - before < 40_000) return;
  }
}
