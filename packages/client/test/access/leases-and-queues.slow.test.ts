/** The least rights of each part of an application, and what a tenant sees of the queues and leases of another. */
import { type Database, type Grant, defineDatabase, migrate } from "@kvs/protocol";
import { expect, test } from "vitest";
import { type AccessWorld, ROOT, codeOf, withAccess } from "./access-world.ts";

const [MAIL, LEASES] = ["_kvs.queue.mail", "_kvs.leases"];
const TTL = { ttlMs: 1000 };
const APP = defineDatabase({
  collections: { orders: { schema: { required: ["n"] }, indexes: [{ key: "n" }] } },
  migrations: [{ name: "first", run: (step) => step.walk("orders", () => ({ $inc: { n: 1 } })) }],
});

interface Part {
  /** The operations that it needs, by collection. `*` stands for the database. */
  readonly needs: Record<string, readonly string[]>;
  /** @param root The same database, for an administrator. */
  run(database: Database, root: Database, world: AccessWorld): Promise<unknown>;
}

const PARTS: Record<string, Part> = {
  "a producer": {
    needs: { [MAIL]: ["insert"] },
    async run(database, root) {
      await database.transaction((tx) => tx.queue("mail").add(1));
      await database.queue("mail").addMany([{ data: 2 }]);
      expect(await root.queue("mail").stats()).toMatchObject({ ready: 2 });
    },
  },
  "a worker": {
    needs: { [MAIL]: ["find", "modify"] },
    async run(database, root, world) {
      const { promise, resolve, reject } = Promise.withResolvers<void>();
      const worker = database
        .queue("mail")
        .work({ ...TTL, onError: reject }, (job) =>
          job.finish(() => world.sleep(2 * TTL.ttlMs)).then(resolve),
        );
      await Promise.all([promise, world.sleep(100).then(() => root.queue("mail").add(1))]);
      await worker.close();
      expect(await root.collection(MAIL).count()).toBe(0);
    },
  },
  "an operator of a queue": {
    needs: { [MAIL]: ["find", "modify"] },
    async run(database, root) {
      const mail = database.queue("mail");
      await root.queue("mail").add(1, { delayMs: 60_000 });
      expect(await mail.stats()).toMatchObject({ delayed: 1 });
      expect(await mail.jobs("delayed")).toHaveLength(1);
      expect(await mail.retry({ state: "delayed" })).toBe(1);
      expect(await mail.purge({ state: "all" })).toBe(1);
    },
  },
  "the holder of a lease": {
    needs: { [LEASES]: ["fetch", "find", "update", "modify"] },
    async run(database, root, world) {
      const first = await root.lease("billing", TTL);
      void world.sleep(100).then(() => first.release());
      const lease = await database.lease("billing", TTL);
      await lease.transaction(() => world.sleep(2 * TTL.ttlMs));
      await lease.release();
      expect(await root.collection(LEASES).count({ _kvs: { $ne: "counter" } })).toBe(0);
    },
  },
  "a migrator": {
    needs: {
      "*": ["stats"],
      [LEASES]: ["fetch", "find", "update", "modify"],
      "_kvs.migrations": ["fetch", "find", "update"],
      orders: [
        "find",
        "modify",
        "indexes",
        "schema",
        "checkSchema",
        "setSchema",
        "changeCollection",
        "createIndex",
      ],
    },
    async run(database, root, world) {
      const slow = { name: "outlasts the lease", run: () => world.sleep(2 * TTL.ttlMs) };
      await root.collection("orders").insert({});
      await migrate(database, { ...APP, migrations: [...APP.migrations!, slow] }, TTL);
      expect(await root.collection("orders").count({ n: 1 })).toBe(1);
    },
  },
  "a program that finds its migrations done": {
    needs: { "*": ["stats"], "_kvs.migrations": ["fetch"] },
    async run(database, root) {
      await migrate(root, APP);
      expect(await migrate(database, APP)).toEqual({ revision: 1, applied: [] });
    },
  },
  "a typed handle": {
    needs: { orders: ["insert", "find"] },
    async run(database) {
      const orders = database.with(APP).collection("orders");
      await orders.insert({ n: 1 });
      expect(await orders.find().page()).toMatchObject({ documents: [{ n: 1 }] });
    },
  },
};

test.for(Object.entries(PARTS))(
  "%s needs just its rights, and is told which one it lacks",
  ([, part]) =>
    withAccess({}, async (world) => {
      const rights = Object.entries(part.needs).flatMap(([collection, operations]) =>
        operations.map((operation) => ({ collection, operation })),
      );
      const runWith = async (name: string, held: typeof rights): Promise<unknown> => {
        // An account without any right could not open the database.
        const grants = [...held, { collection: "other", operation: "find" }].map(
          ({ collection, operation }): Grant => ({
            access: "admin",
            database: name,
            ...(collection !== "*" && { collection }),
            operations: [operation],
          }),
        );
        await world.users.setRole(name, grants);
        const apiKey = await world.users.createApiKey(name, { roles: [name] });
        await using database = await world.connect({ apiKey }, name);
        await using root = await world.connect(ROOT, name);
        return await part.run(database, root, world);
      };

      await runWith("all", rights);

      for (const [at, right] of rights.entries()) {
        const place = right.collection === "*" ? "" : `collection "${right.collection}" of `;
        await expect(runWith(`without-${at}`, rights.toSpliced(at, 1))).rejects.toThrow(
          `access to ${place}database "without-${at}", for the operation ${right.operation};`,
        );
      }
    }),
);

test("tenants have their own queues and leases under the same names", () =>
  withAccess({}, async (world) => {
    const seen: string[] = [];
    const tenants = new Map<string, Database>();
    for (const name of ["acme", "shop", "zenith"]) {
      await world.root.tenants().create(name, { password: name });
      tenants.set(name, await world.connect({ user: name, password: name }, name));
    }
    for (const name of ["acme", "zenith"])
      tenants
        .get(name)!
        .queue<string>("mail")
        .work(({ data }) => seen.push(`${name} ran ${data}`));

    for (const [name, tenant] of tenants) {
      expect(await tenant.collections()).toEqual([]);
      expect(await tenant.tryLease("billing")).toBeDefined();
      expect(await tenant.queue("mail").add(name, { key: "same" })).toBe(true);
    }

    await world.until(() => seen.length >= 2);
    expect(seen).toEqual(["acme ran acme", "zenith ran zenith"]);
    expect(await tenants.get("shop")!.queue("mail").jobs("ready")).toMatchObject([
      { data: "shop", attempt: 0 },
    ]);
    expect(await codeOf(world.connect({ user: "acme", password: "acme" }, "shop"))).toBe(
      "FORBIDDEN",
    );
  }));

test.for(["readOnly", "suspended"] as const)("a worker goes on after its tenant was %s", (state) =>
  withAccess({}, async (world) => {
    await world.root.tenants().create("acme", { password: "acme" });
    const tenant = await world.connect({ user: "acme", password: "acme" }, "acme");
    let isFinished = false;
    await tenant.queue("mail").add(1);

    tenant.queue("mail").work(TTL, async (job) => {
      if (job.attempt === 1) await world.root.tenants().setState("acme", state);
      await job.finish((tx) => tx.collection("results").insert({}));
      isFinished = true;
    });
    await world.sleep(5 * TTL.ttlMs);
    expect(isFinished).toBe(false);
    await world.root.tenants().setState("acme", "active");

    await world.until(() => isFinished);
    expect(await tenant.collection("results").count()).toBe(1);
  }),
);
