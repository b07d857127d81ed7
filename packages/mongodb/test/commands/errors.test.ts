import { KvsError, type Outcome } from "@kvs/env";
import { afterParts } from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { errorReply, inNamespace, mongoError } from "../../src/commands/errors.ts";

function replyTo(code: string, outcome: Outcome, retryable = false): Record<string, unknown> {
  return errorReply(new KvsError(code, "it failed", { outcome, retryable }));
}

test.each([
  ["NOT_LEADER", "NotWritablePrimary", "InterruptedDueToReplStateChange"],
  ["SHUTTING_DOWN", "ShutdownInProgress", "InterruptedAtShutdown"],
  ["TXN_CONFLICT", "WriteConflict", "Interrupted"],
  ["RATE_LIMITED", "IngressRequestRateLimitExceeded", "Interrupted"],
  ["OVERLOADED", "TemporarilyUnavailable", "Interrupted"],
  ["DEADLINE_EXCEEDED", "MaxTimeMSExpired", "MaxTimeMSExpired"],
])("%s is %s without an effect, and else %s", (code, none, other) => {
  const outcomes = ["none", "applied", "unknown"] as const;

  const replies = outcomes.map((outcome) => replyTo(code, outcome, true));

  expect(replies.map(({ codeName }) => codeName)).toEqual([none, other, other]);
  expect(replies.map(({ errmsg }) => /taken effect/.test(errmsg as string))).toEqual([
    false,
    true,
    true,
  ]);
});

test("only an overload without an effect asks the driver to send any command again", () => {
  expect(replyTo("RATE_LIMITED", "none")["errorLabels"]).toContain("RetryableError");
  expect(replyTo("RATE_LIMITED", "applied")["errorLabels"]).toBeUndefined();
});

test("an unknown outcome never passes for a refusal", () => {
  const error = new KvsError("DUPLICATE_KEY", "", {
    outcome: "unknown",
    details: { mongoCode: 11_000 },
  });

  expect(errorReply(error)).toMatchObject({ code: 8, codeName: "UnknownError" });
  expect(replyTo("DISK_FULL", "unknown")).toMatchObject({ code: 8 });
});

test("a duplicate after earlier commits has its namespace, and says that they stay", () => {
  const details = { index: "n_1", key: "{n: 5}", mongoCode: 11_000 };
  const error = new KvsError("DUPLICATE_KEY", "", { outcome: "applied", details });

  expect(errorReply(inNamespace(error, "db.c") as KvsError)["errmsg"]).toBe(
    "E11000 duplicate key error collection: db.c index: n_1 dup key: { n: 5 } (the command has taken effect, fully or partially)",
  );
});

test("an error of the gateway has its message and its members as they were given", () => {
  expect(errorReply(mongoError("BadValue", "it is bad", { more: 1 }))).toEqual({
    ok: 0,
    code: 2,
    codeName: "BadValue",
    errmsg: "it is bad",
    more: 1,
  });
});

test("a refusal of the gateway after earlier commits does not ask for the command again", () => {
  const error = afterParts(mongoError("TemporarilyUnavailable", "too many cursors"), 3) as KvsError;

  expect(errorReply(error)).toMatchObject({ codeName: "Interrupted" });
  expect(errorReply(error)["errorLabels"]).toBeUndefined();
});
