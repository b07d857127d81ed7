import { type VerifyReport } from "@kvs/protocol";
import { type SimStorage } from "@kvs/sim";
import { expect, test } from "vitest";
import { repeats } from "../../../../tools/toolchain/seeds.ts";
import { type ReplicatedNode } from "../../src/nodes/replicated-node.ts";
import { amongNodes } from "../../src/tls/node-network.ts";
import { RIGHT, fill, prepare } from "../repair/repair-world.ts";
import { rotPage, spoilRow } from "../repair/spoil.ts";
import { withReplicas } from "../replicas/replica-world.ts";
import { withNodes } from "../replication/cluster-world.ts";
import { tlsOf, withSites } from "../standby/sites-world.ts";
import { SMALL, healthOf, put, summary, verify } from "./verify-world.ts";

const DIFFERENCES = {
  drop: { kind: "missing", key: '"m"' },
  add: { kind: "extra", key: '"n"' },
  alter: { kind: "altered", key: '"m"' },
};
const FAULTS = ["drop", "add", "alter", "rot"] as const;
type Fault = (typeof FAULTS)[number];

/** The faults that each kind of node gets in every run. The deep run gives all faults to each. */
const USUAL_FAULTS: Readonly<Record<string, readonly Fault[]>> = {
  leader: ["alter", "rot"],
  follower: ["drop", "add"],
  learner: ["add"],
  "read-replica": ["drop", "rot"],
  standby: ["rot"],
  "standby with TLS": ["drop"],
};

function faultsOf(role: string): readonly Fault[] {
  return repeats(1) > 1 ? FAULTS : USUAL_FAULTS[role]!;
}

interface Victim {
  readonly node: Pick<ReplicatedNode, "name" | "store" | "statePath" | "integrity">;
  readonly kind: string;
  readonly storage: SimStorage;
  readonly commit: () => Promise<void>;
  readonly run: (options?: { repair: string }) => Promise<VerifyReport>;
}

async function expectFoundAndRepaired(
  fault: Fault,
  { node, kind, storage, commit, run }: Victim,
): Promise<VerifyReport> {
  const { name } = node;
  const pages = fault === "rot" ? await rotPage(node, storage, RIGHT) : [];
  if (fault !== "rot") await spoilRow(node, fault, RIGHT, commit);

  const found = await run();
  expect(summary(found)).toEqual([
    "failed",
    `${name} ${fault === "rot" ? "damaged" : "differs quarantined"}`,
  ]);
  expect(found.copies.find((copy) => copy.name === name)).toMatchObject({
    kind,
    damagedPages: pages,
    ...(fault !== "rot" && { difference: { database: "app", ...DIFFERENCES[fault] } }),
  });
  expect(node.integrity.isQuarantined).toBe(fault !== "rot");
  expect(JSON.stringify(found)).not.toContain(RIGHT.slice(1));

  const repaired = await run({ repair: name });
  expect(summary(repaired)).toEqual(["ok"]);
  expect(repaired.advice).toEqual(
    found.advice.filter((each) => each.includes("was the leader while")),
  );
  expect(repaired.copies.find((copy) => copy.name === name)!.oldFilesPath).toContain("evidence-");
  expect(node.integrity.isQuarantined).toBe(false);
  return found;
}

test.each(["leader", "follower", "learner", "read-replica"])(
  "each fault of a %s is named and repaired",
  async (role) => {
    await withReplicas({ ...SMALL, spares: ["n4"] }, async (world) => {
      const { odd } = await prepare(world);
      if (role === "learner")
        await world.join("n4", {
          token: await world.token(),
          seeds: ["n1", "n2", "n3"],
        });
      if (role === "read-replica") await world.start("r1");
      await world.sleep(2000);
      for (const fault of faultsOf(role)) {
        const name = { leader: await world.leader(), follower: odd, learner: "n4" }[role] ?? "r1";
        const { advice } = await expectFoundAndRepaired(fault, {
          node: name === "r1" ? world.replica(name) : world.node(name),
          kind: role === "leader" || role === "follower" ? "voter" : role,
          storage: world.simulation.host(name).storage,
          commit: () => put(world),
          run: (options) => verify(world, options),
        });
        expect(advice.join().includes("are on every node")).toBe(
          role === "leader" && fault !== "rot",
        );
      }
      expect(world.node(await world.leader()).clusterRows.get("repair")).toBeUndefined();
    });
  },
);

test.each([false, true])(
  "each fault of a standby node is named and repaired, with logins (TLS: %s)",
  async (hasTls) => {
    await withSites({ a: 3, b: 2, hasAccounts: true, hasTls }, async (sites) => {
      const environment = amongNodes(
        sites.environment,
        hasTls ? tlsOf(sites.environment, "body") : undefined,
      );
      const asking = {
        hosts: sites.hosts("a"),
        login: { user: "root", password: "correct horse battery" },
      };
      await fill((await sites.app(await sites.leader("a"))).kv);
      const victim = (host: string, kind: string): Victim => ({
        node: sites.node(host)!,
        kind,
        storage: sites.simulation.host(host).storage,
        commit: async () => void (await (await sites.app(await sites.leader("a"))).kv.put("a", 1)),
        run: (options) => verify({ environment }, { ...asking, ...options }),
      });
      await sites.untilFollowing("b", "a");
      for (const fault of faultsOf(hasTls ? "standby with TLS" : "standby"))
        await expectFoundAndRepaired(fault, victim(hasTls ? "b1" : "b2", "standby"));
      await expectFoundAndRepaired("alter", victim("a2", "voter"));
    });
  },
);

test("two copies that differ are undecided, and neither is stopped or repaired", async () => {
  await withNodes({ names: ["n1", "n2"] }, async (world) => {
    const hosts = ["n1", "n2"];
    await fill((await world.app(await world.leader())).kv);
    await world.sleep(200);
    await rotPage(world.node("n2"), world.simulation.host("n2").storage, RIGHT);
    expect(summary(await verify(world, { hosts }))).toEqual(["failed", "n2 damaged"]);
    expect(await healthOf(world, "n2")).toMatchObject({
      status: "degraded",
      verify: { damaged: true },
    });
    expect(summary(await verify(world, { hosts, repair: "n2" }))).toEqual(["ok"]);
    await spoilRow(world.node("n2"), "alter", RIGHT, () => put(world));

    const report = await verify(world, { hosts, repair: "n2" });

    expect(summary(report)).toEqual(["failed", "n1 undecided", "n2 undecided"]);
    expect(report.advice[0]).toContain("n2 was not repaired: no majority");
  });
});

test.each([
  [3, "n2 differs"],
  [5, "n2 differs quarantined"],
])("two wrong nodes of %i are repaired, and only a minority stops", async (count, second) => {
  const hosts = ["n1", "n2", "n3", "n4", "n5"].slice(0, count);
  await withNodes({ names: hosts }, async (world) => {
    await put(world, "m", RIGHT);
    await put(world, "z", "another value");
    await world.sleep(200);
    await spoilRow(world.node("n1"), "drop", RIGHT, () => put(world));
    await spoilRow(world.node("n2"), "add", "another value", () => put(world));

    expect(summary(await verify(world, { hosts }))).toEqual([
      "failed",
      "n1 differs quarantined",
      second,
    ]);
    expect((await verify(world, { hosts, repair: count === 3 ? "n2" : "n3" })).advice[0]).toContain(
      "repair n1 first",
    );
    expect(summary(await verify(world, { hosts, repair: "n1" }))).toEqual([
      "failed",
      "n2 differs quarantined",
    ]);
    expect(summary(await verify(world, { hosts, repair: "n2" }))).toEqual(["ok"]);
  });
});

test.each([[["n1"]], [["n1", "n2", "n3"]]])(
  "an index that is wrong on all of %j is named",
  async (hosts) => {
    await withNodes({ names: hosts }, async (world) => {
      const people = (await world.app(await world.leader())).collection("people");
      await people.createIndex({ motto: 1 });
      await people.insertOne({ _id: "ada", motto: RIGHT });
      await world.sleep(200);
      const committed = world.sleep(200).then(() => put(world));
      await Promise.all(
        hosts.map((host) => spoilRow(world.node(host), "alter", RIGHT, () => committed)),
      );

      const report = await verify(world, { hosts });

      expect(summary(report)).toEqual(["failed"]);
      expect(report.indexFindings).toMatchObject([{ collection: "people", index: "motto_1" }]);
      const { storage } = world.simulation.host("n1");
      const kept = [...storage.files()].filter((path) => path.endsWith("verification"));
      expect(
        kept.map((path) => /people|motto/.test(String.fromCodePoint(...storage.readFile(path)))),
      ).toEqual(hosts.length === 1 ? [false] : []);
    });
  },
);

test("a standby with a wrong node that still serves is promoted only by force", () =>
  withSites({ a: 2, b: 2 }, async (sites) => {
    const { kv } = await sites.app(await sites.leader("a"));
    await fill(kv);
    await sites.untilFollowing("b", "a");
    for (const host of sites.hosts("b"))
      await spoilRow(sites.node(host)!, "alter", RIGHT, () => kv.put("a", 1));
    const report = await verify(sites, { hosts: sites.hosts("a") });
    expect(summary(report)).toEqual(["failed", "b1 differs quarantined", "b2 differs"]);
    await sites.untilFollowing("b", "a");

    await expect(sites.promote("b2")).rejects.toThrow("kvsctl cluster repair b2");

    expect(sites.status("a1")!.role).toBe("primary");
    await sites.promote("b2", true);
  }));

test("a witness is no copy, and does not decide between two", () =>
  withReplicas(
    { names: ["n1", "n2"], spares: ["n3"], membership: { replicationFactor: 2 } },
    async (world) => {
      await world.join("n3", { token: await world.token(), seeds: ["n1", "n2"] });
      await world.until(() => world.node("n3").status().role === "witness");
      await put(world, "m", RIGHT);
      expect(await verify(world)).toMatchObject({ verdict: "ok", copies: { length: 2 } });

      await spoilRow(world.node("n2"), "alter", RIGHT, () => put(world));

      expect(summary(await verify(world))).toEqual(["failed", "n1 undecided", "n2 undecided"]);
    },
  ));
