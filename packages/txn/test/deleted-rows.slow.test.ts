import { type Environment, TURN_BUDGET_MS, sleep } from "@kvs/env/internal";
import { expect, test } from "vitest";

import { type ScanOptions, type Store } from "../src/index.ts";
import { contentOf, del, newStorage, put, withStore } from "./fixture.ts";

const SPACIOUS = { store: { memoryBytes: 4 << 20, segmentBytes: 4 << 20 } };
/** More than the vacuum remembers. */
const DELETED = 12_000;
/** A descent, and the leaves of the few hundred dead rows that are not worth a sweep. */
const PAGES_MAX = 12;
/** Virtual time in which the vacuum does all that it is going to. */
const REST_MS = 20_000;

const keyOf = (at: number): string => `job ${String(at).padStart(6, "0")}`;

/** Writes `count` keys, and then deletes those that are not kept, with `between` before the deletes. */
async function fillAndDelete(
  store: Store,
  count: number,
  isKept: (at: number) => boolean,
  between?: () => void,
): Promise<void> {
  const all = Array.from({ length: count }, (_, at) => at);
  await store.batch(all.map((at) => put(keyOf(at), "v".repeat(20))));
  between?.();
  await store.batch(all.filter((at) => !isKept(at)).map((at) => del(keyOf(at))));
}

/** The keys that a scan finds, and how many times it looks at a page. */
async function scanned(
  store: Store,
  options: ScanOptions,
): Promise<{ keys: string[]; pages: number }> {
  const pagesSoFar = (): number => store.stats().pager.hits + store.stats().pager.misses;
  const before = pagesSoFar();
  const keys = Object.keys(await contentOf(store, options));
  return { keys, pages: pagesSoFar() - before };
}

/** Scans, lets the vacuum work, and scans again. */
async function scannedLater(
  store: Store,
  { clock }: Environment,
  options: ScanOptions,
): ReturnType<typeof scanned> {
  await scanned(store, options);
  await sleep(clock, REST_MS);
  return scanned(store, options);
}

test("the head of a queue is cheap to read again soon after many deletes", async () => {
  const body = async (store: Store, environment: Environment): Promise<void> => {
    await fillAndDelete(store, DELETED + 1, (at) => at === DELETED);

    const { keys, pages } = await scannedLater(store, environment, { limit: 1 });

    expect(keys).toEqual([keyOf(DELETED)]);
    expect(pages).toBeLessThan(PAGES_MAX);
  };
  await withStore(newStorage(), body, SPACIOUS);
});

test.for([
  { name: "from the first key", reverse: false, kept: [2999] },
  { name: "from the last key", reverse: true, kept: [0] },
  { name: "over nothing else", reverse: false, kept: [] },
])("deletes from before a restart slow no scan $name for long", async ({ reverse, kept }) => {
  const storage = newStorage();
  const write = async (store: Store): Promise<void> => {
    await fillAndDelete(store, 3000, (at) => kept.includes(at));
    await store.close();
  };
  await withStore(storage, write, SPACIOUS);

  const { keys, pages } = await withStore(storage, (store, environment) =>
    scannedLater(store, environment, { limit: 1, reverse }),
  );

  expect(keys).toEqual(kept.map(keyOf));
  expect(pages).toBeLessThan(PAGES_MAX);
});

test("deleted rows stay for a snapshot that sees them, and go once it is closed", async () => {
  const body = async (store: Store, environment: Environment): Promise<void> => {
    let snapshot = store.snapshot();
    const renew = (): void => {
      snapshot.close();
      snapshot = store.snapshot();
    };
    await fillAndDelete(store, DELETED + 1, (at) => at === DELETED, renew);

    await scannedLater(store, environment, { limit: 1 });
    expect((await scanned(store, { snapshot })).keys).toHaveLength(DELETED + 1);

    snapshot.close();
    await sleep(environment.clock, REST_MS);
    expect((await scanned(store, { limit: 1 })).pages).toBeLessThan(PAGES_MAX);
  };
  await withStore(newStorage(), body, SPACIOUS);
});

test("a scan over many deleted rows lets others have their turn", async () => {
  const body = async (store: Store, { clock }: Environment): Promise<void> => {
    await fillAndDelete(store, 6000, () => false);
    const monotonicMs = clock.monotonicMs.bind(clock);
    let workedMs = 0;
    clock.monotonicMs = () => monotonicMs() + (workedMs += 2 * TURN_BUDGET_MS);
    let hadTurn = false;
    clock.defer(() => (hadTurn = true));

    await scanned(store, { limit: 1 });

    expect(hadTurn).toBe(true);
  };
  await withStore(newStorage(), body, SPACIOUS);
});

test("a scan that finds what it passes gives the vacuum no work", async () => {
  const body = async (store: Store, { clock }: Environment): Promise<void> => {
    await fillAndDelete(store, 3000, () => true);
    await scanned(store, {});
    const { hits } = store.stats().pager;

    await sleep(clock, REST_MS);

    expect(store.stats().pager.hits).toBe(hits);
  };
  await withStore(newStorage(), body, SPACIOUS);
});
