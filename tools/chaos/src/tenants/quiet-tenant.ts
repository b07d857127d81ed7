import { once } from "node:events";
import { pathToFileURL } from "node:url";
import { Worker } from "node:worker_threads";
import { builtFile } from "../built-package.ts";
import { type Login } from "./protocols.ts";

/** What the quiet tenant has met since its last report. */
export interface QuietReport {
  readonly count: number;
  readonly longestMs: number;
  /** The kind of call that took so long. */
  readonly longestCall: string;
  readonly failures: readonly string[];
}

export interface QuietSettings {
  /** Where `connect` comes from. */
  readonly client: string;
  readonly login: Login;
  readonly pauseMs: number;
  /** A call fails after so long. */
  readonly timeoutMs: number;
}

/** A tenant that makes one modest call after the other. It has a thread of its own, so its waits are not the load's own doing. */
export class QuietTenant {
  readonly #worker: Worker;

  private constructor(worker: Worker) {
    this.#worker = worker;
  }

  static async start(settings: Omit<QuietSettings, "client">): Promise<QuietTenant> {
    // The built client loads in a third of the time of its sources.
    const client = pathToFileURL(builtFile("index.js")).href;
    const workerData: QuietSettings = { ...settings, client };
    const worker = new Worker(new URL("./quiet-worker.ts", import.meta.url), { workerData });
    await once(worker, "message");
    return new QuietTenant(worker);
  }

  /** Answers once the tenant has begun and ended each kind of call again. */
  async report(): Promise<QuietReport> {
    this.#worker.postMessage("report", []);
    const [report] = (await once(this.#worker, "message")) as [QuietReport];
    return report;
  }

  async stop(): Promise<void> {
    await this.#worker.terminate();
  }
}
