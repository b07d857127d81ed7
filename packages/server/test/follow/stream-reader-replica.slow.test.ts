import { decodeUtf8 } from "@kvs/codec/internal";
import { hostedExecutor } from "@kvs/protocol/internal";
import { describe, expect, it, vi } from "vitest";
import { withFollowers } from "./follow-world.ts";

const ONE = { names: ["n1"] };
const NOT_LEADER = { code: "NOT_LEADER", outcome: "none", retryable: true };

describe("reads on a follower", () => {
  it("see each acknowledged write through a chain of sources, with one question for a turn", async () => {
    await withFollowers({}, async (world) => {
      const leader = await world.leader();
      const { kv } = await world.app(leader);
      await world.start("f1", { of: [leader === "n1" ? "n2" : "n1"] });
      await world.start("f2", { of: ["f1"] });
      await world.until(() => world.follower("f2").status().lagMs === 0);
      const far = (await world.followed("f2")).kv;
      const asked = vi.spyOn(world.followerNode("f1").feed, "head");

      for (let round = 0; round < 10; round++) {
        await kv.put("a", round);
        const found = await Promise.all(Array.from({ length: 16 }, () => far.get("a")));
        expect(new Set(found)).toEqual(new Set([round]));
      }

      expect(asked.mock.calls.length).toBeLessThanOrEqual(12);
    });
  });

  it("are as old as they allow while the source is cut off, and never older", async () => {
    await withFollowers(ONE, async (world) => {
      const { kv } = await world.app(await world.leader());
      await kv.put("a", 1);
      const leader = { name: "n1", address: "n1:5000" };
      await world.start("f1", { of: ["n1"], leader: () => leader });
      await world.until(() => world.follower("f1").status().lagMs === 0);
      const app = await world.followed("f1");
      const get = async (maxStalenessMs: number, minVersion = 0): Promise<unknown> => {
        const consistency = { consistency: "bounded", maxStalenessMs, minVersion } as const;
        return (await hostedExecutor(app).execute({ type: "get", key: "a" }, { consistency }))
          ?.version;
      };
      const old = await get(5000);

      world.simulation.network.cut("n1", "f1");
      const { version } = await kv.put("a", 2);

      expect(await get(5000)).toBe(old);
      await expect(get(60_000, version)).rejects.toMatchObject(NOT_LEADER);
      await expect(get(5000)).rejects.toMatchObject(NOT_LEADER);
      await expect(app.kv.get("a")).rejects.toMatchObject({ details: { leader: "n1:5000" } });
      expect(await get(60_000)).toBe(old);
      expect(world.follower("f1").status().lagMs).toBeGreaterThan(5000);
      world.simulation.network.heal();
      await world.until(() => world.follower("f1").status().state === "following");
      expect(await get(60_000, version)).toBe(version);
    });
  });

  it("are refused while it has no data, and so is /ready", async () => {
    await withFollowers(ONE, async (world) => {
      const ready = async (): Promise<string> =>
        decodeUtf8((await world.environment.network.request("http://f1:5000/ready")).body!);
      await world.leader();
      await world.start("f1", { of: ["n1"], isPaused: true });

      await expect((await world.followed("f1")).kv.get("a")).rejects.toMatchObject(NOT_LEADER);
      expect(await ready()).toBe("the node has no data yet\n");
      // Logins would otherwise take the missing accounts for a cluster that has none.
      expect(world.follower("f1").accounts.isComplete).toBe(false);

      await world.follower("f1").resume();
      await world.until(async () => (await ready()) === "ready\n");
      expect(world.follower("f1").accounts.isComplete).toBe(true);
    });
  });
});

describe("watch on a follower", () => {
  it("turns the primary's change log on, and gives tokens that are valid there", async () => {
    await withFollowers({}, async (world) => {
      const leader = await world.leader();
      const primary = await world.app(leader);
      await world.start("f1", { of: [leader === "n1" ? "n2" : "n1"] });
      await world.until(() => world.follower("f1").status().lagMs === 0);
      const feed = (await world.followed("f1")).watch();
      await feed.token();

      await primary.kv.put("a", 1);
      await primary.kv.put("b", 2);
      const first = (await feed[Symbol.asyncIterator]().next()).value;
      const second = await primary.watch({ from: first.token })[Symbol.asyncIterator]().next();

      expect(first.changes).toMatchObject([{ key: "a" }]);
      expect(second.value.changes).toMatchObject([{ key: "b" }]);
    });
  });

  it("leaves the change log off for a ruled caller", async () => {
    await withFollowers(ONE, async (world) => {
      const primary = await world.app(await world.leader());
      await primary.collection("tasks").setRules({ read: {}, past: true });
      await world.start("f1", { of: ["n1"] });
      await world.until(() => world.follower("f1").status().lagMs === 0);
      const app = await world.followed("f1");
      const start = async (): Promise<unknown> =>
        hostedExecutor(app).execute({ type: "startChanges", collection: "tasks" }, { claims: {} });

      await expect(app.as({}).collection("tasks").watch().token()).rejects.toThrow("FORBIDDEN");
      await expect(start()).rejects.toThrow("FORBIDDEN");
      await app.kv.get("a"); // its confirmation would tell the primary of a watch

      expect(await primary.changeRetention()).toMatchObject({ isOn: false });
    });
  });

  it("waits for a token that it has not reached, and does not call its history lost", async () => {
    await withFollowers(ONE, async (world) => {
      const primary = await world.app(await world.leader());
      await primary.watch().token();
      await world.start("f1", { of: ["n1"] });
      await world.until(() => world.follower("f1").status().lagMs === 0);
      const app = await world.followed("f1");
      world.simulation.network.override("n1", "f1", { delayMinMs: 200 });
      await primary.kv.put("a", 1);
      const from = await primary.watch().token();
      await primary.kv.put("b", 2);

      const next = await app.watch({ from })[Symbol.asyncIterator]().next();

      expect(next.value.changes).toMatchObject([{ key: "b" }]);
    });
  });
});
