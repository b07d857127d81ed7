import { createRandom } from "@kvs/env";
import { SimStorage } from "@kvs/sim";
import { type FullSegment, type WalArchive } from "@kvs/wal";
import { expect, test } from "vitest";

import { type Store, type StoreOptions } from "../src/index.ts";
import { contentOf, expectSound, newStorage, put, withStore } from "./fixture.ts";

const SEGMENT_BYTES = 16_384;

/** Keeps the bytes of each segment under its base. Lives longer than a process. */
class TestArchive implements WalArchive {
  readonly segments = new Map<number, Uint8Array>();
  readonly repeated: number[] = [];
  readonly #storage: SimStorage;
  fails = false;

  constructor(storage: SimStorage) {
    this.#storage = storage;
  }

  async seal({ base, end, path }: FullSegment): Promise<void> {
    if (this.fails) throw new Error("the archive is not there");
    const bytes = this.#storage.readFile(path);
    expect(bytes).toHaveLength(end - base);
    if (this.segments.has(base)) this.repeated.push(base);
    this.segments.set(base, bytes);
  }
}

function live<T>(
  storage: SimStorage,
  archive: TestArchive,
  body: (store: Store) => Promise<T>,
  more: Partial<StoreOptions> = {},
): Promise<T> {
  const store = { segmentBytes: SEGMENT_BYTES, archive, ...more };
  return withStore(storage, body, { store });
}

async function write(store: Store, from: number, count: number): Promise<void> {
  for (let at = from; at < from + count; at++) {
    await store.batch([put(`row ${at % 30}`, `${at} `.padEnd(900, "."))]);
  }
}

/** Bases that follow each other without a gap. */
function expectWhole({ segments }: TestArchive): void {
  const bases = [...segments.keys()].toSorted((one, other) => one - other);
  expect(bases).toEqual(bases.map((_, at) => bases[0]! + at * SEGMENT_BYTES));
  expect(bases[0]).toBe(0);
}

test("every segment of the log is in the archive before it goes, over crashes too", async () => {
  const storage = newStorage();
  const archive = new TestArchive(storage);
  for (let life = 0; life < 4; life++) {
    await live(storage, archive, async (store) => {
      await write(store, life * 100, 60);
      await store.checkpoint();
      await write(store, life * 100 + 60, 10);
      const { headPosition } = store.stats().wal;
      for (let base = 0; base < headPosition; base += SEGMENT_BYTES) {
        expect(archive.segments.has(base)).toBe(true);
      }
    });
    storage.crash("worst-case");
  }
  expectWhole(archive);
  expect(archive.segments.size).toBeGreaterThan(5);
  expect(archive.repeated.length).toBeGreaterThan(0); // what was left after a crash comes again
});

test("an archive that takes nothing keeps the log, and it goes when it was taken", async () => {
  const storage = newStorage();
  const archive = new TestArchive(storage);
  archive.fails = true;
  await live(storage, archive, async (store) => {
    await write(store, 0, 100);
    await store.checkpoint();
    const { headPosition, archiveError } = store.stats().wal;
    expect(headPosition).toBe(0);
    expect(archiveError).toMatchObject({ message: "the archive is not there" });

    archive.fails = false;
    await store.checkpoint();
    await write(store, 100, 10);
    await store.checkpoint();

    expect(store.stats().wal.headPosition).toBeGreaterThan(4 * SEGMENT_BYTES);
    expect(store.stats().wal.archiveError).toBeUndefined();
    expectWhole(archive);
  });
});

test("a full disk with an archive that takes nothing is no reason for checkpoint after checkpoint", async () => {
  const storage = new SimStorage({ random: createRandom(1), totalBytes: 2 << 20 });
  const archive = new TestArchive(storage);
  archive.fails = true;
  await live(storage, archive, async (store) => {
    let refused = 0;
    const { checkpointCount } = store.stats();
    for (let at = 0; refused < 50; at++) {
      const error = await write(store, at, 1).then(
        () => undefined,
        (reason: unknown) => reason,
      );
      if (error === undefined) continue;
      expect(error).toMatchObject({ retryable: true, outcome: "none" });
      refused++;
    }
    expect(store.stats().checkpointCount - checkpointCount).toBeLessThanOrEqual(1);

    archive.fails = false;
    await store.checkpoint();
    await store.checkpoint();
    await write(store, 1000, 20);
    expect(Object.keys(await contentOf(store))).toHaveLength(30);
    await expectSound(store);
  });
});
