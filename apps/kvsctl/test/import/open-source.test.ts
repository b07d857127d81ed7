import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type SourceRecord, type SourceWishes } from "@kvs/transfer";
import { afterAll, expect, test } from "vitest";
import { openSource } from "../../src/import/open-source.ts";

const folder = mkdtempSync(join(tmpdir(), "kvsctl-source-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const ADA_AND_EVE = [
  { name: "Ada", born: 1815 },
  { name: "Zoë", born: 1990 },
];
const LINES = ADA_AND_EVE.map((each) => JSON.stringify(each));
const CSV = "name,born\nAda,1815\nZoë,1990\n";

async function collect(records: AsyncIterable<SourceRecord>): Promise<SourceRecord[]> {
  const all: SourceRecord[] = [];
  for await (const record of records) all.push(record);
  return all;
}

/** The documents of a file, read as a file and as a pipe, which must be the same. */
async function documents(
  name: string,
  content: string | Uint8Array,
  wishes: Partial<SourceWishes> = {},
): Promise<unknown[]> {
  const path = join(folder, name);
  writeFileSync(path, content);
  const all = {
    format: undefined,
    encoding: undefined,
    headerLine: undefined,
    footerLine: undefined,
    types: new Map(),
    renames: new Map(),
    decimal: undefined,
    trims: false,
    nullText: undefined,
    ...wishes,
  };
  const read = (size: number | undefined) => collect(openSource(path, all, size).records);
  const records = await read(content.length);

  expect(await read(undefined)).toEqual(records);
  return records.map(({ document, problem }) => document ?? problem);
}

test.each([
  ["a list", `\n[${LINES.join(",")}]`],
  ["a list over several lines", JSON.stringify(ADA_AND_EVE, null, 2)],
  [
    "documents over several lines",
    ADA_AND_EVE.map((each) => JSON.stringify(each, null, 1)).join("\n"),
  ],
  ["lines that end with CR", LINES.join("\r")],
  ["lines", LINES.join("\r\n")],
])("a file called .jsonl may hold %s", async (_what, text) => {
  expect(await documents("people.jsonl", text)).toEqual(ADA_AND_EVE);
  expect(await documents("people.json", text)).toEqual(ADA_AND_EVE);
});

test("text of Windows is known by its first bytes, or by what the caller says", async () => {
  const wide = Buffer.from(`\uFEFF${CSV}`, "utf16le");

  expect(await documents("people.csv", CSV)).toEqual(ADA_AND_EVE);
  expect(await documents("people.CSV", `\uFEFF${CSV}`)).toEqual(ADA_AND_EVE);
  expect(await documents("people.csv", wide)).toEqual(ADA_AND_EVE);
  expect(await documents("people.csv", wide.subarray(2), { encoding: "utf-16le" })).toEqual(
    ADA_AND_EVE,
  );
  expect(await documents("people.csv", Buffer.from(wide).swap16())).toEqual(ADA_AND_EVE);
  expect(
    await documents("people.json", Buffer.from(`\uFEFF[${LINES.join(",")}]`, "utf16le")),
  ).toEqual(ADA_AND_EVE);
  expect(await documents("people.tsv", CSV.replaceAll(",", "\t"))).toEqual(ADA_AND_EVE);
  const old = Buffer.from(CSV, "latin1");
  expect(await documents("people.csv", old, { encoding: "windows-1252" })).toEqual(ADA_AND_EVE);
  expect((await documents("people.csv", old))[1]).toContain("pass --encoding windows-1252");
});

test.each([
  ["people.csv", Buffer.from("504b030414000600", "hex"), /it is a workbook or a ZIP file; save/],
  ["people.jsonl", Buffer.from("1f8b0800", "hex"), /it is compressed; unpack it: gunzip -c/],
  ["people.csv", Buffer.from(CSV, "utf16le"), /UTF-16 without a byte order mark.*--encoding/],
  ["people.json", Buffer.from("[{}]", "utf16le").swap16(), /UTF-16 without a byte order mark/],
  ["people.csv", LINES.join("\n"), /people.csv contains JSON, not CSV; pass --format json/],
  ["people.csv", "<!DOCTYPE html><p>", /contains HTML or XML, not CSV/],
  [
    "people.jsonl",
    CSV,
    /people.jsonl is not JSON: it begins with "name,born"; if it is CSV, pass --format csv/,
  ],
])("what is no such file is refused by name: %s %#", async (name, content, message) => {
  await expect(documents(name, content)).rejects.toThrow(message);
});

test("texts of JSON stay texts, unless the caller wants numbers or dates", async () => {
  const text =
    '{"age":"41","born":"3 Mar 1984","zip":"11000","n":1}\n{"age":"x","born":"","zip":"1","n":2}';

  expect((await documents("texts.jsonl", text))[0]).toEqual({
    age: "41",
    born: "3 Mar 1984",
    zip: "11000",
    n: 1,
  });
  const types = new Map([
    ["age", "number"],
    ["born", "date"],
  ] as const);
  expect(await documents("texts.jsonl", text, { types })).toEqual([
    { age: 41, born: new Date("1984-03-03"), zip: "11000", n: 1 },
    '"x" in column age is not a number; --type age=text keeps it as a string',
  ]);
  await expect(documents("texts.jsonl", text, { types: new Map([["n", "text"]]) })).rejects.toThrow(
    "--type n=text applies only to CSV; JSON strings and numbers keep their types",
  );
  expect(
    await documents("comma.jsonl", '{"a":"1,234"}', { types: new Map([["a", "number"]]) }),
  ).toEqual([
    '"1,234" in a is ambiguous; specify the decimal separator with --decimal . or --decimal ,',
  ]);
});

test("members and columns may be renamed; two of one name are a problem", async () => {
  const renames = new Map([
    ["Name", "name"],
    ["no", "_id"],
  ]);

  expect(await documents("names.csv", "no,Name\n07,Ada\n", { renames })).toEqual([
    { _id: "07", name: "Ada" },
  ]);
  expect(await documents("names.json", '[{"Name":1},{"Name":1,"name":2}]', { renames })).toEqual([
    { name: 1 },
    "two fields would be named name",
  ]);
});

test("what programs write beside JSON is named", async () => {
  expect(await documents("python.jsonl", '{"a":NaN}')).toEqual([
    expect.stringMatching(/^invalid JSON: .*; NaN is not allowed in JSON, so use null$/),
  ]);
  await expect(documents("comment.json", "// exported today\n[{}]")).rejects.toThrow(
    'the file begins with a comment, "// exported today", which JSON does not allow',
  );
});

test("a comma after the last member is named", async () => {
  expect(await documents("comma.jsonl", '{"a":1,}\n{"a":[1, ]}\n{"a":",}" 1}')).toEqual([
    expect.stringMatching(/^invalid JSON: .*; remove the comma before }$/),
    expect.stringMatching(/^invalid JSON: .*; remove the comma before ]$/),
    expect.not.stringContaining("remove the comma"),
  ]);
});

test.each(["json", "jsonl"])("a Markdown fence around %s is named", async (format) => {
  const [first] = await documents(`fence.${format}`, '```json\n{"a":1}\n```\n');

  expect(first).toMatch(/; remove the Markdown fence$/);
});
