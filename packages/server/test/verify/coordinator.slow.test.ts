import { KvsError } from "@kvs/env";
import { expect, onTestFinished, test, vi } from "vitest";
import { fixtureSize } from "../../../../tools/toolchain/seeds.ts";
import { type ReplicatedNode } from "../../src/nodes/replicated-node.ts";
import { Ledger } from "../../src/verify/ledger.ts";
import { RIGHT, fill, prepare } from "../repair/repair-world.ts";
import { rotPage, spoilRow } from "../repair/spoil.ts";
import { fillUp } from "../replication/ballast.ts";
import { type ClusterWorldOptions, withNodes } from "../replication/cluster-world.ts";
import { withSites } from "../standby/sites-world.ts";
import { SMALL, healthOf, put, summary, verify } from "./verify-world.ts";

const START = { type: "verify", runId: undefined, waitMs: 0 } as const;

test("a dead node is not compared, and costs one timeout", async () => {
  await withNodes(SMALL, async (world) => {
    const { odd } = await prepare(world);
    world.kill(odd);

    const report = await verify(world);

    expect(summary(report)).toEqual(["incomplete", `${odd} not-compared`]);
    expect(report.endedMs! - report.startedMs).toBeLessThan(
      2 * SMALL.thresholds["verify.silenceMs"],
    );
  });
});

test.each(["rows", "repair", "pages", "indexes"].slice(0, fixtureSize(2, 4)))(
  "a run outlasts the crash of its leader in the phase %s",
  async (phase) => {
    await withNodes(SMALL, async (world) => {
      const { leader, odd } = await prepare(world, "drop");
      const { verifier } = world.node(leader);
      const { id } = await verifier.repair(odd);
      while (verifier.status().running!.progress.phase !== phase) await world.sleep(0.5);

      world.crash(leader);
      await world.leader();
      await world.restart(leader);

      const report = await verify(world, { runId: id });
      expect([report.id, ...summary(report)]).toEqual([id, "ok"]);
    });
  },
);

test.each([1, 2, 3].slice(0, fixtureSize(1, 3)))(
  "sixteen writers and a restart cause no false alarm (seed %i)",
  async (seed) => {
    await withNodes({ ...SMALL, seed }, async (world) => {
      const { leader, odd, kv } = await prepare(world);
      const { verifier } = world.node(leader);
      const { id } = (await verifier.verify(START)).report;
      const writers = Array.from({ length: 16 }, async (_, writer) => {
        for (let at = 0; verifier.status().running; at++) {
          await kv.put(`b${writer}`, at, writer < 2 ? { ttlMs: 20 } : {});
          if (at > 100) await world.sleep(50);
        }
      });
      while (verifier.status().running!.progress.phase !== "rows") await world.sleep(1);
      await world.sleep(5 * seed);
      world.crash(odd);
      await world.restart(odd);

      await Promise.all(writers);

      expect(summary(await verify(world, { runId: id }))).toEqual(["ok"]);
    });
  },
);

test("a difference that is overwritten before it is named makes the run compare everything again", async () => {
  await withNodes({}, async (world) => {
    const { leader, kv } = await prepare(world, "alter");
    const { verifier, clusterRows } = world.node(leader);
    const rows: string[] = [];
    clusterRows.onChange(() => rows.push(clusterRows.get("verifyRun") as string));
    const { id } = (await verifier.verify(START)).report;
    while (!rows.at(-1)!.includes("doubt")) await world.sleep(0.5);

    await kv.put("m", RIGHT);

    expect(summary(await verify(world, { runId: id }))).toEqual(["ok"]);
    expect(rows.join()).toContain('"repeatCount":1');
  });
});

test("a recovered cluster does not take over the repair of its ancestor", async () => {
  await withNodes({}, async (world) => {
    const { leader, odd } = await prepare(world);
    await world.node(leader).verifier.repair(odd);
    for (const name of ["n1", "n2", "n3"]) world.crash(name);

    await world.recover(leader, false);
    await world.restart(leader);

    expect(world.node(leader).clusterRows.get("verifyRun")).toContain("repair");
    expect(world.node(leader).verifier.status()).toEqual({});
    expect(summary(await verify(world, { hosts: [leader] }))).toEqual(["ok"]);
  });
});

test("a single server commits nothing, keeps its verdict, and verifies on a full disk", async () => {
  const hosts = ["n1"];
  await withNodes({ names: hosts, knobs: { storage: { totalBytes: 24 << 20 } } }, async (world) => {
    await fill((await world.app(await world.leader())).kv);
    await world.sleep(1000);
    const { publishedTs, format } = world.node("n1").store;
    expect(summary(await verify(world, { hosts }))).toEqual(["ok"]);
    expect(world.node("n1").store).toMatchObject({ publishedTs, format });
    world.crash("n1");
    await world.restart("n1");
    expect(await healthOf(world, "n1")).toMatchObject({
      checks: { verify: "ok" },
      verify: { verdict: "ok" },
    });

    await rotPage(world.node("n1"), world.simulation.host("n1").storage, RIGHT);
    fillUp(world, "n1");

    expect(summary(await verify(world, { hosts }))).toEqual(["failed", "n1 damaged"]);
    await expect(verify(world, { hosts, repair: "n1" })).rejects.toThrow("restore a backup");
  });
});

test("a scheduled run is throttled until a caller joins it", async () => {
  const options = {
    ...SMALL,
    verify: { intervalMs: 3000, bytesPerSecond: 2000 },
  };
  await withNodes(options, async (world) => {
    const { odd } = await prepare(world);
    await world.sleep(12_000);
    const { running } = world.node(odd).verifier.status();
    expect(running).toMatchObject({ isScheduled: true, progress: { phase: "pages" } });
    const joinedMs = world.environment.clock.monotonicMs();

    expect(await verify(world)).toMatchObject({ id: running!.id, verdict: "ok" });

    expect(world.environment.clock.monotonicMs() - joinedMs).toBeLessThan(4000);
  });
});

test("the schedule counts across a restart", async () => {
  await withNodes({ names: ["n1"], verify: { intervalMs: 100_000 } }, async (world) => {
    await put(world);
    const first = await verify(world, { hosts: ["n1"] });
    await world.sleep(30_000);
    world.crash("n1");
    await world.restart("n1");

    await world.sleep(65_000);
    expect(world.node("n1").verifier.status().last!.id).toBe(first.id);
    await world.sleep(10_000);
    expect(world.node("n1").verifier.status().last).toMatchObject({
      isScheduled: true,
      verdict: "ok",
    });
  });
});

test("a standby that is down is not compared until it is forgotten", async () => {
  await withSites({ a: 1, b: 1 }, async (sites) => {
    const hosts = ["a1"];
    await sites.sleep(2000);
    await expect(verify(sites, { hosts: ["b1"] })).rejects.toThrow("to its primary");
    expect(summary(await verify(sites, { hosts }))).toEqual(["ok"]);
    await sites.untilFollowing("b", "a");
    expect(sites.server("b1").metrics()).toContain('kvs_verify_verdict{verdict="ok"} 1');
    sites.kill("b1");

    const report = await verify(sites, { hosts });
    expect(summary(report)).toEqual(["incomplete", "b1 not-compared"]);
    expect(report.advice[0]).toContain("kvsctl cluster remove b1");
    await sites.node("a1")!.leaveCluster("b1");
    expect(summary(await verify(sites, { hosts }))).toEqual([
      "incomplete",
      "(standby) not-compared",
    ]);
    sites.dropFlag("a1");
    await sites.stop("a1");
    await sites.restart("a1");
    expect(summary(await verify(sites, { hosts }))).toEqual(["ok"]);
  });
});

test("a run right after a switch waits for the new standby to introduce itself", () =>
  withSites({ a: 1, b: 1 }, async (sites) => {
    await sites.promote("b1");

    const report = await verify(sites, { hosts: ["b1"] });

    expect(summary(report)).toEqual(["ok"]);
    expect(report.copies.map(({ name }) => name)).toEqual(["b1", "a1"]);
  }));

test("a run stops waiting for a standby that is forgotten", () =>
  withSites({ a: 1, b: 1 }, async (sites) => {
    await sites.sleep(2000);
    sites.kill("b1");
    const running = verify(sites, { hosts: ["a1"] });
    await sites.sleep(1000);

    await sites.node("a1")!.leaveCluster("b1");

    const { startedMs, endedMs } = await running;
    expect(endedMs! - startedMs).toBeLessThan(5000);
  }));

test("after a switch is called off, the standby introduces itself again, and a stalled member is repaired", () =>
  withSites({ a: 3, b: 1 }, async (sites) => {
    const [hosts, leader] = [sites.hosts("a"), await sites.leader("a")];
    const odd = hosts.find((host) => host !== leader)!;
    const { kv } = await sites.app(leader);
    await fill(kv);
    await sites.sleep(2000);
    await rotPage(sites.node(odd)!, sites.simulation.host(odd).storage, RIGHT);
    sites.kill(odd);
    await sites.restart(odd);
    await kv.put("m", "new");
    await sites.until(() => sites.node(odd)!.integrity.isStalled);
    const { history, disks } = sites.status("b1")!;
    await sites.site(leader).fence({ timeline: history.at(-1)!.id, disks: disks! });

    await sites.site(leader).promote({ isForced: false, isBack: true });
    await sites.sleep(4000);

    expect
      .soft((sites.node(leader) as ReplicatedNode).clusterRows.get("verifySites"))
      .toContain('"timelineCount":2');
    expect(summary(await verify(sites, { hosts, repair: odd }))).toEqual(["ok"]);
  }));

test("a failure of the disk counts as damage only if it comes again", () =>
  withNodes({}, async (world) => {
    const { odd } = await prepare(world);
    const error = new KvsError("DISK_IO", "the read has failed", { outcome: "none" });
    const scrub = vi.spyOn(world.node(odd).store, "scrub");

    scrub.mockRejectedValueOnce(error);
    expect(summary(await verify(world))).toEqual(["ok"]);
    scrub.mockRejectedValue(error);
    expect(summary(await verify(world))).toEqual(["failed", `${odd} damaged`]);
  }));

test("a run waits for a member that receives a slow snapshot", () =>
  withNodes(
    { thresholds: { "verify.silenceMs": 4000 }, raft: { snapshotEntries: 50, keptEntries: 20 } },
    async (world) => {
      const { leader, odd, kv } = await prepare(world);
      // At either size, the snapshot takes seven seconds.
      const megabytes = fixtureSize(3, 10);
      await kv.put("large", world.environment.random.fill(new Uint8Array(megabytes << 20)));
      await world.sleep(500);
      const { lastIndex } = world.node(odd).raft.core;
      world.kill(odd);
      const { log } = world.node(leader).raft.core.state;
      await world.until(async () => (await kv.put("a", 1)) && log.baseIndex > lastIndex + 5);
      world.simulation.network.override(leader, odd, {
        bandwidthBytesPerSecond: megabytes * 150_000,
      });
      await world.restart(odd);

      expect(summary(await verify(world))).toEqual(["ok"]);
      expect(world.node(odd).statePath).not.toBe("data");
    },
  ));

test("a switch of sites during a run ends that run, and the new primary verifies", () =>
  withSites({ a: 1, b: 1 }, async (sites) => {
    const { id } = (await sites.node("a1")!.verifier!.verify(START)).report;

    await sites.promote("b1");

    await expect(verify(sites, { hosts: ["a1"], runId: id })).rejects.toThrow(/standby|fenced/);
    expect(summary(await verify(sites, { hosts: ["b1"], runId: id }))).toEqual(["ok"]);
  }));

test("a repair takes over the running verification, and only one node is repaired at a time", () =>
  withNodes(SMALL, async (world) => {
    const { leader, odd, other } = await prepare(world);
    const { verifier } = world.node(leader);
    const { id } = (await verifier.verify(START)).report;

    const ids = [(await verifier.repair(odd)).id, (await verifier.repair(odd)).id];

    await expect(verifier.repair(other)).rejects.toThrow("CLUSTER_CHANGING");
    await expect(verifier.repair("n9")).rejects.toThrow("the nodes with data are n1, n2, n3");
    const { copies, isScheduled } = await verify(world, { runId: id });
    expect([ids, isScheduled]).toEqual([[id, id], false]);
    expect(copies.filter(({ oldFilesPath }) => oldFilesPath).map(({ name }) => name)).toEqual([
      odd,
    ]);
  }));

test("a caller gets the verdict of its run even after the next run has ended", () =>
  withNodes({}, async (world) => {
    const { verifier } = world.node(await world.leader());
    const [first, second] = [await verify(world), await verify(world)];

    const answers = [
      await verifier.verify({ ...START, runId: first.id }),
      await verifier.verify({ ...START, runId: second.id }),
      await verifier.verify({ ...START, runId: "unknown" }),
    ];

    expect(answers).toMatchObject([
      { report: first, isPoll: true },
      { report: second, isPoll: true },
      { report: { isScheduled: false }, isPoll: false },
    ]);
  }));

test("a quarantined node that is down is still reported as quarantined, and as a wrong leader", () =>
  withNodes(SMALL, async (world) => {
    const { leader, kv } = await prepare(world);
    await spoilRow(world.node(leader), "alter", RIGHT, () => kv.put("a", 1));
    await verify(world);
    world.kill(leader);

    const report = await verify(world);

    expect(summary(report)).toEqual(["incomplete", `${leader} not-compared quarantined`]);
    expect(report.advice.at(-1)).toContain(`${leader} was the leader while its data was wrong`);
  }));

test("the leader logs the start of a run, its actions and its verdict", async () => {
  const lines: string[] = [];
  const onTrace: ClusterWorldOptions["onTrace"] = ({ level, component, message, fields }) => {
    if (component === "server.verify")
      lines.push([level, message, fields["verdict"], fields["nodes"]].filter(Boolean).join(": "));
  };
  await withNodes({ onTrace }, async (world) => {
    const { odd } = await prepare(world, "alter");

    await verify(world, { repair: odd });
    await spoilRow(world.node(odd), "alter", RIGHT, () => put(world));
    await verify(world);

    expect(lines).toEqual([
      "info: a verification has started",
      `warn: a node quarantine was requested: ${odd}`,
      `warn: a node repair was requested: ${odd}`,
      `info: a node release was requested: ${odd}`,
      "info: a verification has ended: ok",
      "info: a verification has started",
      `warn: a node quarantine was requested: ${odd}`,
      `error: a verification has ended: failed: ${odd}: differs`,
    ]);
  });
});

test("a repair that the node cannot carry out is reported with its cause", () =>
  withNodes({ knobs: { storage: { totalBytes: 24 << 20 } } }, async (world) => {
    const { odd } = await prepare(world, "alter");
    await verify(world);
    fillUp(world, odd);

    const report = await verify(world, { repair: odd });

    expect(summary(report)).toEqual(["failed", `${odd} differs quarantined`]);
    expect(report.advice[0]).toMatch(/was not repaired: .*free/);
  }));

test("a node stops reporting damage once its pages have been read again without any", () =>
  withNodes({}, async (world) => {
    const { odd } = await prepare(world);
    const [node, { storage }] = [world.node(odd), world.simulation.host(odd)];
    await rotPage(node, storage, RIGHT);
    await verify(world);
    expect(node.verifier.isDamaged).toBe(true);

    await rotPage(node, storage, `u${RIGHT.slice(1)}`); // flips the bit back

    expect(summary(await verify(world))).toEqual(["ok"]);
    expect(node.verifier.isDamaged).toBe(false);
  }));

test("a node gives up a throttled step, with its snapshot, once no leader has asked for a minute", () =>
  withNodes({ verify: { intervalMs: 3000, bytesPerSecond: 1 } }, async (world) => {
    const { leader, odd, other } = await prepare(world);
    const app = await world.app(leader);
    // The check of each collection is followed by a rest of two seconds.
    for (let at = 0; at < 40; at++) await app.collection(`c${at}`).createIndex("n");
    const { verifier, store } = world.node(odd);
    while (verifier.status().running?.progress.phase !== "indexes") await world.sleep(500);
    for (const name of [leader, other]) world.kill(name);

    await world.sleep(55_000);
    expect(store.stats().openSnapshots).toBeGreaterThan(0);
    await world.sleep(10_000);

    expect(store.stats().openSnapshots).toBe(0);
  }));

test("closing stops a throttled step without waiting for its rest", () =>
  withNodes({ verify: { intervalMs: 3000, bytesPerSecond: 1 } }, async (world) => {
    const { verifier } = world.node((await prepare(world)).odd);
    await world.until(() => verifier.status().running !== undefined);
    await world.sleep(200);

    const first = await Promise.race([verifier.close(), world.sleep(500).then(() => "timer")]);

    expect(first).toBeUndefined();
  }));

test("a run that cannot commit tells its callers, tries again each second, and then finishes", () =>
  withNodes(SMALL, async (world) => {
    const { verifier } = world.node((await prepare(world)).leader);
    const { id: runId } = (await verifier.verify(START)).report;
    const full = new KvsError("WAL_DISK_FULL", "the disk is full", { outcome: "none" });
    const commit = vi.spyOn(Ledger.prototype, "commit").mockRejectedValue(full);
    onTestFinished(() => commit.mockRestore());

    await expect(verifier.verify({ ...START, runId, waitMs: 1000 })).rejects.toBe(full);
    commit.mockClear();
    await world.sleep(10_000);

    expect(commit.mock.calls.length).toBeOneOf([7, 8, 9, 10]);
    commit.mockRestore();
    expect(summary(await verify(world, { runId }))).toEqual(["ok"]);
  }));
