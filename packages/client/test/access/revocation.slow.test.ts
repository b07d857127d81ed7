import { decodeDocument, encodeDocument, encodeKey } from "@kvs/codec";
import { RequestCode, SCRAM_ITERATIONS_MIN, SCRAM_SALT_BYTES } from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { seeds } from "../../../../tools/toolchain/seeds.ts";
import {
  type AccessWorld,
  type Answered,
  type Asked,
  SPARE,
  THREE,
  codeOf,
  helloOf,
  withAccess,
} from "./access-world.ts";

const GET: Asked = [RequestCode.GET, encodeKey("k")];
const GET_STALE: Asked = [RequestCode.RELAXED, null, 0, ...GET];

/** The value that a get has found, or the code of its error. */
function valueOf({ code, fields: [value] }: Answered): unknown {
  return code === "ok" ? value && decodeDocument(value as Uint8Array) : code;
}

test("removing, disabling, a new password and a name used anew each end the user's connections", () =>
  withAccess({}, async (world) => {
    const { users } = world;
    const changes: Record<string, () => Promise<void>> = {
      a: () => users.remove("a"),
      b: () => users.change("b", { isDisabled: true }),
      c: () => users.change("c", { password: "another" }),
      d: () => users.remove("d").then(() => users.create("d", { password: "x", roles: ["write"] })),
    };

    for (const [name, change] of Object.entries(changes)) {
      const database = await world.user(name, "write");
      await (await database.begin()).put("locked", name);
      await change();

      expect((await world.root.stats()).transactions.locks).toBe(0);
      expect([name, await codeOf(database.kv.get("k"))]).toEqual([name, "UNAUTHENTICATED"]);
    }
  }));

test("refused changes of a password do not hold up the removal of their sender", () =>
  withAccess({ nodes: THREE }, async (world) => {
    const leader = await world.leader();
    const wire = await world.wire(leader);
    await wire.ask(helloOf(await world.users.createApiKey("k", { roles: [] }), "default"));
    for (const name of THREE) {
      if (name !== leader) world.simulation.network.override(leader, name, { delayMinMs: 60 });
    }
    const [salt, proof] = [new Uint8Array(SCRAM_SALT_BYTES), new Uint8Array(32)];
    const verifier = { salt, iterations: SCRAM_ITERATIONS_MIN, storedKey: proof, serverKey: proof };
    const change = encodeDocument({ action: "changePassword", name: "root", verifier, proof });
    const refused = wire.ask(
      ...Array.from({ length: 500 }, (): Asked => [RequestCode.CHANGE_ACCOUNTS, change]),
    );
    await world.sleep(50);

    expect(await codeOf(world.users.revokeApiKey("k"))).toBe("ok");
    expect((await refused).code).toBe("FORBIDDEN");
  }));

test("a cursor and a copy end at their next step", () =>
  withAccess({}, async (world) => {
    for (const key of ["a", "b", "c"]) await world.root.kv.put(key, 1);
    const roles = ["read", "backup"];
    const wire = await world.loggedIn("n1", await world.users.createApiKey("k", { roles }));
    const scan = await wire.ask([RequestCode.SCAN, null, null, 0, null, 1]);
    const copy = await wire.ask([RequestCode.COPY, 1]);
    const step = async ({ fields }: Answered): Promise<string> =>
      (await wire.ask([RequestCode.CURSOR_NEXT, fields[0]!, 1])).code;
    const before = [await step(scan), await step(copy)];

    await world.users.changeApiKey("k", { revoke: roles });

    expect(before).toEqual(["ok", "ok"]);
    expect([await step(scan), await step(copy)]).toEqual(["FORBIDDEN", "FORBIDDEN"]);
    expect((await world.root.stats()).openCursors).toBe(0);
  }));

test("a transaction is rolled back when a right is lost with which it has written, and not for another", () =>
  withAccess({}, async (world) => {
    const { users, root } = world;
    for (const collection of ["a", "b"])
      await users.setRole(collection, [{ access: "write", collection }]);
    const ada = await world.user("ada", "a", "b");
    const [lost, kept] = [await ada.begin(), await ada.begin()];
    await lost.collection("a").insert({ _id: "1", by: "ada" });
    await kept.collection("b").insert({ _id: "1" });

    await users.revoke("ada", "a");

    await root.collection("a").insert({ _id: "1", by: "root" }); // the lock is free
    await users.grant("ada", "a");
    expect([await codeOf(lost.commit()), await codeOf(kept.commit())]).toEqual(["FORBIDDEN", "ok"]);
    expect(await root.collection("a").get("1")).toMatchObject({ by: "root" });
  }));

test("a revocation rolls back each of many open transactions", () =>
  withAccess({}, async (world) => {
    const ada = await world.user("ada", "write", "read");
    for (let key = 0; key < 70; key++) await (await ada.begin()).put(key, 1);

    await world.users.revoke("ada", "write");

    expect((await world.root.stats()).transactions).toMatchObject({ open: 0, locks: 0 });
  }));

test.each([
  [255, "ok"],
  [256, "FORBIDDEN"],
])("after an unrelated grant, a transaction that wrote %i collections commits: %s", (count, code) =>
  withAccess({}, async (world) => {
    const transaction = await (await world.user("ada", "write")).begin();
    for (let at = 0; at < count; at++) await transaction.collection(`c${at}`).delete("a");
    await transaction.get("k");

    await world.users.grant("ada", "monitor");

    expect(await codeOf(transaction.commit())).toBe(code);
  }),
);

test("a connection that revokes its own key gets the answer, and is then closed", () =>
  withAccess({}, async (world) => {
    const apiKey = await world.users.createApiKey("k", { roles: ["admin"] });
    const wire = await world.loggedIn("n1", apiKey);
    const change = encodeDocument({ action: "removeKey", name: "k" });

    const { code } = await wire.ask([RequestCode.CHANGE_ACCOUNTS, change]);

    expect([code, (await wire.ask(GET)).code]).toEqual(["ok", "UNAUTHENTICATED"]);
    await world.until(() => wire.isClosed);
  }));

test("a suspension closes the idle connections of its tenant", () =>
  withAccess({}, async (world) => {
    await world.root.tenants().create("app");
    const apiKey = await world.users.createApiKey("k", { tenant: "app", roles: ["read"] });
    const wire = await world.loggedIn("n1", apiKey);

    await world.root.tenants().suspend("app");

    await world.until(() => wire.isClosed);
    expect((await wire.ask(GET)).code).toBe("TENANT_SUSPENDED");
  }));

test("a revocation is answered after the writes that began before it, whose answers show nothing new", () =>
  withAccess({}, async (world) => {
    await world.root.collection("c").insert({ _id: "1", text: "old" });
    const ada = await world.user("ada", "write");
    await ada.kv.put("k", 0);
    const holder = await world.root.begin();
    await holder.put("k", 1);
    await holder.collection("c").update("1", { text: "new" });
    const ended: string[] = [];
    const note = (name: string, call: Promise<unknown>): Promise<unknown> =>
      codeOf(call).then((code) => ended.push(`${name} ${code}`));
    const calls = [
      note("put", ada.kv.put("k", 2)),
      note("modify", ada.collection("c").findOneAndUpdate({ _id: "1" }, { $set: { n: 1 } })),
    ];
    await world.sleep(50);

    calls.push(note("revoke", world.users.revoke("ada", "write")));
    await world.sleep(500);
    const early = [...ended];
    await holder.commit();
    await Promise.all(calls);

    expect(early).toEqual([]);
    expect(ended.toSorted()).toEqual(["modify FORBIDDEN", "put ok", "revoke ok"]);
  }));

test.for([
  { way: "the log", logEntries: 10_000 },
  { way: "a snapshot", logEntries: 10 },
])(
  "a node that catches up by $way shows nothing newer than the rights of its caller",
  ({ logEntries }) =>
    withAccess({ nodes: THREE, logEntries }, async (world) => {
      const { users, root } = world;
      const name = await world.follower();
      await root.kv.put("k", "old");
      const apiKey = await users.createApiKey("k", { roles: ["read"] });
      const wire = await world.loggedIn(name, apiKey);
      await wire.ask(GET);
      const { statePath } = world.node(name);
      const heal = world.isolate(name);
      await users.changeApiKey("k", { revoke: ["read"] });
      await (logEntries === 10 ? world.truncateLog("new") : root.kv.put("k", "new"));

      const seen = [valueOf(await wire.ask(GET_STALE))];
      heal();
      while (seen.at(-1) === "old") seen.push(valueOf(await wire.ask(GET_STALE)));

      expect([...new Set(seen)]).toEqual(["old", "FORBIDDEN"]);
      expect(world.node(name).statePath !== statePath).toBe(logEntries === 10);
    }),
);

test("a read that waits for its node to catch up is checked again; a right that is new there counts", () =>
  withAccess({ nodes: THREE }, async (world) => {
    const { users, root, simulation } = world;
    const [leader, name] = [await world.leader(), await world.follower()];
    const wire = await world.loggedIn(name, await users.createApiKey("k", { roles: ["read"] }));
    const behind = async (change: () => Promise<void>, asked: Asked): Promise<Answered> => {
      const slow = simulation.network.override(leader, name, { delayMinMs: 60 });
      await change();
      await root.kv.put("k", "new");
      const answered = await wire.ask(asked);
      slow.heal();
      return answered;
    };
    const revoke = (): Promise<void> => users.changeApiKey("k", { revoke: ["read"] });
    const grant = (): Promise<void> => users.changeApiKey("k", { grant: ["read"] });

    expect(valueOf(await behind(revoke, GET))).toBe("FORBIDDEN");
    expect(valueOf(await behind(grant, GET))).toBe("new");
    expect((await behind(revoke, [RequestCode.SCAN, null, null, 0, null, 9])).code).toBe(
      "FORBIDDEN",
    );
  }));

test("a node that lags admits a caller whose first right in the database is new", () =>
  withAccess({ nodes: THREE }, async (world) => {
    const [leader, name] = [await world.leader(), await world.follower()];
    const apiKey = await world.users.createApiKey("k", { roles: [] });
    await world.until(() => world.node(name).accounts.keys.size === 1);
    const wire = await world.wire(name);
    world.simulation.network.override(leader, name, { delayMinMs: 60 });

    await world.users.changeApiKey("k", { grant: ["read"] });

    expect((await wire.ask(helloOf(apiKey))).code).toBe("ok");
  }));

test("a stranger on a node with an empty disk reads nothing of the time before the accounts", () =>
  withAccess({ isEmpty: true }, async (world) => {
    await world.root.kv.put("k", "secret");
    for (let count = 0; count < 40; count++) await world.root.kv.put("long", "x".repeat(50_000));
    await world.createRoot();
    const { network } = world.simulation;
    const slow = network.override("n1", SPARE, { bandwidthBytesPerSecond: 4_000_000 });
    await world.join();
    const hasPast = async (): Promise<boolean> =>
      (await storedOn(world, SPARE)) && !world.node(SPARE).accounts.hasAccounts;
    while (!(await hasPast())) await world.sleep(5);
    const cut = network.partition([["n1"], [SPARE]]);
    await world.node(SPARE).store.sync();

    const seen = [];
    for (const isRestarted of [false, true]) {
      if (isRestarted) await world.restart(SPARE);
      const wire = await world.loggedIn(SPARE);
      seen.push(
        await hasPast(),
        (await wire.ask(GET_STALE)).code,
        (await wire.ask([RequestCode.STATS])).code,
      );
    }
    const waiting = await world.loggedIn(SPARE);
    cut.heal();
    slow.heal();
    await world.until(() => waiting.isClosed);

    expect(seen).toEqual([true, "NOT_LEADER", "NOT_LEADER", true, "NOT_LEADER", "NOT_LEADER"]);
    expect(valueOf(await waiting.ask(GET))).toBe("UNAUTHENTICATED");
  }));

async function storedOn(world: AccessWorld, name: string): Promise<boolean> {
  const { replica } = await world.node(name).open("app");
  return (
    (await replica!.relaxed({ maxStalenessMs: Infinity, minVersion: 0 }).getRaw(encodeKey("k"))) !==
    undefined
  );
}

/**
 * The value is odd exactly while the key has no rights: it is written after a revocation and replaced before the next
 * grant. So whoever reads an odd value has read under rights from another time.
 */
test.for(seeds(2))("rights are revoked while leaders change and nodes fail, seed %i", (seed) =>
  withAccess({ nodes: THREE, seed, logEntries: 12 }, async (world) => {
    const { users, root, environment } = world;
    const { random } = environment;
    await users.setRole("lobby", [{ access: "read", collection: "lobby" }]);
    const apiKey = await users.createApiKey("k", { roles: ["lobby", "read"] });
    await root.kv.put("k", 0);
    const seen = new Set<unknown>();
    const state = { isOver: false };
    const read = async (name: string, asked: Asked): Promise<void> => {
      while (!state.isOver) {
        const wire = await world.wire(name).catch(() => undefined);
        let isOpen = (await wire?.ask(helloOf(apiKey)))?.code === "ok";
        for (; isOpen && !state.isOver; isOpen = !wire!.isClosed) {
          seen.add(valueOf(await wire!.ask(asked)));
          await world.sleep(random.below(20));
        }
        await world.sleep(50);
      }
    };
    const readers = THREE.flatMap((name) => [read(name, GET), read(name, GET_STALE)]);
    const faults = [
      async (leader: string) => world.simulation.after(400, world.isolate(leader)),
      (leader: string) => {
        // A wire sends no pings, so it would wait for ever on a connection that is half-open.
        world.simulation.network.resetConnections("client", leader);
        return world.restart(leader);
      },
      async () => void (await codeOf(root.cluster().transferLeadership())),
    ];

    for (let round = 0; round < 6; round++) {
      const fault = world
        .sleep(random.below(10))
        .then(async () => faults[round % 3]!(await world.leader()));
      await users.changeApiKey("k", { revoke: ["read"] });
      await root.kv.put("k", 2 * round + 1);
      await Promise.all([fault, world.sleep(100)]);
      await root.kv.put("k", 2 * round + 2);
      await users.changeApiKey("k", { grant: ["read"] });
      await world.sleep(100);
    }
    state.isOver = true;
    await Promise.all(readers);

    const values = [...seen].filter((value) => typeof value === "number");
    expect(values.filter((value) => value % 2 === 1)).toEqual([]);
    expect(values.length).toBeGreaterThan(3);
    expect(seen).toContain("FORBIDDEN");
  }),
);
