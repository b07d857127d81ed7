/** The contract of `ObjectStore`, as tests that every store must pass. */
import { AssertionFailure, CancelSource, createRandom } from "@kvs/env/internal";
import { expect, test } from "vitest";
import { type ListOptions, type ObjectStore } from "../src/index.ts";
import { readObject } from "./read-object.ts";

/** @param openEmpty Gives a store without objects. */
export function objectStoreCases(openEmpty: () => ObjectStore | Promise<ObjectStore>): void {
  test.each([0, 1, 5_000_003])(
    "an object of %i bytes is read as it was created",
    async (length) => {
      const store = await openEmpty();
      // A view into a larger buffer, as a writer hands it over.
      const bytes = createRandom(length)
        .fill(new Uint8Array(length + 9))
        .subarray(4, length + 4);

      await store.create("log/1/a", bytes);

      expect(Buffer.compare(await readObject(store, "log/1/a"), bytes)).toBe(0);
      expect(await collect(store.list(""))).toEqual([{ name: "log/1/a", bytes: length }]);
    },
  );

  test.each([2, 1_000_000, 3_000_000])(
    "an object is not overwritten by %i bytes",
    async (length) => {
      const store = await openEmpty();
      await store.create("a", Uint8Array.of(1));

      const second = store.create("a", new Uint8Array(length));

      await expect(second).rejects.toMatchObject({ code: "TARGET_OBJECT_EXISTS", outcome: "none" });
      expect([...(await readObject(store, "a"))]).toEqual([1]);
    },
  );

  test("of sixteen callers that create one name, one wins, and the object is the winner's", async () => {
    const store = await openEmpty();
    const contents = Array.from({ length: 16 }, (_, caller) => new Uint8Array(999).fill(caller));

    const results = await Promise.allSettled(contents.map((bytes) => store.create("x/a", bytes)));

    const winners = contents.filter((_, caller) => results[caller]!.status === "fulfilled");
    expect(winners).toEqual([new Uint8Array(await readObject(store, "x/a"))]);
    for (const { reason } of results.filter((result) => result.status === "rejected")) {
      expect(["TARGET_OBJECT_EXISTS", "TARGET_UNREACHABLE"]).toContain(reason.code);
    }
  });

  test("a deleted object is missing, can be deleted again, and leaves its name free", async () => {
    const store = await openEmpty();
    await store.create("x/y/a", Uint8Array.of(1));

    await store.delete("x/y/a");
    await store.delete("x/y/a");

    const missing = { code: "TARGET_OBJECT_MISSING", retryable: false };
    await expect(readObject(store, "x/y/a")).rejects.toMatchObject(missing);
    expect(await namesIn(store, "")).toEqual([]);
    await store.create("x/y/a", Uint8Array.of(2));
    expect([...(await readObject(store, "x/y/a"))]).toEqual([2]);
  });

  test("a listing is in order, has only its prefix, and starts after any name", async () => {
    const store = await openEmpty();
    const names = ["log/1/1", "log/1/2", "log/10/1", "log/2/1", "logs/1", "m", "parts/1/7-f/0"];
    for (const name of names.toReversed()) await store.create(name, Uint8Array.of(1));

    for (const prefix of ["", "lo", "log/", "log/1", "log/1/", "log/1/2", "m/", "none/"]) {
      for (const after of [undefined, "a", "log/1/1", "log/1/15", "log/2/1", "z"]) {
        const wanted = names.filter((name) => name.startsWith(prefix) && name > (after ?? ""));
        expect(await namesIn(store, prefix, { after }), `${prefix} after ${after}`).toEqual(wanted);
      }
    }
  });

  test("a listing of several pages is complete while its objects are being deleted", async () => {
    const store = await openEmpty();
    const names = Array.from({ length: 105 }, (_, number) => `log-${1000 + number}`);
    await Promise.all(names.map((name) => store.create(name, Uint8Array.of(1))));

    const seen: string[] = [];
    for await (const { name } of store.list("log-")) {
      if (seen.push(name) <= 3) await store.delete(name);
    }

    expect(seen).toEqual(names);
    expect(await namesIn(store, "")).toEqual(names.slice(3));
  });

  test("a canceled call fails with the signal's reason and changes nothing", async () => {
    const store = await openEmpty();
    await store.create("a", Uint8Array.of(1));
    const source = new CancelSource();
    const { signal } = source;
    const reason = new Error("enough");

    source.cancel(reason);

    await expect(store.create("b", Uint8Array.of(1), { signal })).rejects.toBe(reason);
    await expect(store.delete("a", { signal })).rejects.toBe(reason);
    await expect(readObject(store, "a", { signal })).rejects.toBe(reason);
    await expect(namesIn(store, "", { signal })).rejects.toBe(reason);
    expect(await namesIn(store, "")).toEqual(["a"]);
  });

  test("a read can be canceled or left between two chunks, more often than there are connections", async () => {
    const store = await openEmpty();
    await store.create("a", new Uint8Array(3_000_000));
    const source = new CancelSource();
    const reason = new Error("enough");

    const canceled = (async () => {
      for await (const _ of store.read("a", { signal: source.signal })) source.cancel(reason);
    })();
    await expect(canceled).rejects.toBe(reason);
    for (let round = 0; round < 60; round++) for await (const _ of store.read("a")) break;

    expect((await readObject(store, "a")).length).toBe(3_000_000);
  });

  test.each(["", "/a", "a/", "a//b", "../a", ".a", "A", "a b"])("%j is no name", async (name) => {
    const store = await openEmpty();

    await expect(store.create(name, Uint8Array.of(1))).rejects.toThrow(AssertionFailure);
  });
}

export async function namesIn(
  store: ObjectStore,
  prefix: string,
  options?: ListOptions,
): Promise<string[]> {
  return (await collect(store.list(prefix, options))).map(({ name }) => name);
}

async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}
