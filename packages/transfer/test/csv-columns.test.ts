import { Decimal128, Double, ObjectId } from "@kvs/codec/internal";
import { expect, test } from "vitest";
import { type SourceWishes, readSource } from "../src/record-source.ts";
import type { ColumnType } from "../src/source-format.ts";
import { bytesOf, collect, inChunks } from "./chunks.ts";
import { MemoryCollection } from "./memory-collection.ts";

const HEX = "65a000000000000000000001";

async function read(path: string, text: string, wishes: Partial<SourceWishes> = {}) {
  const source = readSource(
    { path, isRepeatable: true, open: () => inChunks(bytesOf(text), 7) },
    wishes,
  );
  const records = await collect(source.records);
  const values = records.map(({ document, problem }) => document ?? problem);
  return { values, losses: records.flatMap(({ losses = [] }) => losses), hints: source.hints() };
}

const typed = (type: ColumnType, name = "a"): Partial<SourceWishes> => ({
  types: new Map([[name, type]]),
});

test.each([
  [".73 -.25", [0.73, -0.25]],
  ["+1.5 +2 1.", [1.5, new Double(2), new Double(1)]],
  ["+3 -2", [3, -2]],
  ["713.00 5", [new Double(713), new Double(5)]],
  ["+49 +4930123", ["+49", "+4930123"]],
  [". -", [".", "-"]],
])("the column %s is read without a type", async (fields, expected) => {
  const { values } = await read("a.csv", `a\n${fields.replaceAll(" ", "\n")}`);

  expect(values).toEqual(expected.map((a) => ({ a })));
});

test.each([
  ["number", "007", 7],
  ["number", "+49", 49],
  ["number", "1 234.5", 1234.5],
  ["double", "713", new Double(713)],
  ["double", "-inf", -Infinity],
  ["decimal", "19.90", new Decimal128("19.90")],
  ["long", "5", 5n],
  ["boolean", "t", true],
  ["boolean", "No", false],
  ["boolean", "0", false],
  ["mdy", "1/5/24", new Date("2024-01-05")],
  ["dmy", "1.5.69 14:30", new Date("1969-05-01T14:30Z")],
  ["date", "31-Jan-26", new Date("2026-01-31")],
  ["date", "20260131", new Date("2026-01-31")],
  ["objectId", `ObjectId(${HEX})`, new ObjectId(HEX)],
] as const)(
  "the type %s reads %s, in CSV and in JSON, and also as an id",
  async (type, field, a) => {
    const asId = { ...typed(type), renames: new Map([["a", "_id"]]) };

    expect((await read("a.csv", `a\n${field}`, typed(type))).values).toEqual([{ a }]);
    expect((await read("a.csv", `a\n${field}`, asId)).values).toEqual([{ _id: a }]);
    expect((await read("a.json", `{"a":"${field}"}`, asId)).values).toEqual([{ _id: a }]);
    expect((await read("a.json", `{"_id":"${field}"}`, typed(type, "_id"))).values).toEqual([
      { _id: a },
    ]);
  },
);

test("a type converts the other values of JSON and its nested fields, or refuses them", async () => {
  const lines = '{"a":5}\n{"a":null}\n{"a":""}\n{"a":["1"]}\n{"a":true}';

  expect((await read("a.jsonl", lines, typed("double"))).values).toEqual([
    { a: new Double(5) },
    { a: null },
    {},
    { a: [new Double(1)] },
    "true in a is not a double",
  ]);
  expect(await read("a.jsonl", '{"a":[{"b":"5"}]}', typed("number", "a.b"))).toMatchObject({
    values: [{ a: [{ b: 5 }] }],
    hints: [],
  });
});

test("a chosen type does not hide a number that can be read in two ways", async () => {
  await expect(read("a.csv", "a;b\n1;x\nn/a;x\n1.234;x", typed("number"))).rejects.toThrow(
    "could mean 1234 or 1.234",
  );
});

test("the hint on a number with too many digits says what each type does with it", async () => {
  expect((await read("a.csv", "a\n52.520006599999997")).hints).toEqual([
    expect.stringContaining("--type a=number rounds it, and --type a=decimal keeps its digits"),
  ]);
});

test("a time zone applies to the times that name none", async () => {
  const text =
    "a\n2026-07-01 12:00\n2026-01-31\n2026-07-01T12:00Z\n2026-07-01 12:00-05\n2026-10-25 02:30";
  const times = ["07-01T10:00", "01-30T23:00", "07-01T12:00", "07-01T17:00", "10-25T00:30"];

  expect(await read("a.csv", text, { ...typed("date"), timeZone: "Europe/Berlin" })).toMatchObject({
    values: times.map((time) => ({ a: new Date(`2026-${time}Z`) })),
    losses: [expect.stringContaining("skip or repeat 2026-10-25T02:30")],
  });
  await expect(read("a.csv", text, { timeZone: "BST" })).rejects.toThrow("such as Europe/Berlin");
});

test("each of several texts stands for a missing value", async () => {
  expect((await read("a.csv", "a,b\nNA,1\n2,-", { nullText: ["NA", "-"] })).values).toEqual([
    { b: 1 },
    { a: 2 },
  ]);
});

test.each([
  [
    "tags[0],tags[1]\nred,blue\nblue,\n,red",
    [["red", "blue"], ["blue"], [null, "red"]].map((tags) => ({ tags })),
  ],
  ["tags.0,tags.1\n7,blue", [{ tags: ["7", "blue"] }]],
  ["items[0].sku,items[1].sku,m[0][0]\na,b,1", [{ items: [{ sku: "a" }, { sku: "b" }], m: [[1]] }]],
  ["sales.2025,sales.2026,size[2]\n1,2,3", [{ sales: { 2025: 1, 2026: 2 }, "size[2]": 3 }]],
])(
  "positions in the names of columns make lists if they count from 0: %j",
  async (text, expected) => {
    expect((await read("a.csv", text)).values).toEqual(expected);
  },
);

test.each([
  [["First", '"Open the door', "Plain", 'Single 12"']],
  [["First", '"Heroes"']],
  [['"Weird" Tales', "Last"]],
  [["First", '"Never closed', "Last"]],
])("a TSV file without quoting keeps its lines and quotes: %j", async (titles) => {
  const text = `no\ttitle\n${titles.map((title, no) => `${no}\t${title}\n`).join("")}`;

  expect(await read("a.tsv", text)).toMatchObject({
    values: titles.map((title, no) => ({ no, title })),
    hints: [expect.stringContaining("--quotes")],
  });
});

test.each([
  ['no\ttitle\n1\t"a\nb"\n2\tc', ["a\nb", "c"]],
  ['no\ttitle\n1\t"12"""\n2\tc', ['12"', "c"]],
  ['no\ttitle\n1\t"a, b"\n2\tc', ["a, b", "c"]],
  ['no\ttitle\n1\t"a"\n2\t"c"', ["a", "c"]],
  ['"no"\t"title"\n1\t"a"\n2\tNA', ["a", "NA"]],
  ['no,title\n1,"Main St\nBoston, MA"\n2,c', ["Main St\nBoston, MA", "c"]],
])("a file with quoting loses its quotes: %j", async (text, titles) => {
  expect((await read("a.tsv", text)).values).toMatchObject(titles.map((title) => ({ title })));
});

test.each([
  ['no,title\n1,"Open\n2,Plain\n3,12"\n', "line 2: a quote joins 3 lines"],
  ['no\ttitle\n1\t"Open\n2\t12"\n3\t"a""b"\n', "line 2: a quote joins 2 lines"],
  ['no,title\n1,"Open\n2,Plain\n3,Last,\n', "line 2 opens a quote that is never closed"],
])(
  "lines that would vanish into a field are refused until the quoting is chosen: %j",
  async (text, message) => {
    await expect(read("a.csv", text)).rejects.toThrow(new RegExp(`^${message}[^]*--no-quotes`));
    expect((await read("a.csv", text, { quotes: false })).values).toMatchObject([
      { title: '"Open' },
      {},
      {},
    ]);
  },
);

test("a file with a column _id has the types of an export, also after an edit by hand", async () => {
  const text = `_id,paid,at,day,tags\n${HEX},TRUE,2026-01-31 15:30+05:30,2026-01-31,[1]`;

  expect((await read("a.csv", text)).values).toEqual([
    {
      _id: new ObjectId(HEX),
      paid: true,
      at: new Date("2026-01-31T10:00Z"),
      day: "2026-01-31",
      tags: [1],
    },
  ]);
});

test("a second file takes the types that the collection has", async () => {
  const first = {
    zip: "01234",
    to: { zip: "A1" },
    price: 1.5,
    sum: new Decimal128("1"),
    paid: true,
    at: new Date(0),
  };
  const collection = new MemoryCollection([{ _id: "a", ...first }]);

  await collection.importFile(
    "b.csv",
    "zip,to.zip,price,sum,paid,at\n80331,5,713,19.90,no,31.1.2026",
  );

  expect(collection.documents[1]).toEqual({
    _id: "b.csv:000000001",
    zip: "80331",
    to: { zip: "5" },
    price: new Double(713),
    sum: new Decimal128("19.90"),
    paid: false,
    at: new Date("2026-01-31"),
  });
});

test("a corrected file may turn its own strings into numbers, and says so", async () => {
  const collection = new MemoryCollection();
  await collection.importFile("a.csv", "n\n7\nn/a");

  const { messages } = await collection.importFile("a.csv", "n\n7\n8", { onExisting: "replace" });

  expect(collection.documents).toMatchObject([{ n: 7 }, { n: 8 }]);
  expect(messages).toEqual([
    expect.stringContaining("n is a number in line 2 (7), but existing documents have a string"),
  ]);
});

test("an export that a spreadsheet has saved keeps its ids and types, and reports a typo", async () => {
  const same = { zip: "12345", paid: true, note: null };
  const collection = new MemoryCollection([
    { _id: 7, price: new Double(20), ...same },
    { _id: new ObjectId(HEX), price: 1.5, ...same },
  ]);
  const text = `_id;price;zip;paid;note\n7;21;12345;WAHR;\n${HEX};1,5O;12345;WAHR;\n8;2,5;54321;FALSCH;\n`;

  const { messages } = await collection.importFile("a.csv", text, { onExisting: "replace" });

  expect(collection.documents).toEqual([
    { _id: 7, price: new Double(21), ...same },
    { _id: 8, price: 2.5, zip: "54321", paid: false },
    { _id: new ObjectId(HEX), price: "1,5O", ...same },
  ]);
  expect(messages[0]).toBe('record 2, line 3: price was a double, and is now the string "1,5O"');
});

test("an id is matched in a type that the first documents of the collection do not have", async () => {
  const strings = Array.from({ length: 100 }, (_, at) => ({ _id: `s${at}` }));
  const collection = new MemoryCollection([...strings, { _id: new ObjectId(HEX), n: 1 }]);

  const tally = await collection.importFile("a.csv", `_id,n\n${HEX},2`, { onExisting: "replace" });

  expect(tally).toMatchObject({ inserted: 0, replaced: 1, messages: [] });
});

test("an import matches an id that looks like an ObjectId with a stored string if the collection has both types", async () => {
  const other = { _id: new ObjectId("65a000000000000000000002") };
  const collection = new MemoryCollection([{ _id: HEX }, other]);

  await collection.importFile("a.csv", `_id,n\n${HEX},2`, { onExisting: "replace" });

  expect(collection.documents).toEqual([{ _id: HEX, n: 2 }, other]);
});

test("an id that the collection has twice, or in another type than the chosen one, makes a bad record", async () => {
  const collection = new MemoryCollection([{ _id: 7 }, { _id: "7" }, { _id: "8" }]);

  const untyped = await collection.importFile("a.csv", "_id\n7");
  const chosen = await collection.importFile("a.csv", "_id\n7\n8", typed("number", "_id"));

  expect(untyped.messages).toEqual([expect.stringContaining('has both ids 7 and "7"')]);
  expect(chosen).toMatchObject({
    existing: 1,
    bad: 1,
    messages: [expect.stringContaining('has the id 8 as "8"')],
  });
  expect(collection.documents).toHaveLength(3);
});
