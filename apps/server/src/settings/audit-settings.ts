import { isKvsError, withoutCode } from "@kvs/env/internal";
import { readKeyFile } from "@kvs/node/internal";
import { type AuditOptions, parseAuditKeys, parseAuditRules } from "@kvs/server/internal";
import * as z from "zod/mini";
import { choice, duration, place, size } from "./setting-schemas.ts";
import type { SettingFiles } from "./setting-files.ts";
import type { Setting } from "./settings.ts";

/** The settings of the audit log. Absent from a configuration that a program wrote before they existed. */
export interface AuditConfig {
  /** "" for no audit log. */
  readonly auditDir?: string;
  readonly auditRules?: string;
  readonly auditData?: "none" | "keys" | "values";
  readonly auditSync?: "periodic" | "answer";
  readonly auditOnFailure?: "wait" | "continue";
  /** "" for none. */
  readonly auditKeyFile?: string;
  readonly auditFileSize?: number;
  /** In milliseconds, as the following. */
  readonly auditFileAge?: number;
  /** 0: for ever. */
  readonly auditKeepFor?: number;
  /** 0: no limit. */
  readonly auditKeepSize?: number;
}

const DAY_MS = 86_400_000;

type AuditSettings = {
  readonly [Name in keyof AuditConfig]-?: Setting<Exclude<AuditConfig[Name], undefined>>;
};

export const AUDIT_SETTINGS: AuditSettings = {
  auditDir: {
    path: "audit.dir",
    variable: "KVS_AUDIT_DIR",
    flag: "--audit-dir <folder>",
    description: "write an audit log to this folder",
    manual: "audit.md",
    schema: place(0),
    fallback: "",
  },
  auditRules: {
    path: "audit.rules",
    variable: "KVS_AUDIT_RULES",
    flag: "--audit-rules <list>",
    description: "what to record: login, admin, denied, write, read or all",
    manual: "audit.md#rules",
    schema: rules(),
    fallback: "login,admin,denied",
  },
  auditData: {
    path: "audit.data",
    variable: "KVS_AUDIT_DATA",
    flag: "--audit-data <level>",
    description: "data to include: none, keys or values",
    schema: choice("none", "keys", "values"),
    fallback: "none",
  },
  auditSync: {
    path: "audit.sync",
    variable: "KVS_AUDIT_SYNC",
    flag: "--audit-sync <when>",
    description: "when to sync records: periodic, or answer (before the response)",
    schema: choice("periodic", "answer"),
    fallback: "answer",
  },
  auditOnFailure: {
    path: "audit.on_failure",
    variable: "KVS_AUDIT_ON_FAILURE",
    flag: "--audit-on-failure <action>",
    description: "if the log cannot be written: wait or continue",
    schema: choice("wait", "continue"),
    fallback: "wait",
  },
  auditKeyFile: {
    path: "audit.key_file",
    variable: "KVS_AUDIT_KEY_FILE",
    flag: "--audit-key-file <file>",
    description: "key that protects against forgery",
    manual: "audit.md#a-key",
    schema: place(0),
    fallback: "",
  },
  auditFileSize: {
    path: "audit.file_size",
    variable: "KVS_AUDIT_FILE_SIZE",
    flag: "--audit-file-size <size>",
    description: "start a new file at this size",
    schema: size(4 << 10, 16 * 2 ** 30),
    fallback: 64 << 20,
  },
  auditFileAge: {
    path: "audit.file_age",
    variable: "KVS_AUDIT_FILE_AGE",
    flag: "--audit-file-age <time>",
    description: "start a new file at this age",
    schema: duration(60_000, 366 * DAY_MS),
    fallback: DAY_MS,
  },
  auditKeepFor: {
    path: "audit.keep_for",
    variable: "KVS_AUDIT_KEEP_FOR",
    flag: "--audit-keep-for <time>",
    description: "delete older files; 0: never",
    schema: zeroOr(
      duration(0, 36_600 * DAY_MS),
      3_600_000,
      "must be 0 or at least 1h, such as 90d",
    ),
    fallback: 0,
  },
  auditKeepSize: {
    path: "audit.keep_size",
    variable: "KVS_AUDIT_KEEP_SIZE",
    flag: "--audit-keep-size <size>",
    description: "total size of the files; 0: no limit",
    schema: zeroOr(size(0, 2 ** 50), 1 << 20, "must be 0 or at least 1MB, such as 10GB"),
    fallback: 0,
  },
};

/** Settings that would have no effect, because there is no audit log. */
export function idleAuditSettings(config: AuditConfig): (keyof AuditConfig)[] {
  if ((config.auditDir ?? "") !== "") return [];
  const names = Object.keys(AUDIT_SETTINGS) as (keyof AuditConfig)[];
  return names.filter((name) => ![undefined, AUDIT_SETTINGS[name].fallback].includes(config[name]));
}

/** @throws {KvsError} if the key file is missing, malformed or open to others. */
export async function auditOptionsOf(
  config: AuditConfig,
  files: SettingFiles,
): Promise<AuditOptions | undefined> {
  const { auditDir: directory = "", auditKeyFile: keyFile = "" } = config;
  if (directory === "") return undefined;
  return {
    directory,
    key: keyFile === "" ? undefined : await followKey(keyFile, files),
    rules: config.auditRules,
    data: config.auditData,
    sync: config.auditSync,
    onFailure: config.auditOnFailure,
    fileBytes: config.auditFileSize,
    fileMs: config.auditFileAge,
    keepMs: config.auditKeepFor,
    keepBytes: config.auditKeepSize,
  };
}

/** Gives the last key of the file. */
async function followKey(path: string, files: SettingFiles): Promise<() => Uint8Array> {
  const name = `the audit log's key file ${path}`;
  return files.follow("auditKeyFile", {
    text: await readKeyFile(path, name),
    parse: (text) => parseAuditKeys(text, path).at(-1)!,
    async check(text) {
      // Half a key would sign a file of the log that nobody can verify.
      if (!text.endsWith("\n"))
        throw new Error("the file does not end with a newline, so the last key may be incomplete");
      await readKeyFile(path, name); // others must not be able to read it
    },
  });
}

/** A text with commas, or a list in the file. */
function rules(): z.ZodMiniType<string> {
  return z.transform((value: unknown, context) => {
    const text = Array.isArray(value) ? value.join(",") : String(value);
    try {
      parseAuditRules(text);
    } catch (error) {
      if (!isKvsError(error)) throw error;
      const message = `is invalid: ${withoutCode(error)}`;
      context.issues.push({ code: "custom", message, input: value });
    }
    return text;
  });
}

/** A number without its unit, such as 90 for days, would remove the whole log. */
function zeroOr(
  schema: z.ZodMiniType<number>,
  least: number,
  message: string,
): z.ZodMiniType<number> {
  return schema.check(z.refine((value) => value === 0 || value >= least, message));
}
