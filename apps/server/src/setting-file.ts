/** Reads the files that the settings about other clusters name. */
import { readFile } from "node:fs/promises";
import { type AcrossConfig } from "./across-settings.ts";
import { invalid } from "./load-config.ts";
import { SETTINGS } from "./settings.ts";
import { type StandbyConfig } from "./standby-settings.ts";

type Config = AcrossConfig & StandbyConfig;

/** The text without its last line end; `undefined` if the setting names no file. @throws {KvsError} `CONFIG_INVALID`. */
export async function readSetting(config: Config, name: keyof Config): Promise<string | undefined> {
  const path = config[name] ?? "";
  if (path === "") return undefined;
  try {
    return (await readFile(path, "utf8")).replace(/\r?\n$/, "");
  } catch (error) {
    throw mistake(name, `${path} cannot be read (${(error as NodeJS.ErrnoException).code})`);
  }
}

export function mistake(name: keyof Config, why: string): Error {
  return invalid([`${SETTINGS[name].path}: ${why}`]);
}
