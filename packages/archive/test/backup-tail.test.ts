import { CancelSource, type KvsError, sleep } from "@kvs/env";
import { expect, test, vi } from "vitest";
import { BackupTail, PollPause, type TailPage, type TailView } from "../src/index.ts";
import { encodeSegment } from "../src/layout.ts";
import { targetError } from "../src/object-store.ts";
import { TargetClient } from "../src/target-client.ts";
import {
  type BuiltTarget,
  TWO_BACKUPS,
  manifestName,
  msOf,
  originOf,
  partName,
  segmentName,
  segments,
  versionAt,
  withTarget,
} from "./built-target.ts";
import { testProvider } from "./test-keys.ts";

const tailOf = ({ environment, target }: BuiltTarget, pause?: PollPause) =>
  new BackupTail(environment, { target, pause });
const problemOf = ({ code, details }: KvsError) => `${code} ${String(details["object"])}`;

/** The answer, with the times of the commits up to the first pause, or up to the end of its pages. */
async function follow(view: TailView, afterMs: number): Promise<string> {
  const told: unknown[] = [];
  try {
    const answer = await view.after(versionAt(afterMs));
    if (answer.type !== "commits") return answer.type;
    for await (const { commits } of answer.pages) {
      if (commits.length === 0) return [...told, "wait"].join(" ");
      told.push(...commits.map(({ timestamp }) => msOf(timestamp)));
    }
    return [...told, "look again"].join(" ");
  } catch (error) {
    return [...told, problemOf(error as KvsError)].join(" ");
  }
}

/** The first segment of the full backup that a copy reads. */
async function copied(view: TailView): Promise<unknown> {
  const parts: number[] = [];
  try {
    for await (const part of view.copy()) parts.push(...part);
    return parts;
  } catch (error) {
    return problemOf(error as KvsError);
  }
}

async function pagesAfter(view: TailView, afterMs: number): Promise<AsyncIterator<TailPage>> {
  const answer = await view.after(versionAt(afterMs));
  if (answer.type !== "commits") throw new Error(`the answer is ${answer.type}`);
  return answer.pages[Symbol.asyncIterator]();
}

test.each<[afterMs: number, lost: string[], answer: string]>([
  [1080, [], "wait"],
  [1075, [], "1080 wait"],
  [1070, [], "1075 1080 wait"],
  [1055, [], "1060 1065 1070 1075 1080 wait"],
  [1079, [], "diverged"],
  [1081, [], "behind"],
  [0, [], "gone"],
  [1005, [], "gone"],
  [1010, segments(3), "1015 1020 1025 1030 look again"],
  [1030, segments(3), "gone"],
  [1050, segments(5), "gone"],
  [1060, segments(6), `ARCHIVE_DAMAGED ${segmentName(6)}`],
  [1060, segments(6, 7), "wait"],
  [1030, [segmentName(3), partName(4, 1)], `ARCHIVE_DAMAGED ${segmentName(3)}`],
  [1005, [partName(4, 1)], "gone"],
  [1005, [partName(4, 1), partName(1, 0)], `ARCHIVE_DAMAGED ${partName(4, 1)}`],
])("a reader at %i ms of a target that has lost %j is told: %s", (afterMs, lost, answer) =>
  withTarget([TWO_BACKUPS], async (built) => {
    built.remove(...lost);

    expect(await follow(await tailOf(built).look(), afterMs)).toBe(answer);
  }),
);

test.each([
  [1030, "wait"],
  [1025, "gone"],
  [0, "gone"],
])("at %i ms, a backup without any log behind it answers: %s", (afterMs, answer) =>
  withTarget([{ segments: 0, backups: [[3, 2]] }], async (built) => {
    expect(await follow(await tailOf(built).look(), afterMs)).toBe(answer);
  }),
);

test("a full backup that has not led past a lost segment is not offered twice", () =>
  withTarget([TWO_BACKUPS], async (built) => {
    built.remove(segmentName(4), manifestName(1));
    const view = await tailOf(built).look();

    expect([await follow(view, 1040), await copied(view)]).toEqual(["gone", [4, 4]]);

    expect(await follow(view, 1040)).toBe(`ARCHIVE_DAMAGED ${segmentName(4)}`);
  }));

test.each([
  ["another database", originOf(2), 1070, `1065 1070 ARCHIVE_DAMAGED ${segmentName(7)}`],
  ["another predecessor", originOf(1), 1071, `1065 1070 ARCHIVE_DAMAGED ${segmentName(7)}`],
])("a segment of %s ends the pages with an error", (_what, origin, previousMs, answer) =>
  withTarget([TWO_BACKUPS], async (built) => {
    const commits = [{ timestamp: versionAt(1080), batch: Uint8Array.of(0) }];
    const segment = { previousTs: versionAt(previousMs), format: 1, deletions: [], commits };
    built.remove(segmentName(7));
    await built.client.create(segmentName(7), origin, encodeSegment(segment));

    expect(await follow(await tailOf(built).look(), 1060)).toBe(answer);
  }),
);

test("a log that begins after the newest backup, without a lost object, blames that backup", () =>
  withTarget([{ segments: 0, backups: [[3, 2]] }], async (built) => {
    const commits = [{ timestamp: versionAt(1040), batch: Uint8Array.of(0) }];
    const segment = { previousTs: versionAt(1035), format: 1, deletions: [], commits };
    await built.client.create(segmentName(3), originOf(1), encodeSegment(segment));

    expect(await follow(await tailOf(built).look(), 1030)).toBe(
      `ARCHIVE_DAMAGED ${manifestName(3)}`,
    );
  }));

test("an ended timeline ends the pages, and then is a gap that may close", () =>
  withTarget([{ ...TWO_BACKUPS, isEnded: true }], async (built) => {
    const view = await tailOf(built).look();

    expect(await follow(view, 1075)).toBe("1080 look again");
    await expect(view.after(view.newestTs)).rejects.toMatchObject({
      code: "ARCHIVE_GAP",
      retryable: true,
      details: { timeline: 1 },
    });
  }));

test("a copy avoids a backup whose part was damaged, until that part is mended", () =>
  withTarget([TWO_BACKUPS], async (built) => {
    const { target } = built;
    const intact = target.objects.get(partName(4, 1))!;
    target.damage(partName(4, 1));
    const view = await tailOf(built).look();

    expect(await copied(view)).toBe(`ARCHIVE_DAMAGED ${partName(4, 1)}`);
    expect(await copied(view)).toEqual([1, 1]);
    target.objects.set(partName(4, 1), intact);

    expect(await copied(view)).toEqual([4, 4]);
  }));

test("a look takes the newest manifest of the newest timeline that it can read", () =>
  withTarget([TWO_BACKUPS, TWO_BACKUPS], async (built) => {
    const tail = tailOf(built);
    built.target.damage(manifestName(4, 2));

    const view = await tail.look();
    expect(view).toMatchObject({ lineageId: originOf(2).timelineId, newestTs: versionAt(2080) });
    expect(await copied(view)).toEqual([1, 1]);
    built.target.damage(manifestName(1, 2));

    expect(await tail.look().catch(problemOf)).toBe(`ARCHIVE_DAMAGED ${manifestName(4, 2)}`);
  }));

test("an older backup may need a retired master key, but the newest may not", () =>
  withTarget(
    [{ ...TWO_BACKUPS, backups: [[4, 5]], keyProvider: testProvider() }],
    async (built) => {
      const { environment, target } = built;
      const client = new TargetClient(environment, {
        target,
        keyProvider: testProvider({ old: 2 }),
      });
      const tail = new BackupTail(environment, { target, keyProvider: testProvider() });

      await built.addBackup([1, 1], { client });
      expect(await follow(await tail.look(), 1010)).toBe("gone");
      await built.addBackup([6, 6], { client });

      await expect(tail.look()).rejects.toMatchObject({ code: "KEY_UNKNOWN_MASTER" });
    },
  ));

test.each([
  ["read", segmentName(7)],
  ["read", segmentName(1)],
  ["read", manifestName(1)],
  ["list", partName(4, 0).slice(0, -16)],
] as const)("a refused %s of %s is not taken for damage", (method, refused) =>
  withTarget([TWO_BACKUPS], async (built) => {
    const original = built.target[method].bind(built.target);
    vi.spyOn(built.target, method).mockImplementation(((name: string) => {
      if (name === refused) throw targetError("TARGET_DENIED", "memory://", "refuses", "none");
      return original(name);
    }) as never);

    const answer = await tailOf(built)
      .look()
      .then((view) => follow(view, 1005), problemOf);

    expect(answer).toBe("TARGET_DENIED undefined");
  }),
);

test("a page has its place, the newest commit and the format, also when it has no commits", () =>
  withTarget([TWO_BACKUPS], async (built) => {
    const pages = await pagesAfter(await tailOf(built).look(), 1065);

    const found = [await pages.next(), await pages.next(), await pages.next()];

    const newestTs = versionAt(1080);
    expect(found.map(({ value }): unknown => value)).toMatchObject([
      { afterTs: versionAt(1065), format: 7, newestTs },
      { afterTs: versionAt(1070), format: 8, newestTs },
      { afterTs: newestTs, commits: [], format: 8, newestTs },
    ]);
  }));

test("a reader polls after a tenth of the quiet time, from 0.2 to 3 seconds, and news starts that anew", () =>
  withTarget([TWO_BACKUPS], async (built) => {
    const { clock } = built.environment;
    const pages = await pagesAfter(await tailOf(built).look(), 1080);
    await pages.next();
    const pauseAfter = async (quietMs: number): Promise<number> => {
      await sleep(clock, quietMs);
      const beganMs = clock.monotonicMs();
      await pages.next();
      return Math.round(clock.monotonicMs() - beganMs);
    };

    const pauses = [await pauseAfter(0), await pauseAfter(9800), await pauseAfter(60_000)];
    await built.addSegment(8);
    await pages.next();
    await pages.next();

    expect([...pauses, await pauseAfter(0)]).toEqual([200, 1000, 3000, 200]);
  }));

test.each([
  [1000, 30],
  [5000, 50],
])("with polls every %i ms, the pages end %i s after a new full backup", (intervalMs, seconds) =>
  withTarget([TWO_BACKUPS], async (built) => {
    const { clock } = built.environment;
    const pages = await pagesAfter(await tailOf(built, new PollPause(intervalMs)).look(), 1080);
    const beganMs = clock.monotonicMs();
    await built.addBackup([7, 7]);

    while ((await pages.next()).done !== true);

    expect(Math.round((clock.monotonicMs() - beganMs) / 1000)).toBe(seconds);
  }),
);

test("a canceled signal ends a long pause with its reason, before and during the wait", () =>
  withTarget([], async ({ environment: { clock } }) => {
    const [pause, cancel, reason] = [
      new PollPause(60_000),
      new CancelSource(),
      new Error("enough"),
    ];
    clock.schedule(10, () => cancel.cancel(reason));

    await expect(pause.wait(clock, cancel.signal)).rejects.toBe(reason);
    await expect(pause.wait(clock, cancel.signal)).rejects.toBe(reason);

    expect(Math.round(clock.monotonicMs())).toBe(10);
  }));
