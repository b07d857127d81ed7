import { FollowerNode, Server } from "@kvs/server";
import { Simulation } from "@kvs/sim";
import { expect, test } from "vitest";
import { connectWith } from "../src/connect-with.ts";

test("a write to a standby alone ends with the advice to name the primary", async () => {
  const simulation = new Simulation({ seed: 1 });
  let failure: unknown;
  simulation.addHost("s1", {
    main: async (environment) => {
      const node = await FollowerNode.open(environment, {
        name: "s1",
        store: { path: "data", memoryBytes: 1 << 20, segmentBytes: 1 << 20 },
        sources: [],
        status: (own) => ({ ...own, isStandby: true }),
      });
      await Server.start(environment, {
        databases: node,
        clusterControl: node,
        host: "s1",
        insecure: true,
      });
      node.listensAt("s1:5000");
      await using db = await connectWith(environment, "kvs://s1/default", { timeoutMs: 2000 });

      failure = await db.kv.put("key", 1).catch((error: unknown) => error);
    },
  });

  await simulation.run({ until: () => failure !== undefined, untilMs: 60_000 });

  expect(failure).toMatchObject({ outcome: "none" });
  expect(String(failure)).toMatch(/only a standby.*hosts of the primary/);
});
