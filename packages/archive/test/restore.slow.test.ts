import { crc32, encodeUtf8 } from "@kvs/codec";
import { type Environment, type KvsError, createRandom } from "@kvs/env";
import { InstantWorld, SimStorage } from "@kvs/sim";
import { Store } from "@kvs/txn";
import { describe, expect, test } from "vitest";
import {
  type RestoreProgress,
  readRestoreWindow,
  restoreBackup,
  verifyBackup,
} from "../src/index.ts";
import { encodeSegment } from "../src/layout.ts";
import { TargetClient } from "../src/target-client.ts";
import { MemoryObjectStore } from "../src/testing/index.ts";
import { HOUR_MS, SMALL, type Scene, codeIs, contentIn, withScene } from "./fixture.ts";
import { testProvider } from "./test-keys.ts";

/** Leaves two full backups in the target, each with some log behind it. */
async function backUp(scene: Scene): Promise<void> {
  await scene.work(5);
  const writer = scene.start({ fullSchedule: HOUR_MS, partBytes: 40_000 });
  await writer.flush();
  await scene.work(4, 2000);
  await scene.database.commit({ a: undefined, b: undefined, c: undefined });
  await scene.pause(HOUR_MS);
  await scene.work(4, 2000);
  await writer.close();
}

function verify(scene: Scene): ReturnType<typeof verifyBackup> {
  return verifyBackup(scene.environment, {
    ...scene.reading,
    scratchPath: "scratch",
    store: SMALL,
  });
}

/** Gives an object the checksum of another name, as somebody without the key can. */
function renamed(bytes: Uint8Array, name: string): Uint8Array {
  const copy = bytes.slice();
  const end = copy.length - 4;
  new DataView(copy.buffer).setUint32(
    end,
    crc32(copy.subarray(0, end), crc32(encodeUtf8(name))),
    true,
  );
  return copy;
}

describe("missing and damaged objects", () => {
  test.each(["flip", "truncate", "remove"] as const)(
    "%s of each object in turn: a restore is right or refused, and the reported window is right",
    (how) =>
      withScene(async (scene) => {
        await backUp(scene);
        const intact = new Map(scene.target.objects);
        const newest = scene.database.versions.at(-1)!;
        const lastSegment = scene.names("log/").at(-1);

        for (const name of intact.keys()) {
          scene.target.objects.clear();
          for (const [each, bytes] of intact) scene.target.objects.set(each, bytes);
          if (how === "remove") scene.target.objects.delete(name);
          else scene.target.damage(name, how);

          const restored = await scene
            .restore({ at: { version: newest } })
            .catch((error: KvsError) => error);
          if (restored instanceof Error) {
            const isUnnoticeable = how === "remove" && name === lastSegment;
            expect(restored).toEqual(
              codeIs(isUnnoticeable ? "ARCHIVE_OUTSIDE_WINDOW" : "ARCHIVE_DAMAGED"),
            );
            if (!isUnnoticeable) expect(restored.message).toContain(name);
            const version = restored.details["newestVersion"] as number;
            expect(await scene.restore({ at: { version } })).toEqual(
              scene.database.contentAt(version),
            );
          } else expect(restored).toEqual(scene.database.contentAt());
          // Nothing refers to the last segment or to the small records, so only their damage shows, and not their absence.
          if (how === "remove" && (!/^(?:log|parts)/.test(name) || name === lastSegment)) continue;
          const report = await verify(scene).then(
            ({ window }) => JSON.stringify(window.problems),
            String,
          );
          expect(report).toContain(name);
          if (how === "remove") await scene.expectWindowRight(0);
        }
      }),
  );

  test("a hash shows that the end of the log is missing", () =>
    withScene(async (scene) => {
      const writer = scene.start({
        verify: { schedule: HOUR_MS, scratchPath: "scratch", store: SMALL },
      });
      await scene.work(5, 2000);
      await scene.pause(HOUR_MS);
      await writer.close();

      scene.target.objects.delete(scene.names("log/").at(-1)!);

      await expect(scene.restore()).rejects.toEqual(codeIs("ARCHIVE_DAMAGED"));
    }));

  test("a segment that does not continue its predecessor is refused", () =>
    withScene(async (scene) => {
      await backUp(scene);
      const name = scene.names("log/").at(-1)!;
      const client = new TargetClient(scene.environment, scene.reading);
      const object = (await client.fetchObject(name))!;
      const segment = await client.openSegment(object);
      if (segment === "end") throw new Error("the timeline goes on");

      scene.target.objects.delete(name);
      await client.create(
        name,
        object,
        encodeSegment({ ...segment, previousTs: segment.previousTs + 1 }),
      );

      await expect(scene.restore()).rejects.toThrow("does not follow on from");
    }));

  test("with a key, objects cannot be exchanged, nor replaced by plain ones or those of another database", async () => {
    const keyProvider = testProvider();
    const objectsOf = (
      options: Parameters<typeof withScene>[1],
    ): Promise<Map<string, Uint8Array>> =>
      withScene((scene) => backUp(scene).then(() => scene.target.objects), options);
    const [foreign, plain] = [await objectsOf({ seed: 2, keyProvider }), await objectsOf({})];

    await withScene(
      async (scene) => {
        await backUp(scene);
        expect(await scene.restore()).toEqual(scene.database.contentAt());
        const { objects } = scene.target;
        const [name, next] = scene.names("log/") as [string, string];
        const at = { version: scene.database.versions[7]! };
        const forged = renamed(await plainCopyOf(scene, name), name);

        for (const [bytes, cause] of [
          [renamed(objects.get(next)!, name), "modified or replaced"],
          [foreign.get(name)!, "belongs to another database"],
          [plain.get(name)!, "belongs to another database"],
          [forged, "is not encrypted"],
        ] as const) {
          objects.set(name, bytes);
          await expect(scene.restore({ at })).rejects.toThrow(cause);
        }
      },
      { keyProvider },
    );
  });

  async function plainCopyOf(scene: Scene, name: string): Promise<Uint8Array> {
    const client = new TargetClient(scene.environment, scene.reading);
    const object = (await client.fetchObject(name))!;
    return new TargetClient(scene.environment, { target: scene.target }).pack(
      name,
      object,
      await client.open(object),
    );
  }
});

test("a missing or wrong key is named as the cause", () =>
  withScene(
    async (scene) => {
      await backUp(scene);

      for (const [keyProvider, code] of [
        [undefined, "ARCHIVE_KEY_MISMATCH"],
        [testProvider({ other: 1 }), "KEY_UNKNOWN_MASTER"],
        [testProvider({ first: 2 }), "KEY_REFUSED"],
      ] as const) {
        await expect(scene.restore({ keyProvider })).rejects.toEqual(codeIs(code));
      }
    },
    { keyProvider: testProvider() },
  ));

test("a restore overwrites nothing, and a moment outside the window leaves nothing behind", () =>
  withScene(async (scene) => {
    const { environment, reading } = scene;
    await expect(scene.restore()).rejects.toThrow("no complete full backup");
    await backUp(scene);
    await environment.disk.makeDirectory("notes/log");

    for (const path of ["source", "notes", "source/pages.kvs"]) {
      await expect(restoreBackup(environment, { ...reading, path })).rejects.toEqual(
        codeIs("TXN_STORE_EXISTS"),
      );
    }
    const { versions } = scene.database;
    for (const at of [
      { version: versions[0]! },
      { version: versions.at(-1)! + 1 },
      { timeMs: 0 },
    ]) {
      const restoring = restoreBackup(environment, { ...reading, path: "new", at });
      await expect(restoring).rejects.toEqual(codeIs("ARCHIVE_OUTSIDE_WINDOW"));
    }
    expect(await environment.disk.stat("new")).toBeUndefined();
  }));

test("a restore raises the format as the log did, and refuses one that it does not know", () =>
  withScene(async (scene) => {
    const { environment, reading, database } = scene;
    const writer = scene.start();
    await writer.flush();
    await database.store.raiseFormat(3);
    const version = await database.commit({ a: "1" });
    await writer.close();
    const newer = scene.start({ source: { ...database.source(), format: () => 1000 } });
    await database.commit({ a: "2" });
    await newer.close();

    await restoreBackup(environment, { ...reading, path: "new", at: { version } });

    await using store = await Store.open(environment, { path: "new" });
    expect([store.format, store.publishedTs]).toEqual([3, version]);
    await expect(scene.restore()).rejects.toEqual(codeIs("ARCHIVE_UNKNOWN_VERSION"));
  }));

describe("an interrupted restore", () => {
  test("after a power cut at any change of a name, the folder has no store or the right one, and the same call finishes", async () => {
    const keyProvider = testProvider();
    const { objects, content } = await withScene(
      async (scene) => {
        await backUp(scene);
        return { objects: scene.target.objects, content: scene.database.contentAt() };
      },
      { keyProvider },
    );
    const restore = (environment: Environment): Promise<unknown> => {
      const target = new MemoryObjectStore(environment, objects);
      return restoreBackup(environment, { target, keyProvider, path: "new", store: SMALL });
    };
    const random = createRandom(1);
    const storage = new SimStorage({ random });
    const images: SimStorage[] = [];
    const onCall = ({ operation }: { readonly operation: string }): undefined => {
      const isStep = /^(?:rename|unlink|removeDirectory|syncDirectory)$/.test(operation);
      if (isStep || random.chance(0.05)) images.push(storage.sampleCrashImage(random));
    };
    await new InstantWorld(storage, { disk: { onCall } }).run(restore);

    expect(images.length).toBeGreaterThan(30);
    for (const image of [...images, storage.worstCase()]) {
      await new InstantWorld(image).run(async (environment) => {
        if (!image.files().includes("new/pages.kvs")) await restore(environment);
        expect(await contentIn(environment, "new", keyProvider)).toEqual(content);
        expect(await environment.disk.list("new")).toEqual(["keys", "lock", "log", "pages.kvs"]);
      });
    }
  });

  test("it refuses to open, downloads little twice, and begins anew for an earlier moment", () =>
    withScene(async (scene) => {
      const { environment, database } = scene;
      const writer = scene.start({ segmentBytes: 1, partBytes: 1000 });
      await writer.flush();
      await scene.work(150, 0);
      await writer.close();
      const { target } = scene;
      const options = { target, path: "new", store: SMALL };
      const breakAt = async (phase: RestoreProgress["phase"], share: number): Promise<number> => {
        const before = target.requests.read;
        const onProgress = (progress: RestoreProgress): void => {
          if (progress.phase === phase && progress.done >= share * progress.total)
            target.faults = { isRefusing: true };
        };
        await expect(restoreBackup(environment, { ...options, onProgress })).rejects.toEqual(
          codeIs("TARGET_DENIED"),
        );
        target.faults = {};
        return target.requests.read - before;
      };
      const parts = scene.names("parts/").length;

      const firstReads = await breakAt("full-backup", 0.6);
      await expect(Store.open(environment, { path: "new" })).rejects.toEqual(
        codeIs("TXN_RESTORE_INCOMPLETE"),
      );
      const secondReads = await breakAt("log", 0.6);
      const thirdReads = await breakAt("log", 0.8);
      const version = database.versions[10]!;
      await restoreBackup(environment, { ...options, at: { version } });

      expect(firstReads + secondReads).toBeLessThan(parts + 0.6 * 150 + 45);
      expect(thirdReads).toBeLessThan(100);
      expect(await contentIn(environment, "new")).toEqual(database.contentAt(version));
    }));
});

describe("verification", () => {
  test("it works from the target alone, and without the right to write there", () =>
    withScene(async (scene) => {
      await backUp(scene);
      scene.target.faults = { capacityBytes: 0 };
      const options = { target: scene.target, scratchPath: "scratch", store: SMALL };

      const proof = await verifyBackup(scene.environment, options);

      const { fullBackups, lastProofMs } = await readRestoreWindow(scene.environment, options);
      expect(proof).toMatchObject({
        version: fullBackups[1]!.version,
        replayedToVersion: scene.database.versions.at(-1),
      });
      expect(lastProofMs).toBeUndefined();
    }));

  test("it fails if the source's stream has left out a change", () =>
    withScene(async (scene) => {
      const source = scene.database.source();
      const after: typeof source.after = async (timestamp, bytes) => {
        const found = await source.after(timestamp, bytes);
        if (found.type !== "commits") return found;
        const batch = found.commits[0]?.batch;
        return { ...found, commits: found.commits.map((commit) => ({ ...commit, batch: batch! })) };
      };
      const verifying = { schedule: HOUR_MS, scratchPath: "scratch", store: SMALL };
      const writer = scene.start({ source: { ...source, after }, verify: verifying });
      await scene.pause(5000);

      await scene.work(10, 100);
      await scene.pause(HOUR_MS);

      expect(writer.status().error).toEqual(codeIs("ARCHIVE_PROOF_FAILED"));
    }));
});
