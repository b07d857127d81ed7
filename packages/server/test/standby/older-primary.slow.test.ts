/** Promotions of a standby whose primary has gone back to older data. */
import { expect, test } from "vitest";
import { fixtureSize } from "../../../../tools/toolchain/seeds.ts";
import { recoverCluster } from "../../src/replication/membership/recover-cluster.ts";
import { type Sites, withSites } from "./sites-world.ts";

const STANDBY = ["b1", "b2", "b3"];

/** @returns A function that puts the primary's disk back as it is now, and leaves the primary down. */
async function takeSnapshot(sites: Sites): Promise<() => void> {
  const host = sites.simulation.host("a1");
  await sites.stop("a1");
  const snapshot = host.storage.clone();
  await sites.restart("a1");
  await sites.untilFollowing("b", "a");
  return () => {
    sites.crash("a1");
    host.replaceStorage(snapshot);
  };
}

/** Gives the running nodes of the standby a commit that the primary is about to lose. @returns Their keys. */
async function writeLost(sites: Sites): Promise<string[]> {
  await (await sites.app("a1")).kv.put("lost", 1);
  await sites.untilFollowing("b", "a");
  return [...sites.written, "lost"];
}

function untilDiverged(sites: Sites, hosts: readonly string[]): Promise<void> {
  return sites.until(() => hosts.every((host) => sites.status(host)?.state === "diverged"));
}

/** Each node of the standby has one commit more than the one before it, the primary has none of those, and `up` have seen that. */
async function rollBack(sites: Sites, up: readonly string[]): Promise<void> {
  const putBack = await takeSnapshot(sites);
  for (const host of STANDBY) {
    await sites.write("a");
    await sites.untilFollowing("b", "a");
    await sites.stop(host);
  }
  putBack();
  await sites.restart("a1");
  await sites.write("a");
  sites.written.pop();
  for (const host of up) await sites.restart(host);
  await untilDiverged(sites, up);
}

/** The primary begins a timeline from older data. b3 follows it, and b1 and b2 have diverged. @returns The keys of each side. */
async function restore(sites: Sites): Promise<Record<"older" | "newer", string[]>> {
  await sites.stop("b3");
  const putBack = await takeSnapshot(sites);
  const older = await writeLost(sites);
  putBack();
  await sites.runOn("a1", (environment) =>
    recoverCluster(environment, { path: "data", isDryRun: false }),
  );
  await sites.restart("a1");
  await sites.write("a");
  await untilDiverged(sites, ["b1", "b2"]);
  await sites.restart("b3");
  await sites.until(() => sites.status("b3")!.version === sites.status("a1")!.version);
  return { older, newer: [...sites.written] };
}

async function expectKeys(sites: Sites, keys: readonly string[]): Promise<void> {
  await sites.untilPrimary("b");
  expect(await sites.keys(await sites.leader("b"))).toEqual(keys);
}

test("nodes that all have commits which a rolled-back primary lacks are promoted at the newest of them", () =>
  withSites({ a: 1, b: 3 }, async (sites) => {
    await rollBack(sites, STANDBY);
    const { version } = sites.status("b3")!;

    expect(await sites.promote("b1", true)).toMatchObject({ forkVersion: version });

    await expectKeys(sites, sites.written);
    await untilDiverged(sites, ["a1"]);
  }));

test("if the newest node has not seen the rollback, the others need the word to discard, and then copy it", () =>
  withSites({ a: 1, b: 3 }, async (sites) => {
    await rollBack(sites, ["b1", "b2"]);
    sites.crash("a1");
    await sites.restart("b3");

    await expect(sites.promote("b3", true)).rejects.toThrow(/b1: .*standby discard/);
    // After a rollback the timelines do not show which commits are shared, so all must be saved.
    expect(sites.status("b1")).toMatchObject({ state: "diverged", forkVersion: 0 });
    await sites.sleep(20_000);

    expect(await sites.site("b3").discardDiverged()).toBe(true);
    await sites.promote("b3", true);
    await expectKeys(sites, sites.written);
  }));

test("a node with commits that a rolled-back primary lacks keeps them through a switch of the others", () =>
  withSites({ a: 1, b: 3 }, async (sites) => {
    for (const host of ["b1", "b2"]) await sites.stop(host);
    const putBack = await takeSnapshot(sites);
    const kept = await writeLost(sites);
    putBack();
    await sites.restart("a1");
    await sites.write("a");
    await untilDiverged(sites, ["b3"]);
    for (const host of ["b1", "b2"]) await sites.restart(host);

    await sites.promote("b1");
    await sites.write("b");
    await sites.sleep(3000);

    expect(sites.status("b3")).toMatchObject({ role: "standby", state: "diverged" });
    expect(await sites.keys("b3")).toEqual(kept);
    expect(await sites.site("b3").discardDiverged()).toBe(true);
    await sites.expectPrimary("b", "a");
  }));

test("most nodes are not promoted at an older timeline than one of them has, until they discard theirs", () =>
  withSites({ a: 1, b: 3 }, async (sites) => {
    const { newer } = await restore(sites);

    for (const [host, isForced] of [
      ["b1", true],
      ["b3", true],
      ["b3", false],
    ] as const) {
      await expect(sites.promote(host, isForced)).rejects.toThrow(
        /on b3\) lacks commits that exist on b1, b2.*--after [1-9].*standby discard.*stop b3/,
      );
      expect(sites.status("a1")).toMatchObject({ role: "primary" });
    }

    sites.crash("a1");
    expect(await sites.site("b1").discardDiverged()).toBe(true);
    await sites.promote("b1", true);
    await expectKeys(sites, newer);
  }));

test("a restored primary fences itself for a standby that is forced with the older timeline", () =>
  withSites({ a: 1, b: 3 }, async (sites) => {
    const { older } = await restore(sites);
    await sites.stop("b3");

    await sites.promote("b1", true);

    await expectKeys(sites, older);
    await sites.until(() => sites.status("a1")!.state !== "active");
    expect(sites.status("a1")).toMatchObject({ role: "fenced", state: "diverged" });
  }));

async function fenceFor(sites: Sites, host: string): Promise<void> {
  const { history, disks } = sites.status(host)!;
  await sites.site("a1").fence({ timeline: history.at(-1)!.id, disks: disks! });
  const { version } = sites.status("a1")!;
  await sites.until(() => sites.hosts("b").every((b) => sites.status(b)!.version === version));
}

/** Starts the primary on older data, and lets it take a write. */
async function goBack(sites: Sites, putBack: () => void, fate: string): Promise<void> {
  putBack();
  if (fate === "restored") {
    await sites.runOn("a1", (environment) =>
      recoverCluster(environment, { path: "data", isDryRun: false }),
    );
  }
  await sites.restart("a1");
  await sites.write("a");
}

test.each(["rolled back", "restored"])(
  "a fence does not count once the standby has seen that the primary was %s to before it",
  (fate) =>
    withSites({ a: 1, b: 1 }, async (sites) => {
      const putBack = await takeSnapshot(sites);
      await fenceFor(sites, "b1");
      await goBack(sites, putBack, fate);
      await untilDiverged(sites, ["b1"]);
      expect(sites.status("b1")!.cause).toContain("has commits that the primary lacks");
      await expect(sites.promote("b1")).rejects.toThrow(
        /because the standby cannot replicate from it/,
      );
      sites.cut();
      await sites.until(() => sites.status("b1")!.state === "connecting");

      await expect(sites.promote("b1")).rejects.toThrow(/the primary cannot be fenced/);

      expect(await sites.promote("b1", true)).toMatchObject({ isPlanned: false });
    }),
);

test.each(["rolled back", "restored"].slice(0, fixtureSize(1, 2)))(
  "a fence does not count either if only other nodes have seen that the primary was %s",
  (fate) =>
    withSites({ a: 1, b: 3 }, async (sites) => {
      const putBack = await takeSnapshot(sites);
      await fenceFor(sites, "b3");
      await sites.stop("b3");
      await goBack(sites, putBack, fate);
      await untilDiverged(sites, ["b1", "b2"]);
      const cut = sites.cut();
      await sites.restart("b3");

      await expect(sites.promote("b3")).rejects.toThrow(/the primary cannot be fenced/);

      expect(await sites.promote("b3", true)).toMatchObject({ isPlanned: false });
      await sites.untilPrimary("b");
      cut.heal();
      await sites.sleep(30_000);
      expect(sites.status("a1")).toMatchObject({ role: "fenced" });
    }),
);

test("a fence counts again after a restore of the primary was undone", () =>
  withSites({ a: 1, b: 1 }, async (sites) => {
    const putOlder = await takeSnapshot(sites);
    await sites.write("a");
    const putNewest = await takeSnapshot(sites);
    await goBack(sites, putOlder, "restored");
    await untilDiverged(sites, ["b1"]);
    putNewest();
    await sites.restart("a1");
    await sites.untilFollowing("b", "a");
    await fenceFor(sites, "b1");
    sites.crash("a1");

    expect(await sites.promote("b1")).toMatchObject({ isPlanned: true });
  }));
