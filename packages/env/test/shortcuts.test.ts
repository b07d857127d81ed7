import { expect, test } from "vitest";
import { parseShortcuts, shortcutNames, shortcutsOf } from "../src/shortcuts.ts";
import { noTestHooks } from "../src/test-hooks.ts";

test("all shortcuts are on but those that the environment names", () => {
  const shortcuts = shortcutsOf({ hooks: noTestHooks, shortcutsOff: ["blind-put"] });

  expect(shortcutNames().filter((name) => !shortcuts[name].isOn)).toEqual(["blind-put"]);
  expect(Object.values(shortcutsOf({ hooks: noTestHooks })).every(({ isOn }) => isOn)).toBe(true);
});

test("a shortcut that was taken is a probe", () => {
  const states: string[] = [];
  const hooks = { ...noTestHooks, probe: (state: string) => void states.push(state) };

  shortcutsOf({ hooks })["bulk-insert"].noteTaken();

  expect(states).toEqual(["shortcut.bulk-insert"]);
});

test("a person names some shortcuts, none or all", () => {
  expect(parseShortcuts(["blind-put", "leaf-count", "blind-put"])).toEqual([
    "leaf-count",
    "blind-put",
  ]);
  expect(parseShortcuts([])).toEqual([]);
  expect(parseShortcuts(["blind-put", "all"])).toEqual(shortcutNames());
});

test.each([
  ["blind-puts", 'unknown shortcut "blind-puts"; did you mean "blind-put"?'],
  ["constructor", `unknown shortcut "constructor"; use all, ${shortcutNames().join(", ")}`],
])("the unknown name %s is refused with advice", (name, message) => {
  expect(() => parseShortcuts(["all", name])).toThrow(
    expect.objectContaining({ code: "BAD_OPTION", message: expect.stringContaining(message) }),
  );
});

test("the name of a retired shortcut is accepted, and turns nothing off", () => {
  expect(parseShortcuts(["byte-filter", "row-grouping", "blind-put"])).toEqual(["blind-put"]);
});
