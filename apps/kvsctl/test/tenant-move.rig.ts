/** Moves and restores between two clusters of three processes with TLS, in which kvsctl and leaders are killed. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type ConnectedDatabase, connect } from "@kvs/client";
import { isKvsError } from "@kvs/env";
import { type Ending } from "@kvs/server-app/testing";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { type RunOptions, runKvsctl } from "./real-kvsctl.ts";
import { contentsOf, fillDatabase } from "./tenant-data.ts";
import { ROOT, TlsService, WAIT_MS } from "./tls-service.ts";

const DOCUMENTS = 20_000;
const WRITERS = 4;
const folder = mkdtempSync(join(tmpdir(), "kvsctl-move-rig-"));
const backups = join(folder, "backups");
const authorities = join(folder, "authorities.pem");
const from = new TlsService(join(folder, "old"), ["--backup-to", backups]);
const to = new TlsService(join(folder, "new"));

vi.setConfig({ testTimeout: 3 * WAIT_MS, hookTimeout: WAIT_MS });

beforeAll(async () => {
  await from.start();
  await to.start();
  writeFileSync(authorities, from.authority.certificate + to.authority.certificate);
});

afterAll(async () => {
  await Promise.all([from.stop(), to.stop()]);
  rmSync(folder, { recursive: true, force: true });
});

function kvsctl(line: string, more: Partial<RunOptions> = {}): Promise<Ending> {
  const variables = {
    KVS_URL: `kvss://${from.hosts}`,
    KVS_USER: ROOT.user,
    KVS_PASSWORD: ROOT.password,
    KVS_TO_PASSWORD: ROOT.password,
    KVS_TLS_AUTHORITY: authorities,
  };
  const words = [...line.split(" "), "--json", "--timeout", `${WAIT_MS}`];
  return runKvsctl(words, { cwd: folder, variables, ...more });
}

/** The pause has no limit, so that a slow machine fails no test. */
function move(name: string, more?: Partial<RunOptions>): Promise<Ending> {
  return kvsctl(`tenant move ${name} --to kvss://root@${to.hosts} --max-pause ${WAIT_MS}`, more);
}

async function until(holds: () => unknown): Promise<void> {
  await vi.waitUntil(async () => holds(), { timeout: WAIT_MS, interval: 20 });
}

async function stateOf(name: string): Promise<string> {
  return (await from.root.tenants().get(name)).state;
}

/** Makes a tenant whose password is its name, with an indexed collection `items`. @returns Its database, as an administrator. */
async function createTenant(name: string, count: number): Promise<ConnectedDatabase> {
  await from.root.tenants().create(name, { password: name });
  const db = await from.open(name);
  await db.collection("items").createIndex({ n: 1 });
  for (let first = 0; first < count; first += 1000) {
    const items = Array.from({ length: 1000 }, (_, at) => ({
      n: first + at,
      note: "x".repeat(200),
    }));
    await db.collection("items").insertMany(items);
  }
  await db.collection("items").setSchema({ required: ["n"] });
  return db;
}

/** Waits until the new cluster has a part of `items`, of a copy that begins after this call or has not ended. */
async function untilCopying(name: string, count: number): Promise<void> {
  const items = (await to.open(name)).collection("items");
  await until(async () => {
    const copied = await items.count();
    return copied > 0 && copied < count / 2;
  });
}

/** Keeps a move in its pause until the returned function is called. */
async function holdPause(id: string): Promise<() => Promise<unknown>> {
  const transaction = await from.root.begin();
  await transaction.put("held", true);
  await transaction.prepare(id);
  return () => from.root.rollbackPrepared(id);
}

/** A tenant's program. Each of its writers repeats what is refused, and follows the tenant to its new address. */
class Program {
  /** The ids of the writes that were acknowledged, and when. */
  readonly acknowledged = new Map<string, number>();
  readonly #name: string;
  readonly #writing: Promise<unknown>;
  #hasArrived = 0;
  #isOver = false;

  constructor(name: string) {
    this.#name = name;
    this.#writing = Promise.all(Array.from({ length: WRITERS }, (_, at) => this.#write(at)));
    onTestFinished(() => void (this.#isOver = true));
  }

  /** The longest time between two acknowledged writes. */
  get gapMs(): number {
    const times = [...this.acknowledged.values()];
    return Math.ceil(
      times.reduce((max, time, at) => Math.max(max, time - (times[at - 1] ?? time)), 0),
    );
  }

  /** Ends it once all writers write to the new cluster, and checks that this has all their writes. */
  async finish(): Promise<void> {
    await Promise.race([this.#writing, until(() => this.#hasArrived === WRITERS)]);
    this.#isOver = true;
    await this.#writing;
    const db = await to.open(this.#name);
    const ids = new Set(await db.collection("written").distinct("_id"));
    const keys = new Set((await db.kv.scan().toArray()).map(({ key }) => key));
    const lost = [...this.acknowledged.keys()].filter((id) => !ids.has(id) && !keys.has(id));
    expect(lost).toEqual([]);
  }

  async #write(writer: number): Promise<void> {
    const login = { user: this.#name, password: this.#name };
    const old = await from.open(this.#name, login);
    let db = old;
    for (let n = 0, hasArrived = false; !this.#isOver; n++, await sleep(10)) {
      const id = `${writer}-${n}`;
      try {
        if (writer === 0) await db.kv.put(id, n);
        else if (writer === 1)
          await db.transaction((tx) => tx.collection("written").insert({ _id: id }));
        else await db.collection("written").insert({ _id: id });
        this.acknowledged.set(id, performance.now());
        if (db !== old && !hasArrived) this.#hasArrived++;
        hasArrived = db !== old;
      } catch (error) {
        if (!isKvsError(error)) throw error;
        if (error.code === "TENANT_MOVED")
          db = await this.#follow(error.details["address"] as string);
      }
    }
    await db.close();
  }

  /** The new cluster refuses the tenant until the move has activated it. */
  async #follow(address: string): Promise<ConnectedDatabase> {
    for (const login = { user: this.#name, password: this.#name }; ; await sleep(10)) {
      try {
        return await connect(address, { ...to.options, ...login });
      } catch (error) {
        if (!isKvsError(error, "TENANT_SUSPENDED")) throw error;
      }
    }
  }
}

test.each([DOCUMENTS, 10 * DOCUMENTS])(
  "a tenant of %i documents moves under writes, and loses none",
  async (count) => {
    const name = `plain-${count}`;
    await createTenant(name, count);
    const program = new Program(name);
    await until(() => program.acknowledged.size > 100);
    const beganMs = performance.now();

    const { exitCode, stdout, stderr } = await move(name);

    expect([exitCode, stderr]).toEqual([0, ""]);
    const tookMs = Math.ceil(performance.now() - beganMs);
    await program.finish();
    expect(await (await to.open(name)).collection("items").count()).toBe(count);
    const { pausedMs } = JSON.parse(stdout) as { pausedMs: number };
    const figures = {
      count,
      tookMs,
      pausedMs,
      gapMs: program.gapMs,
      writes: program.acknowledged.size,
    };
    process.stdout.write(`${JSON.stringify(figures)}\n`);
  },
);

test("a move that is killed in its copy and in its pause is repeated, and loses no write", async () => {
  await createTenant("killed", DOCUMENTS);
  const program = new Program("killed");
  const release = await holdPause("killed");

  const inCopy = await move("killed", { killWhen: untilCopying("killed", DOCUMENTS) });
  const before = program.acknowledged.size;
  await until(() => program.acknowledged.size > before + WRITERS);
  const isPaused = async (): Promise<boolean> => (await stateOf("killed")) === "readOnly";
  const inPause = await move("killed", { killWhen: until(isPaused) });
  const early = await to.open("killed", { user: "killed", password: "killed" }).catch(String);
  const staysPaused = await isPaused();
  await release();
  const last = await move("killed");

  expect([inCopy.exitCode, inPause.exitCode, last.exitCode, last.stderr]).toEqual([
    null,
    null,
    0,
    "",
  ]);
  expect([staysPaused, early]).toEqual([true, expect.stringContaining("TENANT_SUSPENDED")]);
  await program.finish();
  expect(await (await to.open("killed")).collection("items").count()).toBe(DOCUMENTS);
});

test("one command moves a tenant although both clusters lose their leader in the copy, and the old one in the pause", async () => {
  const count = 2 * DOCUMENTS;
  await createTenant("failing", count);
  const program = new Program("failing");
  const release = await holdPause("failing");

  const moving = move("failing");
  const failing = (async (): Promise<void> => {
    await untilCopying("failing", count);
    await Promise.all([from.failOver(), to.failOver()]);
    await until(async () => (await stateOf("failing")) === "readOnly");
    await from.failOver();
    await release();
  })();
  const { exitCode, stderr } = await moving;

  expect([exitCode, stderr]).toEqual([0, ""]);
  await failing;
  await program.finish();
  expect(await (await to.open("failing")).collection("items").count()).toBe(count);
});

test("a restore that is killed leaves the tenant suspended, and is repeated from another folder", async () => {
  const db = await createTenant("careless", DOCUMENTS);
  await fillDatabase(db);
  const before = await contentsOf(db);
  const { version } = await from.root.kv.put("moment", true);
  await db.collection("items").drop();
  await db.kv.put("later", true);
  await vi.waitFor(
    async () => {
      const { stdout } = await kvsctl(`backup list --from ${backups}`);
      const { ranges } = JSON.parse(stdout) as { ranges: { toVersion: number }[] };
      expect(ranges.at(-1)!.toVersion).toBeGreaterThan(version);
    },
    { timeout: WAIT_MS, interval: 1000 },
  );
  const line = `tenant restore careless --from ${backups} --at ${version} --yes`;
  const elsewhere = join(folder, "elsewhere");
  mkdirSync(elsewhere);

  const killWhen = until(async () => (await db.collection("items").count()) > 0);
  const killed = await kvsctl(line, { killWhen });
  const resumed = await from.root.tenants().resume("careless").catch(String);
  const repeated = await kvsctl(line, { cwd: elsewhere });

  expect([killed.exitCode, repeated.exitCode]).toEqual([null, 0]);
  expect(resumed).toContain("is being restored");
  expect(await contentsOf(db)).toEqual(before);
  await (await from.open("careless", { user: "careless", password: "careless" })).kv.put("k", 1);
});
