import { createRandom, type Environment } from "@kvs/env";
import { type AccountChange } from "@kvs/protocol";
import { expect, test } from "vitest";
import { AccountRows } from "../../src/accounts/account-rows.ts";
import { evaluateChange } from "../../src/accounts/evaluate-change.ts";
import { type TenantRecord } from "../../src/accounts/tenant-rows.ts";
import { SessionTable } from "../../src/replication/sessions/session-table.ts";

const environment = { random: createRandom(1), clock: { wallMs: () => 1 } } as Environment;
const account = { stamp: "", roles: ["admin"], createdAtMs: 0, isDisabled: false };
const hash = new Uint8Array(32);

test("users, keys and roles are bounded in number, and those that exist can still be changed", () => {
  const rows = new AccountRows();
  for (let at = 0; at < 10_000; at++) {
    const name = `a${at}`;
    rows.users.set(name, { ...account, name });
    rows.keys.set(name, { ...account, name, id: name, hash });
    if (at < 1000) rows.roles.set(name, []);
  }
  const evaluate = (change: AccountChange) => () => evaluateChange(environment, rows, change);

  const more: AccountChange[] = [
    { action: "createUser", name: "b" },
    { action: "createKey", name: "b", key: { id: "b", hash } },
    { action: "setRole", name: "b", grants: [] },
  ];

  for (const change of more) expect(evaluate(change)).toThrow(/TOO_MANY_ACCOUNTS/);
  expect(evaluate({ action: "setRole", name: "a0", grants: [] })()).toHaveLength(1);

  rows.tenants.set("a0", {} as TenantRecord); // its first user does not count

  expect(evaluate(more[0]!)()).toHaveLength(1);
  for (const change of more.slice(1)) expect(evaluate(change)).toThrow(/TOO_MANY_ACCOUNTS/);
});

test("a damaged row of the accounts is an error, and no absent account", () => {
  const rows = new AccountRows();

  expect(() => rows.take([["users", "ada"], { name: "ada" }])).toThrow(/SERVER_DAMAGED_NODE/);
  expect(rows.take([["tokens", "a"], { name: "n2" }])).toBe(false);
});

test("rows of usage are kept, but do not count as a change of the accounts", () => {
  const rows = new AccountRows();
  const mark = { process: "p", sequence: 1 };

  const taken = [
    rows.take([["usage-reports", "n1"], mark]),
    rows.take(["usage-time", 7]),
    rows.take([["users", 7], {}]),
    rows.take(["token-key", hash]),
  ];

  expect(taken).toEqual([false, false, false, true]);
  expect([rows.usage.reports.get("n1"), rows.usage.timeMs]).toEqual([mark, 7]);
});

test("an account that opens sessions without end evicts its own", () => {
  const table = new SessionTable();
  const opening = { term: 1, sequence: 0, floor: 0, batch: new Uint8Array(0) };
  const full = new SessionTable();
  full.apply({ ...opening, timestamp: 10, session: 1 });
  for (let at = 1; at < 10_000; at++) full.apply({ ...opening, timestamp: 10 + at, session: 2 });
  table.restore(full.encode());

  table.apply({ ...opening, timestamp: 20_000, session: 2 });

  expect([table.get(10)?.owner, table.get(11), table.get(12)?.owner]).toEqual([1, undefined, 2]);
});
