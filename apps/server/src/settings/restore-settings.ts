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
    description:
      "restore from this target if the directory has no data; remove the setting afterwards",
    manual: "backup.md#the-server-is-lost",
    schema: text(0, 4096),
    fallback: "",
  },
  restoreAt: {
    path: "restore.at",
    variable: "KVS_RESTORE_AT",
    flag: "--restore-at <time>",
    description: "moment to restore, such as 2026-03-01T12:00:00Z; default: the newest",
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
    refuse(
      ["restoreAt"],
      "must be a time with seconds and a time zone, such as 2026-03-01T12:00:00Z",
    );
  }
  if (restoreFrom === "") {
    const { path } = RESTORE_SETTINGS.restoreFrom;
    if (restoreAt !== "") refuse(["restoreAt"], `cannot be used without ${path}`);
    return;
  }
  const advice = "a restored node must start alone; let the other nodes join it afterwards";
  if (join !== "") refuse(["restoreFrom", "join"], advice);
  if (clusterNodes.includes(",")) refuse(["restoreFrom", "clusterNodes"], advice);
  if (standbyOf)
    refuse(
      ["restoreFrom", "standbyOf"],
      "a node cannot both restore a backup and start as a standby; set only one of these",
    );
}
