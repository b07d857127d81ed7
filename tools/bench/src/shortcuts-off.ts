/**
 * The shortcuts that `--shortcuts-off` has named. They are kept in the server's variable, so that every server and every
 * other process that a suite starts inherits them.
 */
import { type Environment, type ShortcutName, parseShortcuts } from "@kvs/env/internal";
import { createNodeEnvironment } from "@kvs/node";

const VARIABLE = "KVS_SHORTCUTS_OFF";

/** Runs `body` with these shortcuts off, beside those that the variable names already. */
export async function withShortcutsOff<T>(
  names: readonly string[],
  body: () => Promise<T>,
): Promise<T> {
  const before = process.env[VARIABLE];
  if (names.length > 0) process.env[VARIABLE] = [...shortcutsOff(), ...names].join();
  try {
    return await body();
  } finally {
    if (before === undefined) Reflect.deleteProperty(process.env, VARIABLE);
    else process.env[VARIABLE] = before;
  }
}

/** What `open` takes as `shortcutsOff`. */
export function shortcutsOff(): ShortcutName[] {
  return parseShortcuts(process.env[VARIABLE]?.match(/[^,\s]+/g) ?? []);
}

/** The environment for a store that is measured in this process. */
export function storeEnvironment(root: string): Environment {
  return { ...createNodeEnvironment({ root }), shortcutsOff: shortcutsOff() };
}
