import { decodeUtf8 } from "@kvs/codec/internal";
import { expect, test } from "vitest";
import { connectWith } from "../src/connect-with.ts";
import { NODES, type ReplicatedWorld, withReplicas } from "./replicated-world.ts";

/** The series about queues of all nodes, each after the name of its node. */
async function scrape({ environment }: ReplicatedWorld) {
  const prefix = "kvs_queue_";
  const series: Record<string, number> = {};
  for (const node of NODES) {
    const { body } = await environment.network.request(`http://${node}:5000/metrics`);
    for (const [name, value] of decodeUtf8(body!)
      .split("\n")
      .map((line) => line.split(" ")))
      if (name!.startsWith(prefix)) series[`${node} ${name!.slice(prefix.length)}`] = Number(value);
  }
  return series;
}

test("only the present leader reports the jobs of all databases, and the longest wait", () =>
  withReplicas({}, async (world) => {
    const first = await world.leader();
    const db = await world.connect();
    const other = await connectWith(world.environment, "kvs://n1,n2,n3/other", {});
    await db.collection("_kvs.queue.own").insert({ runAt: new Date(0) });
    await scrape(world);
    await world.sleep(1000);
    expect(await scrape(world)).toEqual({});
    db.queue("mail").work({ attempts: 1 }, ({ data }) =>
      data === "hangs" ? new Promise(() => undefined) : Promise.reject(new Error("no")),
    );
    await db.queue("mail").addMany(["fails", "fails", "hangs", "waits"].map((data) => ({ data })));
    await other.queue("mail").addMany([0, 0, 1e7].map((delayMs) => ({ data: 1, delayMs })));
    const reportOf = (node: string) => ({
      [`${node} jobs{state="ready"}`]: 3,
      [`${node} jobs{state="delayed"}`]: 1,
      [`${node} jobs{state="running"}`]: 1,
      [`${node} jobs{state="failed"}`]: 2,
      [`${node} oldest_seconds`]: expect.closeTo(10, -1),
    });

    await world.sleep(11_000);
    expect(await scrape(world)).toEqual(reportOf(first));

    const second = await world.node(first).transferLeadership(undefined);
    await world.sleep(2000);
    expect(await scrape(world)).toEqual(reportOf(second));
  }));

test("jobs are not counted before the first scrape, nor at each scrape", () =>
  withReplicas({}, async (world) => {
    const ready = `${await world.leader()} jobs{state="ready"}`;
    const mail = (await world.connect()).queue("mail");
    await mail.add(1);
    await world.sleep(11_000);

    const seen: (number | undefined)[] = [];
    for (const pauseMs of [1000, 1000, 10_000, 0]) {
      seen.push((await scrape(world))[ready]);
      await world.sleep(pauseMs);
      await mail.add(1);
    }

    expect(seen).toEqual([undefined, 1, 1, 3]);
  }));
