import { FORMAT_25 } from "@kvs/codec/internal";
import { type Environment, sleep } from "@kvs/env";
import { type Database } from "@kvs/protocol/internal";
import { InstantWorld } from "@kvs/sim/internal";
import { Store } from "@kvs/txn";
import { expect, test } from "vitest";
import { DatabaseEngine, type EngineDependencies } from "../../src/engine/database-engine.ts";
import { engineDependenciesOf } from "../../src/engine/open/open-database.ts";
import { COUNTER_ROW, decodeCounter, putCounter } from "../../src/rows/space-counter.ts";
import { SMALL, newStorage, withDatabase } from "../fixture.ts";

const BY_EMAIL = { sort: { email: 1 }, projection: { name: 1, _id: 0 }, limit: 1 } as const;
const SECRET_PART = "@private.example";

async function fill(db: Pick<Database, "collection">): Promise<void> {
  const people = db.collection("people");
  await people.createIndex({ name: "search", email: 1 });
  await people.insertMany(["ada", "bob"].map((name) => ({ name, email: name + SECRET_PART })));
}

/** A page of each kind of token, with the name on it. */
const PAGES = {
  async find(db: Pick<Database, "collection">, after?: string) {
    const { documents, next } = await db
      .collection<{ name: string; email: string }>("people")
      .find({ ...BY_EMAIL, after })
      .page();
    return { name: documents[0]!.name, token: next! };
  },
  async search(db: Pick<Database, "collection">, after?: string) {
    const $search = { exists: { path: "name" }, sort: { email: 1 }, searchAfter: after ?? null };
    const $project = { name: 1, token: { $meta: "searchSequenceToken" } };
    const [hit] = await db.collection("people").aggregate([{ $search }, { $project }]).toArray();
    return hit as { name: unknown; token: string };
  },
};
const KINDS = ["find", "search"] as const;
const REFUSED = /older version of KVS/u;

function showsEmail(token: string): boolean {
  return Buffer.from(token, "base64").includes(SECRET_PART);
}

test.each(KINDS)("a token of %s hides its sort value, and works after a restart", async (kind) => {
  const storage = newStorage();
  const { token } = await withDatabase(storage, async (db) => {
    await fill(db);
    return PAGES[kind](db);
  });

  const next = await withDatabase(
    storage,
    async (db) => {
      await db.collection("other").insert({});
      return PAGES[kind](db, token);
    },
    2,
  );

  expect(showsEmail(token)).toBe(false);
  expect(next.name).toBe("bob");
});

type OpenEngine = (changes?: Partial<EngineDependencies>) => Promise<DatabaseEngine>;

/** Runs a body with a store whose databases `app` and `other` have the same people. */
function withStore(
  body: (open: OpenEngine, store: Store, environment: Environment) => Promise<void>,
): Promise<void> {
  const hooks = { newStoreFormat: 24 };
  return new InstantWorld(newStorage(), { answers: "in-turn", hooks }).run(async (environment) => {
    const store = await Store.open(environment, { path: "data", ...SMALL });
    const deps = await engineDependenciesOf(environment, store, "data");
    const open: OpenEngine = (changes) => DatabaseEngine.open(environment, { ...deps, ...changes });
    const engine = await open();
    for (const name of ["app", "other"]) await fill(engine.database(name));
    await engine.close();
    await body(open, store, environment);
  });
}

/** Makes the counter what release 0.2.0 writes. */
async function removeSecret(store: Store): Promise<void> {
  const { space } = decodeCounter((await store.getEntry(COUNTER_ROW))!);
  await store.batch([putCounter({ space })]);
}

test.each(KINDS)("a token of %s works on a follower, but not in another database", (kind) =>
  withStore(async (open) => {
    const leader = await open();
    const follower = await open({ isReadOnly: true });

    const { token } = await PAGES[kind](leader.database("app"));

    expect((await PAGES[kind](follower.database("app"), token)).name).toBe("bob");
    await expect(PAGES[kind](leader.database("other"), token)).rejects.toThrow(REFUSED);
  }),
);

test.each(KINDS)(
  "tokens of %s are plain until an old store has a secret, and are refused later",
  (kind) =>
    withStore(async (open, store) => {
      await removeSecret(store);
      const follower = await open({ isReadOnly: true });
      const plain = (await PAGES[kind](follower.database("app"))).token;
      expect(showsEmail(plain)).toBe(true);
      expect((await PAGES[kind](follower.database("app"), plain)).name).toBe("bob");
      await store.raiseFormat(FORMAT_25);

      const upgraded = (await open()).database("app");

      expect(showsEmail((await PAGES[kind](upgraded)).token)).toBe(false);
      await expect(PAGES[kind](upgraded, plain)).rejects.toThrow(REFUSED);
    }),
);

test("a follower of an old store seals its tokens once the store has format 25", () =>
  withStore(async (open, store, { clock }) => {
    await removeSecret(store);
    await open();
    const follower = (await open({ isReadOnly: true })).database("app");
    await sleep(clock, 60_000);
    expect(showsEmail((await PAGES.find(follower)).token)).toBe(true);

    await store.raiseFormat(FORMAT_25);
    await sleep(clock, 60_000);

    expect(showsEmail((await PAGES.find(follower)).token)).toBe(false);
  }));
