/** Administrators browse and edit through the pages of mongo-express. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createRequire } from "node:module";
import { USERS, database, everyUser, finish, step, uri } from "../steps.mjs";

process.env.ME_CONFIG_MONGODB_URL = uri;
process.env.ME_CONFIG_MONGODB_ENABLE_ADMIN = "true";
const require = createRequire(import.meta.resolve("mongo-express/package.json"));
const { MongoClient } = require("mongodb");
const config = require("./config.default.js");

const db = (await new MongoClient(uri).connect()).db();
const people = db.collection("people");
await people.insertMany(Array.from({ length: 100 }, (_, age) => ({ name: `Person ${age}`, age })));
const site = { ...config.site, baseUrl: "/", cookieSecret: "a", sessionSecret: "b" };
// An instance reads its list of databases anew for each request, and fails others meanwhile. So each user has one.
const homes = await everyUser(async () => {
  const application = await require("./lib/middleware.js")({
    ...config,
    site,
    useBasicAuth: false,
  });
  const listener = application.listen(0, "127.0.0.1");
  await once(listener, "listening");
  return `http://127.0.0.1:${listener.address().port}`;
});
const collection = `/db/${database}/people`;

/** After an error, mongo-express sends the browser back. */
async function page(path, user = 0) {
  const response = await fetch(homes[user] + path, { redirect: "manual" });
  assert.equal(response.status, 200, `${path} answers ${response.status}`);
  return response.text();
}

async function submit(method, path, fields, user = 0) {
  const body = new URLSearchParams(fields);
  await fetch(homes[user] + path, { method, body, redirect: "manual" });
}

await step("the first page shows the server and its databases", async () => {
  assert.match(await page("/"), new RegExp(`/db/${database}`));
});

await step("a database shows its collections and their sizes", async () => {
  assert.match(await page(`/db/${database}/`), /people[^]*Storage Size/);
});

await step("a collection shows documents and indexes to everybody", async () => {
  await everyUser(async (user) => {
    const html = await page(`${collection}?skip=${user * 10}&sort[age]=1`, user);
    assert.match(html, new RegExp(`Person ${user * 10}\\b[^]*_id_`));
  });
});

await step("a query finds its documents", async () => {
  const html = await page(`${collection}?query=${encodeURIComponent("{ age: { $gt: 98 } }")}`);
  assert.deepEqual([...new Set(html.match(/Person \d+/g))], ["Person 99"]);
});

await step("documents are added, edited and deleted at once", async () => {
  await everyUser(async (user) => {
    const path = `${collection}/${encodeURIComponent(`"new${user}"`)}`;
    await submit("POST", collection, { document: `{ _id: "new${user}", age: 1 }` }, user);
    await submit("PUT", path, { document: `{ _id: "new${user}", age: 200 }` }, user);
    assert.match(await page(path, user), /age: 200/);
    if (user % 2 === 0) await submit("DELETE", path, {}, user);
  });
  assert.equal(await people.countDocuments({ age: 200 }), USERS / 2);
});

await step("an index is added and shown", async () => {
  await submit("POST", `/db/${database}/addIndex/people`, { index: "{ age: 1 }" });
  assert.match(await page(collection), /age_1/);
});

await step("a collection is exported and renamed", async () => {
  const exported = JSON.parse(await page(`/db/${database}/expArr/people`));
  await submit("PUT", collection, { collection: "persons" });
  assert.equal(await db.collection("persons").countDocuments(), exported.length);
});
finish();
