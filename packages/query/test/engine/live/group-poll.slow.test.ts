import { type Environment, sleep } from "@kvs/env";
import { type DocumentRules, type HostedDatabase, type LiveResult } from "@kvs/protocol";
import { InstantWorld } from "@kvs/sim/internal";
import { expect, onTestFinished, test, vi } from "vitest";
import { fixtureSize } from "../../../../../tools/toolchain/seeds.ts";
import { type DatabaseEngine } from "../../../src/engine/database-engine.ts";
import { LiveCollection } from "../../../src/engine/live/live-collection.ts";
import { LiveQuery } from "../../../src/engine/live/live-query.ts";
import { openEngine } from "../../../src/engine/open/open-database.ts";
import { ROOMY_CACHE, newStorage } from "../../fixture.ts";
import { Reader } from "./reader.ts";

const RULES: DocumentRules = {
  let: { teams: { from: "members", match: { user: "$$user.sub" }, field: "team" } },
  read: { team: { $in: "$$teams" } },
};
const [ADA, BOB] = [{ claims: { sub: "ada" } }, { claims: { sub: "bob" } }];
const TRANSFERS = fixtureSize(45, 150);

interface World {
  readonly db: HostedDatabase;
  readonly engine: DatabaseEngine;
  readonly environment: Environment;
}

/** Ada and Bob are in the team red, which has the task `paint` of the collection `c`. The task `plan` is hidden from them. */
function withTeams(body: (world: World) => Promise<void>): Promise<void> {
  return new InstantWorld(newStorage(), { answers: "in-turn" }).run(async (environment) => {
    const { engine } = await openEngine(environment, { path: "data", ...ROOMY_CACHE });
    const db = engine.database("app");
    await db
      .collection("members")
      .insertMany(["ada", "bob"].map((user) => ({ _id: user, user, team: "red" })));
    await db.collection("c").insertMany([
      { _id: "paint", team: "red", text: "1" },
      { _id: "plan", team: "blue", text: "secret" },
    ]);
    await db.collection("c").setRules(RULES);
    await body({ db, engine, environment });
  });
}

function told({ changes }: LiveResult<{ _id: string; text?: unknown }>): string[] {
  return changes.map(({ type, document }) => `${type} ${document._id} ${String(document.text)}`);
}

function removeAdaAndEdit(db: HostedDatabase): Promise<void> {
  return db.transaction(async (tx) => {
    await tx.collection("c").updateOne({ _id: "paint" }, { $set: { text: "secret" } });
    await tx.collection("members").delete("ada");
  });
}

test.for([
  ["follow each commit", {}, false],
  ["run again for each commit", { $text: { $search: "money" } }, false],
  ["have rules", {}, true],
] as const)("a group never shows half of a transfer, if its queries %s", ([, filter, isRuled]) =>
  withTeams(async ({ db, environment: { clock } }) => {
    for (const name of ["a", "b"]) {
      await db.collection(name).insert({ _id: "x", n: 0, team: "red", text: "money" });
      await db.collection(name).createIndex({ text: "text" });
      await db.collection(name).setRules(RULES);
    }
    const reader = isRuled ? db.as(ADA.claims) : db;
    const find = (name: string) => reader.collection<{ n: number }>(name).find({ filter });
    const transfers = async (): Promise<void> => {
      for (let count = 0; count < TRANSFERS; count++) {
        await db.transaction(async (tx) => {
          await tx.collection("a").updateOne({}, { $inc: { n: -1 } });
          await tx.collection("b").updateOne({}, { $inc: { n: 1 } });
        });
        if (count % 3 === 0) await sleep(clock, 20);
      }
    };
    await find("a").live().next();
    const writing = transfers();
    await sleep(clock, 25); // so that the runs of the two queries are out of step

    const sums: number[] = [];
    for await (const { a, b } of reader.live({ a: find("a"), b: find("b") })) {
      sums.push(a.documents[0]!.n + b.documents[0]!.n);
      expect(a.version).toBe(b.version);
      if (b.documents[0]!.n === TRANSFERS) break;
    }
    await writing;

    expect(new Set(sums)).toEqual(new Set([0]));
    expect(sums.length).toBeGreaterThan(4);
  }),
);

test("caughtUp waits for a write, also within the loop and if the write changes nothing", () =>
  withTeams(async ({ db }) => {
    const group = db.live({
      c: db.collection("c").find(),
      members: db.collection("members").find(),
    });
    const first = (await group.next()).value!;
    await db.collection("c").delete("plan");
    await group.caughtUp();
    await db.collection("c").insert({ _id: "new", text: "2" });
    await group.caughtUp();
    const second = (await group.next()).value!;

    const shown: string[] = [];
    void group.next().then(({ value }) => shown.push(...told(value!.c)));
    await db.collection("c").delete("absent");
    await group.caughtUp();
    await db.collection("c").delete("new");
    await group.caughtUp();

    expect(told(second.c)).toEqual(["left plan secret", "entered new 2"]);
    expect(second.members.changes).toEqual([]);
    expect(second.members.documents[0]).toBe(first.members.documents[0]);
    expect(shown).toEqual(["left new 2"]);
  }));

test("a group refuses what it cannot read together, and throws the error of a query", () =>
  withTeams(async ({ db }) => {
    const c = db.collection("c");
    const tx = await db.begin();

    expect(() => db.live({})).toThrow("1 to 64 live queries");
    expect(() => db.live({ c } as never)).toThrow('"c" must be a cursor from this database handle');
    expect(() => db.live({ c: db.as(ADA.claims).collection("c").find() })).toThrow(
      "must be a cursor from this database handle",
    );
    expect(() => db.live({ c: tx.collection("c").find() })).toThrow("inside a transaction");
    expect(() => db.live({ a: c.find(), b: c.find({}, { consistency: "local" }) })).toThrow(
      "same consistency",
    );
    const failing = db.live({ a: c.find(), b: c.find({ filter: { $nope: 1 } }) });
    await expect(failing.next()).rejects.toThrow("QUERY_UNKNOWN_OPERATOR");
    await expect(failing.caughtUp()).rejects.toThrow("QUERY_UNKNOWN_OPERATOR");
  }));

test("a group waits for the indexes in a collection's options, and leaves nothing behind", () =>
  withTeams(async ({ db, engine, environment: { clock } }) => {
    const c = db.collection("c", { indexes: [{ key: { text: "text" } }] });
    const group = db.live({ c: c.find({ filter: { $text: { $search: "secret" } } }) });
    expect(told((await group.next()).value!.c)).toEqual(["entered plan secret"]);

    const waiting = group.next();
    await sleep(clock, 10);
    await group.return();
    await sleep(clock, 25_000);

    expect((await waiting).done).toBe(true);
    expect(engine.liveFigures()).toMatchObject({ queries: 0, memoryBytes: 0 });
  }));

test.for([
  ["no filter", {}],
  ["an _id", { _id: "paint" }],
  ["an expression that throws on hidden texts", { $expr: { $gt: [{ $toInt: "$text" }, 0] } }],
] as const)(
  "a commit that removes Ada and edits her task only takes it from her query with %s",
  ([, filter]) =>
    withTeams(async ({ db, environment: { clock } }) => {
      const results = db.as(ADA.claims).collection("c").find({ filter }).live();
      expect(told((await results.next()).value!)).toEqual(["entered paint 1"]);

      const next = results.next();
      await db.collection("c").insert({ team: "blue", text: "secret" });
      await sleep(clock, 10);
      await removeAdaAndEdit(db);

      expect(told((await next).value!)).toEqual(["left paint 1"]);
    }),
);

test.for<[string, (db: HostedDatabase) => Promise<unknown>, string]>([
  [
    "a new membership",
    (db) => db.collection("members").insert({ user: "ada", team: "blue" }),
    "paint,plan",
  ],
  [
    "a changed membership",
    (db) => db.collection("members").updateMany({}, { $set: { team: "blue" } }),
    "plan",
  ],
  ["a dropped lookup collection", (db) => db.collection("members").drop(), ""],
  ["a new rule", (db) => db.collection("c").setRules({ read: { team: "blue" } }), "plan"],
  ["a dropped rule", (db) => db.collection("c").dropRules(), "FORBIDDEN"],
  ["a rename", (db) => db.renameCollection("c", "d"), "FORBIDDEN"],
])("%s wakes a ruled poll", ([, change, expected]) =>
  withTeams(async ({ db, environment: { clock } }) => {
    const reader = new Reader(db, {});
    await reader.poll(0, ADA);
    const polled = reader.poll(5000, ADA).then(
      () => reader.ids.join(),
      (error: { code: string }) => error.code,
    );
    await sleep(clock, 10);

    await change(db);

    expect(await polled).toBe(expected);
  }),
);

test("members share a result, and a position counts only for its own claims and version", () =>
  withTeams(async ({ db, engine }) => {
    await db.collection("c").setRules({ read: { team: "$$user.team" } });
    const [early, late] = ["bob", "ada"].map((sub) => ({ claims: { sub, team: "red" } }));
    const [bob, ada] = [new Reader(db, {}), new Reader(db, {})];
    const old = await bob.poll(0, early);
    await db.collection("c").insert({ _id: "gone", team: "red" });
    await db.collection("c").delete("gone");
    const own = await ada.poll(0, late);

    for (const { token } of [old, own]) {
      ada.since = { token, version: old.version };
      expect((await ada.poll(0, late)).isWhole).toBe(true);
    }

    expect(JSON.stringify(ada.seen)).not.toContain("gone");
    expect((await bob.poll(0, early)).steps).toHaveLength(2);
    expect(engine.liveFigures().queries).toBe(1);
  }));

test.for(["membership", "rule"])(
  "what came and went while a %s kept Ada out stays hidden",
  (cause) =>
    withTeams(async ({ db, environment: { clock } }) => {
      const admit = (team: string): Promise<unknown> =>
        cause === "rule"
          ? db.collection("c").setRules(team === "red" ? RULES : {})
          : db.collection("members").updateOne({ _id: "ada" }, { $set: { team } });
      const ada = new Reader(db, {});
      await ada.poll(0, ADA);

      await admit("none");
      await db.collection("c").insert({ _id: "gone", team: "red" });
      await sleep(clock, 100);
      await db.collection("c").delete("gone");
      await admit("red");
      await ada.poll(0, ADA);

      expect(JSON.stringify(ada.seen)).not.toContain("gone");
    }),
);

test("a ruled query is refused as a find is, and fails by a document that its caller sees", () =>
  withTeams(async ({ db }) => {
    const poll = (query: object, collection?: string) =>
      new Reader(db, query, collection).poll(0, BOB);

    await expect(poll({}, "members")).rejects.toThrow("FORBIDDEN");
    await expect(poll({ hint: { _id: 1 } })).rejects.toThrow("FORBIDDEN");
    await expect(poll({ collation: { locale: "en", strength: 1 } })).rejects.toThrow("FORBIDDEN");
    await expect(poll({ filter: { $expr: { $toInt: "$team" } } })).rejects.toThrow(
      "QUERY_EXPRESSION_FAILED",
    );
  }));

test("a write is tested only by the queries whose rule names one of its values", () =>
  withTeams(async ({ db, engine, environment: { clock } }) => {
    const $or = [{ owner: "$$user.sub" }, { owner: "$$user.sub", n: 1 }, { editors: "$$user.sub" }];
    await db.collection("c").setRules({ read: { $or } });
    const ada = new Reader(db, { sort: { _id: 1 } });
    await ada.poll(0, ADA);
    for (const context of [BOB, { claims: {} }]) await new Reader(db, {}).poll(0, context);
    const tested = vi.spyOn(LiveQuery.prototype, "mayChange");
    onTestFinished(() => tested.mockRestore());

    await db.collection("c").insert({ _id: "other", owner: "eve", editors: ["joe"] });
    await db.collection("c").insert({ _id: "own", owner: "ada" });
    await db.collection("c").insert({ _id: "shared", owner: "eve", editors: ["joe", "ada"] });
    await ada.poll(0, ADA);
    await sleep(clock, 25_000);

    expect([ada.ids, tested.mock.calls.length]).toEqual([["own", "shared"], 2]);
    expect(engine.liveFigures()).toMatchObject({ queries: 0, memoryBytes: 0 });
  }));

test("a position outlasts a renewal of claims, unless a lookup reads the claim that has changed", () =>
  withTeams(async ({ db }) => {
    const teams = { from: "members", match: { user: "$$user.name" }, field: "team" };
    await db.collection("c").setRules({ ...RULES, let: { teams } });
    const ada = new Reader(db, {});
    const isWhole = async (name: string, exp: number) =>
      (await ada.poll(0, { claims: { sub: "ada", name, exp } })).isWhole;
    await isWhole("ada", 1);

    expect([await isWhole("ada", 2), await isWhole("bob", 2)]).toEqual([false, true]);
  }));

const SEARCH = { filter: { $text: { $search: "1 secret" } } };

/** Makes each run take 100 ms, so that a pause of 400 ms follows it. The result counts the reads apart from the shared runs. */
async function slowSearch({ db, environment: { clock } }: World): Promise<() => number> {
  await db.collection("c").createIndex({ text: "text" });
  const [, apart] = (["open", "at"] as const).map((name) => {
    const original = LiveCollection.prototype[name];
    const spy = vi.spyOn(LiveCollection.prototype, name);
    onTestFinished(() => spy.mockRestore());
    return spy.mockImplementation(async function (this: LiveCollection, ...given: unknown[]) {
      const moment: unknown = await Reflect.apply(original, this, given);
      await sleep(clock, 100);
      return moment as never;
    });
  });
  return () => apart!.mock.calls.length;
}

function countUp(db: HostedDatabase): Promise<unknown> {
  return db.collection("c").updateOne({ _id: "paint" }, { $inc: { n: 1 } });
}

test.for([false, true])(
  "readers of one slow query wait for its shared runs (ruled: %s)",
  (isRuled) =>
    withTeams(async (world) => {
      const { db, environment } = world;
      const apartCount = await slowSearch(world);
      let written = 0;
      const reading = [ADA, BOB].map(async ({ claims }) => {
        const reader = isRuled ? db.as(claims) : db;
        const query = { ...SEARCH, sort: { _id: 1 } } as const;
        const group = reader.live({ c: reader.collection<{ n?: number }>("c").find(query) });
        let [count, least] = [0, 0];
        for await (const { c } of group) {
          expect(c.documents[0]!.n ?? 0).toBeGreaterThanOrEqual(least);
          if (c.documents[0]!.n === 100) break;
          least = written;
          if (count++ % 2 === 0) await group.caughtUp();
        }
        return count;
      });

      for (; written < 100; written++) await sleep(environment.clock, 30).then(() => countUp(db));

      expect(Math.min(...(await Promise.all(reading)))).toBeGreaterThan(3);
      expect(apartCount()).toBe(0);
    }),
);

test("a shared run from before Ada's admission does not answer her", () =>
  withTeams(async (world) => {
    const { db, environment } = world;
    await slowSearch(world);
    await new Reader(db, SEARCH).poll(0, BOB);
    await sleep(environment.clock, 100);
    await removeAdaAndEdit(db);
    await sleep(environment.clock, 20); // so that the run for Bob ends before that for Ada
    const ada = new Reader(db, SEARCH);
    const polled = ada.poll(0, ADA);
    await sleep(environment.clock, 50);

    await db.collection("c").updateOne({ _id: "paint" }, { $set: { text: "1" } });
    await db.collection("members").insert({ user: "ada", team: "red" });
    await polled;

    expect(ada.documents).toMatchObject([{ text: "1" }]);
  }));

test.for([
  ["all stay", 1],
  ["the first one leaves", 2],
] as const)("groups share the read of a query that lags, if %s", ([, readCount]) =>
  withTeams(async (world) => {
    const { db, environment } = world;
    const apartCount = await slowSearch(world);
    const c = db.collection("c");
    const groups = [1, 2, 3, 4].map(() => db.live({ found: c.find(SEARCH), all: c.find() }));
    await Promise.all(groups.map((group) => group.next()));
    await countUp(db);
    await sleep(environment.clock, 160);

    await countUp(db);
    const results = groups.map((group) => group.next().finally(() => void group.next()));
    await sleep(environment.clock, 150);
    if (readCount === 2) await groups[0]!.return();
    await sleep(environment.clock, 2000);

    for (const { value } of await Promise.all(results.slice(1)))
      expect(value!.found.documents).toContainEqual(expect.objectContaining({ n: 2 }));
    expect(apartCount()).toBe(readCount);
    await Promise.all(groups.map((group) => group.return()));
  }),
);

test("a group does not share the read that another group began at an earlier version", () =>
  withTeams(async (world) => {
    const { db, environment } = world;
    await slowSearch(world);
    const c = db.collection("c");
    const paint = { filter: { _id: "paint" } };
    const groups = [1, 2].map(() => db.live({ found: c.find(SEARCH), paint: c.find(paint) }));
    await Promise.all(groups.map((group) => group.next()));
    await countUp(db);
    await sleep(environment.clock, 160);
    const results = [];

    for (const group of groups) {
      await countUp(db);
      results.push(group.next());
      await sleep(environment.clock, 20);
    }
    for (let count = 0; count < 30; count++)
      await sleep(environment.clock, 10).then(() => countUp(db));

    for (const { value } of await Promise.all(results))
      expect(value!.found.documents).toContainEqual(value!.paint.documents[0]);
    await Promise.all(groups.map((group) => group.return()));
  }));

test("the results of a group may take 32 MiB together", () =>
  withTeams(async ({ db }) => {
    const large = db.collection("large");
    await large.insert({ bytes: new Uint8Array((1 << 20) - 1000) });
    const groupOf = (length: number) =>
      db.live(Object.fromEntries(Array.from({ length }, (_, at) => [at, large.find()])));

    expect(Object.keys((await groupOf(32).next()).value!)).toHaveLength(32);
    await expect(groupOf(33).next()).rejects.toThrow(
      /QUERY_TOO_LARGE.*combined results.* exceed 33554432 bytes/,
    );
  }));
