/**
 * The compressors of Node.js, with a thread that takes work off the main thread. The first question starts it, so a process
 * that compresses nothing has none. While it starts, while it is busy and after it has failed, callers do their own work.
 *
 * Figures and alternatives: docs/decisions/0101-a-thread-for-the-network.md.
 */
import type { CompressionMethod, CompressionThread, Compressors, Trace } from "@kvs/env";
import type { Worker } from "node:worker_threads";
import {
  type Answer,
  type Question,
  SLOTS,
  SLOT_BYTES,
  readSlot,
  writeSlot,
} from "./compression-calls.ts";
import { nodeCompressors } from "../node-compressors.ts";
import { startWorker } from "./start-worker.ts";

/** The thread keeps nothing between two questions. */
const HEAP_LIMITS = { maxOldGenerationSizeMb: 64 };

type Done = (results: readonly Uint8Array[]) => void;

export function createThreadedCompressors(trace: Trace): Compressors {
  const thread = new WorkerThread(trace, (memory) =>
    startWorker("compression-worker", memory, HEAP_LIMITS),
  );
  return { ...nodeCompressors, thread };
}

/** @internal As `startWorker`. */
export class WorkerThread implements CompressionThread {
  readonly #trace: Trace;
  readonly #start: (memory: SharedArrayBuffer) => Worker;
  /** The questions under way, oldest first. The thread keeps the process alive while there is one. */
  readonly #waiting: { readonly slot: number; readonly done: Done }[] = [];
  #questionCount = 0;
  #wasStarted = false;
  /** Present while it takes questions. */
  #running: { readonly worker: Worker; readonly memory: SharedArrayBuffer } | undefined;

  constructor(trace: Trace, start: (memory: SharedArrayBuffer) => Worker) {
    this.#trace = trace;
    this.#start = start;
  }

  compress(method: CompressionMethod, plains: readonly Uint8Array[], done: Done): boolean {
    if (!this.#wasStarted) this.#begin();
    if (this.#running === undefined || this.#waiting.length === SLOTS) return false;
    const { worker, memory } = this.#running;
    const slot = this.#questionCount % SLOTS;
    const lengths = writeSlot(memory, slot, plains);
    if (lengths.length === 0) return false;
    worker.postMessage({ slot, lengths, method } satisfies Question, []);
    worker.ref();
    this.#questionCount++;
    this.#waiting.push({ slot, done });
    return true;
  }

  #begin(): void {
    this.#wasStarted = true;
    try {
      const memory = new SharedArrayBuffer(SLOTS * SLOT_BYTES);
      this.#watch(this.#start(memory), memory);
    } catch (error) {
      this.#fail(error);
    }
  }

  #watch(worker: Worker, memory: SharedArrayBuffer): void {
    worker.on("message", (answer: Answer) => {
      if (this.#running === undefined) {
        this.#running = { worker, memory };
        this.#trace.event("info", "node.network", "the compression thread started");
      } else this.#answer(memory, answer);
      if (this.#waiting.length === 0) worker.unref();
    });
    let cause: unknown;
    worker.on("error", (error) => (cause = error));
    worker.on("exit", (code) => this.#fail(cause ?? `exit code ${code}`));
  }

  #answer(memory: SharedArrayBuffer, lengths: Answer): void {
    const { slot, done } = this.#waiting[0]!;
    try {
      done(readSlot(memory, slot, lengths));
    } finally {
      this.#waiting.shift(); // only now: `done` may ask again while it reads its slot
    }
  }

  #fail(cause: unknown): void {
    this.#running = undefined;
    const message = "the compression thread is not running; compressing on the main thread instead";
    this.#trace.event("warn", "node.network", message, { error: String(cause) });
    for (const { done } of this.#waiting.splice(0)) done([]);
  }
}
