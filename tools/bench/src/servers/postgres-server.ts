import { type ChildProcess, spawnSync } from "node:child_process";
import { chownSync, mkdtempSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { createInterface } from "node:readline";
import { Sandbox } from "@kvs/chaos-tool/loads";
import { freePorts } from "@kvs/server-app/testing";
import type { Client, ClientConfig } from "pg";
import { endChild, startChild } from "./child-process.ts";

/** PostgreSQL refuses to run as root, so root runs it as the user `nobody`. */
const NOBODY = { uid: 65_534, gid: 65_534 };
/** On a disk, where /tmp may be memory, and open to `nobody`, which the checkout may not be. */
const PARENT_FOLDER = "/var/tmp";

/** PostgreSQL on a free loopback port, with its default of syncing every commit, and one connection to it. */
export class PostgresServer {
  readonly client: Client;
  /** For further connections, which must end before `stop`. */
  readonly address: ClientConfig;
  readonly #process: ChildProcess;
  readonly #sandbox: Sandbox;

  private constructor(
    process: ChildProcess,
    client: Client,
    address: ClientConfig,
    sandbox: Sandbox,
  ) {
    this.#process = process;
    this.client = client;
    this.address = address;
    this.#sandbox = sandbox;
  }

  /**
   * Starts the program that `POSTGRES_PROGRAM` names, or `postgres` from the path, with new data.
   *
   * @returns Why there is none, if the program is missing.
   */
  static async start(settings: Readonly<Record<string, string>>): Promise<PostgresServer | string> {
    const program = process.env["POSTGRES_PROGRAM"] ?? "postgres";
    const isRoot = process.getuid?.() === 0;
    const user = { cwd: PARENT_FOLDER, ...(isRoot && NOBODY) };
    if (spawnSync(program, ["--version"], user).status !== 0) {
      return `"${program}" does not run: put PostgreSQL, for vectors with pgvector, on the path or name its postgres in POSTGRES_PROGRAM (micromamba create -p DIR -c conda-forge postgresql pgvector)`;
    }
    const sandbox = Sandbox.create();
    const folder = mkdtempSync(join(PARENT_FOLDER, "kvs-bench-postgres-"));
    sandbox.later(() => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }));
    if (isRoot) chownSync(folder, NOBODY.uid, NOBODY.gid);
    const initdb = join(dirname(program), "initdb");
    const made = spawnSync(
      initdb,
      ["-D", folder, "-A", "trust", "-U", "bench", "--no-locale"],
      user,
    );
    if (made.status !== 0)
      throw new Error(`${initdb} failed: ${String(made.error ?? made.stderr)}`);
    const [port] = (await freePorts(1)) as [number];
    // A parallel build keeps its graph in shared memory, for which /dev/shm is too small in a container.
    const all = { ...settings, dynamic_shared_memory_type: "sysv" };
    const flags = Object.entries(all).map(([name, value]) => `--${name}=${value}`);
    const place = ["-D", folder, "-h", "127.0.0.1", "-p", String(port), "-k", ""];
    const server = startChild(program, [...place, ...flags], {
      ...user,
      stdio: ["ignore", "ignore", "pipe"],
    });
    await untilListening(server);
    const pg = await import("pg");
    const address = { host: "127.0.0.1", port, user: "bench", database: "postgres" };
    const client = new pg.Client(address);
    await client.connect();
    return new PostgresServer(server, client, address, sandbox);
  }

  async stop(): Promise<void> {
    await this.client.end();
    await endChild(this.#process);
    this.#sandbox.clean();
  }
}

function untilListening(server: ChildProcess): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  let lastLine = "";
  server.once("close", () => reject(new Error(`postgres ended before it listened. ${lastLine}`)));
  createInterface({ input: server.stderr! }).on("line", (line) => {
    if (/FATAL|ERROR/.test(line)) lastLine = line;
    if (line.includes("ready to accept connections")) resolve();
  });
  return promise;
}
