import { isLoopback } from "@kvs/env/internal";
import { readFile } from "node:fs/promises";
import { badArgument } from "@kvs/protocol/internal";
import {
  type JwtOptions,
  type LoginMode,
  type LoginOptions,
  parseJwtKeys,
} from "@kvs/server/internal";
import * as z from "zod/mini";
import { choice, duration, place, text } from "./setting-schemas.ts";
import type { SettingFiles } from "./setting-files.ts";
import type { ServerConfig, Setting, SettingName } from "./settings.ts";

/** When login is needed, and what is accepted beside accounts. Texts are "" for none. */
export interface LoginConfig {
  readonly login?: LoginMode;
  readonly firstAdmin?: string;
  readonly firstAdminPasswordFile?: string;
  readonly adminCertificate?: string;
  readonly jwtIssuer?: string;
  readonly jwtAudience?: string;
  /** With commas between them. */
  readonly jwtAlgorithms?: string;
  readonly jwtKeysFile?: string;
  readonly jwtKeysUrl?: string;
  /** In milliseconds. */
  readonly jwtClockTolerance?: number;
  readonly jwtRolesClaim?: string;
  readonly jwtRuledDatabase?: string;
  /** Pairs of `claim=value`, with commas between them. */
  readonly jwtRequiredClaims?: string;
  /** The same. */
  readonly jwtRefusedClaims?: string;
  readonly visitorDatabase?: string;
}

export const LOGIN_SETTINGS: {
  readonly [Name in keyof LoginConfig]-?: Setting<Required<LoginConfig>[Name]>;
} = {
  login: {
    ...named("login", "mode"),
    description: "auto, required or optional",
    manual: "login.md",
    schema: choice("auto", "required", "optional"),
    fallback: "auto",
  },
  firstAdmin: {
    ...named("first_admin", "name"),
    description: "administrator to create if no account exists",
    schema: text(0, 128),
    fallback: "",
  },
  firstAdminPasswordFile: {
    ...named("first_admin_password_file", "file"),
    description: "the first administrator's password",
    schema: place(0),
    fallback: "",
  },
  adminCertificate: {
    ...named("admin_certificate", "name"),
    description: "common name of a client certificate that gets the admin role without an account",
    schema: text(0, 128),
    fallback: "",
  },
  jwtIssuer: {
    ...named("jwt.issuer", "issuer"),
    description: "accept JWTs with this iss claim",
    manual: "login.md#jwts",
    schema: text(0, 2048),
    fallback: "",
  },
  jwtAudience: {
    ...named("jwt.audience", "audience"),
    description: "the required aud claim",
    schema: text(0, 2048),
    fallback: "",
  },
  jwtAlgorithms: {
    ...named("jwt.algorithms", "list"),
    description: "RS, PS, ES or HS with 256, 384 or 512; EdDSA, Ed25519",
    schema: text(1, 256),
    fallback: "RS256,ES256,EdDSA",
  },
  jwtKeysFile: {
    ...named("jwt.keys_file", "file"),
    description: "JWK Set, JWK or PEM public keys",
    schema: place(0),
    fallback: "",
  },
  jwtKeysUrl: {
    ...named("jwt.keys_url", "url"),
    description: "URL of the issuer's JWK Set",
    schema: text(0, 2048),
    fallback: "",
  },
  jwtClockTolerance: {
    ...named("jwt.clock_tolerance", "time"),
    description: "allowed clock skew",
    schema: duration(0, 600_000),
    fallback: 30_000,
  },
  jwtRolesClaim: {
    ...named("jwt.roles_claim", "claim"),
    description: "the claim that lists the caller's roles",
    schema: text(1, 256),
    fallback: "roles",
  },
  jwtRuledDatabase: {
    ...named("jwt.ruled_database", "name"),
    description: "give every valid JWT access to this database only, subject to its rules",
    manual: "../rules.md",
    schema: text(0, 255),
    fallback: "",
  },
  jwtRequiredClaims: {
    ...named("jwt.required_claims", "list"),
    description: "claims that a JWT must have: claim=value,…",
    manual: "login.md#require-claims",
    schema: claimPairs(),
    fallback: "",
  },
  jwtRefusedClaims: {
    ...named("jwt.refused_claims", "list"),
    description: "reject a JWT with any of these claims: claim=value,…",
    schema: claimPairs(),
    fallback: "",
  },
  visitorDatabase: {
    ...named("visitor_database", "name"),
    description: "let anonymous visitors read what this database's rules make public",
    manual: "login.md#anonymous-visitors",
    schema: text(0, 255),
    fallback: "",
  },
};

/** A name that ends in `!` is refused: `sts!=pending` would otherwise name the claim `sts!`. */
function claimPairs(): Setting<string>["schema"] {
  const error = "must be a comma-separated list of claim=value pairs";
  const isPair = (entry: string): boolean => /^[^=]*[^=!\s]\s*=\s*\S/.test(entry.trim());
  const isList = (list: string): boolean => list === "" || list.split(",").every(isPair);
  return z.string({ error }).check(z.refine(isList, { error }));
}

/** The values of each claim in a list that `claimPairs` has accepted. */
function claimValuesOf(list = ""): JwtOptions["requiredClaims"] {
  if (list === "") return undefined;
  const values = new Map<string, string[]>();
  for (const pair of list.split(",")) {
    const at = pair.indexOf("=");
    const claim = pair.slice(0, at).trim();
    values.set(claim, [...(values.get(claim) ?? []), pair.slice(at + 1).trim()]);
  }
  return Object.fromEntries(values);
}

function named(path: string, value: string): Pick<Setting, "path" | "variable" | "flag"> {
  return {
    path: `security.${path}`,
    variable: `KVS_${path.replace(".", "_").toUpperCase()}`,
    flag: `--${path.replace(/[._]/g, "-")} <${value}>`,
  };
}

/** Refuses settings of login that are incomplete, or that leave the server open unawares. */
export function checkLogin(
  config: ServerConfig,
  refuse: (names: readonly SettingName[], why: string) => void,
): void {
  const countOf = (...names: (keyof LoginConfig)[]): number =>
    names.filter((name) => Boolean(config[name])).length;
  if (config.login === "optional" && !isLoopback(config.host) && !config.insecure) {
    refuse(
      ["login", "host"],
      "with optional login, other machines would have full access; listen on 127.0.0.1, or pass --insecure",
    );
  }
  if (config.login === "optional" && config.visitorDatabase) {
    refuse(
      ["login", "visitorDatabase"],
      "with optional login, anonymous visitors would have full access; set the login mode to required",
    );
  }
  if (countOf("firstAdmin", "firstAdminPasswordFile") === 1) {
    refuse(["firstAdmin", "firstAdminPasswordFile"], "set both or neither");
  }
  if (config.adminCertificate && !config.tlsAuthorityFile) {
    refuse(
      ["adminCertificate", "tlsAuthorityFile"],
      "client certificates cannot be verified without a CA file; set both",
    );
  }
  const keyCount = countOf("jwtKeysFile", "jwtKeysUrl");
  const claimCount = countOf("jwtIssuer") + Math.min(1, countOf("jwtAudience", "jwtRuledDatabase"));
  if (keyCount + claimCount + countOf("jwtRequiredClaims", "jwtRefusedClaims") === 0) return;
  if (claimCount < 2) refuse(["jwtIssuer", "jwtAudience"], "JWT login requires both");
  if (keyCount !== 1)
    refuse(["jwtKeysFile", "jwtKeysUrl"], "JWT login requires exactly one of these");
}

/**
 * The option `login` of the server.
 *
 * @param hasAccounts If so, the file with the first password is not needed, and may be gone.
 * @throws {KvsError} `BAD_OPTION` if that file cannot be read, or is empty.
 */
export async function loginOptionsOf(
  config: ServerConfig,
  hasAccounts: boolean,
  jwt: JwtOptions | undefined,
): Promise<LoginOptions> {
  const { login: mode, firstAdmin: name = "", firstAdminPasswordFile = "" } = config;
  const options = {
    mode,
    jwt,
    adminCertificate: config.adminCertificate || undefined,
    visitorDatabase: config.visitorDatabase || undefined,
  };
  if (name === "" || hasAccounts) return options;
  const content = await readText("firstAdminPasswordFile", firstAdminPasswordFile);
  const password = content.replace(/^\uFEFF|\r?\n$/g, ""); // as editors and `echo` write it
  return { ...options, firstAdministrator: { name, password } };
}

/** @throws {KvsError} `BAD_OPTION` if the file of keys cannot be read, or is empty. */
export async function jwtOptionsOf(
  config: ServerConfig,
  files: SettingFiles,
): Promise<JwtOptions | undefined> {
  const { jwtIssuer: issuer = "", jwtAudience: audience = "" } = config;
  const { jwtKeysFile = "", jwtKeysUrl = "" } = config;
  if (issuer === "") return undefined;
  return {
    issuer,
    audience,
    algorithms: config.jwtAlgorithms?.split(",").map((name) => name.trim()),
    ...(jwtKeysFile === "" ? { keys: jwtKeysUrl } : await followJwtKeys(jwtKeysFile, files)),
    clockToleranceMs: config.jwtClockTolerance,
    rolesClaim: config.jwtRolesClaim,
    ruledDatabase: config.jwtRuledDatabase || undefined,
    requiredClaims: claimValuesOf(config.jwtRequiredClaims),
    refusedClaims: claimValuesOf(config.jwtRefusedClaims),
  };
}

/** The server parses the first content when it starts. */
async function followJwtKeys(
  path: string,
  files: SettingFiles,
): Promise<Pick<JwtOptions, "keys" | "keysVersion">> {
  const current = files.follow("jwtKeysFile", {
    text: await readText("jwtKeysFile", path),
    parse: (content) => content,
    check: async (content) => void (await parseJwtKeys(content, false)),
    withdrawn: '{"keys":[]}',
  });
  return { keys: async () => current(), keysVersion: current };
}

async function readText(name: keyof LoginConfig, path: string): Promise<string> {
  const setting = LOGIN_SETTINGS[name].path;
  const content = await readFile(path, "utf8").catch(({ code }: NodeJS.ErrnoException) => {
    throw badArgument(setting, `${setting}: cannot read ${path} (${code})`);
  });
  if (content.trim() === "") throw badArgument(setting, `${setting}: ${path} is empty`);
  return content;
}
