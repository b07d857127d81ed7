/** When a `BackupWriter` works and waits, and what it tells its owner. All times are simulated. */
import { isoOf } from "@kvs/codec/internal";
import { KvsError, type Trace, sleep } from "@kvs/env";
import { timestampToMs } from "@kvs/txn/internal";
import { describe, expect, test, vi } from "vitest";
import { type BackupSource } from "../src/index.ts";
import { nameOf, timelineOf } from "../src/layout.ts";
import { parseObject } from "../src/object-format.ts";
import { targetError } from "../src/object-store.ts";
import { HOUR_MS, ModelDatabase, SMALL, type Scene, codeIs, withScene } from "./fixture.ts";
import { testProvider } from "./test-keys.ts";

const DAY_MS = 24 * HOUR_MS;
const VERIFY = { schedule: HOUR_MS, scratchPath: "scratch", store: SMALL };
const DENIED = targetError("TARGET_DENIED", "memory://", "refuses", "none");
const failure = (code: string, retryable = false) =>
  new KvsError(code, "it broke", { outcome: "none", retryable });

/** Records the simulated times of some calls. */
class Calls {
  readonly #scene: Scene;
  readonly #times: number[] = [];

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  note(): void {
    this.#times.push(this.#scene.environment.clock.monotonicMs());
  }

  /** The pauses between the calls, in seconds. */
  get pauses(): number[] {
    return this.#times.slice(1).map((ms, at) => Math.round((ms - this.#times[at]!) / 50) / 20);
  }
}

/** Makes the requests of one kind for some names fail, until the result is restored. */
function refuse(scene: Scene, method: "create" | "delete", prefix: string) {
  const calls = new Calls(scene);
  const original = scene.target[method].bind(scene.target) as (...all: unknown[]) => Promise<void>;
  const spy = vi
    .spyOn(scene.target, method)
    .mockImplementation((name: string, ...rest: unknown[]) => {
      if (!name.startsWith(prefix)) return original(name, ...rest);
      calls.note();
      return Promise.reject(DENIED);
    });
  return { calls, restore: () => spy.mockRestore() };
}

async function elapsedMs(scene: Scene, work: () => Promise<unknown>): Promise<number> {
  const { clock } = scene.environment;
  const beganMs = clock.monotonicMs();
  await work();
  return Math.round((clock.monotonicMs() - beganMs) / 10) * 10;
}

describe("the pauses after failures", () => {
  test("of the log double up to five seconds, and begin anew after a success", () =>
    withScene(async (scene) => {
      await scene.start().flush();

      for (const round of ["first", "second"]) {
        const { calls, restore } = refuse(scene, "create", "log/");
        await scene.database.commit({ round });
        await scene.pause(19_000);
        restore();
        await scene.pause(10_000);

        expect(calls.pauses).toEqual([0.25, 0.5, 1, 2, 4, 5, 5]);
      }
    }));

  test("of a full backup double up to five minutes, and begin anew after a success", () =>
    withScene(async (scene) => {
      const writer = scene.start({ partBytes: 1 << 20 });
      await writer.flush();

      for (let round = 0; round < 2; round++) {
        const { calls, restore } = refuse(scene, "create", "parts/");
        await expect(writer.takeFullBackup()).rejects.toBe(DENIED);
        await scene.pause(1_200_000);
        restore();
        await scene.pause(400_000);

        expect(calls.pauses).toEqual([0.25, 0.5, 1, 2, 4, 8, 16, 32, 64, 128, 256, 300, 300]);
        expect(writer.status().state).toBe("ok");
      }
      expect(scene.errors).toEqual([DENIED, DENIED]);
    }));

  test("of retention double up to ten minutes", () =>
    withScene(async (scene) => {
      const writer = scene.start({ retainMs: 0 });
      await writer.flush();
      const { calls } = refuse(scene, "delete", "manifests/");

      await writer.takeFullBackup();
      await scene.pause(2_300_000);

      expect(calls.pauses).toEqual([1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 600, 600]);
      expect(scene.errors).toEqual([DENIED]);
    }));

  test.each([
    [DENIED, [10, 20, 40, 80, 160, 320, 600, 600], 1],
    [failure("DISK_FULL", true), [600, 600, 600], 1],
    [failure("DISK_IO"), [600, 3600], 1],
  ])("of a verification that meets %s are %j seconds", (error, pauses, backups) =>
    withScene(async (scene) => {
      const calls = new Calls(scene);
      await scene.start().close();
      const hash = () => (calls.note(), Promise.reject(error));

      const writer = scene.start({ source: { ...scene.database.source(), hash }, verify: VERIFY });
      await scene.pause(1.2 * HOUR_MS);

      expect(calls.pauses.slice(0, pauses.length)).toEqual(pauses);
      expect([scene.errors, writer.status().error]).toEqual([[error], error]);
      expect(scene.names("manifests/")).toHaveLength(backups);
    }),
  );
});

describe("the schedules", () => {
  test("take a full backup each day by default, and keep a week", () =>
    withScene(async (scene) => {
      await scene.start().flush();

      await scene.pause(9.5 * DAY_MS);

      const { fullBackups } = await scene.window();
      const nowMs = scene.environment.clock.wallMs();
      const ages = fullBackups.map(({ completedMs }) =>
        Math.round((nowMs - completedMs) / HOUR_MS),
      );
      expect(ages).toEqual([180, 156, 132, 108, 84, 60, 36, 12]);
    }));

  test("verify at once and then as planned, and report older damage without a new full backup", () =>
    withScene(async (scene) => {
      const writer = scene.start({ verify: VERIFY });
      await scene.pause(1000);
      await writer.takeFullBackup();
      const lost = scene.names("parts/")[0]!;
      scene.target.objects.delete(lost);

      await scene.pause(2.5 * HOUR_MS);

      expect(scene.names("proofs/")).toHaveLength(3);
      expect(scene.errors).toEqual([codeIs("ARCHIVE_DAMAGED"), codeIs("ARCHIVE_DAMAGED")]);
      expect(scene.errors[0]!.message).toContain(lost);
      expect([writer.status().state, scene.names("manifests/").length]).toEqual(["ok", 2]);
    }));

  test.each([
    [0.9, 1],
    [1.1, 2],
  ])("trust a full backup that is %d hours ahead only within an hour", (hours, count) =>
    withScene(async (scene) => {
      const { clock } = scene.environment;
      const wallMs = vi.spyOn(clock, "wallMs").mockReturnValue(clock.wallMs() + hours * HOUR_MS);
      await scene.start().close();
      wallMs.mockRestore();

      await scene.start().close();

      expect(scene.names("manifests/")).toHaveLength(count);
    }),
  );

  test("record the hash that a stopped writer has left out, without another full backup", () =>
    withScene(async (scene) => {
      const first = scene.start();
      await first.flush();
      await scene.work(1, 0);
      await first.takeFullBackup();
      await first.close();
      const hashes = scene.names("hashes/");
      scene.target.objects.delete(hashes.at(-1)!);

      await scene.start().close();

      expect([scene.names("hashes/"), scene.names("manifests/").length]).toEqual([hashes, 2]);
    }));

  test("give the log and each full backup a new data key with each full backup", () =>
    withScene(
      async (scene) => {
        const writer = scene.start();
        const keysIn = (prefix: string): number => {
          const objects = scene
            .names(prefix)
            .map((name) => parseObject(name, scene.target.objects.get(name)!));
          return new Set(objects.map(({ wrappedKey }) => wrappedKey!.bytes.join())).size;
        };

        for (let round = 0; round < 2; round++) {
          await writer.takeFullBackup();
          for (const key of ["a", "b"])
            await scene.database.commit({ [key]: "1" }).then(() => writer.flush());
        }

        expect([keysIn("log/"), keysIn("parts/")]).toEqual([2, 2]);
      },
      { keyProvider: testProvider() },
    ));
});

describe("the end of a writer", () => {
  test.each([
    { copyMs: 1500, closeMs: 1500, backups: 2 },
    { copyMs: 2500, closeMs: 2000, backups: 1 },
  ])("waits up to two seconds for a full backup of $copyMs ms", ({ copyMs, closeMs, backups }) =>
    withScene(async (scene) => {
      await scene.start().close();
      const source = scene.database.source();
      const create = scene.target.create.bind(scene.target);
      vi.spyOn(scene.target, "create").mockImplementation(async (name, bytes, options) => {
        if (name.startsWith("manifests/"))
          await sleep(scene.environment.clock, copyMs, options?.signal);
        return create(name, bytes);
      });
      await scene.pause(HOUR_MS);
      const writer = scene.start({ source, fullSchedule: HOUR_MS });

      expect(await elapsedMs(scene, () => writer.finish())).toBe(closeMs);

      expect(scene.names("manifests/")).toHaveLength(backups);
    }),
  );

  test("does not wait for scheduled work, nor try again, after a failure that will not end", () =>
    withScene(async (scene) => {
      const source = scene.database.source();
      const after = vi.spyOn(source, "after");
      const writer = scene.start({ source });
      await writer.flush();
      scene.target.faults = { delayMs: 1500 };
      void writer.takeFullBackup().catch(String);
      await scene.pause(1);
      after.mockRejectedValue(failure("WAL_CORRUPT"));
      await scene.work(1, 0);
      scene.target.faults = {};
      await expect(writer.flush()).rejects.toEqual(codeIs("WAL_CORRUPT"));

      const finishing = () =>
        expect(writer.finish()).rejects.toMatchObject({
          code: "ARCHIVE_INCOMPLETE",
          details: { cause: "WAL_CORRUPT" },
          cause: { code: "WAL_CORRUPT" },
        });

      expect(await elapsedMs(scene, finishing)).toBe(0);
    }));

  test.each([
    { faults: { isDown: true }, code: "TARGET_UNREACHABLE", waitedMs: 800 },
    { faults: { delayMs: HOUR_MS }, code: "ARCHIVE_TOO_SLOW", waitedMs: 1000 },
  ])("catchUp gives up with $code after $waitedMs of 1000 ms", ({ faults, code, waitedMs }) =>
    withScene(async (scene) => {
      const writer = scene.start();
      await writer.flush();
      scene.target.faults = faults;
      await scene.database.commit({ a: "1" });

      const catchingUp = () =>
        expect(writer.catchUp(1000)).resolves.toMatchObject({ code, retryable: true });

      expect(await elapsedMs(scene, catchingUp)).toBe(waitedMs);
    }),
  );

  test("refuses further calls, leaves the source alone, and reports no failure", () =>
    withScene(async (scene) => {
      const source = scene.database.source();
      const unsubscribe = vi.fn<() => void>();
      const writer = scene.start({ source: { ...source, onCommit: () => unsubscribe } });
      await writer.flush();
      scene.target.faults = { delayMs: 1000 };
      await scene.work(1, 0);
      const waiting = [writer.flush(), writer.takeFullBackup()].map((call) => call.catch(String));
      await scene.pause(1);

      await writer.stop();

      const later = [writer.flush(), writer.takeFullBackup()].map((call) => call.catch(String));
      for (const call of [...waiting, ...later]) expect(await call).toContain("ARCHIVE_STOPPED");
      expect([writer.status().state, scene.errors]).toEqual(["stopped", []]);
      expect(unsubscribe).toHaveBeenCalledOnce();
    }));
});

describe("the status", () => {
  test("is starting until the first full backup is complete", () =>
    withScene(async (scene) => {
      const source = scene.database.source();
      const copying = Promise.withResolvers<void>();
      async function* copy(): AsyncGenerator<Uint8Array> {
        await copying.promise;
        yield* source.copy();
      }
      const writer = scene.start({ source: { ...source, copy } });
      const seen = () => {
        const { state, timeline, lastGapMs } = writer.status();
        return [state, timeline, lastGapMs, writer.lacksFullBackup, writer.isCaughtUp];
      };

      expect(seen()).toEqual(["starting", undefined, undefined, false, false]);
      await scene.pause(1000);
      expect(seen()).toEqual(["starting", 1, undefined, true, false]);
      copying.resolve();
      await scene.pause(1000);
      expect(seen()).toEqual(["ok", 1, undefined, false, true]);
      scene.target.faults = { isDown: true };
      await scene.work(1, 0);
      await scene.pause(1000);
      expect(seen()).toEqual(["failing", 1, undefined, false, false]);
    }));

  test("has a lag that shrinks while the log catches up", () =>
    withScene(async (scene) => {
      const writer = scene.start({ segmentBytes: 1 });
      await writer.flush();
      scene.target.faults = { isDown: true };
      for (let count = 0; count < 4; count++) {
        await scene.database.commit({ count: String(count) });
        await scene.pause(100_000);
      }
      const create = scene.target.create.bind(scene.target);
      vi.spyOn(scene.target, "create").mockImplementation((name, bytes) =>
        scene.pause(10_000).then(() => create(name, bytes)),
      );
      const lags: number[] = [];

      scene.target.faults = {};
      const flushing = writer.flush();
      for (const pauseMs of [5000, 10_000, 10_000, 10_000, 10_000]) {
        await scene.pause(pauseMs);
        lags.push(Math.round(writer.status().lagMs / 1000));
      }
      await flushing;

      // The estimate errs on the long side: it begins one upload before the newest commit in the target.
      expect(lags).toEqual([405, 415, 335, 245, 0]);
    }));

  test("and the log tell of each timeline, backup, verification, failure and recovery", async () => {
    const events: unknown[] = [];
    const event: Trace["event"] = (level, component, message, fields) => {
      if (component === "archive") events.push([level, message, fields]);
    };

    await withScene(
      async (scene) => {
        const writer = scene.start({ verify: VERIFY });
        await scene.pause(1000);
        scene.target.faults = { isDown: true };
        await scene.work(3, 3000);
        scene.target.faults = {};
        await writer.close();

        const { bytes, storedBytes, version } = (await scene.window()).fullBackups[0]!;
        const stored = scene.names("parts/").map((name) => scene.target.objects.get(name)!.length);
        expect(storedBytes).toBe(stored.reduce((sum, length) => sum + length));
        expect(events).toMatchObject([
          ["info", "started a new backup timeline", { timeline: 1, reason: "first" }],
          ["info", "full backup completed", { timeline: 1, bytes, storedBytes }],
          ["info", "backup verified: the test restore matches the source", { version }],
          [
            "error",
            "the backup has failed",
            { target: scene.target.url, code: "TARGET_UNREACHABLE" },
          ],
          ["info", "the backup is working again", { target: scene.target.url }],
        ]);
      },
      { trace: { isEnabled: () => true, event } },
    );
  });
});

describe("a report of lost data", () => {
  type Loss = (scene: Scene, source: BackupSource) => unknown;
  const remove =
    (name: (scene: Scene) => string): Loss =>
    (scene) =>
      scene.target.objects.delete(name(scene));

  test.each<[string, string, Loss]>([
    [
      "ARCHIVE_GAP",
      "some later commits are no longer available",
      (scene) => scene.database.dropStream(),
    ],
    [
      "ARCHIVE_GAP",
      `the object ${nameOf("timelines", 1)} is missing or unreadable`,
      remove(() => nameOf("timelines", 1)),
    ],
    [
      "ARCHIVE_GAP",
      "this cluster was promoted and started a new timeline",
      (scene, source) => {
        scene.database.state = undefined;
        source.isSuccessorOf = () => true;
      },
    ],
  ])("has the code %s and says that %s", (code, cause, lose) =>
    withScene(async (scene) => {
      const first = scene.start();
      await first.flush();
      const version = await scene.database.commit({ a: "1" });
      await first.close();
      await scene.work(1, 0);
      const source = scene.database.source();
      lose(scene, source);

      await scene.start({ source }).close();

      const gap = `the backup has a gap after ${isoOf(timestampToMs(version))}, because ${cause}`;
      expect(scene.errors).toMatchObject([
        { code, message: expect.stringContaining(gap), details: { version } },
      ]);
    }),
  );

  test("of an emptied target begins the timeline after the last one that it knows of", () =>
    withScene(async (scene) => {
      const writer = scene.start();
      await writer.flush();
      scene.target.objects.clear();
      await writer.flush();
      await writer.stop();
      const afterOwn = scene.names("timelines/");
      scene.target.objects.clear();
      scene.target.objects.set(nameOf("log", 7, 0), Uint8Array.of(0));

      await scene.start().close();

      expect([afterOwn, scene.names("timelines/")]).toEqual(
        [2, 8].map((at) => [nameOf("timelines", at)]),
      );
      expect(scene.errors.map(({ message }) => message)).toEqual(
        [1, 2].map(() => expect.stringContaining("because the backup target was emptied")),
      );
    }));

  test("is not made for a takeover that an administrator has asked for", () =>
    withScene(async (scene) => {
      await scene.start().close();
      const other = await ModelDatabase.open(scene.environment, "other");
      const refused = scene.start({ source: other.source() });
      await expect(refused.flush()).rejects.toMatchObject({
        message: expect.stringContaining("take over its timeline 1"),
        retryable: false,
        details: { timeline: 1 },
      });
      await refused.stop();

      const writer = scene.start({ source: other.source(), takeOver: 1 });
      await writer.flush();

      expect(writer.status()).toMatchObject({ timeline: 2, lastGapMs: undefined });
      expect(scene.errors).toEqual([codeIs("ARCHIVE_TARGET_IN_USE")]);
    }));
});

describe("the writers' state in the source", () => {
  const writersIn = ({ database }: Scene) =>
    (JSON.parse(database.state!) as { writers: string[] }).writers;

  test("keeps the newest writers, and the one of the newest segment however old it is", () =>
    withScene(async (scene) => {
      await scene.start().close();
      const [owner] = writersIn(scene);

      for (let count = 0; count < 40; count++) await scene.start().close();

      expect([writersIn(scene)[0], writersIn(scene).length]).toEqual([owner, 34]);
      expect(scene.errors).toEqual([]);
    }));

  test("is not written again after a failure of the target", () =>
    withScene(async (scene) => {
      const source = scene.database.source();
      const updateState = vi.spyOn(source, "updateState");
      const writer = scene.start({ source });
      await writer.flush();
      scene.target.faults = { isDown: true };
      await scene.work(2, 2000);
      scene.target.faults = {};

      await writer.close();

      expect(updateState).toHaveBeenCalledTimes(2);
    }));

  test("proves nothing if it is damaged", () =>
    withScene(async (scene) => {
      await scene.start().close();
      scene.database.state = scene.database.state!.slice(0, -1);

      await expect(scene.start().flush()).rejects.toEqual(codeIs("ARCHIVE_TARGET_IN_USE"));
    }));
});

test("a new timeline releases the commits so far, and tells the source to skip them", () =>
  withScene(async (scene) => {
    await scene.work(2, 0);
    const skipToNewest = vi.fn<() => Promise<void>>(async () => {
      expect(scene.database.releasedTs).toBe(scene.database.versions.at(-1));
    });

    await scene.start({ source: { ...scene.database.source(), skipToNewest } }).finish();

    expect(skipToNewest).toHaveBeenCalledOnce();
  }));

test("bookkeeping alone is uploaded once it fills a segment", () =>
  withScene(async (scene) => {
    await scene.start().flush();
    await scene.pause(1000);

    for (let count = 0; count < 3; count++) {
      await scene.database.commit({ position: "x".repeat(1200) }, true);
      await scene.pause(1000);
      expect(scene.names("log/")).toHaveLength(count === 2 ? 1 : 0);
    }
  }));

test("a full backup that loses a part before its manifest gets none, and is taken again", () =>
  withScene(async (scene) => {
    const create = scene.target.create.bind(scene.target);
    let lost: string | undefined;
    vi.spyOn(scene.target, "create").mockImplementation(async (name, bytes) => {
      if (!name.startsWith("parts/") || lost !== undefined) return create(name, bytes);
      lost = name;
    });

    scene.start();
    await scene.pause(1000);

    expect(scene.errors).toMatchObject([{ code: "ARCHIVE_DAMAGED", details: { object: lost } }]);
    expect(await scene.window()).toMatchObject({ fullBackups: { length: 1 }, problems: [] });
    expect(new Set(scene.names("parts/").map((name) => name.slice(0, -16))).size).toBe(1);
  }));

test("a full backup waits for a log that fails, and is not taken again", () =>
  withScene(async (scene) => {
    const source = scene.database.source();
    const copy = vi.fn<BackupSource["copy"]>(async function* () {
      yield* source.copy();
      await scene.database.commit({ during: "the copy" });
    });
    const { restore } = refuse(scene, "create", "log/");
    const writer = scene.start({ source: { ...source, copy } });
    await scene.pause(20_000);
    expect(scene.names("manifests/")).toEqual([]);

    restore();
    await scene.pause(6000);

    expect([writer.status().state, copy.mock.calls.length]).toEqual(["ok", 1]);
  }));

test("a full backup does not count if the log behind it loses a segment before its manifest arrives", () =>
  withScene(async (scene) => {
    const writer = scene.start();
    await writer.flush();
    const create = scene.target.create.bind(scene.target);
    const [reached, resumed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    vi.spyOn(scene.target, "create").mockImplementation(async (name, bytes) => {
      if (name.startsWith("manifests/")) await (reached.resolve(), resumed.promise);
      return create(name, bytes);
    });
    const taking = writer.takeFullBackup();
    await reached.promise;
    for (const key of ["a", "b"])
      await scene.database.commit({ [key]: "1" }).then(() => scene.pause(1000));
    scene.target.objects.delete(scene.names("log/")[0]!);

    const flushing = writer.flush();
    await scene.pause(1000);
    resumed.resolve();
    await Promise.all([flushing, taking]);

    expect(await scene.restore()).toEqual(scene.database.contentAt());
  }));

test.each(["copy", "hash"] as const)(
  "a %s that outlasts its timeline leaves nothing in the next",
  (step) =>
    withScene(async (scene) => {
      const source = scene.database.source();
      let isFirst = true;
      const loseTimeline = async (): Promise<void> => {
        if (!isFirst) return;
        isFirst = false;
        scene.target.objects.clear();
        await scene.pause(31_000);
        await scene.database.commit({ late: "1" });
        await scene.pause(2000);
      };
      const slow: Pick<BackupSource, "copy" | "hash"> = {
        copy: async function* () {
          await loseTimeline();
          yield* source.copy();
        },
        hash: (signal) => source.hash(signal).finally(loseTimeline),
      };

      await scene.start({ source: { ...source, [step]: slow[step] } }).flush();

      const timelines = ["parts/", "manifests/"].flatMap((folder) =>
        scene.names(folder).map(timelineOf),
      );
      expect(new Set(timelines)).toEqual(new Set([2]));
      expect(scene.names("hashes/")).toEqual([
        nameOf("hashes", 2, scene.database.versions.at(-1)!),
      ]);
    }),
);

test("an encrypted store is not backed up without a key", () =>
  withScene(
    async (scene) => {
      expect(() => scene.start({ keyProvider: undefined })).toThrow("have a key provider");
    },
    { keyProvider: testProvider() },
  ));
