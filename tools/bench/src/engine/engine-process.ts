import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { assert } from "@kvs/env/internal";
import { type RunContext } from "../suite.ts";
import {
  type TaskName,
  type TaskParameters,
  type TaskRequest,
  type TaskResponse,
  type TaskResult,
} from "./engine-message.ts";

const PROGRAM = join(import.meta.dirname, "engine-host.ts");
/** What `kvs-server` is started with. */
const NODE_FLAGS = ["--max-semi-space-size=16"];
/** Compiled code is kept between starts. A call in the program would come too late for the program's own file. */
const NODE_COMPILE_CACHE = join(import.meta.dirname, "../../node_modules/.cache/compile");

const BUNDLER = join(import.meta.dirname, "../../bundle.mjs");

/** How a process is started. */
export interface Launch {
  /** A command that becomes the program whose command line follows it. */
  readonly prefix?: readonly string[];
  /** Of Node.js. Default: those of `kvs-server`. */
  readonly flags?: readonly string[];
  /** Default: the sources. */
  readonly program?: string;
}

/**
 * The program built into JavaScript, as an installed package has it: the compiler of TypeScript holds more memory
 * than the engine does beside its cache. A quick run takes the sources, for the build would be most of its time.
 */
export async function launchFor({ folder, isQuick }: RunContext): Promise<Launch> {
  if (isQuick) return {};
  const program = join(folder, "engine-host.mjs");
  if (!existsSync(program)) await promisify(execFile)(process.execPath, [BUNDLER, folder]);
  return { program };
}

/** A store in a process of its own: see `EngineTasks`. */
export class EngineProcess {
  readonly #process: ChildProcess;
  readonly #exited: Promise<unknown>;
  #isBusy = false;

  private constructor(process: ChildProcess) {
    this.#process = process;
    this.#exited = once(process, "exit");
  }

  /** Starts a process whose store is, or will be, in this folder. The folder is made if absent. */
  static start(folder: string, launch: Launch = {}): EngineProcess {
    const { prefix = [], flags = NODE_FLAGS, program = PROGRAM } = launch;
    mkdirSync(folder, { recursive: true });
    const stdio = ["ignore", "inherit", "inherit", "ipc"] as const;
    const [command, ...parameters] = [...prefix, process.execPath, ...flags, program, folder];
    const env = { NODE_COMPILE_CACHE, ...process.env };
    return new EngineProcess(spawn(command, parameters, { stdio: [...stdio], env }));
  }

  /** Starts a process, runs `body` with it, and ends the process, whatever becomes of `body`. */
  static async use<T>(
    folder: string,
    body: (engine: EngineProcess) => Promise<T>,
    launch: Launch = {},
  ): Promise<T> {
    const engine = EngineProcess.start(folder, launch);
    try {
      return await body(engine);
    } finally {
      await engine.kill();
    }
  }

  get pid(): number {
    return this.#process.pid!;
  }

  /**
   * Has a task done.
   *
   * @throws Error if it failed, or the process ended meanwhile.
   */
  async call<Name extends TaskName>(
    task: Name,
    parameters: TaskParameters<Name>,
  ): Promise<TaskResult<Name>> {
    assert(!this.#isBusy, "a process does one task after the other");
    this.#isBusy = true;
    const answered = once(this.#process, "message");
    this.#process.send({ task, parameters } satisfies TaskRequest);
    const response = await Promise.race([answered, this.#exited.then(() => undefined)]);
    this.#isBusy = false;
    if (response === undefined) throw new Error(`the engine's process ended during ${task}`);
    const [answer] = response as [TaskResponse];
    if (answer.type === "failed") throw new Error(`${task} failed: ${answer.error}`);
    return answer.result as TaskResult<Name>;
  }

  /** Has a task done at whose end the process kills itself, and waits for that. */
  async callToDeath<Name extends TaskName>(
    task: Name,
    parameters: TaskParameters<Name>,
  ): Promise<void> {
    this.#process.send({ task, parameters } satisfies TaskRequest);
    const ended = this.#exited.then(() => this.#process.signalCode);
    const answered = once(this.#process, "message").then(([answer]) => JSON.stringify(answer));
    const outcome = await Promise.race([ended, answered]);
    if (outcome !== "SIGKILL") throw new Error(`${task} ended with ${outcome}`);
  }

  /** Ends the process as `kill -9` does, if it still runs. */
  async kill(): Promise<void> {
    this.#process.kill("SIGKILL");
    await this.#exited;
  }
}
