import { existsSync, readFileSync } from "node:fs";
import { mkdtemp, readFile, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { connect } from "@kvs/client";
import { type Database } from "@kvs/protocol";
import { fixtureSize } from "../../toolchain/seeds.ts";
import { IdleHolder } from "../src/idle-connections.ts";
import { ServerProcess } from "../src/server-process.ts";
import { wait } from "../src/walks.ts";

/** The server's default limit. */
const DEFAULT_MAX = 10_000;
/** With fewer, the heap's first growth, up to 45 MB, would outweigh what the connections cost. */
const CONNECTIONS_MAX = fixtureSize(4000, DEFAULT_MAX);
/** Connections that never say hello. They end after 10 s, so on a busy machine they cannot help to fill the server. */
const MUTE = CONNECTIONS_MAX / 10 - 1;
/** Sockets beside them that send nothing at all. */
const BARE = CONNECTIONS_MAX / 20;
/** The connection of the client that works. */
const ACTIVE = 1;
/** Those that say hello and nothing more, in two processes. */
const HALF = CONNECTIONS_MAX / 2;
/** A list has at most as many connections as the default limit, and an administrator may exceed the limit by one. */
const OMITTED = Math.max(0, CONNECTIONS_MAX + 1 - DEFAULT_MAX);
/** Connections beyond the limit that are tried. */
const BEYOND = 50;
/** What one costs the server: some 25 KB were measured. */
const BYTES_PER_CONNECTION_MAX: number = 64 << 10;
/** Files, sockets being opened, and what Node holds itself. */
const DESCRIPTORS = CONNECTIONS_MAX + 2048;
/** What the server may have opened besides: segments of its log, connections of HTTP. */
const DESCRIPTORS_SLACK = 16;
/** Between rounds of work. Without it, client and server take a core for as long as the test waits for time-outs. */
const PAUSE_MS = 250;

const missingDescriptors = whatIsMissing();
if (missingDescriptors !== undefined)
  console.log(`skipped: idle connections: ${missingDescriptors}`);

test.skipIf(missingDescriptors !== undefined)(
  "idle connections up to the limit get a typed answer and change nothing for who works",
  // Beside the other projects' tests, it takes minutes. This only ends what hangs.
  { timeout: 900_000 },
  async () => {
    const folder = await mkdtemp(join(tmpdir(), "kvs-idle-"));
    const flags = CONNECTIONS_MAX === DEFAULT_MAX ? [] : [`--limit-connections=${CONNECTIONS_MAX}`];
    const server = await ServerProcess.start(folder, ...flags);
    const database = await server.connect();
    await using first = new IdleHolder();
    await using second = new IdleHolder();
    const work = new Work(database);
    await work.during(wait(500));
    const before = await observe(server);

    await work.during(
      Promise.all([
        first.open(server.port, "silent", HALF),
        second.open(server.port, "silent", HALF - ACTIVE),
      ]),
    );
    await work.during(second.open(server.port, "bare", BARE));
    const full = await observe(server);
    expect(full.connections).toBe(CONNECTIONS_MAX);
    expect(full.health).toBe("degraded");
    const bytes = (full.rssBytes - before.rssBytes) / (CONNECTIONS_MAX + BARE);
    expect(bytes).toBeLessThan(BYTES_PER_CONNECTION_MAX);

    const beyond = await work.during(second.open(server.port, "silent", BEYOND));
    expect(beyond).toMatchObject({ refused: BEYOND, reasons: { NET_REJECTED: BEYOND } });
    await expect(connect(server.url("default"))).rejects.toMatchObject({
      code: "CONNECTION_FAILED",
      retryable: true,
      message: expect.stringContaining("has reached its connection limit") as string,
    });

    const admin = await connect(server.url("default"), { name: "kvsctl" });
    expect((await admin.operations().connections()).omittedCount).toBe(OMITTED);
    await admin.close();

    await work.during(second.waitUntilOpen(HALF - ACTIVE));
    expect((await work.during(second.close())).open).toBe(0);
    await work.during(until(async () => (await observe(server)).connections === HALF + ACTIVE));

    await work.during(first.open(server.port, "mute", MUTE));
    const { reasons } = await work.during(first.waitUntilOpen(HALF));
    expect(reasons).toEqual({ DEADLINE_EXCEEDED: MUTE });

    expect((await work.during(first.close())).open).toBe(0);
    await work.during(until(async () => (await observe(server)).connections === ACTIVE));
    const after = await observe(server);
    expect(after.descriptors).toBeLessThanOrEqual(before.descriptors + DESCRIPTORS_SLACK);
    expect(after.health).toBe("healthy");
    expect(await database.collection("notes").count()).toBe(work.rounds);
    console.log(
      `${CONNECTIONS_MAX} idle connections: ${Math.round(bytes / 1024)} KB each, ` +
        `server ${megabytes(before)} MB before, ${megabytes(full)} with them, ` +
        `${megabytes(after)} after; ${work.rounds} rounds of work meanwhile`,
    );
    await database.close();
    await server.stop();
    await rm(folder, { recursive: true });
  },
);

/** One client that writes, reads and looks for documents, one thing after the other. */
class Work {
  readonly #database: Database;
  rounds = 0;

  constructor(database: Database) {
    this.#database = database;
  }

  /** Works until the promise settles, and at least one round. */
  async during<T>(promise: Promise<T>): Promise<T> {
    const over = new AbortController();
    const end = (): void => over.abort();
    promise.then(end, end);
    do {
      await this.#round();
      await wait(PAUSE_MS);
    } while (!over.signal.aborted);
    return promise;
  }

  async #round(): Promise<void> {
    const round = this.rounds++;
    const { kv } = this.#database;
    const notes = this.#database.collection<{ readonly round: number }>("notes");
    const id = await notes.insert({ round });
    await kv.put(["round", round], id);
    expect(await kv.get(["round", round])).toBe(id);
    expect(await notes.find({ filter: { _id: id } }).toArray()).toEqual([{ _id: id, round }]);
  }
}

interface Observation {
  readonly connections: number;
  readonly health: string;
  readonly rssBytes: number;
  readonly descriptors: number;
}

async function observe(server: ServerProcess): Promise<Observation> {
  const base = `http://127.0.0.1:${server.port}`;
  const metrics = await (await fetch(`${base}/metrics`)).text();
  const { status } = (await (await fetch(`${base}/health`)).json()) as { readonly status: string };
  const process = await readFile(`/proc/${server.pid}/status`, "utf8");
  return {
    connections: numberAfter(metrics, /^kvs_connections (\d+)/m),
    health: status,
    rssBytes: numberAfter(process, /^VmRSS:\s+(\d+) kB/m) << 10,
    descriptors: (await readdir(`/proc/${server.pid}/fd`)).length,
  };
}

function numberAfter(text: string, pattern: RegExp): number {
  const found = pattern.exec(text)?.[1];
  if (found === undefined) throw new Error(`${pattern.source} is not in: ${text.slice(0, 200)}`);
  return Number(found);
}

async function until(isSo: () => Promise<boolean>): Promise<void> {
  while (!(await isSo())) await wait(50);
}

function megabytes({ rssBytes }: Observation): number {
  return rssBytes >> 20;
}

/** Why this machine cannot hold so many connections; Node itself goes up to the hard limit. */
function whatIsMissing(): string | undefined {
  if (!existsSync("/proc/self/fd")) return "this system does not tell what a process holds (/proc)";
  const limit = /^Max open files +\S+ +(\S+)/m.exec(readFileSync("/proc/self/limits", "utf8"))?.[1];
  if (limit === "unlimited" || Number(limit) >= DESCRIPTORS) return undefined;
  return `a process may have ${limit} descriptors here, ${DESCRIPTORS} are needed (ulimit -Hn)`;
}
