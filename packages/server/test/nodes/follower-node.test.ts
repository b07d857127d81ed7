import { describe, expect, it } from "vitest";
import { NodeSource } from "../../src/follow/node-source.ts";
import { withFollowers } from "../follow/follow-world.ts";

const NODES = ["n1", "n2", "n3"];

describe("a follower", () => {
  it("takes a copy, follows through the loss of the leader, and serves reads through a server", async () => {
    await withFollowers({}, async (world) => {
      const first = await world.leader();
      await (await world.app(first)).kv.put("before", 1);
      await world.start("f1", { of: [first, ...NODES.filter((name) => name !== first)] });
      await world.caughtUp("f1", first);

      world.crash(first);
      const { version } = await (await world.app(await world.leader(first))).kv.put("after", 2);
      await world.until(() => world.follower("f1").status().lagMs === 0);

      const client = new NodeSource(world.environment, { address: "f1:5000" });
      const app = await world.followed("f1");
      expect(await app.kv.get("before")).toBe(1);
      expect(await app.kv.getEntry("after")).toMatchObject({ value: 2, version });
      expect(await client.ask({ type: "databases" })).toEqual(["app"]);
      await expect(app.kv.put("a", 1)).rejects.toMatchObject({ code: "NOT_LEADER" });
      await expect(app.begin()).rejects.toMatchObject({ code: "NOT_LEADER" });
      expect(world.copies("f1")).toBe(1);
    });
  });

  it("is fed by a member that does not lead, which has the leader begin the history", async () => {
    await withFollowers({}, async (world) => {
      const leader = await world.leader();
      await world.start("f1", { of: [NODES.find((name) => name !== leader)!] });
      await world.until(() => world.follower("f1").status().state === "following");

      await (await world.app(leader)).kv.put("a", 1);

      expect(await (await world.followed("f1")).kv.get("a")).toBe(1);
      expect(world.follower("f1").history).toEqual(world.node(leader).history);
    });
  });
});
