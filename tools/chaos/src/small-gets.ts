import { once } from "node:events";
import { pathToFileURL } from "node:url";
import { Worker } from "node:worker_threads";
import type { ClientOptions } from "@kvs/client";
import { bundled } from "@kvs/server-app/testing";

/** What another client met. */
export interface SmallGetsReport {
  readonly count: number;
  readonly longestMs: number;
  readonly failures: readonly string[];
}

/** Another client of a server under load, which reads a small value again and again in a thread of its own. */
export class SmallGets {
  /** Resolves when it has connected; rejects if it cannot. */
  readonly begun: Promise<unknown>;
  readonly #worker: Worker;

  constructor(
    url: string,
    options: ClientOptions = { timeoutMs: 60_000, connectTimeoutMs: 60_000 },
  ) {
    // The built client loads in a third of the time of its sources.
    const built = bundled("index.js");
    const client = built === undefined ? "@kvs/client" : pathToFileURL(built).href;
    this.#worker = new Worker(new URL("./small-gets-worker.ts", import.meta.url), {
      workerData: { client, url, options },
    });
    this.begun = once(this.#worker, "message");
    this.begun.catch(() => undefined); // told by `stop`
  }

  /** One that is still under way counts with what it has waited so far. */
  async stop(): Promise<SmallGetsReport> {
    try {
      await this.begun;
      this.#worker.postMessage("report", []);
      const [report] = (await once(this.#worker, "message")) as [SmallGetsReport];
      return report;
    } catch (error) {
      return { count: 0, longestMs: Infinity, failures: [String(error)] };
    } finally {
      await this.#worker.terminate();
    }
  }
}
