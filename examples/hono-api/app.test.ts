import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { afterEach, beforeEach, test } from "node:test";
import { type Hono } from "hono";
import { type Database, open } from "kvsdb";
import { createApp } from "./app.ts";

let db: Database;
let app: Hono;
let ada: string;
let grace: string;

beforeEach(async () => {
  db = await open(":memory:");
  app = await createApp(db);
  ada = (await call("/accounts", { email: "ada@example.com", cents: 100 })).body._id;
  grace = (await call("/accounts", { email: "grace@example.com", cents: 0 })).body._id;
});

afterEach(() => db.close());

/** Sends a POST if there is a body, and otherwise a GET. */
async function call(path: string, body?: object) {
  const headers = { "content-type": "application/json" };
  const post = body && { method: "POST", headers, body: JSON.stringify(body) };
  const response = await app.request(path, post);
  return { status: response.status, body: await response.json() };
}

async function balanceOf(id: string): Promise<number> {
  return (await call(`/accounts/${id}`)).body.cents;
}

test("invalid input is 400, an unknown account 404, and a taken address 409", async () => {
  assert.equal((await call("/accounts", { email: "nobody", cents: 1 })).status, 400);
  assert.equal((await call("/transfers", { from: ada, to: grace, cents: -5 })).status, 400);
  assert.equal((await call(`/accounts/${"x".repeat(2000)}`)).status, 400);
  assert.equal((await call(`/accounts/${randomUUID()}`)).status, 404);
  assert.equal((await call("/accounts", { email: "ADA@example.com", cents: 1 })).status, 409);
});

test("transfers are listed with the newest first", async () => {
  for (const cents of [10, 30, 20]) await call("/transfers", { from: ada, to: grace, cents });

  const { body } = await call(`/accounts/${ada}/transfers`);

  const amounts = body.map(({ cents }: { cents: number }) => cents);
  assert.deepEqual(amounts, [20, 30, 10]);
});

test("a transfer to an unknown account takes nothing", async () => {
  const { status } = await call("/transfers", { from: ada, to: randomUUID(), cents: 10 });

  assert.deepEqual([status, await balanceOf(ada)], [404, 100]);
});

test("sixteen transfers at once never overdraw an account", async () => {
  const transfer = () => call("/transfers", { from: ada, to: grace, cents: 30 });

  const answers = await Promise.all(Array.from({ length: 16 }, transfer));

  const count = (wanted: number) => answers.filter(({ status }) => status === wanted).length;
  assert.deepEqual([count(201), count(409)], [3, 13]);
  assert.deepEqual([await balanceOf(ada), await balanceOf(grace)], [10, 90]);
});
