import { expect, test, vi } from "vitest";
import { encodeDocument } from "@kvs/codec";
import { KvsError, sleep } from "@kvs/env";
import {
  type AggregateIntoRequest,
  type Database,
  aggregateRequest,
  hostedExecutor,
} from "@kvs/protocol/internal";
import { UNORDERED } from "@kvs/txn/internal";
import { catalogKey } from "../../src/indexes/catalog.ts";
import { versionRowRemovals } from "../../src/indexes/version-floors.ts";
import { rowKeyOfId } from "../../src/rows/document-id.ts";
import { documentRow } from "../../src/rows/document-input.ts";
import { RowStore } from "../../src/rows/row-store.ts";
import { FIRST_SPACE, SPACE_VERSIONS, rowRange } from "../../src/rows/rows.ts";
import { collect, newStorage } from "../fixture.ts";
import { PLAIN_ROWS } from "../rows/fixture.ts";
import { type Opened, type Things, withThings } from "./fixture.ts";

async function versionOf(things: Things, id = "a"): Promise<number> {
  return (await things.getDocument(id))!._version;
}

async function insertedVersion({ things }: Opened, id = "a"): Promise<number> {
  await things.insert({ _id: id });
  return versionOf(things, id);
}

/** Leaves the collection as release 0.2.0 stores it. */
async function removeBounds({ engine }: Opened): Promise<void> {
  await engine.transactions.write([], () => versionRowRemovals(FIRST_SPACE));
}

/** Refuses every autocommit write that puts a row, as a full disk does. */
function acceptOnlyDeletes(): Disposable {
  const write = Reflect.get(RowStore.prototype, "write");
  return vi.spyOn(RowStore.prototype, "write").mockImplementation(function (
    this: RowStore,
    ...[keys, evaluate, ...rest]
  ) {
    const checked = async (): Promise<Awaited<ReturnType<typeof evaluate>>> => {
      const evaluated = await evaluate();
      const mutations = "mutations" in evaluated ? evaluated.mutations : evaluated;
      if (mutations.every(({ type }) => type === "delete")) return evaluated;
      throw new KvsError("DISK_FULL", "no space", { outcome: "none", retryable: true });
    };
    return write.call(this, keys, checked, ...rest);
  });
}

test.for([false, true])(
  "versions start at 1 across restarts until the first delete (data of 0.2.0: %s)",
  async (isOld) => {
    const storage = newStorage();
    await withThings(storage, async (opened) => {
      await opened.things.insert({ _id: "a" });
      await opened.things.update("a", { n: 1 });
      if (isOld) await removeBounds(opened);
    });

    expect(await withThings(storage, (opened) => insertedVersion(opened, "b"))).toBe(1);
    expect(await withThings(storage, (opened) => insertedVersion(opened, "c"))).toBe(1);
    await withThings(storage, ({ things }) => things.delete("a"));
    expect(await withThings(storage, insertedVersion)).toBeGreaterThan(2);
  },
);

test("versions of one _id keep rising over many deletes, drops and crashes", async () => {
  const storage = newStorage();
  let highest = 0;

  for (const removal of ["delete", "delete", "drop", "delete", "drop", "drop", "delete"]) {
    await withThings(storage, async (opened) => {
      const { things, database } = opened;
      await database.createCollection("things", { validationLevel: "strict" }); // so a drop detaches it
      expect(await insertedVersion(opened)).toBeGreaterThan(highest);
      await things.update("a", { n: 1 });
      highest = await versionOf(things);
      await (removal === "drop" ? things.drop() : things.delete("a"));
    });
  }
});

test("a delete that is prepared before a restart and committed after it raises the floor", async () => {
  const storage = newStorage();
  await withThings(storage, async ({ things, database }) => {
    await things.insert({ _id: "a" });
    const tx = await database.begin();
    await tx.collection("things").delete("a");
    await tx.prepare("g");
  });

  await withThings(storage, async (opened) => {
    await opened.things.insert({ _id: "b" });
    await opened.database.commitPrepared("g");

    expect(await insertedVersion(opened)).toBeGreaterThan(1);
  });
});

test("expiry raises the floor", () =>
  withThings(newStorage(), async (opened) => {
    const { things, environment } = opened;
    await things.createIndex({ at: 1 }, { expireAfterSeconds: 0 });
    await things.insert({ _id: "a", at: new Date(0) });

    while ((await things.count()) > 0) await sleep(environment.clock, 10_000);

    expect(await insertedVersion(opened)).toBe(2);
  }));

test("an update past the ceiling raises it, so that a drop remembers that version", async () => {
  const storage = newStorage();
  await withThings(storage, async ({ things, database, engine }) => {
    await database.createCollection("things", { validationLevel: "strict" });
    const value = documentRow(1_000_000, "a", encodeDocument({}), PLAIN_ROWS);
    const key = rowKeyOfId(FIRST_SPACE, "a")!;
    await engine.transactions.write([], () => [{ type: "put", key, value }]);
    await things.update("a", { n: 1 });
  });

  await withThings(storage, async (opened) => {
    await opened.things.drop();

    expect(await insertedVersion(opened)).toBeGreaterThan(1_000_001);
  });
});

test("a drop remembers a ceiling that rises while it waits for a prepared transaction", () =>
  withThings(newStorage(), async (opened) => {
    const { things, database, engine, environment } = opened;
    await database.createCollection("things", { validationLevel: "strict" });
    const value = documentRow(1_000_000, "a", encodeDocument({}), PLAIN_ROWS);
    const key = rowKeyOfId(FIRST_SPACE, "a")!;
    await engine.transactions.write([], () => [{ type: "put", key, value }]);
    const tx = await database.begin();
    await tx.collection("things").insert({ _id: "b" });
    await tx.prepare("g");
    const dropping = things.drop();
    await sleep(environment.clock, 100);

    await things.update("a", { n: 1 });
    expect(await versionOf(things)).toBe(1_000_001);
    await database.commitPrepared("g");
    await dropping;

    expect(await insertedVersion(opened)).toBeGreaterThan(1_000_001);
  }));

test("the holder of a catalog's lock can make the first delete while a drop waits for that lock", () =>
  withThings(newStorage(), async ({ things, database, engine, environment }) => {
    await database.createCollection("things", { validationLevel: "strict" });
    await things.insert({ _id: "a" });
    let dropping: Promise<unknown> | undefined;

    await engine.transactions.write(
      [{ key: catalogKey(FIRST_SPACE) }],
      async () => {
        dropping = things.drop();
        await sleep(environment.clock, 100);
        expect(await things.delete("a")).toBe(true);
        return [];
      },
      undefined,
      UNORDERED,
    );

    await dropping;
    expect(await database.collections()).toEqual([]);
  }));

test("the first delete works on a full disk, and its floor survives a crash", async () => {
  const storage = newStorage();
  await withThings(storage, async ({ things }) => {
    await things.insert({ _id: "a" });
    using _full = acceptOnlyDeletes();

    expect(await things.delete("a")).toBe(true);
  });

  expect(await withThings(storage, insertedVersion)).toBeGreaterThan(1);
});

test("the first delete in data of 0.2.0 works on a full disk, and the next insert stores its floor", async () => {
  const storage = newStorage();
  await withThings(storage, async (opened) => {
    await opened.things.insert({ _id: "a" });
    await removeBounds(opened);
  });

  await withThings(storage, async (opened) => {
    {
      using _full = acceptOnlyDeletes();
      expect(await opened.things.delete("a")).toBe(true);
    }
    expect(await insertedVersion(opened, "b")).toBe(2);
  });

  expect(await withThings(storage, insertedVersion)).toBeGreaterThan(1);
});

test("transactions that insert and delete different documents do not conflict over the floor", () =>
  withThings(newStorage(), async ({ things, database }) => {
    const ids = ["a", "b", "c"];
    await things.insertMany(ids.map((_id) => ({ _id })));
    const open = [];
    for (const id of ids) {
      const tx = await database.begin();
      await tx.collection("things").delete(id);
      await tx.collection("things").insert({ _id: `new ${id}` });
      open.push(tx);
    }

    await Promise.all(open.map((tx) => tx.commit()));

    expect(await things.distinct("_id")).toEqual(["new a", "new b", "new c"]);
  }));

test("after the first delete, each insert and delete takes one commit", () =>
  withThings(newStorage(), async ({ things }) => {
    await things.insert({ _id: "a" });
    await things.delete("a");
    using write = vi.spyOn(RowStore.prototype, "write");

    for (let round = 0; round < 10; round++) {
      await things.insert({ _id: "a" });
      await things.delete("a");
    }

    expect(write).toHaveBeenCalledTimes(20);
  }));

test.for(["commit", "prepare"])(
  "a feed shows a delete and insert in one transaction as a replacement, and nothing of the floor (%s)",
  (end) =>
    withThings(newStorage(), async ({ things, database }) => {
      await things.insert({ _id: "a", n: 1 });
      const feed = database.watch();
      await feed.token();
      const tx = await database.begin();
      await tx.collection("things").delete("a");
      await tx.collection("things").insert({ _id: "a", n: 2 });

      if (end === "commit") await tx.commit();
      else await tx.prepare("g").then(() => database.commitPrepared("g"));

      const { value } = await feed[Symbol.asyncIterator]().next();
      expect(value).toMatchObject({ changes: [{ type: "replace", id: "a", value: { n: 2 } }] });
    }),
);

async function publish(database: Database, round: number): Promise<void> {
  await database.collection("next").insert({ _id: "a", round });
  await database.renameCollection("next", "things", { dropTarget: true });
}

test("repeated renames over a collection raise its versions by a bounded step, and free the old rows", () =>
  withThings(newStorage(), async ({ things, database, store, environment }) => {
    let highest = 0;

    for (let round = 0; round < 12; round++) {
      await publish(database, round);
      const version = await versionOf(things);
      expect(version - highest).toBeGreaterThan(0);
      expect(version - highest).toBeLessThan(2_000_010);
      highest = version;
    }

    await sleep(environment.clock, 60_000);
    const range = rowRange(SPACE_VERSIONS, undefined, undefined);
    expect(await collect(store.scan(range))).toHaveLength(2);
  }));

test("an $out of several commits starts above the versions that it replaces", () =>
  withThings(newStorage(), async ({ things, database }) => {
    await things.insert({ _id: "0" });
    const source = database.collection("source");
    await source.insertMany(Array.from({ length: 3 }, (_, n) => ({ _id: `${n}` })));

    const request = aggregateRequest("source", {
      pipeline: [{ $out: "things" }],
    }) as AggregateIntoRequest;
    await hostedExecutor(database).execute({ ...request, atomicity: "document" }, {});

    expect(await versionOf(things, "0")).toBeGreaterThan(1);
  }));
