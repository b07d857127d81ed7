/**
 * Follows docs/tutorial.md in an empty folder, without a shell. It departs from the page in three ways: the ports are free ones,
 * `npm install` links the libraries of this checkout, and the programs are more patient, for a busy machine.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { mkdir, readFile, symlink, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseEnv } from "node:util";
import { freePorts } from "@kvs/server-app/testing";
import { expect } from "vitest";
import { type Instruction, readTutorialPage } from "../src/tutorial-page.ts";
import { UserProject, VARIABLES } from "../src/user-project.ts";

const ROOT = join(import.meta.dirname, "../../..");
export const INSTRUCTIONS = readTutorialPage(
  await readFile(join(ROOT, "docs/tutorial.md"), "utf8"),
);
export const PATIENCE_MS = 120_000;

const PORTS = ["3000", "5001", "5002", "5003", "27001", "27002", "27003"];
/** What Node.js is given for each program of the page. */
const PROGRAMS: Readonly<Record<string, readonly string[]>> = {
  node: [],
  "kvs-server": ["node_modules/kvsdb/dist/kvs-server.js", "--log-format=text"],
  kvsctl: ["node_modules/kvsdb/dist/kvsctl.js", `--timeout=${PATIENCE_MS}`],
  tsc: ["node_modules/typescript/bin/tsc"],
  vite: ["node_modules/vite/bin/vite.js"],
};
/** The page tells its reader to wait for what these commands show. */
const REPEATED = /cluster status|backup log/;

interface Program {
  readonly line: string;
  readonly child: ChildProcess;
  readonly ended: Promise<number | null>;
  printed: string;
}

export class TutorialReader {
  readonly #project: UserProject;
  readonly #ports: readonly number[];
  readonly #left: Instruction[] = [...INSTRUCTIONS];
  readonly #variables: NodeJS.ProcessEnv = { ...VARIABLES, SMTP_URL: undefined };
  readonly #programs: Program[] = [];
  /** The programs that keep running: "app", and the nodes by their names. */
  readonly #servers = new Map<string, Program>();

  private constructor(project: UserProject, ports: readonly number[]) {
    this.#project = project;
    this.#ports = ports;
  }

  static async create(): Promise<TutorialReader> {
    return new TutorialReader(await UserProject.create(), await freePorts(PORTS.length));
  }

  /** Does all that the page says before a heading. */
  async readUpTo(title: string): Promise<void> {
    for (let next; (next = this.#left.shift());) {
      if (next.type === "heading" && next.title === title) return;
      if (next.type === "command") await this.type(next.line, next.output);
      if (next.type === "file") await this.#write(next.path, next.content);
    }
    throw new Error(`the tutorial has no further heading "${title}"`);
  }

  withPorts(text: string): string {
    return text.replaceAll(/\b\d{4,5}\b/g, (port) =>
      String(this.#ports[PORTS.indexOf(port)] ?? port),
    );
  }

  /** Waits until the application has printed a mail since its last start, and gives the text. */
  async mail(to: string, subject: string): Promise<string> {
    const pattern = new RegExp(`Mail to ${to}: ${subject}\n  (.*)\n`);
    return (await waitFor(this.#servers.get("app")!, pattern))[1]!;
  }

  /** Runs a command, which must succeed and print the lines of `output`. */
  async type(line: string, output: readonly string[] = []): Promise<void> {
    const [command, ...words] = line.split(" ");
    // The project's folder stands for the one that the reader makes.
    if (line === "mkdir tracker" || line === "cd tracker") return;
    if (command === "mkdir") for (const name of words) await mkdir(this.#project.path(name));
    else if (command === "export") Object.assign(this.#variables, parseEnv(this.withPorts(line)));
    else if (command === "source")
      Object.assign(this.#variables, parseEnv(await this.#read(words[0]!)));
    else if (command === "npm") await this.#npm(words, output);
    else if (line === "kill -9 PID") await this.#killLeader();
    else
      await this.#run(
        this.withPorts(line.replace(/^npx /, "")),
        patternOf(output.map((each) => this.withPorts(each))),
      );
  }

  /** Runs the command of the killed node again. */
  async reviveNode(): Promise<void> {
    const dead = [...this.#servers.values()].find(({ child }) => child.killed)!;
    await this.#run(dead.line, /KVS is ready/);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#programs.map(kill));
    await this.#project.remove();
  }

  async #npm(words: readonly string[], output: readonly string[]): Promise<void> {
    const { scripts, dependencies, devDependencies } = JSON.parse(await this.#read("package.json"));
    if (words[0] === "install") {
      for (const name of Object.keys({ ...dependencies, ...devDependencies })) {
        const link = this.#project.path(`node_modules/${name}`);
        await mkdir(dirname(link), { recursive: true });
        await symlink(join(ROOT, `examples/node_modules/${name}`), link, "junction");
      }
      return;
    }
    const lines: string[] = scripts[words.at(-1)!].split(" && ");
    for (const line of lines) await this.type(line, line === lines.at(-1) ? output : []);
  }

  async #run(line: string, output: RegExp): Promise<void> {
    const server = line.endsWith("server/main.ts") ? "app" : /--node-id (\w+)/.exec(line)?.[1];
    if (server !== undefined) {
      await kill(this.#servers.get(server));
      this.#servers.set(server, await this.#start(line));
      await waitFor(this.#servers.get(server)!, output);
      // A new server is ready a moment before it has an administrator, and no person types that fast.
      if (this.#servers.size === 1)
        await waitFor(this.#servers.get(server)!, /the first administrator was created/);
      return;
    }
    const filled = line.replace("VERSION", () => this.#lastPrinted(/--at (\d+)/));
    const endMs = performance.now() + (REPEATED.test(line) ? PATIENCE_MS : 0);
    for (;;) {
      const program = await this.#start(filled);
      const code = await program.ended;
      if (code === 0 && output.test(program.printed) && !/joining|learner/.test(program.printed))
        return;
      if (performance.now() >= endMs)
        throw new Error(
          `"${line}" should print ${output}, but ended with ${code} after:\n${program.printed}`,
        );
      await sleep(200);
    }
  }

  async #start(line: string): Promise<Program> {
    const [command, inputFile] = line.split(" < ");
    const [name, ...words] = command!.split(" ");
    expect(Object.keys(PROGRAMS)).toContain(name);
    const input = inputFile === undefined ? undefined : await this.#read(inputFile);
    const options = { cwd: this.#project.path("."), env: this.#variables };
    const child = spawn(process.execPath, [...PROGRAMS[name!]!, ...words], options);
    const program: Program = {
      line,
      child,
      ended: new Promise((end) => child.on("close", end)),
      printed: "",
    };
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding("utf8").on("data", (text: string) => (program.printed += text));
    child.stdin.end(input);
    this.#programs.push(program);
    return program;
  }

  async #killLeader(): Promise<void> {
    const leader = this.#servers.get(this.#lastPrinted(/(\w+) is the leader/))!;
    const [, pid] = await waitFor(leader, /process ID is (\d+)\./);
    expect(Number(pid)).toBe(leader.child.pid);
    await kill(leader);
  }

  #lastPrinted(pattern: RegExp): string {
    return pattern.exec(this.#programs.at(-1)!.printed)![1]!;
  }

  #write(file: string, content: string): Promise<void> {
    const patient = content.replace(
      '{ user: "app",',
      `$& timeoutMs: ${PATIENCE_MS}, connectTimeoutMs: ${PATIENCE_MS},`,
    );
    return writeFile(this.#project.path(file), this.withPorts(patient));
  }

  #read(file: string): Promise<string> {
    return readFile(this.#project.path(file), "utf8");
  }
}

/** Matches whole lines in their order, with any others between them. */
function patternOf(lines: readonly string[]): RegExp {
  const escaped = lines.map((line) => line.replaceAll(/[$()*+.?[\\\]^{|}]/g, String.raw`\$&`));
  return new RegExp(escaped.map((line) => `^${line.replaceAll("…", ".*")}$`).join("[^]*"), "m");
}

async function waitFor(program: Program, pattern: RegExp): Promise<RegExpExecArray> {
  const isOver = (): boolean => pattern.test(program.printed) || program.child.exitCode !== null;
  const endMs = performance.now() + PATIENCE_MS;
  while (!isOver() && performance.now() < endMs) await sleep(20);
  const match = pattern.exec(program.printed);
  if (match === null) throw new Error(`${pattern} is missing from:\n${program.printed}`);
  return match;
}

async function kill(program: Program | undefined): Promise<void> {
  program?.child.kill("SIGKILL");
  await program?.ended;
}
