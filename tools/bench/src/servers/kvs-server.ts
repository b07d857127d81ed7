import { type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { builtFile } from "@kvs/chaos-tool/built-package";
import { endChild, startChild } from "./child-process.ts";
import { type ProbeReading } from "./probe-reading.ts";

const PROBE = join(import.meta.dirname, "server-probe.mjs");
/** What the server sets for itself, unless it is started with a channel for messages, as here. */
const NODE_FLAGS = [
  "--max-semi-space-size=16",
  `--v8-pool-size=${Math.min(4, Math.max(1, availableParallelism() - 1))}`,
];
/** A server that is not ready by then never will be: recovery of the largest suite takes seconds. */
const READY_TIMEOUT_MS = 60_000;

interface Ports {
  readonly port: number;
  readonly mongodb_port?: number;
}

interface Launch {
  /** A command that runs the rest of its arguments, such as that of a control group. */
  readonly prefix?: readonly string[];
  readonly settings?: readonly string[];
}

/** The server as users run it, as a process of its own. */
export class KvsServer {
  readonly port: number;
  /** Usable if it was started with `--mongodb-port`. */
  readonly mongodbUrl: string;
  readonly #process: ChildProcess;

  private constructor(process: ChildProcess, { port, mongodb_port }: Ports) {
    this.#process = process;
    this.port = port;
    this.mongodbUrl = `mongodb://127.0.0.1:${mongodb_port}`;
  }

  /**
   * Starts a server on a free port of this machine and waits until it is ready.
   *
   * @param dataFolder Made if absent.
   * @param more Further settings, which win.
   */
  static start(dataFolder: string, ...more: readonly string[]): Promise<KvsServer> {
    return KvsServer.startWith(dataFolder, {}, ...more);
  }

  /** As `start`, with further environment variables. */
  static startWith(
    dataFolder: string,
    variables: NodeJS.ProcessEnv,
    ...more: readonly string[]
  ): Promise<KvsServer> {
    const program = [process.execPath, ...NODE_FLAGS, "--import", PROBE, builtFile("main.js")];
    return KvsServer.#start([...program, ...settingsFor(dataFolder), ...more], ["ipc"], variables);
  }

  /** As `start`, as a shell does it: the program sets its own flags, and cannot be `read`. */
  static startProgram(dataFolder: string, launch: Launch = {}): Promise<KvsServer> {
    const { prefix = [], settings = [] } = launch;
    const program = [...prefix, process.execPath, builtFile("kvs-server.js")];
    return KvsServer.#start([...program, ...settingsFor(dataFolder), ...settings], []);
  }

  static async #start(
    [program, ...parameters]: readonly string[],
    channel: readonly "ipc"[],
    variables: NodeJS.ProcessEnv = {},
  ): Promise<KvsServer> {
    const server = startChild(program!, parameters, {
      env: { ...process.env, ...variables },
      stdio: ["ignore", "pipe", "inherit", ...channel],
    });
    try {
      return new KvsServer(server, await readyPorts(server));
    } catch (error) {
      server.kill("SIGKILL");
      throw error;
    }
  }

  get pid(): number {
    return this.#process.pid!;
  }

  /** The address of a database on it. */
  url(database: string): string {
    return `kvs://127.0.0.1:${this.port}/${database}`;
  }

  /** What its process measured since the last reading, or since its start. */
  async read(): Promise<ProbeReading> {
    this.#process.send("read");
    const [reading] = (await once(this.#process, "message")) as [ProbeReading];
    return reading;
  }

  /** Has its process measure the processor time of each turn from now on, which costs half a percent. */
  watchTurns(): void {
    this.#process.send("watch turns");
  }

  /** Lets it stand still. */
  pause(): void {
    this.#process.kill("SIGSTOP");
  }

  /** Lets it go on. */
  resume(): void {
    this.#process.kill("SIGCONT");
  }

  /** Ends it as `kill -9` does, at once; resolves when nothing of it is left. */
  kill(): Promise<void> {
    return endChild(this.#process, "SIGKILL");
  }

  /** Stops it in good order, and waits for its end. */
  async stop(): Promise<void> {
    await endChild(this.#process);
    const { exitCode } = this.#process;
    if (exitCode !== 0) throw new Error(`the server ended with code ${exitCode}`);
  }
}

function settingsFor(dataFolder: string): string[] {
  return ["--port", "0", "--data-dir", dataFolder, "--log-format", "json"];
}

/** Reads its log until it tells its ports; after that the log is only emptied. */
function readyPorts(server: ChildProcess): Promise<Ports> {
  const { promise, resolve, reject } = Promise.withResolvers<Ports>();
  const timeout = setTimeout(() => {
    reject(new Error(`the server was not ready after ${READY_TIMEOUT_MS} ms`));
  }, READY_TIMEOUT_MS);
  server.once("exit", (code) => reject(new Error(`the server ended with code ${code}`)));
  createInterface({ input: server.stdout! }).on("line", (text) => {
    const line = JSON.parse(text) as { message: string; context?: Ports };
    if (line.message === "ready") resolve(line.context!);
  });
  return promise.finally(() => clearTimeout(timeout));
}
