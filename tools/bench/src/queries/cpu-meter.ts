import { setTimeout as sleep } from "node:timers/promises";
import { exactCpuMicrosOf } from "../cpu.ts";
import { median } from "../statistics.ts";

/** A server is quiet once it has used less than this share of a core for one interval. */
const QUIET = { share: 0.1, intervalMs: 20, maxIntervals: 500 };
/** The idle rate is the median of these intervals. */
const IDLE = { intervals: 5, intervalMs: 100 };

/** Measures the CPU time that a server's process spends on requests. */
export class CpuMeter {
  readonly #pid: number;
  /** The share of a core that the server uses without any request. */
  #idleShare = 0;

  constructor(pid: number) {
    this.#pid = pid;
  }

  /**
   * Returns the CPU time of all the server's threads during `work` and until the server is quiet
   * again, so that garbage collection and cleanup count. The server's idle rate is subtracted.
   */
  async measureCpuMs(work: () => Promise<void>): Promise<number> {
    await this.#untilQuiet();
    const { cpuMs, wallMs } = await this.#time(() => work().then(() => this.#untilQuiet()));
    // The idle rate is an estimate, which must not outweigh a very short sample.
    return Math.max(cpuMs - this.#idleShare * wallMs, cpuMs / 2);
  }

  /** Call it after loading data, which can change what an idle server does. */
  async measureIdleShare(): Promise<void> {
    await this.#untilQuiet();
    const shares: number[] = [];
    while (shares.length < IDLE.intervals) shares.push(await this.#shareDuring(IDLE.intervalMs));
    this.#idleShare = median(shares);
  }

  async #untilQuiet(): Promise<void> {
    for (let intervals = 0; intervals < QUIET.maxIntervals; intervals++) {
      if ((await this.#shareDuring(QUIET.intervalMs)) < QUIET.share) return;
    }
  }

  async #shareDuring(intervalMs: number): Promise<number> {
    const { cpuMs, wallMs } = await this.#time(() => sleep(intervalMs));
    return cpuMs / wallMs;
  }

  async #time(work: () => Promise<void>): Promise<{ cpuMs: number; wallMs: number }> {
    const startMs = performance.now();
    const startMicros = exactCpuMicrosOf(this.#pid);
    await work();
    const cpuMs = (exactCpuMicrosOf(this.#pid) - startMicros) / 1000;
    return { cpuMs, wallMs: performance.now() - startMs };
  }
}
