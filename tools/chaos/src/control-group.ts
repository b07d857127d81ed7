/**
 * Control groups below that of this process. They need root, and Linux.
 *
 * Source: the kernel's documentation, admin-guide/cgroup-v1/memory.rst, scheduler/sched-bwc.rst and admin-guide/cgroup-v2.rst.
 */
import { mkdtempSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Sandbox, tryRun } from "./sandbox.ts";

/** Tries to remove the group of a process that has just ended. */
const REMOVE_TRIES = 20;
/** The kernel's default, which container runtimes keep. */
const CPU_PERIOD_MICROS = 100_000;

/** The file of each controller's limit, by the version of control groups. */
const LIMIT_FILES = {
  memory: { 1: "memory.limit_in_bytes", 2: "memory.max" },
  cpu: { 1: "cpu.cfs_quota_us", 2: "cpu.max" },
} as const;

type Controller = keyof typeof LIMIT_FILES;

export interface ControlGroup {
  readonly folder: string;
  readonly version: 1 | 2;
  /** Joins the group, and then becomes the program whose command line follows. */
  readonly command: readonly string[];
}

/** A group that the sandbox removes again; `undefined` where none can be made. */
export function createControlGroup(
  sandbox: Sandbox,
  controller: Controller,
  limit: number,
): ControlGroup | undefined {
  for (const { folder: parent, version } of ownGroups(controller)) {
    try {
      const folder = mkdtempSync(join(parent, "kvs-chaos-"));
      sandbox.later(() => remove(folder));
      writeFileSync(join(folder, LIMIT_FILES[controller][version]), String(limit), { flag: "r+" });
      const command = ["sh", "-c", 'echo $$ > "$0" && exec "$@"', join(folder, "cgroup.procs")];
      return { folder, version, command };
    } catch {
      continue; // also as root: version 2 limits no group below one that has processes of its own
    }
  }
  return undefined;
}

/** The `command` of a group whose members together get this share of a core, as under a container's CPU limit. */
export function createCpuGroup(sandbox: Sandbox, cores: number): readonly string[] | undefined {
  return createControlGroup(sandbox, "cpu", Math.round(cores * CPU_PERIOD_MICROS))?.command;
}

function ownGroups(controller: Controller): Omit<ControlGroup, "command">[] {
  let text: string;
  try {
    text = readFileSync("/proc/self/cgroup", "utf8");
  } catch {
    return [];
  }
  return text.split("\n").flatMap((line): Omit<ControlGroup, "command">[] => {
    const [, controllers = "", path = ""] = /^\d+:([^:]*):(.*)$/.exec(line) ?? [];
    if (controllers.split(",").includes(controller)) {
      return [{ folder: join("/sys/fs/cgroup", controller, path), version: 1 }];
    }
    return line.startsWith("0::") ? [{ folder: join("/sys/fs/cgroup", path), version: 2 }] : [];
  });
}

function remove(folder: string): void {
  for (let tries = 0; tries < REMOVE_TRIES; tries++) {
    try {
      rmdirSync(folder);
      return;
    } catch {
      tryRun("sleep", "0.1"); // its last member is still being taken down
    }
  }
}
