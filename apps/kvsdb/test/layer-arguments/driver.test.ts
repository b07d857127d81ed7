import { expect, test } from "vitest";
import { type Row, expectEveryMethodTried, expectRefused } from "./driver.ts";

class Counter {
  count = 0;

  add(amount: number): void {
    this.count += amount;
  }

  reset(count = 0): void {
    this.count = count;
  }
}

const counter = new Counter();
const rows: Row[] = [["amount", ["1"], (x) => counter.add(x)]];

test("expectRefused fails if a wrong value is accepted", async () => {
  await expect(expectRefused(rows)).rejects.toThrow("value 0 in");
});

test.for([
  ["a method has no row", {}],
  ["a method with a parameter is said to have none", { withoutArguments: ["reset"] }],
  ["an exempt method does not exist", { internal: ["reset", "clear"] }],
] as const)("expectEveryMethodTried fails if %s", ([, exemptions]) => {
  expectEveryMethodTried({ counter }, rows, { internal: ["reset"] });

  expect(() => expectEveryMethodTried({ counter }, rows, exemptions)).toThrow("to deeply equal");
});
