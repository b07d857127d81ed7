/** The built package starts from cached bytecode, and loads rarely used libraries on demand. */
import { chmod, mkdir, readFile, readdir, rename, rm, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from "vitest";
import { UserProject } from "../src/user-project.ts";

const DIST = "node_modules/kvsdb/dist";
const SHORT_PROGRAM = `
  const main = "kvsdb";
  const layer = "kvsdb/env";
  const { KvsError, ObjectId, open } = await import(main);
  const db = await open(":memory:");
  const people = db.collection("people");
  await people.insert({ _id: new ObjectId("0".repeat(24)), name: "Ada" });
  const [ada] = await people.find({}).toArray();
  const error = await people.insert(ada).catch((thrown) => thrown);
  const errorClasses = [KvsError, require(main).KvsError, (await import(layer)).KvsError];
  console.log(ada._id.constructor === ObjectId, errorClasses.every((each) => each === error.constructor));`;

let project: UserProject;
let bytecode: string;

beforeAll(async () => {
  project = await UserProject.create();
  bytecode = project.path(`${DIST}/bytecode`);
  await writeFile(project.path("package.json"), "{}");
});
beforeEach(() => rm(bytecode, { recursive: true, force: true }));
afterAll(() => project.remove());

function run(program: string, variables: object = {}): Promise<string> {
  const code = `(async () => { ${program}\n await db.close(); })()`;
  return project.node(".", ["-e", code], variables);
}

/** The inode of each file of bytecode. It changes when the file is written again. */
async function savedFiles(): Promise<Map<string, number>> {
  const files = new Map<string, number>();
  for (const name of await readdir(bytecode).catch(() => []))
    files.set(name, (await stat(join(bytecode, name))).ino);
  return files;
}

async function savedLibraries(): Promise<string[]> {
  return [...(await savedFiles()).keys()].flatMap((name) => /^lazy-(\w+)/.exec(name)?.[1] ?? []);
}

test("a second start reuses the bytecode of the first, and all entry points have the same classes", async () => {
  const first = await run(SHORT_PROGRAM);
  const saved = await savedFiles();

  const second = await run(SHORT_PROGRAM);

  expect([first, second]).toEqual(["true true\n", "true true\n"]);
  expect(saved.size).toBeGreaterThan(0);
  expect(await savedFiles()).toEqual(saved);
  expect(await savedLibraries()).toEqual([]);
});

test("a regular expression and a stemmer load their libraries on demand", async () => {
  const printed = await run(`${SHORT_PROGRAM}
    await people.insert({ name: "Katzen" });
    await people.createIndex({ name: "text" }, { default_language: "german" });
    for (const filter of [{ name: /^(?:a|d)+$/i }, { $text: { $search: "Katze" } }])
      console.log((await people.find({ filter }).toArray())[0].name);`);

  expect(printed).toBe("true true\nAda\nKatzen\n");
  expect(await savedLibraries()).toEqual(["re2js", "stemmers"]);
});

test("a patch that keeps the length of a chunk is not hidden by older bytecode", async () => {
  const program = `${SHORT_PROGRAM} console.log(error.code);`;
  await run(program);
  const patch = async (from: string, to: string): Promise<void> => {
    for (const name of await readdir(project.path(DIST))) {
      const file = `${DIST}/${name}`;
      if (name.endsWith(".js") && (await readFile(project.path(file))).includes(from))
        await project.edit(file, from, to);
    }
  };
  onTestFinished(() => patch('"DUPLICATE_XY"', '"DUPLICATE_ID"'));

  await patch('"DUPLICATE_ID"', '"DUPLICATE_XY"');

  expect(await run(program)).toBe("true true\nDUPLICATE_XY\n");
});

test("bytecode that other users can write is replaced", async () => {
  await run(SHORT_PROGRAM);
  const before = await savedFiles();
  const [name] = before.keys();
  await chmod(join(bytecode, name!), 0o664);

  await run(SHORT_PROGRAM);

  const rewritten = [...(await savedFiles())].filter(([each, inode]) => before.get(each) !== inode);
  expect(rewritten.map(([each]) => each)).toEqual([name]);
});

test("no bytecode is written to a folder that other users can write", async () => {
  await mkdir(bytecode);
  await chmod(bytecode, 0o777);

  expect(await run(SHORT_PROGRAM)).toBe("true true\n");
  expect(await savedFiles()).toEqual(new Map());
});

test("with NODE_DISABLE_COMPILE_CACHE, the chunks are imported and no bytecode is written", async () => {
  expect(await run(SHORT_PROGRAM, { NODE_DISABLE_COMPILE_CACHE: "1" })).toBe("true true\n");
  expect(await savedFiles()).toEqual(new Map());
});

test("a deployment that has only the imported files works without the loader", async () => {
  const loader = project.path(`${DIST}/chunk-loader.cjs`);
  await rename(loader, `${loader}.away`);
  onTestFinished(() => rename(`${loader}.away`, loader));

  expect(await run(SHORT_PROGRAM)).toBe("true true\n");
});
