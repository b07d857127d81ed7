import { ForksPoolWorker, type PoolRunnerInitializer, type WorkerRequest } from "vitest/node";

const NAME = "recycling-forks";

/**
 * Vitest's pool of processes, except that a worker gets no further file after `lifetimeMs`. Node.js
 * never unloads a test file, so a worker that ran a third of the slow tier would grow beyond 4 GB.
 */
export function recyclingPool(lifetimeMs: number): PoolRunnerInitializer {
  class RecycledWorker extends ForksPoolWorker {
    override readonly name: string = NAME;
    readonly #startMs: number = performance.now();
    #isExpired = false;

    override send(message: WorkerRequest): void {
      // Vitest calls `canReuse` twice for each file, and both calls must agree.
      this.#isExpired = performance.now() - this.#startMs >= lifetimeMs;
      super.send(message);
    }

    canReuse(): boolean {
      return !this.#isExpired;
    }
  }
  return { name: NAME, createPoolWorker: (options) => new RecycledWorker(options) };
}
