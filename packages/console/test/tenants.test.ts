import { expect, test } from "vitest";
import { changedQuotas, draftOfQuotas } from "../src/pages/access/tenants.ts";

const EMPTY = draftOfQuotas({});

test("quotas are read as people type them", () => {
  const typed = { storageBytes: " 1.5 GB", requestsPerSecond: "1,000", queryMemoryBytes: "64mib" };

  expect(changedQuotas({}, { ...EMPTY, ...typed })).toEqual({
    storageBytes: 1.5 * 2 ** 30,
    requestsPerSecond: 1000,
    queryMemoryBytes: 64 * 2 ** 20,
  });
  expect(() => changedQuotas({}, { ...EMPTY, storageBytes: "1,5 GB" })).toThrow(
    'the quota "Storage" must be a size such as 1 GB, but got "1,5 GB"',
  );
  expect(() => changedQuotas({}, { ...EMPTY, connections: "5k" })).toThrow(/a whole number/);
});

test("a form sends only the quotas that were changed, and 0 for one that was emptied", () => {
  const before = { storageBytes: 3 * 2 ** 30, bytesPerSecond: 1_000_001, connections: 1024 };
  const draft = draftOfQuotas(before);

  expect([draft.storageBytes, draft.bytesPerSecond, draft.connections]).toEqual([
    "3 GB",
    "1000001",
    "1024",
  ]);
  expect(changedQuotas(before, draft)).toEqual({});
  expect(changedQuotas(before, { ...draft, connections: "" })).toEqual({ connections: 0 });
});
