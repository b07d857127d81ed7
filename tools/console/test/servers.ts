/** Real servers for one test. They are stopped, and their data removed, when it ends. */
import { connect } from "@kvs/client";
import { ServerProcess, freePorts } from "@kvs/server-app/testing";
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, onTestFinished } from "vitest";

export interface Credentials {
  readonly user: string;
  readonly password: string;
}

export const ADMIN: Credentials = { user: "root", password: "a long password" };

export interface ServerOptions {
  readonly flags?: readonly string[];
  /** Whether it needs a login. Its first administrator is `ADMIN`. */
  readonly hasLogin?: boolean;
  readonly hasAudit?: boolean;
  readonly variables?: Readonly<Record<string, string>>;
}

export interface TestServer {
  readonly process: ServerProcess;
  /** `http://127.0.0.1:PORT` */
  readonly origin: string;
  /** A client with all rights. */
  connect(database?: string, more?: Parameters<typeof connect>[1]): ReturnType<typeof connect>;
  /** Asks the HTTP API with all rights, as in `call("PUT /users/ada", { roles })`. @throws {Error} if it refuses. */
  call<T = unknown>(at: string, body?: unknown): Promise<T>;
  /** Starts it again on its data and its port, after `process.stop()`, with further flags. */
  restart(flags?: readonly string[]): Promise<TestServer>;
}

export const KVSCTL: string = fileURLToPath(
  new URL("../bin/kvsctl.js", import.meta.resolve("@kvs/kvsctl-app")),
);

/** Runs kvsctl in a folder. @returns Its output. @throws {Error} if it fails. */
export async function runKvsctl(cwd: string, words: readonly string[]): Promise<string> {
  return (await promisify(execFile)(process.execPath, [KVSCTL, ...words], { cwd })).stdout;
}

/** A folder that is removed after the servers that were started later have stopped. */
export function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "kvs-console-test-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

export async function startServer(options: ServerOptions = {}): Promise<TestServer> {
  const [port] = await freePorts(1);
  return startAt(temporaryFolder(), port!, options);
}

/** Three nodes, `n1` to `n3`, in the zones `a` to `c`. It waits until each knows the leader. */
export async function startCluster(options: ServerOptions = {}): Promise<TestServer[]> {
  const ports = await freePorts(3);
  const founders = ports.map((port, at) => `n${at + 1}=127.0.0.1:${port}`).join();
  const nodes = await Promise.all(
    ports.map((port, at) => {
      const own = ["--node-name", `n${at + 1}`, "--zone", "abc"[at]!, "--cluster-nodes", founders];
      return startAt(temporaryFolder(), port, {
        ...options,
        flags: [...own, ...(options.flags ?? [])],
      });
    }),
  );
  for (const node of nodes) {
    await expect.poll(async () => (await fetch(`${node.origin}/ready`)).status).toBe(200);
    if (options.hasLogin === true) await expect.poll(() => node.call("GET /me")).toBeDefined();
  }
  return nodes;
}

async function startAt(folder: string, port: number, options: ServerOptions): Promise<TestServer> {
  const { flags = [], hasLogin = false, hasAudit = false } = options;
  const passwordFile = join(folder, "password");
  writeFileSync(passwordFile, ADMIN.password);
  const login = ["--first-admin", ADMIN.user, "--first-admin-password-file", passwordFile];
  const audit = hasAudit ? ["--audit-dir", join(folder, "audit")] : [];
  const process = await ServerProcess.start({
    dataDir: join(folder, "data"),
    flags: ["--port", String(port), ...(hasLogin ? login : []), ...audit, ...flags],
    ...(options.variables && { variables: options.variables }),
    spawned: (server) => onTestFinished(async () => void (await server.stop("SIGKILL"))),
  });
  const origin = `http://127.0.0.1:${port}`;
  const headers = hasLogin
    ? { authorization: `Basic ${btoa(`${ADMIN.user}:${ADMIN.password}`)}` }
    : {};
  return {
    process,
    origin,
    async connect(database = "default", more = {}) {
      const client = await connect(`kvs://127.0.0.1:${port}/${database}`, {
        ...(hasLogin && ADMIN),
        ...more,
      });
      onTestFinished(() => client.close());
      return client;
    },
    async call<T>(at: string, body?: unknown) {
      const [method, path] = at.split(" ") as [string, string];
      const sent = body === undefined ? {} : { body: JSON.stringify(body) };
      const response = await fetch(`${origin}/v1${path}`, { method, headers, ...sent });
      const text = await response.text();
      if (!response.ok) throw new Error(`${at}: ${text}`);
      return (text === "" ? undefined : JSON.parse(text)) as T;
    },
    restart: (more = []) => startAt(folder, port, { ...options, flags: [...flags, ...more] }),
  };
}
