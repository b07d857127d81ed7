import { ByteWriter, decodeUtf8, encodeUtf8, toHex } from "@kvs/codec/internal";
import { CancelSource, type Environment, type KvsError, sleep } from "@kvs/env";
import { InstantWorld, SimStorage, forEachSeedAsync } from "@kvs/sim/internal";
import { Store, type Timestamp, replaceFile } from "@kvs/txn/internal";
import { expect, test } from "vitest";
import { repeats } from "../../../tools/toolchain/seeds.ts";
import {
  BackupWriter,
  openStoreSource,
  readRestoreWindow,
  restoreBackup,
  verifyBackup,
} from "../src/index.ts";
import { hashContents } from "../src/backup-source.ts";
import { MemoryObjectStore } from "../src/testing/index.ts";
import { SMALL, contentIn, withScene } from "./fixture.ts";

test("through power cuts and a faulty target, the backup of a store has no gap and every answered commit", () =>
  forEachSeedAsync({ seeds: repeats(4) }, async ({ random }) => {
    const storage = new SimStorage({ random: random.split("storage") });
    const objects = new Map<string, Uint8Array>();
    const answered: [Timestamp, string][] = [];
    const errors: KvsError[] = [];
    /** A process, whose clock begins after that of the one before. */
    const live = async <T>(
      life: number,
      body: (environment: Environment) => Promise<T>,
    ): Promise<T> => {
      const world = new InstantWorld(storage, {
        random: random.split(`life ${life}`),
        answers: "in-turn",
      });
      return world.run((environment) =>
        sleep(environment.clock, 60_000 * life).then(() => body(environment)),
      );
    };
    const open = async (
      environment: Environment,
      target: MemoryObjectStore,
    ): Promise<[Store, BackupWriter]> => {
      const options = {
        ...SMALL,
        path: "data",
        checkpointLogBytes: 20_000,
        commitStream: { holdBytes: 1 << 30 },
      };
      const store = await Store.open(environment, options);
      const source = await openStoreSource(environment, store, { path: "data", identity: "data" });
      const onError = (error: KvsError): void => void errors.push(error);
      return [
        store,
        BackupWriter.start(environment, { source, target, fullSchedule: 200_000, onError }),
      ];
    };

    for (let life = 0; life < 7; life++) {
      await live(life, async (environment) => {
        const target = new MemoryObjectStore(environment, objects);
        const [store, writer] = await open(environment, target);
        if (life === 0) await writer.flush();
        target.faults = { delayMs: 100, lostAnswers: 0.1, isDown: random.chance(0.3) };
        const put = async (key: string): Promise<void> => {
          const { version } = await store.batch([
            { type: "put", key: encodeUtf8(key), value: new Uint8Array(random.below(2000)) },
          ]);
          answered.push([version, key]);
        };
        for (let at = random.below(25); at > 0; at--) {
          await put(`${life}/${at}`);
          await sleep(environment.clock, random.below(400));
        }
        void put(`${life}/cut off`);
        for (let turns = random.below(4); turns > 0; turns--) await sleep(environment.clock, 0);
      });
      storage.crash();
    }

    await live(7, async (environment) => {
      const target = new MemoryObjectStore(environment, objects);
      const [store, writer] = await open(environment, target);
      expect(await writer.close()).toBe(true);
      const keys: [Timestamp, string][] = [];
      for await (const { key, version } of store.scan()) keys.push([version, decodeUtf8(key)]);
      expect(keys).toEqual(expect.arrayContaining(answered));
      expect(errors.filter(({ code }) => code !== "TARGET_UNREACHABLE")).toEqual([]);
      expect((await readRestoreWindow(environment, { target })).ranges).toHaveLength(1);
      for (const version of [answered[random.below(answered.length)]![0], store.publishedTs]) {
        const path = `restored/${random.nextUint32()}`;
        await restoreBackup(environment, { target, path, at: { version }, store: SMALL });
        const expected = keys.filter(([each]) => each <= version).map(([, key]) => key);
        expect(Object.keys(await contentIn(environment, path))).toEqual(expected);
      }
      await verifyBackup(environment, { target, scratchPath: "scratch", store: SMALL });
    });
  }));

test("a store is a source only with a commit stream, and its state survives anything but damage", () =>
  withScene(async ({ environment, database }) => {
    const options = { path: "data", identity: "data" };
    const store = await Store.open(environment, {
      ...SMALL,
      ...options,
      commitStream: { holdBytes: 1 },
    });
    const source = await openStoreSource(environment, store, options);

    await Promise.all(
      ["a", "b"].map((text) => source.updateState((state) => (state ?? "") + text)),
    );
    expect(await source.readState()).toBe("ab");
    await replaceFile(environment, "data", "data/backup", Uint8Array.of(0xff));
    expect(await source.readState()).toBeUndefined();

    await expect(openStoreSource(environment, database.store, options)).rejects.toThrow(
      "was opened with commitStream",
    );
  }));

// A later release must compute the hash that an earlier one has recorded in the target.
test("the hash of a store chains runs of 256 KiB of its rows, with their trees and versions", () =>
  withScene(async ({ environment, database }) => {
    const { store } = database;
    await database.commit({ a: "x".repeat(200_000), b: "y".repeat(100_000) });
    const version = await database.commit({ c: "z" });
    const hashes = environment.hashes!;
    const run = new ByteWriter();
    let hash = hashes.sha256(encodeUtf8("KVS contents 1"));
    for (const tree of [...store.trees().values()].toSorted((a, b) => a - b)) {
      for await (const row of store.scan({ tree })) {
        run.varint(tree);
        for (const bytes of [row.key, row.value]) run.varBytes(bytes);
        run.u64(row.version);
        if (decodeUtf8(row.key) !== "b") continue;
        hash = hashes.sha256(hash, run.view());
        run.reset();
      }
    }
    const canceled = new CancelSource();
    canceled.cancel(new Error("enough"));

    expect(await hashContents(environment, store)).toEqual({
      version,
      hash: toHex(hashes.sha256(hash, run.view())),
    });
    await expect(hashContents(environment, store, canceled.signal)).rejects.toThrow("enough");
    expect(store.stats().openSnapshots).toBe(0);
  }));
