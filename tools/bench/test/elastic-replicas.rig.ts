import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "@kvs/client";
import { MongoClient } from "mongodb";
import { expect, onTestFinished, test } from "vitest";
import { KvsFleet, until } from "../src/servers/kvs-fleet.ts";

const DOCUMENTS = 1100;
/** That of KVS's own client. */
const BATCH = 500;
/** Longer than a closing server waits for the next step of a cursor. */
const CURSOR_PAUSE_MS = 600;

test("clients of both protocols find new replicas, and leave draining and dead ones without an error", async () => {
  const folder = await mkdtemp(join(tmpdir(), "kvs-elastic-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  await using fleet = await KvsFleet.start(folder, { voters: 3, hasGateways: true });
  await fleet.database.kv.put("a", 1);
  await fleet.database
    .collection("items")
    .insertMany(Array.from({ length: DOCUMENTS }, (_, n) => ({ n })));
  await using native = await connect(fleet.url, { consistency: "bounded", maxStalenessMs: 5000 });
  const driver = new MongoClient(fleet.node("n1").mongodbUrl, {
    readPreference: "secondary",
    monitorCommands: true,
    localThresholdMS: 60_000, // on a busy machine, the driver would pass over most nodes for their round trips
  });
  onTestFinished(() => driver.close());
  const items = driver.db("default").collection("items");
  const cursorsAt = new Set<string>();
  driver.on("commandSucceeded", ({ commandName, address }) => {
    if (commandName === "getMore") cursorsAt.add(`mongodb://${address}`);
  });
  const untilUsed = (name: string): Promise<void> =>
    until(`both clients use ${name}`, async () => {
      const { port, mongodbUrl } = fleet.node(name);
      const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
      return cursorsAt.has(mongodbUrl) && /^kvs_cursors [1-9]/m.test(metrics);
    });
  await until("the driver has a secondary", () => items.findOne().then((found) => found !== null));
  const errors: unknown[] = [];
  const gets = load(errors, 4, [
    async () => expect(await native.kv.get("a")).toBe(1),
    async () => expect(await items.findOne({})).toHaveProperty("n"),
    () => fleet.database.kv.put("b", 2),
  ]);
  const cursors = load(errors, 4, [
    () => readSlowly(items.find({}, { batchSize: BATCH })),
    () => readSlowly(native.collection("items").find({})),
  ]);

  await fleet.growTo(3);
  for (const name of ["r0", "r1"]) {
    cursorsAt.clear();
    await untilUsed(name);
    await fleet.end(name, "stop");
  }
  await untilUsed("r2");
  await cursors.stop(); // a cursor dies with its node
  await fleet.end("r2", "kill");
  await fleet.untilListed();
  await gets.stop();

  expect([...new Set(errors.map(String))]).toEqual([]);
}, 1_800_000);

/** Repeats each operation with so many callers, and collects their errors. */
function load(
  errors: unknown[],
  callers: number,
  operations: readonly (() => Promise<unknown>)[],
): { stop(): Promise<void> } {
  const state = { isOver: false };
  const repeat = async (operation: () => Promise<unknown>): Promise<void> => {
    while (!state.isOver) {
      await operation().catch((error: unknown) => errors.push(error));
      await sleep(Math.random() * 50);
    }
  };
  const all = operations.flatMap((each) => Array.from({ length: callers }, () => repeat(each)));
  const stop = async (): Promise<void> => {
    state.isOver = true;
    await Promise.all(all);
  };
  onTestFinished(() => void (state.isOver = true));
  return { stop };
}

async function readSlowly(cursor: AsyncIterable<unknown>): Promise<void> {
  const found: unknown[] = [];
  for await (const document of cursor) {
    if (found.push(document) % BATCH === 0) await sleep(CURSOR_PAUSE_MS);
  }
  expect(found).toHaveLength(DOCUMENTS);
}
