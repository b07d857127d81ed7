import { hashesOf } from "@kvs/env/internal";
import { type Principal, scramVerifier } from "@kvs/protocol/internal";
import { expect, test, vi } from "vitest";
import { NodeSource, type SourceLogin } from "../../src/follow/node-source.ts";
import { type Site, encodeJson } from "../../src/verify/verify-messages.ts";
import { RIGHT, prepare } from "../repair/repair-world.ts";
import { rotPage } from "../repair/spoil.ts";
import { withReplicas } from "../replicas/replica-world.ts";
import { type ClusterWorld, withNodes } from "../replication/cluster-world.ts";
import { withSites } from "../standby/sites-world.ts";
import { SMALL, put, summary, verify } from "./verify-world.ts";

const PASSWORD = "correct horse battery";
const REPORT = {
  store: "1-0",
  isQuarantined: false,
  isStalled: true,
  feedsStandby: false,
  advance: 0,
  doneBytes: 0,
};

async function userWith(world: ClusterWorld, role: string): Promise<SourceLogin> {
  const { environment } = world;
  const verifier = await scramVerifier(hashesOf(environment), environment.random, PASSWORD);
  await world
    .node(await world.leader())
    .accounts.change({ action: "createUser", name: role, verifier, grant: [role] }, {});
  return { user: role, password: PASSWORD };
}

test("a stalled node is repaired without an earlier run, and without TLS", async () => {
  await withNodes({}, async (world) => {
    const login = await userWith(world, "admin");
    const { odd, kv } = await prepare(world);
    await rotPage(world.node(odd), world.simulation.host(odd).storage, RIGHT);
    world.kill(odd);
    await world.restart(odd);
    await kv.put("m", "new");
    await world.until(() => world.node(odd).integrity.isStalled);
    expect(world.node(odd).verifier.isDamaged).toBe(true);

    expect(summary(await verify(world, { login, repair: odd }))).toEqual(["ok"]);

    expect(world.node(odd).verifier.isDamaged).toBe(false);
  });
});

test("only a node reports as a member, and only an administrator sees keys", async () => {
  await withNodes(SMALL, async (world) => {
    const login = await userWith(world, "admin");
    const { leader, odd } = await prepare(world, "drop");
    const as = (who: SourceLogin): NodeSource =>
      new NodeSource(world.environment, { address: `${leader}:5000`, login: who });
    const claim = { name: odd, secret: String(world.node(odd).status().clusterId) };
    const [stranger, backup] = [
      as({ node: odd, secret: claim.secret }),
      as(await userWith(world, "backup")),
    ];
    const asMember = {
      type: "verifyReport",
      message: encodeJson({ ...REPORT, name: odd }),
    } as const;
    const asStandby = {
      ...asMember,
      message: encodeJson({ ...REPORT, name: odd, site: { id: 7, names: [odd] } }),
    };

    for (const node of [claim, undefined]) {
      await expect(stranger.ask({ ...asMember, node })).rejects.toThrow("FORBIDDEN");
      await expect(stranger.ask({ ...asStandby, node })).rejects.toThrow("FORBIDDEN");
      await expect(backup.ask({ ...asMember, node })).rejects.toThrow("FORBIDDEN");
    }
    await expect(
      backup.ask({ ...asMember, node: undefined, message: encodeJson({ name: 1 }) }),
    ).rejects.toThrow("malformed");
    await backup.ask({ ...asStandby, node: undefined });

    expect(summary(await verify(world, { login }))).toEqual([
      "failed",
      `${odd} differs quarantined`,
      `standby.${odd} not-compared`,
    ]);
    const shownTo = async (who: SourceLogin): Promise<string> =>
      JSON.stringify(await as(who).ask({ type: "verifyStatus" }));
    expect(await shownTo(login)).toContain(String.raw`\"m\"`);
    expect(await shownTo(await userWith(world, "monitor"))).not.toContain(String.raw`\"m\"`);
    await expect(stranger.ask({ type: "verifyStatus" })).rejects.toThrow("FORBIDDEN");
  });
});

test("the standbys of a primary have at most a hundred nodes together", () =>
  withNodes({}, async (world) => {
    const source = new NodeSource(world.environment, { address: `${await world.leader()}:5000` });
    const introduce = (id: number, length: number): Promise<unknown> => {
      const site = { id, names: Array.from({ length }, (_, at) => `s${at}`) };
      const message = encodeJson({ ...REPORT, name: "s0", site });
      return source.ask({ type: "verifyReport", node: undefined, message });
    };
    await introduce(1, 99);

    await expect(introduce(2, 2)).rejects.toThrow("at most 8 standbys with 100 nodes");
    await introduce(2, 1);
  }));

/** Reports to the leader as a node of a standby. */
async function reportAsStandby(world: ClusterWorld, site: Site, timeline?: string): Promise<void> {
  const message = encodeJson({ ...REPORT, name: site.names[0], site, timeline });
  const { verifier } = world.node(await world.leader());
  await verifier.takeReport({ type: "verifyReport", node: undefined, message }, undefined);
}

test("a primary has at most eight standbys, and one that it knows can change its nodes", () =>
  withNodes({ names: ["n1"] }, async (world) => {
    for (let id = 1; id <= 8; id++) await reportAsStandby(world, { id, names: ["s"] });

    await expect(reportAsStandby(world, { id: 9, names: ["s"] })).rejects.toThrow(
      "at most 8 standbys",
    );
    await reportAsStandby(world, { id: 8, names: ["s", "t"] });
  }));

test("standby nodes get distinct names, and one name stands for its whole standby", () =>
  withNodes({ names: ["n1"] }, async (world) => {
    const sites = [["a", "a", "n1"], ["a", "b"], ["a"], ["standby-5.a"], ["a"]];
    for (const [at, names] of sites.entries()) await reportAsStandby(world, { id: at + 1, names });
    await reportAsStandby(world, { id: 6, names: ["diverged"] }, "another timeline");
    const { verifier } = world.node("n1");
    const namesNow = (): Promise<string> =>
      verifier.repair("?").then(String, (error: Error) => error.message.split(" are ")[1]!);
    expect(await namesNow()).toBe("n1, a, standby.n1, standby.a, b, standby-3.a, standby-5.a, 5/a");

    const results = [await verifier.forgetStandby("n1"), await verifier.forgetStandby("b")];

    expect(results).toEqual([false, true]);
    expect(await namesNow()).toBe("n1, a, standby.n1, standby.a, standby-5.a, 5/a");
  }));

test("a node's certificate proves only its own name, and a user is no node", () =>
  withNodes({}, async (world) => {
    const { verifier } = world.node(await world.leader());
    const outcomeOf = (principal: Partial<Principal>, claimed: string, name = claimed) => {
      const message = encodeJson({ ...REPORT, name });
      const request = {
        type: "verifyReport",
        node: { name: claimed, secret: "" },
        message,
      } as const;
      return verifier.takeReport(request, principal as Principal).then(() => "believed", String);
    };
    const certified = (name: string) => ({ type: "node", method: "certificate", name }) as const;

    const refusals = [
      await outcomeOf(certified("n1"), "n2"),
      await outcomeOf(certified("n1"), "n1", "n2"),
      await outcomeOf(certified("n9"), "n9"),
      await outcomeOf({ type: "node", method: "join", name: "n1" }, "n1"),
      await outcomeOf({ type: "user", method: "certificate", name: "n1" }, "n1"),
    ];

    expect(await outcomeOf(certified("n1"), "n1")).toBe("believed");
    expect(refusals).toEqual(refusals.map(() => expect.stringContaining("has not proven")));
  }));

test("outside a run, only a node that is quarantined reports, once a second", () =>
  withNodes({}, async (world) => {
    const { leader, odd } = await prepare(world);
    await verify(world);
    await world.sleep(2000);
    const taken = vi.spyOn(world.node(leader).verifier, "takeReport");
    await world.node(odd).integrity.quarantine("a test");

    for (let second = 0; second < 10; second++) await Promise.all([put(world), world.sleep(1000)]);

    const names = taken.mock.calls.map(([{ node }]) => node?.name);
    expect(new Set(names)).toEqual(new Set([odd]));
    expect(names.length / 10).toBeCloseTo(1, 0);
  }));

test("a read replica refers verifications to the leader, and shows the run that it has applied", () =>
  withReplicas({ ...SMALL, names: ["n1"] }, async (world) => {
    await put(world);
    await world.start("r1");
    await world.sleep(2000);
    const verifier = world.replica("r1").verifier!;
    const start = { type: "verify", runId: undefined, waitMs: 0 } as const;

    await expect(verifier.verify(start)).rejects.toThrow(/NOT_LEADER.*n1/);
    expect(await verifier.forgetStandby("n1")).toBe(false);
    const { report } = await world.node("n1").verifier.verify(start);
    await world.until(() => verifier.status().running !== undefined);

    expect(verifier.status().running).toMatchObject({
      id: report.id,
      copies: [{ isLeader: true }, { isLeader: false }],
    });
  }));

test("a standby reports through another address when the first node of its primary is down", () =>
  withSites({ a: 3, b: 1 }, async (sites) => {
    await sites.sleep(2000);
    sites.kill("a1");
    await sites.leader("a");
    await sites.untilFollowing("b", "a");

    const report = await verify(sites, { hosts: ["a2", "a3"] });

    expect(summary(report)).toEqual(["incomplete", "a1 not-compared"]);
    expect(report.copies.at(-1)).toMatchObject({ name: "b1", state: "agrees" });
  }));
