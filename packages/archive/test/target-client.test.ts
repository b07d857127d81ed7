import { CancelSource } from "@kvs/env";
import { expect, test, vi } from "vitest";
import { inspectTimeline } from "../src/inspect-timeline.ts";
import { END_MARKER, isOwnName, nameOf } from "../src/layout.ts";
import { archivedObject, targetError } from "../src/object-store.ts";
import { readAhead } from "../src/replay.ts";
import { TargetClient } from "../src/target-client.ts";
import {
  type TimelinePlan,
  manifestName,
  originOf,
  partName,
  segmentName,
  withTarget,
} from "./built-target.ts";
import { testProvider } from "./test-keys.ts";

const PLAN: TimelinePlan = { segments: 6, backups: [[2, 3]] };
const range = (count: number, from = 0) => Array.from({ length: count }, (_, at) => from + at);

test.each([
  { faults: { isDown: true }, code: "TARGET_UNREACHABLE", tries: 6, waitedMs: 6200 },
  { faults: { isRefusing: true }, code: "TARGET_DENIED", tries: 1, waitedMs: 0 },
])("a request that meets $code is made $tries times within $waitedMs ms", (given) =>
  withTarget([], async ({ environment: { clock }, client, target }) => {
    target.faults = given.faults;
    const calls = {
      read: () => client.has(segmentName(0)),
      list: () => client.list("log/").next(),
      create: () => client.upload(segmentName(0), END_MARKER),
      delete: () => client.delete(segmentName(0)),
    };

    for (const [kind, call] of Object.entries(calls)) {
      const beganMs = clock.monotonicMs();
      await expect(call()).rejects.toMatchObject({ code: given.code });
      expect(Math.round(clock.monotonicMs() - beganMs)).toBe(given.waitedMs);
      expect(target.requests).toHaveProperty(kind, given.tries);
    }
  }),
);

test("a listing that breaks off after each name goes on behind it, however often", () =>
  withTarget([{ segments: 9, backups: [] }], async (built) => {
    const list = built.target.list.bind(built.target);
    vi.spyOn(built.target, "list").mockImplementation(async function* (prefix, options) {
      for await (const object of list(prefix, options)) {
        yield object;
        throw targetError("TARGET_UNREACHABLE", "memory://", "hung up", "none");
      }
    });
    const names: string[] = [];

    for await (const name of built.client.list("log/")) names.push(name);

    expect(names).toEqual(built.names("log/"));
  }));

test("a damaged object is read three times, and one in an archive tier still exists", () =>
  withTarget([PLAN], async ({ client, target }) => {
    target.damage(segmentName(0));

    await expect(client.fetchObject(segmentName(0))).rejects.toThrow("failed its checksum");
    expect(target.requests.read).toBe(3);

    vi.spyOn(target, "read").mockImplementation((name) => {
      throw archivedObject("memory://", name, "Cold");
    });
    expect(await client.has(segmentName(1))).toBe(true);
  }));

test("a download ends once it is longer than any object", () =>
  withTarget([], async ({ client, target }) => {
    const chunk = new Uint8Array(1 << 20);
    let count = 0;
    vi.spyOn(target, "read").mockImplementation(async function* () {
      while (++count < 200) yield chunk;
    });

    await expect(client.has(segmentName(0))).rejects.toThrow("is too large");

    expect(count).toBe(97);
  }));

test.each([
  [[], -1, -1],
  [range(3), 2, 2],
  [range(3), 0, 2],
  [range(3), 7, 2],
  [[0, 1, 5], 1, 1],
  [[0, 5], 0, 0],
  [[0, 1, 5], -1, 5],
  [range(500), -1, 499],
  [range(501), -1, 500],
])("the last segment is found, or the known one is trusted: case %#", (numbers, known, last) =>
  withTarget([], async ({ client, target }) => {
    for (const at of numbers) target.objects.set(segmentName(at), END_MARKER);

    expect(await client.lastSegment(1, known)).toBe(last);
  }),
);

test("the search for the end of a long log reads few segments, and lists fewer than 500 at its end", () =>
  withTarget([], async ({ environment, target }) => {
    const last = 100_123;
    const numberIn = (name = "-1") => Number(name.split("/").at(-1));
    const counts = { read: 0, listed: 0 };
    vi.spyOn(target, "read").mockImplementation(async function* (name) {
      counts.read++;
      if (numberIn(name) > last) throw targetError("TARGET_OBJECT_MISSING", "", "lacks it", "none");
      yield END_MARKER;
    });
    vi.spyOn(target, "list").mockImplementation(async function* (_prefix, options) {
      for (let at = numberIn(options?.after) + 1; at <= last; at++, counts.listed++)
        yield { name: segmentName(at), bytes: 1 };
    });

    expect(await new TargetClient(environment, { target }).lastSegment(1)).toBe(last);

    expect(counts).toEqual({ read: 15, listed: 499 + 124 });
  }));

test("a canceled client makes no request, and stops waiting for its key service", () =>
  withTarget([], async ({ environment, target }) => {
    const [cancel, reason] = [new CancelSource(), new Error("enough")];
    const keyProvider = { ...testProvider(), wrap: () => new Promise<never>(() => undefined) };
    const client = new TargetClient(environment, { target, keyProvider, signal: cancel.signal });
    const pack = () => client.pack(segmentName(0), originOf(1), END_MARKER);
    const packing = pack();

    cancel.cancel(reason);

    await expect(packing).rejects.toBe(reason);
    await expect(pack()).rejects.toBe(reason);
    await expect(client.withoutKey().has(segmentName(0))).rejects.toBe(reason);
    expect(target.requests.read).toBe(0);
  }));

test.each([
  ["a segment of three bytes", originOf(1), Uint8Array.of(1, 2, 3), "is malformed"],
  ["a segment with a byte too many", originOf(1), new Uint8Array(13), "is malformed"],
  ["a segment without a timeline", { ...originOf(1), timelineId: "" }, Uint8Array.of(1), "another"],
  ["the end marker of another timeline", originOf(2), END_MARKER, "belongs to another database"],
])("%s is damage", (_what, origin, content, message) =>
  withTarget([], async ({ client }) => {
    await client.create(segmentName(0), origin, content);

    const opening = client
      .requireObject(segmentName(0), originOf(1).timelineId)
      .then((object) => client.openSegment(object));

    await expect(opening).rejects.toMatchObject({
      code: "ARCHIVE_DAMAGED",
      message: expect.stringContaining(message),
    });
  }),
);

test("only names that a writer makes count as objects of the backup", () => {
  const own = [nameOf("timelines", 1), segmentName(0), manifestName(0), partName(0, 0)];
  const others = own.flatMap((name) => [`old/${name}`, `${name}.bak`, name.slice(0, -1)]);

  expect(own.filter((name) => !isOwnName(name))).toEqual([]);
  expect(others.filter((name) => isOwnName(name))).toEqual([]);
});

test.each([
  [1, [2, 4, 6, 7, 8, 9]],
  [7 << 20, [2, 3, 4, 5, 6, 7]],
])("downloads of %i bytes run ahead of their reader within a bound", async (length, begun) => {
  const object = { bytes: { length } } as never;
  const counts: number[] = [];
  let count = 0;

  for await (const _ of readAhead(async () => (count++, object), 0, 20, 3))
    if (counts.push(count) === 6) break;

  expect(counts).toEqual(begun);
});

test.each<[string, number, string[], string]>([
  ["an intact timeline", 5, [], "sound"],
  ["a lost segment before the backup", 5, [segmentName(1)], "sound"],
  ["segments that were added meanwhile", 3, [], "sound"],
  ["a lost first segment", 5, [segmentName(2)], segmentName(2)],
  ["a lost segment before the newest", 5, [segmentName(4)], segmentName(4)],
  ["a lost end of the backup's log", 2, [3, 4, 5].map((at) => segmentName(at)), segmentName(3)],
  ["a lost first part", 5, [partName(2, 0)], partName(2, 0)],
  ["a lost last part", 5, [partName(2, 1)], partName(2, 1)],
  ["no backup yet", 5, [manifestName(2)], "no backup"],
  ["a lost newest segment", 5, [segmentName(5)], "moved"],
  ["another writer's segment behind a hole", 3, [segmentName(4)], "moved"],
  ["a lost record", 5, [nameOf("timelines", 1)], "moved"],
])(
  "the inspection of %s, whose writer is at segment %i, finds what a restore lacks",
  (_, segment, lost, result) =>
    withTarget([PLAN], async (built) => {
      const head = {
        ...originOf(1),
        timeline: 1,
        notBeforeTs: 0,
        lineageId: "",
        segment,
        lastTs: 0,
      };
      built.remove(...lost);

      const findings = await inspectTimeline(built.client, () => head);

      const found = findings.type === "found" ? findings : undefined;
      const state = found === undefined ? "moved" : found.full ? "sound" : "no backup";
      expect(found?.damage?.details["object"] ?? state).toBe(result);
    }),
);
