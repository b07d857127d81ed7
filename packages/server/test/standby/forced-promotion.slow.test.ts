import { describe, expect, test } from "vitest";
import { fixtureSize } from "../../../../tools/toolchain/seeds.ts";
import { ReplicatedNode } from "../../src/index.ts";
import { recoverCluster } from "../../src/replication/membership/recover-cluster.ts";
import { type Sites, withSites } from "./sites-world.ts";

/** Writes on site a what site b will never get. @returns Their keys, which no longer count as written. */
async function writeDiverged(sites: Sites): Promise<string[]> {
  await sites.write("a", 2);
  return sites.written.splice(-2);
}

describe.each([
  { a: 1, b: 1 },
  { a: 3, b: 3 },
])("sites of $a and $b nodes", (sizes) => {
  test("a primary that was cut off fences itself, keeps its commits, and follows once they are discarded", async () => {
    await withSites(sizes, async (sites) => {
      const link = sites.cut();
      const shared = [...sites.written];
      const diverged = await writeDiverged(sites);
      const { isPlanned, forkVersion } = await sites.promote("b1", true);
      await sites.write("b");
      expect(isPlanned).toBe(false);

      link.heal();
      await sites.until(() =>
        sites.hosts("a").every((host) => sites.status(host)!.state === "diverged"),
      );
      await sites.sleep(5000);
      sites.cut();
      for (const host of sites.hosts("a")) sites.crash(host);
      for (const host of sites.hosts("a")) await sites.restart(host);
      const leader = await sites.raftLeader("a");

      expect(sites.status(leader)).toMatchObject({
        role: "fenced",
        state: "diverged",
        forkVersion,
      });
      expect(await sites.keys(leader)).toEqual([...shared, ...diverged]);
      await expect((await sites.app(leader)).kv.put("late", 1)).rejects.toMatchObject({
        code: "NOT_LEADER",
      });
      await expect(sites.site(leader).discardDiverged()).rejects.toThrow(/cannot discard commits/);
      expect(await sites.server(leader).health()).toMatchObject({
        status: "degraded",
        standby: { role: "fenced", state: "diverged", fork_version: forkVersion },
      });

      sites.simulation.network.heal();
      expect(await sites.site(leader).discardDiverged()).toBe(true);
      await sites.expectPrimary("b", "a");
      await sites.promote("a1");
      await sites.expectPrimary("a", "b");
    });
  });

  test("a primary that returns with nothing of its own takes no write, and follows by itself", async () => {
    await withSites(sizes, async (sites) => {
      await sites.sleep(3000);
      for (const host of sites.hosts("a")) sites.crash(host);
      await sites.promote("b1", true);
      await sites.write("b");

      for (const host of sites.hosts("a")) {
        await sites.restart(host);
        expect(sites.status(host)?.role).not.toBe("primary");
      }

      await sites.expectPrimary("b", "a");
    });
  });
});

test.each(
  [
    { a: 1, hasFollowed: true },
    { a: 3, hasFollowed: false },
    { a: 3, hasFollowed: true },
    { a: 1, hasFollowed: false },
  ].slice(0, fixtureSize(2, 4)),
)(
  "a primary fences itself for a forced standby that has no commit since the last switch ($a nodes, followed: $hasFollowed)",
  ({ a, hasFollowed }) =>
    withSites({ a, b: 1 }, async (sites) => {
      const { forkVersion } = await sites.promote("b1");
      await sites.until(() =>
        hasFollowed
          ? sites.hosts("a").every((host) => sites.status(host)?.history.length === 2)
          : sites.hosts("a").some((host) => sites.status(host)?.role === "standby"),
      );
      const link = sites.cut();
      if (hasFollowed) for (const host of sites.hosts("a")) sites.crash(host);
      if (hasFollowed) for (const host of sites.hosts("a")) await sites.restart(host);
      await sites.until(() =>
        sites.hosts("a").every((host) => sites.status(host)?.role === "standby"),
      );
      await sites.write("b");
      sites.written.pop();

      expect(await sites.promote("a1", true)).toMatchObject({ forkVersion, isPlanned: false });
      link.heal();

      await sites.until(() => sites.status("b1")!.state !== "active");
      expect(sites.status("b1")).toMatchObject({ role: "fenced", state: "diverged", forkVersion });
      await sites.site("b1").discardDiverged();
      await sites.expectPrimary("a", "b");
    }),
);

test("a primary fences itself for a forced standby that has not yet replaced the commits which it was to discard", () =>
  withSites({ a: 1, b: 1 }, async (sites) => {
    const first = sites.cut();
    await sites.write("a");
    const { forkVersion } = await sites.promote("b1", true);
    await sites.write("b");
    sites.written.pop();
    first.heal();
    await sites.until(() => sites.status("a1")!.state === "diverged");
    await sites.site("a1").discardDiverged();
    const second = sites.cut();
    await sites.until(() => sites.status("a1")?.role === "standby");

    await sites.promote("a1", true);
    await sites.leader("a");
    second.heal();

    await sites.until(() => sites.status("b1")!.role === "fenced");
    expect(sites.status("b1")).toMatchObject({ state: "diverged", forkVersion });
    await sites.site("b1").discardDiverged();
    await sites.expectPrimary("a", "b");
  }));

test("--force fences a primary that answers", async () => {
  await withSites({ a: 1, b: 1 }, async (sites) => {
    expect(await sites.promote("b1", true)).toMatchObject({ isPlanned: true });
  });
});

test("a forced promotion takes the commits of the node that is furthest", async () => {
  await withSites({ a: 1, b: 3 }, async (sites) => {
    await sites.stop("b3");
    await sites.write("a", 5);
    await sites.untilFollowing("b", "a");
    sites.crash("a1");
    sites.crash("b1");
    await sites.restart("b3");

    await sites.promote("b3", true);

    await sites.untilPrimary("b");
    expect(await sites.keys("b3")).toEqual(sites.written);
  });
});

test("a node that was down with commits beyond the fork stays out until they are discarded", async () => {
  await withSites({ a: 1, b: 3 }, async (sites) => {
    for (const host of ["b2", "b3"]) await sites.stop(host);
    const diverged = await writeDiverged(sites);
    await sites.untilFollowing("b", "a");
    await sites.stop("b1");
    sites.crash("a1");
    for (const host of ["b2", "b3"]) await sites.restart(host);
    const { forkVersion } = await sites.promote("b2", true);
    await sites.write("b");

    await sites.restart("b1");
    await sites.until(() => sites.status("b1")?.state === "diverged");

    expect(sites.status("b1")).toMatchObject({ forkVersion });
    expect(await sites.keys("b1")).toEqual(expect.arrayContaining(diverged));
    expect(await sites.site("b1").discardDiverged()).toBe(true);
    await sites.expectPrimary("b", "a");
  });
});

test("the last node of a standby is recovered, and promoted alone", async () => {
  await withSites({ a: 1, b: 3 }, async (sites) => {
    await sites.stop("b2");
    for (const host of ["a1", "b1", "b3"]) sites.crash(host);

    const found = await sites.runOn("b2", (environment) =>
      recoverCluster(environment, { path: "data", isDryRun: false }),
    );
    await sites.restart("b2");
    await sites.promote("b2", true);

    expect(found).toMatchObject({ nodeName: "b2", isStandby: true });
    await sites.expectPrimary("b", "a");
  });
});

test("a forced promotion that was a mistake is undone by forcing the old primary back", async () => {
  await withSites({ a: 1, b: 1 }, async (sites) => {
    const link = sites.cut();
    await sites.write("a");
    await sites.promote("b1", true);
    await sites.write("b");
    sites.written.pop();
    link.heal();
    await sites.until(() => sites.status("a1")!.state === "diverged");

    await expect(sites.promote("a1")).rejects.toThrow(/may be the primary/);
    await sites.promote("a1", true);

    await sites.until(() => sites.status("b1")!.state === "diverged");
    await sites.site("b1").discardDiverged();
    await sites.expectPrimary("a", "b");
  });
});

test("a standby's directory is not opened as a cluster of its own", async () => {
  await withSites({ a: 1, b: 1 }, async (sites) => {
    await sites.stop("b1");
    const cluster = { nodeName: "b1", nodes: [{ name: "b1", host: "b1", port: 1 }] };

    const opening = sites.runOn("b1", (environment) =>
      ReplicatedNode.open(environment, { cluster, store: { path: "data" } }),
    );

    await expect(opening).rejects.toThrow(/belongs to a standby/);
  });
});

test("an old primary that has yet to copy the new one keeps its data if that one is made anew", async () => {
  await withSites({ a: 3, b: 1 }, async (sites) => {
    let isCopying = false;
    await sites.sleep(3000);
    const link = sites.cut();
    await sites.promote("b1", true);
    await sites.leader("b");
    // Their fence is the only commit that b1 lacks, so the nodes need no word to replace their stores.
    sites.onDiskCall = (host, { path }) => {
      if (isCopying || !host.startsWith("a") || !path.includes("state-")) return;
      isCopying = true;
      sites.cut();
    };
    link.heal();
    await sites.until(() => isCopying);

    sites.loseDisk("b1");
    sites.dropFlag("b1");
    await sites.restart("b1");
    sites.simulation.network.heal();
    await sites.sleep(30_000);

    for (const host of sites.hosts("a")) expect(await sites.keys(host)).toEqual(sites.written);
    expect(sites.status("a1")).toMatchObject({ role: "standby", state: "diverged" });
    expect(await sites.site("a1").discardDiverged()).toBe(true);
    await sites.untilFollowing("a", "b");
  });
});

test("two primaries never give out the same session id, which would mix the writes of two clients", async () => {
  await withSites({ a: 1, b: 1 }, async (sites) => {
    sites.cut();
    await sites.promote("b1", true);
    await sites.leader("b");
    const apps = await Promise.all(["a1", "b1"].map((host) => sites.app(host)));
    const opening: Promise<number>[] = [];

    for (let round = 0; round < 20; round++) {
      opening.push(...apps.map((app) => app.replica!.openSession()));
      await sites.sleep(round % 2);
    }

    expect(new Set(await Promise.all(opening)).size).toBe(40);
  });
});
