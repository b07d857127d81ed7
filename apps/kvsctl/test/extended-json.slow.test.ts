import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { encodeDocument, fromJson, toJson } from "@kvs/codec/internal";
import { expect, test } from "vitest";
import { servedKvsctl } from "./served-kvsctl.ts";

const { lines, values, write } = servedKvsctl();

/** What mongoexport 100.13.0 wrote of one collection of MongoDB 8, with each `--jsonFormat`. */
function recordedLines(form: string): string[] {
  const file = new URL(`fixtures/mongoexport-${form}.jsonl`, import.meta.url);
  return readFileSync(file, "utf8").trimEnd().split("\n");
}

test("both recorded forms are written as mongoexport wrote them, but for the digits of a double or a second", () => {
  const sameDigits = (line: string): string =>
    line
      .replaceAll(/-?\d[\d.]*e[-+]\d+|\b\d{7,}\.0\b/gi, (digits) => Number(digits).toExponential())
      .replaceAll(/\d{4}-[^"]*Z/g, (date) => new Date(date).toISOString());
  const parsed = recordedLines("canonical").map((line) => fromJson(line));

  for (const form of ["canonical", "relaxed"] as const) {
    expect(parsed.map((value) => sameDigits(toJson(value, form)))).toEqual(
      recordedLines(form).map(sameDigits),
    );
  }
});

test.each(["canonical", "relaxed"])(
  "a %s file of mongoexport is exported again as it came",
  async (form) => {
    const file = fileURLToPath(new URL(`fixtures/mongoexport-${form}.jsonl`, import.meta.url));
    const bytesOf = (line: string): string =>
      Buffer.from(encodeDocument(fromJson(line))).toString("hex");
    const recorded = recordedLines(form);

    await lines("import", form, file);

    expect((await lines("export", form, "--extended-json", form)).map(bytesOf)).toEqual(
      recorded.map(bytesOf),
    );
    expect(await values("import", form, file, "--json")).toMatchObject([
      { inserted: 0, existing: recorded.length },
    ]);
    await lines("collection", "empty", form, "--yes");
    expect(await lines("export", form)).toEqual([]);
  },
);

test("references of an export of MongoDB find their documents", async () => {
  const id = '{"$oid":"60a000000000000000000001"}';
  await lines(
    "import",
    "linked",
    write("linked.json", `{"_id":${id},"n":{"$numberLong":"5"}}\n{"_id":"b","to":${id}}`),
  );

  expect(
    await lines("find", "linked", `{"filter":{"$or":[{"n":5},{"to":${id}}]},"limit":1e1}`),
  ).toEqual([`{"_id":"b","to":${id}}`, `{"_id":${id},"n":5}`]);
  expect(
    await lines("find", "linked", `{"filter":{"_id":${id}}}`, "--extended-json", "canonical"),
  ).toEqual([`{"_id":${id},"n":{"$numberLong":"5"}}`]);
});

test("a word names the text if a document has it, else the id that it is as JSON", async () => {
  const hex = "60a000000000000000000001";
  const ids = ['"7"', "7", "8", "null", `{"$oid":"${hex}"}`, '{"a":1}'];
  await lines(
    "import",
    "named",
    write("named.jsonl", ids.map((id) => `{"_id":${id},"w":1.0}`).join("\n")),
  );

  await lines("update", "named", "7", '{"$set":{"is":"text"}}');
  await lines("update", "named", '{"$numberInt":"7"}', '{"$set":{"is":"number"}}');
  await lines("replace", "named", hex, '{"is":"ObjectId"}');
  await lines("replace", "named", '{"$numberLong":"9"}', "{}", "--upsert");
  await lines("delete", "named", "8", "null", '{"a":1}');

  expect(await lines("export", "named")).toEqual([
    '{"_id":7,"w":1.0,"is":"number"}',
    '{"_id":{"$numberLong":"9"}}',
    '{"_id":"7","w":1.0,"is":"text"}',
    `{"_id":{"$oid":"${hex}"},"is":"ObjectId"}`,
  ]);
});

test("ids become texts if that is asked for, or if an earlier import has made texts of them", async () => {
  const file = write("texts.jsonl", '{"_id":1}\n{"_id":{"$oid":"60a000000000000000000001"}}');
  await lines("import", "texts", file, "--type", "_id=text");

  const [repeated] = await values("import", "texts", file, "--json");
  const [further] = await values("import", "texts", write("further.jsonl", '{"_id":2}'), "--json");

  expect(repeated).toMatchObject({
    existing: 2,
    hints: [expect.stringContaining("ids were stored as strings")],
  });
  expect(further).toMatchObject({ hints: [expect.stringContaining("--type _id=text")] });
  expect(await values("export", "texts")).toEqual([
    { _id: 2 },
    { _id: "1" },
    { _id: "60a000000000000000000001" },
  ]);
});

test("the value of a key is read and printed as Extended JSON", async () => {
  await lines("put", "typed", '[{"$numberDecimal":"1.50"},1]');

  expect(await lines("get", "typed")).toEqual(['[{"$numberDecimal":"1.50"},1]']);
  expect(await lines("get", "typed", "--extended-json", "canonical")).toEqual([
    '[{"$numberDecimal":"1.50"},{"$numberInt":"1"}]',
  ]);
});
