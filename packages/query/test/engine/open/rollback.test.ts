import { encodeDocument } from "@kvs/codec";
import { type Environment, sleep } from "@kvs/env";
import { type HostedDatabase } from "@kvs/protocol";
import { InstantWorld } from "@kvs/sim/internal";
import { Store, restoreCopy, simpleCommitLog } from "@kvs/txn/internal";
import { expect, test } from "vitest";
import { openDatabase } from "../../../src/index.ts";
import {
  ChangeDescriber,
  DeletionNames,
  raiseVersionsAfterRollback,
} from "../../../src/internal.ts";
import { listKey } from "../../../src/indexes/space-list.ts";
import { SMALL, newStorage } from "../../fixture.ts";

type Step = (db: HostedDatabase) => Promise<unknown>;

function inWorld(body: (environment: Environment) => Promise<void>): Promise<void> {
  return new InstantWorld(newStorage()).run(body);
}

/** Runs a step in a folder. @returns The version that the page "home" has afterwards. */
async function versionAfter(environment: Environment, path: string, step: Step): Promise<number> {
  const db = await openDatabase(environment, path, SMALL);
  await step(db);
  const page = await db.collection("pages").getDocument("home");
  await db.close();
  return page?._version ?? 0;
}

async function restore(environment: Environment, from: string, to: string): Promise<void> {
  await sleep(environment.clock, 1000);
  const store = await Store.open(environment, { ...SMALL, path: from });
  await restoreCopy(environment, store.hotCopy(), to);
  await store.close();
}

function insertInto(name: string): Step {
  return (db) => db.collection(name).insert({ _id: "home" });
}

const insert = insertInto("pages");
const edit: Step = (db) => db.collection("pages").update("home", { text: "edited" });
const drop: Step = (db) => db.collection("pages").drop();
const rename: Step = (db) => db.renameCollection("drafts", "pages", { dropTarget: true });
const out: Step = (db) =>
  db
    .collection("drafts")
    .aggregate([{ $out: "pages" }])
    .toArray();

test.for<[string, Step, Step]>([
  ["an edit", insert, edit],
  ["an insert into a new collection", insertInto("drafts"), insert],
  ["an insert into a dropped collection", (db) => insert(db).then(() => drop(db)), insert],
  ["a rename to a new name", insertInto("drafts"), rename],
  ["$out into a new collection", insertInto("drafts"), out],
])(
  "%s after a restore repeats no version of the original or of an earlier restore",
  ([, setUp, step]) =>
    inWorld(async (environment) => {
      await versionAfter(environment, "backup", setUp);
      await restore(environment, "backup", "first");
      const first = await versionAfter(environment, "first", step);
      await restore(environment, "backup", "second");
      const second = await versionAfter(environment, "second", step);

      const original = await versionAfter(environment, "backup", step);

      expect(first).toBeGreaterThan(original);
      expect(second).toBeGreaterThan(first);
    }),
);

test("a restored folder raises its versions once, and they grow by one from there", () =>
  inWorld(async (environment) => {
    await versionAfter(environment, "data", insert);
    await restore(environment, "data", "restored");
    const ifVersion = await versionAfter(environment, "restored", async () => {});
    await sleep(environment.clock, 1000);

    const edited = await versionAfter(environment, "restored", (db) =>
      db.collection("pages").update("home", { text: "edited" }, { ifVersion }),
    );

    expect(edited).toBe(ifVersion + 1);
  }));

test("renames in a restored store do not multiply its raised versions", () =>
  inWorld(async (environment) => {
    await versionAfter(environment, "data", insert);
    await restore(environment, "data", "restored");
    const raised = await versionAfter(environment, "restored", insertInto("drafts"));

    const renamed = await versionAfter(environment, "restored", (db) =>
      out(db).then(() => rename(db)),
    );

    expect(renamed - raised).toBeGreaterThan(0);
    expect(renamed - raised).toBeLessThan(10_000_000);
  }));

test("the commit that raises versions is not described as a creation or a drop", () =>
  inWorld(async (environment) => {
    await versionAfter(environment, "data", insert);
    await restore(environment, "data", "restored");
    const store = await Store.open(environment, { ...SMALL, path: "restored" });
    const reserved = encodeDocument({ space: 99, isDropped: true });
    const key = listKey("default", "collection", "reserved");
    await store.batch([{ type: "put", key, value: reserved }]);
    let batch: Uint8Array = new Uint8Array();
    const log = simpleCommitLog(environment.clock, store, async (commit) => {
      batch = commit.batch;
      return { version: store.publishedTs };
    });

    await raiseVersionsAfterRollback(environment, { rows: store, log, path: "restored" });

    expect(await new DeletionNames(store).describe(batch)).toEqual([]);
    expect([...(await ChangeDescriber.load(store)).describe(batch)]).toEqual([]);
    await store.close();
  }));
