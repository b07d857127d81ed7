import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type ControlGroup, createControlGroup } from "./control-group.ts";
import { type Sandbox } from "./sandbox.ts";

/** By the version of control groups. */
const PEAK_FILES = { 1: "memory.max_usage_in_bytes", 2: "memory.peak" } as const;

/** A control group whose members together have so much memory: what exceeds it is ended by the system, as in a container. */
export class MemoryGroup {
  readonly #group: ControlGroup;

  private constructor(group: ControlGroup) {
    this.#group = group;
  }

  /** @returns `undefined` where no such group can be made: it needs root, and Linux. */
  static create(sandbox: Sandbox, limitBytes: number): MemoryGroup | undefined {
    const group = createControlGroup(sandbox, "memory", limitBytes);
    return group && new MemoryGroup(group);
  }

  /** What becomes a member, and then the program whose command line follows. */
  get command(): readonly string[] {
    return this.#group.command;
  }

  /** The most that was used at a time, files that the system keeps in memory among it. */
  get peakBytes(): number {
    const { folder, version } = this.#group;
    return Number(readFileSync(join(folder, PEAK_FILES[version]), "utf8"));
  }
}
