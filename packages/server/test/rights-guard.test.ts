import { encodeDocument } from "@kvs/codec";
import { type Clock } from "@kvs/env";
import { type DatabaseExecutor, Encoded, notLeader } from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { RightsGuard } from "../src/access/rights-guard.ts";
import { type Accounts } from "../src/accounts/account-view.ts";
import { Rights, rightsKeyOf } from "../src/accounts/rights.ts";
import { ANN } from "./audit-world.ts";

test.for([
  { isRepeated: false, outcome: "none" },
  { isRepeated: true, outcome: "unknown" },
])(
  "a write that loses its leader and its right has the outcome $outcome, if isRepeated is $isRepeated",
  async ({ isRepeated, outcome }) => {
    const accounts = { revision: 0, isLeading: true, isComplete: true, user: () => undefined };
    const execute = (): Promise<never> => {
      accounts.revision++;
      return Promise.reject(notLeader(undefined));
    };
    const caller = { principal: ANN, database: "app", client: "", end() {}, onEnd() {} };
    const guard = new RightsGuard({ execute } as unknown as DatabaseExecutor, caller, {
      clock: {} as Clock,
      accounts: accounts as unknown as Accounts,
      owner: 1,
      rightsOf: () => new Rights(accounts.revision === 0 ? [{ access: "write" }] : [], "app"),
      ruled: () => expect.unreachable("the caller is not ruled"),
      outlasting() {},
    });
    const write = { session: 1, sequence: 1, floor: 1, isRepeated };

    const answer = guard.execute({ type: "put", key: "k", value: 1 }, { write });

    await expect(answer).rejects.toMatchObject({ code: "FORBIDDEN", outcome });
  },
);

test("a transaction ends with the right to its collection's options, also after a second create without any", async () => {
  const accounts = { revision: 0, isLeading: true, isComplete: true, user: () => undefined };
  const begin = async () => ({ id: "1", isOpen: true, execute: async () => undefined });
  const caller = { principal: ANN, database: "app", client: "", end() {}, onEnd() {} };
  const guard = new RightsGuard({ begin } as unknown as DatabaseExecutor, caller, {
    clock: {} as Clock,
    accounts: accounts as unknown as Accounts,
    owner: 1,
    rightsOf: () => new Rights([{ access: accounts.revision === 0 ? "admin" : "write" }], "app"),
    ruled: () => expect.unreachable("the caller is not ruled"),
    outlasting() {},
  });
  const transaction = await guard.begin({});
  for (const options of [new Encoded(encodeDocument({ validator: {} })), undefined])
    await transaction.execute({ type: "createCollection", collection: "orders", options }, {});

  accounts.revision++;

  expect(() => transaction.execute({ type: "commit" }, {})).toThrow("createWithOptions");
});

test("a transaction tells its writes apart, also if one collection is named like the needs of another", () => {
  const keyOf = (collection: string, type: "insert" | "delete"): string =>
    rightsKeyOf({ type: "modify", collection, operations: [{ type }], onError: "undo" });
  const deleting = keyOf("c", "delete");

  const names = Array.from(deleting, (_, at) => deleting.slice(at));

  expect(names.map((name) => keyOf(name, "insert"))).not.toContain(deleting);
  expect(keyOf("c", "delete")).toBe(deleting);
});
