import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";
import { type Change, applyChange, changedEnvironment } from "../src/change.ts";

const CHANGE: Change = {
  id: "mutants.other-text",
  file: "tools/mutants/test/loaded.ts",
  find: '"as it stands"',
  replace: '"changed" as const',
};

/** What a process of its own finds in `loaded.ts`. */
function textSeenWith(changes: readonly Change[]): string {
  const file = JSON.stringify(import.meta.resolve("./loaded.ts"));
  const program = `console.log((await import(${file})).TEXT)`;
  return execFileSync(process.execPath, ["--input-type=module", "-e", program], {
    env: changedEnvironment(changes),
    encoding: "utf8",
    stdio: "pipe",
  }).trim();
}

test("a text that is there once is replaced, and nothing else", () => {
  const change = { ...CHANGE, find: "b(", replace: "$&c(" };
  expect(applyChange("a(); b();", change)).toBe("a(); $&c();");
});

test("a change that does not fit, or fits in several places, is refused", () => {
  for (const [source, count] of [
    ["a();", 0],
    ["b(); b();", 2],
    ["b(); b(); b();", 3],
  ] as const) {
    const message = `what it replaces is there ${count} times, not once`;
    expect(() => applyChange(source, { ...CHANGE, find: "b(" })).toThrow(message);
  }
  expect(() => applyChange("a();", { ...CHANGE, find: "" })).toThrow("0 times");
});

test("a process loads the changed source, and ends if the change does not fit", () => {
  expect(textSeenWith([])).toBe("as it stands");
  expect(textSeenWith([CHANGE])).toBe("changed");
  // All of them share a compile cache, in which a text of the same length must not pass for another.
  expect(textSeenWith([])).toBe("as it stands");
  expect(textSeenWith([{ ...CHANGE, replace: '"AS IT STANDS"' }])).toBe("AS IT STANDS");
  expect(() => textSeenWith([{ ...CHANGE, find: "nowhere" }])).toThrow(
    "mutants.other-text does not fit tools/mutants/test/loaded.ts",
  );
});
