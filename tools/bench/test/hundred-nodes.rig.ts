import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, onTestFinished, test } from "vitest";
import { runCallersUntil } from "../src/load.ts";
import { KvsFleet, until } from "../src/servers/kvs-fleet.ts";

/** The hundred need about 7 GB of memory, and two cores. `TEST_REPLICAS=10` makes a smaller cluster. */
const REPLICAS = Number(process.env["TEST_REPLICAS"] ?? 95);
const REGIONS = 5;
/** Writes that must be acknowledged between two failures. */
const WRITES = 500;
/** Between a caller's writes. A hundred nodes apply each on this machine's cores, and must have time left for their reports. */
const PAUSE_MS = 500;

test("five voters and replicas behind relays take writes, lose their leader and a relay, and catch up", async () => {
  const folder = await mkdtemp(join(tmpdir(), "kvs-hundred-"));
  onTestFinished(({ task }) =>
    task.result?.state === "fail" ? undefined : rm(folder, { recursive: true }),
  );
  await using fleet = await KvsFleet.start(folder, { voters: 5 });
  const relays = async (): Promise<string[]> =>
    [...(await fleet.sources())].flatMap(([name, from]) =>
      fleet.voters.includes(from) ? name : [],
    );
  await fleet.growTo(REPLICAS, (at) => `region-${at % REGIONS}`);
  const load = { written: 0, isOver: false };
  const writing = runCallersUntil(
    64,
    () => load.isOver,
    async (at) => {
      await fleet.database.kv.put(["row", at], at);
      load.written++;
      await sleep(PAUSE_MS);
    },
  );
  const untilWritten = (): Promise<unknown> => {
    const count = load.written + WRITES;
    return Promise.race([writing, until("writes go on", () => load.written >= count)]);
  };

  const [leader, [relay]] = [await fleet.leader(), await relays()];
  await untilWritten();
  await fleet.end(leader, "kill");
  await untilWritten();
  await fleet.end(relay!, "kill");
  await untilWritten();
  load.isOver = true;
  await writing;
  await fleet.untilCaughtUp();
  for (const name of [leader, relay!]) await fleet.restart(name);
  await fleet.untilCaughtUp();
  await fleet.untilListed();

  await until("each region has one relay", async () => (await relays()).length === REGIONS);
  const written = Array.from({ length: load.written }, (_, at) => at).join();
  for (const name of [...fleet.voters, ...fleet.replicas]) {
    await using node = await fleet.connectTo(name);
    const found: unknown[] = [];
    for await (const { value } of node.kv.scan({ prefix: ["row"] })) found.push(value);
    expect(found.join() === written, `${name} has every write`).toBe(true);
  }
}, 1_800_000);
