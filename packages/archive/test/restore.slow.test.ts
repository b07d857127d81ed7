import { crc32, encodeUtf8 } from "@kvs/codec/internal";
import { CancelSource, type Environment, type KvsError, createRandom } from "@kvs/env";
import { InstantWorld, SimStorage } from "@kvs/sim/internal";
import { Store, timestampToMs } from "@kvs/txn/internal";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { fixtureSize } from "../../../tools/toolchain/seeds.ts";
import {
  type RestoreProgress,
  readRestoreWindow,
  restoreBackup,
  verifyBackup,
} from "../src/index.ts";
import { type Manifest, encodeSegment, nameOf } from "../src/layout.ts";
import { targetError } from "../src/object-store.ts";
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
    await database.store.raiseFormat(25);
    const version = await database.commit({ a: "1" });
    await writer.close();
    const newer = scene.start({ source: { ...database.source(), format: () => 1000 } });
    await database.commit({ a: "2" });
    await newer.close();

    await restoreBackup(environment, { ...reading, path: "new", at: { version } });

    await using store = await Store.open(environment, { path: "new" });
    expect([store.format, store.publishedTs]).toEqual([25, version]);
    await expect(scene.restore()).rejects.toEqual(codeIs("ARCHIVE_UNKNOWN_VERSION"));
  }));

test("a restore reports its progress, and returns its moment and the damage that it did without", () =>
  withScene(async (scene) => {
    const { environment, reading, database } = scene;
    await backUp(scene);
    const lost = scene.names("parts/").at(-1)!;
    scene.target.objects.delete(lost);
    await environment.disk.makeDirectory("new/lost+found");
    const told: RestoreProgress[] = [];

    const restored = await restoreBackup(environment, {
      ...reading,
      path: "new",
      store: SMALL,
      onProgress: (progress) => void told.push(progress),
    });

    const version = database.versions.at(-1)!;
    expect(restored).toMatchObject({
      version,
      timeMs: timestampToMs(version),
      timeline: 1,
      isEncrypted: false,
      problems: [{ object: lost }],
    });
    const [{ bytes }, total] = [(await scene.window()).fullBackups[0]!, scene.names("log/").length];
    const parts = Array.from({ length: Math.ceil(bytes / 40_000) }, (_, at) => 40_000 * (at + 1));
    expect(told).toEqual([
      ...parts.map((done) => ({ phase: "full-backup", done: Math.min(done, bytes), total: bytes })),
      ...scene.names("log/").map((_, at) => ({ phase: "log", done: at + 1, total })),
    ]);
  }));

test.each([true, false])(
  "a restore keeps the parts on the disk unless the target is local: %s",
  (isLocal) =>
    withScene(async (scene) => {
      await backUp(scene);
      const open = vi.spyOn(scene.environment.disk, "open");

      await scene.restore({ target: Object.assign(scene.reading.target, { isLocal }) });

      expect(open.mock.calls.some(([path]) => path.includes("/parts/"))).toBe(!isLocal);
    }),
);

test("a full backup that holds later commits than its manifest says is refused", () =>
  withScene(async (scene) => {
    await scene.work(3);
    await scene.start().close();
    const [name, version] = [scene.names("manifests/")[0]!, scene.database.versions[0]!];
    const client = new TargetClient(scene.environment, scene.reading);
    const manifest = (await client.readRecord<Manifest>(name))!;
    for (const each of [name, ...scene.names("hashes/")]) scene.target.objects.delete(each);
    await client.createRecord(name, manifest, { ...manifest, version });

    await expect(scene.restore({ at: { version } })).rejects.toMatchObject({
      message: expect.stringContaining("contains commits that are newer than its recorded version"),
      details: { object: name },
    });
  }));

test("a restore stops at an end marker in the middle of the log", () =>
  withScene(async (scene) => {
    await backUp(scene);
    const name = scene.names("log/").at(-2)!;
    const client = new TargetClient(scene.environment, scene.reading);
    const origin = (await client.fetchObject(name))!;
    scene.target.objects.delete(name);
    await client.createEndMarker(name, origin);

    await expect(scene.restore()).rejects.toThrow(`${name} marks the end of its timeline`);
  }));

describe("an interrupted restore", () => {
  test("goes on with the full backup that it has restored, although a newer one has come", () =>
    withScene(async (scene) => {
      const { environment, target } = scene;
      const writer = scene.start({ segmentBytes: 1 });
      await writer.flush();
      await scene.work(5, 0);
      await writer.flush();
      const [cancel, reason] = [new CancelSource(), new Error("enough")];
      const options = { target, path: "new", store: SMALL };
      const onProgress = ({ phase }: RestoreProgress) =>
        void (phase === "log" && cancel.cancel(reason));
      await expect(
        restoreBackup(environment, { ...options, signal: cancel.signal, onProgress }),
      ).rejects.toBe(reason);
      expect(await environment.disk.list("new/restore.partial")).toEqual(["progress", "store"]);
      await writer.takeFullBackup();
      await writer.close();
      const read = vi.spyOn(target, "read");

      await restoreBackup(environment, options);

      expect(read.mock.calls.filter(([name]) => name.startsWith("parts/"))).toEqual([]);
      expect(await contentIn(environment, "new")).toEqual(scene.database.contentAt());
    }));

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
    const tried = images.filter((_, at) => at % fixtureSize(3, 1) === 0);
    for (const image of [...tried, storage.worstCase()]) {
      await new InstantWorld(image).run(async (environment) => {
        if (!image.files().includes("new/pages.kvs")) await restore(environment);
        expect(await contentIn(environment, "new", keyProvider)).toEqual(content);
        expect(await environment.disk.list("new")).toEqual([
          "keys",
          "lock",
          "log",
          "pages.kvs",
          "rollback",
        ]);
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

  test.each([
    [targetError("TARGET_DENIED", "memory://", "refuses", "none"), "proved"],
    [new TypeError("a bug"), "TypeError: a bug"],
  ])("if its record meets %s, the result is: %s", (error, result) =>
    withScene(async (scene) => {
      await backUp(scene);
      const options = { ...scene.reading, scratchPath: "scratch", store: SMALL };
      vi.spyOn(options.target, "create").mockRejectedValue(error);

      const verifying = verifyBackup(scene.environment, options);

      expect(await verifying.then(() => "proved", String)).toBe(result);
    }),
  );

  test("it closes and removes its store, also if the hashes differ", () =>
    withScene(async (scene) => {
      await backUp(scene);
      const name = scene.names("hashes/").at(-1)!;
      const client = new TargetClient(scene.environment, scene.reading);
      const origin = (await client.fetchObject(name))!;
      const close = vi.spyOn(Store.prototype, "close");
      onTestFinished(() => close.mockRestore());

      const { version, timeMs, hash } = await verify(scene);
      expect(await client.readRecord(name)).toMatchObject({ hash });
      scene.target.objects.delete(name);
      await client.createRecord(name, origin, { hash: "0" });

      await expect(verify(scene)).rejects.toMatchObject({
        code: "ARCHIVE_PROOF_FAILED",
        details: { version },
      });
      expect(timeMs).toBe(timestampToMs(version));
      expect(close).toHaveBeenCalledTimes(2);
      expect(await scene.environment.disk.list("scratch")).toEqual([]);
    }));

  test("it reads the older backups too unless told otherwise, and finds objects of another database", () =>
    withScene(async (scene) => {
      await backUp(scene);
      const name = nameOf("deletions", 1, 999);
      const origin = { timelineId: "0123456789abcdef", writerId: "0123456789abcdef" };
      await new TargetClient(scene.environment, scene.reading).createRecord(name, origin, {});
      const problemsOf = async (checksAll: boolean | undefined) => {
        const options = { ...scene.reading, scratchPath: "scratch", store: SMALL, checksAll };
        return (await verifyBackup(scene.environment, options)).window.problems;
      };

      expect(await problemsOf(false)).toEqual([]);
      expect(await problemsOf(undefined)).toMatchObject([
        { object: name, message: expect.stringContaining("belongs to another database") },
      ]);
    }));

  test.each([
    [0, "proved"],
    [1, "DISK_FULL"],
  ])("it needs twice the full backup's length: with %i bytes less it has %s", (less, result) =>
    withScene(async (scene) => {
      await scene.start().close();
      const freeBytes = 2 * (await scene.window()).fullBackups[0]!.bytes - less;
      vi.spyOn(scene.environment.disk, "space").mockResolvedValue({
        freeBytes,
        totalBytes: 1 << 30,
      });

      const outcome = await verify(scene).then(
        () => "proved",
        ({ code, retryable }: KvsError) => retryable && code,
      );

      expect(outcome).toBe(result);
    }),
  );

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
