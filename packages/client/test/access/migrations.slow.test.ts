/** `migrate` on real nodes in a simulation: under roles and tenants, and through faults. */
import { MemoryBudget } from "@kvs/env";
import {
  type Database,
  type DatabaseDefinition,
  migrate,
  migrationStatus,
  undeclare,
} from "@kvs/protocol";
import { expect, test } from "vitest";
import { seeds } from "../../../../tools/toolchain/seeds.ts";
import { type ConnectedDatabase, connectWith } from "../../src/connect-with.ts";
import { ROOT, THREE, codeOf, withAccess } from "./access-world.ts";

const DOCUMENTS = 30;

function appOf(visit: (id: number) => object | void = () => {}, batchSize = 3): DatabaseDefinition {
  return {
    collections: { things: { schema: { required: ["runs"] }, indexes: [{ key: "runs" }] } },
    migrations: [
      {
        name: "count",
        async run(step) {
          await step.transaction((tx) =>
            tx
              .collection("things")
              .insertMany(Array.from({ length: DOCUMENTS }, (_, _id) => ({ _id }))),
          );
          await step.walk<{ _id: number }>(
            "things",
            ({ _id }) => ({ $inc: { runs: 1 }, ...visit(_id) }),
            { batchSize },
          );
        },
      },
    ],
  };
}

async function expectMigratedOnce(database: Database): Promise<void> {
  expect(await database.collection("things").count({ runs: 1 })).toBe(DOCUMENTS);
  expect(await migrationStatus(database)).toMatchObject({
    state: "done",
    migrations: [{ documentCount: DOCUMENTS }],
  });
}

test("migrating takes an administrator of the database, and finding it done takes only a reader", () =>
  withAccess({}, async (world) => {
    const [reader, writer] = [
      await world.user("reader", "read@app"),
      await world.user("writer", "readWrite@app"),
    ];
    expect(await codeOf(migrate(reader, appOf()))).toBe("FORBIDDEN");
    await expect(migrate(writer, appOf())).rejects.toThrow("FORBIDDEN");

    await migrate(await world.user("owner", "admin@app"), appOf());

    expect(await migrate(reader, appOf())).toEqual({ revision: 1, applied: [] });
    expect(await codeOf(undeclare(writer))).toBe("FORBIDDEN");
    await expectMigratedOnce(reader);
  }));

test("each tenant migrates its own database", () =>
  withAccess({}, async (world) => {
    for (const name of ["acme", "zenith"]) {
      await world.root.tenants().create(name, { password: name });
      const tenant = await world.connect({ user: name, password: name }, name);

      expect((await migrate(tenant, appOf())).applied).toEqual(["count"]);

      await expectMigratedOnce(tenant);
    }
  }));

test("a batch that grows beyond the server's memory is halved", () =>
  withAccess({ memory: new MemoryBudget(8 << 20) }, async (world) => {
    let visits = 0;
    const grow = (): object => ({ $set: { text: "x".repeat(200_000), visit: visits++ } });

    await migrate(world.root, appOf(grow, DOCUMENTS));

    expect(visits).toBeGreaterThan(DOCUMENTS);
    await expectMigratedOnce(world.root);
  }));

test.each(seeds(2))(
  "three processes migrate once, while one is killed, one is cut off and the leader crashes (seed %i)",
  (seed) =>
    withAccess({ nodes: THREE, seed }, async (world) => {
      const { simulation, environment } = world;
      let [visitor, reached, ended] = ["", 0, 0];
      for (const name of ["p1", "p2", "p3"]) {
        simulation.addHost(name, {
          async main(own) {
            const database = await connectWith(own, `kvs://${THREE.join()}/app`, {
              ...ROOT,
              allowPlainCredentials: true,
            });
            await migrate(
              database,
              appOf((id) => void ([visitor, reached] = [name, id]), 1),
              { ttlMs: 1000 },
            );
            ended++;
          },
        });
      }
      const soonAfter = (id: number): Promise<void> =>
        world.until(() => reached >= id).then(() => world.sleep(environment.random.below(10)));

      await soonAfter(2);
      simulation.host(visitor).kill();
      await soonAfter(10);
      const cut = simulation.network.partition([[visitor], THREE]);
      await soonAfter(18);
      cut.heal();
      await world.restart(await world.leader());

      await world.until(() => ended === 2);
      await expectMigratedOnce(world.root);
    }),
);

test("declaring rules takes the right to set them", () =>
  withAccess({}, async (world) => {
    await world.root
      .users()
      .setRole("schemas", [{ access: "admin", operations: ["setSchema", "changeCollection"] }]);
    const deployer = await world.user("deployer", "readWrite@app", "schemas");
    await migrate(deployer, { collections: { things: {} } });
    const app = {
      collections: { things: { rules: { read: {} } } },
      migrations: [{ name: "open" }],
    };

    await expect(migrate(deployer, app)).rejects.toThrow(/FORBIDDEN.*setRules/u);
    await migrate(await world.user("owner", "admin@app"), app);

    expect(await deployer.collection("things").rules()).toEqual({ read: {} });
  }));

test("step.alter has the server's users, and a handle of db.as does not", () =>
  withAccess({}, async ({ root }) => {
    const alter = async (db: Database): Promise<void> => {
      await (db as ConnectedDatabase)
        .users()
        .create("ada", { password: "a long password", roles: ["read"] });
      expect(() => (db.as({ sub: "ada" }) as unknown as ConnectedDatabase).users()).toThrow();
    };

    await migrate(root, {
      collections: {},
      migrations: [{ name: "add Ada", run: (step) => step.alter(alter) }],
    });

    expect((await root.users().list()).map(({ name }) => name)).toContain("ada");
  }));
