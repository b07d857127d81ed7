import { type Environment, createRandom } from "@kvs/env";
import { type AccountChange, type Grant } from "@kvs/protocol";
import { expect, test } from "vitest";
import { AccountRows } from "../../src/accounts/account-rows.ts";
import { evaluateChange } from "../../src/accounts/evaluate-change.ts";
import { type TenantRecord } from "../../src/accounts/tenant-rows.ts";

const NOW_MS = 1000;
const ID = "0123456789abcdef";
const hash = new Uint8Array(32);

/** Returns the accounts after some changes. They begin with the user `root`, and the tenant `gone`, which is being dropped. */
function rowsAfter(changes: readonly AccountChange[]): AccountRows {
  const environment = { random: createRandom(1), clock: { wallMs: () => NOW_MS } } as Environment;
  const verifier = { salt: hash, iterations: 1, storedKey: hash, serverKey: hash };
  const root: AccountChange = { action: "createUser", name: "root", grant: ["admin"], verifier };
  const rows = new AccountRows();
  rows.tenants.set("gone", { name: "gone", state: "dropping" } as TenantRecord);
  for (const change of [root, ...changes]) {
    for (const write of evaluateChange(environment, rows, change))
      rows.take([write.key, write.type === "put" ? write.value : undefined] as never);
  }
  return rows;
}

function setRole(name: string, ...grants: Grant[]): AccountChange {
  return { action: "setRole", name, grants };
}

function createKey(name: string, members: Partial<AccountChange> = {}): AccountChange {
  return { action: "createKey", name, key: { id: ID, hash }, ...members };
}

test.each<[string, ...AccountChange[]]>([
  ["built-in role read cannot be", { action: "removeRole", name: "read" }],
  ["built-in role readWrite cannot be", { action: "removeRole", name: "readWrite" }],
  ['the role "r" does not exist', { action: "removeRole", name: "r" }],
  ['the user "ada" does not exist', { action: "removeUser", name: "ada" }],
  ['the API key "cd" does not exist', createKey("ci"), { action: "changeKey", name: "cd" }],
  [
    'still granted to "ci"',
    setRole("r"),
    createKey("ci", { grant: ["read", "r"] }),
    { action: "removeRole", name: "r" },
  ],
  ['an API key named "cd" already exists', createKey("ci"), createKey("cd")],
  [
    'an API key named "ci" already exists',
    createKey("ci"),
    createKey("ci", { key: { id: "0".repeat(16), hash } }),
  ],
  ["a time in the future", createKey("ci", { key: { id: ID, hash, expiresAtMs: NOW_MS } })],
  ["TENANT_UNKNOWN", createKey("ci", { tenant: "gone" })],
  ["its roles are: none", createKey("ci"), { action: "changeKey", name: "ci", revoke: ["read"] }],
  ["all databases", setRole("r", { access: "admin", collection: "c", operations: ["copy"] })],
  ["requires admin access", setRole("r", { access: "ruled", operations: ["drop"] })],
  [
    "no user who can manage accounts",
    { action: "changeUser", name: "root", grant: ["admin@app", "monitor"], revoke: ["admin"] },
  ],
])("a change is refused: %s", (message, ...changes) => {
  expect(() => rowsAfter(changes.slice(0, -1))).not.toThrow();
  expect(() => rowsAfter(changes)).toThrow(message);
});

test.each<Grant>([
  { access: "admin", operations: ["copy"] },
  { access: "ruled", collection: "c", operations: ["find", "insert"] },
])("a role can have the grant %j", (grant) => {
  expect(rowsAfter([setRole("r", grant)]).roles.get("r")).toEqual([grant]);
});

test("a role can be removed while a role with a longer name is granted", () => {
  const rows = rowsAfter([
    setRole("r"),
    setRole("r2"),
    createKey("ci", { grant: ["r2", "r2@r"] }),
    { action: "removeRole", name: "r" },
  ]);

  expect([...rows.roles.keys()]).toEqual(["r2"]);
});

test("an account can hold exactly 32 roles, and a role that it already has counts once", () => {
  const grant = Array.from({ length: 32 }, (_, at) => `read@d${at}`);

  const rows = rowsAfter([createKey("ci", { grant }), { action: "changeKey", name: "ci", grant }]);

  expect(rows.keys.get(ID)?.roles).toEqual(grant);
});

test("a change of a user keeps what it does not mention", () => {
  const changes: AccountChange[] = [
    { action: "createUser", name: "ada", grant: ["read"] },
    { action: "changeUser", name: "ada", isDisabled: true, limits: { connections: 1 } },
  ];

  const rows = rowsAfter([...changes, { action: "changeUser", name: "ada" }]);

  expect(rows.users.get("ada")).toEqual(rowsAfter(changes).users.get("ada"));
  expect(rows.users.get("ada")).toMatchObject({ isDisabled: true, limits: { connections: 1 } });
});

test("disabling a user changes its stamp, and so does enabling it", () => {
  const changes: AccountChange[] = [
    { action: "createUser", name: "ada" },
    { action: "changeUser", name: "ada", isDisabled: false },
    { action: "changeUser", name: "ada", isDisabled: true },
    { action: "changeUser", name: "ada", isDisabled: false },
  ];

  const [created, unchanged, disabled, enabled] = changes.map(
    (_, index) => rowsAfter(changes.slice(0, index + 1)).users.get("ada")!.stamp,
  );

  expect(unchanged).toBe(created);
  expect(new Set([created, disabled, enabled]).size).toBe(3);
});
