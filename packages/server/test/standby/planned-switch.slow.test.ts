import { encodeUtf8 } from "@kvs/codec/internal";
import { subsetsOf } from "@kvs/sim/internal";
import { describe, expect, test, vi } from "vitest";
import { fixtureSize, repeats } from "../../../../tools/toolchain/seeds.ts";
import { NodeSource, ReplicatedNode } from "../../src/index.ts";
import { amongNodes } from "../../src/tls/node-network.ts";
import { type Sites, tlsOf, withSites } from "./sites-world.ts";

const NOT_LEADER = { code: "NOT_LEADER", outcome: "none" };
const REFUSED = { code: "PROMOTION_REFUSED" };

/** Fences site a for site b, as a promotion does that then breaks off. */
async function fenceOnly(sites: Sites): Promise<void> {
  const { history, disks } = sites.status("b1")!;
  const leader = await sites.leader("a");
  await sites.site(leader).fence({ timeline: history.at(-1)!.id, disks: disks! });
}

describe.each(
  [
    { a: 3, b: 3 },
    { a: 1, b: 1 },
  ].slice(0, fixtureSize(1, 2)),
)("sites of $a and $b nodes", (sizes) => {
  test("a switch under load loses nothing, takes no copy, and can be made again the other way", async () => {
    await withSites(sizes, async (sites) => {
      const paths = (): unknown[] =>
        [...sites.hosts("a"), ...sites.hosts("b")].map((host) => sites.node(host)!.statePath);
      const before = paths();
      for (const [to, from] of [
        ["b", "a"],
        ["a", "b"],
      ] as const) {
        const app = await sites.app(await sites.leader(from));
        const writing = sites.writeUntilRefused(from, app);

        const result = await sites.promote(sites.hosts(to).at(-1)!);

        expect(result.isPlanned).toBe(true);
        expect(await writing).toMatchObject(NOT_LEADER);
        await sites.expectPrimary(to, from);
        expect(await sites.promote(`${to}1`)).toEqual(result);
      }
      expect(paths()).toEqual(before);
    });
  });

  test("a fence outlasts its leader, stops expiry and linearizable reads, and can be lifted", async () => {
    await withSites(sizes, async (sites) => {
      await (await sites.app(await sites.leader("a"))).kv.put("short", 1, { ttlMs: 3000 });
      await fenceOnly(sites);
      const first = await sites.raftLeader("a");
      const { version } = sites.status(first)!;
      sites.crash(first);
      await sites.restart(first);
      await sites.sleep(10_000);
      const leader = await sites.raftLeader("a");
      const app = await sites.app(leader);

      await expect(app.kv.put("late", 1)).rejects.toMatchObject(NOT_LEADER);
      for (const host of sites.hosts("a")) {
        await expect((await sites.app(host)).kv.get("late")).rejects.toMatchObject(NOT_LEADER);
        expect(await sites.keys(host)).toEqual(sites.written);
        expect(sites.status(host)).toMatchObject({ role: "fenced", state: "waiting", version });
        expect(sites.node(host)!.status().isStandby).toBe(true);
      }

      expect(await sites.promote(leader)).toMatchObject({ isPlanned: true, forkVersion: version });
      await sites.expectPrimary("a", "b");
      await sites.promote("b1");
      await sites.expectPrimary("b", "a");
    });
  });
});

test("a standby's default read sees every acknowledged write", async () => {
  await withSites({ a: 1, b: 1 }, async (sites) => {
    const primary = await sites.app("a1");
    const standby = await sites.app("b1");

    for (let n = 1; n <= 5; n++) {
      await primary.kv.put("n", n);
      expect(await standby.kv.get("n")).toBe(n);
    }
  });
});

test("a standby that is cut off serves only local reads, and refuses writes", async () => {
  await withSites({ a: 1, b: 1 }, async (sites) => {
    sites.cut();
    const app = await sites.app("b1");

    expect(await app.kv.get(sites.written[0]!, { consistency: "local" })).toBe(1);
    await expect(app.kv.get(sites.written[0]!)).rejects.toMatchObject(NOT_LEADER);
    await expect(sites.node("b1")!.accounts.catchUp()).resolves.toBeUndefined(); // as a login does
    await expect(app.kv.put("own", 1)).rejects.toMatchObject(NOT_LEADER);
    expect(sites.node("b1")!.status()).toMatchObject({ isStandby: true, timelineStart: 0 });
    await sites.until(() => sites.status("b1")!.state === "connecting");
    const { standby, checks } = await sites.server("b1").health();
    expect([checks.standby, standby?.role, typeof standby?.cause]).toEqual([
      "warn",
      "standby",
      "string",
    ]);
    expect(sites.server("b1").metrics()).toMatch(
      /^kvs_standby_role 2$[^]*^kvs_standby_failing 1$/m,
    );
  });
});

test("without the primary, a promotion says what would be lost and changes nothing", async () => {
  await withSites({ a: 1, b: 1 }, async (sites) => {
    const link = sites.cut();

    const refusal = sites.promote("b1");

    await expect(refusal).rejects.toMatchObject(REFUSED);
    await expect(refusal).rejects.toThrow(/newest commit is version \d+, [\d.]+ s old\. --force/);
    link.heal();
    await sites.expectPrimary("a", "b");
  });
});

test("a standby without a majority does not fence the primary", async () => {
  await withSites({ a: 1, b: 3 }, async (sites) => {
    for (const host of ["b1", "b3"]) sites.kill(host);

    await expect(sites.promote("b2", true)).rejects.toThrow(/start b1 or b3/);

    await sites.expectPrimary("a", "b");
  });
});

test("a standby that has the fence is promoted although the primary is gone, which then stays fenced", async () => {
  await withSites({ a: 1, b: 1 }, async (sites) => {
    await fenceOnly(sites);
    await sites.until(() => sites.status("b1")!.version === sites.status("a1")!.version);
    const link = sites.cut();

    expect(await sites.promote("b1")).toMatchObject({ isPlanned: true });

    await expect(sites.promote("a1")).rejects.toMatchObject(REFUSED);
    link.heal();
    await sites.expectPrimary("b", "a");
  });
});

test("a fence that was called off promotes no standby, even one that has not seen it lifted", async () => {
  await withSites({ a: 1, b: 3 }, async (sites) => {
    await fenceOnly(sites);
    const { version } = sites.status("a1")!;
    await sites.until(() =>
      sites.hosts("b").every((host) => sites.status(host)!.version === version),
    );
    await sites.site("b1").cancelPromotion(version, sites.status("b1")!.disks!);
    sites.cut();
    sites.crash("b2");
    await sites.restart("b2");

    await expect(sites.promote("b2")).rejects.toThrow(/canceled this switchover/);
  });
});

test("a deposed leader does not confirm a fence that its successor has lifted", async () => {
  await withSites({ a: 3, b: 1 }, async (sites) => {
    const { network } = sites.simulation;
    const { history, disks } = sites.status("b1")!;
    const old = await sites.leader("a");
    const others = sites.hosts("a").filter((host) => host !== old);
    const { core } = (sites.node(old) as ReplicatedNode).raft;
    const { log } = core.state;
    // The leader appends a barrier, and then the fence. The others get the fence, but their answers are lost.
    const fenceIndex = log.lastIndex + 2;
    const fencing = sites.site(old).fence({ timeline: history.at(-1)!.id, disks: disks! });
    const answer = fencing.catch((error: unknown) => error);
    while (log.lastIndex < fenceIndex) await sites.sleep(0);
    const cuts = others.map((host) => network.cut(host, old));
    await sites.sleep(20);
    sites.simulation.host(old).pause(60_000);
    const leads = (host: string): boolean => sites.node(host)!.accounts.isLeading;
    await sites.until(() => others.some(leads));
    const successor = others.find(leads)!;
    await sites.promote(successor);
    // The old leader is slow to apply, so it gets the fence and the commit that lifts it in one run.
    const liftedIndex = (sites.node(successor) as ReplicatedNode).raft.appliedIndex;
    const ready = core.ready.bind(core);
    vi.spyOn(core, "ready").mockImplementation((holdsApply) =>
      ready(holdsApply === true || log.persistedIndex < liftedIndex),
    );

    for (const host of others) network.resetConnections(host, old);
    for (const cut of cuts) cut.heal();
    sites.simulation.host(old).wake();

    expect(await answer).toMatchObject(REFUSED);
    await sites.expectPrimary("a", "b");
  });
});

test("a fence is for one standby", async () => {
  await withSites({ a: 1, b: 1 }, async (sites) => {
    const timeline = sites.status("a1")!.history.at(-1)!.id;
    await expect(sites.site("a1").fence({ timeline: "other", disks: [] })).rejects.toMatchObject(
      REFUSED,
    );
    await sites.site("a1").fence({ timeline, disks: ["of a third site"] });

    await expect(sites.promote("b1")).rejects.toThrow(/already fenced for a different standby/);
    await expect(sites.promote("a1")).rejects.toThrow(/was fenced for a different standby/);
    sites.cut();
    await expect(sites.promote("b1")).rejects.toMatchObject(REFUSED);
  });
});

const STANDBY = ["b1", "b2", "b3"];

/** A fence names the disks of the nodes that were up when it was asked for. Others may be up when the switch goes on. */
test.each(["finished without the primary", "called off"])(
  "a switch is %s if its fence names any node that is up",
  (end) =>
    withSites({ a: 1, b: 3 }, async (sites) => {
      const disksOf = (hosts: readonly string[]): string[] =>
        hosts.map((host) => sites.status(host)!.disks![0]!);
      const fenceFor = (hosts: readonly string[]): Promise<unknown> =>
        sites
          .site("a1")
          .fence({ timeline: sites.status("a1")!.history.at(-1)!.id, disks: disksOf(hosts) });
      const isRefused = (command: Promise<unknown>): Promise<boolean> =>
        command.then(
          () => false,
          (error: unknown) => (expect(error).toMatchObject(REFUSED), true),
        );

      for (const down of STANDBY.toReversed().slice(0, repeats(1))) {
        const up = STANDBY.filter((host) => host !== down);
        // The two nodes that stay up have the same part, so the fence need not name the second without the first.
        const fences = subsetsOf(STANDBY).filter(
          (named) => named.includes(up[0]!) || !named.includes(up[1]!),
        );
        // Outside the deep run, the fence names the node that goes down: alone, and with a node that stays up.
        const usual = fences.filter((named) => named.includes(down) && named.length <= 2);
        for (const named of repeats(1) > 1 ? fences : usual) {
          await fenceFor(named);
          for (const asking of subsetsOf(STANDBY)) {
            const isKnown = asking.some((host) => named.includes(host));
            expect(await isRefused(fenceFor(asking)), `${named.join()} for ${asking.join()}`).toBe(
              !isKnown,
            );
          }
          await sites.until(() =>
            STANDBY.every((host) => sites.status(host)!.version === sites.status("a1")!.version),
          );
          sites.crash(down);
          const link = end === "called off" ? undefined : sites.cut();
          const command = () => sites.promote(end === "called off" ? "a1" : up[1]!);

          const wasRefused = await isRefused(command());

          expect(wasRefused, `${named.join()} without ${down}`).toBe(named.join() === down);
          await sites.restart(down);
          if (wasRefused) await sites.until(async () => !(await isRefused(command())));
          link?.heal();
          if (link !== undefined)
            await sites.expectPrimary("b", "a").then(() => sites.promote("a1"));
          await sites.expectPrimary("a", "b");
        }
      }
    }),
);

test.each([1, 3])(
  "commands on all nodes of both sites at once leave one primary, seed %i",
  async (seed) => {
    await withSites({ seed, a: 1, b: 3 }, async (sites) => {
      await fenceOnly(sites);
      const back = sites.sleep(seed * 130 - 130).then(() => sites.promote("a1"));

      const outcomes = await Promise.allSettled([
        back,
        ...sites.hosts("b").map((host) => sites.promote(host)),
      ]);

      const results = outcomes.flatMap((each) => (each.status === "fulfilled" ? [each.value] : []));
      expect(results).not.toEqual([]);
      const timelines = new Map(
        results.map(({ forkVersion, timeline }) => [timeline, forkVersion]),
      );
      expect(new Set(timelines.values()).size).toBe(timelines.size);
      const [to, from] = sites.status("a1")?.role === "primary" ? ["a", "b"] : ["b", "a"];
      await sites.expectPrimary(to, from);
    });
  },
);

test("nodes of both sites that were down during the switch take their new roles when they are back", async () => {
  await withSites({ a: 3, b: 3 }, async (sites) => {
    for (const host of ["a3", "b1"]) sites.crash(host);
    await sites.write("a", 5);
    await sites.promote("b2");
    await sites.expectPrimary("b", "a");
    sites.crash("b2");

    for (const host of ["a3", "b1"]) await sites.restart(host);

    await sites.expectPrimary("b", "a");
    const { members } = sites.node("b1")!.status();
    expect(members.map(({ name, role }) => `${name} ${role}`)).toEqual([
      "b1 voter",
      "b2 voter",
      "b3 voter",
    ]);
  });
});

test("nodes that were down during two switches catch up with both", async () => {
  await withSites({ a: 3, b: 3 }, async (sites) => {
    for (const host of ["a3", "b3"]) sites.crash(host);
    await sites.promote("b1");
    await sites.expectPrimary("b", "a");
    await sites.promote("a1");
    await sites.expectPrimary("a", "b");

    for (const host of ["a3", "b3"]) await sites.restart(host);

    await sites.expectPrimary("a", "b");
  });
});

test("a node that lost its disk after the promotion does not come back as the member that it was", async () => {
  await withSites({ a: 1, b: 3 }, async (sites) => {
    await sites.promote("b1");
    await sites.expectPrimary("b", "a");
    sites.loseDisk("b3");

    await sites.restart("b3");

    await sites.until(() => sites.status("b3")?.state === "conflict");
    expect(sites.status("b3")!.cause).toMatch(/kvsctl cluster add/);
    expect(sites.node("b3")).not.toBeInstanceOf(ReplicatedNode);
  });
});

test("one node of a standby pulls over the remote link, and the next one takes over, whichever nodes lose power", async () => {
  await withSites({ a: 1, b: 3 }, async (sites) => {
    const { network } = sites.simulation;
    const pullers = async (): Promise<string[]> => {
      await sites.sleep(7000);
      const before = sites.hosts("b").map((host) => network.bytesSent("a1", host));
      const noise = sites.simulation.random.fill(new Uint8Array(100_000));
      await (await sites.app("a1")).kv.put("large", noise);
      await sites.untilFollowing("b", "a");
      return sites
        .hosts("b")
        .filter(
          (host, at) => sites.node(host) && network.bytesSent("a1", host) - before[at]! > 50_000,
        );
    };

    expect(await pullers()).toEqual(["b1"]);
    for (const victims of subsetsOf(STANDBY).slice(fixtureSize(-4, 0))) {
      await sites.write("a"); // the commit is on its way to the standby
      for (const host of victims) sites.crash(host);
      expect(await pullers()).toEqual(
        STANDBY.filter((host) => !victims.includes(host)).slice(0, 1),
      );
      for (const host of victims) await sites.restart(host);
    }
    expect(await pullers()).toEqual(["b1"]);
    await (await sites.app("a1")).kv.delete("large");
    await sites.expectPrimary("a", "b");
  });
});

test("prepared transactions and expiry go on at the new primary", async () => {
  await withSites({ a: 1, b: 1 }, async (sites) => {
    const old = await sites.app("a1");
    await old.kv.put("short", 1, { ttlMs: 5000 });
    const transaction = await old.begin();
    await transaction.put("prepared", 1);
    await transaction.prepare("g1");

    await sites.promote("b1");

    const app = await sites.app(await sites.leader("b"));
    expect(await app.inDoubt()).toMatchObject([{ globalId: "g1" }]);
    await app.commitPrepared("g1");
    expect(await app.kv.get("prepared")).toBe(1);
    await sites.sleep(1000);
    // The new standby introduces itself by a commit, which must not be taken for that of the expiry.
    const { clusterRows } = sites.node("b1") as ReplicatedNode;
    await sites.until(
      () => (clusterRows.get("verifySites") as string | undefined)?.includes('"a1"') === true,
    );
    const { version } = sites.status("b1")!;
    await sites.until(() => sites.status("b1")!.version > version);
    expect(await app.kv.get("short")).toBeUndefined();
  });
});

test("an index that was being built is finished by the new primary", async () => {
  await withSites({ a: 1, b: 1 }, async (sites) => {
    const old = (await sites.app("a1")).collection("people");
    await old.insertMany(Array.from({ length: 3000 }, (_, age) => ({ _id: age, age })));
    const stateOf = async (host: string): Promise<string | undefined> => {
      const indexes = await (
        await sites.app(host)
      )
        .collection("people")
        .indexes({ consistency: "local" });
      return indexes.find(({ name }) => name === "age_1")?.state;
    };
    void old.createIndex({ age: 1 }).catch(() => undefined);
    while ((await stateOf("a1")) === undefined) await sites.sleep(0);
    await fenceOnly(sites);
    await sites.until(() => sites.status("b1")!.version === sites.status("a1")!.version);
    expect(await stateOf("b1")).toBe("building");

    await sites.promote("b1");

    await sites.leader("b");
    await sites.until(async () => (await stateOf("b1")) === "ready");
    expect(await (await sites.app("b1")).collection("people").count({ age: { $gte: 1000 } })).toBe(
      2000,
    );
  });
});

test.each([false, true])("sites with accounts switch and follow; with TLS: %s", async (hasTls) => {
  await withSites({ a: 1, b: 2, hasAccounts: true, hasTls }, async (sites) => {
    await sites.promote("b2");

    await sites.expectPrimary("b", "a");
  });
});

test("a node believes news of its site only from the certificate of the member that it names", async () => {
  await withSites({ a: 1, b: 2, hasTls: true }, async (sites) => {
    const { environment } = sites;
    const role = { clusterId: 1, nodeId: 2, members: [], site: { epoch: 0, departures: [] } };
    const statusAs = async (name: string, from: unknown): Promise<number> => {
      const body = encodeUtf8(JSON.stringify({ from, request: { type: "state" } }));
      const { network } = amongNodes(environment, tlsOf(environment, name));
      return (await network.request("http://b1:5000/cluster/site", { method: "POST", body }))
        .status;
    };

    expect(await statusAs("b2", { name: "b2", role })).toBe(200);
    expect(await statusAs("a1", { name: "b2", role })).toBe(403);
    expect(await statusAs("a1", { name: "a1", role })).toBe(403);
    expect(await statusAs("b2", { name: "b2" })).toBe(400);
  });
});

test("without TLS, what a standby tells of itself does not let a stranger follow it", async () => {
  await withSites({ a: 1, b: 2, hasAccounts: true }, async (sites) => {
    const { environment } = sites;
    const role = { clusterId: 1, nodeId: 2, members: [], site: { epoch: 0, departures: [] } };
    const message = { from: { name: "b2", role }, request: { type: "state" }, secret: "mine" };
    const post = { method: "POST", body: encodeUtf8(JSON.stringify(message)) };
    const { body } = await environment.network.request("http://b1:5000/cluster/site", post);
    const told = new TextDecoder().decode(body).match(/[\w-]+/g)!;

    for (const secret of ["mine", String(sites.node("b1")!.status().clusterId), ...told]) {
      const login = { node: "b2", secret };
      const source = new NodeSource(environment, { address: "b1:5000", login });
      await expect(source.head()).rejects.toMatchObject({ code: "FORBIDDEN" });
      await source.close();
    }
  });
});
