import { expect, test } from "vitest";
import { checkTenantChange } from "../../src/security/tenants.ts";

const HASH = new Uint8Array(32);
const VERIFIER = { salt: new Uint8Array(16), iterations: 4096, storedKey: HASH, serverKey: HASH };
const CHANGE = { action: "change", name: "acme" };

test.each<object>([
  { action: "drop", name: `7${"_-".repeat(31)}` },
  { action: "create", verifier: VERIFIER, adopt: true },
  { state: "active" },
  { state: "readOnly" },
  { state: "suspended" },
  { state: "moved", movedTo: "kvss://host:5000" },
  { quotas: { storageBytes: 1, requestsPerSecond: 0, bytesPerSecond: 1, connections: 1 } },
  { quotas: { queryMemoryBytes: 0 } },
  { quotas: { queryMemoryBytes: 1 << 20 } },
])("a valid change is returned as it is (%#)", (members) => {
  expect(checkTenantChange({ ...CHANGE, ...members })).toStrictEqual({ ...CHANGE, ...members });
});

test("an undefined quota is left out, so that it keeps its value", () => {
  const given = { ...CHANGE, quotas: { connections: undefined }, state: undefined, adopt: false };

  expect(checkTenantChange(given)).toStrictEqual({ ...CHANGE, quotas: {} });
});

test.each<[object, string]>([
  [{ action: "rename" }, "unknown tenant action"],
  [{ action: "create" }, "needs a password"],
  [{ verifier: {} }, '"iterations" must be'],
  [{ adopt: "yes" }, '"adopt" must be true or false'],
  [{ name: 7 }, "invalid tenant name"],
  [{ name: "a.b" }, "invalid tenant name"],
  [{ name: "a".repeat(64) }, "invalid tenant name"],
  [{ name: "default" }, "is reserved"],
  [{ state: "dropping" }, "state must be one of"],
  [{ state: "moved" }, "movedTo is required"],
  [{ state: "active", movedTo: "kvs://host" }, "not allowed otherwise"],
  [{ state: "moved", movedTo: "kvs://ada:secret@host" }, "without credentials"],
  [{ state: "moved", movedTo: 5000 }, "must be an address"],
  [{ quotas: { connections: -1 } }, '"connections" must be an integer of at least 0'],
  [{ quotas: { storageBytes: 1.5 } }, '"storageBytes" must be an integer'],
  [{ quotas: { queryMemoryBytes: (1 << 20) - 1 } }, "at least 1048576"],
])("the change %j is refused", (members, message) => {
  expect(() => checkTenantChange({ ...CHANGE, ...members })).toThrow(message);
});
