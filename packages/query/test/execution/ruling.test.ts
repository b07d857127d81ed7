import type { Database, DocumentRules } from "@kvs/protocol";
import { expect, test } from "vitest";
import { newStorage, withDatabase } from "../fixture.ts";

const UNLESS_BLOCKED: DocumentRules = {
  let: { blocked: { from: "blocks", match: { user: "$$user.sub" }, field: "by" } },
  read: { author: { $nin: "$$blocked" } },
};

/** Runs a body with one post, and a space that a rolled-back insert has reserved for `blocks`. */
function withReservedLookup(body: (db: Database) => Promise<void>): Promise<void> {
  return withDatabase(newStorage(), async (db) => {
    await db.collection("posts").insert({ _id: "hello", author: "ada" });
    await db.collection("posts").setRules(UNLESS_BLOCKED);
    const tx = await db.begin();
    await tx.collection("blocks").insert({});
    await tx.rollback();
    await body(db);
  });
}

test("a lookup in a collection that only a rolled-back insert has named never matches", () =>
  withReservedLookup(async (db) => {
    const bob = db.as({ sub: "bob" });

    expect(await bob.collection("posts").count()).toBe(0);
    expect(await bob.transaction((tx) => tx.collection("posts").count())).toBe(0);
  }));

test("setRules warns of a lookup in a collection that only a rolled-back insert has named", () =>
  withReservedLookup(async (db) => {
    const { warnings } = await db.collection("posts").setRules(UNLESS_BLOCKED);

    expect(warnings).toEqual([expect.stringContaining('"blocks" does not exist')]);
  }));

test.for<[string, (db: Database) => Promise<unknown>]>([
  ["an insert", (db) => db.collection("blocks").insert({ user: "eve", by: "ada" })],
  ["createCollection", (db) => db.createCollection("blocks")],
])("a live query notices when %s creates the collection of a lookup, and its drop", ([, create]) =>
  withReservedLookup(async (db) => {
    const live = db.as({ sub: "bob" }).collection("posts").find().live();
    expect((await live.next()).value?.documents).toHaveLength(0);

    await create(db);
    expect((await live.next()).value?.documents).toHaveLength(1);
    await db.collection("blocks").drop();
    expect((await live.next()).value?.documents).toHaveLength(0);
  }),
);

test("a ruled transaction conflicts with the first document of a lookup's collection", () =>
  withReservedLookup(async (db) => {
    await db.collection("posts").setRules({ ...UNLESS_BLOCKED, write: {} });
    const tx = await db.as({ sub: "bob" }).begin();
    await tx.collection("posts").insert({ author: "bob" });

    await db.collection("blocks").insert({ user: "bob", by: "ada" });

    await expect(tx.commit()).rejects.toThrow("TXN_CONFLICT");
  }));
