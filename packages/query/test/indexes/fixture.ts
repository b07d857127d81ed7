import { decodeExactInto } from "@kvs/codec/internal";
import { type Environment, createRandom } from "@kvs/env";
import { type Collection, type HostedDatabase } from "@kvs/protocol";
import { type DiskCall, type DiskVerdict, InstantWorld, type SimStorage } from "@kvs/sim/internal";
import { type Store } from "@kvs/txn";
import { expect } from "vitest";
import {
  SPACE_CATALOG,
  FIRST_SPACE,
  keyOfRow,
  rowKey,
  rowRange,
  storedDocument,
} from "../../src/rows/rows.ts";
import { type DatabaseEngine } from "../../src/index.ts";
import { openEngine } from "../../src/engine/open/open-database.ts";
import { Catalog } from "../../src/indexes/catalog.ts";
import { IndexKeys } from "../../src/indexes/index-keys.ts";
import { FIRST_ENTRY, multikeyFlag, cutKeyFlag } from "../../src/indexes/index-rows.ts";
import { headOf } from "../../src/language/sort/sorted-runs.ts";
import { collect } from "../fixture.ts";

export type Things = Collection<Record<string, unknown>, unknown>;

export interface Opened {
  /** The only collection, so that its space is the first. */
  readonly things: Things;
  readonly database: HostedDatabase;
  readonly engine: DatabaseEngine;
  readonly store: Store;
  readonly environment: Environment;
  /** While it is full, commits are applied and do not become durable. */
  readonly log: { isFull: boolean };
}

/** Commits take time, so that timers fire while writers are busy. */
function delayLog({ operation }: DiskCall, { isFull }: Opened["log"]): DiskVerdict | undefined {
  if (operation !== "writeDurableAt") return undefined;
  return isFull ? { type: "error", code: "DISK_FULL" } : { type: "delay", micros: 2000 };
}

/**
 * Runs a body with a store open, in virtual time; the process is killed when it is done.
 *
 * @param hasShortSlices Whether builds take only a few documents at a time.
 */
export async function withThings<T>(
  storage: SimStorage,
  body: (opened: Opened) => Promise<T>,
  seed = 1,
  hasShortSlices = false,
): Promise<T> {
  const log = { isFull: false };
  const world = new InstantWorld(storage, {
    random: createRandom(seed),
    answers: "in-turn",
    disk: { onCall: (call) => delayLog(call, log) },
    hooks: { buggify: (site) => hasShortSlices && site === "query.short-slices" },
    limitMs: 10_000_000,
    turnsMax: 300_000,
  });
  try {
    return await world.run(async (environment) => {
      const { engine, store } = await openEngine(environment, {
        path: "data",
        memoryBytes: 256 << 10,
        segmentBytes: 256 << 10,
      });
      const database = engine.database("default");
      return body({
        things: database.collection("things"),
        database,
        engine,
        store,
        environment,
        log,
      });
    });
  } finally {
    storage.processDied(world.environment.disk);
  }
}

export async function catalogOf(store: Store): Promise<Catalog> {
  return new Catalog(
    FIRST_SPACE,
    await store.getEntry(rowKey(SPACE_CATALOG, rowKey(FIRST_SPACE, new Uint8Array(0)))),
  );
}

/** Expects each index that is ready to hold exactly the entries of the documents, and their flags. */
export async function expectIndexesWhole(store: Store): Promise<void> {
  const documents = await collect(store.scan(rowRange(FIRST_SPACE, undefined, undefined)));
  const keys = new IndexKeys();
  for (const index of (await catalogOf(store)).indexes.filter(({ state }) => state === "ready")) {
    const flags = { arrays: 0, isCut: false };
    const wanted = documents.flatMap(({ key, value }) => {
      const document = storedDocument(key, value);
      const members = decodeExactInto(document.data, headOf(document)) as never;
      return [...keys.entries(index, members, keyOfRow(key), flags)].map(shown);
    });
    const stored = await collect(store.scan(rowRange(index.space, FIRST_ENTRY, undefined)));
    expect(stored.map(shown).toSorted(), index.name).toEqual([...new Set(wanted)].toSorted());
    const needed = index.fields.flatMap((_, at) =>
      (flags.arrays >> at) & 1 ? [multikeyFlag(index, at)] : [],
    );
    if (flags.isCut) needed.push(cutKeyFlag(index));
    for (const flag of needed) expect(await store.get(flag), index.name).toBeDefined();
  }
}

function shown({ key, value }: { readonly key: Uint8Array; readonly value: Uint8Array }): string {
  return `${key.join(" ")} → ${value.join(" ")}`;
}
