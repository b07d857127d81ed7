/** Reads /proc/PID/stat for all tools. Only Linux has it. Source: proc_pid_stat(5). */
import { existsSync, readFileSync } from "node:fs";

/** Whether this system describes its processes in /proc. */
export const hasProc: boolean = existsSync("/proc/self/stat");

export interface ProcessStat {
  /** One letter: `R` runs or waits for a processor, `S` waits for an event, `D` waits for a disk. */
  readonly state: string;
  /** The id of its process group. */
  readonly group: number;
  /** The processor time of all its threads, in user and in system mode. */
  readonly processorMs: number;
  /** The processor time of its children that have ended, and of their children in turn. */
  readonly endedChildrenMs: number;
  readonly residentPages: number;
}

/** Linux counts these times in ticks of 10 ms on every architecture that Node.js runs on: USER_HZ in proc(5). */
const TICK_MS = 10;

/**
 * The figures of a process, or of one of its threads.
 *
 * @throws {Error} if it has ended, or the system has no /proc.
 */
export function readProcessStat(pid: number, thread?: number): ProcessStat {
  const folder = thread === undefined ? `/proc/${pid}` : `/proc/${pid}/task/${thread}`;
  return parseProcessStat(readFileSync(`${folder}/stat`, "utf8"));
}

/** @throws {Error} if the line ends before the processor times. */
export function parseProcessStat(line: string): ProcessStat {
  // Field 2 is the program's name in parentheses. It may itself hold spaces and parentheses.
  const fromThird = line.slice(line.lastIndexOf(")") + 2).split(" ");
  const field = (number: number): number => Number(fromThird[number - 3]);
  const processorMs = (field(14) + field(15)) * TICK_MS;
  if (Number.isNaN(processorMs)) throw new Error(`no processor times in ${JSON.stringify(line)}`);
  return {
    state: fromThird[0]!,
    group: field(5),
    processorMs,
    endedChildrenMs: (field(16) + field(17)) * TICK_MS,
    residentPages: field(24),
  };
}
