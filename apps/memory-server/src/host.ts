import { KvsError } from "@kvs/env";
import { type EventEmitter, once } from "node:events";
import { extname, join } from "node:path";
import { warn } from "./settings.ts";
import type { Answer, Call, Warning } from "./answer-calls.ts";

/**
 * The thread or process in which a server and its forks run. In the caller's own thread, fake timers and `execSync` would
 * stop them, and Jest's sandbox would give them other classes of arrays and errors than Node.js uses.
 *
 * It keeps the process alive while a server runs or a call waits, and ends with the last server that has data in it.
 */
export class Host {
  readonly #worker: Channel;
  /** Calls are answered in their order. */
  readonly #waiting: PromiseWithResolvers<number>[] = [];
  /** Whether each server runs, by its key. */
  readonly #servers = new Map<number, boolean>();
  #keyCount = 0;
  #failure: unknown;

  constructor(isProcess: boolean) {
    const file = join(import.meta.dirname, `worker${extname(import.meta.filename)}`);
    this.#worker = isProcess ? startProcess(file) : startThread(file);
    this.#worker.events.on("message", (answer: Answer | Warning) => {
      if ("warning" in answer) return warn(answer.warning);
      const call = this.#waiting.shift();
      if ("port" in answer) call?.resolve(answer.port);
      else call?.reject(new KvsError(answer.code, answer.problem, { outcome: "none" }));
    });
    this.#worker.events.on("error", (error: unknown) => {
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
    if (this.#servers.size === 0) await this.#worker.end();
    else await this.call({ type: "remove", key });
  }

  /** @returns The server's port; 0 if it does not run. */
  async call(call: Call): Promise<number> {
    if (this.#failure !== undefined) throw this.#failure;
    const answer = Promise.withResolvers<number>();
    this.#waiting.push(answer);
    this.#worker.keepProcess(true);
    this.#worker.send(call);
    try {
      const port = await answer.promise;
      if (this.#servers.has(call.key)) this.#servers.set(call.key, port !== 0);
      return port;
    } finally {
      const isIdle = this.#waiting.length === 0 && ![...this.#servers.values()].includes(true);
      if (isIdle) this.#worker.keepProcess(false);
    }
  }
}

interface Channel {
  /** Emits `message` and `error`. */
  readonly events: EventEmitter;
  send(call: Call): void;
  keepProcess(isNeeded: boolean): void;
  end(): Promise<unknown>;
}

/** The caller's loaders and flags are not meant for the server. */
const NO_FLAGS = { execArgv: [] };

function startThread(file: string): Channel {
  // Not imported: `kvsdb` exports these classes too, and bundlers of applications would search for the worker's file.
  const threads = process.getBuiltinModule("node:worker_threads");
  const worker = new threads.Worker(file, NO_FLAGS);
  return {
    events: worker,
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- A worker has no origin.
    send: (call) => worker.postMessage(call),
    keepProcess: (isNeeded) => (isNeeded ? worker.ref() : worker.unref()),
    end: () => worker.terminate(),
  };
}

function startProcess(file: string): Channel {
  const child = process.getBuiltinModule("node:child_process").fork(file, NO_FLAGS);
  const fail = (code: number | null, signal: string | null): void => {
    child.emit("error", new Error(`the server process exited with ${code ?? signal}`));
  };
  child.once("exit", fail);
  const keepProcess = (isNeeded: boolean): void => {
    for (const handle of [child, child.channel]) handle?.[isNeeded ? "ref" : "unref"]();
  };
  return {
    events: child,
    send: (call) => void child.send(call),
    keepProcess,
    end: async () => {
      keepProcess(true);
      if (child.off("exit", fail).kill("SIGKILL")) await once(child, "exit");
    },
  };
}
