import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { bundled, freePorts } from "@kvs/server-app/testing";
import { expect, onTestFinished, test, vi } from "vitest";

const ROOT = join(import.meta.dirname, "../../..");

/** The names under which the page tells its reader to save a block. */
const FILES: ReadonlyMap<string, string> = new Map([
  ["yaml", "kvs.yaml"],
  ["ts", "order.mts"],
]);

/** Commands that show a state which comes by itself: a leader, or a record that is written after its answer. */
const AWAITED = /kvsctl (cluster status|audit show)/;

/** Small files, and few elections on a busy machine. */
const SERVER_VARIABLES = "export KVS_WAL_SEGMENT_SIZE=1MB KVS_ELECTION_TIMEOUT=1s";

test("the commands of docs/operating/security.md print what it says", async () => {
  const folder = await mkdtemp(join(tmpdir(), "kvs-security-"));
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
  const blocks = await readBlocks(await freePorts(3));

  for (const { language, text } of blocks) {
    const file = FILES.get(language);
    if (file !== undefined) await writeFile(join(folder, file), text);
    else if (text.includes("kvs-server")) await startNodes(shells, text);
    else if (language === "sh") expect(await shells.run(text)).toMatchObject({ exitCode: 0 });
    else await followTranscript(shells, text);
  }

  expect(blocks.filter(({ language }) => language === "").length).toBeGreaterThan(3);
});

/** The page's blocks of code, with these ports and this repository's client. */
async function readBlocks(ports: readonly number[]): Promise<{ language: string; text: string }[]> {
  const page = (await readFile(join(ROOT, "docs/operating/security.md"), "utf8"))
    .replaceAll(/:500([123])\b/g, (_all, node: string) => `:${ports[Number(node) - 1]}`)
    .replace('"kvsdb"', JSON.stringify(import.meta.resolve("@kvs/client")));
  return Array.from(page.matchAll(/^```(\w*)\n(.*?)^```$/gms), ([, language = "", text = ""]) => ({
    language,
    text,
  }));
}

async function startNodes(shells: Shells, commands: string): Promise<void> {
  const script = `${SERVER_VARIABLES}\n${commands.replace("kvs-server", "exec kvs-server")}`;
  const nodes = ["n1", "n2", "n3"].map((name) => script.replace("NODE=n1", `NODE=${name}`));
  await Promise.all(nodes.map((node) => shells.start(node, '"message":"ready"')));
}

/** Runs each line that begins with `$`, and compares what it prints with the lines below it. */
async function followTranscript(shells: Shells, transcript: string): Promise<void> {
  for (const [, command = "", shown = ""] of transcript.matchAll(/^\$ (.*)\n((?:[^$].*\n)*)/gm)) {
    if (command.startsWith("export ")) {
      shells.remember(command);
      continue;
    }
    const check = async (): Promise<void> => {
      const { exitCode, output } = await shells.run(command);
      expect(output, command).toMatch(patternOf(shown));
      expect(exitCode, command).toBe(shown.startsWith("kvsctl: ") ? 1 : 0);
    };
    await (AWAITED.test(command)
      ? vi.waitFor(check, { timeout: 120_000, interval: 500 })
      : check());
  }
}

/** `…` stands for any text, and alone on its line for any lines. Columns may be wider than they are shown. */
function patternOf(shown: string): RegExp {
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
class Shells {
  readonly #folder: string;
  readonly #first: string[] = ["exec 2>&1", "set -e"];
  readonly #started: Shell[] = [];

  constructor(folder: string) {
    this.#folder = folder;
  }

  /** Later shells begin with this line. */
  remember(line: string): void {
    this.#first.push(line);
  }

  run(script: string): Shell["ended"] {
    return this.#spawn(script).ended;
  }

  /** Leaves it running, once it has printed `sign`. */
  async start(script: string, sign: string): Promise<void> {
    const { child, ended, output } = this.#spawn(script);
    while (!output().includes(sign)) {
      const printed = once(child.stdout!, "data").then(() => undefined);
      expect(await Promise.race([printed, ended])).toBeUndefined();
    }
  }

  async stop(): Promise<void> {
    for (const { child } of this.#started) child.kill("SIGKILL");
    await Promise.all(this.#started.map(({ ended }) => ended));
  }

  #spawn(script: string): Shell {
    const ours = [this.#folder, dirname(process.execPath), join(ROOT, "node_modules/.bin")];
    const path = [...ours, process.env["PATH"]];
    const child = spawn("sh", ["-c", [...this.#first, script].join("\n")], {
      cwd: this.#folder,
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
