import { expect, test } from "vitest";
import { protocolError } from "../../src/base/protocol-error.ts";
import { checkCallerLimits, retryAfterMsOf } from "../../src/security/caller-limits.ts";

test("a limit can be its minimum or 0, and an undefined one is left out", () => {
  const limits = { requestsPerSecond: 1, bytesPerSecond: 0, queryMemoryBytes: 1 << 20 };

  expect(checkCallerLimits({ ...limits, connections: undefined })).toStrictEqual(limits);
  expect(checkCallerLimits({ queryMemoryBytes: 0 })).toEqual({ queryMemoryBytes: 0 });
});

test.each<[unknown, string]>([
  [7, "must be an object"],
  [null, "must be an object"],
  [[], "must be an object"],
  [{ ["x".repeat(65)]: 1 }, `unknown limit "${"x".repeat(64)}"`],
  [{ connections: -1 }, "at least 1,"],
  [{ connections: 1.5 }, "must be an integer"],
  [{ connections: "1" }, "must be an integer"],
  [{ queryMemoryBytes: (1 << 20) - 1 }, "at least 1048576"],
])("the limits %j are refused", (limits, message) => {
  expect(() => checkCallerLimits(limits)).toThrow(message);
});

test("only RATE_LIMITED has a time to wait, which is 0 if the error has no valid one", () => {
  const waitOf = (code: "RATE_LIMITED" | "OVERLOADED", retryAfterMs: number | string) =>
    retryAfterMsOf(protocolError(code, "wait", { details: { retryAfterMs } }));

  expect([20, -1, "20"].map((given) => waitOf("RATE_LIMITED", given))).toEqual([20, 0, 0]);
  expect(waitOf("OVERLOADED", 20)).toBeUndefined();
  expect(retryAfterMsOf({ code: "RATE_LIMITED", details: {} })).toBeUndefined();
});
