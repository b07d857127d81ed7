import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { createWriteStream } from "node:fs";
import { join } from "node:path";
import { SERVER_STDIO, askToStop, serverFile } from "@kvs/server-app/shell-path";

/** Small: several share a machine with other things. */
const FLAGS = ["--memory", "32MB", "--wal-segment-size", "4MB", "--log-format", "json"];
/** After this a node that was asked to stop is killed. */
const STOP_MS = 15_000;
/** What of a node's complaint is kept. */
const COMPLAINT_MAX = 4000;

export interface DemoNodeOptions {
  readonly name: string;
  readonly port: number;
  /** The list of all nodes, as `--cluster-nodes` wants it. */
  readonly nodes: string;
  /** Where its data and its log are. */
  readonly folder: string;
  /** Further flags of the server. */
  readonly flags: readonly string[];
}

/** A server in a process of its own, which may end and be started again. */
export class DemoNode {
  readonly name: string;
  readonly port: number;
  readonly #options: DemoNodeOptions;
  #child: ChildProcess;
  #ended: Promise<string>;
  #complaint = "";
  #hasEnded = false;

  constructor(options: DemoNodeOptions) {
    this.name = options.name;
    this.port = options.port;
    this.#options = options;
    [this.#child, this.#ended] = this.#start();
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** How the process ended. */
  get ended(): Promise<string> {
    return this.#ended;
  }

  /** What it wrote to standard error. */
  get complaint(): string {
    return this.#complaint.trim();
  }

  /** Starts it again, with the data that it has, after it has ended. */
  restart(): void {
    this.#hasEnded = false;
    this.#complaint = "";
    [this.#child, this.#ended] = this.#start();
  }

  /** Stops it in good order, or, after a while, at once. */
  async stop(): Promise<void> {
    if (this.#hasEnded) return;
    askToStop(this.#child);
    const impatience = setTimeout(() => this.#child.kill("SIGKILL"), STOP_MS);
    await this.#ended;
    clearTimeout(impatience);
  }

  /** Ends it at once. */
  kill(): void {
    if (!this.#hasEnded) this.#child.kill("SIGKILL");
  }

  #start(): [child: ChildProcess, ended: Promise<string>] {
    const { name, nodes, folder } = this.#options;
    const flags = ["--data-dir", join(folder, name), "--node-name", name, "--cluster-nodes", nodes];
    const words = [
      "--max-semi-space-size=16",
      serverFile(),
      ...FLAGS,
      ...flags,
      ...this.#options.flags,
    ];
    const child = spawn(process.execPath, words, {
      env: variablesOfOthers(),
      stdio: SERVER_STDIO,
      windowsHide: true,
      detached: true, // Ctrl-C is for the demonstration, which stops its nodes in order
    });
    child.stdout!.pipe(createWriteStream(join(folder, `${name}.log`), { flags: "a" }));
    child.stderr!.setEncoding("utf8").on("data", (text: string) => {
      this.#complaint = (this.#complaint + text).slice(-COMPLAINT_MAX);
    });
    const ended = once(child, "close").then(([code, signal]) => {
      this.#hasEnded = true;
      return signal === null ? `exit code ${String(code)}` : String(signal);
    });
    return [child, ended];
  }
}

function variablesOfOthers(): Record<string, string | undefined> {
  const entries = Object.entries(process.env).filter(([name]) => !name.startsWith("KVS_"));
  return Object.fromEntries(entries);
}
