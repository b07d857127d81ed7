/**
 * What format 2 added: BSON's types, indexes, schemas, options and renames of collections, the change log, sessions of
 * the gateway, and accounts. Programs of both releases run this file: one writes, and the other checks.
 */
import assert from "node:assert/strict";
import { connect } from "@kvs/client";
import { Decimal128, ObjectId, encodeDocument, encodeUtf8 } from "@kvs/codec/internal";
import { type Database, type DatabaseExecutor, type ModifyRequest } from "@kvs/protocol";
import { toPlain } from "./content.ts";

/** What a database said when `useFeatures` was done. */
export interface Features {
  /** Of the change log, before the last two commits. */
  readonly token: string;
  /** Whether a session of the gateway has a write. */
  readonly hasSession: boolean;
  readonly description: unknown;
}

const PRODUCTS = "products of 2026";
const TEN_YEARS_SECONDS = 315_360_000;
const ENGLISH = { locale: "en", strength: 2 } as const;
const PATIENCE = { timeoutMs: 240_000, connectTimeoutMs: 240_000 };

const INDEXES = [
  [{ sku: 1 }, { unique: true }],
  [{ tags: 1, price: -1 }, {}],
  [{ note: 1 }, { sparse: true }],
  [{ n: 1 }, { partialFilter: { n: { $gte: 20 } } }],
  [{ sku: "hashed" }, {}],
  [{ title: 1 }, { collation: ENGLISH }],
  [{ addedAt: 1 }, { expireAfterSeconds: TEN_YEARS_SECONDS }],
  [{ title: "text" }, {}],
] as const;

/** One for each index. */
const QUERIES = [
  { filter: { sku: "sku-7" }, hint: { sku: 1 } },
  { filter: { tags: "tag-2", price: { $gt: 10 } }, hint: { tags: 1, price: -1 } },
  { filter: { note: { $exists: true } }, hint: { note: 1 } },
  { filter: { n: { $gte: 25 } }, hint: { n: 1 } },
  { filter: { sku: "sku-9" }, hint: { sku: "hashed" } },
  { filter: { title: "RED CHAIRS" }, hint: { title: 1 }, collation: ENGLISH },
  { filter: { addedAt: { $gt: new Date(0) }, n: 3 }, hint: { addedAt: 1 } },
  { filter: { $text: { $search: "chair" } } },
] as const;

/** Uses each feature, but for accounts. @param hasSession False for a client, which has no sessions of the gateway. */
export async function useFeatures(database: Database, hasSession = true): Promise<Features> {
  const drafts = database.collection("drafts");
  await drafts.setSchema({ required: ["sku"], properties: { n: { minimum: 0 } } });
  await drafts.insertMany(Array.from({ length: 30 }, (_, n) => productOf(n)));
  for (const [key, options] of INDEXES) await drafts.createIndex(key, options);
  await database.renameCollection("drafts", PRODUCTS);
  await database.createCollection("words", { collation: ENGLISH, validator: { n: { $gt: 0 } } });
  await database.collection("words").insert({ _id: "Word", n: 1 });
  await database.collection("dropped").createIndex({ n: 1 });
  await database.collection("dropped").insert({ n: 1 });
  await database.collection("dropped").drop();
  if (hasSession) await writeInSession(database);

  await database.setChangeRetention({ mode: "on" });
  const feed = database.collection(PRODUCTS).watch();
  const token = await feed.token();
  await feed.close();
  await database.collection(PRODUCTS).updateOne({ sku: "sku-1" }, { $set: { note: "changed" } });
  await database.collection(PRODUCTS).deleteOne({ sku: "sku-2" });
  return { token, hasSession, description: await describe(database, token) };
}

/** Reads, and writes nothing. @throws {AssertionError} unless the database says what it said. */
export async function checkFeatures(database: Database, features: Features): Promise<void> {
  assert.deepEqual(await describe(database, features.token), features.description);
}

/** @throws {AssertionError} unless indexes, schemas, options, the change log and the session act on new writes. */
export async function writeWithFeatures(database: Database, features: Features): Promise<void> {
  const [products, words] = [database.collection(PRODUCTS), database.collection("words")];
  await assert.rejects(products.insert({ sku: "sku-1" }), { code: "DUPLICATE_KEY" });
  await assert.rejects(products.insert({ sku: "new", n: -1 }), { code: "SCHEMA_VIOLATION" });
  await assert.rejects(words.insert({ _id: "other", n: 0 }), { code: "SCHEMA_VIOLATION" });
  assert.equal(await words.count({ _id: "WORD" }), 1);
  if (features.hasSession) {
    await writeInSession(database);
    assert.equal(await words.count({ n: 2 }), 1, "a repeated write is not executed");
  }
  await checkFeatures(database, features);

  await products.insert({ ...productOf(99), title: "lamps" });

  assert.equal(await products.count({ $text: { $search: "lamp" } }), 1);
  const types = (await changesFrom(database, features.token, 3)).map(({ type }) => type);
  assert.deepEqual(types, ["update", "delete", "insert"]);
}

function productOf(n: number): Record<string, unknown> {
  return {
    _id: new ObjectId(n.toString(16).padStart(24, "0")),
    n,
    sku: `sku-${n}`,
    title: `${["Red", "blue", "Green"][n % 3]} ${["chairs", "tables"][n % 2]}`,
    tags: [`tag-${n % 4}`, `tag-${n % 5}`],
    price: new Decimal128(`${n}.50`),
    addedAt: new Date(Date.now()),
    ...(n % 10 === 0 && { note: "round" }),
  };
}

/** The definitions, the documents that each index finds, and the changes, as plain JSON. */
async function describe(database: Database, token: string): Promise<unknown> {
  const products = database.collection(PRODUCTS);
  const found = [];
  for (const query of QUERIES) {
    const documents = await products.find({ ...query, sort: { _id: 1 } }).toArray();
    assert.notEqual(documents.length, 0);
    found.push(documents);
  }
  const [words] = await database.collections("words");
  const indexes = (await products.indexes()).map(({ name, key }) => ({ name, key }));
  const changes = (await changesFrom(database, token, 2)).map(({ type, id, value, previous }) => [
    type,
    id,
    value,
    previous,
  ]);
  const dropped = await database.collection("dropped").count();
  return JSON.parse(
    JSON.stringify(toPlain({ options: words?.options, indexes, found, changes, dropped })),
  );
}

async function changesFrom(
  database: Database,
  from: string,
  count: number,
): Promise<Record<string, unknown>[]> {
  const all: Record<string, unknown>[] = [];
  for await (const { changes } of database.collection(PRODUCTS).watch(undefined, { from })) {
    if (all.push(...changes.map((change) => ({ ...change }))) >= count) break;
  }
  return all;
}

/** A retryable write as the gateway makes it: the same each time. */
async function writeInSession(database: Database): Promise<void> {
  const content = encodeDocument({ change: { $inc: { n: 1 } } });
  const request: ModifyRequest = {
    type: "modify",
    collection: "words",
    operations: [{ type: "update", query: { filter: { n: { $gt: 0 } } }, content }],
    onError: "undo",
  };
  const { executor } = database as Database & { readonly executor: DatabaseExecutor };
  await executor.execute(request, {
    retryable: { session: encodeUtf8("session"), number: 7 },
  });
}

/** The secret that `makeAccounts` was given. */
export interface Accounts {
  readonly apiKey: string;
}

const ROOT = { user: "root", password: "correct horse" };
const CLERK = { user: "clerk", password: "battery staple" };

/** Makes an administrator, a user with a role and limits of its own, and an API key. */
export async function makeAccounts(url: string): Promise<Accounts> {
  await using first = await connect(url, PATIENCE);
  await first.users().create(ROOT.user, { password: ROOT.password, roles: ["admin"] });
  await using root = await connect(url, { ...PATIENCE, ...ROOT });
  const users = root.users();
  await users.setRole("people", [{ database: "default", collection: "people", access: "read" }]);
  await users.create(CLERK.user, {
    password: CLERK.password,
    roles: ["people"],
    limits: { connections: 5 },
  });
  return { apiKey: await users.createApiKey("reports", { roles: ["read"] }) };
}

/** @throws {AssertionError} unless each account logs in with the rights that it had, and nobody else does. */
export async function checkAccounts(url: string, { apiKey }: Accounts): Promise<void> {
  await using root = await connect(url, { ...PATIENCE, ...ROOT });
  await using clerk = await connect(url, { ...PATIENCE, ...CLERK });
  await using reports = await connect(url, { ...PATIENCE, apiKey });

  const limits = (await root.users().list()).map((user) => [user.name, user.limits]);
  assert.deepEqual(limits, [
    ["clerk", { connections: 5 }],
    ["root", {}],
  ]);
  assert.notEqual(await clerk.collection("people").count(), 0);
  await assert.rejects(clerk.collection("values").count(), { code: "FORBIDDEN" });
  assert.notEqual(await reports.collection("values").count(), 0);
  await assert.rejects(reports.kv.put("key", 1), { code: "FORBIDDEN" });
  await assert.rejects(connect(url, PATIENCE), { code: "UNAUTHENTICATED" });
}
