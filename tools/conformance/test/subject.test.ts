import { KvsError } from "@kvs/env";
import { expect, test } from "vitest";
import { expectError } from "../src/expect-error.ts";
import { type Subject, casesOf } from "../src/subject.ts";

function fail(code: string): never {
  throw new KvsError(code, "the transaction is rolled back", { outcome: "none" });
}

/** Runs a case whose first try is `first`, and returns how many tries it took. */
async function triesAfter(first: () => unknown, hasElection: boolean): Promise<number> {
  let [term, tries] = [1, 0];
  const run = async (): Promise<void> => {
    if (++tries > 1) return;
    if (hasElection) term++;
    await first();
  };
  const subject: Subject = {
    offers: [],
    cases: [{ name: "a case", run }],
    term: async () => term,
    newStore: async () => ({ database: "a", open: async () => ({ close() {} }) as never }),
  };
  await casesOf(subject)[0]!.run();
  return tries;
}

test("a case begins anew if an election has rolled back its transaction", async () => {
  const inPlaceOfAnother = () => expectError("TXN_CONFLICT", () => fail("NOT_LEADER"));

  expect(await triesAfter(() => fail("NOT_LEADER"), true)).toBe(2);
  expect(await triesAfter(inPlaceOfAnother, true)).toBe(2);
});

test("a case fails for NOT_LEADER without an election, and for other errors with one", async () => {
  await expect(triesAfter(() => fail("NOT_LEADER"), false)).rejects.toThrow("NOT_LEADER");
  await expect(triesAfter(() => fail("TXN_CONFLICT"), true)).rejects.toThrow("TXN_CONFLICT");
});
