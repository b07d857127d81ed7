import { expect, test } from "vitest";
import { type SitesWorld, withSites } from "./sites-world.ts";

const ALL = "kvs://n1,n2,n3/app";

/** The single server n1 beside the cluster of n2 and n3. Each has its own value under the key `site`. */
function withStranger(body: (world: SitesWorld) => Promise<void>): Promise<void> {
  const sites = [["n1"], ["n2", "n3"]].map((names) => ({
    members: names.map((name) => ({ name })),
  }));
  return withSites(sites, async (world) => {
    for (const site of ["n1", "n2"]) {
      await using db = await world.connect(`kvs://${site}/app`);
      await db.kv.put("site", site);
    }
    world.states[0] = { isStandalone: true, clusterId: 99 };
    await body(world);
  });
}

test.for([ALL, "kvs://n2,n1/app"])(
  "a client of %s does not use the single server among a cluster's hosts",
  (url) =>
    withStranger(async (world) => {
      await using db = await world.connect(url);

      for (const consistency of ["local", "linearizable"] as const)
        expect(await db.kv.get("site", { consistency })).toBe("n2");
      expect(world.reads).not.toContain("n1");
    }),
);

test("a client that has met the cluster does not fall back on the single server", () =>
  withStranger(async (world) => {
    await using db = await world.connect(ALL);
    for (const name of ["n2", "n3"]) world.simulation.host(name).kill();

    await expect(db.kv.get("site")).rejects.toMatchObject({ outcome: "none" });
  }));

test("connect refuses a URL with two unrelated single servers", () =>
  withStranger(async (world) => {
    world.states[1] = { isStandalone: true };

    await expect(world.connect("kvs://n1,n2/app")).rejects.toThrow("a different cluster");
  }));

test.for([{ isStandby: true }, { clusterId: 99 }, "down"] as const)(
  "a client uses a single server if the other hosts are %j",
  (others) =>
    withStranger(async (world) => {
      if (others === "down") for (const name of ["n2", "n3"]) world.simulation.host(name).kill();
      else world.states[1] = others;

      await using db = await world.connect(ALL);

      expect(await db.kv.get("site")).toBe("n1");
    }),
);
