import { type Disk, type Environment, sleep } from "@kvs/env";
import { type DiskCall, InstantWorld } from "@kvs/sim/internal";
import { expect, test } from "vitest";

import { Store, type StoreOptions } from "../../src/index.ts";
import {
  SMALL,
  bytes,
  codeIs,
  contentOf,
  expectSound,
  newStorage,
  put,
  text,
  withStore,
} from "../fixture.ts";

/** A log that finds the disk full at every write while `state.isFull`. */
function fullLog(): {
  readonly state: { isFull: boolean };
  readonly onCall: (call: DiskCall) => { type: "error"; code: "DISK_FULL" } | undefined;
} {
  const state = { isFull: false };
  const onCall = ({ operation, path }: DiskCall) => {
    const isLog = operation === "writeDurableAt" && path.includes("/log/");
    return state.isFull && isLog ? ({ type: "error", code: "DISK_FULL" } as const) : undefined;
  };
  return { state, onCall };
}

test("a log that finds no space holds its batches until there is some", async () => {
  const { state, onCall } = fullLog();
  const storage = newStorage();
  await withStore(
    storage,
    async (store, { clock }) => {
      state.isFull = true;
      const waiting = store.batch([put("key", "value")]);
      await sleep(clock, 1000);
      expect(await store.get(bytes("key"))).toBe(undefined);
      const refused = store.batch([put("other", "")]);
      await expect(refused).rejects.toMatchObject({ code: "WAL_DISK_FULL", outcome: "none" });
      await expect(store.checkpoint()).rejects.toThrow(codeIs("WAL_DISK_FULL"));
      state.isFull = false;

      await waiting;

      expect(store.isPoisoned).toBe(false);
      await store.batch([put("other", "1")]);
      await store.sync();
    },
    { world: { disk: { onCall } } },
  );
  await withStore(storage.worstCase(), async (store) => {
    expect(await contentOf(store)).toEqual({ key: "value", other: "1" });
  });
});

test("who has waited long for space is told that nobody knows; the batch is there when there is space", async () => {
  const { state, onCall } = fullLog();
  await withStore(
    newStorage(),
    async (store, { clock }) => {
      state.isFull = true;
      const waiting = store.batch([put("key", "value")]);
      await expect(waiting).rejects.toMatchObject({ code: "WAL_DISK_FULL", outcome: "unknown" });
      expect(await store.get(bytes("key"))).toBe(undefined);
      await sleep(clock, 10_000);
      state.isFull = false;
      await sleep(clock, 1000);

      expect(text((await store.get(bytes("key")))!)).toBe("value");
      await store.batch([put("key", "new")]);
      await expectSound(store);
    },
    { world: { disk: { onCall } } },
  );
});

/** The same object, but for one member. */
function withMember<T extends object, Name extends keyof T>(
  object: T,
  name: Name,
  own: T[Name],
): T {
  return new Proxy(object, {
    get: (target, asked) => {
      if (asked === name) return own;
      const value: unknown = Reflect.get(target, asked, target);
      return typeof value === "function" ? value.bind(target) : value;
    },
  });
}

/** Notes of each durable write to the log whether it was allowed to block. */
function watchBlocking(environment: Environment, allowed: boolean[]): Environment {
  const { disk } = environment;
  const open: Disk["open"] = async (path, options) => {
    const file = await disk.open(path, options);
    return withMember(file, "writeDurableAt", (source, position, mayBlock = false) => {
      if (path.includes("/log/")) allowed.push(mayBlock);
      return file.writeDurableAt(source, position, mayBlock);
    });
  };
  return withMember(environment, "disk", withMember(disk, "open", open));
}

async function blockingOf(options: Partial<StoreOptions>, callers: number): Promise<boolean[]> {
  const allowed: boolean[] = [];
  await new InstantWorld(newStorage()).run(async (environment) => {
    const watched = watchBlocking(environment, allowed);
    const store = await Store.open(watched, { ...SMALL, ...options });
    await store.sync();
    allowed.length = 0;
    for (let round = 0; round < 4; round++) {
      const asked = Array.from({ length: callers }, (_, at) => store.batch([put(`${at}`, "v")]));
      await Promise.all(asked);
    }
  });
  return allowed;
}

test("the log may block for one caller who goes on and on, not for several, nor where it must not", async () => {
  const kindsOf = async (options: Partial<StoreOptions>, callers: number): Promise<boolean[]> => [
    ...new Set(await blockingOf(options, callers)),
  ];
  expect(await kindsOf({}, 1)).toEqual([true]);
  expect(await kindsOf({}, 3)).toEqual([false]);
  expect(await kindsOf({ mayBlock: false }, 1)).toEqual([false]);
});

test.each([
  { valueBytes: 10, writes: "one write", isSplit: false },
  { valueBytes: 900, writes: "several writes", isSplit: true },
])("a batch of 1,000 values of $valueBytes bytes takes $writes", ({ valueBytes, isSplit }) =>
  withStore(
    newStorage(),
    async (store) => {
      const value = "v".repeat(valueBytes);
      await store.sync();
      const before = store.stats().wal.groupCount;

      await store.batch(Array.from({ length: 1000 }, (_, at) => put(`${at}`, value)));

      expect(store.stats().wal.groupCount - before > 1).toBe(isSplit);
    },
    { store: { memoryBytes: 16 << 20, segmentBytes: 8 << 20 } },
  ),
);

test("a store that is closed while batches wait for space answers them", async () => {
  const { state, onCall } = fullLog();
  const storage = newStorage();
  const close = (store: Store): Promise<unknown> => store.close().catch((error: unknown) => error);
  await withStore(
    storage,
    async (store) => {
      await store.batch([put("before", "1")]);
      state.isFull = true;
      const waiting = store.batch([put("key", "value")]);
      const answer = expect(waiting).rejects.toMatchObject({ outcome: "unknown" });
      expect(await close(store)).toMatchObject({ code: "WAL_DISK_FULL" });
      await answer;
    },
    { world: { disk: { onCall } } },
  );
  await withStore(storage.worstCase(), async (store) => {
    expect((await contentOf(store))["before"]).toBe("1");
    await expectSound(store);
  });
});
