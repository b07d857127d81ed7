import { KvsError } from "@kvs/env";
import { tmpdir } from "node:os";
import { extname, join } from "node:path";
import { Worker } from "node:worker_threads";
import type { Answer, Call } from "./worker.ts";

/**
 * The thread in which a server and its forks run. In the caller's own thread, fake timers and `execSync` would stop
 * them, and Jest's sandbox would give them other classes of arrays and errors than Node.js uses.
 *
 * It keeps the process alive while a server runs or a call waits, and ends with the last server that has data in it.
 */
export class Thread {
  readonly #worker: Worker;
  /** Calls are answered in their order. */
  readonly #waiting: PromiseWithResolvers<number>[] = [];
  /** Whether each server runs, by its key. */
  readonly #servers = new Map<number, boolean>();
  #keyCount = 0;
  #failure: unknown;

  constructor() {
    const file = join(import.meta.dirname, `worker${extname(import.meta.filename)}`);
    // Parsing is half of a start. This is where `module.enableCompileCache` keeps its results by default.
    const env = { NODE_COMPILE_CACHE: join(tmpdir(), "node-compile-cache"), ...process.env };
    this.#worker = new Worker(file, { env, execArgv: [] }); // the caller's loaders and flags are not meant for it
    this.#worker.on("message", (answer: Answer) => {
      const call = this.#waiting.shift()!;
      if ("port" in answer) call.resolve(answer.port);
      else call.reject(new KvsError(answer.code, answer.problem, { outcome: "none" }));
    });
    this.#worker.on("error", (error) => {
      this.#failure = error;
      if (this.#waiting.length === 0) throw error; // a bug, which nobody else would report
      for (const call of this.#waiting.splice(0)) call.reject(error);
    });
  }

  /** Names a new server, until `remove`. */
  add(): number {
    this.#servers.set(++this.#keyCount, false);
    return this.#keyCount;
  }

  /** Drops a server that does not run, with its data in memory. */
  async remove(key: number): Promise<void> {
    this.#servers.delete(key);
    if (this.#servers.size === 0) await this.#worker.terminate();
    else await this.call({ type: "remove", key });
  }

  /** @returns The server's port; 0 if it does not run. */
  async call(call: Call): Promise<number> {
    if (this.#failure !== undefined) throw this.#failure;
    const answer = Promise.withResolvers<number>();
    this.#waiting.push(answer);
    this.#worker.ref();
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- A worker has no origin.
    this.#worker.postMessage(call);
    try {
      const port = await answer.promise;
      if (this.#servers.has(call.key)) this.#servers.set(call.key, port !== 0);
      return port;
    } finally {
      const isIdle = this.#waiting.length === 0 && ![...this.#servers.values()].includes(true);
      if (isIdle) this.#worker.unref();
    }
  }
}
