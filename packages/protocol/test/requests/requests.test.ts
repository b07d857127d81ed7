import { expect, expectTypeOf, test } from "vitest";
import { aggregateRequest } from "../../src/requests/aggregate.ts";
import type { RequestRow } from "../../src/requests/request-row.ts";
import {
  REQUEST_FORMATS,
  REQUEST_KINDS,
  RequestCode,
  requestKind,
} from "../../src/requests/requests.ts";

test("every code has a kind, and every kind a code of its own", () => {
  const codes = Object.values(RequestCode);

  expect(REQUEST_KINDS.map(({ code }) => code)).toEqual(codes);
  expect(new Set(codes).size).toBe(codes.length);
  for (const kind of REQUEST_KINDS) expect(requestKind(kind.code)).toBe(kind);
  for (const code of [128, 2 ** 40, -1]) expect(requestKind(code)).toBeUndefined();
});

test("all that changes data is a write", () => {
  const writes = REQUEST_KINDS.filter(({ isWrite }) => isWrite).map(({ name }) => name);

  expect(writes).toEqual([
    "batch-if",
    "expire",
    "put",
    "delete",
    "batch",
    "increment",
    "insert",
    "update",
    "remove",
    "drop",
    "commit",
    "prepare",
    "decide-prepared",
    "cluster-add",
    "cluster-join",
    "cluster-remove",
    "once",
    "ask-decision",
    "apply-decision",
    "forget-decision",
    "modify",
    "create-index",
    "drop-index",
    "set-schema",
    "aggregate-into",
    "change-accounts",
    "change-tenant",
    "move-tenant",
    "create-collection",
    "rename-collection",
    "change-collection",
    "drop-database",
    "set-rules",
    "set-change-retention",
    "add-jobs",
    "claim-jobs",
    "declare",
    "replace-index",
    "schedule-jobs",
  ]);
});

test("every row has a target, and the compiler refuses one without", () => {
  type Rest = Omit<RequestRow<"get">, "targets">;

  expectTypeOf<Rest & { targets: [{ scope: "database" }] }>().toExtend<RequestRow<"get">>();
  expectTypeOf<Rest & { targets: [] }>().not.toExtend<RequestRow<"get">>();
  expectTypeOf<Rest>().not.toExtend<RequestRow<"get">>();
  for (const { targets } of Object.values(REQUEST_FORMATS)) expect(targets).not.toEqual([]);
});

test("a pipeline reaches what it reads, then what it writes", () => {
  const pipeline = [{ $unionWith: "d" }, { $out: "e" }];
  const request = aggregateRequest("c", { pipeline, bypassValidation: true });

  const targets = REQUEST_FORMATS[request.type].targets
    .filter(({ checkedBy }) => checkedBy.includes("authorize"))
    .flatMap(({ access, collectionsOf }) =>
      collectionsOf(request).map((collection) => ({ collection, access })),
    );

  expect(targets).toEqual([
    { collection: "c", access: "read" },
    { collection: "d", access: "read" },
    { collection: "e", access: "write" },
    { collection: "e", access: "admin" },
  ]);
});
