import { type RuledLimits } from "@kvs/server";
import { expect, test } from "vitest";
import { type ConnectedDatabase } from "../../src/connect-with.ts";
import { type AccessWorld, codeOf, withAccess } from "./access-world.ts";
import { OWN, addTasks, countTasks, readRest } from "./ruled-world.ts";

const ADA = { user: "ada", password: "ada" };

function withAda(
  ruledLimits: Partial<RuledLimits>,
  body: (ada: ConnectedDatabase, world: AccessWorld) => Promise<void>,
): Promise<void> {
  return withAccess({ ruledLimits }, async (world) => {
    await addTasks(world.root);
    await body(await world.user("ada", "ruled@app"), world);
  });
}

test("a ruled caller has a rate by default, which the limits of its account replace", () =>
  withAda({}, async (ada, world) => {
    const isLimited = async (database: Parameters<typeof countTasks>[0]): Promise<boolean> => {
      const refusals = () =>
        world.servers
          .get("n1")!
          .metrics()
          .match(/^kvs_rate_limited_total.*/gm)
          ?.join();
      const before = refusals();
      await Promise.all(Array.from({ length: 250 }, () => countTasks(database)));
      return refusals() !== before;
    };

    expect(await isLimited(world.root.as({ sub: "ada" }))).toBe(false);
    expect(await isLimited(ada)).toBe(true);
    await world.users.change("ada", { limits: { requestsPerSecond: 0 } });
    expect(await isLimited(ada)).toBe(false);
  }));

test("the updates of a live query do not use up the request rate", () =>
  withAda({}, async (ada, world) => {
    await world.users.change("ada", { limits: { requestsPerSecond: 10 } });
    await using live = ada.collection("tasks").find().live()[Symbol.asyncIterator]();
    await live.next();

    for (let count = 2; count <= 30; count++) {
      await world.root.collection("tasks").insert(OWN);
      expect(await live.next()).toMatchObject({ value: { documents: { length: count } } });
    }

    expect(world.servers.get("n1")!.metrics()).not.toMatch(/^kvs_rate_limited_total.* [1-9]/m);
  }));

test("the size of a write is what it stores, however short its request is", () =>
  withAda({ writeBytes: 10_000 }, async (ada, world) => {
    const [tasks, task] = [ada.collection("tasks"), { ...OWN, text: "x".repeat(6000) }];
    await tasks.insert(task);
    const transaction = await ada.begin();
    await transaction.collection("tasks").insert(task);

    const refused = [
      tasks.insertMany([task, task]),
      tasks.updateMany({}, [{ $set: { copy: "$text" } }]),
      transaction.collection("tasks").insert(task),
    ];

    expect(await Promise.all(refused.map(codeOf))).toEqual(refused.map(() => "TXN_TOO_LARGE"));
    await world.root.as({ sub: "ada" }).collection("tasks").insertMany([task, task]);
    expect(await countTasks(ada)).toBe(4);
  }));

test("transactions are counted over all connections of their caller", () =>
  withAda({ transactions: 1 }, async (ada, world) => {
    const [again, eve] = [await world.connect(ADA), await world.user("eve", "ruled")];
    const first = await ada.begin();

    await expect(again.begin()).rejects.toThrow("limits.ruled.transactions");
    expect(await codeOf(eve.begin())).toBe("ok");
    await first.commit();
    expect(await codeOf(again.begin())).toBe("ok");
  }));

test("a transaction and a cursor end at their lifetime, although they are used", () =>
  withAda({ lifetimeMs: 2000 }, async (ada, world) => {
    await world.root.collection("tasks").insertMany(Array.from({ length: 3000 }, () => OWN));
    const transaction = await ada.begin();
    const cursor = ada.collection("tasks").find()[Symbol.asyncIterator]();
    await cursor.next();
    await world.sleep(1500);
    await transaction.collection("tasks").delete("a");

    await world.sleep(1000);

    expect(await world.root.stats()).toMatchObject({ openCursors: 0, transactions: { open: 0 } });
    await expect(transaction.commit()).rejects.toThrow("limits.ruled.lifetime");
    await expect(readRest(cursor)).rejects.toThrow("limits.ruled.lifetime");
  }));

test("live queries wait for longer than a query may take, and only so many do", () =>
  withAda({ liveQueries: 2, queryMs: 100 }, async (ada, world) => {
    const tasks = ada.collection("tasks");
    const live = ada.live({ all: tasks.find(), one: tasks.find({ limit: 1 }) });
    const group = live[Symbol.asyncIterator]();
    await group.next();
    const next = group.next();
    await world.sleep(1000);

    const third = tasks.find({ limit: 2 }).live()[Symbol.asyncIterator]();

    await expect(third.next()).rejects.toThrow("limits.ruled.live_queries");
    await tasks.insert(OWN);
    expect(await next).toMatchObject({ done: false });
  }));
