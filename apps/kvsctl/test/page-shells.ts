/** Runs the commands of a page of the manual as its reader would. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { bundled } from "@kvs/server-app/testing";
import { expect, onTestFinished } from "vitest";

export const ROOT = join(import.meta.dirname, "../../..");

/** Shells in an empty folder. They end, and the folder goes away, with the test. */
export async function openShells(): Promise<{ folder: string; shells: Shells }> {
  const folder = await mkdtemp(join(tmpdir(), "kvs-page-"));
  const shells = new Shells(folder);
  onTestFinished(async () => {
    await shells.stop();
    await rm(folder, { recursive: true });
  });
  for (const name of ["kvsctl", "kvs-server"]) {
    const file = bundled(`${name}.js`);
    if (file !== undefined)
      await writeFile(join(folder, name), `#!/bin/sh\nexec node "${file}" "$@"\n`, { mode: 0o755 });
  }
  return { folder, shells };
}

export interface Block {
  readonly language: string;
  readonly text: string;
}

/** @param path From the root of the repository. */
export function readPage(path: string): Promise<string> {
  return readFile(join(ROOT, path), "utf8");
}

export function blocksOf(page: string): Block[] {
  return Array.from(page.matchAll(/^```(\w*)\n(.*?)^```$/gms), ([, language = "", text = ""]) => ({
    language,
    text,
  }));
}

/** Each line that begins with `$`, and the lines below it. */
export function commandsOf(transcript: string): { command: string; shown: string }[] {
  const found = transcript.matchAll(/^\$ (.*)\n((?:[^$].*\n)*)/gm);
  return Array.from(found, ([, command = "", shown = ""]) => ({ command, shown }));
}

/** `…` stands for any text, and alone on its line for any lines. Columns may be wider than they are shown. */
export function patternOf(shown: string): RegExp {
  const pattern = shown
    .replaceAll(/[$()*+.?[\\\]^{|}]/g, "\\$&")
    .replaceAll(/ +/g, " +")
    .replaceAll(/^…\n/gm, "(?:.*\n)*")
    .replaceAll("…", ".*");
  return new RegExp(`^${pattern}$`);
}

interface Shell {
  readonly child: ChildProcess;
  readonly ended: Promise<{ readonly exitCode: number | null; readonly output: string }>;
  readonly output: () => string;
}

/** A shell for each command, in one folder, with the programs of this repository on the path. */
export class Shells {
  readonly #folder: string;
  readonly #first: string[] = ["exec 2>&1", "set -e"];
  readonly #started: Shell[] = [];
  readonly #hasGroups: boolean;

  /** With `hasGroups`, each shell leads a process group, and `stop` also signals its children. */
  constructor(folder: string, { hasGroups = false } = {}) {
    this.#folder = folder;
    this.#hasGroups = hasGroups;
  }

  /** Later shells begin with this line. */
  remember(line: string): void {
    this.#first.push(line);
  }

  run(script: string): Shell["ended"] {
    return this.#spawn(script).ended;
  }

  /** Leaves it running, once it has printed `sign`. The result gives all that it has printed so far. */
  async start(script: string, sign: string): Promise<() => string> {
    const { child, ended, output } = this.#spawn(script);
    while (!output().includes(sign)) {
      const printed = once(child.stdout!, "data").then(() => undefined);
      expect(await Promise.race([printed, ended])).toBeUndefined();
    }
    return output;
  }

  async stop(signal: NodeJS.Signals = "SIGKILL"): Promise<void> {
    for (const { child } of this.#started) {
      const isRunning = child.exitCode === null && child.signalCode === null;
      if (this.#hasGroups && isRunning) process.kill(-child.pid!, signal);
      else child.kill(signal);
    }
    await Promise.all(this.#started.map(({ ended }) => ended));
  }

  #spawn(script: string): Shell {
    const ours = [this.#folder, dirname(process.execPath), join(ROOT, "node_modules/.bin")];
    const path = [...ours, process.env["PATH"]];
    const child = spawn("sh", ["-c", [...this.#first, script].join("\n")], {
      cwd: this.#folder,
      detached: this.#hasGroups,
      env: { PATH: path.join(delimiter), NODE_COMPILE_CACHE: process.env["NODE_COMPILE_CACHE"] },
      stdio: ["ignore", "pipe", "inherit"],
    });
    let output = "";
    child.stdout.setEncoding("utf8").on("data", (text: string) => (output += text));
    const ended = once(child, "close").then(([code]) => ({
      exitCode: code as number | null,
      output,
    }));
    const shell = { child, ended, output: () => output };
    this.#started.push(shell);
    return shell;
  }
}
