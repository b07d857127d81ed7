import { expect, test } from "vitest";
import { type Expiry } from "../../src/rows/expiry.ts";
import { KeyRows } from "../../src/execution/key-rows.ts";
import { type RowAccess } from "../../src/rows/row-access.ts";
import { type SpaceList } from "../../src/indexes/space-list.ts";
import { codeIs, collect, newStorage, withDatabase } from "../fixture.ts";

test("a disk that fails as the first key is looked for is told to the caller, and nobody else", async () => {
  let lookCount = 0;
  const findFor = (): Promise<never> => {
    lookCount++;
    return Promise.reject(new Error("the disk failed")); // unhandled, it would end the process
  };
  const spaces = { findFor } as unknown as SpaceList;
  const keys = new KeyRows("app", {} as RowAccess, spaces, {} as Expiry);

  await expect(keys.get(Uint8Array.of(1))).rejects.toThrow("the disk failed");
  await new Promise((resolve) => setImmediate(resolve));
  expect(lookCount).toBe(1);
});

test("gets that wait for their pages at the same time each find their own key", async () => {
  const storage = newStorage();
  const keys = Array.from({ length: 400 }, (_, n) => `k${1000 + n}`);
  const values = keys.map((key) => key.repeat(100));
  await withDatabase(storage, async (database) => {
    await database.kv.batch(keys.map((key, at) => ({ type: "put", key, value: values[at]! })));
    await database.checkpoint();
  });

  await withDatabase(storage, async ({ kv }) => {
    await kv.get(keys[0]!);
    expect(await Promise.all(keys.map((key) => kv.get(key)))).toEqual(values);
  });
});

test("options out of their range are refused, and nothing happens", async () => {
  await withDatabase(newStorage(), async ({ kv }) => {
    const refused = codeIs("BAD_OPTION") as object;
    for (const ifVersion of [-1, 0.5, Number.NaN]) {
      await expect(kv.put("key", 1, { ifVersion })).rejects.toMatchObject(refused);
      await expect(kv.delete("key", { ifVersion })).rejects.toMatchObject(refused);
    }
    for (const ttlMs of [0, -0.5, 2 ** 41]) {
      await expect(kv.put("key", 1, { ttlMs })).rejects.toMatchObject(refused);
      const batch = kv.batch([{ type: "put", key: "key", value: 1, ttlMs }]);
      await expect(batch).rejects.toMatchObject(refused);
    }
    await expect(collect(kv.scan({ limit: -1 }))).rejects.toMatchObject(refused);
    const many = Array.from({ length: 100_001 }, (_, key) => ({ type: "delete" as const, key }));
    await expect(kv.batch(many)).rejects.toMatchObject(codeIs("BATCH_TOO_LARGE") as object);
    expect(await collect(kv.scan())).toEqual([]);
  });
});

test("an empty batch answers the newest version, and makes none", async () => {
  await withDatabase(newStorage(), async ({ kv }) => {
    const { version } = await kv.put("key", 1);
    expect(await kv.batch([])).toEqual({ version });
    expect(await kv.batch([{ type: "delete", key: "key" }])).not.toEqual({ version });
    expect(await kv.get("key")).toBeUndefined();
  });
});

test("conditions on what was never there", async () => {
  await withDatabase(newStorage(), async ({ kv }) => {
    const mismatch = codeIs("VERSION_MISMATCH") as object;
    expect(await kv.delete("key", { ifVersion: 0 })).toBe(false);
    await expect(kv.delete("key", { ifVersion: 1 })).rejects.toMatchObject(mismatch);
    await expect(kv.put("key", 1, { ifVersion: 1 })).rejects.toMatchObject(mismatch);
    expect(await kv.getEntry("key")).toBeUndefined();
    await kv.put("key", 1, { ifVersion: 0 });
    expect(await kv.delete("other", { ifVersion: 0 })).toBe(false);
    await expect(kv.delete("other", { ifVersion: 1 })).rejects.toMatchObject(mismatch);
  });
});
