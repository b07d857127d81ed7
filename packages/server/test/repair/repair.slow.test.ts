import { CancelSource, type KeyProvider, hashesOf } from "@kvs/env/internal";
import { scramVerifier } from "@kvs/protocol/internal";
import { openDatabase } from "@kvs/query/engine";
import { describe, expect, test, vi } from "vitest";
import { fixtureSize } from "../../../../tools/toolchain/seeds.ts";
import { withReplicas } from "../replicas/replica-world.ts";
import { fillUp, giveBack } from "../replication/ballast.ts";
import { type ClusterWorld, withNodes } from "../replication/cluster-world.ts";
import { tlsOf, withSites } from "../standby/sites-world.ts";
import { LOCAL, RIGHT, SECRET, entriesOf, fill, permit, prepare } from "./repair-world.ts";
import { rotPage, spoilRow } from "./spoil.ts";

const PLAIN_KEYS: KeyProvider = {
  name: "plain",
  wrap: async (key) => ({ masterKeyName: "plain", bytes: key.slice() }),
  unwrap: async ({ bytes }) => bytes.slice(),
};

async function expectRepaired(world: ClusterWorld, name: string): Promise<void> {
  const node = world.node(name);
  expect(node.integrity).toMatchObject({ isQuarantined: true, damage: undefined });
  await node.integrity.release();
  const leading = world.app(await world.leader());
  await (await leading).kv.put("after", 1);
  await world.until(() => node.isCaughtUp());
  expect(await entriesOf(world.app(name))).toEqual(await entriesOf(leading));
}

async function rotAndRestart(world: ClusterWorld, name: string): Promise<void> {
  await rotPage(world.node(name), world.simulation.host(name).storage, RIGHT);
  world.kill(name);
  await world.restart(name);
  await world.until(() => world.node(name).isCaughtUp());
}

describe("a member", () => {
  test.each((["alter", "drop", "add"] as const).slice(0, fixtureSize(1, 3)))(
    "is repaired under writes after the fault %s",
    async (fault) => {
      await withNodes({}, async (world) => {
        const { leader, odd, kv, order } = await prepare(world, fault);
        expect(await entriesOf(world.app(odd))).not.toEqual(await entriesOf(world.app(leader)));
        const { integrity, store } = world.node(odd);

        const repairs = Promise.all([integrity.repair(order), integrity.repair(order)]);
        for (let at = 0; world.node(odd).store === store && at < 1000; at++) await kv.put(at, at);

        const result = { evidencePath: "data/evidence-1" };
        expect(await repairs).toEqual([result, result]);
        await expectRepaired(world, odd);
        expect(world.node(leader).store.format).toBe(store.format);
        expect(world.node(leader).history).toEqual([]);
      });
    },
  );

  test("keeps only its newest evidence, which outlasts a restart and opens with its keys", async () => {
    const encryption = { provider: PLAIN_KEYS };
    await withNodes({ store: { encryption } }, async (world) => {
      const { odd, kv, order } = await prepare(world);
      await world.node(odd).integrity.repair(order);
      await spoilRow(world.node(odd), "alter", RIGHT, () => kv.put("a", 1));

      const { evidencePath } = await world.node(odd).integrity.repair(order);

      world.crash(odd);
      await world.restart(odd);
      await expectRepaired(world, odd);
      world.kill(odd);
      const host = world.simulation.host(odd);
      let found: unknown;
      host.restart(async (environment) => {
        const options = { readOnly: true, database: "app", encryption };
        found = await (await openDatabase(environment, evidencePath!, options)).kv.get("m");
      });
      await world.until(() => found !== undefined);
      expect(found).toBe("#he right value");
      expect(host.storage.files().join()).not.toContain("evidence-1");
    });
  });

  test("gets no copy for the cluster's id, or for the secret of another node", () =>
    withNodes({}, async (world) => {
      const { leader, odd, other } = await prepare(world);
      const sources = [`${leader}:5000`];
      const secret = String(world.node(odd).status().clusterId);

      await expect(world.node(odd).integrity.repair({ sources, secret })).rejects.toThrow(
        "is not allowed to replicate",
      );
      await expect(world.node(other).integrity.repair({ sources, secret: SECRET })).rejects.toThrow(
        "is not allowed to replicate",
      );
    }));

  test("gets a copy for its certificate", () =>
    withNodes({ tls: (host, environment) => tlsOf(environment, host) }, async (world) => {
      const { leader, other } = await prepare(world);
      const { environment } = world;
      const verifier = await scramVerifier(hashesOf(environment), environment.random, SECRET);
      await world.node(leader).accounts.createFirstAdministrator("root", verifier);

      await world.node(other).integrity.repair({ sources: [`${leader}:5000`] });

      await expectRepaired(world, other);
    }));

  test("turns to the next source if one dies", () =>
    withNodes({}, async (world) => {
      const { leader, odd, other } = await prepare(world, "drop");
      const asked = new Set<string>();
      const sources = [`${other}:5000`, `${leader}:5000`];

      await world.node(odd).integrity.repair({
        sources,
        secret: SECRET,
        onProgress: ({ source }) => {
          asked.add(source);
          if (world.isAtWork(other)) world.kill(other);
        },
      });

      expect([...asked]).toEqual(sources);
      await expectRepaired(world, odd);
    }));

  test("takes no copy that is older than its data", () =>
    withNodes({}, async (world) => {
      const { odd, other, kv, order } = await prepare(world);
      await world.node(other).raft.close();
      await kv.put("newer", 1);
      await (await world.app(odd)).kv.get("newer");

      await expect(world.node(odd).integrity.repair(order)).rejects.toThrow("older");
    }));

  test.each(["entries", "a snapshot"])(
    "goes on with %s after a copy that is ahead of its log",
    async (way) => {
      await withNodes(
        { raft: way === "entries" ? {} : { snapshotEntries: 5, keptEntries: 1 } },
        async (world) => {
          const { leader, odd, kv, order } = await prepare(world, "drop");
          const { raft, integrity } = world.node(odd);
          const deaf = vi.spyOn(raft, "received").mockReturnValue();
          const { log } = world.node(leader).raft.core.state;
          const isAhead = (): boolean =>
            (way === "entries" ? log.lastIndex : log.baseIndex) > raft.core.lastIndex + 5;
          await world.until(async () => (await kv.put("late", 1)) && isAhead());

          await integrity.repair({
            ...order,
            onProgress: () => way === "entries" || deaf.mockRestore(),
          });

          deaf.mockRestore();
          await world.until(() => raft.appliedIndex === log.lastIndex);
          await expectRepaired(world, odd);
        },
      );
    },
  );

  test("applies commits again after a canceled repair", () =>
    withNodes({}, async (world) => {
      const { leader, odd, kv, order } = await prepare(world);
      const stop = new CancelSource();
      const node = world.node(odd);

      const repair = node.integrity.repair({
        ...order,
        signal: stop.signal,
        onProgress: () => stop.cancel(),
      });

      await expect(repair).rejects.toMatchObject({ code: "CANCELED" });
      await kv.put("later", 1);
      await kv.get("later");
      await world.until(() => node.store.publishedTs === world.node(leader).store.publishedTs);
      expect(world.simulation.host(odd).storage.files().join()).not.toContain("state-1");
    }));

  test("refuses a copy for which it has no room, and keeps no evidence on a small disk", () =>
    withNodes({ knobs: { storage: { totalBytes: 24 << 20 } } }, async (world) => {
      const { odd, order } = await prepare(world, "drop");
      const { integrity } = world.node(odd);
      fillUp(world, odd);

      await expect(integrity.repair(order)).rejects.toThrow(/DISK_FULL.*needs about/);
      giveBack(world, odd);

      expect(await integrity.repair(order)).toEqual({ evidencePath: undefined });
      await expectRepaired(world, odd);
    }));

  test("is repaired although its old store fails to close", async () => {
    let isBroken = (_host: string): boolean => false;
    const verdict = { type: "error", code: "DISK_IO" } as const;
    await withNodes(
      {
        onDiskCall: (host, { path, operation }) =>
          isBroken(host) && path.endsWith("data/pages.kvs") && operation === "datasync"
            ? verdict
            : undefined,
      },
      async (world) => {
        const { odd, order } = await prepare(world, "drop");
        const node = world.node(odd);
        const { store } = node;
        isBroken = (host) => host === odd && node.store !== store;

        await node.integrity.repair(order);

        expect(store.isPoisoned).toBe(true);
        await expectRepaired(world, odd);
      },
    );
  });

  test("survives power cuts all along its repair", async () => {
    const cut = { host: "", callsLeft: Infinity, now: (): void => undefined };
    const onDiskCall = (host: string): undefined => {
      if (host === cut.host && cut.callsLeft-- === 0) cut.now();
    };
    await withNodes({ onDiskCall }, async (world) => {
      const { odd, kv, order } = await prepare(world, "drop");
      await world.node(odd).integrity.quarantine("its rows differ");
      cut.host = odd;
      cut.now = () => world.environment.clock.defer(() => world.crash(odd));
      let cutCount = 0;

      for (; ; cutCount++) {
        let isDone = false;
        await kv.put(cutCount, 1);
        cut.callsLeft = cutCount * fixtureSize(13, 1);
        void world
          .node(odd)
          .integrity.repair(order)
          .then(() => {
            cut.callsLeft = Infinity;
            isDone = true;
          });
        await world.until(() => isDone || !world.isAtWork(odd));
        if (world.isAtWork(odd)) break;
        await world.restart(odd);
      }

      expect(cutCount).toBeGreaterThan(5);
      await expectRepaired(world, odd);
    });
  });
});

describe("a damaged page", () => {
  test.each(["read", "compaction"])(
    "that a %s meets is noted, and the node serves its other keys",
    async (way) => {
      await withNodes({}, async (world) => {
        const { odd } = await prepare(world);
        await rotAndRestart(world, odd);
        const { integrity, store } = world.node(odd);
        expect(integrity.damage).toBeUndefined();
        const { kv } = await world.app(odd);

        await expect(way === "read" ? kv.get("m") : store.compact()).rejects.toThrow("damaged");

        await world.until(() => integrity.damage !== undefined);
        expect(integrity.damage).toMatchObject({ code: "PAGER_CORRUPT_PAGE" });
        expect(await kv.get("b0")).toBeDefined();
      });
    },
  );

  test("that stops a member from applying leaves it its vote, and keeps the entries out of its memory", () =>
    withNodes({}, async (world) => {
      const { leader, odd, other, kv } = await prepare(world);
      await rotAndRestart(world, odd);
      world.kill(other);

      for (let at = 0; at < 30; at++) await kv.put("m", "v".repeat(1000));

      const { integrity, raft } = world.node(odd);
      expect(integrity).toMatchObject({ isStalled: true, isQuarantined: false });
      expect(raft.core.state.log.cacheBytes).toBeLessThan(5000);
      await integrity.repair({ sources: [`${leader}:5000`], secret: SECRET });
      await expectRepaired(world, odd);
    }));

  test("that stops a leader from applying makes it hand over, and it can still close", () =>
    withNodes({}, async (world) => {
      const { leader, odd } = await prepare(world);
      await rotAndRestart(world, odd);
      await world.node(leader).transferLeadership(odd);
      await world.leader(leader);

      const writer = await world.app(odd);
      await Promise.allSettled([writer.kv.put("m", "new")]);

      expect(await (await world.app(await world.leader(odd))).kv.get("m")).toBe("new");
      await world.node(odd).close();
      expect(world.node(odd).raft.failure).toBeUndefined();
    }));

  test("that stops a single server from applying ends it", async () => {
    const run = withNodes({ names: ["n1"] }, async (world) => {
      await fill((await world.app(await world.leader())).kv);
      await rotAndRestart(world, "n1");
      const writer = await world.app("n1");
      await Promise.allSettled([writer.kv.put("m", "new")]);
      await world.sleep(100);
    });

    await expect(run).rejects.toThrow("PAGER_CORRUPT_PAGE");
  });

  test("that keeps a member from starting is reported with advice", async () => {
    const run = withNodes({}, async (world) => {
      const { odd } = await prepare(world);
      await rotPage(world.node(odd), world.simulation.host(odd).storage, SECRET);
      world.kill(odd);
      await world.restart(odd);
    });

    await expect(run).rejects.toThrow("rejoin it with a token");
  });
});

test("a read replica that cannot apply is repaired, and can be the source of a member", () =>
  withReplicas({}, async (world) => {
    const { leader, odd, kv, order } = await prepare(world);
    await world.start("r1");
    await world.caughtUp("r1");
    await rotPage(world.replica("r1"), world.simulation.host("r1").storage, RIGHT);
    await world.start("r1");
    const { integrity } = world.replica("r1");
    await kv.put("m", "new");
    await world.until(() => integrity.isStalled);
    await permit(world.node(leader), "r1");

    await integrity.repair(order);

    await integrity.release();
    await permit(world.node(leader), odd);
    await world.caughtUp("r1");
    expect(await (await world.replicated("r1")).kv.get("m", LOCAL)).toBe("new");
    await world.node(odd).integrity.repair({ sources: ["r1:5000"], secret: SECRET });
    await expectRepaired(world, odd);
  }));

test.each(["b1", "b2"])("the standby node %s is repaired from its usual sources", (host) =>
  withSites({ a: 1, b: 2 }, async (sites) => {
    await fill((await sites.app("a1")).kv);
    await sites.untilFollowing("b", "a");
    const node = sites.node(host)!;
    await spoilRow(node, "drop", RIGHT, () => sites.write("a"));
    expect(await sites.keys(host)).not.toContain("m");

    expect((await node.integrity.repair({})).evidencePath).toContain("data/evidence-");

    await node.integrity.release();
    await sites.write("a");
    await sites.untilFollowing("b", "a");
    expect(await entriesOf(sites.app(host))).toEqual(await entriesOf(sites.app("a1")));
  }),
);

test("a leader that is too damaged to make a snapshot hands over", () =>
  withNodes({ raft: { snapshotEntries: 5, keptEntries: 1 } }, async (world) => {
    const { leader, odd, other } = await prepare(world);
    await rotAndRestart(world, other);
    await world.node(leader).transferLeadership(other);
    const { kv } = await world.app(await world.leader(leader));
    const { lastIndex } = world.node(odd).raft.core;
    world.kill(odd);
    const { log } = world.node(other).raft.core.state;
    await world.until(async () => (await kv.put("a", 1)) && log.baseIndex > lastIndex + 5);

    await world.restart(odd);
    await world.sleep(6000);

    expect(world.node(other).integrity).toMatchObject({
      isStalled: false,
      damage: { code: "PAGER_CORRUPT_PAGE" },
    });
    expect(await world.leader()).toBe(leader);
    expect(await (await world.app(odd)).kv.get("a")).toBe(1);
  }));

test("a damaged voter declines to lead for its region", () =>
  withNodes(
    { locations: { n1: { region: "a" }, n2: { region: "b" }, n3: { region: "c" } } },
    async (world) => {
      const { odd } = await prepare(world);
      await rotAndRestart(world, odd);

      await expect((await world.app(odd)).kv.get("m", LOCAL)).rejects.toThrow("PAGER_CORRUPT_PAGE");
      await world.until(() => world.node(odd).integrity.damage !== undefined);

      expect(world.node(odd).status().declinesLeadership).toBe(true);
    },
  ));

test("a node whose snapshots keep failing hands over ever more rarely", () =>
  withNodes({ raft: { snapshotEntries: 5, keptEntries: 1 } }, async (world) => {
    const { leader, odd, other } = await prepare(world);
    for (const name of [other, leader]) await rotAndRestart(world, name);
    const { lastIndex } = world.node(odd).raft.core;
    world.kill(odd);
    const { kv } = await world.app(await world.leader());
    const isCut = (name: string): boolean =>
      world.node(name).raft.core.state.log.baseIndex > lastIndex + 5;
    await world.until(async () => (await kv.put("a", 1)) && isCut(leader) && isCut(other));
    await world.restart(odd);
    await world.sleep(60_000);
    const { term } = world.node(leader).raft.core;

    await world.sleep(60_000);

    expect(world.node(leader).raft.core.term - term).toBeLessThanOrEqual(3);
  }));
