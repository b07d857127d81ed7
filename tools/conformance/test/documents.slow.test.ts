import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { format } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import { open } from "@kvs/query";
import { readApiExamples, readExamples, withSources } from "../src/api-page.ts";
import { ServerProcess } from "../src/server-process.ts";

const here = import.meta.dirname;

let data = "";
let folder = "";
let server: ServerProcess;

beforeAll(async () => {
  data = await mkdtemp(join(tmpdir(), "kvs-documents-"));
  folder = await mkdtemp(join(here, ".scratch-"));
  server = await ServerProcess.start(data);
});

afterAll(async () => {
  await server.stop();
  await rm(data, { recursive: true });
  await rm(folder, { recursive: true });
});

/** Where programs keep what they keep in "./data". */
function embedded(): string {
  return join(data, "embedded");
}

/** Runs a program against this server, and in a folder of its own. */
async function runProgram(name: string, program: string): Promise<void> {
  const file = join(folder, `${name}.ts`);
  const source = withSources(program)
    .replaceAll("kvs://127.0.0.1:5000", `kvs://127.0.0.1:${server.port}`)
    .replaceAll('"./data"', JSON.stringify(embedded()));
  await writeFile(file, source);
  await import(pathToFileURL(file).href);
}

/** Runs the examples of a document, one after the other, as one program. */
async function run(path: string): Promise<void> {
  const examples = await readExamples(path);
  expect(examples.length).toBeGreaterThan(0);
  await runProgram(path.replaceAll("/", "-"), examples.join("\n"));
}

/** Runs a program, and returns what it prints: a line for each call of `console.log`. */
async function readOutput(name: string, program: string): Promise<string[]> {
  const lines: string[] = [];
  const { log } = console;
  console.log = (...values: unknown[]) => {
    lines.push(format(...values).replaceAll(/\s+/g, " "));
  };
  try {
    await runProgram(name, program);
  } finally {
    console.log = log;
  }
  return lines;
}

/** What changes from run to run is `…` in what a document says. */
function matching(line: string): unknown {
  const literal = line.replaceAll(/[$()*+.?[\\\]^{|}]/g, "\\$&");
  return expect.stringMatching(new RegExp(`^${literal.replaceAll("…", ".*")}$`));
}

test("the programs of the README do what they say", async () => {
  const [first] = await readExamples("README.md", "js");
  const [second] = await readExamples("README.md");

  expect(await readOutput("try", first!)).toEqual([
    matching("[ { _id: '…', name: 'Ada', born: 1815 } ]"),
  ]);
  expect(await readOutput("apart", second!)).toEqual([/→ (.*)/.exec(second!)![1]]);
  await using db = await open(embedded());
  expect(
    await db
      .collection("people")
      .find({ sort: { born: 1 } })
      .toArray(),
  ).toMatchObject([
    { name: "Ada", born: 1815 },
    { name: "Grace", born: 1906 },
  ]);
});

test("the examples of docs/transactions.md run", () => run("docs/transactions.md"));

test("the examples of docs/transactions-across.md run", () => run("docs/transactions-across.md"));

test("the examples of docs/geo.md run", () => run("docs/geo.md"));

test("the TypeScript example of docs/from-mongodb.md runs", () => run("docs/from-mongodb.md"));

test("the examples of docs/vectors.md run", () => run("docs/vectors.md"));

test.each([
  ["atlas-search", 4],
  ["capped", 4],
  ["documents", 11],
  ["files", 3],
  ["history", 4],
  ["key-value", 7],
  ["leases", 3],
  ["live-queries", 5],
  ["migrations", 5],
  ["paging", 3],
  ["queues", 3],
  ["relations", 2],
  ["rules", 3],
  ["schemas", 3],
  ["search", 3],
  ["time-series", 3],
  ["typescript", 4],
])("the examples of docs/%s.md print what they say", async (page, leastCount) => {
  const program = (await readExamples(`docs/${page}.md`)).join("\n");
  const printed = Array.from(program.matchAll(/\/\/ → (.*)$/gm), ([, line]) => line);
  expect(await readOutput(page, program)).toEqual(printed);
  expect(printed.length).toBeGreaterThanOrEqual(leastCount);
});

test("the examples of docs/api.md print what they say, in this process and on a server", async () => {
  for (const [position, { source, printed, isCommon }] of (await readApiExamples()).entries()) {
    const name = `api-${position}`;
    expect(await readOutput(name, source), source).toEqual(printed.map(matching));
    if (!isCommon) continue;
    const remote = source
      .replace("import { open }", "import { connect, open }")
      .replace('open(":memory:")', `connect("${server.url(name)}")`);
    expect(await readOutput(`${name}-remote`, remote), remote).toEqual(printed.map(matching));
  }
});
