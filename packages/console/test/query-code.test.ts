import * as codec from "@kvs/codec/internal";
import { runInThisContext } from "node:vm";
import { expect, test } from "vitest";
import { queryAsTypeScript } from "../src/pages/data/query-code.ts";
import { readObject } from "../src/values/read-value.ts";

test("the code of a query imports what it needs, and passes the same values", async () => {
  const filter =
    readObject(`a: ObjectId("${"ab".repeat(12)}"), b: [5, 5.0, 1.5, Long(5), Decimal128("1.0"), NaN], "c.d": /a\\/b/i,
    e: {$lt: ISODate("2026-01-31")}, f: [BinData(0, "AQID"), BinData(128, "AQ=="), UUID("${"0".repeat(32)}")],
    g: [Timestamp(1, 2), MinKey(), "new York"], __proto__: 1`);
  const server = { protocol: "https:", hostname: "db.test", port: "" };
  const asked: unknown[] = [];
  const find = (query: unknown): [] => (asked.push(query), []);
  const db = { collection: (name: string) => (asked.push(name), { find }), close() {} };

  const code = queryAsTypeScript(server, { database: "shop", collection: 'a"b' }, { filter });
  const script = code.replace(/^import (\{.*\}) from "kvsdb";/, "const $1 = kvsdb;");
  const run = runInThisContext(`async (kvsdb) => {${script}}`) as (kvsdb: object) => Promise<void>;
  await run({ ...codec, connect: (url: string) => (asked.push(url), db) });

  expect(codec.toJson(asked, "canonical")).toBe(
    codec.toJson(["kvss://db.test:443/shop", 'a"b', { filter }], "canonical"),
  );
});

test.each([
  ["123", "db.at(123).collection"],
  ["2026-03-01T12:00:00Z", 'db.at(new Date("2026-03-01T12:00:00Z")).collection'],
])("the code of a query at %s reads that moment", (at, code) => {
  const name = { database: "shop", collection: "orders", at };

  expect(queryAsTypeScript(new URL("http://db.test"), name, {})).toContain(code);
});
