import { CancelSource } from "@kvs/env";
import { expect, test } from "vitest";
import { fixtureSize } from "../../../../tools/toolchain/seeds.ts";
import { NodeSource } from "../../src/index.ts";
import { type Sites, withSites } from "./sites-world.ts";

const STANDBY = ["b1", "b2", "b3"];
/** Longer than each time limit of a promotion. */
const SLOW_MS = 30_000;
const FATES = {
  slow: { type: "delay", micros: SLOW_MS * 1000 },
  hung: { type: "delay", micros: 3_600_000_000 },
  "full disk": { type: "error", code: "DISK_FULL" },
} as const;

/** Stops the standby's nodes in this order, each with one commit more, ends the primary, and starts the nodes of `up`. */
async function staggerAndRestart(
  sites: Sites,
  order: readonly string[],
  up: readonly string[] = order,
): Promise<void> {
  for (const host of order) {
    await sites.write("a");
    await sites.untilFollowing("b", "a");
    await sites.stop(host);
  }
  sites.crash("a1");
  for (const host of up) await sites.restart(host);
}

/** Gives each copy that a node of the standby takes a fate, at its first write. @returns The hosts of the copies so far. */
function onCopies(sites: Sites, fate: keyof typeof FATES): readonly string[] {
  const copies: string[] = [];
  const beginning = new Set<string>();
  sites.onDiskCall = (host, { operation, path }) => {
    if (!path.endsWith(".restoring") || sites.status(host)?.role !== "standby") return undefined;
    if (operation === "open") beginning.add(host);
    if (operation !== "writeAt" || !beginning.delete(host)) return undefined;
    copies.push(host);
    return FATES[fate];
  };
  return copies;
}

async function expectAllWrites(sites: Sites, hosts: readonly string[] = STANDBY): Promise<void> {
  await sites.write("b");
  await sites.untilPrimary("b");
  for (const host of hosts) expect(await sites.keys(host), host).toEqual(sites.written);
}

test.each(
  [
    { order: ["b3", "b1", "b2"], up: STANDBY },
    { order: ["b1", "b2", "b3"], up: ["b2", "b3"] },
    { order: ["b1", "b2", "b3"], up: STANDBY },
  ].slice(0, fixtureSize(2, 3)),
)("one command promotes $up, which lag in the order $order and need long copies", ({ order, up }) =>
  withSites({ a: 1, b: 3 }, async (sites) => {
    await staggerAndRestart(sites, order, up);
    const copies = onCopies(sites, "slow");

    await sites.promote("b2", true);

    expect(copies.toSorted()).toEqual(up.filter((host) => host !== order.at(-1)));
    await expectAllWrites(sites, up);
  }),
);

test("while nodes catch up, the status has their progress, and further commands do not disturb them", () =>
  withSites({ a: 1, b: 3 }, async (sites) => {
    await staggerAndRestart(sites, STANDBY);
    const { version } = sites.status("b3")!;
    const copies = onCopies(sites, "slow");

    const first = sites.promote("b1", true);
    await sites.sleep(SLOW_MS - 5000);

    const { state, cause, catchUp } = sites.status("b1")!;
    expect({ state, version: catchUp?.version }).toEqual({ state: "promoting", version });
    expect(catchUp!.copiedBytes).toBeGreaterThan(0);
    expect(catchUp!.totalBytes).toBeGreaterThan(0);
    expect(cause).toMatch(/copying the data from b3:5000: [\d.]+ [KM]?B of about [\d.]+ [KM]B/);
    expect(sites.status("b3")!.cause).toMatch(
      /^the promotion is waiting for b1 \([\d.]+ [KM]?B of about [\d.]+ [KM]B\), b2 \(.* [KM]?B\) to catch up$/,
    );
    const results = await Promise.all([first, ...STANDBY.map((host) => sites.promote(host, true))]);
    expect(new Set(results.map(({ timeline }) => timeline)).size).toBe(1);
    expect(copies.toSorted()).toEqual(["b1", "b2"]);
  }));

test("a copy outlasts the node that got the command, and a silence of its own node", () =>
  withSites({ a: 1, b: 3 }, async (sites) => {
    await staggerAndRestart(sites, STANDBY);
    const copies = onCopies(sites, "slow");
    void sites.promote("b1", true);
    await sites.until(() => copies.length === 2);
    sites.crash("b1");
    await sites.sleep(17_000);

    const promoting = sites.promote("b3", true);
    await sites.sleep(1000);
    sites.simulation.host("b2").pause(3000);
    await promoting;

    expect(copies.filter((host) => host === "b2")).toHaveLength(1);
    await expectAllWrites(sites, ["b2", "b3"]);
  }));

test("if the newest node is lost during the copies, the others are promoted with what they have", () =>
  withSites({ a: 1, b: 3 }, async (sites) => {
    await staggerAndRestart(sites, STANDBY);
    const { version } = sites.status("b2")!;
    sites.onDiskCall = (_host, { path }) => {
      if (path.includes("state-2") && sites.node("b3") !== undefined)
        void sites.sleep(0).then(() => sites.crash("b3"));
    };
    for (const host of ["b1", "b2"])
      sites.simulation.network.override("b3", host, { bandwidthBytesPerSecond: 20_000 });

    expect(await sites.promote("b1", true)).toMatchObject({ forkVersion: version });

    sites.written.pop();
    await expectAllWrites(sites, ["b1", "b2"]);
  }));

test("a promotion whose copies fail ends with their cause, and succeeds once that is removed", () =>
  withSites({ a: 1, b: 3 }, async (sites) => {
    await staggerAndRestart(sites, STANDBY, ["b2", "b3"]);
    onCopies(sites, "full disk");

    const failure = await sites.promote("b3", true).then(String, String);

    expect(failure).toMatch(
      /b1 is unreachable; b2: this node did not catch up: .*no space is left/,
    );
    expect(failure).not.toMatch(/fenced/);
    sites.onDiskCall = undefined;
    await sites.promote("b3", true);
    await expectAllWrites(sites, ["b2", "b3"]);
  }));

test("a promotion ends with the cause if the disk of its own node hangs during the copy", () =>
  withSites({ a: 1, b: 3 }, async (sites) => {
    await staggerAndRestart(sites, STANDBY, ["b2", "b3"]);
    onCopies(sites, "hung");

    await expect(sites.promote("b2", true)).rejects.toThrow(
      /b2: this node did not catch up: copying has made no progress/,
    );
  }));

test("a promotion does not repeat for long a copy that fails late", () =>
  withSites({ a: 1, b: 3 }, async (sites) => {
    await staggerAndRestart(sites, STANDBY, ["b2", "b3"]);
    const copies = onCopies(sites, "slow");
    const delay = sites.onDiskCall!;
    sites.onDiskCall = (host, call) =>
      call.operation === "rename" && call.path.endsWith(".restoring")
        ? FATES["full disk"]
        : delay(host, call);

    await expect(sites.promote("b3", true)).rejects.toThrow(/b2: .*no space is left/);

    expect(copies).toEqual(["b2", "b2"]);
  }));

test.each([{ up: ["b2", "b3"] }, { up: STANDBY }].slice(0, fixtureSize(1, 2)))(
  "a primary that returns during the copies of a forced promotion of $up loses no write",
  ({ up }) =>
    withSites({ a: 1, b: 3 }, async (sites) => {
      await staggerAndRestart(sites, STANDBY, up);
      const copies = onCopies(sites, "slow");
      const promoting = sites.promote("b3", true);
      await sites.until(() => copies.length === up.length - 1);

      await sites.restart("a1");
      await sites.write("a", 2);

      expect(await promoting).toMatchObject({ isPlanned: true });
      await sites.expectPrimary("b", "a");
    }),
);

test("--force does not give up writes that a primary has taken while the command waited", () =>
  withSites({ a: 1, b: 3 }, async (sites) => {
    await staggerAndRestart(sites, STANDBY);
    const copies = onCopies(sites, "slow");
    const request = new CancelSource();
    const order = { isForced: true, isBack: false, signal: request.signal };
    sites.site("b3").promote(order).catch(String);
    await sites.until(() => copies.length === 2);

    await sites.restart("a1");
    for (const host of STANDBY)
      sites.simulation.network.override("a1", host, { bandwidthBytesPerSecond: 10_000 });
    const noise = sites.simulation.random.fill(new Uint8Array(300_000));
    await (await sites.app("a1")).kv.put("large", noise);
    // The command gives up after ten seconds, between two requests of its caller.
    await sites.until(() => sites.status("b3")!.state !== "promoting");
    await sites.sleep(5000);
    request.cancel();
    await sites.sleep(8000);

    await expect(sites.promote("b3", true)).rejects.toThrow(
      /has accepted writes since this command started/,
    );
    expect(sites.status("a1")).toMatchObject({ role: "primary" });
  }));

test("a command that is interrupted during the copies promotes nothing, and the copies serve the next one", () =>
  withSites({ a: 1, b: 3 }, async (sites) => {
    await staggerAndRestart(sites, STANDBY, ["b2", "b3"]);
    const { version } = sites.status("b3")!;
    const copies = onCopies(sites, "slow");
    const caller = new NodeSource(sites.environment, { address: "b3:5000" });
    caller.ask({ type: "promote", isForced: true, isBack: false }, 2 * SLOW_MS).catch(String);
    await sites.sleep(SLOW_MS - 2000);

    await caller.close();
    await sites.sleep(SLOW_MS);

    for (const host of ["b2", "b3"])
      expect(sites.status(host)).toMatchObject({ role: "standby", state: "connecting", version });
    await sites.promote("b2", true);
    expect(copies).toEqual(["b2"]);
  }));

test("a caller whose time runs out during the copies repeats the command until it succeeds", () =>
  withSites({ a: 1, b: 3 }, async (sites) => {
    await staggerAndRestart(sites, STANDBY);
    const copies = onCopies(sites, "slow");
    const caller = new NodeSource(sites.environment, { address: "b3:5000" });
    const request = { type: "promote", isForced: true, isBack: false } as const;

    await sites.until(() => caller.ask(request, 7000).then(Boolean, () => false));

    expect(copies.toSorted()).toEqual(["b1", "b2"]);
    await expectAllWrites(sites);
  }));

test("a request whose time has run out, as over HTTP, is told to repeat the command while the copies go on", () =>
  withSites({ a: 1, b: 3 }, async (sites) => {
    await staggerAndRestart(sites, STANDBY);
    const copies = onCopies(sites, "slow");
    const request = new CancelSource();
    const order = { isForced: true, isBack: false, signal: request.signal };
    const asked = sites.site("b3").promote(order);
    await sites.sleep(10_000);

    request.cancel();

    // The network ends an HTTP request five seconds after its deadline.
    await expect(Promise.race([asked, sites.sleep(5000)])).rejects.toMatchObject({
      code: "PROMOTION_UNFINISHED",
    });
    await sites.promote("b3", true);
    expect(copies.toSorted()).toEqual(["b1", "b2"]);
  }));

test("a planned switch does not fence the primary while most nodes take a copy", () =>
  withSites({ a: 1, b: 3 }, async (sites) => {
    const copies = onCopies(sites, "slow");
    for (const host of ["b2", "b3"]) sites.loseDisk(host);
    for (const host of ["b2", "b3"]) await sites.restart(host);
    await sites.until(() => copies.length === 2);

    await expect(sites.promote("b1")).rejects.toThrow(
      /too far behind for a quick switchover \(lagging: b2, b3\)/,
    );

    await sites.expectPrimary("a", "b");
    expect(copies).toHaveLength(2);
  }));

test("a switch can be called off while nodes catch up", () =>
  withSites({ a: 1, b: 3 }, async (sites) => {
    for (const host of ["b2", "b3"]) await sites.stop(host);
    await sites.write("a");
    const { history, disks } = sites.status("b1")!;
    const fenceTs = await sites.site("a1").fence({ timeline: history.at(-1)!.id, disks: disks! });
    await sites.until(() => sites.status("b1")!.version === fenceTs);
    await sites.stop("b1");
    sites.cut();
    for (const host of STANDBY) await sites.restart(host);
    onCopies(sites, "slow");
    const promoting = sites.promote("b1").then(String, String);
    await sites.until(() => sites.status("b2")!.catchUp !== undefined);

    await sites.site("b1").cancelPromotion(fenceTs, disks!);

    expect(await promoting).toMatch(/canceled this switchover/);
  }));

test("nodes that may discard their diverged commits catch up with the one that has done so", () =>
  withSites({ a: 3, b: 1 }, async (sites) => {
    const link = sites.cut();
    await sites.write("a", 2);
    sites.written.splice(-2);
    await sites.promote("b1", true);
    await sites.write("b");
    link.heal();
    const leader = await sites.raftLeader("a");
    await sites.until(() => sites.status(leader)!.state === "diverged");
    await sites.sleep(3000);
    sites.onDiskCall = (host, { operation, path }) =>
      host !== "a1" && operation === "writeAt" && path.includes("state-")
        ? { type: "error", code: "DISK_FULL" }
        : undefined;
    await sites.site(leader).discardDiverged();
    await sites.until(() => sites.status("a1")?.version === sites.status("b1")!.version);
    sites.crash("b1");
    for (const host of sites.hosts("a")) await sites.stop(host);
    sites.onDiskCall = undefined;
    for (const host of sites.hosts("a")) await sites.restart(host);

    await sites.promote("a3", true);

    await sites.untilPrimary("a");
    for (const host of sites.hosts("a")) expect(await sites.keys(host)).toEqual(sites.written);
  }));

test("a node beyond a fork that a lost node may have accepted keeps its commits until they are discarded", () =>
  withSites({ a: 1, b: 3 }, async (sites) => {
    await staggerAndRestart(sites, STANDBY, ["b1", "b2"]);
    const { version } = sites.status("b2")!;
    // The disk of b1 hangs from the moment at which it is at the fork, and b2 accepts alone.
    const hung = Promise.withResolvers<void>();
    sites.onDiskCall = (host, { path }) => {
      const isAtFork = host === "b1" && sites.status("b1")?.version === version;
      if (!isAtFork || !path.includes("node.json")) return undefined;
      hung.resolve();
      return FATES.hung;
    };
    void sites.promote("b1", true);
    await hung.promise;
    await sites.sleep(500);
    sites.crash("b1");
    sites.onDiskCall = undefined;
    await sites.restart("b3");

    await expect(sites.promote("b2", true)).rejects.toThrow(
      new RegExp(`b3: .*standby export --after ${version}.*discard`),
    );

    expect(sites.status("b3")).toMatchObject({ state: "diverged", forkVersion: version });
    expect(await sites.keys("b3")).toEqual(sites.written);
    expect(await sites.site("b2").discardDiverged()).toBe(true);
    expect(await sites.promote("b2", true)).toMatchObject({ forkVersion: version });
    sites.written.pop();
    await expectAllWrites(sites, ["b2", "b3"]);
  }));
