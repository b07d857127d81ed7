import { crc32 } from "@kvs/codec";
import { type Environment, createRandom } from "@kvs/env";
import { type DiskVerdict, SimStorage } from "@kvs/sim";
import { expect, test } from "vitest";
import { seeds } from "../../../tools/toolchain/seeds.ts";

import { toConfiguration } from "../src/core/configuration.ts";
import { DiskSnapshotStore } from "../src/driver/disk-snapshot-store.ts";
import { gatherSnapshot } from "../src/driver/state-machine.ts";
import { chunksOf, type SnapshotStore, type StoredSnapshot } from "../src/driver/snapshot-store.ts";
import { text } from "./counter.ts";
import { environmentOn, newStorage } from "./wal-fixture.ts";

const configuration = toConfiguration({ incoming: [1, 2, 3] });
const stateAt = (index: number): string => `state ${index}`;

/** Saves the state of an entry, in two pieces. */
async function saveAt(store: SnapshotStore, index: number): Promise<StoredSnapshot> {
  const draft = await store.draft("made");
  const bytes = text(stateAt(index));
  await draft.append(bytes.subarray(0, 3));
  await draft.append(bytes.subarray(3));
  return await draft.save({ index, term: 2, configuration });
}

/** What a process that starts on this disk finds. */
async function loadedIndex(storage: SimStorage): Promise<number | undefined> {
  const environment = environmentOn(storage);
  const stored = await new DiskSnapshotStore(environment, "image").load();
  return stored?.point.index;
}

test("an image that was saved is loaded, and a new one takes its place", async () => {
  const storage = newStorage();
  const store = new DiskSnapshotStore(environmentOn(storage), "image");
  expect(await store.load()).toBeUndefined();
  const old = await saveAt(store, 7);
  const image = await saveAt(store, 9);

  expect(await old.read(0, 3)).toBeUndefined();
  expect(await image.read(6, 1)).toEqual(text("9"));
  const loaded = (await new DiskSnapshotStore(environmentOn(storage), "image").load())!;
  expect(loaded.point).toEqual({ index: 9, term: 2, configuration });
  expect(await gatherSnapshot(chunksOf(loaded))).toEqual(text(stateAt(9)));
  expect(await loadedIndex(storage.worstCase())).toBe(9);
});

test("under the rules of Windows, a new image waits for a read of the old one", async () => {
  const environment = environmentOn(
    new SimStorage({ random: createRandom(1), hasWindowsRules: true }),
  );
  const { disk } = environment;
  const refused = Promise.withResolvers<void>();
  const store = new DiskSnapshotStore(environment, "image");
  const old = await saveAt(store, 7);
  const [open, rename] = [disk.open.bind(disk), disk.rename.bind(disk)];
  disk.open = async (path, options) => {
    const file = await open(path, options);
    if (path === "image") await refused.promise;
    return file;
  };
  disk.rename = (from, to) => rename(from, to).finally(refused.resolve);

  const [stale, image] = await Promise.all([old.read(0, 3), saveAt(store, 9)]);

  expect(stale).toBeUndefined();
  expect(await image.read(6, 1)).toEqual(text("9"));
});

/** A disk on which a process died between the rename of an image and the sync of its name. */
async function renamedOnly(verdict: DiskVerdict = { type: "halt" }, seed = 1): Promise<SimStorage> {
  const storage = newStorage(seed);
  await saveAt(new DiskSnapshotStore(environmentOn(storage), "image"), 7);
  const environment = environmentOn(storage, {
    onCall: ({ operation }) => {
      return operation === "syncDirectory" ? verdict : undefined;
    },
  });
  saveAt(new DiskSnapshotStore(environment, "image"), 9).catch(() => undefined);
  for (let turn = 0; turn < 100; turn++) await new Promise((resolve) => setImmediate(resolve));
  return storage;
}

test("an image that was loaded survives a power cut, whoever died while it was saved", async () => {
  const storage = await renamedOnly();

  expect(await loadedIndex(storage)).toBe(9); // its name is there, as long as the power is on
  expect(await loadedIndex(storage.worstCase())).toBe(9);
});

test("the same, if the name could not be made durable: no later sync stores it", async () => {
  for (const seed of seeds(8)) {
    const storage = await renamedOnly({ type: "error", code: "DISK_SYNC_FAILED" }, seed);
    const loaded = await loadedIndex(storage);

    expect(await loadedIndex(storage.worstCase())).toBe(loaded);
  }
});

test("an image that is damaged, cut short or of another format is refused", async () => {
  const storage = newStorage();
  const environment = environmentOn(storage);
  await saveAt(new DiskSnapshotStore(environment, "image"), 7);
  const sound = storage.readFile("image");
  for (let at = 0; at < sound.length; at++) {
    const damaged = sound.slice();
    damaged[at]! ^= 0x10;
    await expect(loadOf(environment, damaged)).rejects.toThrow("RAFT_LOG_DAMAGED");
    await expect(loadOf(environment, sound.slice(0, at))).rejects.toThrow("RAFT_LOG_DAMAGED");
  }
  // A sum that is right over what is none: another version, no members, members cut short, nothing.
  const sum = [0, 0, 0, 0];
  const footers = [[9, ...sum, 7, 2, 0], [2, ...sum, 7, 2, 0], [2, ...sum, 7, 2, 0, 200], [2], []];
  for (const footer of footers) {
    const bytes = new Uint8Array(footer.length + 8);
    bytes.set(footer);
    const view = new DataView(bytes.buffer);
    view.setUint32(footer.length, footer.length, true);
    view.setUint32(footer.length + 4, crc32(bytes.subarray(0, -4)), true);
    await expect(loadOf(environment, bytes)).rejects.toThrow("RAFT_LOG_DAMAGED");
  }
});

async function loadOf(environment: Environment, bytes: Uint8Array): Promise<unknown> {
  const file = await environment.disk.open("other", { create: true });
  await file.truncate(0);
  await file.writeDurableAt(bytes, 0);
  await file.close();
  return await new DiskSnapshotStore(environment, "other").load();
}

test("a save takes the place of one that a crash ended", async () => {
  const storage = newStorage();
  const environment = environmentOn(storage);
  const rest = await environment.disk.open("image.new", { create: true });
  await rest.writeDurableAt(new Uint8Array(5000), 0);
  await rest.close();
  await saveAt(new DiskSnapshotStore(environment, "image"), 7);
  expect(await loadedIndex(storage)).toBe(7);
});

test("whenever the power fails while an image is saved, the one before or the new one is there", async () => {
  const found = new Set<number | undefined>();
  for (let halted = 1; ; halted++) {
    const storage = newStorage(halted);
    await saveAt(new DiskSnapshotStore(environmentOn(storage), "image"), 7);
    let calls = 0;
    const environment = environmentOn(storage, {
      onCall: () => (++calls >= halted ? { type: "halt" } : undefined),
    });
    let isSaved = false;
    saveAt(new DiskSnapshotStore(environment, "image"), 9).then(
      () => (isSaved = true),
      () => undefined,
    );
    for (let turn = 0; turn < 100; turn++) await new Promise((resolve) => setImmediate(resolve));
    const index = await loadedIndex(storage.worstCase());
    found.add(index);
    if (!isSaved) continue;
    expect(index).toBe(9);
    break;
  }
  expect(found).toEqual(new Set([7, 9]));
});

test("whoever saves an image on a full disk may try again, wherever it failed", async () => {
  for (const operation of ["writeAt", "rename", "open"] as const) {
    let isFull = false;
    const environment = environmentOn(newStorage(), {
      onCall: (call) =>
        isFull && call.operation === operation ? { type: "error", code: "DISK_FULL" } : undefined,
    });
    const store = new DiskSnapshotStore(environment, "image");
    const draft = await store.draft("received");
    await draft.append(text(stateAt(7)));
    const point = { index: 7, term: 2, configuration };
    isFull = true;
    await expect(draft.save(point)).rejects.toMatchObject({ code: "DISK_FULL" });
    isFull = false;

    expect(await gatherSnapshot(chunksOf(await draft.save(point)))).toEqual(text(stateAt(7)));
  }
});

test("a snapshot is gathered whole from chunks that share one Buffer", async () => {
  const shared = Buffer.alloc(1);
  function* chunks(): Generator<Uint8Array> {
    for (const byte of [1, 2]) yield shared.fill(byte);
  }

  expect([...(await gatherSnapshot(chunks()))]).toEqual([1, 2]);
});

test("a reader is told that the snapshot is gone if it is removed while the reader opens it", async () => {
  const environment = environmentOn(newStorage());
  const { disk } = environment;
  const store = new DiskSnapshotStore(environment, "image");
  const snapshot = await saveAt(store, 7);
  const open = disk.open.bind(disk);
  disk.open = async (path, options) => {
    await store.clear();
    return await open(path, options);
  };

  expect(await snapshot.read(0, 3)).toBeUndefined();
});

test("a snapshot that something else removed cannot be read", async () => {
  const environment = environmentOn(newStorage());
  const snapshot = await saveAt(new DiskSnapshotStore(environment, "image"), 7);

  await environment.disk.unlink("image");

  await expect(snapshot.read(0, 3)).rejects.toMatchObject({ code: "DISK_NOT_FOUND" });
});
