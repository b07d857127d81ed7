import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { servedKvsctl } from "./served-kvsctl.ts";

const { folder, run, lines, values, write } = servedKvsctl();

async function optionsOf(collection: string): Promise<unknown> {
  const all = (await values("collections", "--json")) as { name: string; options: object }[];
  return all.find(({ name }) => name === collection)?.options;
}

test("a capped collection is created, changed and followed", async () => {
  await lines("collection", "create", "log", "--capped", "--size", "100000", "--max", "9");
  await lines("collection", "change", "log", "--max", "2");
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
  await lines("collection", "change", "load", "--expire-after", "off");

  expect(created).toMatchObject({
    timeseries: { timeField: "at", metaField: "host", granularity: "minutes" },
    expireAfterSeconds: 30 * 86_400,
  });
  expect(await optionsOf("load")).not.toHaveProperty("expireAfterSeconds");
  expect((await run("collection", "create", "x", "--meta-field", "m")).stderr).toContain(
    "add --time-field",
  );
  expect((await run("collection", "change", "load", "--expire-after", "soon")).stderr).toContain(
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

  expect(undated.stderr).toContain("record 1, line 1: a point of this time series needs a date");
  expect(
    readFileSync(join(folder, "out.csv"), "utf8").trim().split("\r\n").slice(1).toSorted(),
  ).toEqual([
    "heat.csv:000000001,2026-03-01T10:00:00.000Z,hall,20",
    "heat.csv:000000002,2026-03-01T10:00:00.000Z,roof,4",
  ]);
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
  expect(await values("empty", "wind", "--yes", "--json")).toEqual([{ deleted: 1 }]);
});
