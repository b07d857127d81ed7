import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { servedKvsctl } from "./served-kvsctl.ts";

const { folder, run, lines, values, write } = servedKvsctl();
const WITHOUT_ID = '{"projection":{"_id":0}}';

test("columns with dots become nested members, which filters find", async () => {
  const text = "name,address.city,No.,address.zip,__proto__.x\nAda,London,1,N1,y\nGrace,,2,,\n";

  const said = await lines("import", "nested", write("nested.csv", text));

  expect(await lines("find", "nested", WITHOUT_ID)).toEqual([
    '{"name":"Ada","address":{"city":"London","zip":"N1"},"No.":1,"__proto__":{"x":"y"}}',
    '{"name":"Grace","No.":2}',
  ]);
  expect(await values("find", "nested", '{"filter":{"address.city":"London"}}')).toHaveLength(1);
  expect(said.at(-1)).toContain("No. has a dot in its name");
});

test("a renamed column is nested by its new name", async () => {
  const file = write("iris.csv", "Sepal.Length,town\n5.1,Gaspé\n");
  const renames = ["--rename", "Sepal.Length=length", "--rename", "town=site.town"];

  await lines("import", "iris", file, ...renames);

  expect(await values("find", "iris", WITHOUT_ID)).toEqual([
    { length: 5.1, site: { town: "Gaspé" } },
  ]);
});

test("a record with values for a member and for members of it is a bad one", async () => {
  const ending = await run("import", "both", write("both.csv", "a,a.b\nx,\n,y\nx,y\n"));

  expect(ending.stderr).toContain(
    "record 3, line 4: the record has values both for a and for fields nested in it",
  );
  expect(await values("find", "both", WITHOUT_ID)).toEqual([{ a: "x" }, { a: { b: "y" } }]);
});

test.each(["ada@example.com", "https://example.com/a", "2026-01-31"])(
  "a list without a header that begins with %s is noticed",
  async (first) => {
    const said = await lines(
      "import",
      "lists",
      write("list.csv", `${first}\nother\n`),
      "--replace",
    );

    expect(said).toContain(
      "  the first line was used as the header; if it is a record, pass --header 0",
    );
  },
);

test("an export to CSV has a column for each path, and can be imported", async () => {
  const documents = [
    '{"_id":"a","name":"Lovelace, \\"Ada\\"","born":1815,"address":{"city":"London"},"tags":["x",1]}',
    '{"_id":{"$oid":"60a000000000000000000001"},"born":-1.5,"at":{"$date":"2026-01-31"},"name":null}',
  ];
  await lines("import", "people", write("people.jsonl", documents.join("\n")));

  const { stderr } = await run("export", "people", "people.csv");
  await lines("import", "copies", "people.csv");

  expect(stderr.split("\n").slice(1)).toEqual([
    '  "_id" has values of several types',
    '  "name" has null or empty strings, which are omitted',
    "",
  ]);
  expect(readFileSync(join(folder, "people.csv"), "utf8").split("\r\n")).toEqual([
    "_id,name,born,address.city,tags,at",
    'a,"Lovelace, ""Ada""",1815,London,"[""x"",1]",',
    "60a000000000000000000001,,-1.5,,,2026-01-31T00:00:00.000Z",
    "",
  ]);
  expect(await values("find", "copies", '{"filter":{"_id":"a"}}')).toMatchObject([
    { name: 'Lovelace, "Ada"', born: 1815, address: { city: "London" } },
  ]);
});

test("texts stay texts in a spreadsheet, unless the caller wants them verbatim", async () => {
  await lines("import", "sums", write("sums.jsonl", '{"_id":"a","@x":"=1+1","y":"b;=2"}'));

  const guarded = await run("export", "sums", "--format", "csv");
  const verbatim = await run("export", "sums", "--format", "csv", "--verbatim");

  expect(guarded.stdout).toBe(`_id,'@x,y\r\na,'=1+1,"b;=2"\r\n`);
  expect(guarded.stderr).toContain("--verbatim");
  expect(verbatim).toMatchObject({ stdout: `_id,@x,y\r\na,=1+1,"b;=2"\r\n`, stderr: "" });
});

test("every beginning of a formula is escaped, in names too, and numbers are not", async () => {
  const formulas = [
    "=1",
    "+1",
    "-1",
    "@A1",
    "\t=1",
    "\r=1",
    "\n=1",
    " =1",
    "＝1",
    "＋1",
    "－1",
    "＠1",
    "'=1",
  ];
  const texts = [...formulas, "'tis", "a=1"];
  const documents = texts.map((text, at) => ({
    _id: `-${at + 10}`,
    "=t": text,
    "-n": -at - 1.5,
    s: "-5",
  }));
  await lines("import", "sheet", write("sheet.json", JSON.stringify(documents)));

  await run("export", "sheet", "sheet.csv");
  await lines("import", "again", "sheet.csv");

  const rows = texts.map((text, at) => {
    const field = formulas.includes(text) ? `'${text}` : text;
    return `'-${at + 10},${/[\t\r\n]/.test(text) ? `"${field}"` : field},${-at - 1.5},'-5\r\n`;
  });
  expect(readFileSync(join(folder, "sheet.csv"), "utf8")).toBe(`_id,'=t,'-n,s\r\n${rows.join("")}`);
  expect(await values("find", "again")).toEqual(documents);
});

test.each([
  ["another program's file", "name,phone\nAda,'+49 30\n"],
  ["a file with _id and other line ends", "_id,phone\nada,'+49 30\n"],
  ["an export with a string that lacks its escape", "_id,phone\r\nada,'+49 30\r\nbo,@bo\r\n"],
])("an apostrophe before a formula in %s needs --unescape or --no-unescape", async (what, text) => {
  const file = write("ambiguous.csv", text);
  const firstPhone = async (option: string): Promise<unknown> => {
    await lines("import", `${what} ${option}`, file, option);
    return ((await values("find", `${what} ${option}`))[0] as { phone: string }).phone;
  };

  const refused = await run("import", what, file);

  expect(refused.exitCode).toBe(1);
  expect(refused.stderr).toMatch(/line 2: "'\+49 30".*--unescape.*--no-unescape/);
  expect(await lines("collection", "list")).not.toContain(what);
  expect(await firstPhone("--unescape")).toBe("+49 30");
  expect(await firstPhone("--no-unescape")).toBe("'+49 30");
});

test("a text formula in another program's file is stored as it is, with a hint", async () => {
  const said = await lines("import", "foreign", write("foreign.csv", 'code\n"=""007"""\n'));

  expect(said.join("\n")).toContain("--unescape stores only the text inside it");
  expect(await values("find", "foreign", WITHOUT_ID)).toEqual([{ code: '="007"' }]);
});

// Windows has no file modes.
test.skipIf(process.platform === "win32")("only its owner can read a new export", async () => {
  await lines("import", "private", write("private.jsonl", '{"_id":"a"}'));

  await lines("export", "private", "private.json");

  expect(statSync(join(folder, "private.json")).mode & 0o777).toBe(0o600);
});

test("the name of a member that an export leaves out does not act on the terminal", async () => {
  const document = JSON.stringify({ "\u001B[2J.a": 1, "\u001B[2J": { a: 2 } });
  await lines("import", "twice", write("twice.jsonl", document));

  const { stderr } = await run("export", "twice", "twice.csv");

  expect(stderr).toContain(String.raw`two values for "\u001b[2J.a"`);
});

test("a document of control characters, whose JSON is six times as long, comes back from its export", async () => {
  const line = JSON.stringify({ _id: "raw", body: "\u0007\u001B".repeat(3 << 20) });
  await lines("import", "mails", write("mails.jsonl", line));

  await lines("export", "mails", "again.jsonl");

  expect(readFileSync(join(folder, "again.jsonl"), "utf8") === `${line}\n`).toBe(true);
});

test("lists come back from an export", async () => {
  const documents = [
    { _id: "a", tags: ["x", 'y "z"'], site: { at: [11.5, 48], more: {} } },
    { _id: "b", tags: [], site: { at: [{ $date: "2026-01-31T00:00:00.000Z" }], more: {} } },
  ];
  await lines("import", "tagged", write("tagged.json", JSON.stringify(documents)));
  await lines("export", "tagged", "tagged.csv");

  await lines("import", "retagged", "tagged.csv");

  expect(await values("find", "retagged")).toEqual(documents);
});

test("an export for spreadsheets has the mark, keeps codes, and comes back", async () => {
  const kept = ["00123", "12E5", "1/2", "SEPT2", "1,5", "+49 30 1234", "TRUE", "'tis"];
  const formulas = ["=1+1", '="1"', '-1"&A1&"', "-1;=2", "-1,+A1"];
  const texts = [...kept, ...formulas, "Zoë"];
  const documents = texts.map((text, at) => ({ _id: "abcdefghijklmn"[at], "01": text, n: -1.5 }));
  await lines("import", "codes", write("codes.json", JSON.stringify(documents)));

  const plain = await run("export", "codes", "--bom");
  await run("export", "codes", "codes.csv", "--spreadsheet");
  await lines("import", "recoded", "codes.csv");

  expect(plain.stdout).toMatch(/^\uFEFF_id,01,n\r\na,00123,-1.5\r\n/);
  expect(plain.stderr).toContain("--spreadsheet preserves them");
  const rows = readFileSync(join(folder, "codes.csv"), "utf8").split("\r\n");
  expect(rows[0]).toBe('\uFEFF_id,"=""01""",n');
  expect(rows.slice(1, -1).map((row) => row.slice(2, -",-1.5".length))).toEqual([
    ...kept.map((text) => `"=""${text}"""`),
    "'=1+1",
    `"'=""1"""`,
    `"'-1""&A1&"""`,
    `"'-1;=2"`,
    `"'-1,+A1"`,
    "Zoë",
  ]);
  expect(await values("find", "recoded")).toEqual(documents);
  expect((await run("export", "codes", "codes.json", "--bom")).stderr).toContain(
    "apply only to CSV",
  );
});

test("a spreadsheet gets integers of more than 15 digits as texts", async () => {
  const line =
    '{"_id":9007199254740993,"a":1234567890123456,"b":123456789012345,"c":0.30000000000000004}';
  await lines("import", "longs", write("longs.jsonl", line));

  expect((await run("export", "longs", "--spreadsheet")).stdout.split("\n")[1]).toBe(
    '"=""9007199254740993""","=""1234567890123456""",123456789012345,0.30000000000000004\r',
  );
});

test("an edited export replaces its documents, and changes only the edited values", async () => {
  const documents = [
    '{"_id":7,"price":20.0,"zip":"12345","seen":1772359200000.0,"note":null}',
    '{"_id":{"$oid":"65a000000000000000000001"},"price":{"$numberDecimal":"19.90"},"zip":"80331"}',
  ];
  await lines("import", "products", write("products.jsonl", documents.join("\n")));
  const { stdout } = await run("export", "products", "--format", "csv");
  const edited = write("products.csv", stdout.replace("20.0", "21").replace("19.90", "18.50"));

  const said = await lines("import", "products", edited, "--replace");

  expect(said[0]).toMatch(/^imported 0 documents, 2 replaced/);
  expect(await lines("export", "products")).toEqual(
    documents.map((line) => line.replace("20.0", "21.0").replace("19.90", "18.50")),
  );
});

test("a file that has lost a row is refused, with a command that clears the way", async () => {
  await lines("insert", "payments", '{"_id":"own","who":"Di"}');
  await lines("import", "payments", write("payments.csv", "who\nAnn\nTest\nBo\n"));
  write("payments.csv", "who\nAnn\nBo\n");

  const refused = await run("import", "payments", "payments.csv", "--replace");
  const [, filter] = /kvsctl delete payments --filter '(.*)'/.exec(refused.stderr)!;
  await lines("delete", "payments", "--filter", filter!, "--yes");
  await lines("import", "payments", "payments.csv");

  expect(refused.exitCode).toBe(1);
  expect(await values("find", "payments", WITHOUT_ID)).toEqual(
    ["Di", "Ann", "Bo"].map((who) => ({ who })),
  );
});

test("a copy of an imported file is refused", async () => {
  await lines("import", "small", write("small.csv", "n\n1\n2\n"));

  const refused = await run("import", "small", write("small (1).csv", "n\n1\n2\n"));

  expect(refused.stderr).toContain("pass --name small.csv to import only what is missing");
  expect(await lines("count", "small")).toEqual(["2"]);
});

test("the options for ids, missing values, time zones and quotes reach the reader", async () => {
  const file = write("visits.csv", 'id,at,title\n1,2026-07-01 12:00,"Weird" Tales\n2,NA,-\n');
  const types = ["--rename", "id=_id", "--type", "id=number", "--type", "at=date"];
  const others = ["--null", "NA", "--null", "-", "--time-zone", "Europe/Berlin", "--no-quotes"];

  await lines("import", "visits", file, ...types, ...others);

  expect(await values("find", "visits")).toEqual([
    { _id: 1, at: { $date: "2026-07-01T10:00:00.000Z" }, title: '"Weird" Tales' },
    { _id: 2 },
  ]);
});
