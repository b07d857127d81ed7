import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import {
  type DocumentStore,
  type Places,
  openSqliteDocuments,
} from "../src/documents/document-stores.ts";
import { readPlaces } from "../src/documents/places.ts";
import * as workloads from "../src/documents/workloads.ts";
import { createContext } from "../src/suite.ts";

const folder = mkdtempSync(join(tmpdir(), "kvs-bench-documents-"));
const context = createContext({ isQuick: true, isWarmUp: true, folder });
const places = readPlaces(true);
const sqlite = (await openSqliteDocuments(context)) as DocumentStore;

afterAll(() => sqlite.close().then(() => rmSync(folder, { recursive: true })));

const BY_NAME = { ...workloads };

/** Each workload, with a wrong answer that it must notice. */
const WRONG: readonly (readonly [keyof typeof workloads, Partial<Places>])[] = [
  ["gets", { get: async () => places[0] }],
  ["equalities", { equalTo: async () => [] }],
  ["inserts", { insert: async () => undefined }],
  ["updates", { visit: async () => 0 }],
  ["scans", { equalTo: async () => [] }],
  ["readsOfAll", { all: async () => places.slice(1) }],
  ["imports", { insertMany: async () => undefined }],
  ["rangeSorts", { northOf: async () => places.slice(0, 100) }],
  ["counts", { count: async () => places.length }],
  ["groups", { countries: async () => [] }],
  ["indexBuilds", { equalTo: async () => [] }],
];

test.each(WRONG)("%s runs on SQLite, and notices a wrong answer", async (name, wrong) => {
  let collection: Places | undefined;
  const create = (): Places => (collection = Object.assign(sqlite.create(), collection && wrong));
  const sample = await BY_NAME[name]({ ...sqlite, create }, places);

  expect((await sample(context)).value).toBeGreaterThan(0);
  Object.assign(collection!, wrong);
  await expect(sample(context)).rejects.toMatchObject({ name: "AssertionFailure" });
});
