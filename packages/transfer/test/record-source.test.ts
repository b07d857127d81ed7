import { toPlain } from "@kvs/codec/internal";
import { expect, test } from "vitest";
import { type SourceWishes, readSource } from "../src/record-source.ts";
import type { ColumnType } from "../src/source-format.ts";
import { bytesOf, collect, inChunks } from "./chunks.ts";

async function read(path: string, text: string, wishes: Partial<SourceWishes> = {}, length = 7) {
  const open = () => inChunks(bytesOf(text), length);
  const source = readSource({ path, isRepeatable: true, open }, wishes);
  const records = await collect(source.records);
  const values = records.map(({ document, problem }) => problem ?? toPlain(document as never));
  return { records, values, hints: source.hints() };
}

const FEATURES = ['a "]}', "Zoë\\"].map((name, id) => ({
  geometry: { coordinates: [11.5, id], type: "Point" },
  id,
  properties: { name, features: [1], "a.b": 1 },
  type: "Feature",
}));
const MAP = { type: "FeatureCollection", features: FEATURES };
const crsOf = (name: string): object => ({ type: "name", properties: { name } });

test.each([
  ["a.geojson", JSON.stringify(MAP)],
  ["a.json", `\uFEFF${JSON.stringify(MAP, null, 2).replaceAll("\n", "\r\n")}`],
  [
    "-",
    JSON.stringify({ bbox: [1, 2], about: { features: [7] }, features: FEATURES, type: MAP.type }),
  ],
  ["a.json", JSON.stringify({ crs: crsOf("urn:ogc:def:crs:OGC:1.3:CRS84"), name: "x", ...MAP })],
  ["a.geojson", FEATURES.map((each) => JSON.stringify({ ...MAP, features: [each] })).join("")],
  ["a.geojsonl", FEATURES.map((each) => JSON.stringify(each)).join("\n")],
])("each feature is a document: %s %#", async (path, text) => {
  expect((await read(path, text)).values).toEqual(FEATURES);
});

test("features keep their lines, also behind the head of the file, and a file that is cut off says so", async () => {
  const lines = Array.from({ length: 1000 }, () => JSON.stringify(FEATURES[0]));
  const text = `{\n"type":"FeatureCollection",\n"features":[\n${lines.join(",\n")}`;

  const { records } = await read("a.json", text);

  expect(records.slice(-2)).toMatchObject([
    { number: 1000, line: 1003, problem: undefined },
    { problem: expect.stringContaining("may be truncated") as string },
  ]);
});

test("what only has features, or was exported or asked for as a document, stays one", async () => {
  const others = [
    { name: "car", features: [{ type: "Feature" }] },
    { _id: "a", ...MAP },
  ];
  for (const other of others)
    expect((await read("-", JSON.stringify(other))).values).toEqual([other]);

  expect(await read("a.json", JSON.stringify(MAP), { format: "json" })).toMatchObject({
    values: [MAP],
    hints: [expect.stringContaining("--format geojson")],
  });
});

test("coordinates in metres, and a value beside the collection, are refused", async () => {
  const crs = crsOf("urn:ogc:def:crs:EPSG::25832");

  await expect(read("a.json", JSON.stringify({ crs, ...MAP }))).rejects.toThrow("EPSG::25832");
  await expect(read("a.json", JSON.stringify({ ...MAP, crs }))).rejects.toThrow("EPSG::25832");
  await expect(read("a.json", `${JSON.stringify(MAP)}{"a":1}`)).rejects.toThrow("has no features");
});

const typed = (type: ColumnType): Partial<SourceWishes> => ({ types: new Map([["at", type]]) });

test.each([
  ["unix", "1772359200", "2026-03-01T10:00:00.000Z"],
  ["unix", "1772359200.001", "2026-03-01T10:00:00.001Z"],
  ["unix", "1.7723592e9", "2026-03-01T10:00:00.000Z"],
  ["unix", "-1.0005", "1969-12-31T23:59:58.999Z"],
  ["unix", "0", "1970-01-01T00:00:00.000Z"],
  ["unix-ms", "1772359200123.0", "2026-03-01T10:00:00.123Z"],
  ["unix-us", "1772359200123456", "2026-03-01T10:00:00.123Z"],
  ["unix-ns", "1772359200123999999", "2026-03-01T10:00:00.123Z"],
] as const)("the type %s reads %s, in CSV and in JSON", async (type, field, time) => {
  const expected = { at: new Date(time) };

  expect((await read("a.csv", `at\n${field}\n`, typed(type))).values).toEqual([expected]);
  const json = await read("a.jsonl", `{"at":${field}}\n{"at":"${field}"}`, typed(type));
  expect(json.values).toEqual([expected, expected]);
});

test("a time since 1970 without its type, or with that of another unit, names the right one", async () => {
  const text = "at;phone\n1772359200,5;1772359200\n";

  expect((await read("a.csv", text)).hints).toEqual([
    expect.stringMatching(/10:00:00.500Z; to store them as dates, use --type at=unix$/),
  ]);
  expect((await read("a.json", '{"ts":1772359200000}')).hints).toEqual([
    expect.stringMatching(/use --type ts=unix-ms$/),
  ]);
  expect((await read("a.csv", text, typed("date"))).values[0]).toContain("the type unix ");
  expect((await read("a.csv", text, typed("unix-ms"))).records[0]!.losses![0]).toContain(
    "did you mean the type unix?",
  );
  expect((await read("a.csv", "at\n1772359200000\n", typed("unix"))).values[0]).toContain(
    "the type unix-ms ",
  );
});

test("the type json reads lists of JSON and of Python, and texts in brackets get no hint", async () => {
  const fields = [
    "[0.5, 1e-3]",
    String.raw`['it\'s', "o'k", 'a"None\xa0', None, True]`,
    "{'a': []}",
    "[1 2]",
  ];
  const text = `at,note\n${fields.map((field) => `"${field.replaceAll('"', '""')}",[removed]`).join("\n")}`;

  expect((await read("a.csv", text)).hints).toEqual([expect.stringContaining("--type at=json")]);
  expect((await read("a.csv", text, typed("json"))).values).toMatchObject([
    { at: [0.5, 0.001] },
    { at: ["it's", "o'k", 'a"None\u00A0', null, true] },
    { at: { a: [] } },
    expect.stringContaining("is not valid JSON"),
  ]);
});

test("advice quotes a column name that a shell would split", async () => {
  const text = "Date Egg,Owner's day\n3 Mar 2024,01/02/2026\n";

  const { hints } = await read("a.csv", text);

  expect(hints).toEqual([
    expect.stringContaining("use --type 'Date Egg=date'"),
    expect.stringContaining(String.raw`use --type 'Owner'\''s day=dmy' or 'Owner'\''s day=mdy'`),
  ]);
});

test.each([
  ['{"version":1,"elements":[{"a":1},{"a":2}]}', "jq -c '.elements[]' FILE"],
  ['{"tags":[{}],"all items":[{"a":1},{"a":2}]}', `jq -c '.["all items"][]' FILE`],
])("a file that wraps its records in one object gets a hint: %s", async (text, advice) => {
  expect((await read("a.json", text)).hints).toEqual([expect.stringContaining(advice)]);
});

test.each([
  '{"lines":[{"a":1},{"a":2}]}{"lines":[{"a":1},{"a":2}]}',
  '{"_id":"order","lines":[{"a":1},{"a":2}]}',
  '{"sizes":[1,2]}',
])("documents with arrays get no hint about a wrapper: %s", async (text) => {
  expect((await read("a.json", text)).hints).toEqual([]);
});

test.each([
  ["inside a quoted field", 'name,n\ntea,1\n"two\nlines'],
  ["behind a subtotal", "name,n\ntea,1\ncup,2\nTotal,3\npot,4"],
])("readSource accepts a preview of a CSV file that is cut %s", async (_, text) => {
  const open = () => inChunks(bytesOf(text), 7);

  const { records } = readSource({ path: "a.csv", isRepeatable: true, isCut: true, open }, {});

  expect((await collect(records))[0]).toMatchObject({ document: { name: "tea", n: 1 } });
});
