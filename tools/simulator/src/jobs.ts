/**
 * A job runs one seed at a time. In a process of its own, a seed that crashes or never ends costs
 * only that process: the seed gets a violation, and the next one a new process.
 *
 *   command                     job's process
 *      │ ◀──────── "ready" ───────── │   once its sources are loaded
 *      │ ───────── SeedTask ───────▶ │
 *      │ ◀──────── SeedResult ────── │   and so on
 */
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { flushCompileCache } from "node:module";
import { join } from "node:path";
import { changedEnvironment, changesOf } from "@kvs/mutants-tool";
import { UsageError } from "./command-line.ts";
import { type SeedTask, brokenResult, runSeed } from "./run-seed.ts";
import { type Scenario, type SeedResult } from "./scenario.ts";

/** The program of a job with the registered scenarios. */
export const JOB_PROGRAM: string = join(import.meta.dirname, "job-main.ts");
/** Shared with the tests. Without it, each new process strips and compiles all sources again. */
const COMPILE_CACHE = join(import.meta.dirname, "../../../node_modules/.cache/compile");

export interface Job {
  /** Resolves when a seed can begin at once. Call it before each `run`. */
  prepare(): Promise<void>;
  run(task: SeedTask): Promise<SeedResult>;
  /** Abandons the running seed. */
  close(): Promise<void>;
}

export interface JobOptions {
  readonly program: string;
  /** The id of a written mutant to load the sources with. */
  readonly mutant: string | undefined;
  /** A seed that takes longer is a violation. `undefined`: no limit. */
  readonly timeoutSeconds: number | undefined;
}

/** What a process does next: it sends a message, or it ends. */
type Event =
  | { readonly type: "message"; readonly message: unknown }
  | { readonly type: "end"; readonly cause: string };

export class JobProcess implements Job {
  readonly #options: JobOptions;
  #child: ChildProcess | undefined;

  constructor(options: JobOptions) {
    this.#options = options;
  }

  /** @throws {UsageError} if the process ends before it is ready, which is no seed's fault. */
  async prepare(): Promise<void> {
    if (this.#child !== undefined && isAlive(this.#child)) return;
    const { program, mutant } = this.#options;
    const changes = changesOf(mutant === undefined ? [] : [mutant]);
    const child = fork(program, {
      env: { NODE_COMPILE_CACHE: COMPILE_CACHE, ...changedEnvironment(changes) },
      execArgv: [],
      serialization: "advanced",
      stdio: ["ignore", "inherit", "inherit", "ipc"],
    });
    this.#child = child;
    const event = await nextEvent(child);
    if (event.type === "end" && this.#child === child) {
      throw new UsageError(`error: a job ended with ${event.cause} while it loaded its sources`);
    }
  }

  async run(task: SeedTask): Promise<SeedResult> {
    const result = await this.#resultOf(task);
    // A failed run may have left work behind, which must not fail the next seed.
    if (result.violations.length > 0) await this.close();
    return result;
  }

  async close(): Promise<void> {
    const child = this.#child;
    this.#child = undefined;
    if (child === undefined) return;
    // A process in an endless loop handles no other signal.
    child.kill("SIGKILL");
    while (isAlive(child)) await nextEvent(child);
  }

  async #resultOf(task: SeedTask): Promise<SeedResult> {
    const { timeoutSeconds } = this.#options;
    const child = this.#child!;
    const { promise: late, resolve } = Promise.withResolvers<void>();
    const timer =
      timeoutSeconds === undefined ? undefined : setTimeout(resolve, timeoutSeconds * 1000);
    // Sending fails only if the process has ended, which is the next event then.
    child.send(task, () => undefined);
    const event = await Promise.race([nextEvent(child), late]).finally(() => clearTimeout(timer));
    if (event === undefined) return brokenResult(`the run did not end within ${timeoutSeconds} s`);
    if (event.type === "end") return brokenResult(`the run's process ended with ${event.cause}`);
    return event.message as SeedResult;
  }
}

/** The other side of `JobProcess`: runs the seeds that the parent process sends. */
export function serveSeeds(scenarios: readonly Scenario[]): void {
  const serve = async (task: SeedTask): Promise<void> => {
    // A run that stands still is noticed when nothing keeps the process alive, not even the channel.
    process.channel?.unref();
    const result = await runSeed(scenarios, task);
    process.channel?.ref();
    if (process.connected) process.send!(result);
  };
  process.on("message", (task) => void serve(task as SeedTask));
  // The process will be killed, and would not write its cache on the way out.
  flushCompileCache();
  process.send!("ready");
}

function isAlive({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode === null && signalCode === null;
}

async function nextEvent(child: ChildProcess): Promise<Event> {
  const done = new AbortController();
  const { signal } = done;
  try {
    return await Promise.race([
      once(child, "message", { signal }).then(([message]): Event => ({ type: "message", message })),
      once(child, "exit", { signal }).then(([code, name]): Event => ({
        type: "end",
        cause: name === null ? `exit code ${code}` : `the signal ${name}`,
      })),
    ]);
  } finally {
    done.abort();
  }
}
