import { type ChildProcess, spawnSync } from "node:child_process";

/** How long an interrupted program may clean up before it is killed. */
const GRACE_MS = 3000;

/**
 * Interrupts `child` when `stop` is aborted, and kills the processes that `child` leaves behind when
 * it exits. SIGINT alone is not enough, because a test may have frozen or detached a server.
 *
 * Except on Windows, `child` must lead a process group of its own.
 */
export function superviseProcessTree(child: ChildProcess, stop: AbortSignal): void {
  const { pid } = child;
  if (pid === undefined) return;
  let groups = process.platform === "win32" ? [] : [pid];
  const interrupt = (): void => {
    if (process.platform === "win32") {
      spawnSync("taskkill", ["/pid", String(pid), "/t", "/f"]);
      return;
    }
    groups = listGroupsBelow(pid);
    signalGroups(groups, "SIGINT");
    setTimeout(() => child.kill("SIGKILL"), GRACE_MS).unref();
  };
  child.once("exit", () => {
    stop.removeEventListener("abort", interrupt);
    signalGroups(groups, "SIGKILL");
  });
  if (stop.aborted) interrupt();
  else stop.addEventListener("abort", interrupt);
}

/** Lists the process groups of `leader` and its descendants. Without `ps`, only its own is known. */
function listGroupsBelow(leader: number): number[] {
  const words = ["-A", "-o", "pid=", "-o", "ppid=", "-o", "pgid="];
  const { status, stdout } = spawnSync("ps", words, { encoding: "utf8" });
  const rows = status === 0 ? [...stdout.matchAll(/(\d+) +(\d+) +(\d+)/g)] : [];
  const childrenOf = Map.groupBy(rows, (row) => Number(row[2]));
  const descendants = new Set([leader]);
  const groups = new Set([leader]);
  for (const parent of descendants) {
    for (const [, pid, , group] of childrenOf.get(parent) ?? []) {
      descendants.add(Number(pid));
      groups.add(Number(group));
    }
  }
  // Signalling the groups 0 and 1 has a special meaning: this process's group, and all processes.
  return [...groups].filter((group) => group > 1);
}

function signalGroups(groups: readonly number[], signal: NodeJS.Signals): void {
  for (const group of groups) {
    try {
      process.kill(-group, signal);
    } catch {
      // All processes of the group have exited.
    }
  }
}
