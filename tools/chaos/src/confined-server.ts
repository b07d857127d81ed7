import { readFileSync } from "node:fs";
import { setTimeout as wait } from "node:timers/promises";
import { SERVER_MAIN, ServerProcess } from "@kvs/server-app/testing";
import { MemoryGroup } from "./memory-group.ts";
import { type ScenarioContext } from "./scenario.ts";

const MIB: number = 1 << 20;
/** What the server's process may use in all; without a control group, what its peak is compared with. */
const LIMIT_BYTES: number = 512 * MIB;
/** What the manual says that the network thread adds. Requests have the same memory with and without it. */
const THREAD_BYTES: number = 80 * MIB;
/** For the description of a scenario whose rounds follow `hasNetworkThreadIn`. */
export const ROUND_TEXT =
  "a round is one server with 512 MB, or in every second round with a network thread and 592 MB";
/** A load that takes longer hangs. */
export const LOAD_MS = 280_000;
/** How long others may wait for a small request meanwhile, at full size: a busy machine keeps no time. */
export const OTHERS_WAIT_MS = 5000;
/** Memory is judged, so no request ends before its load. */
export const PATIENCE: { readonly timeoutMs: number; readonly connectTimeoutMs: number } = {
  timeoutMs: LOAD_MS,
  connectTimeoutMs: LOAD_MS,
};
/** On a busy machine a client that encodes or decodes a long list is silent for a long time. */
const TIME_FLAGS: Readonly<Record<LoadSize, readonly string[]>> = {
  full: [],
  least: ["idle", "slow-sender", "slow-reader"].flatMap((limit) => [
    `--${limit}-timeout`,
    `${LOAD_MS}ms`,
  ]),
};
const END_MS = 500;
const LOOK_MS = 50;

/** How large loads are. `full` is what was seen to end a server, or what its limits allow. `least` is for the slow tier. */
export type LoadSize = "full" | "least";

export interface ConfinedServerOptions {
  /** The name of its folder in the sandbox. */
  readonly folder: string;
  readonly size: LoadSize;
  readonly flags: readonly string[];
  /** Instead of `SERVER_MAIN`. */
  readonly main?: string | undefined;
  /** Default: false, as for every server with less than 1 GB. */
  readonly hasNetworkThread?: boolean;
}

/** Servers ship with and without the network thread, so the rounds of a scenario alternate. */
export function hasNetworkThreadIn(round: number): boolean {
  return round % 2 === 1;
}

/** A server with 512 MB: in a control group where one can be made, and else with the heap that it would have there. */
export class ConfinedServer {
  readonly process: ServerProcess;
  /** Resolves when the process has ended. */
  readonly ended: Promise<void>;
  hasEnded = false;
  /** What the peak is compared with. Absent if a control group enforces the limit. */
  readonly #peakLimitBytes: number | undefined;
  readonly #timer: NodeJS.Timeout;
  #peakBytes = 0;

  private constructor(process: ServerProcess, peakLimitBytes: number | undefined) {
    this.process = process;
    this.#peakLimitBytes = peakLimitBytes;
    // The peak is read often, because nothing tells of it once the process has ended.
    this.#timer = setInterval(() => this.#readPeak(), LOOK_MS);
    this.ended = process.ended.then(() => {
      this.hasEnded = true;
      clearInterval(this.#timer);
    });
  }

  static async start(
    { sandbox, progress }: Pick<ScenarioContext, "sandbox" | "progress">,
    { folder, size, flags, main = SERVER_MAIN, hasNetworkThread = false }: ConfinedServerOptions,
  ): Promise<ConfinedServer> {
    const limitBytes = LIMIT_BYTES + (hasNetworkThread ? THREAD_BYTES : 0);
    const group = MemoryGroup.create(sandbox, limitBytes);
    if (group === undefined) progress("no control group can be made: only the peak is measured");
    const heapMib = LIMIT_BYTES / MIB / 2; // what V8 takes of so much memory
    const heap = group === undefined ? [`--max-old-space-size=${heapMib}`] : [];
    const memory = ["--memory", "0", "--total-memory", String(limitBytes)];
    const thread = ["--network-thread", hasNetworkThread ? "on" : "off"];
    const process = await ServerProcess.start({
      dataDir: sandbox.makeFolder(folder),
      program: ["--max-semi-space-size=16", ...heap, main],
      ...(group !== undefined && { through: group.command }),
      flags: [...memory, ...thread, "--wal-segment-size", "64MB", ...TIME_FLAGS[size], ...flags],
    });
    return new ConfinedServer(process, group === undefined ? limitBytes : undefined);
  }

  /** The most memory that the process has had so far. */
  get peakMb(): number {
    return Math.round(this.#peakBytes / MIB);
  }

  /** How often it has disconnected a tenant, because it was about to run out of memory. */
  get evictionCount(): number {
    return this.process.log.filter(({ context }) => "held_bytes" in Object(context)).length;
  }

  /** Says how the server has ended or exceeded its memory, if it has. */
  async violation(): Promise<string | undefined> {
    await Promise.race([this.ended, wait(END_MS)]); // connections break before the process is gone
    if (this.hasEnded) return `the server ended: ${causeOf((await this.process.ended).stderr)}`;
    const isBeyond = this.#peakBytes > (this.#peakLimitBytes ?? Infinity);
    return isBeyond ? `the server used ${this.peakMb} MB` : undefined;
  }

  #readPeak(): void {
    try {
      const status = readFileSync(`/proc/${this.process.pid}/status`, "utf8");
      const kilobytes = /^VmHWM:\s*(\d+) kB$/m.exec(status)?.[1];
      if (kilobytes !== undefined) this.#peakBytes = 1024 * Number(kilobytes);
    } catch {
      clearInterval(this.#timer);
    }
  }
}

/** What the process said last, or that it was killed without a word. */
function causeOf(stderr: string): string {
  return /FATAL ERROR: .*/.exec(stderr)?.[0] ?? (stderr.trim().slice(-200) || "killed");
}
