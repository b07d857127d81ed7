import { type Environment, isKvsError, parseShortcuts, withoutCode } from "@kvs/env/internal";
import * as z from "zod/mini";
import { choice, fail, itemsOf, withSynonyms } from "./setting-schemas.ts";
import type { Setting } from "./settings.ts";

/** Settings that change how long requests take, and never what they may answer. */
export interface EngineConfig {
  readonly hotKeys?: "on" | "off";
  /** Names of shortcuts with commas between them, or `all`; "" for none. */
  readonly shortcutsOff?: string;
}

export const ENGINE_SETTINGS: {
  readonly [Name in keyof EngineConfig]-?: Setting<Required<EngineConfig>[Name]>;
} = {
  hotKeys: {
    path: "engine.hot_keys",
    variable: "KVS_HOT_KEYS",
    flag: "--hot-keys <when>",
    description: "special handling of heavily contended keys: on or off",
    manual: "../transactions.md#hot-keys",
    schema: withSynonyms(choice("on", "off"), { true: "on", false: "off" }),
    fallback: "on",
  },
  shortcutsOff: {
    path: "engine.shortcuts_off",
    variable: "KVS_SHORTCUTS_OFF",
    flag: "--shortcuts-off <list>",
    description: "optimizations to turn off for debugging, or all",
    manual: "../shortcuts.md",
    schema: shortcutList(),
    fallback: "",
  },
};

/** The environment with these settings. It warns of shortcuts that are off, because they are easily forgotten. */
export function withEngineSettings(world: Environment, config: EngineConfig): Environment {
  const shortcutsOff = parseShortcuts(itemsOf(config.shortcutsOff ?? ""));
  const environment = { ...world, hasHotKeys: config.hotKeys !== "off" };
  if (shortcutsOff.length === 0) return environment;
  const fields = { shortcuts: shortcutsOff.join() };
  world.trace.event(
    "warn",
    "server",
    "some optimizations are turned off by engine.shortcuts_off, so some requests are slower",
    fields,
  );
  return { ...environment, shortcutsOff };
}

function shortcutList(): z.ZodMiniType<string> {
  return z.transform((value: unknown, context) => {
    try {
      parseShortcuts(itemsOf(String(value)));
      return String(value);
    } catch (error) {
      if (!isKvsError(error)) throw error;
      return fail(context, `is invalid: ${withoutCode(error)}`);
    }
  });
}
