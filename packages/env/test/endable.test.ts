import { expect, test } from "vitest";
import { endable } from "../src/endable.ts";

function waitingGenerator() {
  return endable<number>(async function* (ended) {
    yield 1;
    await new Promise<void>((resolve) => ended.addEventListener("abort", resolve));
  });
}

test("return() ends a next() that is waiting", async () => {
  const generator = waitingGenerator();
  await generator.next();
  const waiting = generator.next();

  await generator.return();

  expect(await waiting).toEqual({ done: true, value: undefined });
});

test("throw() ends a next() that is waiting, and rejects with its error", async () => {
  const generator = waitingGenerator();
  await generator.next();
  const waiting = generator.next();

  await expect(generator.throw(new Error("destroyed"))).rejects.toThrow("destroyed");

  expect(await waiting).toEqual({ done: true, value: undefined });
});
