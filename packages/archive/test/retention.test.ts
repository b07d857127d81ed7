import { expect, test, vi } from "vitest";
import { type Folder, backupIdOf, nameOf } from "../src/layout.ts";
import { lockedObject } from "../src/object-store.ts";
import { applyRetention } from "../src/retention.ts";
import {
  type BuiltTarget,
  START_MS,
  type TimelinePlan,
  WRITER_ID,
  manifestName,
  originOf,
  partName,
  segmentName,
  versionAt,
  withTarget,
} from "./built-target.ts";

/** In timeline T, its full backups end at 1000 T + 10 and at 1000 T + 50 ms. */
const PLAN: TimelinePlan = {
  segments: 6,
  backups: [
    [0, 0],
    [3, 4],
  ],
};

/** Keeps every moment from this time on. @returns The names that were removed, in their order. */
async function retainFrom(
  { environment, client, target }: BuiltTarget,
  cutMs: number,
  idleWriters: readonly string[] = [],
): Promise<string[]> {
  const before = new Set(target.objects.keys());
  const deletes = vi.spyOn(target, "delete");
  const retainMs = environment.clock.wallMs() - START_MS - cutMs;
  await applyRetention(environment, client, { retainMs, idleWriters, abandoned: new Set() });
  const names = deletes.mock.calls.map(([name]) => name);
  return names.filter((name) => before.has(name) && !target.objects.has(name));
}

const backup = (first: number, timeline = 1) => [0, 1].map((at) => partName(first, at, timeline));
const log = (count: number, timeline = 1) =>
  Array.from({ length: count }, (_, at) => segmentName(at, timeline));
const hash = (ms: number) => nameOf("hashes", Math.floor(ms / 1000), versionAt(ms));

async function addRecords({ client }: BuiltTarget, folder: Folder, numbers: number[]) {
  for (const number of numbers)
    await client.createRecord(nameOf(folder, 1, number), originOf(1), {});
}

test.each<[number, string[]]>([
  [1009, []],
  [1049, []],
  [1050, [manifestName(0), ...backup(0), hash(1049), nameOf("deletions", 1, 2), ...log(2)]],
  [
    2010,
    [
      manifestName(0),
      manifestName(3),
      ...backup(0),
      ...backup(3),
      hash(1049),
      hash(1050),
      nameOf("deletions", 1, 2),
      nameOf("deletions", 1, 3),
      ...log(6),
      nameOf("timelines", 1),
    ],
  ],
])(
  "retention from %i ms removes what is older than the backup before, manifests first",
  (cutMs, gone) =>
    withTarget([{ ...PLAN, hashes: [1049, 1050] }, PLAN], async (built) => {
      await addRecords(built, "deletions", [2, 3]);

      expect(await retainFrom(built, cutMs)).toEqual(gone);
    }),
);

test.each([
  [1020, [1015]],
  [1040, [1015, 1020]],
])("retention from %i ms removes older proofs, but never the newest", (cutMs, gone) =>
  withTarget([PLAN], async (built) => {
    await addRecords(
      built,
      "proofs",
      [1015, 1020, 1030].map((ms) => START_MS + ms),
    );

    expect(await retainFrom(built, cutMs)).toEqual(
      gone.map((ms) => nameOf("proofs", 1, START_MS + ms)),
    );
  }),
);

test("the log stays from the earliest segment that any retained backup needs", () =>
  withTarget([PLAN], async (built) => {
    await built.addBackup([2, 5]);

    expect(await retainFrom(built, 1050)).toEqual([manifestName(0), ...backup(0), ...log(1)]);
  }));

test.each([
  [1000, []],
  [1050, [manifestName(0), manifestName(1), ...backup(0), ...backup(1), ...log(2)]],
])("from %i ms, a damaged manifest goes only if it began before the oldest backup", (cutMs, gone) =>
  withTarget([PLAN], async (built) => {
    for (const first of [1, 5]) {
      await built.addBackup([first, first]);
      built.target.damage(manifestName(first));
    }

    expect(await retainFrom(built, cutMs, [WRITER_ID])).toEqual(gone);
  }),
);

test("parts without a manifest go if their writer is idle, or if they are older than all backups", () =>
  withTarget([PLAN], async (built) => {
    const [idle, busy] = ["00000000000000bb", "00000000000000cc"];
    const part = (ms: number, writerId: string) => nameOf("parts", 1, backupIdOf(ms, writerId), 0);
    for (const name of [part(900, busy), part(1070, idle), part(1070, busy)])
      built.target.objects.set(name, Uint8Array.of(0));

    expect(await retainFrom(built, 1010, [WRITER_ID, idle])).toEqual([
      part(900, busy),
      part(1070, idle),
    ]);
  }));

test("a locked object ends the removals in its folder after the sixteen that are under way", () =>
  withTarget([{ segments: 40, backups: [[39, 39]] }], async (built) => {
    const { environment, client, target } = built;
    const remove = target.delete.bind(target);
    vi.spyOn(target, "delete").mockImplementation((name) =>
      name === segmentName(15) ? Promise.reject(lockedObject("", name, "Kept")) : remove(name),
    );

    await applyRetention(environment, client, {
      retainMs: 0,
      idleWriters: [],
      abandoned: new Set(),
    });

    expect(built.names("log/")).toEqual(log(40).slice(15));
  }));
