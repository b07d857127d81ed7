import { duration, place, text } from "./setting-schemas.ts";
import type { ServerConfig, Setting, SettingName } from "./settings.ts";

/** How the other site is reached. Texts are "" for none. Absent from a configuration that a program wrote before they existed. */
export interface StandbyConfig {
  readonly standbyOf?: string;
  readonly standbySecretFile?: string;
  readonly standbyAuthorityFile?: string;
  /** In milliseconds; 0: as often as the commits come. */
  readonly standbyPollInterval?: number;
}

export const STANDBY_SETTINGS: {
  readonly [Name in keyof StandbyConfig]-?: Setting<Exclude<StandbyConfig[Name], undefined>>;
} = {
  standbyOf: {
    path: "standby.of",
    variable: "KVS_STANDBY_OF",
    flag: "--standby-of <url>",
    description: "the other site's URL, or a backup target",
    manual: "regions.md#a-standby-cluster",
    schema: text(0, 8192),
    fallback: "",
  },
  standbySecretFile: {
    path: "standby.secret_file",
    variable: "KVS_STANDBY_SECRET_FILE",
    flag: "--standby-secret-file <file>",
    description: "password for the user in --standby-of, or an API key if there is no user",
    schema: place(0),
    fallback: "",
  },
  standbyAuthorityFile: {
    path: "standby.authority_file",
    variable: "KVS_STANDBY_AUTHORITY_FILE",
    flag: "--standby-authority-file <file>",
    description: "the other site's CA; default: this site's",
    schema: place(0),
    fallback: "",
  },
  standbyPollInterval: {
    path: "standby.poll_interval",
    variable: "KVS_STANDBY_POLL_INTERVAL",
    flag: "--standby-poll-interval <time>",
    description: "time between reads of a backup target; 0: follow continuously",
    manual: "backup.md#cost",
    schema: duration(0, 3_600_000),
    fallback: 0,
  },
};

/** Whether a URL is meant to name a cluster, as opposed to a backup target. */
export function isClusterUrl(url: string): boolean {
  return /^kvss?:/.test(url);
}

function isTargetUrl(url: string): boolean {
  return url !== "" && !isClusterUrl(url);
}

/** Refuses settings of a standby that would have no effect. */
export function checkStandby(
  { standbyOf = "", standbySecretFile, standbyAuthorityFile, standbyPollInterval }: ServerConfig,
  refuse: (names: readonly SettingName[], why: string) => void,
): void {
  const { path } = STANDBY_SETTINGS.standbyOf;
  if (standbySecretFile && !isClusterUrl(standbyOf)) {
    refuse(["standbySecretFile"], `requires ${path} to be a kvs:// or kvss:// URL`);
  }
  if (standbyAuthorityFile && !standbyOf.startsWith("kvss:")) {
    refuse(["standbyAuthorityFile"], `requires ${path} to be a kvss:// URL`);
  }
  if (standbyPollInterval && !isTargetUrl(standbyOf)) {
    refuse(["standbyPollInterval"], `requires ${path} to be a backup target`);
  }
  // All of these would be taken for the name of a folder, which the log and the status show.
  if (!/^(?:kvss?|s3|azblob|file):/.test(standbyOf) && /:[^/]*@/.test(standbyOf)) {
    refuse(["standbyOf"], "a URL with a user must begin with kvs:// or kvss://");
  } else if (/^[\w.-]+:\d+(?:[,/]|$)/.test(standbyOf)) {
    refuse(["standbyOf"], `a cluster address must include the scheme, as in kvs://${standbyOf}`);
  } else if (/^(?:mongodb|https?|wss?):/.test(standbyOf)) {
    refuse(["standbyOf"], "a cluster URL must begin with kvs:// or kvss://");
  }
}
