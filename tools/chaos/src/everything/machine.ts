import { readFile, readdir, rm, statfs, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type Ending, NODE_FLAGS, ServerProcess } from "@kvs/server-app/testing";
import { LOOPBACK } from "../cluster/delaying-proxy.ts";
import { FullDisk } from "../full-disk.ts";
import { type Sandbox } from "../sandbox.ts";
import { type Sample } from "./levels.ts";
import type { Distortions, PreloadSettings, Reading } from "./preload.ts";
import { until } from "./until.ts";

/** Room for the data twice, as a new copy needs it, and for the logs. */
const DISK_BYTES: number = 512 << 20;
const IMPORTS = ["./preload.ts", "../slow-syncs.ts"].map(
  (path) => `--import=${new URL(path, import.meta.url).href}`,
);

/** A `kvs-server` of some release. */
export interface Program {
  readonly file: string;
  readonly variables?: Readonly<Record<string, string | undefined>>;
}

interface MachineOptions {
  readonly name: string;
  readonly port: number;
  readonly proxyPorts: PreloadSettings["proxyPorts"];
  readonly program: Program;
  readonly hasNetworkThread: boolean;
  readonly onViolation: (text: string) => void;
}

/** One server with a file system and a wall clock of its own. */
export class Machine {
  readonly name: string;
  readonly address: string;
  readonly disk: FullDisk;
  readonly folder: string;
  /** What the next start runs. */
  program: Program;
  readonly #sandbox: Sandbox;
  readonly #options: MachineOptions;
  readonly #settings: PreloadSettings;
  readonly #syncsFile: string;
  #process: ServerProcess | undefined;

  constructor(sandbox: Sandbox, options: MachineOptions) {
    const { name, port, proxyPorts } = options;
    this.name = name;
    this.address = `${LOOPBACK}:${port}`;
    this.disk = FullDisk.create(sandbox, port, DISK_BYTES);
    this.folder = this.disk.path(name);
    this.program = options.program;
    this.#sandbox = sandbox;
    this.#options = options;
    const stem = join(sandbox.folder, name);
    this.#settings = {
      proxyPorts,
      distortionsFile: `${stem}.distortions`,
      readingFile: `${stem}.reading`,
    };
    this.#syncsFile = `${stem}.syncs`;
  }

  async start(flags: readonly string[]): Promise<void> {
    const { name, program } = this;
    const logs = this.#sandbox.makeFolder(join("logs", name));
    const server = await ServerProcess.start({
      dataDir: this.folder,
      program: [...NODE_FLAGS, "--expose-gc", ...IMPORTS, program.file],
      variables: {
        ...program.variables,
        CHAOS_PRELOAD: JSON.stringify(this.#settings),
        SLOW_SYNCS_FILE: this.#syncsFile,
      },
      flags: [
        `--port=${this.#options.port}`,
        `--node-id=${name}`,
        `--node-address=${this.address}`,
        `--log-dir=${logs}`,
        `--network-thread=${this.#options.hasNetworkThread ? "on" : "off"}`,
        ...flags,
      ],
      spawned: (child) => void child.ended.then(this.#sandbox.later(() => child.signal("SIGKILL"))),
    });
    this.#process = server;
    void server.ended.then((ending) => {
      if (this.#process === server) this.#report("ended by itself", ending);
    });
  }

  async stop(signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    const server = this.#process!;
    this.#process = undefined;
    const ending = await server.stop(signal);
    if (signal === "SIGTERM" && ending.exitCode !== 0) this.#report("did not stop cleanly", ending);
  }

  signal(signal: "SIGSTOP" | "SIGCONT"): void {
    this.#process!.signal(signal);
  }

  /** Replaces the distortions of the running process. Those that are not given end. */
  async distort(distortions: Distortions): Promise<Reading> {
    const { distortionsFile, readingFile } = this.#settings;
    await rm(readingFile, { force: true });
    await writeFile(distortionsFile, JSON.stringify(distortions));
    this.#process!.signal("SIGUSR2");
    const text = await until(`${this.name} takes a signal`, () => readFile(readingFile, "utf8"));
    return JSON.parse(text) as Reading;
  }

  /** Makes each sync complete this late, also after a restart. */
  delaySyncs(delayMs: number): Promise<void> {
    return writeFile(this.#syncsFile, String(delayMs));
  }

  /** What the server holds at the moment. Its distortions end. */
  async sample(): Promise<Sample> {
    const { liveBytes, residentBytes } = await this.distort({});
    const { blocks, bfree, bsize } = await statfs(this.folder);
    const { length: descriptors } = await readdir(`/proc/${this.#process!.pid}/fd`);
    return { liveBytes, residentBytes, descriptors, diskBytes: (blocks - bfree) * bsize };
  }

  /** How many lines in the log of the running process match. */
  countLogged(pattern: RegExp): number {
    return this.#process!.log.filter((line) => pattern.test(JSON.stringify(line))).length;
  }

  #report(what: string, { exitCode, stderr, stdout }: Ending): void {
    const lastLine = stdout.trimEnd().split("\n").at(-1);
    this.#options.onViolation(
      `${this.name} ${what}, with exit code ${exitCode}: ${stderr}${lastLine}`,
    );
  }
}
