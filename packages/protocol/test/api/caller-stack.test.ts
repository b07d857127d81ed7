import { KvsError } from "@kvs/env";
import { expect, onTestFinished, test, vi } from "vitest";
import { ExecutorCollection } from "../../src/api/collections/collection.ts";

function failingWith(error: Error): ExecutorCollection<object> {
  return new ExecutorCollection({ execute: () => Promise.reject(error) }, "things");
}

test("calls that fail with one error each get the stack of their own caller", async () => {
  const cause = new Error("reset");
  const options = { outcome: "unknown", retryable: true, details: { port: 1 }, cause } as const;
  const things = failingWith(new KvsError("CONNECTION_LOST", "it broke", options));
  async function firstCaller(): Promise<void> {
    await things.delete("a");
  }
  async function secondCaller(): Promise<void> {
    await things.delete("b");
  }

  const calls = [firstCaller(), secondCaller()];
  const errors = await Promise.all(calls.map((call) => call.catch((error: unknown) => error)));

  const callers = errors.map((error) => (error as Error).stack!.match(/\w+Caller\b/g));
  expect(callers).toEqual([["firstCaller"], ["secondCaller"]]);
  for (const error of errors) {
    expect(error).toBeInstanceOf(KvsError);
    expect(error).toMatchObject({ ...options, message: "CONNECTION_LOST: it broke" });
    expect((error as Error).stack).toMatch(/^KvsError: CONNECTION_LOST: it broke\n/);
  }
});

test("in Bun, a failure has the stack that was recorded at the call", async () => {
  vi.stubGlobal("Bun", {});
  onTestFinished(() => void vi.unstubAllGlobals());
  const things = failingWith(new KvsError("CONNECTION_LOST", "it broke", { outcome: "unknown" }));
  const bug = new TypeError("a bug");
  const { stack } = bug;
  // Neither function awaits its call, so no promise leads back to it.
  const firstCaller = (): Promise<unknown> => things.delete("a");
  const secondCaller = (): Promise<unknown> => things.delete("b");

  const calls = [firstCaller(), secondCaller(), failingWith(bug).delete("c")];
  const errors = await Promise.all(calls.map((call) => call.catch((error: unknown) => error)));

  const stacks = errors.map((error) => (error as Error).stack);
  expect(stacks[0]).toMatch(/^KvsError: CONNECTION_LOST: it broke\n +at [^]*firstCaller/);
  expect(stacks[1]).toMatch(/^KvsError: CONNECTION_LOST: it broke\n +at [^]*secondCaller/);
  expect(stacks[2]).toBe(stack);
});

test("the error of a bug keeps its stack", async () => {
  const bug = new TypeError("a bug");
  const { stack } = bug;

  await expect(failingWith(bug).delete("a")).rejects.toBe(bug);

  expect(bug.stack).toBe(stack);
});
