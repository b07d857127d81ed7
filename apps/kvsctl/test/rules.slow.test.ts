import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "@kvs/client";
import { open } from "@kvs/query";
import { expect, test } from "vitest";
import { blocksOf, commandsOf, patternOf, readPage } from "./page-shells.ts";
import { servedKvsctl } from "./served-kvsctl.ts";

const { run, lines, values, write, url, folder } = servedKvsctl();
const OWN = '{"read":{"owner":"$$user.sub"}}';

test("the commands of docs/rules.md print what the page shows", async () => {
  await using db = await connect(url(), { timeoutMs: 240_000, connectTimeoutMs: 240_000 });
  await db.collection("notes").insert({ _id: "diary", owner: "bob" });
  const commands = blocksOf(await readPage("docs/rules.md"))
    .flatMap(({ text }) => commandsOf(text))
    .filter(({ command }) => command.startsWith("kvsctl rules"));

  for (const { command, shown } of commands) {
    const printed = await lines(...command.replaceAll("'", "").split(" ").slice(1));
    expect(`${printed.join("\n")}\n`).toMatch(patternOf(shown));
  }

  expect(commands).toHaveLength(4);
  expect((await run("rules", "show", "notes")).stderr).toContain("notes has no rules");
}, 300_000);

test.for(["utf8", "utf16le"] as const)(
  "a file in %s with a byte order mark keeps its values",
  async (encoding) => {
    const text =
      '{"read":{"größe":{"$oid":"65a000000000000000000001"}},"write":{"owner":{"$exists":true}},"fixed":["owner"]}';
    writeFileSync(join(folder, "rules.json"), `\uFEFF${text}\r\n`, encoding);

    const printed = await lines("rules", "set", encoding, "rules.json");

    expect(printed[0]).toContain("the new collection");
    expect(printed.at(-1)).toMatch(/^warning: .*"owner"/);
    expect(await lines("rules", "show", encoding)).toEqual([text]);
  },
);

test("show prints the types of numbers and the order of members that set was given", async () => {
  const text = '{"read":{"n":{"$in":[1,2.0,{"$numberLong":"3"}]},"o":{"b":1,"1":2}}}';

  await lines("rules", "set", "numbers", text);

  expect(await lines("rules", "show", "numbers")).toEqual([text]);
});

test("explain prints a verdict for each operation if the rules tell them apart", async () => {
  await lines("import", "chat", write("chat.jsonl", '{"_id":"a"}'));
  await lines("rules", "set", "chat", '{"read":{},"insert":{},"delete":false}');

  expect(await lines("rules", "explain", "chat", "a", "--as", "{}")).toEqual([
    "read: allowed",
    "insert: allowed",
    'update: refused, because there is no "write" rule',
    'delete: refused, because the "delete" rule is false',
  ]);
});

test("a mistake changes nothing, and its cause is named", async () => {
  await lines("rules", "set", "posts", OWN);
  const banned = '"let":{"banned":{"from":"b","match":{},"field":"n"}}';

  for (const [words, message] of [
    ['set posts {"read":{"owner":"4711user.sub"}}', "a shell has replaced $$"],
    ["set posts {read:{owner:4711user.sub}}", "a shell has replaced $$"],
    [`set posts {${banned},"read":{"n":{"$nin":["4711banned"]}}}`, "instead of $$banned"],
    ['set posts {"read":{"owner":"$user.sub"}}', "a variable must begin with $$"],
    ['set posts {"read":{"end":{"$ne":"4711NOW"}}}', "instead of $$NOW"],
    ['set posts {"raed":{}}', "raed"],
    [`set posts ${write("empty.json", "")}`, "but got nothing"],
    ["delete psots", "did you mean posts?"],
    ["explain psots a --as {}", "did you mean posts?"],
    ["explain posts a --as ada", "--as must be claims such as"],
    ["explain posts a --as {}", "the document does not exist\n  $$user.sub is missing"],
  ] as const) {
    const { exitCode, stdout, stderr } = await run("rules", ...words.split(" "));
    expect([exitCode, stdout + stderr]).toEqual([1, expect.stringContaining(message)]);
  }

  expect(await lines("rules", "show", "posts")).toEqual([OWN]);
});

test("an import keeps the rules of its collection, and an export says that it lacks them", async () => {
  await lines("rules", "set", "mail", OWN);
  await lines("import", "mail", write("mail.jsonl", '{"owner":"ada"}'));

  const { exitCode, stderr } = await run("export", "mail", "out.jsonl");

  expect([exitCode, stderr]).toEqual([0, expect.stringContaining("kvsctl rules show")]);
});

test("the rules of a folder are set, and explained for an id that is a number", async () => {
  {
    await using db = await open(join(folder, "own"), { segmentBytes: 1 << 20 });
    await db.collection<object, number>("tasks").insert({ _id: 7, owner: "ada" });
  }
  const [flags, claims] = [["--data-dir", "own", "--json"], write("ada.json", '{"sub":"ada"}')];

  await lines("rules", "set", "tasks", OWN, ...flags);

  expect(await values("rules", "explain", "tasks", "7", "--as", claims, ...flags)).toMatchObject([
    { read: { isAllowed: true }, write: { isAllowed: false } },
  ]);
});
