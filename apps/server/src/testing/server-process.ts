import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { SERVER_STDIO, askToStop } from "../shell-path.ts";

export { freePorts } from "./free-ports.ts";

/** How a process ended, and all that it wrote. */
export interface Ending {
  /** `null` if a signal killed it. */
  readonly exitCode: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** A line of the server's log. */
export type LogLine = Readonly<Record<string, unknown>>;

export interface ServerProcessOptions {
  readonly dataDir: string;
  /** Further flags. */
  readonly flags?: readonly string[];
  /** Instead of the caller's environment variables, without those of the server. */
  readonly variables?: Readonly<Record<string, string | undefined>>;
  /** Instead of the server's own program: a file that calls `serve`, and what it wants to be told first. */
  readonly program?: readonly [file: string, ...parameters: string[]];
  /** Instead of the Node.js that runs the test. */
  readonly node?: string;
  /** A command that becomes the program whose command line follows it, such as `nice`. */
  readonly through?: readonly string[];
  /** Gets the server before it is ready, for a caller that may have to end it meanwhile. */
  readonly spawned?: (server: ServerProcess) => void;
}

/** Small files and caches, so that many servers fit into a test; a free port. */
const TEST_FLAGS = ["--port", "0", "--memory", "16MB", "--wal-segment-size", "1MB"];

/** By default the machine's cores decide, and a test would differ between machines. `TEST_NETWORK_THREAD=on` turns it on. */
export const THREAD_FLAGS: readonly string[] = [
  "--network-thread",
  process.env["TEST_NETWORK_THREAD"] ?? "off",
];

/** Without these flags, main.ts restarts the process to set them. */
export const NODE_FLAGS = ["--max-semi-space-size=16", "--v8-pool-size=1"] as const;

/** The file that starts the server. Beside this file's folder there is a source, or what was built from it. */
export const SERVER_MAIN: string =
  bundled("main.js") ??
  fileURLToPath(
    new URL(import.meta.url.endsWith(".ts") ? "../main.ts" : "../main.js", import.meta.url),
  );

/** A file of the package `kvsdb`, if `BUNDLE_DIR` says where that was built. Its programs start in a third of the time. */
export function bundled(file: string): string | undefined {
  const folder = process.env["BUNDLE_DIR"];
  return folder === undefined ? undefined : join(folder, file);
}

/** A real server in a process of its own, for tests: started on a free port, stopped by a signal. */
export class ServerProcess {
  readonly #child: ChildProcess;
  readonly #written: { stdout: string; stderr: string } = { stdout: "", stderr: "" };
  readonly #ended: Promise<Ending>;
  #port = 0;

  private constructor(options: ServerProcessOptions) {
    const flags = [...TEST_FLAGS, "--log-format", "json", "--data-dir", options.dataDir];
    const program = options.program ?? [...NODE_FLAGS, SERVER_MAIN, ...THREAD_FLAGS];
    const commandLine = [...program, ...flags, ...(options.flags ?? [])];
    const node = options.node ?? process.execPath;
    const [command, ...parameters] = [...(options.through ?? []), node, ...commandLine];
    this.#child = spawn(command!, parameters, {
      env: options.variables ?? variablesOfOthers(),
      stdio: SERVER_STDIO,
    });
    for (const name of ["stdout", "stderr"] as const) {
      this.#child[name]!.setEncoding("utf8").on("data", (text: string) => {
        this.#written[name] += text;
      });
    }
    this.#ended = once(this.#child, "close").then(([exitCode]) => ({
      exitCode: exitCode as number | null,
      ...this.#written,
    }));
  }

  /** Starts a server and waits until it accepts requests. @throws {Error} if it ends before that. */
  static async start(options: ServerProcessOptions): Promise<ServerProcess> {
    const server = new ServerProcess(options);
    options.spawned?.(server);
    server.#port = await server.#whenReady();
    return server;
  }

  /** Starts a server that is expected to refuse, and waits until it has ended. */
  static run(options: ServerProcessOptions): Promise<Ending> {
    return new ServerProcess(options).#ended;
  }

  get port(): number {
    return this.#port;
  }

  /** If its flags turn the gateway on. */
  get mongodbPort(): number | undefined {
    return this.#ready?.mongodb_port;
  }

  get pid(): number {
    return this.#child.pid!;
  }

  /** For `connect` and `--url`. */
  get url(): string {
    return `kvs://127.0.0.1:${this.#port}/default`;
  }

  /** The log so far. */
  get log(): readonly LogLine[] {
    const lines = this.#written.stdout.split("\n").slice(0, -1);
    return lines.map((line) => JSON.parse(line) as LogLine);
  }

  /** How it ends, once it does. */
  get ended(): Promise<Ending> {
    return this.#ended;
  }

  /** Sends a signal that need not end it. */
  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  /** Sends a signal and waits for the end of the process. */
  stop(signal: "SIGTERM" | "SIGINT" | "SIGKILL" = "SIGTERM"): Promise<Ending> {
    if (signal === "SIGTERM") askToStop(this.#child);
    else this.#child.kill(signal);
    return this.#ended;
  }

  get #ready(): { readonly port: number; readonly mongodb_port?: number } | undefined {
    return this.log.find(({ message }) => message === "ready")?.["context"] as never;
  }

  async #whenReady(): Promise<number> {
    let hasEnded = false;
    void this.#ended.then(() => (hasEnded = true));
    for (;;) {
      const ready = this.#ready;
      if (ready !== undefined) return ready.port;
      if (hasEnded) throw new Error(`the server did not start: ${this.#written.stderr}`);
      await Promise.race([once(this.#child.stdout!, "data"), this.#ended]);
    }
  }
}

function variablesOfOthers(): Record<string, string | undefined> {
  const entries = Object.entries(process.env).filter(([name]) => !/^(KVS|OTEL)_/.test(name));
  return Object.fromEntries(entries);
}
