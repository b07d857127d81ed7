import { type Environment } from "@kvs/env";
import { expect, test } from "vitest";
import { ReadReplica } from "../../src/nodes/read-replica.ts";
import { type Sites, withSites } from "../standby/sites-world.ts";

test("after a switch the new primary lists no replica of the old one, until it joins with its data", () =>
  withSites({ a: 1, b: 1 }, async (sites) => {
    const environment = await hostOfReplica(sites);
    const join = async (host: string): Promise<ReadReplica> => {
      const replica = await open(environment, host, await tokenOf(sites, host));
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

/** What a replica that has stopped finds changed when it returns without a token. */
interface Return {
  readonly name?: string;
  readonly address?: string;
  readonly path?: string;
  /** The nodes that are promoted meanwhile. It asks the last of them. */
  readonly promoted?: readonly string[];
  readonly isRemoved?: boolean;
}

test.each<[string, "admitted" | "refused", Return]>([
  ["as it was", "admitted", {}],
  ["at another address", "admitted", { address: "r1:5001" }],
  ["under another name", "refused", { name: "r2" }],
  ["with another directory", "refused", { path: "other" }],
  ["after it was removed", "refused", { isRemoved: true }],
  ["to a promoted standby", "refused", { promoted: ["b1"] }],
  ["after a switch and back", "refused", { promoted: ["b1", "a1"] }],
])("a replica that returns without a token %s is %s", (_, outcome, changed) =>
  withSites({ a: 1, b: 1 }, async (sites) => {
    const { promoted = [], isRemoved = false, ...identity } = changed;
    const environment = await hostOfReplica(sites);
    await (await open(environment, "a1", await tokenOf(sites, "a1"))).close();
    if (isRemoved) await sites.node("a1")!.leaveCluster("r1");
    for (const host of promoted) {
      await sites.promote(host);
      await (host === "b1" ? sites.expectPrimary("b", "a") : sites.expectPrimary("a", "b"));
    }
    const primary = promoted.at(-1) ?? "a1";

    const returning = open(environment, primary, "", identity);

    if (outcome === "refused") await expect(returning).rejects.toThrow("BAD_JOIN_TOKEN");
    await using replica = await (outcome === "refused"
      ? open(environment, primary, await tokenOf(sites, primary), identity)
      : returning);
    await sites.until(() => replica.whyNotReady() === undefined);
    expect(await (await replica.open("app")).kv.get(sites.written.at(-1)!)).toBe(1);
  }),
);

function hostOfReplica(sites: Sites): Promise<Environment> {
  return new Promise((resolve) => {
    sites.simulation.addHost("r1", { main: async (given) => resolve(given) });
  });
}

async function tokenOf(sites: Sites, host: string): Promise<string> {
  return (await sites.node(host)!.addNode({})).token;
}

function open(
  environment: Environment,
  host: string,
  token: string,
  { name = "r1", address = "r1:5000", path = "data" }: Return = {},
): Promise<ReadReplica> {
  const store = { path, memoryBytes: 1 << 20, segmentBytes: 1 << 20 };
  return ReadReplica.open(environment, { name, address, store, seeds: [`${host}:5000`], token });
}
