import { type Grant } from "@kvs/protocol";
import { expect, test } from "vitest";
import { Rights, grantsOf, rightsByPlace } from "../../src/accounts/rights.ts";
import { Tenancy } from "../../src/accounts/tenancy.ts";
import { type TenantRecord } from "../../src/accounts/tenant-rows.ts";

const READ: Grant = { access: "read" };
const INSERT: Grant = { access: "write", operations: ["insert"] };
const FIND: Grant = { access: "read", operations: ["find"] };

test.each<[Grant[], string[]]>([
  [[], []],
  [[FIND], ["hasAny"]],
  [[{ ...READ, database: "other" }], ["hasStatsAnywhere", "watchesAnywhere"]],
  [
    [FIND, { access: "read", operations: ["stats"] }],
    ["hasAny", "hasStatsAnywhere"],
  ],
  [
    [FIND, { access: "read", operations: ["watch"] }],
    ["hasAny", "watchesAnywhere"],
  ],
  [
    [FIND, { ...INSERT, database: "other" }],
    ["hasAny", "writesAnywhere"],
  ],
  [
    [FIND, { access: "ruled", database: "other" }],
    ["hasAny", "writesAnywhere", "isRuledAnywhere"],
  ],
  [[{ access: "ruled" }], ["writesAnywhere", "isRuledAnywhere", "underRules"]],
])("the grants %j give %j", (grants, expected) => {
  const rights = new Rights(grants, "app");
  const questions = [
    "hasAny",
    "hasStatsAnywhere",
    "watchesAnywhere",
    "writesAnywhere",
    "isRuledAnywhere",
    "underRules",
  ] as const;

  expect(questions.filter((name) => Boolean(rights[name]))).toEqual(expected);
});

test.each([true, false])("a tenant's account sees no server statistics (bound: %s)", (isBound) => {
  const tenancy = new Tenancy({ name: "app", state: "readOnly" } as TenantRecord, isBound);

  expect(new Rights([READ], "app", tenancy).hasStatsAnywhere).toBe(!isBound);
});

test("a database is listed for a grant of stats in it, or for any grant on one of its collections", () => {
  const rights = new Rights(
    [
      { ...READ, database: "a" },
      { ...INSERT, database: "b", collection: "notes" },
      { ...FIND, database: "c" },
    ],
    "app",
  );

  expect(["a", "b", "c", "d"].filter((name) => rights.knowsOfDatabase(name))).toEqual(["a", "b"]);
  expect(rights.missingFor({ type: "databases" })).toBeUndefined();
  expect(new Rights([FIND], "app").missingFor({ type: "databases" })).toEqual({
    operation: "stats",
  });
});

test("a role that is held in one database keeps only the grants that apply there", () => {
  const roles = new Map([
    ["r", [READ, { ...INSERT, database: "app" }, { ...FIND, database: "other" }]],
  ]);

  expect(grantsOf(["r@app", "unknown"], roles)).toEqual([
    { ...READ, database: "app" },
    { ...INSERT, database: "app" },
  ]);
});

test("the rights of a place include those of the places around it, and none of the access ruled", () => {
  const only = (operation: string, place: object): Grant => ({
    access: "admin",
    operations: [operation],
    ...place,
  });

  const places = rightsByPlace([
    only("find", {}),
    only("count", { database: "app" }),
    only("insert", { collection: "notes" }),
    only("update", { database: "app", collection: "notes" }),
    only("remove", { database: "app", collection: "notes" }),
    { access: "ruled", database: "other" },
  ]);

  expect(places).toEqual([
    { operations: new Set(["find"]) },
    { database: "app", operations: new Set(["find", "count"]) },
    { collection: "notes", operations: new Set(["find", "insert"]) },
    {
      database: "app",
      collection: "notes",
      operations: new Set(["find", "count", "insert", "update", "remove"]),
    },
  ]);
});
