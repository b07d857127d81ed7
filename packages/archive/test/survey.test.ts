import { isoOf } from "@kvs/codec/internal";
import { describe, expect, test, vi } from "vitest";
import {
  type RestoreGap,
  type RestoreOptions,
  readRestoreWindow,
  restoreBackup,
} from "../src/index.ts";
import { nameOf } from "../src/layout.ts";
import { archivedObject, targetError } from "../src/object-store.ts";
import { TargetClient } from "../src/target-client.ts";
import {
  type BuiltTarget,
  START_MS,
  TWO_BACKUPS,
  type TimelinePlan,
  manifestName,
  originOf,
  partName,
  segmentName,
  segments,
  versionAt,
  withTarget,
} from "./built-target.ts";
import { testProvider } from "./test-keys.ts";

const HASHED: TimelinePlan = { ...TWO_BACKUPS, hashes: [1060] };
const ENDED: TimelinePlan = { segments: 2, backups: [[0, 0]], isEnded: true };
const NEWEST: TimelinePlan = { segments: 2, backups: [[0, 0]] };

/** The ranges and gaps in milliseconds, and the problems. An open end is the newest commit, or a gap that no range follows. */
async function windowOf({ environment, target }: BuiltTarget): Promise<string[]> {
  const { ranges, gaps, problems } = await readRestoreWindow(environment, { target });
  const span = ({ fromMs, toMs }: RestoreGap) =>
    `${fromMs - START_MS}-${toMs === undefined ? "" : toMs - START_MS}`;
  return [
    ...ranges.map((range) => `${span(range)}${range.isNewest ? " on" : ""}`),
    ...gaps.map((gap) => `gap ${span(gap)}`),
    ...problems.map(({ message }) => message.replace("the backup object ", "")),
  ];
}

const missing = (name: string, more = 0) =>
  `${name} is missing${more > 0 ? `, and so are the ${more} segments after it` : ""}`;

describe("the restore window", () => {
  test.each<[string, string[], string[]]>([
    ["nothing", [], ["1020-1080 on"]],
    ["a segment before all full backups", segments(0), ["1020-1080 on"]],
    ["a segment within the first backup", segments(1), ["1060-1080 on", missing(segmentName(1))]],
    ["that and the one before", segments(0, 1), ["1060-1080 on", missing(segmentName(1))]],
    [
      "the segment behind a backup",
      segments(2),
      ["1020-1020", "1060-1080 on", "gap 1020-1060", missing(segmentName(2))],
    ],
    [
      "the segment before a backup",
      segments(3),
      ["1020-1029", "1060-1080 on", "gap 1029-1060", missing(segmentName(3))],
    ],
    ["three segments", segments(3, 4, 5), ["1020-1029", "gap 1029-", missing(segmentName(3), 2)]],
    ["a late segment", segments(6), ["1020-1059", "gap 1059-", missing(segmentName(6))]],
    [
      "the log from within the last backup on",
      segments(5, 6, 7),
      ["1020-1049", "gap 1049-", missing(segmentName(5))],
    ],
    ["the log behind the last hash", segments(6, 7), ["1020-1060 on"]],
    ["a first part", [partName(1, 0)], ["1060-1080 on", missing(partName(1, 0))]],
    ["a last part", [partName(4, 1)], ["1020-1080 on", missing(partName(4, 1))]],
  ])("after the loss of %s names what is left", (_what, lost, window) =>
    withTarget([HASHED], async (built) => {
      built.remove(...lost);

      expect(await windowOf(built)).toEqual(window);
    }),
  );

  test.each<[string, TimelinePlan[], string[]]>([
    ["a backup without a log", [{ segments: 0, backups: [[0, -1]] }], ["1000-1000 on"]],
    ["an end marker", [ENDED], ["1010-1019", "gap 1019-"]],
    ["two timelines", [ENDED, NEWEST], ["1010-1019", "2010-2020 on", "gap 1019-2010"]],
    [
      "a timeline that has only begun",
      [NEWEST, { segments: 0, backups: [] }],
      ["1010-1019", "gap 1019-"],
    ],
    [
      "a timeline that leaves its past to the one before",
      [NEWEST, { ...NEWEST, notBeforeMs: 2015 }],
      ["1010-1019", "2015-2020 on", "gap 1019-2015"],
    ],
    [
      "timelines that meet",
      [{ ...NEWEST, notBeforeMs: 2010 }, NEWEST],
      ["2010-2010", "2010-2020 on"],
    ],
    [
      "a hash beyond the log",
      [
        { ...NEWEST, hashes: [1010, 1025] },
        { ...NEWEST, hashes: [2020] },
      ],
      ["1010-1019", "2010-2020 on", "gap 1019-2010", missing(segmentName(2))],
    ],
  ])("of %s has its ranges and gaps", (_what, plans, window) =>
    withTarget(plans, async (built) => expect(await windowOf(built)).toEqual(window)),
  );

  test("lists the full backups and the newest proof, and at most 100 problems", () =>
    withTarget([HASHED], async ({ environment, target, client }) => {
      await client.createRecord(nameOf("proofs", 1, 70), originOf(1), {});
      await client.createRecord(nameOf("proofs", 2, 50), originOf(1), {});
      for (let at = 0; at < 101; at++) target.objects.set(manifestName(10 + at), Uint8Array.of(0));

      const window = await readRestoreWindow(environment, { target });

      const fullBackups = [1020, 1060].map((ms) => {
        const [version, completedMs] = [versionAt(ms), START_MS + ms];
        return { timeline: 1, version, completedMs, bytes: 2, storedBytes: 99 };
      });
      expect(window).toMatchObject({ fullBackups, lastProofMs: 70, problems: { length: 100 } });
      expect(window).not.toHaveProperty("notes");
    }));

  test("is empty, and no sign of a wrong key, if the only manifest is damaged", () =>
    withTarget([NEWEST], async (built) => {
      built.target.damage(manifestName(0));

      expect(await windowOf(built)).toEqual([`${manifestName(0)} failed its checksum`]);
    }));

  test("ends before an end marker that later segments contradict", () =>
    withTarget([{ ...ENDED, segments: 3 }], async (built) => {
      await built.addSegment(5);

      expect(await windowOf(built)).toEqual([
        "1010-1029",
        "gap 1029-",
        missing(segmentName(4)),
        `${segmentName(3)} marks the end of its timeline, but later log segments exist`,
      ]);
    }));

  test.each([
    ["lies in an archive tier", archivedObject("memory://", segmentName(7), "Cold"), "1020-1069"],
    ["is refused", targetError("TARGET_DENIED", "memory://", "refuses", "none"), "TARGET_DENIED"],
    ["meets a bug", new TypeError("a bug"), "TypeError"],
  ])("does without the last segment only if the object is at fault: it %s", (_how, error, result) =>
    withTarget([HASHED], async (built) => {
      const read = built.target.read.bind(built.target);
      vi.spyOn(built.target, "read").mockImplementation((name) => {
        if (name === segmentName(7)) throw error;
        return read(name);
      });

      expect(await windowOf(built).then(([first]) => first, String)).toContain(result);
    }),
  );

  test.each<[string, TimelinePlan[], object]>([
    ["an older timeline", [NEWEST, { ...NEWEST, keyProvider: testProvider() }], { problems: [] }],
    [
      "a newer timeline",
      [{ ...NEWEST, keyProvider: testProvider() }, NEWEST],
      { problems: [{ code: "ARCHIVE_KEY_MISMATCH", object: manifestName(0, 2) }] },
    ],
  ])("read with a key accepts a plain manifest only in an older timeline: %s", (_, plans, window) =>
    withTarget(plans, async ({ environment, target }) => {
      const keyProvider = testProvider();

      expect(await readRestoreWindow(environment, { target, keyProvider })).toMatchObject(window);
    }),
  );

  test("read with a key reports a plain manifest beside encrypted ones", () =>
    withTarget([{ ...NEWEST, keyProvider: testProvider() }], async (built) => {
      const { environment, target } = built;
      await built.addBackup([1, 1]);

      const window = await readRestoreWindow(environment, { target, keyProvider: testProvider() });

      expect(window.problems).toMatchObject([{ object: manifestName(1) }]);
      expect(window.fullBackups).toHaveLength(1);
    }));
});

describe("a restore", () => {
  const restore = ({ environment, target }: BuiltTarget, options: Partial<RestoreOptions> = {}) =>
    restoreBackup(environment, { target, path: "new", ...options });
  const version = (ms: number) => ({ version: versionAt(ms) });
  const time = (ms: number) => ({ timeMs: START_MS + ms });
  const LATE: TimelinePlan = { segments: 4, backups: [[0, 0]], notBeforeMs: 2025 };

  test.each<[Partial<RestoreOptions>, string | undefined]>([
    [{ at: version(1020) }, partName(1, 0)],
    [{ at: version(1059) }, partName(1, 0)],
    [{ at: version(1060) }, partName(4, 0)],
    [{ at: version(1080) }, partName(4, 0)],
    [{ at: time(1019) }, undefined],
    [{ at: time(1079) }, partName(4, 0)],
    [{ at: time(1080) }, undefined],
    [{ timeline: 1 }, partName(4, 0)],
    [{ timeline: 1, at: time(1500) }, undefined],
    [{ at: version(2010) }, partName(0, 0, 2)],
    [{ at: time(2010) }, undefined],
    [{ at: version(2020) }, undefined],
    [{ at: version(2020), timeline: 2 }, partName(0, 0, 2)],
    [{ at: version(2025) }, partName(0, 0, 2)],
    [{ at: time(9000) }, partName(0, 0, 2)],
    [{ at: version(2041) }, undefined],
    [{ timeline: 3 }, undefined],
  ])("with %j begins with the part %s", (options, part) =>
    withTarget([HASHED, LATE], async (built) => {
      const read = vi.spyOn(built.target, "read");

      // The parts of a built target hold no store, so a restore that begins fails there.
      const code = part === undefined ? "ARCHIVE_OUTSIDE_WINDOW" : "TXN_DAMAGED_COPY";
      await expect(restore(built, options)).rejects.toMatchObject({ code });

      expect(read.mock.calls.find(([name]) => name.startsWith("parts/"))?.[0]).toBe(part);
    }),
  );

  test.each<[Partial<RestoreOptions>, string]>([
    [{}, "the newest commit"],
    [{ timeline: 9 }, "the newest commit in timeline 9"],
    [{ at: { version: 7 } }, "version 7"],
    [{ at: { timeMs: 7 } }, isoOf(7)],
  ])("with %j is refused with the moment and the four newest ranges", (options, what) =>
    withTarget([ENDED, ENDED, ENDED, ENDED, ENDED], async (built) => {
      const ranges = [2, 3, 4, 5].map((timeline) => {
        const [fromMs, toMs] = [1000 * timeline + 10, 1000 * timeline + 20];
        const versions = `versions ${versionAt(fromMs)} to ${versionAt(toMs)}`;
        return `${isoOf(START_MS + fromMs)} to ${isoOf(START_MS + toMs - 1)} (${versions}, timeline ${timeline})`;
      });

      const error: unknown = await restore(built, options).catch((thrown: unknown) => thrown);

      expect(error).toHaveProperty(
        "message",
        `ARCHIVE_OUTSIDE_WINDOW: ${what} cannot be restored: choose a time from ${ranges.join(", or from ")}`,
      );
      expect(error).toHaveProperty("details", { newestVersion: versionAt(5020) });
    }),
  );

  test("that damage prevents names the last damaged object", () =>
    withTarget([HASHED], async (built) => {
      built.remove(partName(1, 0), partName(4, 1));

      await expect(restore(built)).rejects.toMatchObject({
        code: "ARCHIVE_DAMAGED",
        message: expect.stringContaining(
          `${missing(partName(4, 1))}; the target has no complete full backup`,
        ),
        details: { object: partName(4, 1) },
      });
    }));

  test("that meets a part under an unknown master key fails with that cause", () =>
    withTarget([{ ...NEWEST, keyProvider: testProvider() }], async (built) => {
      const { environment, target } = built;
      const other = new TargetClient(environment, {
        target,
        keyProvider: testProvider({ old: 2 }),
      });
      built.remove(partName(0, 0));
      await other.create(partName(0, 0), originOf(1), Uint8Array.of(0));

      await expect(restore(built, { keyProvider: testProvider() })).rejects.toMatchObject({
        code: "KEY_UNKNOWN_MASTER",
      });
    }));

  test("of a whole timeline is refused if its log is broken", () =>
    withTarget([HASHED], async (built) => {
      built.remove(segmentName(6));

      await expect(restore(built, { timeline: 1 })).rejects.toMatchObject({
        code: "ARCHIVE_DAMAGED",
      });
    }));
});
