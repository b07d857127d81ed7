import { expect, test } from "vitest";
import { type SitesWorld, withSites } from "./sites-world.ts";
import { failureOf } from "./world.ts";

const BOTH = "kvs://s1,s2,p1,p2/app";

/** A primary and its standby. Each has its own value under the key `site`. */
function withBoth(body: (world: SitesWorld) => Promise<void>): Promise<void> {
  const sites = ["p", "s"].map((site) => ({
    members: [1, 2, 3, 4, 5].map((at) => ({ name: `${site}${at}` })),
  }));
  return withSites(sites, async (world) => {
    for (const site of ["p", "s"]) {
      await using db = await world.connect(`kvs://${site}1/app`);
      await db.kv.put("site", site);
    }
    world.states[0] = { timelineStart: 10 };
    world.states[1] = { timelineStart: 10, isStandby: true };
    await body(world);
  });
}

const PRIMARY = ["p1", "p2", "p3", "p4", "p5"];

test("a client passes over the standby's hosts, and finds the primary", () =>
  withBoth(async (world) => {
    await using db = await world.connect(BOTH);

    expect(await db.kv.get("site")).toBe("p");
  }));

test("a client reads from a standby if its URL names nothing else, although a node is down", () =>
  withBoth(async (world) => {
    world.simulation.host("s1").kill();

    await using db = await world.connect("kvs://s1,s2/app");

    expect(await db.kv.get("site")).toBe("s");
  }));

test("a standby is told if a read must be linearizable", () =>
  withBoth(async (world) => {
    await using db = await world.connect("kvs://s1,s2/app");
    world.levels.length = 0;

    await db.kv.get("site");
    await db.kv.get("site", { consistency: "linearizable" });

    expect(world.levels).toEqual([undefined, "linearizable"]);
  }));

test("a standby does not stand in for a primary that is down", () =>
  withBoth(async (world) => {
    await using before = await world.connect(BOTH);
    for (const name of PRIMARY) world.simulation.host(name).kill();

    expect(await failureOf(before.kv.get("site"))).toMatchObject({ outcome: "none" });
    await expect(world.connect(BOTH)).rejects.toThrow(
      "s1:5000 belongs to a standby cluster, and no primary is reachable at p1:5000",
    );
  }));

test("a standby answers no linearizable read of a client that spreads its reads", () =>
  withBoth(async (world) => {
    await using db = await world.connect(BOTH, { spreadReads: true });
    for (const name of PRIMARY) world.simulation.host(name).kill();

    await expect(db.kv.get("site")).rejects.toMatchObject({ outcome: "none" });
  }));

test("a client does not settle for a standby while both sites are one", () =>
  withBoth(async (world) => {
    world.states[0] = { timelineStart: 10, isStandby: true };

    await expect(world.connect(BOTH)).rejects.toThrow("no primary is reachable at p1:5000");
  }));

test("a write whose answer was lost with the primary is unknown, and later ones go to the new primary", () =>
  withBoth(async (world) => {
    await using db = await world.connect(BOTH);
    await db.kv.put("a", 1);
    await world.sleep(1500);

    world.simulation.network.cutAll(PRIMARY.map((name) => [name, "client"]));
    const lost = failureOf(db.kv.put("lost", 1));
    await world.sleep(500);
    world.states[1] = { timelineStart: 20 };

    expect(await lost).toMatchObject({ code: "SESSION_EXPIRED", outcome: "unknown" });
    await db.kv.put("a", 2);
    expect(await Promise.all(["site", "lost", "a"].map((key) => db.kv.get(key)))).toEqual([
      "s",
      undefined,
      2,
    ]);
  }));

test("a transaction runs again if the new primary does not know the session of its commit", () =>
  withBoth(async (world) => {
    await using db = await world.connect(BOTH);
    await db.kv.put("a", 1);
    await world.sleep(1500);
    world.states[1] = { timelineStart: 20 };
    await world.sleep(8000);
    let runs = 0;

    await db.transaction(async (tx) => {
      runs++;
      await tx.put("site", `${await tx.get<string>("site")}+`);
    });

    expect([await db.kv.get("site"), runs]).toEqual(["s+", 2]);
  }));

test("a client leaves a replaced primary that goes on answering, and does not return to it", () =>
  withBoth(async (world) => {
    await using db = await world.connect(BOTH);
    const local = { consistency: "local" } as const;
    await db.kv.put("a", 1);
    await db.kv.get("site", local);
    await world.sleep(1500);

    world.states[1] = { timelineStart: 20 };
    await world.sleep(8000);

    await db.kv.put("a", 2);
    expect([await db.kv.get("site"), await db.kv.get("site", local)]).toEqual(["s", "s"]);
    for (const at of [1, 2, 3, 4, 5]) world.simulation.host(`s${at}`).kill();
    expect(await failureOf(db.kv.get("site"))).toMatchObject({ outcome: "none" });
    expect(await failureOf(db.kv.get("site", local))).toMatchObject({ outcome: "none" });
  }));

test("a client stays with its cluster when that is restored to an earlier timeline", () =>
  withBoth(async (world) => {
    await using db = await world.connect(BOTH);
    await world.sleep(1500);

    world.states[0] = { timelineStart: 5 };
    world.simulation.network.resetConnections("client", "p1");

    expect(await db.kv.get("site")).toBe("p");
  }));
