import { expect, test } from "vitest";
import { withFollowers } from "./follow-world.ts";

test("the open steps of an idle follower do not count as requests that wait for a database", async () => {
  await withFollowers({ names: ["n1"] }, async (world) => {
    await (await world.app(await world.leader())).kv.put("a", 1);
    await world.start("relay", { of: ["n1"] });
    await world.caughtUp("relay", "n1");
    await world.start("f1", { of: ["relay"] });
    await world.until(() => world.follower("f1").status().lagMs === 0);

    await world.until(() => /^kvs_requests_waiting 0$/m.test(world.server("relay").metrics()));

    expect(world.follower("f1").status().state).toBe("following");
  });
});
