import { expect, test } from "vitest";
import { accountOf, changeOf, draftOf } from "../src/pages/access/accounts.ts";

const ANN = {
  name: "ann",
  roles: ["read", "write@shop"],
  limits: { connections: 5 },
  createdAtMs: 0,
};

test("a form that nobody has changed asks for no change", () => {
  expect(changeOf(ANN, draftOf(ANN, "read"))).toEqual({});
});

test("a change names only the roles that differ, and all limits if one differs", () => {
  const roles = [
    { role: "read", database: "" },
    { role: "write", database: " blog " },
  ];

  const change = changeOf(ANN, { roles, limits: { connections: "", requestsPerSecond: "1,000" } });

  expect(change).toEqual({
    grant: ["write@blog"],
    revoke: ["write@shop"],
    limits: { requestsPerSecond: 1000, connections: null },
  });
});

test.each(["1.5", "1,5", "10 MB", "-1"])("the limit %s is refused by its name", (text) => {
  expect(() => accountOf({ roles: [], limits: { connections: text } })).toThrow(
    '"Connections" must be a whole number',
  );
});
