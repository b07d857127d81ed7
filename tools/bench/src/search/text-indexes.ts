import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { runOnce } from "../load.ts";
import { type Sample } from "../sample.ts";
import { CACHE_BYTES } from "../stores/embedded-store.ts";
import { type Subject } from "../subjects.ts";
import { type RunContext } from "../suite.ts";
import { batchesOf } from "./batches.ts";
import { type KvsForm, openKvs, runUntilAtRest } from "./kvs-subject.ts";
import { type Texts } from "./texts.ts";

/** A database that has stored and indexed the texts, in durable batches, one after the other. */
export interface TextIndex extends Subject {
  /** Texts a second. */
  readonly built: Sample;
  readonly pid: number | undefined;
  readonly note: string | undefined;
  /** The ten best texts by BM25, among those with all of the words or with any. */
  search(words: readonly string[], match: "all" | "any"): Promise<readonly unknown[]>;
}

const BATCH = 1000;

export async function kvsTexts(
  form: KvsForm,
  texts: Texts,
  context: RunContext,
): Promise<TextIndex> {
  const kvs = await openKvs(form, context);
  const collection = kvs.database.collection<{ _id: number; body: string }>("texts");
  await collection.createIndex({ body: "search" }, { language: "english" });
  const built = await runUntilAtRest(kvs, context, texts.count, async () => {
    for (const ids of batchesOf(texts.count, BATCH)) {
      await collection.insertMany(ids.map((_id) => ({ _id, body: texts.textOf(_id) })));
    }
  });
  return {
    ...kvs,
    built,
    search: (words, matchCriteria) => {
      const text = { query: words.join(" "), path: "body", matchCriteria };
      return collection.aggregate([{ $search: { text } }, { $limit: 10 }]).toArray();
    },
  };
}

/** After the build, and outside its time, SQLite merges the index into one tree, with which its queries are fastest. */
export async function sqliteTexts(texts: Texts, context: RunContext): Promise<TextIndex> {
  const folder = mkdtempSync(join(context.folder, "fts5-"));
  const database = new DatabaseSync(join(folder, "sqlite.db"));
  database.exec(`
    pragma journal_mode = wal;
    pragma synchronous = full;
    pragma cache_size = -${CACHE_BYTES / 1024};
    create virtual table texts using fts5(body, tokenize = 'porter unicode61');
  `);
  const insert = database.prepare("insert into texts(rowid, body) values (?, ?)");
  const built = await runOnce(
    () => texts.count,
    async () => {
      for (const ids of batchesOf(texts.count, BATCH)) {
        database.exec("begin");
        for (const id of ids) insert.run(id, texts.textOf(id));
        database.exec("commit");
      }
    },
  );
  database.exec("insert into texts(texts) values ('optimize')");
  const best = database.prepare(
    "select rowid, body from texts where texts match ? order by rank limit 10",
  );
  return {
    built,
    pid: undefined,
    note: undefined,
    search: async (words, match) =>
      best.all(words.map((word) => `"${word}"`).join(match === "all" ? " AND " : " OR ")),
    close: async () => {
      database.close();
      rmSync(folder, { recursive: true });
    },
  };
}
