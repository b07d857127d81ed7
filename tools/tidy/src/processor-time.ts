import { readFileSync } from "node:fs";
import { type ProcessStat, readProcessStat } from "../../toolchain/process-stat.ts";

/** The processor time of this process so far, together with that of all programs that it has started. */
export function processorMs(): number {
  const { user, system } = process.cpuUsage();
  const runningMs = childrenOf(process.pid).reduce((sum, pid) => sum + treeMs(pid), 0);
  return (user + system) / 1000 + childrenProcessorMs() + runningMs;
}

/**
 * The processor time of the children of this process that have ended, and of their children in turn. Only Linux tells it, so
 * it is 0 on other systems.
 */
export function childrenProcessorMs(): number {
  return timesOf(process.pid).endedChildrenMs;
}

function treeMs(pid: number): number {
  const { processorMs: ownMs, endedChildrenMs } = timesOf(pid);
  return childrenOf(pid).reduce((sum, child) => sum + treeMs(child), ownMs + endedChildrenMs);
}

/** Both times are 0 if the process has just ended, or the system has no /proc. */
function timesOf(pid: number): Pick<ProcessStat, "processorMs" | "endedChildrenMs"> {
  try {
    return readProcessStat(pid);
  } catch {
    return { processorMs: 0, endedChildrenMs: 0 };
  }
}

function childrenOf(pid: number): number[] {
  return readProc(`${pid}/task/${pid}/children`).split(" ").filter(Boolean).map(Number);
}

/** Empty if the process has just ended, or the system has no such files. */
function readProc(path: string): string {
  try {
    return readFileSync(`/proc/${path}`, "latin1");
  } catch {
    return "";
  }
}
