import { expect, test } from "vitest";
import { type OpenSeries, findDeletions } from "../src/deletions.ts";
import { type BackupSource, type DeletionNote, listDeletions } from "../src/index.ts";
import { nameOf } from "../src/layout.ts";
import { msOf, originOf, versionAt, withTarget } from "./built-target.ts";

/** A commit: its time, and what it has removed. */
type Commit = readonly [ms: number, ...notes: DeletionNote[]];

const note =
  (kind: DeletionNote["kind"]) =>
  (count = 0, name = "a"): DeletionNote => ({ kind, name, count });
const [large, small, drop] = [note("delete"), note("series"), note("drop")];
const update = note("update");

/** Lists the deletions of some segments as `kind name count: the commit before, the first, the last`. */
function listed(segments: readonly (readonly Commit[])[]): Promise<string[]> {
  return withTarget([], async ({ environment, client, target }) => {
    const all = segments.flat();
    const describe: BackupSource["describe"] = ([at]) => {
      const [, ...notes] = all[at!]!;
      return notes.length === 0 ? undefined : Promise.resolve(notes);
    };
    const deps = { clock: environment.clock, source: { describe } as BackupSource };
    let series: OpenSeries = new Map();
    let previousTs = 0;
    for (const [number, segment] of segments.entries()) {
      const commits = segment.map((commit) => ({
        timestamp: versionAt(commit[0]),
        batch: Uint8Array.of(all.indexOf(commit)),
      }));
      const { deletions, ...found } = await findDeletions(deps, { previousTs, commits }, series);
      await client.createRecord(nameOf("deletions", 1, number), originOf(1), { deletions });
      [series, previousTs] = [found.series, commits.at(-1)!.timestamp];
    }
    const lines: string[] = [];
    for await (const each of listDeletions(environment, { target })) {
      const times = [each.versionBefore, each.version, each.lastVersion].map(msOf);
      lines.push(`${each.kind} ${each.name} ${each.count}: ${times.join(" ")}`);
    }
    return lines;
  });
}

test.each<[string, Commit[], string[]]>([
  [
    "large deletions with pauses under two seconds are one",
    [[1], [2, large(3)], [2001, large(4)], [4000, large(5)], [6000, large(6)]],
    ["delete a 12: 1 2 4000", "delete a 6: 4000 6000 6000"],
  ],
  [
    "large deletions of two collections stay apart",
    [
      [1, large(3)],
      [2, large(4, "b")],
      [3, large(5)],
    ],
    ["delete a 8: 0 1 3", "delete b 4: 1 2 2"],
  ],
  [
    "large updates with short pauses are one, apart from deletions, and begin with no series",
    [
      [1, small(1)],
      [2, update(10)],
      [3, update(20)],
      [5000, update(30)],
      [5001, large(40)],
      [5002, update(50)],
    ],
    ["update a 30: 1 2 3", "update a 80: 3 5000 5002", "delete a 40: 5000 5001 5001"],
  ],
  [
    "each drop is listed, and does not interrupt a deletion",
    [
      [1, large(3)],
      [2, drop()],
      [3, drop()],
      [4, large(4)],
    ],
    ["delete a 7: 0 1 4", "drop a 0: 1 2 2", "drop a 0: 2 3 3"],
  ],
  [
    "49 small deletions are not listed",
    [
      [1, small(48)],
      [2, small(1)],
      [3, small(9, "b")],
    ],
    [],
  ],
  [
    "50 small deletions are a series",
    [
      [1, small(49)],
      [2, small(1)],
    ],
    ["series a 50: 0 1 2"],
  ],
  [
    "a pause begins the count anew",
    [
      [1, small(49)],
      [2001, small(49)],
    ],
    [],
  ],
  [
    "two series of one collection stay apart",
    [
      [1, small(50)],
      [2001, small(60)],
    ],
    ["series a 50: 0 1 1", "series a 60: 1 2001 2001"],
  ],
  [
    "a series stands at its beginning",
    [
      [1, small(1)],
      [2, drop(0, "b")],
      [3, small(49)],
    ],
    ["series a 50: 0 1 3", "drop b 0: 1 2 2"],
  ],
  [
    "a short series that runs into a drop is listed once",
    [
      [1, small(2)],
      [2, drop()],
      [3, drop()],
    ],
    ["series a 2: 0 1 1", "drop a 0: 1 2 2", "drop a 0: 2 3 3"],
  ],
  [
    "a drop may name the series with which it began",
    [
      [1, small(2, "keys")],
      [2, { ...drop(), beginsIn: "keys" }],
    ],
    ["series keys 2: 0 1 1", "drop a 0: 1 2 2"],
  ],
  [
    "a short series that has ended, or that is the drop's own commit, is not listed",
    [
      [1, small(2)],
      [2001, drop()],
      [2002, small(2, "b"), drop(0, "b")],
    ],
    ["drop a 0: 1 2001 2001", "drop b 0: 2001 2002 2002"],
  ],
])("%s, in one segment or in many", async (_what, commits, lines) => {
  expect(await listed([commits])).toEqual(lines);
  expect(await listed(commits.map((commit) => [commit]))).toEqual(lines);
});

test.each<[Commit[][], string[]]>([
  [
    [
      [
        [1, small(50)],
        [2, small(1)],
      ],
    ],
    ["series a 51: 0 1 2"],
  ],
  [[[[1, small(50)]], [[2, small(49)]]], ["series a 50: 0 1 1"]],
  [[[[1, small(50)]], [[2, small(49)]], [[3, small(1)]]], ["series a 100: 0 1 3"]],
  [
    [
      [[1, small(50)]],
      [
        [2, small(1)],
        [3, drop()],
      ],
    ],
    ["series a 50: 0 1 1", "drop a 0: 2 3 3"],
  ],
])(
  "a later segment lists a series again once its count has doubled: case %#",
  async (segments, lines) => {
    expect(await listed(segments)).toEqual(lines);
  },
);

test("only the series that may go on are kept for the next segment", () =>
  withTarget([], async ({ environment: { clock } }) => {
    const describe: BackupSource["describe"] = ([at]) => Promise.resolve([small(1, `name ${at}`)]);
    const commits = [1, 2, 2001].map((ms, at) => ({
      timestamp: versionAt(ms),
      batch: Uint8Array.of(at),
    }));
    const deps = { clock, source: { describe } as BackupSource };

    const { series } = await findDeletions(deps, { previousTs: 0, commits }, new Map());

    expect([...series.keys()]).toEqual(["name 1", "name 2"]);
  }));
