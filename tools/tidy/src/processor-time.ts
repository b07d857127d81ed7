import { readFileSync } from "node:fs";

/** Linux counts these times in ticks of 10 ms on every architecture that Node.js runs on: USER_HZ in proc(5). */
const TICK_MS = 10;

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
  const { ownMs, endedChildrenMs } = timesOf(pid);
  return childrenOf(pid).reduce((sum, child) => sum + treeMs(child), ownMs + endedChildrenMs);
}

function timesOf(pid: number): { readonly ownMs: number; readonly endedChildrenMs: number } {
  const status = readProc(`${pid}/stat`);
  // The program's name may hold spaces. The twelfth field after it is `utime`, and `stime`, `cutime` and `cstime` follow.
  const fields = status.slice(status.lastIndexOf(") ") + 2).split(" ");
  const [user = 0, system = 0, childUser = 0, childSystem = 0] = fields.slice(11, 15).map(Number);
  return { ownMs: (user + system) * TICK_MS, endedChildrenMs: (childUser + childSystem) * TICK_MS };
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
