import { expect, test } from "vitest";

import { MemberTable } from "../../src/service/member-table.ts";

const NODE = { type: "open-session", node: 1, folder: 7, address: "n1:1" } as const;

function tableWithSession(): MemberTable {
  const table = new MemberTable();
  table.openSession({ ...NODE, session: 10, previous: 0 });
  return table;
}

test("a batch is taken once, and only after the batch that it names", () => {
  const table = tableWithSession();
  const take = (sequence: number, after: number): boolean =>
    table.takeBatch({ node: 1, session: 10, sequence, after });

  expect([take(2, 1), take(1, 0), take(1, 0), take(2, 1)]).toEqual([false, true, false, true]);
  expect([take(4, 0), take(3, 2)]).toEqual([true, false]);
});

test("late entries of a replaced session change nothing", () => {
  const table = tableWithSession();
  table.openSession({ ...NODE, session: 11, previous: 10 });
  table.takeBatch({ node: 1, session: 11, sequence: 1, after: 0 });

  table.openSession({ ...NODE, session: 10, previous: 0 });
  table.openSession({ ...NODE, session: 11, previous: 10 });

  expect(table.takeBatch({ node: 1, session: 10, sequence: 2, after: 0 })).toBe(false);
  expect(table.recordOf(1)).toMatchObject({ session: 11, sequence: 1 });
});

test("a repeated admission keeps the session, and another folder gets none", () => {
  const table = tableWithSession();

  table.admit({ ...NODE, type: "admit", address: "n1:2" });
  table.openSession({ ...NODE, folder: 8, session: 11, previous: 10 });

  expect(table.recordOf(1)).toEqual({ folder: 7, address: "n1:2", session: 10, sequence: 0 });
});
