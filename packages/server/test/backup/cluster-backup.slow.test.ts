import { listDeletions, restoreBackup } from "@kvs/archive/core";
import { MemoryObjectStore } from "@kvs/archive/testing";
import { sleep as pause } from "@kvs/env";
import { expect, onTestFinished, test, vi } from "vitest";
import { fixtureSize, seeds } from "../../../../tools/toolchain/seeds.ts";
import { reportBackup } from "../../src/observe/backup-health.ts";
import { CommandEncoder } from "../../src/replication/command.ts";
import { type ClusterWorld } from "../replication/cluster-world.ts";
import { grow } from "../replication/growth.ts";
import { withBackups } from "./backup-world.ts";

const NAMES = ["n1", "n2", "n3"];
const ALONE = { names: ["n1"] };

function baseOf({ node }: ClusterWorld, name: string): number {
  return node(name).raft.core.state.log.baseIndex;
}

test.each(seeds(fixtureSize(1, 3)))(
  "drawn moments equal the model through crashes, changes of leader and a faulty target (seed %i)",
  async (seed) => {
    await withBackups({ seed }, async (backups, world) => {
      const { environment, leader, node, crash, kill, restart, sleep } = world;
      const { random } = environment;
      await backups.untilArchived();
      backups.faults = { delayMs: 100, lostRequests: 0.1, lostAnswers: 0.1, lateRequests: 0.05 };

      for (let round = 0; round < 6; round++) {
        await backups.write(5 + random.below(30));
        const old = await leader();
        backups.beginWrites(4, old);
        await sleep(random.below(5));
        if (random.chance(0.3)) await node(old).transferLeadership(undefined);
        else {
          const victims = random.chance(0.25) ? NAMES : [old];
          for (const name of victims) (random.chance(0.5) ? crash : kill)(name);
          for (const name of victims) await restart(name);
        }
        await sleep(500);
      }
      backups.faults = {};
      await backups.untilArchived();

      expect(await backups.checkedRanges()).toMatchObject([{ timeline: 1, isNewest: true }]);
      expect(baseOf(world, await leader())).toBeGreaterThan(0);
    });
  },
);

test.each(seeds(fixtureSize(1, 2)))(
  "drawn moments equal the model when leaders are cut off, and come back by a snapshot (seed %i)",
  async (seed) => {
    await withBackups({ seed }, async (backups, world) => {
      const { simulation, leader, node, until, environment } = world;
      await backups.untilArchived();
      backups.faults = { delayMs: 100, lostAnswers: 0.1, lateRequests: 0.1 };

      for (let round = 0; round < 2; round++) {
        const old = await leader();
        await backups.write(1 + environment.random.below(10), { on: old });
        simulation.network.partition([[old], NAMES.filter((name) => name !== old)]);
        backups.beginWrites(4, old);
        const { statePath } = node(old);
        const on = await leader(old);
        while (baseOf(world, on) <= node(old).raft.core.lastIndex) {
          await backups.write(10, { on, bytes: 2000, pauseMs: 50 });
        }
        simulation.network.heal();
        await until(() => node(old).statePath !== statePath);
        await backups.untilArchived();
        await node(await leader()).transferLeadership(old);
      }
      await backups.write(5);
      await backups.untilArchived();

      expect(await backups.checkedRanges()).toMatchObject([{ timeline: 1, isNewest: true }]);
    });
  },
);

test("every node keeps its log while the target is down, and a new leader continues after a restart", async () => {
  await withBackups({}, async (backups, world) => {
    await backups.untilArchived();
    const old = await world.leader();
    const { appliedIndex } = world.node(old).raft;

    backups.faults = { isDown: true };
    await backups.write(150);
    const failing = await backups.status();
    const bases = NAMES.map((name) => baseOf(world, name));
    for (const name of NAMES) world.crash(name);
    for (const name of NAMES) if (name !== old) await world.restart(name);
    await backups.write(30);
    backups.faults = {};
    await backups.untilArchived();
    const ranges = await backups.checkedRanges();
    await backups.write(100);

    expect(reportBackup(failing, 0)).toMatchObject({
      check: "warn",
      health: { error: "TARGET_UNREACHABLE" },
    });
    expect(Math.max(...bases)).toBeLessThanOrEqual(appliedIndex);
    expect(ranges).toMatchObject([{ timeline: 1, isNewest: true }]);
    for (const name of NAMES)
      if (name !== old) expect(baseOf(world, name)).toBeGreaterThan(appliedIndex + 150);
  });
});

test("a target that is down for longer than the hold stops no write, and gets a new timeline after the gap", async () => {
  const log: string[] = [];
  await withBackups({ writer: { holdBytes: 50_000 }, log }, async (backups, world) => {
    await backups.write(20);
    await backups.untilArchived();
    expect(log).toEqual([]);

    backups.faults = { isDown: true };
    await backups.write(fixtureSize(120, 200), { bytes: 2000, pauseMs: 50 });
    const held = NAMES.map((name) => world.node(name).backupStatus()!.heldBytes);
    backups.faults = {};
    await backups.untilArchived();
    await backups.write(20);
    await backups.untilArchived();

    expect(Math.max(...held)).toBeLessThan(150_000);
    expect(log).toEqual(
      NAMES.map(() => expect.stringMatching(/^warn: log entries .* were dropped/)),
    );
    expect((await backups.status()).lastGapMs).toBeDefined();
    expect(await backups.checkedRanges()).toMatchObject([
      { timeline: 1 },
      { timeline: 2, isNewest: true },
    ]);
  });
});

test("the log that waits for the target does not fill a small disk", async () => {
  const knobs = { storage: { totalBytes: 12 << 20 } };
  const options = { ...ALONE, knobs, writer: { holdBytes: 1 << 30 } };
  await withBackups(options, async (backups, { app, sleep }) => {
    await backups.write(1);
    await backups.untilArchived();
    const { kv } = await app("n1");

    backups.faults = { isDown: true };
    for (let count = 0; count < 300; count++) {
      await kv.put("large", `${count}`.padEnd(50_000));
      await sleep(30);
    }
    backups.faults = {};
    await backups.untilArchived();

    expect(await backups.status()).toMatchObject({ timeline: 2 });
  });
});

test("a node that got a snapshot continues the timeline", async () => {
  await withBackups({ ...ALONE, spares: ["n2"] }, async (backups, world) => {
    await backups.write(150);
    await backups.untilArchived();

    await grow(world, "n2");
    await backups.untilArchived();
    await world.node("n1").transferLeadership("n2");
    await backups.write(10);
    await backups.untilArchived();

    expect(world.node("n2").statePath).toContain("state-");
    expect(await backups.checkedRanges()).toMatchObject([{ timeline: 1, isNewest: true }]);
  });
});

test("a leader whose snapshot has commits that the target lacks reports the gap", async () => {
  await withBackups({ ...ALONE, spares: ["n2"] }, async (backups, world) => {
    await backups.write(150);
    await backups.untilArchived();
    backups.faults = { isDown: true };
    await backups.write(10);

    await grow(world, "n2");
    await world.node("n1").transferLeadership("n2");
    await backups.write(10);
    backups.faults = {};
    await backups.untilArchived();

    expect((await backups.status()).lastGapMs).toBeDefined();
    expect(await backups.checkedRanges()).toMatchObject([
      { timeline: 1 },
      { timeline: 2, isNewest: true },
    ]);
  });
});

test("a command that is refused for its term is not in the backup", async () => {
  await withBackups({}, async (backups, { node, leader }) => {
    await backups.untilArchived();
    const { raft, store } = node(await leader());
    const head = { term: raft.core.term - 1, timestamp: store.publishedTs + 1 };

    await raft.propose(new CommandEncoder().encode(head, Uint8Array.of(1, 1, 2, 1, 0x7e, 1, 0x31)));
    await backups.write(3);
    await backups.untilArchived();

    expect(await backups.checkedRanges()).toHaveLength(1);
  });
});

test("the log names a dropped collection", async () => {
  const objects = new Map<string, Uint8Array>();
  await withBackups({ ...ALONE, objects }, async (backups, { app, leader, environment }) => {
    const database = await app(await leader());
    await database.collection("orders").insertOne({ _id: "a" });
    await backups.untilArchived();

    await database.collection("orders").drop();
    await backups.untilArchived();

    const found: unknown[] = [];
    const target = new MemoryObjectStore(environment, objects);
    for await (const deletion of listDeletions(environment, { target })) found.push(deletion);
    expect(found).toMatchObject([{ kind: "drop", name: "app.orders" }]);
  });
});

test("an idle cluster makes no requests and no commits, and a deposed leader makes none while others write", async () => {
  await withBackups({}, async (backups, { node, leader, sleep }) => {
    const old = await leader();
    await backups.write(60);
    await sleep(5000);
    const counts = (): number[] => [
      node(old).raft.core.lastIndex,
      ...NAMES.map((name) => backups.requestsOf(name)),
    ];
    const before = counts();

    await sleep(20_000);
    const after = counts();
    await node(old).transferLeadership(undefined);
    await backups.write(20, { on: await leader(old) });
    await backups.untilArchived();

    expect(after).toEqual(before);
    expect(backups.requestsOf(old)).toBe(before[1 + NAMES.indexOf(old)]);
    expect(node(old).backupStatus()).toMatchObject({ state: "following" });
  });
});

test.for([{ names: NAMES }, ALONE])(
  "a new cluster of $names does not start beside a target with backups",
  async ({ names }) => {
    const objects = new Map<string, Uint8Array>();
    await withBackups({ ...ALONE, objects }, (backups) => backups.untilArchived());
    const before = new Map(objects);

    const second = withBackups({ names, objects, seed: 2 }, (backups) => backups.write(1));

    await expect(second).rejects.toThrow(/ARCHIVE_TARGET_IN_USE.*has no data/);
    expect(objects).toEqual(before);
  },
);

test("a second cluster with the same names that started while the target was down is refused by it", async () => {
  const objects = new Map<string, Uint8Array>();
  await withBackups({ objects }, (backups) => backups.untilArchived());
  const before = new Map(objects);

  await withBackups({ objects, seed: 2, faults: { isDown: true } }, async (backups, world) => {
    await world.leader();
    backups.faults = {};
    await backups.write(50);

    await world.until(async () => (await backups.status()).error?.code === "ARCHIVE_TARGET_IN_USE");
  });

  expect(objects).toEqual(before);
});

test("a new single server that started while the target was down stops when it finds backups there", async () => {
  const objects = new Map<string, Uint8Array>();
  await withBackups({ ...ALONE, objects }, (backups) => backups.untilArchived());
  const options = { ...ALONE, objects, seed: 2, faults: { isDown: true } };

  const second = withBackups(options, async (backups, world) => {
    await backups.write(1);
    backups.faults = {};
    await world.until(() => false);
  });

  await expect(second).rejects.toThrow(/ARCHIVE_TARGET_IN_USE.*has no data/);
});

test("a new single server that started while its empty target was down backs up and restarts", () =>
  withBackups({ ...ALONE, faults: { isDown: true } }, async (backups, { crash, restart }) => {
    await backups.write(1);
    backups.faults = {};
    await backups.untilArchived();

    crash("n1");
    await restart("n1");

    await backups.write(1);
    await backups.untilArchived();
  }));

test("a recovered cluster is refused by its old target", async () => {
  await withBackups({}, async (backups, { crash, recover, restart }) => {
    await backups.untilArchived();
    for (const name of NAMES) crash(name);

    await recover("n1", false);
    await restart("n1");
    await backups.write(50);

    expect((await backups.status()).error).toMatchObject({ code: "ARCHIVE_TARGET_IN_USE" });
  });
});

test("a restored folder starts as a cluster of one, and gets the target only by a takeover", async () => {
  const objects = new Map<string, Uint8Array>();
  await withBackups({ objects }, async (backups) => {
    await backups.write(60);
    await backups.untilArchived();
  });
  const writer: { takeOver?: number } = {};

  await withBackups({ ...ALONE, objects, writer, seed: 2 }, async (backups, world) => {
    const { simulation, node, loseDisk, kill, restart, until } = world;
    loseDisk("n1");
    let isRestored = false;
    simulation.host("n1").restart(async (environment) => {
      await restoreBackup(environment, {
        target: new MemoryObjectStore(environment, objects),
        path: "data",
      });
      isRestored = true;
    });
    await until(() => isRestored);
    kill("n1");
    await restart("n1");
    await world.sleep(2000);
    const refused = await backups.status();
    const wasBackedUp = await node("n1").wasBackedUp();
    writer.takeOver = 1;
    kill("n1");
    await restart("n1");
    await backups.untilArchived();

    expect(refused.error).toMatchObject({ code: "ARCHIVE_TARGET_IN_USE" });
    expect([wasBackedUp, await node("n1").wasBackedUp()]).toEqual([false, true]);
    expect(node("n1").status().members).toHaveLength(1);
    expect(await (await world.app("n1")).kv.get("key 59 ~")).toBeDefined();
    expect((await backups.status()).timeline).toBe(2);
  });
});

test("a node that restarts without its target reports a failing backup, and leaves no gap", async () => {
  const withoutTarget = new Set<string>();
  await withBackups({ ...ALONE, withoutTarget }, async (backups, { node, kill, restart }) => {
    await backups.untilArchived();
    withoutTarget.add("n1");
    kill("n1");
    await restart("n1");
    await backups.write(100);
    const status = await backups.status();
    await node("n1").close();
    withoutTarget.clear();
    kill("n1");
    await restart("n1");

    await backups.untilArchived();

    expect(status).toMatchObject({ state: "failing", error: { code: "ARCHIVE_STOPPED" } });
    expect(await backups.checkedRanges()).toMatchObject([{ timeline: 1, isNewest: true }]);
  });
});

test("a node without a target reports a failing backup once it becomes the leader", async () => {
  const withoutTarget = new Set(["n2", "n3"]);
  await withBackups({ withoutTarget }, async (backups, { node, kill, restart, leader, until }) => {
    for (let name = await leader(); name !== "n1"; name = await leader()) {
      kill(name);
      await leader();
      await restart(name);
    }
    await backups.untilArchived();
    const before = ["n2", "n3"].map((name) => node(name).backupStatus());

    kill("n1");
    await until(async () => (await backups.status()) !== undefined);

    expect(before).toEqual([undefined, undefined]);
    expect(await backups.status()).toMatchObject({ state: "failing" });
  });
});

test("a node that closes uploads its last commits, and gives up on a target that hangs", async () => {
  await withBackups(ALONE, async (backups, { node, kill, restart, environment }) => {
    await backups.untilArchived();
    await backups.write(5, { pauseMs: 0 });
    const { publishedTs } = node("n1").store;

    await node("n1").close();
    kill("n1");
    backups.faults = { delayMs: 1e9 };
    await restart("n1");
    await backups.write(5);
    const startMs = environment.clock.monotonicMs();
    await node("n1").close();

    expect(await backups.newestVersion()).toBe(publishedTs);
    expect(environment.clock.monotonicMs() - startMs).toBeLessThan(6000);
  });
});

test("a node that closes outlasts a short failure of the target, and reports the commits that a long one leaves", async () => {
  const left: string[] = [];
  const writer = { onIncomplete: ({ message }: Error) => void left.push(message) };
  await withBackups({ ...ALONE, writer }, async (backups, { node, kill, restart, environment }) => {
    await backups.untilArchived();
    backups.faults = { isDown: true };
    await backups.write(1, { pauseMs: 0 });
    const { publishedTs } = node("n1").store;
    environment.clock.schedule(3000, () => (backups.faults = {}));

    await node("n1").close();
    expect(await backups.newestVersion()).toBeGreaterThanOrEqual(publishedTs);
    expect(left).toEqual([]);
    kill("n1");
    backups.faults = { isDown: true };
    await restart("n1");
    await backups.write(1);
    await node("n1").close();

    expect(left).toEqual([expect.stringMatching(/^ARCHIVE_INCOMPLETE: .*cannot be reached/)]);
  });
});

test.each([
  ["one after the other", "is down", 1],
  ["the leader last", "is down", 1],
  ["the leader alone", "is down", 0],
  ["one after the other", "works", 0],
  ["the leader last", "works", 0],
])(
  "nodes that stop, %s, while the target %s, report left commits %i times",
  async (order, state, count) => {
    const left: string[] = [];
    const writer = { onIncomplete: ({ message }: Error) => void left.push(message) };
    await withBackups({ writer }, async (backups, { node, leader, sleep }) => {
      await backups.untilArchived();
      backups.faults = { isDown: state === "is down" };
      await backups.write(1, { pauseMs: 0 });
      const first = await leader();
      const stop = async (name: string): Promise<void> => {
        await node(name).handOver();
        if (order !== "the leader alone") await sleep(3000);
        await node(name).close();
      };

      const others = NAMES.filter((name) => name !== first);
      if (order === "the leader last") await Promise.all(others.map((name) => node(name).close()));
      await stop(first);
      if (order === "one after the other") {
        const second = await leader(first);
        await stop(second);
        await sleep(5000);
        await stop(others.find((name) => name !== second)!);
      }

      expect(left).toHaveLength(count);
      for (const message of left)
        expect(message).toMatch(/^ARCHIVE_INCOMPLETE: .*cannot be reached/);
    });
  },
);

test("a leader that loses its majority during the first full backup reports that when it closes", async () => {
  const left: string[] = [];
  const writer = { onIncomplete: ({ message }: Error) => void left.push(message) };
  const { create } = MemoryObjectStore.prototype; // oxlint-disable-line typescript/unbound-method -- it is called with its object
  const spy = vi.spyOn(MemoryObjectStore.prototype, "create");
  onTestFinished(() => spy.mockRestore());
  await withBackups({ writer }, async (backups, { node, leader, until, environment }) => {
    let isUploading = false;
    spy.mockImplementation(async function (this: MemoryObjectStore, name, content, options) {
      isUploading ||= name.startsWith("parts/");
      if (name.startsWith("parts/")) await pause(environment.clock, 60_000, options?.signal);
      return create.call(this, name, content, options);
    });
    await until(() => isUploading);
    const last = node(await leader());

    const others = NAMES.filter((name) => name !== last.name);
    await Promise.all(others.map((name) => node(name).close()));
    await until(() => !last.isLeading);
    await last.close();

    expect(await backups.newestVersion()).toBeUndefined();
    expect(left).toEqual([expect.stringMatching(/^ARCHIVE_INCOMPLETE: .*full backup/)]);
  });
});

test.each([
  [
    "has lost a segment",
    (names: string[]) => names.filter((name) => name.startsWith("log/")).slice(-3, -2),
  ],
  ["was emptied", (names: string[]) => names],
])("a new leader reports and heals a target that %s", async (_, lost) => {
  const objects = new Map<string, Uint8Array>();
  await withBackups({ objects }, async (backups, { node, leader, until }) => {
    await backups.untilArchived();
    await backups.write(6, { pauseMs: 1000 });
    const old = await leader();

    for (const name of lost([...objects.keys()])) objects.delete(name);
    await node(old).transferLeadership(undefined);
    await leader(old);
    await until(async () => (await backups.status()).state === "ok");
    await backups.untilArchived();

    expect((await backups.status()).lastGapMs).toBeDefined();
    expect(await backups.newestVersion()).toBe(node(await leader()).store.publishedTs);
  });
});

test.each([
  { waitMs: 0, reports: 0 },
  { waitMs: 6000, reports: 1 },
])(
  "a leader that loses its majority $waitMs ms into a slow upload reports that $reports times",
  async ({ waitMs, reports }) => {
    const left: string[] = [];
    const writer = { onIncomplete: ({ message }: Error) => void left.push(message) };
    await withBackups({ writer }, async (backups, { node, leader, kill, sleep, until }) => {
      await backups.untilArchived();
      await sleep(2000);
      const last = node(await leader());
      backups.faults = { delayMs: 1e9 };
      await backups.write(1, { pauseMs: waitMs });
      const taking = last.takeBackup()!.next().catch(String);

      for (const name of NAMES) if (name !== last.name) kill(name);
      await until(() => !last.isLeading);
      await last.close();

      expect(await taking).toContain("NOT_LEADER");
      expect(left).toHaveLength(reports);
      for (const message of left) expect(message).toMatch(/had been waiting [67] s for upload/);
    });
  },
);

test.each([
  [false, []],
  [true, [expect.stringMatching(/^error: the newest commits are not in the backup yet/)]],
])(
  "a leader uploads its commits before it hands over, or logs that the target is down: %s",
  async (isDown, lines) => {
    const log: string[] = [];
    const writer = { uploadIntervalMs: fixtureSize(20_000, 60_000), segmentBytes: 1 << 20 };
    await withBackups({ writer, log }, async (backups, { node, leader, sleep }) => {
      await sleep(writer.uploadIntervalMs); // the cluster records its data format after the first upload
      await backups.untilArchived();
      await sleep(2000);
      backups.faults = { isDown };
      await backups.write(1);
      const old = node(await leader());
      const { publishedTs } = old.store;

      await old.handOver();

      expect((await backups.newestVersion())! >= publishedTs).toBe(!isDown);
      expect(log).toEqual(lines);
    });
  },
);

test("the archived position is saved once a sixteenth of the hold has been uploaded", async () => {
  const options = { ...ALONE, raft: {}, writer: { holdBytes: 1_600_000 } };
  await withBackups(options, async (backups, { node }) => {
    await backups.untilArchived();
    const held: number[] = [];

    for (let count = 0; count < 7; count++) {
      await backups.write(1, { bytes: 30_000, pauseMs: 2000 });
      held.push(Math.round(node("n1").backupStatus()!.heldBytes / 30_000));
    }

    expect(held).toEqual([1, 2, 3, 0, 1, 2, 3]);
  });
});

test("only the leader takes a full backup on demand", async () => {
  await withBackups({}, async (backups, { node, leader }) => {
    await backups.write(3);
    await backups.untilArchived();
    const name = await leader();

    const { items } = await node(name).takeBackup()!.next();

    expect(items).toMatchObject([{ timeline: 1, version: node(name).store.publishedTs }]);
    expect(() => node(name === "n1" ? "n2" : "n1").takeBackup()).toThrow("NOT_LEADER");
  });
});

test("the lag of a long upload interval is no warning", async () => {
  await withBackups(
    { ...ALONE, writer: { uploadIntervalMs: 20_000, segmentBytes: 1 << 20 } },
    async (backups, { sleep }) => {
      await backups.untilArchived();
      await backups.write(1);
      await sleep(15_000);

      const status = await backups.status();

      expect(status.lagMs).toBeGreaterThan(10_000);
      expect(reportBackup(status, 0).check).toBe("ok");
    },
  );
});

test("a leader that makes room on its full disk keeps the commits that are on their way to the target", async () => {
  const knobs = { storage: { totalBytes: 6 << 20 } };
  const options = {
    ...ALONE,
    knobs,
    raft: {},
    writer: { holdBytes: 1 << 30, segmentBytes: 1 << 20 },
  };
  await withBackups(options, async (backups, { app, node, sleep }) => {
    await backups.untilArchived();
    const { kv } = await app("n1");

    // The rows stay few, so truncating the log is all that the node needs.
    while (node("n1").raft.core.state.log.baseIndex === 0) {
      await kv.put("key", "x".repeat(20_000)).catch(() => sleep(100));
      await sleep(10);
    }
    await sleep(10_000);

    expect(await backups.status()).toMatchObject({
      state: "ok",
      timeline: 1,
      lastGapMs: undefined,
    });
    expect(await backups.newestVersion()).toBe(node("n1").store.publishedTs);
  });
});
