/** These tests call no embedding service. Their `standIn` knows only the few words below, so they prove nothing about a real model. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { promisify } from "node:util";
import { open } from "kvsdb";
import { Library, type Way } from "./library.ts";

const TOPICS = [/backup|restore|disaster/gi, /password|login|intruder/gi, /index|slow/gi];

function standIn(text: string): number[] {
  return TOPICS.map((topic) => (text.match(topic)?.length ?? 0) + 0.1);
}

const FILES = {
  "operating.md":
    "# Operating\n\n## Backups\n\nRestore a backup every night.\n\n## Logins\n\nChange the password.\n",
  "queries.md": "# Queries\n\nAn index helps, also at night.\n\n```sh\n# no heading\n```\n",
};

async function newFolder(t: TestContext): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "search-texts-"));
  t.after(() => rm(folder, { recursive: true }));
  return folder;
}

async function newLibrary(t: TestContext) {
  const [folder, db] = [await newFolder(t), await open(":memory:")];
  t.after(() => db.close());
  for (const [file, text] of Object.entries(FILES)) await writeFile(join(folder, file), text);
  const embedded: string[] = [];
  const library = new Library(db, (texts) => {
    embedded.push(...texts);
    return Promise.resolve(texts.map(standIn));
  });
  await library.load(folder);
  const titles = async (question: string, way: Way, limit?: number): Promise<string[]> =>
    (await library.search(question, way, limit)).map(({ document }) => document.title);
  return { folder, library, embedded, titles };
}

test("words find their other forms, meaning finds other words, and both rank what they agree on first", async (t) => {
  const { titles } = await newLibrary(t);

  assert.deepEqual(await titles("restoring", "words"), ["Operating > Backups"]);
  assert.deepEqual(await titles("heading", "words"), ["Queries"]);
  assert.deepEqual(await titles("intruder", "words"), []);
  assert.deepEqual(await titles("intruder", "meaning", 1), ["Operating > Logins"]);
  assert.deepEqual(await titles("slow at night", "both", 2), ["Queries", "Operating > Backups"]);
});

test("a second load embeds only what has changed, and forgets what is gone", async (t) => {
  const { folder, library, embedded, titles } = await newLibrary(t);
  await writeFile(join(folder, "operating.md"), FILES["operating.md"].replace("night", "morning"));
  await rm(join(folder, "queries.md"));
  embedded.length = 0;

  await library.load(folder);

  assert.deepEqual(embedded, ["Operating > Backups\n\nRestore a backup every morning."]);
  assert.deepEqual(await titles("night", "words"), []);
  assert.deepEqual(await titles("disaster", "meaning"), [
    "Operating > Backups",
    "Operating > Logins",
  ]);
});

test("the program searches this example's own README", async (t) => {
  const words = [join(import.meta.dirname, "main.ts"), "--folder", import.meta.dirname, "plugging"];

  const { stdout } = await promisify(execFile)(process.execPath, words, {
    cwd: await newFolder(t),
  });

  assert.match(stdout, /^README\.md: .* > Search by meaning \(/);
});
