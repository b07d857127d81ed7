import { KvsError } from "@kvs/env";
import { type DataRequest, type Grant, type Principal } from "@kvs/protocol";
import { expect, test } from "vitest";
import {
  forbidden,
  loggedOut,
  noRightIn,
  shownAnswer,
  shownError,
} from "../../src/access/refusals.ts";
import { type Need, Rights } from "../../src/accounts/rights.ts";
import { ANN } from "../audit-world.ts";

const ASK = "ask the server's administrator";

function askerOf(members: Partial<Principal>) {
  return { principal: { ...ANN, ...members }, database: "app" };
}

function rightsTo(operations: string[], place: Partial<Grant> = {}): Rights {
  return new Rights([{ access: "admin", operations, ...place }], "app");
}

test.each<[Partial<Principal>, string, string]>([
  [{}, 'the user "ann"', ASK],
  [{ type: "key" }, 'the API key "ann"', ASK],
  [{ type: "node" }, 'the node "ann"', ASK],
  [{ type: "jwt", name: "" }, "this caller", ASK],
  [{ type: "jwt", ruledDatabase: "app" }, 'the user "ann"', ASK],
  [{ type: "jwt", ruledDatabase: "shop" }, 'the user "ann"', 'use the database "shop"'],
  [{ type: "visitor" }, "an anonymous visitor", "sign in"],
])("a refusal calls the principal %j %s, and advises: %s", (members, name, advice) => {
  const { message, details } = noRightIn(askerOf(members));

  expect(message).toContain(`${name} has no permissions in database "app"; ${advice}`);
  expect(details).toEqual({ database: "app" });
});

test.each<[Need, string, string, string]>([
  [{ operation: "find", collection: "c" }, "read", 'collection "c" of database "app"', "use the"],
  [{ operation: "put" }, "write", 'database "app"', "use the"],
  [{ operation: "copy" }, "admin", "all databases", ASK],
])("the refusal of %j asks for %s access to %s", (need, access, place, advice) => {
  const { operation } = need;

  const { message, details } = forbidden(askerOf({ type: "jwt", ruledDatabase: "shop" }), need);

  expect(message).toContain(
    `${access} access to ${place}, for the operation ${operation}; ${advice}`,
  );
  expect(details).toEqual({ access, database: "app", operation });
});

test("an anonymous caller is told to log in, and a user to log in again", () => {
  expect(loggedOut({ ...ANN, type: "anonymous" }).message).toContain("requires a login");
  expect(loggedOut(ANN).message).toContain("log in again");
});

const NAME = { name: "c", id: 1, declared: { revision: 1 } };
const SCHEMA = { options: { validator: {} }, rules: { read: {} } };
const SIZES = { sizes: { documents: 1 } };

test.each<[string[], string | undefined, object[]]>([
  [["stats"], undefined, [{ ...NAME, options: {}, ...SIZES }]],
  [["stats", "schema"], undefined, [{ ...NAME, ...SCHEMA, ...SIZES }]],
  [["count", "indexes"], undefined, []],
  [["count", "indexes"], "other", []],
  [["count"], "c", [{ ...NAME, options: {}, ...SIZES }]],
  [["indexes"], "c", [{ ...NAME, options: {} }]],
  [["insert"], "c", []],
])("a caller with the operations %j that lists the collection %s sees %j", (may, name, shown) => {
  const request = { type: "collections", name } as DataRequest;

  expect(shownAnswer(rightsTo(may), request, [{ ...NAME, ...SCHEMA, ...SIZES }])).toStrictEqual(
    shown,
  );
});

const PUT: DataRequest = { type: "put", key: "k", value: 1 };
const MODIFY: DataRequest = { type: "modify", collection: "c", operations: [], onError: "undo" };

test.each<[string, DataRequest, Rights, boolean]>([
  ["VERSION_MISMATCH", PUT, rightsTo(["get"]), true],
  ["VERSION_MISMATCH", PUT, rightsTo(["find"]), false],
  ["DUPLICATE_KEY", MODIFY, rightsTo(["find"], { collection: "c" }), true],
  ["DUPLICATE_KEY", MODIFY, rightsTo(["get"]), false],
  ["TXN_CONFLICT", MODIFY, rightsTo(["get", "find"]), true],
  ["TXN_CONFLICT", MODIFY, rightsTo(["find"]), false],
  ["TXN_CONFLICT", PUT, rightsTo(["get"]), false],
])("%s names stored data only to a caller who may read it (%#)", (code, request, rights, may) => {
  const error = new KvsError(code, "it concerns the secret", { outcome: "none" });

  const { message } = shownError(rights, request, error) as KvsError;

  expect(message.includes("the secret")).toBe(may);
});
