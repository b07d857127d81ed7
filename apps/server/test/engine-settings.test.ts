import { createNodeEnvironment } from "@kvs/node";
import { expect, test } from "vitest";
import { withEngineSettings } from "../src/engine-settings.ts";
import { loadConfig } from "../src/load-config.ts";

test.each([
  [{}, [true, undefined]],
  [
    { KVS_HOT_KEYS: "off", KVS_SHORTCUTS_OFF: "byte-filter, blind-put" },
    [false, ["byte-filter", "blind-put"]],
  ],
])("the variables %j reach the environment", (variables, expected) => {
  const config = loadConfig({ variables, flags: {} });

  const { hasHotKeys, shortcutsOff } = withEngineSettings(createNodeEnvironment(), config);

  expect([hasHotKeys, shortcutsOff]).toEqual(expected);
});

test("an unknown shortcut is refused with the name that was meant", () => {
  expect(() => loadConfig({ variables: {}, flags: { shortcutsOff: "blind-puts" } })).toThrow(
    'there is no shortcut "blind-puts"; did you mean "blind-put"?',
  );
});
