import { newestFormat } from "@kvs/codec/internal";
import { type DiskCall } from "@kvs/sim";
import { describe, expect, it } from "vitest";
import { fixtureSize } from "../../../../tools/toolchain/seeds.ts";
import { NodeSource } from "../../src/follow/node-source.ts";
import { fillUp, giveBack } from "../replication/ballast.ts";
import { programOf } from "../replication/cluster-world.ts";
import { type FollowWorld, withFollowers } from "./follow-world.ts";

const ONE = { names: ["n1"] };
/** What a power cut leaves can differ only between two of these calls. */
const LASTING: ReadonlySet<string> = new Set(["datasync", "syncDirectory", "rename"]);
const SHORT_LOG = { ...ONE, raft: { snapshotEntries: 10, keptEntries: 2 } };

async function write(world: FollowWorld, count: number, value: unknown = 1): Promise<void> {
  const { kv } = await world.app(await world.leader());
  const prefix = world.environment.clock.monotonicMs();
  for (let at = 0; at < count; at++) await kv.put([prefix, at], value);
}

function until(world: FollowWorld, name: string, wanted: object): Promise<void> {
  return world.until(() =>
    expect.objectContaining(wanted).asymmetricMatch(world.follower(name).status()),
  );
}

/** Lets the log of n1 be truncated as far as its holds allow. */
async function truncate(world: FollowWorld): Promise<void> {
  for (let round = 0; round < 3; round++) {
    await write(world, 15);
    await world.node("n1").store.checkpoint();
  }
}

describe("a follower with a break", () => {
  it("needs no copy after a minute's log was due for truncation, and both have restarted", async () => {
    await withFollowers(SHORT_LOG, async (world) => {
      await write(world, 5);
      await world.start("f1", { of: ["n1"] });
      await world.caughtUp("f1", "n1");
      await world.follower("f1").pause();

      await truncate(world);
      world.crash("n1");
      await world.restart("n1");
      await truncate(world);
      await world.start("f1", { of: ["n1"] });

      await world.expectSame("f1", "n1");
      expect(world.copies("f1")).toBe(1);
    });
  });

  it("holds the log only for a while, and then takes a copy", async () => {
    await withFollowers(SHORT_LOG, async (world) => {
      await write(world, 5);
      await world.start("f0", { of: ["n1"] });
      await world.caughtUp("f0", "n1");
      await world.follower("f0").pause();
      world.crash("n1"); // a restart ends the longer hold of the copy
      await world.restart("n1");
      await write(world, 5);
      await world.sleep(65_000);

      await truncate(world);
      await world.follower("f0").resume();

      await world.expectSame("f0", "n1");
      expect(world.copies("f0")).toBe(2);
    });
  });

  it("keeps no more log than the limit, however slow it is", async () => {
    await withFollowers({ ...SHORT_LOG, followerHoldBytes: 20_000 }, async (world) => {
      await world.start("f1", { of: ["n1"] });
      await until(world, "f1", { state: "following" });
      const { commitIndex } = world.node("n1").status();
      world.simulation.network.cut("f1", "n1");

      await write(world, 30, "x".repeat(1000));
      await truncate(world);

      expect(world.node("n1").raft.core.state.log.baseIndex).toBeGreaterThan(commitIndex + 10);
    });
  });

  it("survives a power cut in each step of a copy", async () => {
    await withFollowers(ONE, async (world) => {
      await write(world, 20);
      for (let callsLeft = 1, isDone = false; !isDone; callsLeft += fixtureSize(3, 1)) {
        const name = `f${callsLeft}`;
        let left = callsLeft;
        let isCopying = false;
        const onDiskCall = ({ path, operation }: DiskCall) => {
          isCopying ||= path.includes("state-1");
          return isCopying && LASTING.has(operation) && --left <= 0
            ? ({ type: "halt" } as const)
            : undefined;
        };
        const store = { segmentBytes: 1 << 16 };
        await world.start(name, { of: ["n1"], store, onDiskCall });
        await world.until(() => left <= 0 || world.follower(name).status().state === "following");
        isDone = left > 0;

        await world.start(name, { of: ["n1"], store });

        await world.expectSame(name, "n1");
        expect(world.follower(name).history).toEqual(world.node("n1").history);
        world.simulation.host(name).kill();
      }
    });
  });
});

describe("a follower whose data are no ancestor", () => {
  it("keeps them from a primary that was made anew, and serves relaxed reads", async () => {
    await withFollowers(ONE, async (world) => {
      await (await world.app(await world.leader())).kv.put("a", 1);
      await world.start("f1", { of: ["n1"] });
      await world.caughtUp("f1", "n1");

      world.loseDisk("n1");
      await world.restart("n1");
      await write(world, 3);

      await until(world, "f1", { state: "diverged", forkTs: 0 });
      expect(await (await world.followed("f1")).kv.get("a", { consistency: "local" })).toBe(1);
      expect(await world.server("f1").health()).toMatchObject({
        status: "degraded",
        replication_status: "broken",
        follower: { error: "SERVER_DIVERGED", cause: expect.stringContaining("another cluster") },
      });
    });
  });

  it("names the fork of a recovered cluster, and follows it once its commits are discarded", async () => {
    await withFollowers({}, async (world) => {
      const leader = await world.leader();
      const other = leader === "n1" ? "n2" : "n1";
      await world.start("ahead", { of: [leader] });
      await world.start("before", { of: [leader] });
      await until(world, "ahead", { state: "following" });
      await write(world, 3);
      await world.sleep(2000);
      const { timestamp: forkTs } = await world.follower("before").pause();
      world.crash(other);
      await write(world, 3);
      await world.caughtUp("ahead", leader);
      await world.follower("ahead").pause();
      for (const name of ["n1", "n2", "n3"]) if (name !== other) world.crash(name);
      await world.recover(other, false);
      await world.restart(other);
      await write(world, 3);

      await world.start("before", { of: [other] });
      await world.start("ahead", { of: [other] });

      await world.expectSame("before", other);
      expect(world.copies("before")).toBe(1);
      await until(world, "ahead", { state: "diverged", forkTs });
      world.follower("ahead").discardDiverged();
      await world.expectSame("ahead", other);
    });
  });
});

describe("a relay", () => {
  it("carries each write over the remote link once, and is left while it is cut off", async () => {
    await withFollowers(ONE, async (world) => {
      const { network } = world.simulation;
      network.place("primary", ["n1"]);
      network.place("far", ["f1", "f2"]);
      await write(world, 1);
      await Promise.all([
        world.start("f1", { of: ["n1"] }),
        world.start("f2", { of: ["f1", "n1"] }),
      ]);
      await world.until(() => world.follower("f2").status().state === "following");
      await until(world, "f2", { state: "following", source: "f1:5000" });
      await world.sleep(200); // a stream that it has left ends a trip later
      const before = network.bytesSentBetweenRegions("primary", "far");

      await write(world, 20, "x".repeat(10_000));
      await world.expectSame("f2", "n1");
      expect(network.bytesSentBetweenRegions("primary", "far") - before).toBeLessThan(210_000);

      const cut = network.cut("n1", "f1");
      await write(world, 3);
      await world.expectSame("f2", "n1");
      cut.heal();
      await until(world, "f2", { state: "following", source: "f1:5000" });
      expect(world.copies("f2")).toBe(1);
    });
  });

  it("that has restarted sends an older follower to a member, and causes no copy", async () => {
    await withFollowers(ONE, async (world) => {
      await write(world, 1);
      await world.start("f1", { of: ["n1"] });
      await world.start("f2", { of: ["f1", "n1"] });
      await world.caughtUp("f2", "n1");
      await world.follower("f2").pause();
      await write(world, 5);
      await world.caughtUp("f1", "n1");
      await world.follower("f1").pause();
      await world.start("f1", { of: ["n1"] });

      await world.follower("f2").resume();

      await world.expectSame("f2", "n1");
      expect(world.copies("f2")).toBe(1);
    });
  });

  it("brings a paused follower to exactly one commit while it is paused itself", async () => {
    await withFollowers(ONE, async (world) => {
      await write(world, 1);
      await world.start("f1", { of: ["n1"] });
      await world.start("f2", { of: ["n1"] });
      await world.until(() =>
        ["f1", "f2"].every((name) => world.follower(name).status().lagMs === 0),
      );
      await world.follower("f2").pause();
      const { version } = await (await world.app("n1")).kv.put("wanted", 1);
      await write(world, 3);
      await world.caughtUp("f1", "n1");
      await world.follower("f1").pause();

      const source = new NodeSource(world.environment, { address: "f1:5000" });
      await world.follower("f2").reach(version, [source]);
      await world.start("f2", { of: ["n1"], isPaused: true });

      expect(world.follower("f2").status()).toMatchObject({ state: "paused", version });
    });
  });
});

describe("a follower with a fault", () => {
  it.each([1, 2, 3])(
    "gets the right data over a link that damages and loses frames (seed %i)",
    async (seed) => {
      await withFollowers({ ...ONE, seed }, async (world) => {
        await write(world, 1);
        await world.start("f1", { of: ["n1"] });
        await until(world, "f1", { state: "following" });
        const { network } = world.simulation;
        const faults = {
          corruptProbability: 0.05,
          dropProbability: 0.02,
          duplicateProbability: 0.02,
          reorderProbability: 0.02,
        };
        const fault = network.override("n1", "f1", faults);

        for (let round = 0; round < 100; round++) {
          await write(world, 1, "x".repeat(200));
          await world.sleep(30);
        }
        fault.heal();

        await world.expectSame("f1", "n1");
        expect(world.copies("f1")).toBe(1);
      });
    },
  );

  it("waits for a full disk, says so, and leaves nothing out", async () => {
    await withFollowers({ ...ONE, knobs: { storage: { totalBytes: 48 << 20 } } }, async (world) => {
      await write(world, 1);
      await world.start("f1", { of: ["n1"] });
      await until(world, "f1", { state: "following" });
      fillUp(world, "f1");

      await write(world, 40, "x".repeat(100_000));
      await world.until(
        () => world.follower("f1").status().error?.code.endsWith("DISK_FULL") === true,
      );
      giveBack(world, "f1");

      await world.expectSame("f1", "n1");
      await until(world, "f1", { state: "following", error: undefined });
    });
  });

  it("stops at a format that it does not know, and goes on after its upgrade", async () => {
    const newer = new Set<string>();
    await withFollowers({ ...ONE, newer }, async (world) => {
      await write(world, 1);
      await world.start("f1", { of: ["n1"] });
      await until(world, "f1", { lagMs: 0 });
      const format = newestFormat({ ...world.environment.hooks, furtherFormats: 1 });

      await world.follower("f1").pause();
      newer.add("n1");
      world.kill("n1");
      await world.restart("n1");
      await world.until(() => world.node("n1").store.format === format);
      await world.follower("f1").resume();
      await write(world, 1);

      await until(world, "f1", { state: "outdated" });
      expect(world.follower("f1").version).toBeLessThan(world.node("n1").store.publishedTs);
      await world.start("f1", { of: ["n1"], program: (environment) => programOf(environment, 1) });
      await world.expectSame("f1", "n1");
      expect(world.follower("f1").store.format).toBe(format);
    });
  });
});
