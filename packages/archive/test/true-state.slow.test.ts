/** `ok`, `flush` and `close` say whether the newest commit can be restored, whatever has happened to the target. */
import { describe, expect, test, vi } from "vitest";
import { type BackupWriter, verifyBackup } from "../src/index.ts";
import { nameOf, numberOf } from "../src/layout.ts";
import { archivedObject, lockedObject } from "../src/object-store.ts";
import { TargetClient } from "../src/target-client.ts";
import { HOUR_MS, ModelDatabase, SMALL, type Scene, codeIs, withScene } from "./fixture.ts";

/** A writer whose full backup is followed by several segments. */
async function startWithLog(scene: Scene): Promise<BackupWriter> {
  const writer = scene.start();
  await scene.work(2, 0);
  await writer.flush();
  for (let count = 0; count < 6; count++) {
    await scene.work(1, 0);
    await scene.pause(1000);
  }
  return writer;
}

function remove(scene: Scene, names: readonly string[]): void {
  expect(names).not.toEqual([]);
  for (const name of names) scene.target.objects.delete(name);
}

function requestsOf({ target }: Scene): number {
  return Object.values(target.requests).reduce((sum, count) => sum + count);
}

/** Holds back the next listing with a prefix, either before or after the target has answered it. */
function holdListing(
  { target }: Scene,
  prefix: string,
  when: "before" | "after",
): { readonly begun: Promise<void>; readonly release: () => void } {
  const [begun, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const list = target.list.bind(target);
  const spy = vi.spyOn(target, "list").mockImplementation(async function* (asked, options) {
    if (asked !== prefix) {
      yield* list(asked, options);
      return;
    }
    spy.mockRestore();
    if (when === "after") yield* list(asked, options);
    begun.resolve();
    await released.promise;
    if (when === "before") yield* list(asked, options);
  });
  return { begun: begun.promise, release: released.resolve };
}

async function expectRestorable(scene: Scene, writer: BackupWriter): Promise<void> {
  expect(writer.status().state).toBe("ok");
  expect(await scene.restore()).toEqual(scene.database.contentAt());
}

const LOSSES: [string, (scene: Scene) => string[], string][] = [
  ["a segment", (scene) => scene.names("log/").slice(-3, -2), "ARCHIVE_GAP"],
  ["a part", (scene) => scene.names("parts/").slice(0, 1), "ARCHIVE_DAMAGED"],
  ["the only manifest", (scene) => scene.names("manifests/"), "ARCHIVE_DAMAGED"],
  ["the timeline's record", (scene) => scene.names("timelines/"), "ARCHIVE_GAP"],
  ["the whole log", (scene) => scene.names("log/"), "ARCHIVE_GAP"],
  [
    "the record and the log",
    (scene) => [...scene.names("timelines/"), ...scene.names("log/")],
    "ARCHIVE_GAP",
  ],
  ["everything", (scene) => scene.names(""), "ARCHIVE_GAP"],
];

describe.each(LOSSES)("the loss of %s is reported once and healed", (_, lost, code) => {
  test("by the next writer", () =>
    withScene(async (scene) => {
      await (await startWithLog(scene)).close();
      remove(scene, lost(scene));

      const writer = scene.start();
      await scene.work(3, 2000);
      await scene.pause(2000);

      expect(scene.errors).toEqual([codeIs(code)]);
      await expectRestorable(scene, writer);
    }));

  test("by a flush", () =>
    withScene(async (scene) => {
      const writer = await startWithLog(scene);
      remove(scene, lost(scene));

      await scene.work(1, 0);
      await writer.flush();

      expect(scene.errors).toEqual([codeIs(code)]);
      expect(writer.status().lastGapMs).toBeDefined();
      await expectRestorable(scene, writer);
    }));

  test("by a close", () =>
    withScene(async (scene) => {
      const writer = await startWithLog(scene);
      remove(scene, lost(scene));

      expect(await writer.close()).toBe(true);

      expect(scene.errors).toEqual([codeIs(code)]);
      expect(await scene.restore()).toEqual(scene.database.contentAt());
    }));

  test("within an hour by an idle writer", () =>
    withScene(async (scene) => {
      const writer = await startWithLog(scene);
      await scene.pause(HOUR_MS);
      remove(scene, lost(scene));

      await scene.pause(HOUR_MS + 60_000);

      expect(scene.errors).toEqual([codeIs(code)]);
      await expectRestorable(scene, writer);
    }));
});

describe("checks of the target", () => {
  test("a writer at work finds a hole within ten minutes, and is not ok until it is healed", () =>
    withScene(async (scene) => {
      const writer = await startWithLog(scene);
      remove(scene, scene.names("log/").slice(-3, -2));
      scene.target.faults = { capacityBytes: 0 };

      await scene.pause(11 * 60_000);

      expect(writer.status().state).toBe("failing");
      await expect(writer.flush()).rejects.toEqual(codeIs("TARGET_FULL"));
      scene.target.faults = {};
      await writer.flush();
      await expectRestorable(scene, writer);
    }));

  test("numbers that a full backup has passed are not used again after the end of the log was lost", () =>
    withScene(async (scene) => {
      const first = await startWithLog(scene);
      await first.takeFullBackup();
      await first.close();
      remove(scene, scene.names("log/").slice(-3));

      const writer = scene.start();
      await scene.work(8, 3000);
      await writer.flush();

      expect(scene.errors).toEqual([codeIs("ARCHIVE_GAP")]);
      await expectRestorable(scene, writer);
    }));

  test("segments that were uploaded into an emptied target do not break the next timeline", () =>
    withScene(async (scene) => {
      const first = await startWithLog(scene);
      scene.target.objects.clear();
      await scene.work(1, 0);
      await scene.pause(1000);
      await first.stop();

      const writer = scene.start();
      await scene.work(1, 0);
      await writer.flush();

      expect(scene.errors).toEqual([codeIs("ARCHIVE_GAP")]);
      await expectRestorable(scene, writer);
    }));

  test("a target that has never worked was not emptied", () =>
    withScene(async (scene) => {
      scene.target.faults = { capacityBytes: 0 };
      await scene.start().close(100);
      scene.target.faults = {};

      await scene.start().close();

      expect(scene.errors).toEqual([codeIs("TARGET_FULL")]);
    }));

  test("the timeline whose record has expired stays whole, also behind the end marker of an older program", () =>
    withScene(async (scene) => {
      await (await startWithLog(scene)).close();
      remove(scene, scene.names("timelines/"));
      await scene.start().close();
      const { problems, ranges } = await scene.window();
      const marker = scene.names("log/000001").at(-1)!;

      scene.target.objects.delete(marker);
      const origin = { timelineId: "", writerId: "0123456789abcdef" };
      await new TargetClient(scene.environment, scene.reading).createEndMarker(marker, origin);

      expect(problems).toEqual([]);
      expect(await scene.window()).toMatchObject({ problems: [], ranges });
      expect(ranges.map(({ timeline }) => timeline)).toEqual([1, 2]);
    }));

  test("a record that has moved to an archive tier stops neither the uploads nor a verification", () =>
    withScene(async (scene) => {
      const writer = await startWithLog(scene);
      const read = scene.target.read.bind(scene.target);
      vi.spyOn(scene.target, "read").mockImplementation((name, options) => {
        if (name === nameOf("timelines", 1)) throw archivedObject("memory://", name, "Archived");
        return read(name, options);
      });

      await scene.pause(60_000);
      await scene.work(2);
      await writer.flush();

      expect(scene.errors).toEqual([codeIs("ARCHIVE_GAP")]);
      expect(scene.errors[0]!.message).toContain("lifecycle rule");
      const options = { target: scene.target, scratchPath: "scratch", store: SMALL };
      const { window } = await verifyBackup(scene.environment, options);
      expect(window.problems).toEqual([codeIs("ARCHIVE_GAP")]);
      await expectRestorable(scene, writer);
    }));

  test.each([
    ["parts/", "ARCHIVE_DAMAGED"],
    ["log/", "ARCHIVE_GAP"],
  ])(
    "an object of %s that the listing shows in an archive tier counts as missing",
    (folder, code) =>
      withScene(async (scene) => {
        const writer = await startWithLog(scene);
        const archived = scene.names(folder).at(folder === "log/" ? -3 : 0)!;
        const list = scene.target.list.bind(scene.target);
        vi.spyOn(scene.target, "list").mockImplementation(async function* (prefix, options) {
          for await (const object of list(prefix, options))
            yield object.name === archived ? { ...object, isArchived: true } : object;
        });

        await writer.flush();
        await scene.pause(3 * HOUR_MS);

        expect(scene.errors).toEqual([codeIs(code)]);
        expect(scene.errors[0]!.message).toContain(
          `${archived} was moved to an archive storage tier`,
        );
        expect(scene.names("manifests/")).toHaveLength(2);
        scene.target.objects.delete(archived);
        await expectRestorable(scene, writer);
      }),
  );

  test("of two databases that find the target empty, the slower one is refused", () =>
    withScene(async (scene) => {
      const other = await ModelDatabase.open(scene.environment, "other");
      const listing = holdListing(scene, "log/", "before");
      const slow = scene.start();
      await listing.begun;
      const quick = scene.start({ source: other.source() });
      await quick.flush();
      await scene.work(2, 0, other);
      await quick.flush();

      listing.release();
      await scene.pause(5000);

      expect(scene.errors).toMatchObject([{ code: "ARCHIVE_TARGET_IN_USE", retryable: true }]);
      expect(slow.status().error).toMatchObject({
        code: "ARCHIVE_TARGET_IN_USE",
        retryable: false,
      });
      expect(scene.names("timelines/")).toHaveLength(1);
      expect(await scene.restore()).toEqual(other.contentAt());
    }));

  test("a hole behind a full backup that is completed during the check is noticed", () =>
    withScene(async (scene) => {
      const writer = await startWithLog(scene);
      const listing = holdListing(scene, nameOf("log", 1, ""), "before");
      const flushing = writer.flush();
      await listing.begun;
      remove(scene, scene.names("log/").slice(-3, -2));
      await writer.takeFullBackup();
      await scene.work(1, 0);
      await scene.pause(1000);
      await scene.work(1, 0);
      await scene.pause(1000);

      remove(scene, scene.names("log/").slice(-2, -1));
      listing.release();
      await flushing;

      expect(scene.errors).toEqual([codeIs("ARCHIVE_GAP")]);
      await expectRestorable(scene, writer);
    }));

  test("a flush does not rely on a check that began before it", () =>
    withScene(async (scene) => {
      const writer = await startWithLog(scene);
      const listing = holdListing(scene, nameOf("log", 1, ""), "after");
      const earlier = writer.flush();
      await listing.begun;
      remove(scene, scene.names("log/").slice(-3, -2));

      const later = writer.flush();
      await scene.pause(100);
      listing.release();
      await Promise.all([earlier, later]);

      expect(scene.errors).toEqual([codeIs("ARCHIVE_GAP")]);
      await expectRestorable(scene, writer);
    }));

  test.each(["flush", "finish"] as const)(
    "%s notices an emptied target although the next listing has to wait",
    (call) =>
      withScene(async (scene) => {
        const writer = await startWithLog(scene);
        await scene.pause(100_000);
        await scene.work(1, 0);
        await scene.pause(20_000);
        for (let count = 0; count < 25; count++) await writer.flush().then(() => scene.pause(1));
        // A flush trusts the last upload for 30 seconds.
        if (call === "flush") await scene.pause(15_000);
        scene.target.objects.clear();

        await writer[call]();

        expect(scene.errors).toEqual([codeIs("ARCHIVE_GAP")]);
        expect(await scene.restore()).toEqual(scene.database.contentAt());
      }),
  );

  test("a writer that starts in a gap knows of it until the full backup is complete", () =>
    withScene(async (scene) => {
      await (await startWithLog(scene)).close();
      remove(scene, scene.names("timelines/"));
      const source = { ...scene.database.source(), copy: () => expect.unreachable() };
      await scene.start({ source }).close(1000);
      scene.errors.length = 0;
      scene.target.faults = { delayMs: 100 };

      const writer = scene.start();
      while (scene.names("parts/000002").length === 0) await scene.pause(10);

      expect(writer.status()).toMatchObject({ state: "starting", lastGapMs: expect.any(Number) });
      await writer.flush();
      expect(scene.errors).toEqual([]);
    }));

  test("an idle database makes six requests an hour, and changes nothing", () =>
    withScene(async (scene) => {
      await startWithLog(scene);
      await scene.pause(HOUR_MS / 2);
      const [before, objects] = [requestsOf(scene), new Map(scene.target.objects)];

      await scene.pause(5 * HOUR_MS);

      expect(requestsOf(scene) - before).toBe(5 * 6);
      expect(scene.target.objects).toEqual(objects);
    }));

  test("a program that flushes after every write does not pay for a check each time", () =>
    withScene(async (scene) => {
      const writer = await startWithLog(scene);
      const checks = vi.spyOn(scene.target, "list");

      for (let count = 0; count < 100; count++) {
        await scene.database.commit({ count: String(count) });
        await writer.flush();
      }

      const count = checks.mock.calls.filter(([prefix]) => prefix.startsWith("log/")).length;
      expect(count).toBeGreaterThan(10);
      expect(count).toBeLessThanOrEqual(21);
    }));
});

describe("close", () => {
  test.each([300, 9000])("outlasts a target that fails for %i ms", (downMs) =>
    withScene(async (scene) => {
      const writer = await startWithLog(scene);
      scene.target.faults = { isDown: true };
      await scene.work(1, 0);
      scene.environment.clock.schedule(downMs, () => (scene.target.faults = {}));

      expect(await writer.close()).toBe(true);

      expect(await scene.restore()).toEqual(scene.database.contentAt());
    }),
  );

  test("names the cause if commits are left, and needs no target if none are", () =>
    withScene(async (scene) => {
      const idle = await startWithLog(scene);
      scene.target.faults = { isRefusing: true };
      await idle.finish();
      const writer = scene.start();
      await scene.work(1, 0);

      await expect(writer.finish()).rejects.toThrow(
        /^ARCHIVE_INCOMPLETE: .*rejected the credentials/,
      );
    }));

  test("succeeds without commits left while a scheduled full backup waits for the target", () =>
    withScene(async (scene) => {
      const writer = scene.start({ fullSchedule: HOUR_MS });
      await scene.work(2, 0);
      await writer.flush();
      await scene.pause(5000);
      scene.target.faults = { isDown: true };
      await scene.pause(HOUR_MS);

      expect(writer.status().state).toBe("failing");
      expect(await writer.close()).toBe(true);
    }));

  test("fails without commits left if the target was emptied and takes no new timeline", () =>
    withScene(async (scene) => {
      const writer = await startWithLog(scene);
      scene.target.objects.clear();
      scene.target.faults = { capacityBytes: 0 };
      await expect(writer.flush()).rejects.toEqual(codeIs("TARGET_FULL"));
      scene.target.faults = { isDown: true };

      expect(await writer.close()).toBe(false);
    }));
});

describe("a full backup on demand", () => {
  test("has every earlier commit, serves all who wait, and heals what no listing shows", () =>
    withScene(async (scene) => {
      const writer = await startWithLog(scene);
      scene.target.damage(scene.names("log/").at(-3)!);
      scene.target.faults = { delayMs: 50 };

      const taken = await Promise.all([writer.takeFullBackup(), writer.takeFullBackup()]);

      expect(taken[0]).toMatchObject({ timeline: 1, version: scene.database.versions.at(-1) });
      expect(taken[1]).toEqual(taken[0]);
      expect(scene.names("manifests/")).toHaveLength(2);
      const options = { ...scene.reading, scratchPath: "scratch", store: SMALL };
      expect((await verifyBackup(scene.environment, options)).version).toBe(taken[0].version);
    }));

  test("is not the one that was under way, and fails with the target or a stop", () =>
    withScene(async (scene) => {
      const writer = await startWithLog(scene);
      scene.target.faults = { delayMs: 200 };
      const earlier = writer.takeFullBackup();
      while (new Set(scene.names("parts/").map((name) => name.slice(0, -16))).size < 2)
        await scene.pause(10);

      const later = await writer.takeFullBackup();

      expect(later.completedMs).toBeGreaterThan((await earlier).completedMs);
      scene.target.faults = { isRefusing: true };
      await expect(writer.takeFullBackup()).rejects.toEqual(codeIs("TARGET_DENIED"));
      const stopped = writer.takeFullBackup().catch((error: unknown) => error);
      await writer.stop();
      expect(await stopped).toEqual(codeIs("ARCHIVE_STOPPED"));
    }));
});

describe("retention", () => {
  test("is repeated within seconds after a short failure", () =>
    withScene(async (scene) => {
      const writer = scene.start({ fullSchedule: HOUR_MS, retainMs: 0 });
      await writer.flush();
      const deletes = vi.spyOn(scene.target, "delete").mockRejectedValue(new Error("away"));
      while (writer.status().state === "ok") await scene.pause(1000);

      deletes.mockRestore();
      await scene.pause(5000);

      expect(writer.status().state).toBe("ok");
      expect(scene.names("manifests/")).toHaveLength(1);
    }));

  test("keeps whole what an immutable container keeps, removes the rest, and does not fail", () =>
    withScene(async (scene) => {
      const { target, environment } = scene;
      const createdMs = new Map<string, number>();
      const [create, drop] = [target.create.bind(target), target.delete.bind(target)];
      vi.spyOn(target, "create").mockImplementation((name, bytes) => {
        createdMs.set(name, environment.clock.wallMs());
        return create(name, bytes);
      });
      vi.spyOn(target, "delete").mockImplementation((name) => {
        const isLocked = environment.clock.wallMs() < createdMs.get(name)! + 3.5 * HOUR_MS;
        return isLocked ? Promise.reject(lockedObject(target.url, name, "Immutable")) : drop(name);
      });
      const writer = scene.start({ retainMs: 0, fullSchedule: HOUR_MS });

      for (let count = 0; count < 15; count++) {
        await scene.work(1, 0);
        await scene.pause(HOUR_MS / 2);
      }

      expect(scene.errors).toEqual([]);
      const { problems, fullBackups } = await scene.window();
      expect([problems, fullBackups.length]).toEqual([[], 4]);
      expect(new Set(scene.names("parts/").map((name) => name.slice(0, -16))).size).toBe(4);
      expect(numberOf(scene.names("log/")[0]!)).toBeGreaterThan(3);
      await expectRestorable(scene, writer);
    }));
});

describe("a longer upload interval", () => {
  test("bounds both the uploads and the lag, and a flush does not wait for it", () =>
    withScene(async (scene) => {
      const writer = scene.start({ uploadIntervalMs: 30_000, segmentBytes: 1 << 20 });
      await writer.flush();

      let lagMs = 0;
      for (let count = 0; count < 120; count++) {
        await scene.database.commit({ count: String(count) });
        await scene.pause(1000);
        lagMs = Math.max(lagMs, writer.status().lagMs);
      }
      const uploads = scene.names("log/").length;
      const last = await scene.database.commit({ last: "one" });
      const startMs = scene.environment.clock.monotonicMs();
      await writer.flush();

      expect(uploads).toBeGreaterThanOrEqual(3);
      expect(uploads).toBeLessThanOrEqual(5);
      expect(lagMs).toBeLessThanOrEqual(30_000);
      expect(scene.environment.clock.monotonicMs() - startMs).toBeLessThan(1000);
      expect(writer.status().archivedVersion).toBe(last);
    }));

  test("is not waited for a second time if the upload finds the target emptied", () =>
    withScene(async (scene) => {
      const writer = scene.start({ uploadIntervalMs: 300_000, segmentBytes: 1 << 20 });
      await writer.flush();
      await scene.pause(5000);
      await scene.work(1, 0);
      scene.target.objects.clear();

      await scene.pause(305_000);

      expect(scene.errors).toEqual([codeIs("ARCHIVE_GAP")]);
      await expectRestorable(scene, writer);
    }));

  test("ends early when the waiting commits near the limit of what the source keeps", () =>
    withScene(async (scene) => {
      const options = { uploadIntervalMs: HOUR_MS, segmentBytes: 1 << 20, holdBytes: 200_000 };
      const writer = scene.start(options);
      await writer.flush();
      await scene.pause(5000);

      const long = await scene.database.commit({ long: "x".repeat(100_000) });
      await scene.pause(2000);

      expect(writer.status().archivedVersion).toBe(long);
    }));
});
