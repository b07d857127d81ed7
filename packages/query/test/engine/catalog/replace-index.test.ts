/** The request `replaceIndex`, with ordinary indexes: their builds can be made to fail. */
import { encodeDocument } from "@kvs/codec";
import { sleep } from "@kvs/env";
import { Encoded, type ExecutorDatabase } from "@kvs/protocol";
import { expect, test } from "vitest";
import { newStorage } from "../../fixture.ts";
import { type Opened, withThings } from "../../indexes/fixture.ts";

const COLLECTION = "things";

/** Fills the collection, and gives it an index `x` of the field `a`. */
async function prepare({ things }: Opened): Promise<void> {
  await things.insertMany(Array.from({ length: 200 }, (_, _id) => ({ _id, a: _id % 7, b: _id })));
  await things.createIndex("a", { name: "x" });
}

/** Begins to replace `x`. @returns What waits for the build. */
async function replace({ database }: Opened, path: string, more = {}) {
  const definition = new Encoded(encodeDocument({ key: [[path, 1]], name: "x", ...more }));
  const { executor } = database as unknown as ExecutorDatabase;
  const request = { type: "replaceIndex", collection: COLLECTION, definition } as const;
  const { id } = await executor.execute(request, {});
  return async (): Promise<void> => {
    for (let isReady = id === undefined; !isReady;)
      isReady = await executor.execute({ type: "awaitIndex", collection: COLLECTION, id: id! }, {});
  };
}

async function listed({ things }: Opened): Promise<string[]> {
  const [, ...indexes] = await things.indexes();
  return indexes.map(({ name, key, state }) => `${name} ${Object.keys(key).join()} ${state}`);
}

function withShortSlices(body: (opened: Opened) => Promise<void>, storage = newStorage()) {
  return withThings(storage, body, 1, true);
}

test("the old index answers queries until the new one is ready", () =>
  withShortSlices(async (opened) => {
    await prepare(opened);

    const untilReady = await replace(opened, "b");

    expect(await listed(opened)).toEqual(["x a ready", "x b building"]);
    expect(await opened.things.countDocuments({ a: 6 }, { hint: "x" })).toBe(28);
    await untilReady();
    expect(await listed(opened)).toEqual(["x b ready"]);
    await replace(opened, "b");
    expect(await listed(opened)).toEqual(["x b ready"]);
  }));

test("the old index stays if the new one cannot be built", () =>
  withShortSlices(async (opened) => {
    await prepare(opened);

    const untilReady = await replace(opened, "a", { unique: true });

    await expect(untilReady()).rejects.toMatchObject({ code: "DUPLICATE_KEY" });
    expect(await opened.things.indexes()).toEqual([
      expect.objectContaining({ name: "_id_" }),
      { name: "x", key: { a: 1 }, state: "ready" },
    ]);
  }));

test("a second replacement ends the first, and a drop removes the old index with its replacement", () =>
  withShortSlices(async (opened) => {
    await prepare(opened);

    const first = await replace(opened, "b");
    await replace(opened, "c");

    await expect(first()).rejects.toMatchObject({ code: "INDEX_DROPPED" });
    expect(await listed(opened)).toEqual(["x a ready", "x c building"]);
    await opened.things.dropIndex("x");
    expect(await listed(opened)).toEqual([]);
  }));

test("a replacement goes on after a crash, without its caller", async () => {
  const storage = newStorage();
  await withShortSlices(async (opened) => {
    await prepare(opened);
    await replace(opened, "b");
  }, storage);

  await withShortSlices(async (opened) => {
    expect(await listed(opened)).toEqual(["x a ready", "x b building"]);
    while ((await listed(opened)).length > 1) await sleep(opened.environment.clock, 10);
    expect(await listed(opened)).toEqual(["x b ready"]);
  }, storage);
});
