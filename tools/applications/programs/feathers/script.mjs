/** Feathers' own tests for database adapters, and a service with several users. */
import assert from "node:assert/strict";
import adapterTests from "@feathersjs/adapter-tests";
import errors from "@feathersjs/errors";
import { feathers } from "@feathersjs/feathers";
import { MongoDBService } from "@feathersjs/mongodb";
import Mocha from "mocha";
import { MongoClient } from "mongodb";
import { USERS, everyUser, finish, report, step, uri } from "../steps.mjs";

const db = (await new MongoClient(uri).connect()).db();
const app = feathers();
const service = (name, options) => new MongoDBService({ Model: db.collection(name), ...options });
app.use("people", service("people", { events: ["testing"] }));
app.use("messages", service("messages", { multi: true, paginate: { default: 5 } }));

const mocha = new Mocha({ timeout: 60_000, reporter: "dot" });
mocha.suite.emit("pre-require", globalThis, "adapter tests", mocha);
// The suite runs the tests whose names are in a list. This one has all but four, whose ids the driver refuses before it asks a server.
const everyTest = Object.assign([], { includes: (name) => !name.endsWith("NotFound (integer)") });
adapterTests(everyTest)(app, errors, "people", "_id");
await new Promise((resolve) => {
  mocha
    .run(resolve)
    .on("pass", (test) => report(test.fullTitle()))
    .on("fail", (test, error) => report(test.fullTitle(), error));
});

await step("users create, patch and page through the same messages", async () => {
  const messages = app.service("messages");
  await everyUser((user) => messages.create([1, 2, 3].map((room) => ({ user, room, likes: 0 }))));
  await everyUser(() => messages.patch(null, { $inc: { likes: 1 } }, { query: { room: 2 } }));
  const { total, data } = await messages.find({ query: { likes: USERS, $sort: { user: -1 } } });
  assert.deepEqual([total, data.length, data[0].user], [USERS, 5, USERS - 1]);
});
finish();
