import { expect, test } from "vitest";
import { compareSystemLast, isSystemCollection } from "../src/api/system-collections.ts";

test("only a name that starts with _kvs. belongs to a system collection", () => {
  const names = ["_kvs.leases", "_kvs.queue.mail", "_kvs", "_kvs_old", "old._kvs.leases"];

  expect(names.filter(isSystemCollection)).toEqual(["_kvs.leases", "_kvs.queue.mail"]);
});

test("compareSystemLast moves system collections last, and keeps the order within each group", () => {
  const names = ["Zoo", "_drafts", "_kvs.leases", "_kvs.migrations", "orders"];

  expect(names.toSorted(compareSystemLast)).toEqual([
    "Zoo",
    "_drafts",
    "orders",
    "_kvs.leases",
    "_kvs.migrations",
  ]);
});
