import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { Readable } from "node:stream";
import { fileURLToPath } from "node:url";
import { type Ending, bundled } from "@kvs/server-app/testing";

export const MAIN: string =
  bundled("kvsctl-main.js") ?? fileURLToPath(new URL("../bin/kvsctl.js", import.meta.url));

/** The variables that kvsctl inherits from a test. The last two are set only to inject a mutant. */
export const INHERITED: NodeJS.ProcessEnv = {
  NODE_COMPILE_CACHE: process.env["NODE_COMPILE_CACHE"],
  NODE_OPTIONS: process.env["NODE_OPTIONS"],
  SOURCE_CHANGES: process.env["SOURCE_CHANGES"],
};

export interface RunOptions {
  readonly cwd: string;
  /** Standard input: at once, or as it comes. */
  readonly input?: string | AsyncIterable<string>;
  readonly variables?: Readonly<Record<string, string>>;
  /** The process is killed when this resolves. */
  readonly killWhen?: Promise<void>;
  /** Called with the process once it is started. */
  readonly onSpawn?: (child: ChildProcessWithoutNullStreams) => void;
  /** Called with standard output so far, and a way to send a signal. */
  readonly onStdout?: (text: string, kill: (signal: NodeJS.Signals) => void) => void;
  /** Called with standard error so far, and a way to send a signal. */
  readonly onStderr?: (text: string, kill: (signal: NodeJS.Signals) => void) => void;
}

/** Runs the real kvsctl in a process of its own. */
export async function runKvsctl(words: readonly string[], options: RunOptions): Promise<Ending> {
  const child = spawn(process.execPath, [MAIN, ...words], {
    cwd: options.cwd,
    env: {
      PATH: process.env["PATH"],
      ...INHERITED,
      ...options.variables,
    },
  });
  const written = { stdout: "", stderr: "" };
  for (const name of ["stdout", "stderr"] as const) {
    child[name].setEncoding("utf8").on("data", (text: string) => {
      written[name] += text;
      const listen = name === "stderr" ? options.onStderr : options.onStdout;
      listen?.(written[name], (signal) => child.kill(signal));
    });
  }
  options.onSpawn?.(child);
  void options.killWhen?.then(() => child.kill("SIGKILL"));
  child.stdin.on("error", () => undefined); // it may end before it has read everything
  Readable.from(options.input ?? "").pipe(child.stdin);
  const [exitCode] = (await once(child, "close")) as [number | null];
  return { exitCode, ...written };
}
