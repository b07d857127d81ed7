import type { ChildProcess, StdioOptions } from "node:child_process";
import { existsSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { IS_WINDOWS } from "@kvs/node/internal";

/**
 * On Windows, `kill` ends a process at once, whatever the signal. There a parent stops the server by this message over
 * Node's channel, which is also what pm2 sends under `shutdown_with_message`.
 */
export const STOP_MESSAGE = "shutdown";

/** The streams of a server that `askToStop` will stop: its output in pipes. */
export const SERVER_STDIO: StdioOptions = IS_WINDOWS
  ? ["ignore", "pipe", "pipe", "ipc"]
  : ["ignore", "pipe", "pipe"];

/** Asks a server that was started with `SERVER_STDIO` to end in good order. */
export function askToStop(server: ChildProcess): void {
  if (!IS_WINDOWS) server.kill("SIGTERM");
  else if (server.connected) server.send(STOP_MESSAGE, () => undefined); // it may have ended just now
}

/** The line that sets variables in the usual shell of this system, PowerShell on Windows; indented by two, with its end. */
export function variableLine(variables: Readonly<Record<string, string>>): string {
  const settings = Object.entries(variables).map(([name, value]) =>
    IS_WINDOWS ? `$env:${name} = '${value.replaceAll(/^'|'$/g, "")}'` : `${name}=${value}`,
  );
  return IS_WINDOWS ? `  ${settings.join("; ")}\n` : `  export ${settings.join(" ")}\n`;
}

/** A value for `kvsctl put` that this system's shells pass on as it is. Those of Windows disagree about quotes. */
export const GREETING: string = IS_WINDOWS ? "42" : `'{"hello":"world"}'`;

/**
 * The line that lets another shell find the programs of this checkout, indented by two, with its end; empty
 * where they are installed for all shells.
 */
export function shellPathLine(): string {
  const folder = resolve(dirname(process.argv0)); // of the Node.js that a checkout brings along
  if (!existsSync(join(folder, "kvsctl"))) return "";
  return IS_WINDOWS ? `  $env:PATH = "${folder};$env:PATH"\n` : `  export PATH="${folder}:$PATH"\n`;
}

/** The file that starts the server: a source, or what was built from it. */
export function serverFile(): string {
  const name = import.meta.url.endsWith(".ts") ? "./main.ts" : "./main.js";
  return fileURLToPath(new URL(name, import.meta.url));
}
