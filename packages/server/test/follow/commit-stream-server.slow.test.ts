import { type Environment, type KeyProvider, hashesOf } from "@kvs/env/internal";
import {
  type AccountChange,
  type NumberedWrite,
  hostedExecutor,
  scramVerifier,
} from "@kvs/protocol/internal";
import { simulatedCertificate, simulatedCredentials } from "@kvs/sim/internal";
import { describe, expect, it, vi } from "vitest";
import { NodeSource } from "../../src/follow/node-source.ts";
import { NetworkTls } from "../../src/tls/network-tls.ts";
import { type FollowWorld, withFollowers } from "./follow-world.ts";

const ONE = { names: ["n1"] };
const password = "a long enough password";

/** Makes root, and a user for each of the roles backup and read. */
async function addUsers(world: FollowWorld): Promise<(change: AccountChange) => Promise<void>> {
  const { accounts } = world.node(await world.leader());
  const { environment } = world;
  const verifier = await scramVerifier(hashesOf(environment), environment.random, password);
  await accounts.createFirstAdministrator("root", verifier);
  for (const name of ["backup", "read"])
    await accounts.change({ action: "createUser", name, verifier, grant: [name] }, {});
  return (change) => accounts.change(change, {});
}

async function errorOf(world: FollowWorld, name: string): Promise<string | undefined> {
  await world.until(() => world.follower(name).status().error !== undefined);
  return world.follower(name).status().error?.code;
}

function certificateOf(name: string): string {
  return simulatedCertificate({ commonName: name, alternativeNames: [`URI:kvs://node/${name}`] });
}

describe("a feed", () => {
  it("serves a user with the role backup until that is revoked, and nobody else", async () => {
    await withFollowers(ONE, async (world) => {
      const change = await addUsers(world);
      const { clusterId } = world.node("n1").status();
      const refused = {
        reader: { user: "read", password },
        guesser: { user: "backup", password: "wrong" },
        stranger: { node: "r9", secret: "" },
        member: { node: "n1", secret: String(clusterId) },
      };
      for (const [name, login] of Object.entries(refused))
        await world.start(name, { of: ["n1"], login });
      await world.start("nobody", { of: ["n1"] });
      await world.start("f1", { of: ["n1"], login: { user: "backup", password } });
      await world.caughtUp("f1", "n1");

      await change({ action: "changeUser", name: "backup", revoke: ["backup"] });
      const { version } = await (await world.app("n1")).kv.put("secret", 1);

      const names = [...Object.keys(refused), "nobody", "f1"];
      const codes = await Promise.all(names.map((name) => errorOf(world, name)));
      expect(codes.join(" ")).toBe(
        "FORBIDDEN UNAUTHENTICATED FORBIDDEN FORBIDDEN UNAUTHENTICATED FORBIDDEN",
      );
      expect(names.slice(0, -1).map((name) => world.follower(name).version)).toEqual([
        0, 0, 0, 0, 0,
      ]);
      expect(world.follower("f1").version).toBeLessThan(version);
    });
  });

  it("serves a node by its certificate for as long as the node is admitted", async () => {
    const tls = (host: string, environment: Environment): NetworkTls =>
      new NetworkTls(environment, {
        encryption: "required",
        credentials: simulatedCredentials(certificateOf(host)),
      });
    await withFollowers({ ...ONE, tls }, async (world) => {
      await addUsers(world);
      const asked: unknown[] = [];
      const admitted = new Set(["r1"]);
      vi.spyOn(world.node("n1"), "admitsFollower").mockImplementation((name, secret) => {
        asked.push(secret);
        return admitted.has(name);
      });
      const login = { node: "r1", secret: "unused" };
      for (const name of ["r1", "r2"])
        await world.start(name, {
          of: ["n1"],
          login,
          tls: () => ({ certificate: certificateOf(name), key: "key" }),
        });
      await world.caughtUp("r1", "n1");
      expect(await errorOf(world, "r2")).toBe("FORBIDDEN");

      admitted.clear();
      const { version } = await (await world.app("n1")).kv.put("secret", 1);

      expect(await errorOf(world, "r1")).toBe("FORBIDDEN");
      expect(world.follower("r1").version).toBeLessThan(version);
      expect(new Set(asked)).toEqual(new Set([undefined]));
    });
  });

  it("gives a follower the accounts, so that a revoked user is refused there too", async () => {
    await withFollowers(ONE, async (world) => {
      const change = await addUsers(world);
      await world.start("f1", { of: ["n1"], login: { user: "backup", password } });
      await world.caughtUp("f1", "n1");
      const reader = new NodeSource(world.environment, {
        address: "f1:5000",
        login: { user: "read", password },
      });
      const nobody = new NodeSource(world.environment, { address: "f1:5000" });
      expect(await reader.ask({ type: "databases" })).toEqual([]);

      await change({ action: "removeUser", name: "read" });

      await expect(reader.ask({ type: "databases" })).rejects.toMatchObject({
        code: "UNAUTHENTICATED",
      });
      await expect(nobody.ask({ type: "databases" })).rejects.toMatchObject({
        code: "UNAUTHENTICATED",
      });
    });
  });

  it("leaves an encrypted primary's data encrypted on the follower's disk", async () => {
    const provider: KeyProvider = {
      name: "plain",
      wrap: async (dataKey) => ({ masterKeyName: "k", bytes: dataKey.slice() }),
      unwrap: async ({ bytes }) => bytes.slice(),
    };
    const store = { encryption: { provider } };
    await withFollowers({ ...ONE, store }, async (world) => {
      const { kv } = await world.app(await world.leader());
      await kv.put("copied", "a telling secret");
      await world.start("f1", { of: ["n1"], store });
      await world.caughtUp("f1", "n1");

      await kv.put("streamed", "a telling secret");
      await world.expectSame("f1", "n1");
      await world.follower("f1").pause();

      const { storage } = world.simulation.host("f1");
      const isTelling = (path: string): boolean =>
        Buffer.from(storage.readFile(path)).includes("a telling secret");
      expect(storage.files().filter(isTelling)).toEqual([]);
      expect(storage.files()).toContain("data/state-1/keys");
    });
  });

  it("serves a follower while a member is down", async () => {
    await withFollowers({}, async (world) => {
      const leader = await world.leader();
      const other = leader === "n1" ? "n2" : "n1";
      world.crash(other);
      await world.start("f1", { of: [leader] });
      await world.sleep(15_000);
      expect(world.follower("f1").status()).toMatchObject({ state: "following", lagMs: 0 });
    });
  });

  it("delivers the commits of 64 writers within one trip of a link of 80 ms", async () => {
    await withFollowers(ONE, async (world) => {
      const { clock } = world.environment;
      world.simulation.network.place("primary", ["n1"]);
      world.simulation.network.place("far", ["f1"]);
      const { kv } = await world.app(await world.leader());
      await world.start("f1", { of: ["n1"] });
      await world.until(() => world.follower("f1").status().lagMs === 0);
      const lags: Promise<number>[] = [];

      const writers = Array.from({ length: 64 }, async (_, writer) => {
        for (let round = 0; round < 12; round++) {
          await world.sleep(writer % 40);
          const { version } = await kv.put([writer], round);
          const answeredMs = clock.monotonicMs();
          if (writer % 8 === 1 || writer === 39)
            lags.push(
              world
                .follower("f1")
                .untilApplied(version)
                .then(() => clock.monotonicMs() - answeredMs),
            );
        }
      });
      await Promise.all(writers);

      // Simulated time, which the load of the machine does not change.
      expect(Math.max(...(await Promise.all(lags)))).toBeLessThan(80 + 30);
    });
  });

  it("costs an idle follower one short question a second, and the primary no write", async () => {
    await withFollowers(ONE, async (world) => {
      const { network } = world.simulation;
      await world.leader();
      await world.start("f1", { of: ["n1"] });
      await world.sleep(5000);
      const traffic = (): number => network.bytesSent("n1", "f1") + network.bytesSent("f1", "n1");
      const [bytes, { commitIndex }] = [traffic(), world.node("n1").status()];

      await world.sleep(60_000);

      expect((traffic() - bytes) / 60).toBeLessThan(400);
      expect(world.node("n1").status().commitIndex).toBe(commitIndex);
      expect(world.follower("f1").status()).toMatchObject({ state: "following", lagMs: 0 });
      expect(world.server("f1").metrics()).toContain("kvs_follower_lag_seconds 0\n");
    });
  });

  it("passes a batch that is longer than a relay's tail through that relay", async () => {
    await withFollowers(ONE, async (world) => {
      const { kv } = await world.app(await world.leader());
      await world.start("f1", { of: ["n1"], tailBytes: 10_000 });
      await world.start("f2", { of: ["f1"] });
      await world.until(() => world.follower("f2").status().lagMs === 0);

      await Promise.all([kv.put("a", 1), kv.put("long", "x".repeat(700_000)), kv.put("b", 2)]);

      await world.expectSame("f2", "n1");
      expect(world.copies("f2")).toBe(1);
    });
  });

  it("compresses the long write of a client, and nothing without a number", async () => {
    await withFollowers(ONE, async (world) => {
      const app = await world.app(await world.leader());
      await world.start("f1", { of: ["n1"], server: { compression: "fast" } });
      await world.start("f2", { of: ["f1"] });
      await world.until(() => world.follower("f2").status().lagMs === 0);
      const session = await app.replica!.openSession();
      const sentFor = async (key: string, write?: NumberedWrite): Promise<number> => {
        const before = world.simulation.network.bytesSent("f1", "f2");
        const put = {
          type: "put",
          key,
          value: "x".repeat(300_000),
          ifVersion: undefined,
          ttlMs: undefined,
        } as const;
        await hostedExecutor(app).execute(put, { write });
        await world.expectSame("f2", "n1");
        return world.simulation.network.bytesSent("f1", "f2") - before;
      };

      expect(
        await sentFor("a", { session, sequence: 1, floor: 1, isRepeated: false }),
      ).toBeLessThan(100_000);
      expect(await sentFor("b")).toBeGreaterThan(300_000);
    });
  });
});
