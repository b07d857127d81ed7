import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { servedKvsctl } from "./served-kvsctl.ts";

const { folder, run, spawned, lines, values, write } = servedKvsctl();

async function optionsOf(collection: string): Promise<unknown> {
  const all = (await values("collection", "list", "--json")) as { name: string; options: object }[];
  return all.find(({ name }) => name === collection)?.options;
}

test("a capped collection is created, changed and followed", async () => {
  await lines("collection", "create", "log", "--capped", "--size", "100000", "--max", "9");
  await lines("collection", "set", "log", "--max", "2");
  for (const _id of ["z", "m", "a"]) await lines("insert", "log", JSON.stringify({ _id }));
  await lines("collection", "create", "inbox", "--insertion-order");

  expect(await optionsOf("log")).toMatchObject({ capped: true, size: 100_000, max: 2 });
  expect(await optionsOf("inbox")).toEqual({ insertionOrder: true });
  expect(await values("find", "log", "--tail", "--limit", "2")).toEqual([
    { _id: "m" },
    { _id: "a" },
  ]);
  expect((await run("find", "inbox", "--tail")).stderr).toContain("is not capped");
});

test("geospatial indexes are created, and $near finds by them", async () => {
  await lines("insert", "shops", '{"_id":"far","at":[13,52],"shelf":[1,1]}');
  await lines("insert", "shops", '{"_id":"near","at":[11,48],"shelf":[900,900]}');
  await lines("index", "create", "shops", '{"at":"2dsphere"}');
  await lines("index", "create", "shops", '{"shelf":"2d"}', "--options", '{"min":0,"max":1000}');
  const ids = (filter: object): Promise<unknown[]> =>
    values("find", "shops", JSON.stringify({ filter, projection: { _id: 1 } }));
  const $geometry = { type: "Point", coordinates: [11.5, 48] };

  expect(await ids({ at: { $near: { $geometry } } })).toEqual([{ _id: "near" }, { _id: "far" }]);
  expect(await ids({ shelf: { $near: [899, 899], $maxDistance: 5 } })).toEqual([{ _id: "near" }]);
});

test("a time series is created, and its retention is changed", async () => {
  const fields = ["--time-field", "at", "--meta-field", "host", "--granularity", "minutes"];
  await lines("collection", "create", "load", ...fields, "--expire-after", "30d");
  const created = await optionsOf("load");
  await lines("collection", "set", "load", "--expire-after", "off");

  expect(created).toMatchObject({
    timeseries: { timeField: "at", metaField: "host", granularity: "minutes" },
    expireAfterSeconds: 30 * 86_400,
  });
  expect(await optionsOf("load")).not.toHaveProperty("expireAfterSeconds");
  expect((await run("collection", "create", "x", "--meta-field", "m")).stderr).toContain(
    "add --time-field",
  );
  expect((await run("collection", "set", "load", "--expire-after", "soon")).stderr).toContain(
    "such as 30d",
  );
});

test("a repeated import into a time series stores no point twice, and an export has them all", async () => {
  await lines("collection", "create", "heat", "--time-field", "at", "--meta-field", "room");
  const rows = ["2026-03-01T10:00:00.000Z,hall,19", "2026-03-01T10:00:00.000Z,roof,4"];
  const load = async (text: string, ...flags: string[]): Promise<unknown> => {
    const file = write("heat.csv", `at,room,celsius\n${text}\n`);
    return (await values("import", "heat", file, "--type", "at=date", "--json", ...flags))[0];
  };
  const corrected = rows.join("\n").replace(",19", ",20");

  expect(await load(rows[0]!)).toMatchObject({ inserted: 1, existing: 0 });
  expect(await load(rows.join("\n"))).toMatchObject({ inserted: 1, existing: 1 });
  await expect(load(corrected)).rejects.toThrow();
  expect(await load(corrected, "--replace")).toMatchObject({
    inserted: 0,
    existing: 1,
    replaced: 1,
  });
  const undated = await run("import", "heat", write("undated.jsonl", '{"at":"noon"}\n'));
  await lines("export", "heat", "out.csv");

  expect(undated.stderr).toContain(
    "record 1, line 1: a point in this time series must have a date",
  );
  expect(
    readFileSync(join(folder, "out.csv"), "utf8").trim().split("\r\n").slice(1).toSorted(),
  ).toEqual([
    "heat.csv:000000001,2026-03-01T10:00:00.000Z,hall,20",
    "heat.csv:000000002,2026-03-01T10:00:00.000Z,roof,4",
  ]);
});

test("a repeated import knows the points whose meta value the time series has sorted", async () => {
  await lines("collection", "create", "meters", "--time-field", "at", "--meta-field", "m");
  const at = { $date: "2026-03-01T10:00:00Z" };
  const points = [1, 2].map((id) => JSON.stringify({ _id: 1, at, m: { site: "hall", id } }));
  const file = write("meters.jsonl", points.join("\n"));
  await lines("import", "meters", file);

  const [repeated] = await values("import", "meters", file, "--skip", "--json");

  expect(repeated).toMatchObject({ inserted: 0, existing: 2 });
});

test("points that share an id are all imported, once", async () => {
  await lines("collection", "create", "ticks", "--time-field", "at", "--meta-field", "room");
  const points = ["hall", "roof"].map((room) => ({
    _id: 1,
    at: { $date: "2026-03-01T10:00:00Z" },
    room,
  }));
  const file = write("ticks.json", JSON.stringify(points));

  expect(await values("import", "ticks", file, "--json")).toMatchObject([{ inserted: 2 }]);
  expect(await values("import", "ticks", file, "--json")).toMatchObject([
    { inserted: 0, existing: 2 },
  ]);
});

test("points are updated and deleted by a filter, also if they share an id", async () => {
  await lines("collection", "create", "wind", "--time-field", "at", "--meta-field", "mast");
  const at = { $date: "2026-03-01T10:00:00Z" };
  for (const mast of "abc") await lines("insert", "wind", JSON.stringify({ _id: 1, at, mast }));
  const filter = ["--filter", '{"mast":"b"}'];

  await lines("update", "wind", "--filter", '{"mast":"a"}', '{"$set":{"mast":"b"}}');

  expect(await values("delete", "wind", ...filter, "--yes", "--json")).toEqual([{ deleted: 2 }]);
  expect(await values("find", "wind")).toMatchObject([{ mast: "c" }]);
  expect(await values("collection", "empty", "wind", "--yes", "--json")).toEqual([{ deleted: 1 }]);
});

const KINDS = {
  ordinary: [],
  ordered: ["--insertion-order"],
  capped: ["--capped", "--size", "100000"],
  series: ["--time-field", "at", "--meta-field", "room"],
};

test.each(
  Object.entries(KINDS).flatMap(([kind, flags]) =>
    ["no", "_id"].map((id) => ({ kind, flags, id })),
  ),
)(
  "a file with corrected times stops, is skipped or replaces ($kind, $id)",
  async ({ kind, flags, id }) => {
    const name = `${kind}${id}`;
    await lines("collection", "create", name, ...flags);
    const text = `${id},at,room\na,01/03/2026,hall\nb,03/03/2026,hall\n`;
    const load = (type: string, ...more: string[]) =>
      run("import", name, "days.csv", "--type", `at=${type}`, "--json", ...more);
    const tally = async (...more: string[]): Promise<unknown> =>
      JSON.parse((await load("dmy", ...more)).stdout);
    write("days.csv", text);
    await load("mdy");
    write("days.csv", `${text.replace("03/03/2026,hall", "03/03/2026,roof")}c,04/03/2026,hall\n`);

    expect((await load("dmy")).stderr).toMatch(
      /a different document already has the id.*nothing was stored/,
    );
    expect(await tally("--skip")).toMatchObject({ inserted: 1, existing: 2 });
    expect(await tally("--replace")).toMatchObject({ inserted: 0, existing: 1, replaced: 2 });
    expect(await tally()).toMatchObject({ inserted: 0, existing: 3 });
    expect(await values("find", name, '{"sort":{"at":1}}')).toMatchObject([
      { at: { $date: "2026-03-01T00:00:00.000Z" }, room: "hall" },
      { at: { $date: "2026-03-03T00:00:00.000Z" }, room: "roof" },
      { at: { $date: "2026-03-04T00:00:00.000Z" }, room: "hall" },
    ]);
  },
);

test("an id that points share replaces none of them, and --by-time lets a point take a known id", async () => {
  await lines("collection", "create", "counted", "--time-field", "at");
  const load = (days: readonly number[], ...flags: string[]) => {
    const points = days.map((day) => ({ _id: 1, at: { $date: `2026-03-0${day}` } }));
    return run("import", "counted", write("counted.json", JSON.stringify(points)), ...flags);
  };
  await load([1]);

  expect((await load([2])).stderr).toContain("--by-time");
  expect((await load([2], "--by-time")).stdout).toContain("imported 1 document");
  expect((await load([1, 2, 3])).stdout).toContain("imported 1 document, 2 already present");
  expect((await load([4], "--replace")).stderr).toContain("several points have the id 1");
  expect(await lines("count", "counted")).toEqual(["3"]);
});

/** Lines of a log from `first` to `last`, of different lengths. */
function logOf(first: number, last: number, hasIds = false): string {
  const numbers = Array.from({ length: last - first + 1 }, (_, at) => first + at);
  const lineOf = (n: number): string =>
    JSON.stringify({ ...(hasIds && { _id: (n * 7919) % 1009 }), n, text: "x".repeat(n % 7) });
  return numbers.map(lineOf).join("\n");
}

async function numbersIn(collection: string): Promise<number[]> {
  return ((await values("find", collection)) as { n: number }[]).map(({ n }) => n);
}

test.each([
  { name: "few", limits: ["--size", "100000", "--max", "3"], count: 5, hasIds: false },
  { name: "many", limits: ["--size", "100000", "--max", "3"], count: 600, hasIds: true },
  { name: "bytes", limits: ["--size", "500"], count: 600, hasIds: false },
])(
  "a repeated or continued import does not bring back what a capped collection has evicted ($name)",
  async ({ name, limits, count, hasIds }) => {
    await lines("collection", "create", name, "--capped", ...limits);
    const load = (last: number) =>
      values("import", name, write("log.jsonl", logOf(1, last, hasIds)), "--json");
    await load(count);
    await lines("insert", name, '{"n":0}');
    const before = await numbersIn(name);

    expect(await load(count)).toMatchObject([{ inserted: 0, existing: count }]);
    expect(await numbersIn(name)).toEqual(before);
    expect(await load(count + 1)).toMatchObject([{ inserted: 1 }]);
    expect((await numbersIn(name)).slice(-3)).toEqual([count, 0, count + 1]);
  },
);

test("a capped collection takes earlier records as far as they evict nothing", async () => {
  await lines("collection", "create", "roomy", "--capped", "--size", "100000", "--max", "4");
  await lines("import", "roomy", write("late.jsonl", logOf(4, 5, true)));

  const said = await lines("import", "roomy", write("all.jsonl", logOf(1, 5, true)));

  expect(await numbersIn("roomy")).toEqual([4, 5, 2, 3]);
  expect(said.join("\n")).toContain("up to record 1");
});

test("a corrected record that a new one evicts does not come back, also from a pipe", async () => {
  await lines("collection", "create", "piped", "--capped", "--size", "100000", "--max", "3");
  await lines("import", "piped", write("stdin", logOf(1, 5)), "--format", "jsonl");
  const input = logOf(1, 6).replace('"n":3', '"n":33');

  await spawned(["import", "piped", "-", "--replace"], { input });

  expect(await numbersIn("piped")).toEqual([4, 5, 6]);
});

test("each pipe adds its points to a time series", async () => {
  await lines("collection", "create", "fed", "--time-field", "at");

  for (const day of [1, 2])
    await spawned(["import", "fed", "-"], { input: `{"at":{"$date":"2026-03-0${day}"}}` });

  expect(await lines("count", "fed")).toEqual(["2"]);
});

test("documents with places are exported as GeoJSON, whose features go into a time series", async () => {
  const place = { type: "Point", coordinates: [11.5, 48] };
  await lines("insert", "quakes", JSON.stringify({ _id: "q", time: 1_772_359_200_000, place }));
  await lines("collection", "create", "shocks", "--time-field", "at");
  const load = ["import", "shocks", "quakes.geojson", "--rename", "properties.time=at"];

  const exported = await run("export", "quakes", "quakes.geojson");
  const untyped = await run(...load);
  await lines(...load, "--type", "properties.time=unix-ms");

  expect(JSON.parse(readFileSync(join(folder, "quakes.geojson"), "utf8"))).toEqual({
    type: "FeatureCollection",
    features: [
      { type: "Feature", geometry: place, properties: { _id: "q", time: 1_772_359_200_000 } },
    ],
  });
  expect(exported.stderr).toContain("an import would store it as a new document");
  expect(untyped.stderr).toContain("=unix-ms");
  expect(await values("find", "shocks")).toMatchObject([
    { geometry: place, at: { $date: "2026-03-01T10:00:00.000Z" }, properties: { _id: "q" } },
  ]);
});

test("an interrupted import into a time series goes on, and notices a corrected time far into the file", async () => {
  await lines("collection", "create", "long", "--time-field", "at");
  const rows = Array.from({ length: 9000 }, (_, at) => 1_772_359_200 + at);
  const load = (times: readonly number[], ...flags: string[]) =>
    values(
      "import",
      "long",
      write("long.csv", `at\n${times.join("\n")}`),
      "--type",
      "at=unix",
      "--json",
      ...flags,
    );
  await load(rows.slice(0, 8800));

  expect(await load(rows.with(8700, 1_772_000_000), "--replace")).toMatchObject([
    { inserted: 200, existing: 8799, replaced: 1 },
  ]);
  expect(
    await load(
      rows.map((time) => time + 0.5),
      "--skip",
    ),
  ).toMatchObject([{ inserted: 0, existing: 9000 }]);
});

test("an id that no document can have is a bad record in a capped collection too", async () => {
  await lines("collection", "create", "odd", "--capped", "--size", "100000");
  await lines("insert", "odd", '{"n":0}');

  const { stdout } = await run("import", "odd", write("odd.jsonl", '{"_id":[1]}\n{"n":1}'));

  expect(stdout).toContain("imported 1 document, 1 bad");
});
