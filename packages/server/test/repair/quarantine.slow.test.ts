import { CancelSource } from "@kvs/env";
import { type ExecutorDatabase } from "@kvs/protocol";
import { expect, test } from "vitest";
import { NodeSource } from "../../src/follow/node-source.ts";
import { type FollowerNode } from "../../src/nodes/follower-node.ts";
import { roleOf } from "../../src/nodes/node-role.ts";
import { recoverCluster } from "../../src/replication/membership/recover-cluster.ts";
import { withReplicas } from "../replicas/replica-world.ts";
import { withNodes } from "../replication/cluster-world.ts";
import { withSites } from "../standby/sites-world.ts";
import { LOCAL, RIGHT, prepare } from "./repair-world.ts";

const REASON = "its rows differ";
const REFUSAL = { code: "NOT_LEADER", message: expect.stringContaining(REASON) as unknown };

test("a quarantined member serves no data and keeps its vote, also after a power cut, until it is released", () =>
  withNodes({}, async (world) => {
    const { leader, odd, other, kv } = await prepare(world);
    const app = await world.app(odd);
    const copy = await (app as ExecutorDatabase).executor.execute({ type: "copy" }, {});
    await copy.next(1, 1);

    await world.node(odd).integrity.quarantine(REASON);

    const hinted = { ...REFUSAL, details: { leaderName: leader } };
    await expect(app.kv.get("m")).rejects.toMatchObject(hinted);
    await expect(app.kv.get("m", LOCAL)).rejects.toMatchObject(hinted);
    await expect(app.collection("c").findOne({})).rejects.toMatchObject(hinted);
    await expect(copy.next(1, 1)).rejects.toMatchObject(hinted);
    const source = new NodeSource(world.environment, { address: `${odd}:5000` });
    await expect(source.copy(new CancelSource().signal)).rejects.toMatchObject(REFUSAL);
    expect(await source.ask({ type: "health" })).toMatchObject({ node_id: odd });
    world.crash(odd);
    await world.restart(odd);
    expect(await roleOf(world.node(odd)).whyNotReady()).toContain(REASON);
    await world.sleep(1000);
    world.kill(other);
    await kv.put("with its vote", 1);

    await world.node(odd).integrity.release();
    world.crash(odd);
    await world.restart(odd);
    await world.until(async () => (await roleOf(world.node(odd)).whyNotReady()) === undefined);
    expect(await (await world.app(odd)).kv.get("m")).toBe(RIGHT);
  }));

test("a quarantined leader ends its transactions, hands over, and is not handed leadership again", () =>
  withNodes({}, async (world) => {
    const { leader, kv } = await prepare(world);
    const transaction = await ((await world.app(leader)) as ExecutorDatabase).executor.begin({
      readOnly: true,
    });

    await world.node(leader).integrity.quarantine(REASON);

    await expect(kv.put("a", 1)).rejects.toMatchObject(REFUSAL);
    const read = async () => transaction.execute({ type: "get", key: "m" }, {});
    await expect(read).rejects.toMatchObject({ code: "NOT_LEADER" });
    for (let round = 0; round < 2; round++) {
      const next = world.node(await world.leader(leader));
      await world.sleep(200);
      await expect(next.transferLeadership(leader)).rejects.toThrow("out of service");
      expect(await next.transferLeadership(undefined)).not.toBe(leader);
    }
  }));

test("the cluster gets a leader although the quarantined node has the longest log", () =>
  withNodes({}, async (world) => {
    const { leader, odd, other, kv } = await prepare(world, "alter");
    await world.node(odd).integrity.quarantine(REASON);
    world.kill(other);
    await kv.put("late", 1);

    world.kill(leader);
    await world.restart(other);

    expect(await world.leader()).toBe(other);
    expect(await (await world.app(other)).kv.get("late")).toBe(1);
  }));

test("a quarantined node that has won an election sends no snapshot", () =>
  withNodes({ raft: { snapshotEntries: 5, keptEntries: 1 } }, async (world) => {
    const { leader, odd, other, kv } = await prepare(world, "alter");
    await world.node(odd).integrity.quarantine(REASON);
    const { lastIndex } = world.node(other).raft.core;
    world.kill(other);
    const isCut = (name: string): boolean =>
      world.node(name).raft.core.state.log.baseIndex > lastIndex + 5;
    await world.until(async () => (await kv.put("late", 1)) && isCut(odd) && isCut(leader));

    world.kill(leader);
    await world.restart(other);
    await world.until(() => world.node(odd).raft.role === "leader");
    await world.sleep(3000);

    expect(world.node(other).statePath).toBe("data");
    await world.restart(leader);
    expect(await world.leader()).toBe(leader);
    await world.until(() => world.node(other).statePath !== "data");
    expect(await (await world.app(other)).kv.get("m")).toBe(RIGHT);
  }));

test("a quarantine takes effect on a full disk, and is saved once there is room", async () => {
  let full = "";
  const verdict = { type: "error", code: "DISK_FULL" } as const;
  await withNodes(
    {
      onDiskCall: (host, { path }) =>
        host === full && path.includes("quarantine") ? verdict : undefined,
    },
    async (world) => {
      const { odd } = await prepare(world);
      full = odd;

      await world.node(odd).integrity.quarantine(REASON);

      await expect((await world.app(odd)).kv.get("m")).rejects.toMatchObject(REFUSAL);
      full = "";
      await world.sleep(2500);
      world.crash(odd);
      await world.restart(odd);
      expect(world.node(odd).integrity.isQuarantined).toBe(true);
    },
  );
});

test("a single server cannot be quarantined", () =>
  withNodes({ names: ["n1"] }, async (world) => {
    const { integrity } = world.node(await world.leader());

    await expect(integrity.quarantine(REASON)).rejects.toMatchObject({ code: "BAD_OPTION" });
  }));

test("a quarantined relay leaves the clients' list, and another replica takes its place", () =>
  withReplicas({}, async (world) => {
    const leader = await world.leader();
    for (const name of ["r1", "r2"]) await world.start(name, { location: { region: "far" } });
    await world.untilListed({ r1: leader, r2: "r1" });

    await world.replica("r1").integrity.quarantine(REASON);

    await expect((await world.replicated("r1")).kv.get("m", LOCAL)).rejects.toMatchObject(REFUSAL);
    await world.untilListed({ r2: leader });
    await world.replica("r1").integrity.release();
    await world.untilListed({ r1: "r2", r2: leader });
  }));

test("a quarantined standby node names a peer to its clients, stays so in the promoted cluster, and does not lead it", () =>
  withSites({ a: 1, b: 3 }, async (sites) => {
    await sites.node("b1")!.integrity.quarantine(REASON);
    await sites.write("a");
    await sites.untilFollowing("b", "a");
    await sites.sleep(1000);
    await expect(sites.keys("b1")).rejects.toMatchObject({ details: { leader: "b2:5000" } });

    await expect(sites.promote("b1", true)).rejects.toThrow("send the command to b2 at b2:5000");
    expect(sites.status("a1")!.role).toBe("primary");
    await sites.promote("b2");

    await sites.untilPrimary("b");
    expect(await sites.leader("b")).not.toBe("b1");
    await expect(sites.keys("b1")).rejects.toMatchObject(REFUSAL);
  }));

test("a forced promotion does not fork at commits that only a quarantined node has", () =>
  withSites({ a: 1, b: 3 }, async (sites) => {
    await sites.node("b1")!.integrity.quarantine(REASON);
    for (const host of ["b2", "b3"]) sites.kill(host);
    await sites.write("a");
    await sites.untilFollowing("b", "a");
    const { version } = sites.status("b1")!;
    sites.kill("a1");
    for (const host of ["b2", "b3"]) await sites.restart(host);

    expect((await sites.promote("b2", true)).forkVersion).toBeLessThan(version);
  }));

test("a standby whose only node is quarantined is not promoted, and leaves the primary alone", () =>
  withSites({ a: 1, b: 1 }, async (sites) => {
    await sites.node("b1")!.integrity.quarantine(REASON);

    await expect(sites.promote("b1")).rejects.toThrow("quarantined");
    expect(sites.status("a1")!.role).toBe("primary");
  }));

test.each(["fence", "ballot"])(
  "a forced promotion loses nothing if its node is quarantined before the %s",
  (moment) =>
    withSites({ a: 1, b: 3 }, async (sites) => {
      const [b1, b2, b3] = sites
        .hosts("b")
        .map((host) => (sites.node(host) as FollowerNode).follower);
      await Promise.all([b2!.pause(), b3!.pause()]);
      await sites.write("a");
      const promoting = sites.promote("b1", true).then(() => "promoted", String);
      while (sites.status("a1")!.role === "primary") await sites.sleep(1);
      if (moment === "ballot") {
        await sites.sleep(20);
        await b1!.untilApplied(sites.status("a1")!.version, new CancelSource().signal);
        while (b1!.status().state !== "paused") await sites.sleep(0.05);
      }

      await sites.node("b1")!.integrity.quarantine(REASON);

      expect(await promoting).toContain(
        moment === "fence" ? "send the command to b2" : "no healthy node has",
      );
      for (const each of [b2!, b3!]) await each.resume();
      await sites.promote("b2");
      await sites.untilPrimary("b");
      expect(await sites.keys(await sites.leader("b"))).toContain(sites.written.at(-1));
    }),
);

test("a promotion that a quarantined node blocks names a way out", () =>
  withSites({ a: 1, b: 3 }, async (sites) => {
    await sites.node("b1")!.integrity.quarantine(REASON);
    for (const host of ["b2", "b3"]) sites.kill(host);
    await sites.write("a");
    await sites.untilFollowing("b", "a");
    sites.kill("a1");
    await sites.restart("b2");

    await expect(sites.promote("b2", true)).rejects.toThrow(/stop b2.*kvsctl cluster recover/);

    sites.kill("b2");
    let found: unknown;
    sites.simulation.host("b2").restart(async (environment) => {
      found = await recoverCluster(environment, { path: "data", isDryRun: false });
    });
    await sites.until(() => found !== undefined);
    sites.kill("b2");
    await sites.restart("b2");
    expect(await sites.promote("b2", true)).toMatchObject({ isPlanned: false });
  }));

test.each([true, false])(
  "no cluster is recovered from a quarantined node (dry run: %s)",
  async (isDryRun) => {
    const run = withNodes({}, async (world) => {
      await world.leader();
      await world.node("n1").integrity.quarantine(REASON);
      world.kill("n1");
      await world.recover("n1", isDryRun);
    });

    await expect(run).rejects.toThrow('delete the file "quarantine"');
  },
);

test("a quarantined learner gets a silent voter's vote only after its release", () =>
  withReplicas({ spares: ["n4"] }, async (world) => {
    const { leader, odd } = await prepare(world);
    await world.join("n4", { token: await world.token(), seeds: [leader] });
    const role = (): string => world.node(leader).status().members.at(-1)!.role;
    await world.sleep(2000);
    await world.node("n4").integrity.quarantine(REASON);

    world.kill(odd);
    await world.sleep(20_000);

    expect(role()).toBe("learner");
    await world.node("n4").integrity.release();
    await world.until(() => role() === "voter");
  }));
