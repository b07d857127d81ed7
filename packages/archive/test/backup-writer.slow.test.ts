import { decodeUtf8 } from "@kvs/codec/internal";
import { type KvsError } from "@kvs/env";
import { forEachSeedAsync } from "@kvs/sim/internal";
import { timestampToMs } from "@kvs/txn/internal";
import { describe, expect, test, vi } from "vitest";
import { fixtureSize, repeats } from "../../../tools/toolchain/seeds.ts";
import { type BackupWriter, type ObjectStore, listDeletions, verifyBackup } from "../src/index.ts";
import { storeContents } from "../src/backup-source.ts";
import { type MemoryObjectStore } from "../src/testing/index.ts";
import { HOUR_MS, ModelDatabase, SMALL, type Scene, codeIs, withScene } from "./fixture.ts";
import { testProvider } from "./test-keys.ts";

const codesOf = (errors: readonly KvsError[]): string[] => [
  ...new Set(errors.map(({ code }) => code)),
];

/** Flushes until it works, for targets that fail at random. */
async function flushAtLast(scene: Scene, writer: BackupWriter): Promise<void> {
  scene.target.faults = {};
  await scene.pause(6000); // late requests arrive
  await writer.flush();
}

describe("the log", () => {
  test("each commit is in the target within a second, and every moment can be restored", () =>
    withScene(async (scene) => {
      const writer = scene.start();
      await writer.flush();
      scene.target.faults = { delayMs: 50 };

      let lagMs = 0;
      for (let round = 0; round < 15; round++) {
        await scene.work(1, 300);
        lagMs = Math.max(lagMs, writer.status().lagMs);
      }
      await scene.pause(1000);

      expect(lagMs).toBeGreaterThan(100);
      expect(lagMs).toBeLessThan(1000);
      const newest = scene.database.versions.at(-1);
      expect(writer.status()).toMatchObject({ state: "ok", lagMs: 0, archivedVersion: newest });
      expect(scene.database.releasedTs).toBe(newest);
      for (const version of scene.database.versions) {
        const at = { timeMs: timestampToMs(version) };
        const last = scene.database.versions.findLast((each) => timestampToMs(each) <= at.timeMs);
        expect(await scene.restore({ at })).toEqual(scene.database.contentAt(last));
      }
    }));

  test("an idle database uploads nothing, although it commits the archived position", () =>
    withScene(async (scene) => {
      const writer = scene.start();
      await scene.work(5);
      await writer.flush();
      await scene.pause(5000);
      const { create } = scene.target.requests;

      await scene.database.commit({ position: "1" }, true);
      await scene.pause(23 * HOUR_MS);

      expect(scene.target.requests).toMatchObject({ create, delete: 0 });
      expect(writer.status().lagMs).toBe(0);
      await scene.pause(2 * HOUR_MS);
      expect(scene.names("manifests/")).toHaveLength(2);
      expect(await scene.restore()).toEqual(scene.database.contentAt());
    }));

  test.each([
    [{ isDown: true }, "TARGET_UNREACHABLE"],
    [{ isRefusing: true }, "TARGET_DENIED"],
    [{ capacityBytes: 0 }, "TARGET_FULL"],
  ])("a target with %o is reported once, and the backup catches up without a gap", (faults, code) =>
    withScene(async (scene) => {
      const writer = scene.start();
      await writer.flush();

      scene.target.faults = faults;
      await scene.work(20);

      expect(writer.status()).toMatchObject({ state: "failing", error: codeIs(code) });
      expect(writer.status().lagMs).toBeGreaterThan(3000);
      await expect(writer.flush()).rejects.toEqual(codeIs(code));
      expect(scene.errors).toEqual([codeIs(code)]);
      scene.target.faults = {};
      await scene.pause(7000);
      expect(writer.status()).toMatchObject({ state: "ok", lagMs: 0, timeline: 1 });
      expect(await scene.restore()).toEqual(scene.database.contentAt());
    }),
  );

  test("commits that the source has dropped are a reported gap, which no restore crosses", () =>
    withScene(async (scene) => {
      const writer = scene.start();
      await scene.work(5);
      await writer.flush();
      scene.target.faults = { isDown: true };
      await scene.pause(1000);
      const lost = await scene.database.commit({ lost: "yes" });
      await scene.work(5);

      scene.database.dropStream();
      await flushAtLast(scene, writer);
      await scene.work(5);
      await writer.flush();

      expect(codesOf(scene.errors)).toEqual(["TARGET_UNREACHABLE", "ARCHIVE_GAP"]);
      expect(writer.status()).toMatchObject({
        state: "ok",
        timeline: 2,
        lastGapMs: expect.any(Number),
      });
      const { ranges, gaps } = await scene.window();
      expect(gaps).toEqual([{ fromMs: ranges[0]!.toMs, toMs: ranges[1]!.fromMs }]);
      for (const at of [{ version: lost }, { timeMs: timestampToMs(lost) }]) {
        await expect(scene.restore({ at })).rejects.toEqual(codeIs("ARCHIVE_OUTSIDE_WINDOW"));
      }
      await scene.expectWindowRight();
    }));

  test("close gives up on a slow target, and the next writer continues", () =>
    withScene(async (scene) => {
      const writer = scene.start();
      await writer.flush();
      scene.target.faults = { delayMs: HOUR_MS };
      await scene.work(3);

      expect(await writer.close(1000)).toBe(false);

      expect(scene.errors).toEqual([codeIs("ARCHIVE_TOO_SLOW")]);
      scene.target.faults = {};
      expect(await scene.start().close()).toBe(true);
      expect(scene.names("manifests/")).toHaveLength(1);
      expect(await scene.restore()).toEqual(scene.database.contentAt());
    }));

  test("a new writer finds the end of a log that is longer than one search", () =>
    withScene(async (scene) => {
      const first = scene.start({ segmentBytes: 1 });
      await first.flush();
      for (let count = 0; count < 1100; count++)
        await scene.database.commit({ count: String(count) });
      await first.close();

      const second = scene.start();
      await scene.database.commit({ last: "one" });
      await second.flush();

      expect(scene.errors).toEqual([]);
      expect(scene.names("log/")).toHaveLength(1101);
    }));

  test.each(["log/", "timelines/"])(
    "a writer that finds the last object of %s damaged begins a timeline",
    (prefix) =>
      withScene(async (scene) => {
        const first = scene.start();
        await scene.work(5, 2000);
        await first.close();
        scene.target.damage(scene.names(prefix).at(-1)!);

        await scene.start().close();

        expect(scene.errors).toEqual([codeIs("ARCHIVE_GAP")]);
        expect(await scene.restore()).toEqual(scene.database.contentAt());
      }),
  );

  test("an emptied target gets a new full backup", () =>
    withScene(async (scene) => {
      const writer = scene.start();
      await scene.work(3);
      await writer.flush();

      scene.target.objects.clear();
      await scene.pause(60_000);
      await scene.work(3);
      await writer.flush();

      expect(await scene.restore()).toEqual(scene.database.contentAt());
    }));
});

describe("faults", () => {
  /** The writer's process dies at its nth change of the target, before or after that takes effect. */
  function dyingAt(target: ObjectStore, step: number, die: () => void): ObjectStore {
    let steps = 0;
    const change = async (apply: () => Promise<void>): Promise<void> => {
      if (steps++ >= step) return dead();
      await apply();
      if (steps++ >= step) return dead();
    };
    const dead = (): never => {
      die();
      throw new Error("the process is dead");
    };
    return {
      url: target.url,
      create: (name, bytes) => change(() => target.create(name, bytes)),
      delete: (name) => change(() => target.delete(name)),
      read: (name) => target.read(name),
      list: (prefix, options) => target.list(prefix, options),
      close: () => undefined,
    };
  }

  test("after a crash at any step of the log, a full backup, a gap or retention, the window is right and the backup goes on", async () => {
    const state = { hasDied: true };
    let step = 0;
    // The stride is odd, because steps before and after a change alternate.
    for (; state.hasDied; step += fixtureSize(5, 1)) {
      state.hasDied = false;
      await withScene(async (scene) => {
        const options = { fullSchedule: 4000, retainMs: 1000, partBytes: 60_000 };
        const target = dyingAt(scene.target, step, () => {
          state.hasDied = true;
          void first.stop();
        });
        const first = scene.start({ ...options, target });
        await scene.work(2, 1500);
        const deleted = await scene.database.commit({ a: undefined, b: undefined, c: undefined });
        await scene.pause(1000);
        const wasListed =
          (first.status().archivedVersion ?? 0) >= deleted && scene.names("manifests/").length > 0;
        await scene.work(2, 1500);
        await scene.pause(4000);
        if (!state.hasDied) {
          await scene.database.commit({ lost: "yes" }, true);
          scene.database.dropStream();
        }
        await scene.work(2, 1000);
        await scene.pause(4000);
        await first.stop();

        const left = await scene.window();
        expect(left.problems).toEqual([]);
        if (wasListed) expect(left.ranges).not.toEqual([]);
        await scene.expectWindowRight(0);
        const second = scene.start({ retainMs: 0, fullSchedule: 10_000 });
        await scene.work(1);
        await scene.pause(11_000);
        await second.close();
        expect(await scene.restore()).toEqual(scene.database.contentAt());
        expect(codesOf(scene.errors).filter((code) => code !== "ARCHIVE_GAP")).toEqual([]);
        const [backup, ...others] = scene.names("manifests/");
        expect(others).toEqual([]);
        expect(scene.names("parts/")).toEqual(scene.names(backup!.replace("manifests", "parts")));
      });
    }
    expect(step).toBeGreaterThan(50);
  });

  test("with lost, late and damaged answers and several writers at once, drawn moments equal the model", () =>
    forEachSeedAsync({ seeds: repeats(fixtureSize(2, 6)) }, ({ seed }) =>
      withScene(
        async (scene) => {
          const { random } = scene.environment;
          const options = { fullSchedule: 15_000, retainMs: 20_000 };
          const writers = [scene.start(options)];
          await writers[0]!.flush();
          scene.target.faults = {
            delayMs: 80,
            lostRequests: 0.04,
            lostAnswers: 0.1,
            lateRequests: 0.05,
            damagedReads: 0.01,
          };

          for (let round = 0; round < 8; round++) {
            await scene.work(12, 1000);
            if (writers.length > 1) await writers.shift()!.stop();
            if (random.chance(0.6)) writers.push(scene.start(options));
          }
          if (writers.length > 1) await writers.shift()!.stop();
          await flushAtLast(scene, writers[0]!);
          await writers[0]!.close();

          expect(codesOf(scene.errors)).not.toContain("ARCHIVE_GAP");
          expect((await scene.window()).ranges).toMatchObject([{ timeline: 1, isNewest: true }]);
          await scene.expectWindowRight(3);
          await verifyBackup(scene.environment, {
            ...scene.reading,
            scratchPath: "scratch",
            store: SMALL,
          });
        },
        { seed, answers: "in-turn", ...(seed % 2 === 0 ? { keyProvider: testProvider() } : {}) },
      ),
    ));

  test("of two writers of one cluster, the loser of a segment continues after the winner", () =>
    withScene(async (scene) => {
      const [first, second] = [scene.start(), scene.start({ segmentBytes: 1 })];
      await scene.pause(5000);
      scene.target.faults = { delayMs: 200 };

      await scene.work(40, 200);
      await first.close();
      await scene.work(5);
      await second.close();

      expect(scene.names("timelines/")).toHaveLength(1);
      expect((await scene.window()).ranges).toHaveLength(1);
      await scene.expectWindowRight(5);
    }));

  test("a full backup is given up when the log that it keeps outgrows the limit", () =>
    withScene(async (scene) => {
      const contents = storeContents(scene.environment, () => scene.database.store, {
        path: "source",
        holdBytes: 1,
      });
      const copying = async (): Promise<void> => {
        for await (const _ of contents.copy())
          await scene.database.commit({ long: "x".repeat(200_000) });
      };

      await expect(copying()).rejects.toEqual(codeIs("ARCHIVE_TOO_SLOW"));
    }));
});

describe("ownership", () => {
  async function expectRefused(scene: Scene, other: ModelDatabase): Promise<void> {
    const before = new Map(scene.target.objects);
    const writer = scene.start({ source: other.source() });
    await scene.work(2, 500, other);
    await expect(writer.flush()).rejects.toEqual(codeIs("ARCHIVE_TARGET_IN_USE"));
    await writer.stop();
    expect(scene.target.objects).toEqual(before);
  }

  test("another database is refused, and so is a copy with another identity", () =>
    withScene(async (scene) => {
      await scene.work(3);
      await scene.start().close();
      const copy = await scene.database.copy("copy");
      copy.state = copy.state!.replace("the cluster", "the original");

      await expectRefused(scene, await ModelDatabase.open(scene.environment, "other"));
      await expectRefused(scene, copy);
    }));

  test("a copy of a stopped database is refused once the original has gone on, even if its own stream has a gap", () =>
    withScene(async (scene) => {
      await scene.start().close();
      const copy = await scene.database.copy("copy");
      await scene.work(3);
      await scene.start().close();

      await scene.work(1, 0, copy);
      copy.dropStream();

      await expectRefused(scene, copy);
    }));

  test("a copy of a running database is refused, and stays so when its stream no longer shows why", () =>
    withScene(async (scene) => {
      const writer = scene.start();
      await scene.work(3);
      await writer.flush();
      const copy = await scene.database.copy("copy");
      await scene.work(3);
      await writer.close();

      await expectRefused(scene, copy);
      await expectRefused(scene, copy);
      copy.dropStream();
      await expectRefused(scene, copy);
    }));

  test("of an original and its copy that start together, only one ever writes commits", () =>
    withScene(async (scene) => {
      await scene.start().close();
      const copy = await scene.database.copy("copy");
      const options = { fullSchedule: 3000, retainMs: 0 };
      const [original, copied] = [
        scene.start(options),
        scene.start({ ...options, source: copy.source() }),
      ];
      await scene.pause(1000);

      await scene.work(2);
      await scene.pause(HOUR_MS / 60);
      await scene.work(10, 500, copy);

      expect(copied.status().error).toEqual(codeIs("ARCHIVE_TARGET_IN_USE"));
      await original.close();
      expect(await scene.restore()).toEqual(scene.database.contentAt());
    }));

  test("a copy that loses the next segment to its original is refused at once", () =>
    withScene(async (scene) => {
      await scene.start().close();
      const copy = await scene.database.copy("copy");
      const [original, copied] = [scene.start(), scene.start({ source: copy.source() })];
      await scene.pause(1000);

      await scene.work(1);
      await original.flush();
      await scene.work(1, 0, copy);

      await expect(copied.flush()).rejects.toEqual(codeIs("ARCHIVE_TARGET_IN_USE"));
    }));

  test("a takeover stops the old owner, and earlier moments stay with the old timeline", () =>
    withScene(async (scene) => {
      const old = scene.start();
      await scene.work(3);
      const restored = await scene.database.copy("restored copy");
      restored.state = undefined;
      const between = await scene.database.commit({ between: "yes" });
      await scene.pause(1000);
      await scene.work(2);
      await old.flush();
      await scene.pause(1000);

      const writer = scene.start({ source: restored.source(), takeOver: 1 });
      await writer.flush();
      await scene.work(3, 500, restored);
      await scene.work(3);
      await writer.close();

      expect(old.status().error).toEqual(codeIs("ARCHIVE_TARGET_IN_USE"));
      expect(await scene.restore()).toEqual(restored.contentAt());
      expect(await scene.restore({ at: { version: between } })).toEqual(
        scene.database.contentAt(between),
      );
      await old.stop();
      await expect(scene.start({ takeOver: 1 }).flush()).rejects.toEqual(
        codeIs("ARCHIVE_TARGET_IN_USE"),
      );
    }));
});

describe("schedules and retention", () => {
  test("every moment of the retention time stays, and older objects go", () =>
    withScene(async (scene) => {
      const writer = scene.start({
        fullSchedule: (lastMs) => lastMs + HOUR_MS,
        retainMs: 2.5 * HOUR_MS,
      });
      scene.target.objects.set("log/notes.txt", Uint8Array.of(1));

      await scene.work(40, HOUR_MS / 2);
      await writer.close();

      const { ranges, fullBackups } = await scene.window();
      const nowMs = scene.environment.clock.wallMs();
      expect(ranges).toHaveLength(1);
      expect(ranges[0]!.fromMs).toBeLessThanOrEqual(nowMs - 2.5 * HOUR_MS);
      expect(fullBackups).toHaveLength(4);
      expect(scene.names("hashes/").length).toBeLessThanOrEqual(4);
      expect(scene.names("log/0").length).toBeLessThan(25);
      expect(scene.names("log/notes.txt")).toHaveLength(1);
      await scene.expectWindowRight(3);
    }));

  test("retention keeps an old full backup while the newer one lacks a part", () =>
    withScene(async (scene) => {
      const writer = scene.start({ fullSchedule: HOUR_MS, retainMs: HOUR_MS / 2 });
      await scene.work(3);
      await scene.pause(1.2 * HOUR_MS);
      const [first, second] = scene.names("manifests/");
      scene.target.objects.delete(scene.names(second!.replace("manifests", "parts"))[0]!);

      await scene.pause(HOUR_MS);

      expect(scene.names("manifests/")).toEqual([first, second, expect.any(String)]);
      await writer.stop();
    }));

  test("a full backup from a clock that was far ahead does not put off the next", () =>
    withScene(async (scene) => {
      const { clock } = scene.environment;
      const wallMs = vi.spyOn(clock, "wallMs").mockReturnValue(clock.wallMs() + 1000 * HOUR_MS);
      await scene.start().close();
      wallMs.mockRestore();

      await scene.start().close();

      expect(scene.names("manifests/")).toHaveLength(2);
    }));

  test("a restart keeps the schedules, and a scheduled verification is recorded", () =>
    withScene(async (scene) => {
      const options = { verify: { schedule: HOUR_MS, scratchPath: "scratch", store: SMALL } };
      const first = scene.start(options);
      await scene.work(5);
      await scene.pause(1.5 * HOUR_MS);
      const { lastProofMs, lastFullBackupMs } = first.status();
      await first.close();

      const second = scene.start(options);
      await scene.pause(10_000);

      expect(scene.names("proofs/")).toHaveLength(2);
      expect(second.status()).toMatchObject({ state: "ok", lastProofMs, lastFullBackupMs });
      expect(await scene.window()).toMatchObject({ lastProofMs });
      expect(await scene.environment.disk.list("scratch")).toEqual([]);
    }));

  test("a scheduled verification that finds damage reports it, and a new full backup mends the newest moments", () =>
    withScene(async (scene) => {
      const writer = scene.start({
        verify: { schedule: HOUR_MS, scratchPath: "scratch", store: SMALL },
      });
      await scene.work(10);
      scene.target.damage(scene.names("log/")[1]!);

      await scene.pause(HOUR_MS + 60_000);

      expect(writer.status()).toMatchObject({ state: "failing", error: codeIs("ARCHIVE_DAMAGED") });
      expect(await scene.restore()).toEqual(scene.database.contentAt());
      await scene.pause(HOUR_MS / 4);
      expect(writer.status().state).toBe("ok");
    }));
});

describe("encryption", () => {
  const textOf = (target: MemoryObjectStore): string =>
    [...target.objects]
      .map(([name, bytes]) => name + decodeUtf8(bytes.map((byte) => byte & 127)))
      .join("");

  test.each([true, false])("with a key (%s), neither data nor names are in plain text", (hasKey) =>
    withScene(async (scene) => {
      await scene.database.commit({ a: "secret before" });
      const writer = scene.start({ keyProvider: hasKey ? testProvider() : undefined });
      await writer.flush();
      await scene.database.commit({
        "secret after": "1",
        a: undefined,
        b: undefined,
        c: undefined,
      });
      await writer.close();

      const found = ["before", "after", "orders"].filter((word) =>
        textOf(scene.target).includes(`secret ${word}`),
      );

      expect(found).toHaveLength(hasKey ? 0 : 3);
    }),
  );

  test("a key that is added begins a timeline, and one that is left out stops the backup", () =>
    withScene(async (scene) => {
      const keyProvider = testProvider();
      await scene.work(3);
      await scene.start().close();
      await scene.work(3);

      await scene.start({ keyProvider }).close();

      expect(await scene.restore({ keyProvider })).toEqual(scene.database.contentAt());
      expect(scene.errors).toEqual([]);
      await expect(scene.start().flush()).rejects.toEqual(codeIs("ARCHIVE_KEY_MISMATCH"));
    }));

  test("the timeline from before a key was added is shown and checked, but not restored with the key", () =>
    withScene(async (scene) => {
      const options = { ...scene.reading, keyProvider: testProvider() };
      const verify = () =>
        verifyBackup(scene.environment, { ...options, scratchPath: "scratch", store: SMALL });
      const first = scene.start();
      await first.flush();
      const version = await scene.database.commit({ a: undefined, b: undefined, c: undefined });
      await first.close();
      await scene.work(3);
      await scene.start({ keyProvider: options.keyProvider }).close();

      const { window } = await verify();

      expect(window).toMatchObject({
        problems: [],
        notes: [expect.stringContaining("timeline 1 is not encrypted")],
        ranges: [{ timeline: 1, isPlain: true, toVersion: version }, { timeline: 2 }],
      });
      const listed = await listDeletions(scene.environment, options).next();
      expect(listed.value).toMatchObject({ version });
      await expect(scene.restore({ ...options, at: { version } })).rejects.toThrow(
        /without the key/,
      );
      scene.target.damage(scene.names("parts/000001")[0]!);
      expect((await verify()).window.problems).toEqual([codeIs("ARCHIVE_DAMAGED")]);
    }));

  test("the encrypted timeline of a database that was taken over without a key is no damage", () =>
    withScene(async (scene) => {
      await scene.work(3);
      await scene.start({ keyProvider: testProvider() }).close();
      await scene.start({ takeOver: 1 }).close();

      const options = { ...scene.reading, scratchPath: "scratch", store: SMALL };

      expect((await verifyBackup(scene.environment, options)).window).toMatchObject({
        problems: [],
        notes: [expect.stringContaining("timeline 1 is encrypted")],
      });
    }));

  test("a key provider that throws is reported, and ends nothing", () =>
    withScene(async (scene) => {
      const keyProvider = { ...testProvider(), wrap: () => Promise.reject(new Error("no vault")) };

      await expect(scene.start({ keyProvider }).flush()).rejects.toThrow(
        /^ARCHIVE_FAILED: .*no vault/,
      );
    }));

  test("an old master key is not needed once retention has removed its objects", () =>
    withScene(async (scene) => {
      await scene.work(3);
      await scene.start({ keyProvider: testProvider({ first: 1 }) }).close();
      const keyProvider = testProvider({ first: 1, second: 2 });
      const writer = scene.start({ keyProvider, fullSchedule: HOUR_MS, retainMs: 0 });

      await scene.work(6, HOUR_MS);
      await writer.close();

      expect(await scene.restore({ keyProvider: testProvider({ second: 2 }) })).toEqual(
        scene.database.contentAt(),
      );
    }));
});

test("large deletions are listed with the version before them, and a series counts as one", () =>
  withScene(async (scene) => {
    const writer = scene.start();
    const deletion = { a: undefined, b: undefined, c: undefined };
    await writer.flush();
    const versionBefore = await scene.database.commit({ a: "1", b: "2", c: "3" });
    const version = await scene.database.commit(deletion);
    await scene.pause(1000);
    const lastVersion = await scene.database.commit(deletion);
    await scene.pause(60_000);
    const later = await scene.database.commit(deletion);
    await writer.close();
    scene.target.objects.delete(scene.names("deletions/").at(-1)!); // as a crash behind the segment leaves it
    await scene.start().close();

    const listed: unknown[] = [];
    for await (const each of listDeletions(scene.environment, scene.reading)) listed.push(each);

    const timeMs = timestampToMs(version);
    expect(listed).toEqual([
      {
        kind: "delete",
        name: "secret orders",
        count: 6,
        version,
        lastVersion,
        versionBefore,
        timeMs,
        timeline: 1,
      },
      expect.objectContaining({ count: 3, version: later }),
    ]);
    expect(await scene.restore({ at: { version: versionBefore } })).toEqual({
      a: "1",
      b: "2",
      c: "3",
    });
  }));
