import { type KeyProvider } from "@kvs/env";
import type { ChildProcess } from "node:child_process";
import { KEY_TIMEOUT_MS, keyError, quoted } from "./key-service.ts";
import { masterKeyProvider } from "./master-key-provider.ts";
import { clearTimeout, setImmediate, setTimeout } from "../real-timers.ts";

/** As much as a key file may hold. */
const OUTPUT_BYTES_MAX: number = 64 << 10;
/** An agent that the command leaves behind may keep its output open for good. What is in the pipe is read by then. */
const AFTER_EXIT_MS = 200;

/**
 * A key source that runs a program, which must print the master keys in the format of a key file.
 */
export interface CommandKeySource {
  readonly type: "command";
  /** The program and its arguments. They are not passed through a shell. */
  readonly command: readonly string[];
  /** The timeout for one run of the program. Default: 10,000. */
  readonly timeoutMs?: number;
}

/**
 * Master keys from the output of a command, which runs for every call. Messages show neither its arguments nor anything
 * that it prints: either may be a secret.
 */
export function commandKeyProvider(source: CommandKeySource): KeyProvider {
  const name = `the key command ${quoted(source.command[0]!)}`;
  return masterKeyProvider({ name, read: () => run(source, name) });
}

function start(command: readonly string[], name: string): ChildProcess {
  const { spawn } = process.getBuiltinModule("node:child_process");
  try {
    const [program, ...parameters] = command;
    return spawn(program!, parameters, { stdio: ["ignore", "pipe", "ignore"], windowsHide: true });
  } catch (error) {
    // Node.js reports five causes as events, and throws the others.
    throw keyError("KEY_UNAVAILABLE", name, notStarted(error as NodeJS.ErrnoException));
  }
}

function notStarted({ code = "unknown" }: NodeJS.ErrnoException): string {
  return `cannot be started (${code}); check its path and permissions`;
}

function run(source: CommandKeySource, name: string): Promise<string> {
  const { command, timeoutMs = KEY_TIMEOUT_MS } = source;
  return new Promise((resolve, reject) => {
    const child = start(command, name);
    const chunks: Buffer[] = [];
    let bytes = 0;
    let isOver = false;
    const end = (failure?: string): void => {
      if (isOver) return;
      isOver = true;
      clearTimeout(timer);
      child.kill("SIGKILL");
      child.stdout?.destroy();
      if (failure === undefined) resolve(Buffer.concat(chunks).toString("utf8"));
      else reject(keyError("KEY_UNAVAILABLE", name, failure));
      for (const chunk of chunks) chunk.fill(0);
    };
    let timer = setTimeout(() => {
      end(`did not finish within ${timeoutMs} ms; check what it is waiting for`);
    }, timeoutMs);
    child.on("error", (error) => end(notStarted(error)));
    // Without descriptors left there is no pipe, and an error follows.
    child.stdout?.on("data", (chunk: Buffer) => {
      chunks.push(chunk);
      bytes += chunk.length;
      if (bytes > OUTPUT_BYTES_MAX) end("printed more than 64 KiB; it must print only the keys");
    });
    child.on("exit", (code, signal) => {
      const how = code === null ? `with signal ${signal}` : `with exit code ${code}`;
      if (code !== 0) end(`failed ${how}; run it manually, as the same user, to see why`);
      if (isOver) return;
      clearTimeout(timer);
      timer = setTimeout(() => setImmediate(end), AFTER_EXIT_MS);
    });
    child.on("close", () => end());
  });
}
