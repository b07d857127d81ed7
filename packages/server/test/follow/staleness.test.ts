import { expect, test } from "vitest";
import { withFollowers } from "./follow-world.ts";

test("a follower without sources does not date its data by its own wall clock, which may be behind", async () => {
  await withFollowers({}, async (world) => {
    const leader = await world.leader();
    await (await world.app(leader)).kv.put("price", 1);
    await world.start("f1", { of: [leader] });
    await world.caughtUp("f1", leader);

    await world.start("f1", { of: [] });

    expect(world.follower("f1").version).toBeGreaterThan(0);
    expect(world.follower("f1").stalenessMs).toBe(Infinity);
  });
});
