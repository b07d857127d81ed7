import { KvsError } from "@kvs/env";
import { MongoServerError } from "mongodb";
import { expect, test } from "vitest";
import { CallTally, LOST_CONDITION } from "../src/overload/call-tally.ts";

test("a lost condition is a success that is not applied", async () => {
  const tally = new CallTally();

  const successes = await Promise.all(
    [1, LOST_CONDITION].map((result) => tally.track(Promise.resolve(result))),
  );

  expect(successes).toEqual([true, true]);
  expect([tally.applied, tally.possiblyApplied]).toEqual([1, 1]);
});

test("overload errors are counted by code and outcome, and unknown ones may be applied", async () => {
  const tally = new CallTally();
  const errors = [
    new KvsError("OVERLOADED", "refused", { outcome: "none" }),
    new KvsError("DEADLINE_EXCEEDED", "timed out", { outcome: "unknown" }),
    new MongoServerError({ message: "conflict", codeName: "WriteConflict" }),
  ];

  for (const error of errors) await tally.track(Promise.reject(error));

  expect(tally.errors).toEqual({
    "OVERLOADED/none": 1,
    "DEADLINE_EXCEEDED/unknown": 1,
    "WriteConflict/none": 1,
  });
  expect([tally.applied, tally.possiblyApplied, tally.unknownOutcomes]).toEqual([0, 1, 1]);
  expect(tally.hasUnexpectedError).toBe(false);
});

test("throwUnexpected throws the first error that does not mean overload", async () => {
  const tally = new CallTally();

  await tally.track(Promise.reject(new KvsError("FORBIDDEN", "first", { outcome: "none" })));
  await tally.track(Promise.reject(new Error("second")));

  expect(() => tally.throwUnexpected()).toThrow("first");
  expect(tally.errors).toEqual({});
});
