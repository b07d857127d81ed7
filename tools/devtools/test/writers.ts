/** Starts and watches `fixtures/sharing/writer.js`, which counts its writes both in a shared database and in a file. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished } from "vitest";
import { type UserProject, VARIABLES } from "../src/user-project.ts";

/** The writers of one folder. Each is named by its process id, or as `thread-ID`. */
export class Writers {
  readonly folder: string;
  readonly program: string;
  readonly #project: UserProject;
  readonly #children: ChildProcess[] = [];

  /** @param folder Of the project. The database is its folder `data`. */
  constructor(project: UserProject, folder: string) {
    this.#project = project;
    this.folder = project.path(folder);
    this.program = project.path("sharing/writer.js");
    mkdirSync(join(this.folder, "acks"), { recursive: true });
  }

  /** Starts a writer in a runtime, waits until it writes, and returns its name. */
  async start(runtime: readonly string[] = [process.execPath], variables = {}): Promise<string> {
    const child = spawn(runtime[0]!, [...runtime.slice(1), this.program, this.folder], {
      env: { ...VARIABLES, ...variables },
      stdio: ["ignore", "ignore", "inherit"],
    });
    onTestFinished(() => void child.kill("SIGKILL"));
    this.#children.push(child);
    await this.awaitWrites(String(child.pid));
    return String(child.pid);
  }

  /** Waits until each of these writers has made twenty more writes. */
  async awaitWrites(...names: string[]): Promise<void> {
    const before = this.#readLogs();
    const isDone = (name: string): boolean => {
      const log = this.#readLogs()[name] ?? "";
      return log.includes("!") || log.length >= (before[name]?.length ?? 0) + 20;
    };
    await expect.poll(() => names.every(isDone)).toBe(true);
    this.#expectNoFailure();
  }

  /** Tells all writers to close the database, and waits until those from `start` have ended by themselves. */
  async stop(): Promise<void> {
    writeFileSync(join(this.folder, "stop"), "");
    const running = this.#children.filter((child) => (child.exitCode ?? child.signalCode) === null);
    await Promise.all(running.map((child) => once(child, "exit")));
  }

  async readTotals(): Promise<Record<string, number>> {
    const printed = await this.#project.node("sharing", [
      "--no-warnings",
      "totals.js",
      this.folder,
    ]);
    return JSON.parse(printed) as Record<string, number>;
  }

  /** Call it after all writers have ended. One that was killed may have made a write whose answer it did not log. */
  async expectEachWriteOnce(killed: readonly string[] = []): Promise<void> {
    this.#expectNoFailure();
    const totals = await this.readTotals();
    for (const [name, { length }] of Object.entries(this.#readLogs())) {
      expect(killed.includes(name) ? [length, length + 1] : [length], name).toContain(totals[name]);
    }
  }

  #expectNoFailure(): void {
    const failures = Object.values(this.#readLogs()).map((log) => log.replace(/^\.+/, ""));
    expect(failures.join("")).toBe("");
  }

  #readLogs(): Record<string, string> {
    const acks = join(this.folder, "acks");
    return Object.fromEntries(
      readdirSync(acks).map((name) => [name, readFileSync(join(acks, name), "utf8")]),
    );
  }
}
