import { type Principal } from "@kvs/protocol";
import { expect, test } from "vitest";
import { AccountRows } from "../../src/accounts/account-rows.ts";
import { evaluateLogout, isLoggedOut } from "../../src/accounts/logouts.ts";

const HOUR_MS = 3_600_000;

function tokenOf(name: string, expiresAtMs: number): Principal {
  return { type: "user", name, method: "token", expiresAtMs, connection: 0, address: "" };
}

function logOut(rows: AccountRows, token: Principal, nowMs = 0): void {
  for (const write of evaluateLogout(rows.logouts, token, nowMs))
    rows.take([write.key, write.type === "put" ? write.value : undefined] as never);
}

test("a stored logout revokes one token of one user, and a repeated logout writes nothing", () => {
  const rows = new AccountRows();

  logOut(rows, tokenOf("ada", 20));

  const tokens = [tokenOf("ada", 20), tokenOf("ada", 19), tokenOf("ada", 21), tokenOf("bob", 20)];
  const revoked = tokens.map((token) => isLoggedOut(rows.logouts, token));
  expect(revoked).toEqual([true, false, false, false]);
  expect(evaluateLogout(rows.logouts, tokenOf("ada", 20), 0)).toEqual([]);
});

test("a user's row holds at most 100 logouts, and the tokens of earlier logouts stay revoked", () => {
  const rows = new AccountRows();
  const tokens = Array.from({ length: 150 }, (_, index) => tokenOf("ada", 10 + 2 * index));

  for (const token of tokens) logOut(rows, token);

  expect(rows.logouts.get("ada")!.expiries).toHaveLength(100);
  expect(tokens.filter((token) => !isLoggedOut(rows.logouts, token))).toEqual([]);
  expect(isLoggedOut(rows.logouts, tokenOf("ada", 111))).toBe(false);
});

test("a logout deletes the rows whose tokens expired at least an hour ago", () => {
  const rows = new AccountRows();
  logOut(rows, tokenOf("expired", HOUR_MS));
  logOut(rows, tokenOf("recent", HOUR_MS + 1));

  logOut(rows, tokenOf("ada", 9 * HOUR_MS), 2 * HOUR_MS);

  expect([...rows.logouts.keys()]).toEqual(["recent", "ada"]);
});
