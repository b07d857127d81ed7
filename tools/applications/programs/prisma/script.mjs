/** Prisma's command line makes and changes collections with validators and indexes from a contract, and authors write through its client. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { acc } from "@prisma/orm-mongo/query-builder";
import mongo from "@prisma/orm-mongo/runtime";
import { MongoClient } from "mongodb";
import { USERS, database, everyUser, finish, outcomes, step, uri } from "../steps.mjs";

/** The script writes this file, because its imports resolve only where the application is installed. */
const CONFIG = `
import { defineConfig } from "@prisma/orm-mongo/config";
import { definePrismaConfig } from "prisma/config";
const db = { connection: process.env.DATABASE_URL };
export default definePrismaConfig({ orm: defineConfig({ contract: "./contract.prisma", db }) });
`;

/** Runs the command line, without its telemetry and its search for updates. */
function prisma(line) {
  const args = ["node_modules/prisma/dist/prisma.js", ...line.split(" ")];
  const env = { ...process.env, PRISMA_DISABLE_TELEMETRY: "1", NO_UPDATE_NOTIFIER: "1" };
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { env, encoding: "utf8" });
  assert.equal(status, 0, `prisma ${line}: ${stdout.trim().split("\n").at(-1)}${stderr}`);
}

/** The runner copies the first contract into this folder again for each run. */
function changeContract(from, to) {
  writeFileSync("contract.prisma", readFileSync("contract.prisma", "utf8").replace(from, to));
  prisma("contract emit");
}

writeFileSync("prisma.config.ts", CONFIG);
rmSync("migrations", { recursive: true, force: true });
prisma("contract emit");
const contractJson = JSON.parse(readFileSync("contract.json", "utf8"));
const db = mongo({ contractJson, url: uri, dbName: database });
const { users, posts } = db.orm;
const plain = (await new MongoClient(uri).connect()).db();
const emailOf = (user) => `user${user}@example.com`;
let authors;

await step("the database is made from the contract, and is found to match it", async () => {
  prisma("db init");
  prisma("db verify --strict");
});

await step("authors register and write posts", async () => {
  authors = await everyUser(async (user) => {
    const author = await users.create({ email: emailOf(user), visits: 0 });
    await posts.createAll(
      ["a", "b"].map((part) => ({ title: `${user}${part}`, authorId: author._id })),
    );
    return author;
  });
});

await step("one of all gets an address, and the validator refuses a wrong type", async () => {
  const results = await outcomes(() => users.create({ email: "same@example.com", visits: 0 }));
  assert.equal(results.filter(({ status }) => status === "fulfilled").length, 1);
  await assert.rejects(plain.collection("users").insertOne({ email: 1, visits: 0 }), { code: 121 });
});

await step("all count on one document", async () => {
  const first = users.where({ email: emailOf(0) });
  await everyUser(() => first.update((author) => [author.visits.inc(1)]));
  assert.equal((await first.first()).visits, USERS);
});

await step("an upsert creates, and then updates", async () => {
  await everyUser(async (user) => {
    const email = `guest${user}@example.com`;
    const visit = () =>
      users
        .where({ email })
        .upsert({ create: { email, visits: 1 }, update: (guest) => [guest.visits.inc(1)] });
    assert.deepEqual([(await visit()).visits, (await visit()).visits], [1, 2]);
  });
});

await step("a page of posts includes their authors", async () => {
  const page = await posts.include("author").orderBy({ title: 1 }).offset(1).limit(2).all();
  assert.deepEqual(
    page.map(({ title, author }) => [title, author.email]),
    [
      ["0b", emailOf(0)],
      ["1a", emailOf(1)],
    ],
  );
});

await step("a pipeline counts each author's posts", async () => {
  const plan = db.query
    .from("posts")
    .group((post) => ({ _id: post.authorId, count: acc.count() }))
    .build();
  const groups = await (await db.runtime()).query(plan);
  assert.deepEqual(
    groups.map(({ count }) => count),
    Array(USERS).fill(2),
  );
});

await step("authors delete their posts", async () => {
  await everyUser(async (user) => {
    assert.equal(await posts.where({ authorId: authors[user]._id }).deleteAndCount(), 2);
  });
  assert.deepEqual(await posts.all(), []);
});

await step("a planned migration adds an index", async () => {
  changeContract("@@index([authorId])", "$&\n  @@index([title])");
  prisma("migration plan --name titles");
  prisma("db migrate");
  assert.ok(await plain.collection("posts").indexExists("title_1"));
});

await step("an update without a migration lets the validator take a new field", async () => {
  const insert = () =>
    plain.collection("users").insertOne({ email: "new", visits: 0, name: "Ada" });
  await assert.rejects(insert(), { code: 121 });
  changeContract("visits Int32", "$&\n  name String?");
  prisma("db update");
  await insert();
});

await step("the verification notices a missing index", async () => {
  prisma("db verify --strict");
  await plain.collection("posts").dropIndex("title_1");
  assert.throws(() => prisma("db verify --strict"), /title/);
});
finish();
