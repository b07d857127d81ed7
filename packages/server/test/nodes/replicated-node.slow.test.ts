import { isKvsError } from "@kvs/env";
import { expect, test, vi } from "vitest";
import { fixedSeeds } from "../../../../tools/toolchain/seeds.ts";
import { withNodes } from "../replication/cluster-world.ts";

test("what the leader answered is read on every node at once", async () => {
  await withNodes({}, async ({ app, leader }) => {
    const database = await app(await leader());
    for (let at = 0; at < 50; at++) {
      await database.kv.put("counter", at);
      for (const name of ["n1", "n2", "n3"]) {
        expect(await (await app(name)).kv.get("counter")).toBe(at);
      }
    }
  });
});

test("documents, ranges and counts are read on every node, too", async () => {
  await withNodes({}, async ({ app, leader }) => {
    const first = await leader();
    const cities = (await app(first)).collection<{ name: string; people: number }>("cities");
    const id = await cities.insert({ name: "Bern", people: 134_000 });
    await cities.insertMany([
      { name: "Graz", people: 292_000 },
      { name: "Ulm", people: 126_000 },
    ]);
    expect(await cities.delete(id)).toBe(true);
    expect(await cities.delete(id)).toBe(false);

    for (const name of ["n1", "n2", "n3"]) {
      const there = (await app(name)).collection<{ name: string; people: number }>("cities");
      const found = await there.find({ sort: { people: 1 } }).toArray();
      expect(found.map((each) => each.name)).toEqual(["Ulm", "Graz"]);
      expect(await there.count()).toBe(2);
      expect(await there.get(id)).toBeUndefined();
    }
  });
});

test("unknown options are refused in the program that holds a node, too", async () => {
  await withNodes({}, async ({ app, leader }) => {
    const database = await app(await leader());
    const notes = database.collection("notes");
    const unknown = { consistensy: "local" } as object;

    const refused = {
      code: "BAD_OPTION",
      message: expect.stringContaining("consistency") as string,
    };
    await expect(notes.get("a", unknown)).rejects.toMatchObject(refused);
    await expect(notes.getDocument("a", unknown)).rejects.toMatchObject(refused);
    await expect(notes.count({}, unknown)).rejects.toMatchObject(refused);
    expect(() => notes.find({}, unknown)).toThrow("consistency");
    expect(() => database.collection("notes", { shema: {} } as object)).toThrow("BAD_OPTION");
  });
});

test("a node that does not lead refuses writes and transactions, and says who leads", async () => {
  await withNodes({}, async ({ app, leader }) => {
    const first = await leader();
    const other = ["n1", "n2", "n3"].find((name) => name !== first)!;
    const database = await app(other);

    const wanted = { code: "NOT_LEADER", details: { leader: `${first}:5000`, leaderName: first } };
    await expect(database.kv.put("a", 1)).rejects.toMatchObject(wanted);
    await expect(database.begin()).rejects.toMatchObject(wanted);
    await expect(database.collection("c").insert({})).rejects.toMatchObject(wanted);
  });
});

test("after the leader's death another one has all that was answered", async () => {
  await withNodes({}, async ({ app, leader, crash, restart, until, node }) => {
    const first = await leader();
    const database = await app(first);
    const puts = Array.from({ length: 200 }, (_, at) => database.kv.put(`key ${at}`, at));
    await Promise.all(puts);
    crash(first);

    const second = await leader(first);
    const there = await app(second);
    for (let at = 0; at < 200; at++) expect(await there.kv.get(`key ${at}`)).toBe(at);
    await there.kv.put("later", true);
    await restart(first);
    await until(() => node(first).raft.leader !== undefined);
    expect(await (await app(first)).kv.get("later")).toBe(true);
  });
});

test("after a power cut of all nodes everything that was answered is there", async () => {
  for (const seed of fixedSeeds(1)) {
    await withNodes({ seed }, async ({ app, leader, crash, restart, sleep }) => {
      const answered: number[] = [];
      const database = await app(await leader());
      const put = async (at: number): Promise<void> => {
        await database.kv.put(`key ${at}`, at);
        answered.push(at);
      };
      for (let at = 0; at < 300; at++) {
        void put(at).catch(() => undefined);
        if (at % 40 === 0) await sleep(seed);
      }
      for (const name of ["n1", "n2", "n3"]) crash(name);
      await Promise.all(["n1", "n2", "n3"].map((name) => restart(name)));

      const there = await app(await leader());
      for (const at of answered) expect(await there.kv.get(`key ${at}`)).toBe(at);
      expect(answered.length).toBeGreaterThan(0);
    });
  }
});

test("when leadership moves, open transactions end, and may be begun again elsewhere", async () => {
  await withNodes({}, async ({ app, leader, node, until }) => {
    const first = await leader();
    const transaction = await (await app(first)).begin();
    await transaction.put("a", 1);
    const second = await node(first).transferLeadership(undefined);
    await until(() => !transaction.isOpen);

    await expect(transaction.commit()).rejects.toMatchObject({
      code: "NOT_LEADER",
      outcome: "none",
      retryable: true,
    });
    expect(await leader()).toBe(second);
    await (await app(second)).transaction(async (tx) => tx.put("a", 2));
    expect(await (await app(first)).kv.get("a")).toBe(2);
  });
});

test("a leader does not say that it takes writes while it hands over, however long that takes", async () => {
  await withNodes({}, async ({ leader, node, simulation, until }) => {
    const first = await leader();
    const [deaf, other] = ["n1", "n2", "n3"].filter((name) => name !== first);
    const heard: boolean[] = [];
    node(first).onLeadership(() => heard.push(node(first).isLeading));
    simulation.network.partition([[first, other!], [deaf!]]);

    const moving = node(first).transferLeadership(deaf);

    expect(node(first).isLeading).toBe(false);
    await expect(moving).rejects.toMatchObject({ code: "RAFT_TRANSFER_FAILED" });
    await until(() => heard.length === 2);
    expect(heard).toEqual([false, true]);
  });
});

test("a deposed leader does not say that it takes writes, from the message on that tells it so", async () => {
  await withNodes({}, async ({ leader, node, simulation, until }) => {
    const first = await leader();
    const { raft } = node(first);
    const received = raft.received.bind(raft);
    const claims = new Set<string>();
    raft.received = (message) => {
      received(message);
      claims.add(`${raft.role} ${node(first).isLeading}`);
    };
    raft.tick = () => undefined; // it does not notice by itself that it is cut off
    simulation.network.partition([[first], ["n1", "n2", "n3"].filter((name) => name !== first)]);
    await leader(first);

    simulation.network.heal();
    await until(() => raft.role === "follower");

    expect(claims).toContain("follower false");
    expect(claims).not.toContain("follower true");
  });
});

test("prepared transactions keep their locks when leadership moves", async () => {
  await withNodes({}, async ({ app, leader, node }) => {
    const first = await leader();
    const transaction = await (await app(first)).begin();
    await transaction.put("a", 1);
    await transaction.prepare("payment 7", { coordinator: "test" });
    const second = await node(first).transferLeadership(undefined);
    expect(await leader()).toBe(second);

    const there = await app(second);
    expect(await there.inDoubt()).toMatchObject([{ globalId: "payment 7" }]);
    const blocked = await there.begin({ timeoutMs: 60_000 });
    await expect(blocked.put("a", 2)).rejects.toMatchObject({ code: "TXN_LOCK_TIMEOUT" });
    await blocked.rollback();
    await there.commitPrepared("payment 7");
    expect(await (await app(first)).kv.get("a")).toBe(1);
  });
});

test("a leader that was cut off answers neither reads nor what it did not write", async () => {
  await withNodes({}, async ({ app, leader, simulation, sleep }) => {
    const first = await leader();
    const others = ["n1", "n2", "n3"].filter((name) => name !== first);
    const database = await app(first);
    const { version } = await database.kv.put("a", 1);
    simulation.network.partition([[first], others]);
    const outcomes: unknown[] = [];
    const note = (call: Promise<unknown>): void => {
      call.then(
        (answer) => outcomes.push(answer),
        (error: unknown) => outcomes.push(isKvsError(error) ? error.code : error),
      );
    };
    const second = await leader(first);
    await (await app(second)).kv.put("a", 2);
    note(database.kv.get("a"));
    note(database.kv.put("a", 3, { ifVersion: version + 1 }));
    note(database.kv.delete("absent"));
    await sleep(2000);

    expect(new Set(outcomes)).toEqual(new Set(["NOT_LEADER"]));
    expect(outcomes).toHaveLength(3);
  });
});

test("a leader that is cut off answers nothing, even before it notices", async () => {
  await withNodes({}, async ({ app, leader, simulation }) => {
    const first = await leader();
    const database = await app(first);
    const { version } = await database.kv.put("a", 1);

    simulation.network.partition([[first], ["n1", "n2", "n3"].filter((name) => name !== first)]);
    const outcomes = Promise.allSettled([
      database.kv.get("a"),
      database.kv.put("a", 2, { ifVersion: version + 1 }),
      database.kv.delete("absent"),
      database.begin(),
      database.kv.put("b", 1),
    ]);
    await leader(first);
    simulation.heal();

    const refused = { reason: { code: "NOT_LEADER" } };
    expect(await outcomes).toMatchObject([
      refused,
      refused,
      refused,
      refused,
      { status: "rejected" },
    ]);
  });
});

test("a new leader evaluates no write before it has applied those of the leader before", async () => {
  await withNodes({}, async ({ app, leader, node, crash, simulation, until, sleep }) => {
    const first = await leader();
    const others = ["n1", "n2", "n3"].filter((name) => name !== first);
    const database = await app(first);
    const { version } = await database.kv.put("a", 1);
    simulation.network.override(others[0]!, others[1]!, { delayMinMs: 40 });
    await database.kv.put("a", 2);
    crash(first);
    const isElected = (name: string): boolean => node(name).raft.role === "leader";
    await until(() => others.some(isElected));
    await sleep(10); // its first entry is still on the way

    const write = (await app(others.find(isElected)!)).kv.put("a", 3, { ifVersion: version });

    await expect(write).rejects.toMatchObject({ code: "NOT_LEADER" });
  });
});

test("a read on a follower does not join the question of one that began before it", async () => {
  await withNodes({}, async ({ app, leader, simulation, sleep }) => {
    const first = await leader();
    const follower = ["n1", "n2", "n3"].find((name) => name !== first)!;
    const [there, here] = [await app(first), await app(follower)];
    await there.kv.put("a", 1);
    expect(await here.kv.get("a")).toBe(1);
    // What the leader says takes its time to get there, and the first answer is older than the write.
    simulation.network.override(first, follower, { delayMinMs: 60 });
    let isAnswered = false;
    const early = here.kv.get("a").finally(() => (isAnswered = true));
    await sleep(20);
    await there.kv.put("a", 2);
    expect(isAnswered).toBe(false);

    expect(await here.kv.get("a")).toBe(2);
    await early;
  });
});

test("a node alone is a cluster of one, and keeps what it has", async () => {
  await withNodes({ names: ["n1"] }, async ({ app, crash, restart, node, leader }) => {
    await leader();
    await (await app("n1")).kv.put("a", 1);
    crash("n1");
    await restart("n1");
    expect(await (await app("n1")).kv.get("a")).toBe(1);
    expect(node("n1").status()).toMatchObject({ role: "leader", members: [{ name: "n1" }] });
  });
});

test("by a lease a leader reads without the others, and no longer than they wait for it", async () => {
  const timing = { lease: { tickMs: 10, driftBound: 0.1 } };
  await withNodes({ timing }, async ({ app, leader, simulation, sleep, until }) => {
    const first = await leader();
    const database = await app(first);
    await database.kv.put("a", "old");
    await database.collection("c").insert({ _id: "1" });
    await sleep(100);
    const others = ["n1", "n2", "n3", "body"].filter((name) => name !== first);
    simulation.network.partition([[first], others]);

    expect(await database.kv.get("a")).toBe("old");
    expect(await database.collection("c").count()).toBe(1);
    const late = new Set<unknown>(); // what reads answer that begin after the write
    let isReplaced = false;
    const ask = async (): Promise<void> => {
      for (;;) {
        const isLate = isReplaced;
        const answer = await database.kv.get("a").catch(() => "nobody knows");
        if (isLate) late.add(answer);
        await sleep(1);
      }
    };
    void ask();
    const second = await app(await leader(first));
    await second.kv.put("a", "new");
    isReplaced = true;
    await sleep(500);
    simulation.heal();
    await until(() => late.has("new"));

    expect(late.has("old")).toBe(false);
  });
});

test("a transaction begins after one round of confirmation", async () => {
  await withNodes({}, async ({ app, leader, node, until }) => {
    const first = await leader();
    // The first leader writes the member list in a transaction of its own.
    await until(() => node(first).clusterRows.get("members") !== undefined);
    const database = await app(first);
    const readIndex = vi.spyOn(node(first).raft, "readIndex");

    await database.begin();

    expect(readIndex).toHaveBeenCalledOnce();
  });
});
