import * as z from "zod/mini";
import { text } from "./setting-schemas.ts";
import type { ServerConfig, Setting, SettingName } from "./settings.ts";

/** The backup that fills an empty data directory. Texts are "" for none. */
export interface RestoreConfig {
  readonly restoreFrom?: string;
  readonly restoreAt?: string;
}

export const RESTORE_SETTINGS: { readonly [Name in keyof RestoreConfig]-?: Setting<string> } = {
  restoreFrom: {
    path: "restore.from",
    variable: "KVS_RESTORE_FROM",
    flag: "--restore-from <url>",
    description: "a backup target from which a directory without data is restored at the start",
    schema: text(0, 4096),
    fallback: "",
  },
  restoreAt: {
    path: "restore.at",
    variable: "KVS_RESTORE_AT",
    flag: "--restore-at <time>",
    description: "the moment to restore, such as 2026-03-01T12:00:00Z, if not the newest",
    schema: text(0, 64),
    fallback: "",
  },
};

/** Refuses settings of a restore that would have no effect, or no clear one. */
export function checkRestore(
  { restoreFrom = "", restoreAt = "", join, clusterNodes, standbyOf }: ServerConfig,
  refuse: (names: readonly SettingName[], why: string) => void,
): void {
  if (restoreAt !== "" && !z.iso.datetime({ offset: true }).safeParse(restoreAt).success) {
    refuse(["restoreAt"], "write a time with seconds and its zone, such as 2026-03-01T12:00:00Z");
  }
  if (restoreFrom === "") {
    const { path } = RESTORE_SETTINGS.restoreFrom;
    if (restoreAt !== "") refuse(["restoreAt"], `nothing is restored without ${path}`);
    return;
  }
  const advice = "a restored node begins alone, and the others join it";
  if (join !== "") refuse(["restoreFrom", "join"], advice);
  if (clusterNodes.includes(",")) refuse(["restoreFrom", "clusterNodes"], advice);
  if (standbyOf)
    refuse(["restoreFrom", "standbyOf"], "an empty directory becomes only one of them");
}
