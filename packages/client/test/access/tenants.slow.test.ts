/** Tenants on real nodes in a simulation. every-request.slow.test.ts walks the table of requests as a tenant. */

import { encodeDocument, encodeKey } from "@kvs/codec";
import { hashesOf } from "@kvs/env/internal";
import {
  Encoded,
  type Executor,
  type MoveProgress,
  type MoveStep,
  type NewTenant,
  RequestCode,
  type TenantUsage,
  hostedExecutor,
  scramVerifier,
} from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { type ConnectedDatabase, connectWith } from "../../src/connect-with.ts";
import { type AccessWorld, ROOT, THREE, codeOf, helloOf, withAccess } from "./access-world.ts";

const KILOBYTE = "x".repeat(1000);

/** Makes a tenant whose password is its name, and connects as its first user. */
async function tenant(
  world: AccessWorld,
  name: string,
  options?: NewTenant,
): Promise<ConnectedDatabase> {
  await world.root.tenants().create(name, { password: name, ...options });
  return logIn(world, name);
}

function logIn(world: AccessWorld, name: string): Promise<ConnectedDatabase> {
  return world.connect({ user: name, password: name }, name);
}

function failureOf(call: Promise<unknown>): Promise<unknown> {
  return call.catch((error: unknown) => error);
}

test("a new tenant connects with the URL that it is given, and administers its database alone", () =>
  withAccess({ nodes: THREE }, async (world) => {
    const tenants = world.root.tenants();

    const { url, password } = await tenants.create("acme", { quotas: { connections: 9 } });
    const acme = await connectWith(world.environment, url, { allowPlainCredentials: true });
    await acme.collection("orders").createIndex({ total: 1 });

    expect(url).toBe(`kvs://acme:${password}@n1:5000,n2:5000,n3:5000/acme`);
    expect(await acme.tenants().own()).toMatchObject({ name: "acme", state: "active" });
    expect((await tenants.list()).map(({ quotas }) => quotas)).toEqual([{ connections: 9 }]);
    expect(await codeOf(acme.tenants().get("acme"))).toBe("FORBIDDEN");
    expect(await codeOf(world.connect({ user: "acme", password }, "app"))).toBe("FORBIDDEN");
    expect(await codeOf(world.root.tenants().own())).toBe("TENANT_UNKNOWN");
  }));

test("creating can be repeated with the same password, and takes nothing that exists", () =>
  withAccess({}, async (world) => {
    const tenants = world.root.tenants();
    const acme = await tenant(world, "acme");
    await world.root.kv.put("k", 1);

    const codes = [
      await codeOf(tenants.create("acme", { password: "acme" })),
      await codeOf(acme.kv.put("k", 1)),
      await codeOf(tenants.create("acme", { password: "another" })),
      await codeOf(tenants.create("acme")),
      await codeOf(tenants.create("root")),
      await codeOf(tenants.create("app")),
      await codeOf(tenants.create("admin")),
      await codeOf(tenants.create("_cluster")),
      await codeOf(tenants.create("b", { quotas: { storage: 1 } as never })),
      await codeOf(tenants.suspend("b")),
      await codeOf(world.users.remove("acme")),
    ];

    expect(codes.join(" ")).toBe(
      "ok ok TENANT_EXISTS TENANT_EXISTS ACCOUNT_EXISTS TENANT_EXISTS BAD_OPTION BAD_OPTION BAD_OPTION TENANT_UNKNOWN ACCOUNT_NEEDED",
    );
    expect(await (await tenant(world, "app", { adopt: true })).kv.get("k")).toBe(1);
  }));

test("a server without an administrator makes no tenant", () =>
  withAccess({ isEmpty: true }, async (world) => {
    expect(await codeOf(world.root.tenants().create("acme"))).toBe("ACCOUNT_NEEDED");
  }));

test("an account that is bound to a tenant holds its roles in that database alone", () =>
  withAccess({}, async (world) => {
    await tenant(world, "acme");

    const apiKey = await world.users.createApiKey("k", { tenant: "acme", roles: ["admin"] });

    expect(await world.users.apiKeys()).toMatchObject([{ roles: ["admin@acme"], tenant: "acme" }]);
    expect(await codeOf(world.users.grant("acme", "read@app"))).toBe("BAD_OPTION");
    expect(await codeOf(world.users.create("ann", { tenant: "b" }))).toBe("TENANT_UNKNOWN");
    await world.root.tenants().suspend("acme");
    expect(await codeOf(world.connect({ apiKey }, "acme"))).toBe("TENANT_SUSPENDED");
    await world.root.tenants().drop("acme");
    expect(await world.users.apiKeys()).toEqual([]);
  }));

test("a suspension ends open transactions and waiting writes, and leaves the data to administrators", () =>
  withAccess({}, async (world) => {
    const [acme, other] = [await tenant(world, "acme"), await tenant(world, "other")];
    const inAcme = await world.connect(ROOT, "acme");
    await acme.collection("c").insertOne({ _id: "a", n: 0 });
    const [open, locking] = [await acme.begin(), await inAcme.begin()];
    await open.put("k", 1);
    await locking.collection("c").updateOne({ _id: "a" }, { $set: { n: 1 } });
    const waiting = codeOf(acme.collection("c").updateMany({}, { $set: { n: 2 } }));
    await world.sleep(100);

    await world.root.tenants().suspend("acme");
    await locking.commit();

    expect(await waiting).not.toBe("ok");
    expect(await codeOf(open.commit())).not.toBe("ok");
    expect(await codeOf(acme.kv.get("k"))).toBe("TENANT_SUSPENDED");
    expect(await codeOf(other.kv.put("k", 1))).toBe("ok");
    await world.root.tenants().resume("acme");
    const again = await logIn(world, "acme");
    expect([await again.kv.get("k"), await again.collection("c").get("a")]).toMatchObject([
      undefined,
      { n: 1 },
    ]);
  }));

test("a suspension stops a bound account, but not an unbound one with the same roles", () =>
  withAccess({}, async (world) => {
    await tenant(world, "acme");
    const roles = ["admin@acme"];
    const bound = await world.users.createApiKey("bound", { tenant: "acme", roles });
    const unbound = await world.users.createApiKey("unbound", { roles });
    const read = async (apiKey: string) => (await world.connect({ apiKey }, "acme")).kv.get("k");

    await world.root.tenants().suspend("acme");

    expect(await codeOf(read(unbound))).toBe("ok");
    expect(await codeOf(read(bound))).toBe("TENANT_SUSPENDED");
  }));

test("nobody writes a tenant that is read-only or has moved, and its accounts are told the new address", () =>
  withAccess({}, async (world) => {
    const tenants = world.root.tenants();
    const acme = await tenant(world, "acme");
    const inAcme = await world.connect(ROOT, "acme");
    const open = await acme.begin();
    await open.put("late", 1);
    await acme.kv.put("k", 1);

    await inAcme.tenants().setState("acme", "readOnly");

    const writes = [open.commit(), acme.kv.delete("k"), inAcme.kv.put("k", 2)];
    expect(new Set(await Promise.all(writes.map(codeOf)))).toEqual(new Set(["TENANT_READ_ONLY"]));
    expect(await acme.transaction((tx) => tx.get("k"))).toBe(1);
    await tenants.setState("acme", "moved", "kvs://b:5000/acme");
    expect(await failureOf(logIn(world, "acme"))).toMatchObject({
      code: "TENANT_MOVED",
      details: { address: "kvs://b:5000/acme" },
    });
    expect(await codeOf(acme.kv.get("k"))).toBe("TENANT_MOVED");
    expect(await codeOf(inAcme.kv.put("k", 2))).toBe("TENANT_MOVED");
    expect(await inAcme.dropDatabase()).toBe(true);
  }));

test("the accounts of a moved tenant are told its corrected address", () =>
  withAccess({}, async (world) => {
    await tenant(world, "acme");

    for (const address of ["kvs://b:5000/acme", "kvs://c:5000/acme"]) {
      await world.root.tenants().setState("acme", "moved", address);

      expect(await failureOf(logIn(world, "acme"))).toMatchObject({ details: { address } });
    }
  }));

test("accounts of two suspended tenants with the same roles are each told of their own tenant", () =>
  withAccess({}, async (world) => {
    for (const name of ["acme", "beta"]) {
      await tenant(world, name);
      const apiKey = await world.users.createApiKey(`${name}-key`, { tenant: name, roles: [] });
      await world.root.tenants().suspend(name);

      const failure = await failureOf(world.connect({ apiKey }, "default"));

      expect(String(failure)).toContain(`the tenant "${name}" is suspended`);
    }
  }));

test("a new password ends the old one", () =>
  withAccess({}, async (world) => {
    const acme = await tenant(world, "acme");

    const { password } = await world.root.tenants().newPassword("acme");

    expect(await codeOf(acme.kv.get("k"))).toBe("UNAUTHENTICATED");
    expect(await codeOf(world.connect({ user: "acme", password }, "acme"))).toBe("ok");
  }));

test("a later tenant of the same name gets nothing of a dropped one, not its changes either", () =>
  withAccess({}, async (world) => {
    const tenants = world.root.tenants();
    await world.root.setChangeRetention({ mode: "on" });
    const first = await tenant(world, "acme");
    const start = {
      type: "watch",
      collection: undefined,
      withKeys: true,
      waitMs: 0,
      itemsMax: 99,
      selection: undefined,
    } as const;
    const executorOf = (db: ConnectedDatabase) =>
      (db as unknown as { executor: Executor }).executor;
    const { token, version } = await executorOf(first).execute({ ...start, from: undefined }, {});
    await first.kv.put("old", 1);
    await first.collection("c").insertOne({ n: 0 });

    expect([await tenants.drop("acme"), await tenants.drop("acme")]).toEqual([true, false]);
    expect(await codeOf(first.kv.get("old"))).toBe("UNAUTHENTICATED");
    const second = await tenant(world, "acme");
    const { storageBytes, usage } = await tenants.get("acme");
    await second.collection("c").insertOne({ n: 1 });

    expect([storageBytes, usage.bytesOut < 100]).toEqual([0, true]);
    expect(await second.kv.get("old")).toBeUndefined();
    // This pipeline would fail on the earlier document, and so tell what it holds.
    const pipeline = [{ $match: { $expr: { $divide: [1, "$n"] } } }];
    const selection = new Encoded(encodeDocument({ pipeline }));
    const { changes } = await executorOf(second).execute({ ...start, from: token, selection }, {});
    expect(changes.filter(({ key, value }) => key ?? value).map(({ type }) => type)).toEqual([
      "insert",
    ]);
    for (const [collection, type] of [
      [undefined, "dropDatabase"],
      ["c", "drop"],
    ] as const) {
      const request = { ...start, collection, withKeys: false, from: token };
      const told = (await executorOf(second).execute(request, {})).changes;
      expect(told.map((change) => change.type)).toEqual([type, "insert"]);
    }
    expect(await codeOf(second.at(version + 1).kv.get("old"))).toBe("MOMENT_TOO_OLD");
  }));

test("with a lead, a tenant reads its own past by date, and not that of a dropped tenant", () =>
  withAccess({ historyMs: 86_400_000 }, async (world) => {
    const { clock } = world.simulation.host("n1");
    const now = async (): Promise<Date> => {
      const date = new Date(clock.wallMs(world.simulation.nowMicros));
      await world.sleep(100);
      return date;
    };
    clock.jump(3_600_000);
    await world.root.kv.put("early", true);
    clock.jump(-3_600_000);
    await (await tenant(world, "acme")).kv.put("k", "first");
    const ofFirst = await now();
    await world.root.tenants().drop("acme");
    const second = await tenant(world, "acme");

    await second.kv.put("k", "second");

    expect(await second.at(await now()).kv.get("k")).toBe("second");
    expect(await codeOf(second.at(ofFirst).kv.get("k"))).toBe("MOMENT_TOO_OLD");
  }));

test("dropping a tenant revokes the roles and grants that name it, and no others", () =>
  withAccess({ nodes: THREE }, async (world) => {
    const { users } = world;
    await tenant(world, "acme");
    const kept = { access: "read", database: "app" } as const;
    await users.setRole("reports", [{ access: "read", database: "acme" }, kept]);
    await users.create("ada", { password: "ada", roles: ["write@acme", "read@acme2"] });
    const direct = await users.createApiKey("direct", { roles: ["read@acme"] });
    const byRole = await users.createApiKey("byRole", { roles: ["reports"] });
    const open = await world.connect({ apiKey: direct }, "acme");

    await world.root.tenants().drop("acme");
    await (await tenant(world, "acme")).kv.put("k", 1);

    const logins = [{ apiKey: direct }, { apiKey: byRole }, { user: "ada", password: "ada" }];
    const attempts = [open.kv.get("k"), ...logins.map((login) => world.connect(login, "acme"))];
    expect(await Promise.all(attempts.map(codeOf))).toEqual(Array(4).fill("FORBIDDEN"));
    const { accounts } = world.node(await world.leader());
    expect(accounts.roles.get("reports")).toEqual([kept]);
    expect(accounts.user("ada")?.roles).toEqual(["read@acme2"]);
  }));

test("a role that is granted while its tenant is being dropped is revoked when the drop ends", () =>
  withAccess({}, async (world) => {
    await tenant(world, "acme");
    await world.users.create("ada", { password: "ada" });
    const { accounts } = world.node("n1");
    await accounts.commit(() => {
      const value = { ...accounts.tenants.get("acme")!, state: "dropping" };
      return [{ type: "put", key: ["tenants", "acme"], value }];
    });
    await accounts.change({ action: "changeUser", name: "ada", grant: ["read@acme"] }, {});

    await world.root.tenants().drop("acme");

    expect(accounts.user("ada")?.roles).toEqual([]);
  }));

test.each(["read@acme", "reports"])(
  "while a key has the role %s, which names a database, a tenant of that name must be adopted",
  (role) =>
    withAccess({}, async (world) => {
      await world.users.setRole("reports", [{ access: "read", database: "acme" }]);
      const apiKey = await world.users.createApiKey("old", { roles: [role] });

      const refusal = await failureOf(tenant(world, "acme"));
      await (await tenant(world, "acme", { adopt: true })).kv.put("k", 1);

      expect(refusal).toMatchObject({
        code: "TENANT_EXISTS",
        message: expect.stringContaining(`"old" has the role ${role}`),
      });
      expect(await (await world.connect({ apiKey }, "acme")).kv.get("k")).toBe(1);
    }),
);

test("only an account with a role for all databases reads the outdated copy of a moved tenant", () =>
  withAccess({}, async (world) => {
    await (await tenant(world, "acme")).kv.put("k", 1);
    const apiKey = await world.users.createApiKey("reports", { roles: ["read@acme"] });
    const reports = await world.connect({ apiKey }, "acme");

    await world.root.tenants().setState("acme", "moved", "kvs://b:5000/acme");

    expect(await codeOf(reports.kv.get("k"))).toBe("TENANT_MOVED");
    expect(await (await world.connect(ROOT, "acme")).kv.get("k")).toBe(1);
  }));

test("at its quota of storage a tenant reads and deletes, and then writes again", () =>
  withAccess({}, async (world) => {
    const acme = await tenant(world, "acme", { quotas: { storageBytes: 50_000 } });
    const other = await tenant(world, "other");
    const items = acme.collection("items");
    let count = 0;
    while (count < 200 && (await codeOf(items.insertOne({ n: count, text: KILOBYTE }))) === "ok") {
      count++;
      await world.sleep(50);
    }

    const codes = [
      await codeOf(acme.kv.put("k", 1)),
      await codeOf(acme.transaction((tx) => tx.put("k", 1))),
      await codeOf(items.updateMany({}, { $set: { a: 1 } })),
      await codeOf(items.createIndex({ n: 1 })),
      await codeOf(acme.changeCollection("items", { validator: { a: 1 } })),
      await codeOf(items.find({}).toArray()),
      await codeOf(acme.kv.batch([{ type: "delete", key: "k" }])),
      await codeOf(other.kv.put("k", 1)),
      await codeOf(items.deleteMany({ n: { $lt: 30 } })),
    ];
    await world.sleep(1000);

    expect(count).toBeGreaterThan(45);
    expect(count).toBeLessThan(60);
    expect(codes.join(" ")).toBe(`${"QUOTA_EXCEEDED ".repeat(5)}ok ok ok ok`);
    expect(await codeOf(acme.kv.put("k", 1))).toBe("ok");
  }));

test("all accounts of a tenant share its rate and its connections, and a change holds at once", () =>
  withAccess({}, async (world) => {
    const { clock } = world.environment;
    const acme = await tenant(world, "acme");
    const apiKey = await world.users.createApiKey("k", { tenant: "acme", roles: ["read"] });
    const byKey = await world.connect({ apiKey }, "acme");
    const tookMs = async (...all: ConnectedDatabase[]): Promise<number> => {
      const beganMs = clock.monotonicMs();
      await Promise.all(all.flatMap((db) => Array.from({ length: 20 }, () => db.kv.get("k"))));
      return clock.monotonicMs() - beganMs;
    };

    await world.root.tenants().setQuotas("acme", { requestsPerSecond: 10, connections: 2 });

    expect(await tookMs(acme, byKey)).toBeGreaterThan(2500);
    expect(await tookMs(await tenant(world, "other"))).toBeLessThan(100);
    expect(await failureOf(logIn(world, "acme"))).toMatchObject({
      code: "RATE_LIMITED",
      details: { scope: "tenant", limit: "connections" },
    });
    await world.root.tenants().setQuotas("acme", { requestsPerSecond: 0 });
    expect((await world.root.tenants().get("acme")).quotas).toEqual({ connections: 2 });
    expect(await tookMs(acme, byKey)).toBeLessThan(100);
  }));

test("a query of a tenant gets no more memory than its quota", () =>
  withAccess({}, async (world) => {
    const acme = await tenant(world, "acme");
    const items = acme.collection("items");
    await items.insertMany([1, 2, 3].map((n) => ({ n, text: KILOBYTE.repeat(400) })));
    const run = (): Promise<string> => codeOf(items.updateMany({}, { $inc: { n: 1 } }));
    const before = await run();

    await world.root.tenants().setQuotas("acme", { queryMemoryBytes: 1 << 20 });

    expect([before, await run()]).toEqual(["ok", "TXN_TOO_LARGE"]);
  }));

/** A tenant with 1 MB for its queries, and more documents than one step of a cursor has. */
async function smallTenant(world: AccessWorld, name: string): Promise<ConnectedDatabase> {
  const db = await tenant(world, name, { quotas: { queryMemoryBytes: 1 << 20 } });
  const items = Array.from({ length: 1600 }, (_, n) => ({ n, text: `${n} ${"x".repeat(100)}` }));
  await db.collection("items").insertMany(items);
  return db;
}

/** Starts work until one is refused. @returns How many were not, and the refusal. */
async function untilRefused(start: (at: number) => Promise<unknown>): Promise<[number, string]> {
  for (let count = 0; count < 50; count++) {
    const code = await codeOf(start(count));
    if (code !== "ok") return [count, code];
  }
  return [50, "ok"];
}

test.each([
  ["sorts", (db: ConnectedDatabase) => db.collection("items").find({ sort: { text: -1 } })],
  [
    "groups",
    (db: ConnectedDatabase) => db.collection("items").aggregate([{ $group: { _id: "$text" } }]),
  ],
])("the open %s of a tenant share its quota of memory over all its connections", (_, query) =>
  withAccess({}, async (world) => {
    const [acme, other] = [await smallTenant(world, "acme"), await smallTenant(world, "other")];
    const both = [acme, await logIn(world, "acme")];
    const cursors: AsyncIterator<unknown>[] = [];

    const [count, code] = await untilRefused((at) => {
      cursors.push(query(both[at % 2]!)[Symbol.asyncIterator]());
      return cursors.at(-1)!.next();
    });

    expect(`${count} ${code}`).toMatch(/^[2-8] MEMORY_LIMIT$/);
    expect(await query(other).toArray()).toHaveLength(1600);
    expect(await acme.collection("items").findOne({ n: 7 })).toMatchObject({ n: 7 });
    for (const cursor of cursors) await cursor.return?.();
    for (let left = count + 1; left > 0; left--)
      expect(await query(acme).toArray()).toHaveLength(1600);
  }),
);

test("the live queries and the updates of a tenant share its quota of memory", () =>
  withAccess({}, async (world) => {
    const items = (await smallTenant(world, "acme")).collection("items");
    const update = (): Promise<string> => codeOf(items.updateMany({}, { $inc: { n: 1 } }));
    const readers: AsyncIterator<unknown>[] = [];

    const [count, code] = await untilRefused((at) => {
      readers.push(items.find({ filter: { n: { $gte: at } } }).live());
      return readers.at(-1)!.next();
    });

    expect(`${count} ${code}`).toMatch(/^[1-4] MEMORY_LIMIT$/);
    expect(await update()).toBe("MEMORY_LIMIT");
    for (const reader of readers) await reader.return?.();
    await world.sleep(120_000);
    expect([await update(), await update(), await update()]).toEqual(["ok", "ok", "ok"]);
  }));

test("usage counts each request once on any node, through a restart and a new leader", () =>
  withAccess({ nodes: THREE }, async (world) => {
    const tenants = world.root.tenants();
    await (await tenant(world, "acme")).kv.put("k", KILOBYTE.repeat(100));
    const login = { user: "acme", password: "acme", allowPlainCredentials: true };
    const usageSoon = async (): Promise<TenantUsage> => {
      await world.sleep(12_000);
      return (await tenants.get("acme")).usage;
    };
    const readOnEach = async (): Promise<void> => {
      for (const name of THREE) {
        const options = { ...login, directConnection: true };
        await using db = await connectWith(world.environment, `kvs://${name}/acme`, options);
        for (let left = 10; left > 0; left--) await db.kv.get("k", { consistency: "local" });
      }
    };
    const first = await usageSoon();

    await readOnEach();
    const heal = world.isolate(await world.leader()); // its counts wait for the next leader
    await world.sleep(8000);
    heal();
    const second = await usageSoon();
    await world.restart(await world.leader());
    await world.sleep(3000);
    await readOnEach();
    const third = await usageSoon();

    expect([second.requests - first.requests, third.requests - second.requests]).toEqual([30, 30]);
    expect(Math.round((third.bytesOut - first.bytesOut) / 100_000)).toBe(60);
    expect(Math.round(third.bytesIn / 100_000)).toBe(1);
    // 100 KB for the 35 seconds in between.
    expect(third.storageByteHours - first.storageByteHours).toBeGreaterThan(950);
    expect(third.storageByteHours - first.storageByteHours).toBeLessThan(1200);
  }));

test("idle tenants cause no commit", () =>
  withAccess({}, async (world) => {
    await (await tenant(world, "acme")).kv.put("k", 1);
    await world.sleep(12_000);
    const { version } = await world.root.stats();

    await world.sleep(30_000);

    expect((await world.root.stats()).version).toBe(version);
  }));

test("a tenant that floods is refused beyond its part of the requests, and another is served", () =>
  withAccess({ requestsMax: 80 }, async (world) => {
    const [acme, other] = [await tenant(world, "acme"), await tenant(world, "other")];
    const locking = await acme.begin();
    await locking.getForUpdate("k");
    const apiKey = await world.users.createApiKey("k", { tenant: "acme", roles: ["write"] });
    const wire = await world.wire();
    await wire.ask(helloOf(apiKey, "acme"));
    const put = [RequestCode.PUT, encodeKey("k"), encodeDocument(1), null, null] as const;

    const last = await wire.ask(...Array.from({ length: 100 }, () => put));

    expect(last.code).toBe("OVERLOADED");
    expect(await codeOf(other.kv.put("k", 1))).toBe("ok");
  }));

test("a tenant has at most a thousand open transactions over all its connections", () =>
  withAccess({}, async (world) => {
    const [acme, other] = [await tenant(world, "acme"), await tenant(world, "other")];
    const second = await logIn(world, "acme");

    const [first] = await Promise.all(Array.from({ length: 1000 }, () => acme.begin()));

    expect(await codeOf(second.begin())).toBe("TOO_MANY_TRANSACTIONS");
    expect(await codeOf(other.begin())).toBe("ok");
    await first!.rollback();
    expect(await codeOf(second.begin())).toBe("ok");
  }));

test("a drop that loses its leader at any moment is finished, and leaves nothing for a later tenant", () =>
  withAccess({ nodes: THREE }, async (world) => {
    const tenants = world.root.tenants();
    for (const afterMs of [2, 6, 12, 20, 30]) {
      const name = `cut-${afterMs}`;
      const db = await tenant(world, name);
      for (const each of ["a", "b", "c"]) await db.collection(each).insertOne({});
      await db.close();

      const dropping = codeOf(tenants.drop(name));
      await world.sleep(afterMs);
      await world.restart(await world.leader());

      expect(await dropping).toBe("ok");
      expect(await codeOf(tenants.get(name))).toBe("TENANT_UNKNOWN");
      expect(await (await tenant(world, name)).collections()).toEqual([]);
    }
  }));

test("a report of usage whose answer is lost is counted once", () =>
  withAccess({ nodes: THREE }, async (world) => {
    await tenant(world, "acme");
    const [leader, follower] = [await world.leader(), await world.follower()];
    const options = {
      user: "acme",
      password: "acme",
      allowPlainCredentials: true,
      directConnection: true,
    };
    await using db = await connectWith(world.environment, `kvs://${follower}/acme`, options);
    const counted = (): number => world.node(leader).accounts.usage.ofTenants.get("acme")!.requests;

    await db.kv.get("k", { consistency: "local" });
    await world.until(() => counted() > 0);
    const heal = world.isolate(follower);
    await world.sleep(8000);
    heal();
    await db.kv.get("k", { consistency: "local" });
    await world.sleep(20_000);

    expect((await world.root.tenants().get("acme")).usage.requests).toBe(2);
  }));

test("only the latest restore of a tenant writes it and ends, and a suspension outlasts it", () =>
  withAccess({}, async (world) => {
    const [tenants, name] = [world.root.tenants(), "acme"];
    await tenant(world, name);
    const { environment } = world;
    const take = async (step: Omit<MoveStep, "name">): Promise<MoveProgress> =>
      hostedExecutor(world.root as never).execute(
        { type: "moveTenant", step: { ...step, name } },
        {},
      );
    const begin = async (password: string): Promise<[number, ConnectedDatabase]> => {
      const verifier = await scramVerifier(hashesOf(environment), environment.random, password);
      const { attempt, user } = await take({ action: "beginRestore", verifier });
      return [attempt, await world.connect({ user: user!, password }, name)];
    };
    const [first, early] = await begin("first");
    const [second, late] = await begin("second");

    const codes = [
      await codeOf(early.kv.put("k", 1)),
      await codeOf(take({ action: "endRestore", attempt: first })),
      await codeOf((await world.connect(ROOT, name)).kv.put("k", 1)),
      await codeOf(tenants.resume(name)),
      await codeOf(take({ action: "begin" })),
      await codeOf(late.kv.put("k", 2)),
      await codeOf(take({ action: "endRestore", attempt: second })),
    ];

    expect(codes.join(" ")).toBe(
      "UNAUTHENTICATED VERSION_MISMATCH TENANT_READ_ONLY TENANT_SUSPENDED TENANT_SUSPENDED ok ok",
    );
    expect(await codeOf(late.kv.put("k", 3))).not.toBe("ok");
    expect(await (await logIn(world, name)).kv.get("k")).toBe(2);
    const [third] = await begin("third");
    await tenants.suspend(name);
    await take({ action: "endRestore", attempt: third });
    expect((await tenants.get(name)).state).toBe("suspended");
  }));

test("an administrator who has written a suspended tenant is refused once its restore begins", () =>
  withAccess({}, async (world) => {
    const { environment, root } = world;
    await tenant(world, "acme");
    await root.tenants().suspend("acme");
    const inAcme = await world.connect(ROOT, "acme");
    await inAcme.kv.put("k", 1);
    const verifier = await scramVerifier(hashesOf(environment), environment.random, "restorer");
    const step = { action: "beginRestore", name: "acme", verifier } as const;

    await hostedExecutor(root as never).execute({ type: "moveTenant", step }, {});

    expect(await codeOf(inAcme.kv.put("k", 2))).toBe("TENANT_READ_ONLY");
  }));
