import { expect, test } from "vitest";
import {
  type Sliced,
  type Soon,
  type Steps,
  andThen,
  atOnce,
  awaited,
  finish,
  inTurns,
} from "../src/steps.ts";

function* sum(values: readonly Soon<number>[]): Steps<number> {
  let total = 0;
  for (const value of values) {
    yield undefined;
    total += yield* awaited(value);
  }
  return total;
}

test("steps that wait for nothing end without a promise", () => {
  expect(finish(sum([1, 2, 3]))).toBe(6);
});

test("steps go on after a promise with its value", async () => {
  await expect(finish(sum([1, Promise.resolve(2), 3, Promise.resolve(4)]))).resolves.toBe(10);
});

test("a rejection ends the steps", async () => {
  await expect(finish(sum([1, Promise.reject(new Error("no"))]))).rejects.toThrow("no");
});

test("andThen makes a promise only of a promise", async () => {
  expect(andThen(1, String)).toBe("1");
  await expect(andThen(Promise.resolve(1), String)).resolves.toBe("1");
});

function* threeSlices(): Sliced<string> {
  yield;
  yield;
  return "done";
}

test("sliced work gives a promise only if the turn is spent, and asks between any two slices", async () => {
  let pauses = 0;
  const spent = { wait: async () => void pauses++ };

  expect(atOnce(threeSlices())).toBe("done");
  expect(inTurns(threeSlices(), { wait: () => undefined })).toBe("done");
  await expect(inTurns(threeSlices(), spent)).resolves.toBe("done");
  expect(pauses).toBe(2);
});
