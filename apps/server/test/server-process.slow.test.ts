import { spawn, spawnSync } from "node:child_process";
import {
  chownSync,
  closeSync,
  copyFileSync,
  existsSync,
  linkSync,
  mkdirSync,
  openSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
} from "node:fs";
import { mkdtemp } from "node:fs/promises";
import { type Socket, createServer } from "node:net";
import { once } from "node:events";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { connect } from "@kvs/client";
import { open } from "@kvs/query";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { SERVER_MAIN as MAIN, ServerProcess } from "../src/testing/server-process.ts";

// Every command is a process, and the machine may be busy.
vi.setConfig({ testTimeout: 300_000, hookTimeout: 300_000 });

const PAGE_BYTES = 4096;
const FORMAT_OFFSET = 72;

let folder: string;
let running: ServerProcess[];

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "kvs-server-"));
  running = [];
});

afterEach(async () => {
  for (const server of running) await server.stop("SIGKILL");
  rmSync(folder, { recursive: true, force: true });
});

async function start(...flags: string[]): Promise<ServerProcess> {
  const server = await ServerProcess.start({ dataDir: join(folder, "data"), flags });
  running.push(server);
  return server;
}

function refuse(...flags: string[]): ReturnType<typeof ServerProcess.run> {
  return ServerProcess.run({ dataDir: join(folder, "data"), flags });
}

test.each(["SIGTERM", "SIGINT"] as const)(
  "%s stops it cleanly, with exit code 0",
  async (signal) => {
    const server = await start();

    const ending = await server.stop(signal);

    expect(ending.exitCode).toBe(0);
    expect(ending.stderr).toBe("");
    const messages = server.log.map(({ message }) => message);
    expect(messages).toContain("stopping");
    expect(messages.at(-1)).toBe("stopped");
    expect(server.log.filter(({ level }) => level === "ERROR")).toEqual([]);
  },
);

test("with a network thread it answers, names a port that is in use, and stops cleanly", async () => {
  const server = await start("--network-thread", "on");

  const { status } = await fetch(`http://127.0.0.1:${server.port}/metrics`);
  const flags = ["--network-thread", "on", "--port", String(server.port)];
  const second = await ServerProcess.run({ dataDir: join(folder, "other"), flags });
  const ending = await server.stop();

  expect([status, ending.exitCode, ending.stderr]).toEqual([200, 0, ""]);
  expect(ending.stdout).toContain('"network_thread":true');
  expect(ending.stdout).not.toContain("the network thread is not running");
  expect(second.stderr).toContain(`port ${server.port} is in use`);
});

test("beside a network thread, compression gets a thread of its own", async () => {
  const server = await start("--network-thread", "on", "--network-compression", "zstd");
  const value = "a long text, ".repeat(30_000);
  const hasThread = (): boolean =>
    JSON.stringify(server.log).includes("compression thread started");
  await using database = await connect(server.url);
  await database.kv.put("long", value);

  const before = await database.kv.get("long");
  await vi.waitUntil(hasThread, 300_000);
  const after = await database.kv.get("long");

  expect([before === value, after === value]).toEqual([true, true]);
});

const hasTerminal =
  spawnSync("script", ["-qec", "nohup true >/dev/null", "/dev/null"]).status === 0;
if (!hasTerminal) console.log("skipped: nohup, for there is no script(1) to make a terminal");

test.skipIf(!hasTerminal)("under nohup it outlives its terminal", async () => {
  const pidFile = join(folder, "pid");
  const log = join(folder, "nohup.out");
  const flags = `--port 0 --memory 16MB --data-dir "${folder}/data"`;
  const command = `echo $$ >${pidFile}; exec nohup "${process.execPath}" "${MAIN}" ${flags}`;
  const terminal = spawn("script", ["-qec", command, "/dev/null"], { cwd: folder, stdio: "pipe" });
  const logged = (message: string): Promise<boolean> =>
    vi.waitUntil(() => existsSync(log) && readFileSync(log, "utf8").includes(message), 300_000);
  await logged('"ready"');
  const pid = Number(readFileSync(pidFile, "utf8"));

  terminal.kill("SIGKILL");

  await logged("the terminal was closed; the server keeps running");
  process.kill(pid, "SIGTERM");
  await logged('"stopped"');
});

test("asked to end before it is ready, it ends", async () => {
  const silent = createServer().listen(0, "127.0.0.1");
  await once(silent, "listening");
  const { port } = silent.address() as { port: number };
  const flags = ["--port", "1", "--data-dir", join(folder, "data"), "--join-token", "a"];
  const joining = spawn(process.execPath, [MAIN, ...flags, "--join", `127.0.0.1:${port}`]);
  const [socket] = (await once(silent, "connection")) as [Socket];

  joining.kill("SIGTERM");

  expect(await once(joining, "exit")).toEqual([0, null]);
  socket.destroy();
  silent.close();
});

test("asked to end just as its port opens, it stops in good order", async () => {
  const preload = `import { Server } from "node:net";
    const { listen } = Server.prototype;
    Server.prototype.listen = function (...given) {
      return listen.apply(this.once("listening", () => process.emit("SIGTERM")), given);
    };`;
  const program = [
    "--import",
    `data:text/javascript,${encodeURIComponent(preload)}`,
    MAIN,
  ] as const;
  const flags = ["--network-thread", "off"];

  const ending = await ServerProcess.run({ dataDir: join(folder, "data"), program, flags });

  expect(ending.exitCode).toBe(0);
  expect(ending.stdout).toContain('"stopped"');
});

test("its log has the same fields on every line", async () => {
  const server = await start("--node-id", "n7");
  await server.stop();

  for (const line of server.log) {
    expect(Date.parse(String(line["timestamp"]))).not.toBeNaN();
    expect(line["level"]).toMatch(/^(?:ERROR|WARN|INFO|DEBUG|TRACE)$/);
    expect(line["component"]).toMatch(/^[a-z.-]+$/);
    expect(line["node_id"]).toBe("n7");
    expect(typeof line["message"]).toBe("string");
  }
  const ready = server.log.find(({ message }) => message === "ready");
  expect(ready?.["duration_ms"]).toBeGreaterThan(0);
  expect(ready?.["context"]).toMatchObject({ host: "127.0.0.1", port: server.port });
});

test("a node that has joined starts though the name of its seed no longer resolves", async () => {
  const gone = `${"x".repeat(64)}.invalid:5000`; // too long for a label of DNS: nobody is asked
  await (await start()).stop();

  const server = await start("--join", gone);

  expect(server.log.map(({ message }) => message)).toContain(
    "could not find any member of the cluster to join",
  );
  await server.stop();
  rmSync(join(folder, "data"), { recursive: true });
  expect((await refuse("--join", gone, "--join-token", "a")).stderr).toContain(
    "no cluster members found",
  );
});

test("the log level leaves quieter lines out", async () => {
  const ending = await refuse("--log-level", "error", "--host", "203.0.113.1", "--insecure");

  expect(ending.stdout.trim().split("\n")).toHaveLength(1);
  expect(JSON.parse(ending.stdout)).toMatchObject({
    level: "ERROR",
    message: "the server failed to start",
  });
});

test("it answers health and metrics", async () => {
  const { port } = await start();

  const health = await fetch(`http://127.0.0.1:${port}/health`);
  const metrics = await fetch(`http://127.0.0.1:${port}/metrics`);

  expect(health.status).toBe(200);
  expect(await health.json()).toMatchObject({ status: "healthy" });
  expect(await metrics.text()).toContain("# TYPE ");
});

test("a second server on the same data is refused", async () => {
  await start();

  const second = await refuse();

  expect(second.exitCode).toBe(1);
  expect(second.stderr).toMatch(
    /the data directory .* is in use by .*; stop that process, or use another --data-dir\n$/,
  );
});

test("a port in use is refused", async () => {
  const other = createServer().listen(0, "127.0.0.1");
  await once(other, "listening");
  const { port } = other.address() as { port: number };

  const ending = await refuse("--port", String(port));

  other.close();
  expect(ending.exitCode).toBe(1);
  expect(ending.stderr).toBe(
    `kvs-server: port ${port} is in use; stop the other program, or choose another port: --port ${port + 1}\n`,
  );
});

test("an address that others reach is refused, before anything is made", async () => {
  const ending = await refuse("--host", "0.0.0.0");

  expect(ending.exitCode).toBe(2);
  expect(ending.stderr).toMatch(/--host: network\.host 0\.0\.0\.0 .* pass --insecure/);
  expect(statSync(join(folder, "data"), { throwIfNoEntry: false })).toBeUndefined();
});

test("a folder that cannot be made is refused", async () => {
  const file = join(folder, "file");
  writeFileSync(file, "");

  const ending = await refuse("--data-dir", join(file, "data"));

  expect(ending.exitCode).toBe(1);
  expect(ending.stderr).toMatch(/^kvs-server: .*file.*\n$/);
  expect(ending.stderr).not.toContain("    at ");
});

// Root writes everywhere, unless it gives that up.
const canGiveUp = process.getuid?.() === 0 && existsSync("/usr/bin/setpriv");
test.skipIf(!canGiveUp)("a folder of another user is refused, with both users", async () => {
  const owned = join(folder, "owned");
  mkdirSync(owned, { mode: 0o755 });
  chownSync(owned, 65_534, 65_534);
  const asOthers = ["--bounding-set=-dac_override,-dac_read_search", process.execPath, MAIN];

  const ending = spawnSync("setpriv", [...asOthers, "--port", "0", "--data-dir", owned], {
    encoding: "utf8",
  });

  expect(ending.status).toBe(1);
  expect(ending.stderr).toMatch(
    /^kvs-server: user 0 has no permission to write to .*: .*owned belongs to user 65534; .*chown -R 0 .*\n$/,
  );
});

test.skipIf(!existsSync("/dev/full"))("it serves while its log cannot be written", async () => {
  const words = [MAIN, "--port", "0", "--data-dir", join(folder, "data")];
  const full = openSync("/dev/full", "w");
  const help = spawnSync(process.execPath, [...words, "--help"], {
    encoding: "utf8",
    stdio: ["ignore", full, "pipe"],
  });
  expect(help.status).toBe(1);
  expect(help.stderr).toMatch(/^kvs-server: cannot write to standard output \(ENOSPC\).*\n$/);

  const silent = spawn(process.execPath, words, { stdio: ["ignore", full, "ignore"] });
  closeSync(full);
  const pages = join(folder, "data", "pages.kvs");
  await vi.waitUntil(() => existsSync(pages), 300_000);
  silent.kill("SIGTERM");

  expect(await once(silent, "exit")).toEqual([0, null]);
});

test("an unknown key of the configuration is refused, with its line, also if Windows wrote it", async () => {
  const config = join(folder, "kvs.yaml");
  const text = "\uFEFFlog:\r\n  level: info\r\nnetwork:\r\n  prot: 5000\r\n";
  writeFileSync(config, text, "utf16le");

  const ending = await refuse("--config", config);

  expect(ending.exitCode).toBe(2);
  expect(ending.stderr).toBe(
    "kvs-server: the configuration has an error:\n" +
      `  ${config}:4: unknown setting network.prot; did you mean network.port?\n`,
  );
});

test("a configuration file that is not there is refused", async () => {
  const ending = await refuse("--config", join(folder, "none.yaml"));

  expect(ending.exitCode).toBe(2);
  expect(ending.stderr).toMatch(/cannot read the configuration file .*none\.yaml/);
});

test("an unknown flag is refused, with the one that was meant", async () => {
  const ending = await refuse("--prot", "5000");

  expect(ending.exitCode).toBe(2);
  expect(ending.stderr).toContain("Did you mean --port?");
});

test("data of an unknown version is refused", async () => {
  await (await start()).stop();
  const path = join(folder, "data", "pages.kvs");
  const bytes = readFileSync(path);
  for (const copy of [0, 1]) {
    const page = bytes.subarray(copy * PAGE_BYTES, (copy + 1) * PAGE_BYTES);
    page.writeUInt32LE(99, FORMAT_OFFSET);
    page.writeUInt32LE(crc32(page.subarray(4)), 0);
  }
  writeFileSync(path, bytes);

  const ending = await refuse();

  expect(ending.exitCode).toBe(1);
  expect(ending.stderr).toMatch(
    /has format 99, but this version of KVS supports up to \d+; upgrade to read it\n$/,
  );
});

test("help and version go to standard output, with exit code 0", () => {
  const help = spawnSync(process.execPath, [MAIN, "--help-all"], { encoding: "utf8" });
  const version = spawnSync(process.execPath, [MAIN, "--version"], { encoding: "utf8" });

  expect(help.status).toBe(0);
  expect(help.stdout).toContain("--wal-segment-size <size>");
  expect(version.stdout).toMatch(/^\d+\.\d+\.\d+\n$/);
});

test("in a small container it starts anew once, also where the loader drops the setting for malloc", async () => {
  const begun = join(folder, "begun");
  const preload = join(folder, "preload.mjs");
  writeFileSync(
    preload,
    `import { appendFileSync } from "node:fs";
    appendFileSync(${JSON.stringify(begun)}, "x");
    delete process.env.MALLOC_MMAP_THRESHOLD_;
    process.constrainedMemory = () => 512 << 20;`,
  );
  const variables = { PATH: process.env["PATH"]!, NODE_OPTIONS: `--import ${preload}` };

  const server = await ServerProcess.start({ dataDir: join(folder, "data"), variables });
  running.push(server);

  expect(readFileSync(begun, "utf8")).toBe("xx");
  expect((await server.stop()).exitCode).toBe(0);
});

test.each([
  { cores: 2, options: "", flags: "--max-semi-space-size=16 --v8-pool-size=1" },
  { cores: 8, options: "", flags: "--max-semi-space-size=16" },
  { cores: 2, options: "--v8-pool-size=3", flags: "--max-semi-space-size=16" },
])("on $cores cores with the options $options it adds $flags", ({ cores, options, flags }) => {
  const preload = join(folder, "cores.cjs");
  writeFileSync(
    preload,
    `require("node:os").availableParallelism = () => ${cores};
    process.on("exit", () => console.error(process.execArgv.join(" ")));`,
  );
  const env = { ...process.env, NODE_OPTIONS: `--require ${preload} ${options}` };

  const { stderr } = spawnSync(process.execPath, [MAIN, "--version"], { encoding: "utf8", env });

  expect(stderr.trim()).toBe(flags);
});

test.each([
  { given: undefined, size: "64" },
  { given: "8", size: "8" },
])("with UV_THREADPOOL_SIZE=$given its thread pool has $size threads", ({ given, size }) => {
  const preload = join(folder, "pool.cjs");
  writeFileSync(
    preload,
    'process.on("exit", () => console.error(process.env.UV_THREADPOOL_SIZE));',
  );
  const env = { ...process.env, NODE_OPTIONS: `--require ${preload}`, UV_THREADPOOL_SIZE: given };

  const { stderr } = spawnSync(process.execPath, [MAIN, "--version"], { encoding: "utf8", env });

  expect(stderr.trim()).toBe(size);
});

test("it starts where it cannot start anew: its Node.js was removed, or its system knows no such call", async () => {
  const node = join(folder, "node");
  try {
    linkSync(process.execPath, node);
  } catch {
    copyFileSync(process.execPath, node); // on another disk
  }
  const isRemoved = join(folder, "removed.mjs");
  writeFileSync(isRemoved, 'import { rmSync } from "node:fs"; rmSync(process.execPath);');
  const isRefused = join(folder, "refused.mjs");
  writeFileSync(isRefused, "process.execve = () => { throw new Error('not on this platform'); };");

  for (const preload of [isRemoved, isRefused]) {
    const server = await ServerProcess.start({
      dataDir: join(folder, "data"),
      node: preload === isRemoved ? node : process.execPath,
      program: ["--import", preload, MAIN],
    });
    running.push(server);
    expect(await server.stop()).toMatchObject({ exitCode: 0, stderr: "" });
  }
});

test("its folders outlive the link through which they were named", async () => {
  const [kept, link] = [join(folder, "kept"), join(folder, "link")];
  mkdirSync(kept);
  symlinkSync(kept, link, "junction");
  const flags = ["--audit-dir", join(link, "audit")];
  const server = await ServerProcess.start({ dataDir: join(link, "data"), flags });
  running.push(server);

  unlinkSync(link);
  await using db = await connect(server.url);
  for (let key = 0; key < 4; key++) await db.kv.put(key, "x".repeat(500_000));
  await db.createCollection("audited");
  await db.close();

  expect(await server.stop("SIGTERM")).toMatchObject({ exitCode: 0 });
  expect(existsSync(join(kept, "data", "standalone"))).toBe(true);
});

test("readOnly reads its folder after a clean stop, and refuses it while it runs and after it was killed", async () => {
  const read = async (): Promise<unknown> => {
    await using db = await open(join(folder, "data"), { readOnly: true });
    return await db.kv.get("k");
  };
  const server = await start();
  await using db = await connect(server.url);
  await db.kv.put("k", 1);
  await db.close();

  await expect(read()).rejects.toThrow("DISK_LOCKED");
  await server.stop("SIGTERM");
  expect(await read()).toBe(1);
  expect(existsSync(join(folder, "data", "node.json"))).toBe(true);
  await (await start()).stop("SIGKILL");

  await expect(read()).rejects.toThrow("may be missing the latest writes");
});

test.each([
  ["--node-id a --node-name b", ["a"]],
  ["--node-id a --node-name b --cluster-nodes b=127.0.0.1:1", ["b"]],
  ["--node-name b", []],
])("a server that is given two names says which one counts: %s", async (flags, names) => {
  const server = await start(...flags.split(" "));

  const warnings = server.log.filter(({ message }) => String(message).includes("node.name"));
  expect(warnings).toMatchObject(names.map((name) => ({ context: { name } })));
});
