import { type Environment } from "@kvs/env";
import { expect, test } from "vitest";
import { ReadReplica } from "../../src/replicas/read-replica.ts";
import { withSites } from "../standby/sites-world.ts";

test("after a switch the new primary lists no replica of the old one, until it joins with its data", () =>
  withSites({ a: 1, b: 1 }, async (sites) => {
    const environment = await new Promise<Environment>((resolve) => {
      sites.simulation.addHost("r1", { main: async (given) => resolve(given) });
    });
    const join = async (host: string): Promise<ReadReplica> => {
      const { token } = await sites.node(host)!.addNode({});
      const store = { path: "data", memoryBytes: 1 << 20, segmentBytes: 1 << 20 };
      const own = { name: "r1", address: "r1:5000", store };
      const replica = await ReadReplica.open(environment, {
        ...own,
        seeds: [`${host}:5000`],
        token,
      });
      await sites.until(() => replica.whyNotReady() === undefined);
      return replica;
    };
    const before = await join("a1");
    const { statePath } = before;

    await sites.promote("b1");
    await sites.write("b", 1);
    await sites.until(() => before.whyNotReady() !== undefined);

    expect(sites.node("b1")!.status().replicas).toBeUndefined();
    const key = sites.written.at(-1)!;
    await expect((await before.open("app")).kv.get(key)).rejects.toThrow("NOT_LEADER");
    await before.close();
    await using after = await join("b1");
    expect(await (await after.open("app")).kv.get(key)).toBeDefined();
    expect(after.statePath).toBe(statePath);
  }));
