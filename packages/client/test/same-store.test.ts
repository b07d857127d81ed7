import { type Environment, hashesOf, sleep } from "@kvs/env/internal";
import {
  type MoveProgress,
  type MoveStep,
  hostedExecutor,
  scramVerifier,
} from "@kvs/protocol/internal";
import { ReplicatedNode, Server, recoverCluster } from "@kvs/server/internal";
import { Simulation } from "@kvs/sim";
import { expect, test } from "vitest";
import { type ClientOptions } from "../src/client-options.ts";
import { type ConnectedDatabase, connectWith } from "../src/connect-with.ts";
import { withSites } from "./sites-world.ts";

const OTHER_STORE = {
  code: "DEADLINE_EXCEEDED",
  outcome: "none",
  message: expect.stringMatching(/does not have the data.*mount it.*connect again/) as string,
};

interface World {
  readonly client: Environment;
  /** A client that has stored a balance of 100 in the folder "data". */
  readonly db: ConnectedDatabase;
  /** Restarts all nodes in this folder, after `prepare` has run on their hosts. */
  readonly restartIn: (path: string, prepare?: Program) => Promise<void>;
  readonly connect: (options?: ClientOptions) => Promise<ConnectedDatabase>;
}

type Program = (environment: Environment) => Promise<unknown>;

async function withCluster(names: string[], body: (world: World) => Promise<void>): Promise<void> {
  const simulation = new Simulation({ seed: 1 });
  const nodes = names.map((name) => ({ name, host: name, port: 5000 }));
  const serve = async (environment: Environment, nodeName: string, path: string): Promise<void> => {
    const store = { path, memoryBytes: 1 << 20, segmentBytes: 1 << 16 };
    const node = await ReplicatedNode.open(environment, { cluster: { nodeName, nodes }, store });
    const parts = { databases: node, clusterControl: node, peers: node };
    await Server.start(environment, { ...parts, host: nodeName, insecure: true });
  };
  for (const name of names) simulation.addHost(name, { main: async () => {} });
  let isDone = false;
  simulation.addHost("client", {
    main: async (client) => {
      const restartIn: World["restartIn"] = async (path, prepare) => {
        const starting = new Set(names);
        for (const name of names) {
          simulation.host(name).kill();
          simulation.host(name).restart(async (environment) => {
            await prepare?.(environment);
            // A simulated host would draw the same secret for each new store.
            await serve({ ...environment, random: environment.random.split(path) }, name, path);
            starting.delete(name);
          });
        }
        while (starting.size > 0) await sleep(client.clock, 10);
      };
      const connect: World["connect"] = (options) =>
        connectWith(client, `kvs://${names.join()}/app`, { timeoutMs: 3000, ...options });
      await restartIn("data");
      await using db = await connect();
      await db.kv.put("balance", 100);
      await sleep(client.clock, 2000); // the store was too new for an id at the handshake
      await body({ client, db, restartIn, connect });
      isDone = true;
    },
  });
  await simulation.run({ until: () => isDone, untilMs: 600_000 });
  expect(isDone).toBe(true);
}

test.for([{ names: ["n1"] }, { names: ["n1", "n2", "n3"] }])(
  "a client refuses $names in empty folders, and goes on when their data is back",
  ({ names }) =>
    withCluster(names, async ({ db, restartIn, connect }) => {
      await restartIn("empty");

      await expect(db.kv.get("balance")).rejects.toMatchObject(OTHER_STORE);
      await expect(db.kv.put("order", 1)).rejects.toMatchObject(OTHER_STORE);
      await expect(db.kv.get("balance", { consistency: "local" })).rejects.toThrow();
      await using another = await connect();
      expect(await another.kv.get("order")).toBeUndefined();

      await restartIn("data");
      expect(await db.kv.get("balance")).toBe(100);
    }),
);

test("a client follows its store into a recovered cluster, but not another store", () =>
  withCluster(["n1"], async ({ db, restartIn }) => {
    const restartRecovered = (path: string): Promise<void> =>
      restartIn(path, (environment) => recoverCluster(environment, { path, isDryRun: false }));
    await restartIn("other");

    await restartRecovered("other");
    await expect(db.kv.get("balance")).rejects.toMatchObject(OTHER_STORE);

    await restartRecovered("data");
    expect(await db.kv.get("balance")).toBe(100);
  }));

test("a client follows its tenant into the cluster to which the tenant has moved", () =>
  withCluster(["n1"], async ({ client, db, restartIn, connect }) => {
    const logIn = async (anonymous: ConnectedDatabase): Promise<ConnectedDatabase> => {
      const password = "correct horse battery";
      await anonymous.users().create("root", { password, roles: ["admin"] });
      await anonymous.close();
      return connect({ user: "root", password });
    };
    const take = async (
      on: ConnectedDatabase,
      step: Omit<MoveStep, "name">,
    ): Promise<MoveProgress> =>
      hostedExecutor(on as never).execute(
        { type: "moveTenant", step: { ...step, name: "app" } },
        {},
      );
    await using before = await logIn(db);
    await before.tenants().create("app", { adopt: true });
    const { attempt, parcel } = await take(before, { action: "begin" });
    await take(before, { action: "pause", attempt });
    const left = await take(before, { action: "leave", attempt, movedTo: "kvs://n1/app" });

    await restartIn("destination");
    await using after = await logIn(await connect());
    const verifier = await scramVerifier(hashesOf(client), client.random, "copying password");
    await take(after, { action: "receive", parcel, verifier });
    await take(after, { action: "activate", parcel: left.parcel });
    await after.kv.put("balance", 101);

    expect(await before.kv.get("balance")).toBe(101);
  }));

test("a client refuses a single server that reports no store id, and has begun again without data", () =>
  withSites([{ members: [{ name: "n1" }] }], async (world) => {
    world.states[0] = { isStandalone: true, clusterId: 98 };
    await using db = await world.connect("kvs://n1/app", { timeoutMs: 3000 });

    world.states[0] = { isStandalone: true, clusterId: 99 };
    world.simulation.host("n1").kill();
    world.simulation.host("n1").restart();
    await db.kv.get("balance").catch(() => {}); // it reports the lost connection

    await expect(db.kv.get("balance")).rejects.toMatchObject(OTHER_STORE);
  }));

test("connect refuses a single server whose standby has another store", () =>
  withSites([{ members: [{ name: "a1" }] }, { members: [{ name: "b1" }] }], async (world) => {
    world.states[0] = { isStandalone: true, storeId: "new" };
    world.states[1] = { isStandby: true, storeId: "old" };

    for (const url of ["kvs://a1,b1/app", "kvs://b1,a1/app"])
      await expect(world.connect(url)).rejects.toThrow("If this node has lost its data");
  }));
