import { encodeDocument } from "@kvs/codec";
import {
  type ExecutorDatabase,
  RequestCode,
  parseApiKey,
  scramVerifier,
} from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { ROOT, THREE, codeOf, withAccess } from "./access-world.ts";

test("the first account is an administrator with a password, and ends the time without logins", () =>
  withAccess({ isEmpty: true }, async (world) => {
    const { users } = world;
    const stranger = await world.loggedIn("n1");

    const refused = [
      await codeOf(users.create("ada", { password: "secret", roles: ["write", "admin@app"] })),
      await codeOf(users.create("ada", { roles: ["admin"] })),
      await codeOf(users.createApiKey("ci", { roles: ["admin"] })),
    ];
    await world.createRoot();

    expect(refused).toEqual(["ACCOUNT_NEEDED", "ACCOUNT_NEEDED", "ACCOUNT_NEEDED"]);
    expect((await stranger.ask([RequestCode.STATS])).code).toBe("UNAUTHENTICATED");
    expect(await codeOf(world.connect())).toBe("UNAUTHENTICATED");
  }));

test("users, roles and keys are listed as they were made, without secrets, also after a power cut", () =>
  withAccess({}, async (world) => {
    const { users, environment } = world;
    const grants = [{ access: "write", collection: "events", operations: ["insert"] }] as const;
    const expiresAtMs = Math.floor(environment.clock.wallMs()) + 3_600_000;
    await users.setRole("ingest", grants);
    await users.create("ada", { roles: ["read", "ingest@app"], limits: { connections: 3 } });
    await users.change("ada", { grant: ["monitor"], revoke: ["read"], isDisabled: true });
    const key = await users.createApiKey("ci", { roles: ["ingest"], expiresAtMs });
    await users.changeApiKey("ci", { grant: ["read@app"], limits: { requestsPerSecond: 5 } });

    await world.restart("n1");

    const createdAtMs = expect.any(Number) as number;
    const user = { createdAtMs, limits: {}, hasPassword: true, isDisabled: false };
    expect(await users.list()).toEqual([
      {
        createdAtMs,
        name: "ada",
        roles: ["ingest@app", "monitor"],
        limits: { connections: 3 },
        hasPassword: false,
        isDisabled: true,
      },
      { ...user, name: "root", roles: ["admin"] },
    ]);
    expect(await users.apiKeys()).toEqual([
      {
        name: "ci",
        id: parseApiKey(key)!.id,
        roles: ["ingest", "read@app"],
        limits: { requestsPerSecond: 5 },
        createdAtMs,
        expiresAtMs,
      },
    ]);
    const roles = await users.roles();
    expect(roles.map(({ name }) => name).join()).toBe(
      "admin,backup,ingest,monitor,read,readWrite,ruled,write",
    );
    expect(roles[2]).toEqual({ name: "ingest", grants, isBuiltIn: false });
  }));

test("a list longer than one step is whole and in order", () =>
  withAccess({}, async ({ users }) => {
    const names = Array.from({ length: 40 }, (_, at) => `x${100 + at}`);
    for (const name of names.toReversed()) await users.setRole(name, []);

    const listed = (await users.roles()).filter(({ isBuiltIn }) => !isBuiltIn);

    expect(listed.map(({ name }) => name)).toEqual(names);
  }));

test("a name is one name however its letters are composed, and shows all that it holds", () =>
  withAccess({}, async (world) => {
    const { users } = world;
    await users.create("Zoe\u0308", { password: "secret", roles: ["read"] });

    const again = await codeOf(users.create("Zo\u00EB"));
    const login = await codeOf(world.connect({ user: "Zoe\u0308", password: "secret" }));
    const hidden = [
      "",
      " a",
      "a\nb",
      "a\u001B[2J",
      "a\u202Eb",
      "a\u200Bb",
      "\uD800",
      "a".repeat(129),
    ];

    expect([again, login]).toEqual(["ACCOUNT_EXISTS", "ok"]);
    for (const name of hidden) expect(await codeOf(users.create(name))).toBe("BAD_OPTION");
  }));

test("a change that cannot be meant is refused, and says why", () =>
  withAccess({}, async ({ users }) => {
    await users.setRole("held", [{ access: "read" }]);
    await users.create("ada", { roles: ["held@app"] });
    const role = (grant: object): Promise<void> => users.setRole("r", [grant as never]);
    const many = Array.from({ length: 32 }, (_, at) => `read@d${at}`);

    const refusals: [() => Promise<unknown>, RegExp][] = [
      [() => users.grant("bob", "read"), /ACCOUNT_UNKNOWN: the user "bob" does not exist/],
      [() => users.grant("ada", "raed"), /ACCOUNT_UNKNOWN: the role "raed" does not exist/],
      [() => users.grant("ada", "backup@app"), /the role "backup" applies to all databases/],
      [() => users.grant("ada", ...many), /at most 32 roles/],
      [() => users.revoke("ada", "held"), /does not have the role held; its roles are: held@app/],
      [() => users.removeRole("held"), /ACCOUNT_NEEDED: the role held is still granted to "ada"/],
      [() => users.setRole("read", []), /built-in role/],
      [() => users.revokeApiKey("ci"), /ACCOUNT_UNKNOWN/],
      [() => users.createApiKey("ci", { expiresAtMs: 3600 }), /must be a time in the future/],
      [() => users.create("bob", { password: "" }), /the password must be a string/],
      [() => role({ access: "read", colection: "a" }), /collection/],
      [() => role({ access: "read", operations: [] }), /omit it to allow all operations/],
      [() => role({ access: "read", operations: ["select"] }), /unknown operation "select"/],
      [() => role({ access: "read", operations: ["insert"] }), /insert requires write access/],
      [() => role({ access: "admin", database: "a", operations: ["copy"] }), /all databases/],
    ];

    for (const [call, message] of refusals) await expect(call()).rejects.toThrow(message);
  }));

test("the server checks a change itself", () =>
  withAccess({}, async (world) => {
    const wire = await world.loggedIn(
      "n1",
      await world.users.createApiKey("k", { roles: ["admin"] }),
    );
    const ask = (change: object) =>
      [RequestCode.CHANGE_ACCOUNTS, encodeDocument(change as never)] as const;
    const bytes = new Uint8Array(32);
    const verifier = { salt: bytes.slice(16), iterations: 1, storedKey: bytes, serverKey: bytes };
    const malformed = [
      [],
      { action: "constructor", name: "a" },
      { action: "createUser", name: "a", verifier },
      { action: "createUser", name: "a", stamp: "mine" },
      { action: "createKey", name: "a" },
      { action: "setRole", name: "a", grants: [{ access: "read", filter: { owner: "a" } }] },
    ];

    for (const change of malformed) expect((await wire.ask(ask(change))).code).toBe("BAD_OPTION");
  }));

test("some user can always administer the accounts, even if two remove each other at once", () =>
  withAccess({}, async (world) => {
    const { users } = world;
    await users.createApiKey("ci", { roles: ["admin"] });
    const alone = [
      await codeOf(users.remove("root")),
      await codeOf(users.revoke("root", "admin")),
      await codeOf(users.change("root", { isDisabled: true })),
    ];
    await users.setRole("keeper", [{ access: "admin", operations: ["changeAccounts"] }]);
    const ada = await world.user("ada", "admin");
    await world.user("bob", "admin");
    await Promise.all([users.create("eve"), ada.users().create("joe")]); // both have a session now

    const ahead = Array.from({ length: 30 }, () => users.setRole("r", [])); // both wait behind these
    const second = world.sleep(1).then(() => ada.users().remove("root"));
    const both = await Promise.all([users.remove("ada"), second].map(codeOf));
    await Promise.all(ahead);
    const bob = (await world.connect({ user: "bob", password: "bob" })).users();
    await bob.change("bob", { grant: ["keeper"], revoke: ["admin"] });
    await bob.remove("root");

    expect(alone).toEqual(["ACCOUNT_NEEDED", "ACCOUNT_NEEDED", "ACCOUNT_NEEDED"]);
    expect(both).toEqual(["ok", "UNAUTHENTICATED"]);
    expect(await codeOf(bob.setRole("keeper", []))).toBe("ACCOUNT_NEEDED");
  }));

test("a user changes its own password by proving the old one, and no other user's", () =>
  withAccess({}, async (world) => {
    const { hashes, random, clock } = world.environment;
    await world.users.create("ada", { password: "old" });
    const ada = await world.connect({ user: "ada", password: "old" }, "default");
    const other = await world.connect({ user: "ada", password: "old" }, "default");
    const verifier = await scramVerifier(hashes!, random, "mine");
    const change = {
      action: "changePassword",
      name: "root",
      verifier,
      proof: verifier.storedKey,
    } as const;
    const { executor } = ada as unknown as ExecutorDatabase;

    const foreign = executor.execute({ type: "changeAccounts", change }, {});
    await expect(foreign).rejects.toThrow(/FORBIDDEN: only a user's own password/);
    await expect(ada.users().changePassword("guess", "new")).rejects.toThrow(
      /old password is wrong/,
    );
    const guessedMs = clock.monotonicMs();
    await ada.users().changePassword("old", "new");

    expect(clock.monotonicMs() - guessedMs).toBeGreaterThan(900); // of virtual time
    await world.sleep(2000);
    expect(await codeOf(ada.cluster().getClusterStatus())).toBe("ok");
    expect(await codeOf(other.cluster().getClusterStatus())).toBe("UNAUTHENTICATED");
    expect(await codeOf(world.connect({ user: "ada", password: "new" }, "default"))).toBe("ok");
    expect(await codeOf(world.connect(ROOT))).toBe("ok");
  }));

test("a change whose answer is lost is made once, and the key that it made is the one returned", () =>
  withAccess({ nodes: THREE }, async (world) => {
    const leader = await world.leader();
    const { accounts } = world.node(await world.follower());
    await world.users.create("ada");
    world.simulation.network.cut(leader, "client");

    const made = world.users.createApiKey("ci", { roles: ["read"] });
    await world.until(() => accounts.keys.size === 1);
    world.simulation.host(leader).kill();

    const reader = await world.connect({ apiKey: await made });
    expect(await codeOf(reader.kv.get("a"))).toBe("ok");
    expect(await world.users.apiKeys()).toHaveLength(1);
  }));

test("a database in this process has no users, and says where there are some", () =>
  withAccess({}, async (world) => {
    const local = (await world.node("n1").open("app")) as ExecutorDatabase;

    expect(() => local.users()).toThrow(/BAD_OPTION: .* use connect instead of open/);
  }));

test("a change of limits keeps those that it omits, and only null or an empty object removes any", () =>
  withAccess({}, async ({ users }) => {
    await users.create("ada", { limits: { connections: 3, bytesPerSecond: 1000 } });
    const after = async (limits: object): Promise<unknown> => {
      await users.change("ada", { limits });
      return (await users.list()).find(({ name }) => name === "ada")!.limits;
    };

    const added = await after({ requestsPerSecond: 5 });
    const omitted = await after({ connections: undefined });
    const removed = await after({ bytesPerSecond: null });
    const emptied = await after({});

    expect(added).toEqual({ connections: 3, bytesPerSecond: 1000, requestsPerSecond: 5 });
    expect(omitted).toEqual(added);
    expect([removed, emptied]).toEqual([{ connections: 3, requestsPerSecond: 5 }, {}]);
  }));
