import { decodeDocument, encodeDocument } from "@kvs/codec";
import { expect, test } from "vitest";
import {
  checkRetryOptions,
  checkTransactionOptions,
  readTransactionOptions,
  transactionOptionsDocument,
  type TransactionOptions,
} from "../../src/data/transaction-options.ts";

test("options are what was given, and nothing else", () => {
  expect(checkTransactionOptions()).toEqual({});
  expect(checkTransactionOptions("snapshot")).toEqual({ isolation: "snapshot" });
  const all = {
    isolation: "serializable",
    mode: "optimistic",
    readOnly: true,
    timeoutMs: 5,
  } as const;
  expect(checkTransactionOptions(all)).toEqual(all);
  const unknown = { ...all, timeout: 1 } as TransactionOptions;
  expect(() => checkTransactionOptions(unknown)).toThrow("did you mean timeoutMs?");
});

test("a document carries them there and back", () => {
  const all = { isolation: "read-committed", readOnly: false, timeoutMs: 3_600_000 } as const;
  const bytes = encodeDocument(transactionOptionsDocument(all));
  expect(readTransactionOptions(decodeDocument(bytes))).toEqual(all);
  expect(readTransactionOptions(null)).toEqual({});
  // A later client may say more.
  expect(readTransactionOptions({ ...all, later: 1 })).toEqual(all);
});

test.each([
  { isolation: "chaos" },
  { mode: 1 },
  { readOnly: "yes" },
  { timeoutMs: 0 },
  { timeoutMs: 1.5 },
  { timeoutMs: 3_600_001 },
  { timeoutMs: "1" },
])("options out of their range are BAD_OPTION, which names them: %j", (options) => {
  const [name] = Object.keys(options);
  const message = new RegExp(`^BAD_OPTION: "${name}" `);
  expect(() => checkTransactionOptions(options as TransactionOptions)).toThrow(message);
});

test("retries take whole numbers from 1", () => {
  checkRetryOptions({ attempts: 1, deadlineMs: 1 });
  expect(() => checkRetryOptions({ attempts: 0 })).toThrow(/attempts/);
  expect(() => checkRetryOptions({ deadlineMs: Number.NaN })).toThrow(/deadlineMs/);
});

test("the owner that a server adds is not sent on to another server", () => {
  expect(transactionOptionsDocument({ readOnly: true, shareOwner: "ada" })).toEqual({
    readOnly: true,
  });
});

test("an option that must not get lost is refused", () => {
  expect(() => transactionOptionsDocument({ joins: "1" })).toThrow(/^BAD_OPTION.*joins/);
  expect(() => transactionOptionsDocument({ claims: {} })).toThrow(/^BAD_OPTION.*claims/);
});
