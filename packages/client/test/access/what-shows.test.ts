/** What answers, errors and sessions tell a caller that may not read. */
import { encodeDocument, encodeKey } from "@kvs/codec";
import { type KvsError } from "@kvs/env";
import { type BulkWriteError, RequestCode } from "@kvs/protocol";
import { expect, test } from "vitest";
import { type Asked, codeOf, withAccess } from "./access-world.ts";

/** All that an error holds, as text. */
async function failureOf(call: Promise<unknown>): Promise<string> {
  const error = (await call.then(
    () => undefined,
    (reason: unknown) => reason,
  )) as KvsError & Partial<BulkWriteError>;
  return JSON.stringify([error.message, error.details, error.writeErrors]);
}

test("who may only write learns no id and no version of what is stored", () =>
  withAccess({}, async (world) => {
    const indexes = [{ key: { mail: 1 }, unique: true }] as const;
    const ofRoot = world.root.collection("people", { indexes });
    await ofRoot.insert({ _id: "hidden-id", mail: "a@b" });
    const { version } = await world.root.kv.put("k", 1);
    await world.users.setRole("blind", [{ access: "write" }]);
    const blind = await world.user("ada", "blind");
    const people = blind.collection("people", { indexes });

    const told = [
      await failureOf(people.insert({ mail: "a@b" })),
      await failureOf(people.bulkWrite([{ insertOne: { document: { mail: "a@b" } } }])),
      await failureOf(blind.kv.put("k", 2, { ifVersion: 1 })),
    ];

    expect(await failureOf(ofRoot.insert({ mail: "a@b" }))).toContain("hidden-id");
    expect(told.map((text) => /DUPLICATE_KEY|VERSION_MISMATCH/.test(text))).toEqual([
      true,
      true,
      true,
    ]);
    expect(told.join()).not.toMatch(new RegExp(`hidden-id|${version}`));
    expect(await codeOf(people.deleteOne({ mail: { $gt: "a" } }))).toBe("FORBIDDEN");
    expect(await codeOf(people.insert({ mail: "c@d" }))).toBe("ok");
  }));

test("a deadlock names no document of a collection that its victim may not read", () =>
  withAccess({}, async (world) => {
    await world.users.setRole("shop", [{ access: "write", collection: "a" }]);
    const ada = await world.user("ada", "shop");
    const [first, second] = [await world.root.begin(), await world.root.begin()];
    const victim = await ada.begin();
    await first.collection("pay").insert({ _id: "hidden-id" });
    await second.collection("a").insert({ _id: "2" });
    await victim.collection("a").insert({ _id: "1" });
    const waits = [
      codeOf(first.collection("a").insert({ _id: "1" })),
      codeOf(second.collection("pay").insert({ _id: "hidden-id" })),
    ];
    await world.sleep(50);

    const told = await failureOf(victim.collection("a").insert({ _id: "2" }));

    expect(told).toContain("TXN_DEADLOCK");
    expect(told).not.toMatch(/hidden-id|pay/);
    await first.rollback();
    await Promise.all(waits);
  }));

test("stats name the collections in which the caller has a right", () =>
  withAccess({}, async (world) => {
    for (const name of ["a", "b"]) await world.root.collection(name).insert({});
    await world.users.setRole("of-b", [{ access: "read", collection: "b" }]);

    const [ada, bob] = [await world.user("ada", "of-b"), await world.user("bob", "read@app")];

    expect((await ada.stats()).collections).toEqual(["b"]);
    expect((await bob.stats()).collections).toEqual(["a", "b"]);
  }));

test("a role that is held in one database gives nothing outside of it", () =>
  withAccess({}, async (world) => {
    await world.users.setRole("wide", [{ access: "admin" }, { access: "read", database: "other" }]);
    const ada = await world.user("ada", "wide@app", "admin@app");

    expect(await codeOf(ada.collection("a").createIndex({ n: 1 }))).toBe("ok");
    expect(await codeOf(ada.users().grant("ada", "admin"))).toBe("FORBIDDEN");
    expect(await codeOf(world.connect({ user: "ada", password: "ada" }, "other"))).toBe(
      "FORBIDDEN",
    );
  }));

test("another principal can neither read the answers of a session nor spoil it, also after a restart", () =>
  withAccess({ logEntries: 5 }, async (world) => {
    const keyOf = (name: string) => world.users.createApiKey(name, { roles: ["write"] });
    const [ownKey, otherKey] = [await keyOf("own"), await keyOf("other")];
    const before = await world.loggedIn("n1", ownKey);
    const session = (await before.ask([RequestCode.OPEN_SESSION])).fields[0] as number;
    const put = (isRepeated: 0 | 1, sequence: number, floor = 0): Asked => {
      const fields = [encodeKey("k"), encodeDocument(sequence), null, null];
      return [RequestCode.ONCE, isRepeated, session, sequence, floor, RequestCode.PUT, ...fields];
    };
    const first = await before.ask(put(0, 1));
    await world.truncateLog(0);
    await world.restart("n1");
    const [own, other] = [await world.loggedIn("n1", ownKey), await world.loggedIn("n1", otherKey)];

    const attempts: Asked[] = [
      put(1, 1),
      put(0, 9, 9),
      [RequestCode.OUTCOME, session, 1],
      [RequestCode.OUTCOME, session, 2],
    ];
    for (const asked of attempts) expect((await other.ask(asked)).code).toBe("SESSION_EXPIRED");

    expect(await own.ask(put(1, 1))).toEqual(first);
    expect((await own.ask([RequestCode.OUTCOME, session, 1])).fields).toEqual(first.fields);
    expect((await own.ask(put(0, 2))).code).toBe("ok");
  }));

test("a refused write of another principal does not hold up the later writes of a session", () =>
  withAccess({}, async (world) => {
    const logIn = async (name: string) =>
      world.loggedIn("n1", await world.users.createApiKey(name, { roles: ["write"] }));
    const [own, other] = [await logIn("own"), await logIn("other")];
    const session = (await own.ask([RequestCode.OPEN_SESSION])).fields[0] as number;
    const fields = [encodeKey("k"), encodeDocument(1), null, null];
    const put = (sequence: number): Asked => [
      RequestCode.ONCE,
      0,
      session,
      sequence,
      0,
      RequestCode.PUT,
      ...fields,
    ];
    const holder = await world.root.begin();
    await holder.getForUpdate("k");

    const refused = await other.ask(put(1));
    await holder.rollback();

    expect([refused.code, (await own.ask(put(2))).code]).toEqual(["TXN_LOCK_TIMEOUT", "ok"]);
  }));
