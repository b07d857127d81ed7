import { Double } from "@kvs/codec/internal";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { repeats } from "../../../tools/toolchain/seeds.ts";
import { type CsvTable, type CsvWishes, readCsvStream } from "../src/read-csv.ts";
import { type SourceRecord } from "../src/source-record.ts";
import { TransferFailure } from "../src/transfer-failure.ts";
import { bytesOf, collect, inChunks } from "./chunks.ts";

const NO_WISHES: CsvWishes = {
  headerLine: undefined,
  footerLine: undefined,
  types: new Map(),
  renames: new Map(),
  decimal: undefined,
  trims: false,
  nullText: undefined,
};

function readChunks(bytes: Uint8Array, chunk: number, wishes: CsvWishes): Promise<SourceRecord[]> {
  return collect(readCsvStream(inChunks(bytes, chunk), wishes, () => undefined));
}

/** The records of a text, by whole and byte by byte, which must be the same. */
async function read(
  text: string | Uint8Array,
  wishes: Partial<CsvWishes> = {},
): Promise<SourceRecord[]> {
  const bytes = typeof text === "string" ? bytesOf(text) : text;
  const whole = await readChunks(bytes, bytes.length, { ...NO_WISHES, ...wishes });

  expect(await readChunks(bytes, 1, { ...NO_WISHES, ...wishes })).toEqual(whole);
  return whole;
}

async function documents(text: string, wishes: Partial<CsvWishes> = {}): Promise<unknown[]> {
  return (await read(text, wishes)).map(({ document, problem }) => document ?? problem);
}

test("the first line names the members", async () => {
  expect(await documents("name,age\nAda,36\nBob,7\n")).toEqual([
    { name: "Ada", age: 36 },
    { name: "Bob", age: 7 },
  ]);
});

test("quoted fields hold delimiters, quotes and newlines", async () => {
  const records = await read('a,b\r\n"x,""y""\n\nz",1\r\n\r\n2,"3"\r\n');

  expect(records).toMatchObject([
    { number: 1, line: 2, document: { a: 'x,"y"\n\nz', b: 1 } },
    { number: 2, line: 6, document: { a: "2", b: 3 } },
  ]);
});

test("a byte-order mark is no part of the first name", async () => {
  expect(await documents("\uFEFFa\n1")).toEqual([{ a: 1 }]);
});

test("what separates fields is known by the records", async () => {
  expect(await documents('a;b\n1;"x;y"\n')).toEqual([{ a: 1, b: "x;y" }]);
  expect(await documents("a\tb\n1\t2, 3\n")).toEqual([{ a: 1, b: "2, 3" }]);
  expect(await documents("a|b\nx|y\n")).toEqual([{ a: "x", b: "y" }]);
  expect(await documents("name\nDoe\n")).toEqual([{ name: "Doe" }]);
  expect(await documents('sep=;\r\na;"b"\r\nx;y')).toEqual([{ a: "x", b: "y" }]);
});

test.each(["\n", "\r\n", "\r", "\r\r\n"])("records may end with %j", async (end) => {
  const found = await read(["a,b", "1,2", ",", "3,4", ""].join(end));

  expect(found).toMatchObject([{ document: { a: 1, b: 2 } }, { document: { a: 3, b: 4 } }]);
});

test("a column has one type: numbers if all its fields are", async () => {
  const text =
    "price,zip,size,phone,big,code\n12.50,01234,-7,+49,1,1e5\n15.25,8000,1.5e-7,1,9007199254740993,2\n";

  expect(await documents(text)).toEqual([
    { price: 12.5, zip: "01234", size: new Double(-7), phone: "+49", big: "1", code: "1e5" },
    { price: 15.25, zip: "8000", size: 1.5e-7, phone: "1", big: "9007199254740993", code: "2" },
  ]);
});

test("the caller may say which type a column has; what does not fit is a problem", async () => {
  const types = new Map([
    ["big", "number"],
    ["at", "date"],
    ["on", "boolean"],
    ["*", "text"],
  ] as const);
  const text = "big,at,on,n\n9007199254740993,2026-01-31,TRUE,1\nmany,,,\n,31.1.2026,,\n,,maybe,\n";

  expect(await documents(text, { types })).toEqual([
    { big: 9007199254740993n, at: new Date("2026-01-31"), on: true, n: "1" },
    '"many" in column big is not a number; --type big=text keeps it as a string',
    '"31.1.2026" is not a valid date like 2026-01-31; use the type dmy or mdy if the day or month comes first',
    '"maybe" in column on is not a boolean; --type on=text keeps it as a string',
  ]);
  await expect(read("price\n1\n", { types: new Map([["prce", "text"]]) })).rejects.toThrow(
    "there is no column prce; did you mean price?",
  );
});

test("dates may have the day or the month first, if the caller says so", async () => {
  const types = new Map([
    ["a", "dmy"],
    ["b", "mdy"],
  ] as const);
  const text =
    "a,b\n31.1.2026,1/31/2026\n01/02/2026 14:30,01-02-2026 14:30\n1.13.2026,\n,31/1/2026\n1.1.026,\n";

  expect(await documents("a\n31.1.2026\n")).toEqual([{ a: "31.1.2026" }]);
  expect(await documents(text, { types })).toEqual([
    { a: new Date("2026-01-31"), b: new Date("2026-01-31") },
    { a: new Date("2026-02-01T14:30Z"), b: new Date("2026-01-02T14:30Z") },
    '"1.13.2026" is not a valid date like 31.1.2026',
    '"31/1/2026" is not a valid date like 1/31/2026',
    '"1.1.026" is not a valid date like 31.1.2026',
  ]);
});

test("dates are read as spreadsheets, people and programs write them", async () => {
  const written = {
    date: [
      "2026-01-31 14:30",
      "2026/1/31 2:30 PM",
      "2026.01.31T14:30Z",
      "31 Jan 2026 14:30",
      "31-jan-2026 14:30:00",
      "January 31, 2026, 02:30 pm",
      "Sat, 31 Jan 2026 14:30:00 GMT",
      "Jan 31st 2026 15:30+01",
    ],
    dmy: ["31.1.2026 14:30", "31/01/2026 2:30:00 PM"],
    mdy: ["1/31/2026 14:30", "01-31-2026 2:30 p.m."],
    excel: ["46053.604166666664"],
  } as const;
  for (const [type, fields] of Object.entries(written)) {
    const types = new Map([["at", type]]) as CsvWishes["types"];
    const text = `at\n${fields.map((field) => `"${field}"`).join("\n")}\n`;

    expect(await documents(text, { types })).toEqual(
      fields.map(() => ({ at: new Date("2026-01-31T14:30Z") })),
    );
  }
  const types = new Map([["at", "date"]] as const);
  const wrong = [
    "31 Foo 2026",
    "30 Feb 2026",
    "31 Jan 026",
    "Jan 2026",
    "2026/1-31",
    "2026-01-31 13 PM",
  ];
  for (const field of wrong) {
    expect(await documents(`at\n${field}\n`, { types })).toEqual([
      `"${field}" is not a valid date like 2026-01-31; use the type dmy or mdy if the day or month comes first`,
    ]);
  }
  expect(await documents("at\n60\n7e9\n", { types: new Map([["at", "excel"]]) })).toEqual([
    '"60" is not a valid date like 46053',
    '"7e9" is not a valid date like 46053',
  ]);
});

test("what columns may hold besides is told with an example and the option, and changes nothing", async () => {
  const text =
    'born,shipped,due,paid,weightAt,n,total\n3 Mar 2024,45000,31/1/2026,TRUE,45000.5,45000,1\n"Mar 4, 2024",45001,01/02/2026,false,45001.5,45001,2\n';
  const hints = async (bytes: string): Promise<string[]> => {
    let table: CsvTable | undefined;
    await collect(
      readCsvStream(inChunks(bytesOf(bytes), 7), NO_WISHES, (found) => (table = found)),
    );
    return table!.columns.flatMap((column) => column.hints);
  };

  expect((await documents(text))[0]).toEqual({
    born: "3 Mar 2024",
    shipped: 45000,
    due: "31/1/2026",
    paid: "TRUE",
    weightAt: 45000.5,
    n: 45000,
    total: 1,
  });
  expect(await hints(text)).toEqual([
    'the values of born look like dates ("3 Mar 2024" in line 2), but are stored as strings; to convert them, use --type born=date',
    "shipped has numbers such as 45000 in line 2, which spreadsheets show as 2023-03-15; to store them as dates, use --type shipped=excel",
    'the values of due look like dates with the day first ("31/1/2026" in line 2), but are stored as strings; to convert them, use --type due=dmy',
    'the values of paid look like booleans ("TRUE" in line 2), but are stored as strings; to convert them, use --type paid=boolean',
    "weightAt has numbers such as 45000.5 in line 2, which spreadsheets show as 2023-03-15; to store them as dates, use --type weightAt=excel",
  ]);
  expect(await hints("joined,due,spend\n46053,46054,46055\n")).toEqual([
    expect.stringContaining("--type joined=excel"),
    expect.stringContaining("--type due=excel"),
  ]);
  expect(await hints("day\n01/02/2026\n")).toEqual([
    'the values of day look like dates with the day or month first ("01/02/2026" in line 2), but are stored as strings; to convert them, use --type day=dmy or day=mdy',
  ]);
});

test("totals below the records are told, and left out if the caller says where they begin", async () => {
  const text = "no,name,amount\n1,tea,7\n2,cup,8\nTotal,,99\nSource: the till\n";
  const whole = text.slice(0, text.indexOf("Source"));
  let table: CsvTable | undefined;
  await collect(readCsvStream(inChunks(bytesOf(whole), 9), NO_WISHES, (found) => (table = found)));

  expect(table!.columns.flatMap(({ hints }) => hints)).toEqual([
    'line 4 was imported, but looks like a totals row: "Total"; --footer 4 skips it',
    'no is stored as text because line 4 has "Total"; without that line, it would be stored as numbers',
  ]);
  expect(await documents(text, { footerLine: 4 })).toEqual([
    { no: 1, name: "tea", amount: 7 },
    { no: 2, name: "cup", amount: 8 },
  ]);
});

test("a last line with the sum of a column is refused until the caller says where the records end", async () => {
  const text = "name;amount\ntea;0,10\ncup;1.000,20\nSumme;1.000,30\n";

  await expect(documents(text)).rejects.toThrow(
    /^line 4 contains the sum of the column amount.*\n.*--footer 4.*--footer 5/,
  );
  expect(await documents(text, { footerLine: 4 })).toHaveLength(2);
  expect(await documents(text, { footerLine: 5 })).toHaveLength(3);
  expect(await documents("firm,debt\nShell,0\nEni,0\nTotal,0\n")).toHaveLength(3);
});

test.each(["$", "kg", "[m/s]", "°C"])("a line of units such as %s is refused", async (unit) => {
  const text = `name,amount,count\n,${unit},-\ntea,7,1\ncup,8,2\n`;

  await expect(documents(text)).rejects.toThrow("line 2 seems to contain units");
  expect(await documents(text, { headerLine: 1 })).toHaveLength(3);
  expect(await documents(`name,unit\ntea,${unit}\ncup,each\n`)).toHaveLength(2);
});

test("digits and signs of other keyboards are numbers", async () => {
  expect(await documents("a,b\n１２．５０,\u22121.5\n7,8\n")).toEqual([
    { a: 12.5, b: -1.5 },
    { a: new Double(7), b: new Double(8) },
  ]);
});

test("a decimal comma is one where a column shows it", async () => {
  expect(await documents("a;b\n1,5;1.234\n-0,75;10\n")).toEqual([
    { a: 1.5, b: 1234 },
    { a: -0.75, b: 10 },
  ]);
  expect(await documents('a,b\n"1,234.50",1.234\n')).toEqual([{ a: 1234.5, b: 1.234 }]);
  expect(await documents("a;b\n1\u00A0234,5;1'000\n")).toEqual([{ a: 1234.5, b: 1000 }]);
});

test("a number that may be read in two ways is refused, unless the caller tells", async () => {
  await expect(read("a;b\nx;1.234\n")).rejects.toThrow(
    "line 2: 1.234 in column b could mean 1234 or 1.234\n  specify the decimal separator with --decimal . or --decimal ,",
  );
  expect(await documents("a;b\nx;1.234\n", { decimal: "," })).toEqual([{ a: "x", b: 1234 }]);
  expect(await documents("a;b\nx;1.234\n", { decimal: "." })).toEqual([{ a: "x", b: 1.234 }]);
  expect(await documents("a,b\nx,1.234\n")).toEqual([{ a: "x", b: 1.234 }]);
});

test("a blank behind each separator belongs to it; others are part of a text", async () => {
  expect(await documents('name, age, note\nAda, 36, "x, y"\nBob , 7, " z "\n')).toEqual([
    { name: "Ada", age: 36, note: "x, y" },
    { name: "Bob ", age: 7, note: " z " },
  ]);
  const text = "name,age,note\n Ada , 36 , \n";
  expect(await documents(text)).toEqual([{ name: " Ada ", age: 36, note: " " }]);
  expect(await documents(text, { trims: true })).toEqual([{ name: "Ada", age: 36 }]);
});

test("what stands for no value is left out, and makes no text of numbers", async () => {
  const text = 'a,b\nNA,x\n7,"NA"\n';

  expect(await documents(text)).toEqual([
    { a: "NA", b: "x" },
    { a: "7", b: "NA" },
  ]);
  expect(await documents(text, { nullText: "NA" })).toEqual([{ b: "x" }, { a: 7 }]);
});

test("rows and columns without anything in them are left out", async () => {
  expect(await documents('a,b,\n1,2,\n,,\n , ,\n"","",""\n3,4,\n5,6,,\n')).toEqual([
    { a: 1, b: 2 },
    { a: 3, b: 4 },
    { a: 5, b: 6 },
  ]);
});

test.each([
  ["a title", "Report of May,,\n,,\n"],
  ["a title without separators", "Report of May\n\n"],
  ["export details", "# Exported: 2026-01-31\n# By: nobody\n"],
  ["group names", "Goods,,Values\n,,\n"],
])("%s above the names is no record and names nothing", async (_what, above) => {
  const text = `${above}name,unit,price\ntea,g,4.95\ncup,pc,12.50\n`;

  await expect(read(text)).rejects.toThrow(
    /^line 1 does not look like the header row.*\n {2}pass --header 3 /,
  );
  expect(await documents(text, { headerLine: 3 })).toEqual([
    { name: "tea", unit: "g", price: 4.95 },
    { name: "cup", unit: "pc", price: 12.5 },
  ]);
});

test("a file may have no names", async () => {
  expect(await documents("x,1\ny,2\n", { headerLine: 0 })).toEqual([
    { column_1: "x", column_2: 1 },
    { column_1: "y", column_2: 2 },
  ]);
  await expect(read("a\n1\n", { headerLine: 7 })).rejects.toThrow("no record begins on that line");
});

test("of a long stream the beginning tells the types; memory does not grow with it", async () => {
  const rows = bytesOf(`7,${"x".repeat(9_997)}\n`.repeat(100)); // 1 MB
  async function* stream(): AsyncGenerator<Uint8Array, void, undefined> {
    yield bytesOf("n,t\n");
    for (let at = 0; at < 20; at++) yield rows;
    yield bytesOf("many,x\n1,x\n");
  }
  const problems: unknown[] = [];
  let last: SourceRecord | undefined;
  for await (const record of readCsvStream(stream(), NO_WISHES, () => undefined)) {
    if (record.problem !== undefined) problems.push([record.number, record.problem]);
    last = record;
  }

  expect(problems).toEqual([
    [2_001, expect.stringContaining('"many" in column n is not a number')],
  ]);
  expect(last).toMatchObject({ number: 2_002, document: { n: 1, t: "x" } });
});

test("an _id is a number only if all are integers, and an empty field is left out", async () => {
  expect(await documents("_id,a,b\n7,,x\n")).toEqual([{ _id: 7, b: "x" }]);
  expect(await documents("_id\n1.1\n1.10\n")).toEqual([{ _id: "1.1" }, { _id: "1.10" }]);
});

test("a column without a name is called by its place", async () => {
  expect(await documents(",a\n0,1\n")).toEqual([{ column_1: 0, a: 1 }]);
});

test("two columns of one name are refused", async () => {
  await expect(read("a,b,a\n1,2,3\n")).rejects.toThrow(TransferFailure);
  await expect(read("a,b,a\n")).rejects.toThrow('two columns are named "a"; rename one of them');
});

test("a bad record is named, and spoils no other", async () => {
  const records = await read('a,b\n"x"y,2\n3,4,5\n6\n7,8\n"9,10\n');

  expect(
    records.map(({ number, line, document, problem }) => [number, line, document ?? problem]),
  ).toEqual([
    [1, 2, expect.stringMatching(/^field 1 has text after its closing quote; .*--no-quotes$/)],
    [2, 3, "the record has 3 fields, but should have 2"],
    [3, 4, "the record has 1 field, but should have 2"],
    [4, 5, { a: 7, b: 8 }],
    [5, 6, expect.stringMatching(/^a quote is not closed; .*--no-quotes$/)],
  ]);
});

test("bytes that are no UTF-8 spoil their own record only", async () => {
  const bytes = bytesOf("a\n?\nb\n").map((byte) => (byte === 0x3f ? 0xe9 : byte));

  expect(await read(bytes)).toMatchObject([
    { problem: expect.stringMatching(/^the record is not valid UTF-8; .*--encoding/) as string },
    { document: { a: "b" } },
  ]);
});

test("nothing comes of nothing", async () => {
  for (const text of ["", "\n", "a,b", "a,b\n"]) expect(await read(text)).toEqual([]);
});

test("what is written as CSV is read as it was", async () => {
  const field = fc.string({ unit: fc.constantFrom("a", '"', ",", "\n", "\r", " ", "é", "x") });
  const table = fc.array(fc.tuple(field, field, field), { minLength: 1 });
  const property = fc.property(table, fc.integer({ min: 1, max: 7 }), async (rows, chunk) => {
    const quote = (text: string): string => `"${text.replaceAll('"', '""')}"`;
    const text = rows.map((row) => ["k", ...row].map(quote).join(",")).join("\n");
    const found = await readChunks(bytesOf(`n,a,b,c\n${text}`), chunk, NO_WISHES);
    const wanted = rows.map((row) =>
      Object.fromEntries(
        [["n", "k"], ...row.map((value, at) => ["abc"[at], value])].filter(
          ([, value]) => value !== "",
        ),
      ),
    );

    expect(found.map(({ document }) => document)).toEqual(wanted);
  });
  await fc.assert(property, { numRuns: repeats(200) });
});
