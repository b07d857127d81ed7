import { expect, test } from "vitest";
import { checkAccountChange } from "../../src/security/account-change.ts";

const HASH = new Uint8Array(32).fill(1);
const VERIFIER = { salt: new Uint8Array(16), iterations: 4096, storedKey: HASH, serverKey: HASH };
const KEY = { id: "0123456789abcdef", hash: HASH };
const END_OF_9999 = Date.UTC(10_000, 0) - 1;
const READ = { access: "read" };

const user = (members: object): object => ({ action: "changeUser", name: "ada", ...members });
const role = (...grants: object[]): object => ({ action: "setRole", name: "r", grants });
const key = (members: object): object => ({
  action: "createKey",
  name: "ci",
  key: { ...KEY, ...members },
});
const names = (count: number): string[] => Array.from({ length: count }, (_, at) => `n${at}`);

test.each<object>([
  { action: "createUser", name: "a b@c", grant: ["read"], verifier: VERIFIER, tenant: "acme" },
  { action: "removeUser", name: "a".repeat(128) },
  { action: "changePassword", name: "ada", verifier: VERIFIER, proof: HASH },
  { action: "removeRole", name: "A-z_0.9:".repeat(8) },
  { action: "changeKey", name: "ci", grant: [], revoke: ["read@app"], limits: { connections: 1 } },
  user({ grant: names(32), isDisabled: false }),
  user({ verifier: { ...VERIFIER, iterations: 2_000_000 } }),
  role(...names(100).map(() => READ)),
  role({ access: "ruled", database: "app", collection: "notes", operations: names(64) }),
  key({}),
  key({ expiresAtMs: END_OF_9999 }),
])("a valid change is returned as it is (%#)", (change) => {
  expect(checkAccountChange(change)).toStrictEqual(change);
});

test.each<[object, object]>([
  [user({ name: "e\u0301".repeat(128) }), user({ name: "\u00E9".repeat(128) })],
  [user({ grant: ["a", "b", "a"], limits: undefined }), user({ grant: ["a", "b"] })],
  [role({ ...READ, database: undefined, collection: undefined }), role(READ)],
  [role({ ...READ, operations: ["get", "get"] }), role({ ...READ, operations: ["get"] })],
  [user({ verifier: { ...VERIFIER, password: "secret" } }), user({ verifier: VERIFIER })],
])("a change is normalized before it is stored (%#)", (given, stored) => {
  expect(checkAccountChange(given)).toStrictEqual(stored);
});

test("a checked change does not share its bytes with the frame that it came in", () => {
  const frame = HASH.slice();

  const change = checkAccountChange(key({ hash: frame }));
  frame.fill(0);

  expect(change.key?.hash).toEqual(HASH);
});

test.each<[string, unknown]>([
  ["unknown account action", undefined],
  ["invalid user or API key name", user({ name: 7 })],
  ["invalid user or API key name", user({ name: "a " })],
  ["invalid role name", { action: "removeRole", name: "a b" }],
  ["invalid role name", { action: "setRole", name: "read@app", grants: [] }],
  ["invalid role name", { action: "removeRole", name: "a".repeat(65) }],
  ["invalid role name", { action: "removeRole", name: 7 }],
  ["invalid role name", user({ grant: [7] })],
  ['invalid role name ""', user({ revoke: ["@app"] })],
  ["BAD_DATABASE_NAME", user({ grant: ["read@a.b"] })],
  ["BAD_DATABASE_NAME", { action: "createUser", name: "ada", tenant: "a.b" }],
  ['"roles" must be an array', user({ grant: "read" })],
  ['"roles" can have at most 32 entries', user({ grant: names(33) })],
  ['does not accept "tenant"', user({ tenant: "acme" })],
  ['does not accept "grant"', { action: "removeUser", name: "ada", grant: [] }],
  ["isDisabled must be true or false", user({ isDisabled: "no" })],
  ["unknown limit", user({ limits: { rate: 1 } })],
  ['requires "grants"', { action: "setRole", name: "r" }],
  ['requires "proof"', { action: "changePassword", name: "ada", verifier: VERIFIER }],
  ['requires "verifier"', { action: "changePassword", name: "ada", proof: HASH }],
  ['"proof" must be a Uint8Array', { action: "changePassword", name: "ada", proof: [...HASH] }],
  ['"iterations" must be', user({ verifier: null })],
  ['"iterations" must be', user({ verifier: { ...VERIFIER, iterations: 2_000_001 } })],
  ['"salt" must be a Uint8Array of 28', user({ verifier: { ...VERIFIER, salt: HASH } })],
  ['"storedKey" must be', user({ verifier: { ...VERIFIER, storedKey: undefined } })],
  ['"serverKey" must be', user({ verifier: { ...VERIFIER, serverKey: HASH.slice(1) } })],
  ['"grants" can have at most 100', role(...names(101).map(() => READ))],
  ['"access" must be', role({ access: "owner" })],
  ["BAD_DATABASE_NAME", role({ ...READ, database: "" })],
  ["QUERY_BAD_NAME", role({ ...READ, collection: "" })],
  ['"operations" must be an array of names', role({ ...READ, operations: ["get", 7] })],
  ['"operations" can have at most 64', role({ ...READ, operations: names(65) })],
  ["16 hexadecimal digits", { action: "createKey", name: "ci", key: null }],
  ["16 hexadecimal digits", key({ id: 1_234_567_890_123_456 })],
  ["16 hexadecimal digits", key({ id: `${KEY.id}0` })],
  ['"hash" must be', key({ hash: HASH.slice(1) })],
  ['"expiresAtMs" must be', key({ expiresAtMs: END_OF_9999 + 1 })],
])("an invalid change is refused: %s (%#)", (message, change) => {
  expect(() => checkAccountChange(change)).toThrow(message);
});
