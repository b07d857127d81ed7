import { KvsError } from "@kvs/env";
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import type { AutomaticAuth, CreateUser, MongoMemoryServerOpts } from "./options.ts";

/** What the server's thread needs to know of the options. */
export interface Settings {
  readonly host: string;
  /** Absolute; `undefined` for data in memory. */
  readonly folder: string | undefined;
  readonly setName: string | undefined;
  readonly seed: number | undefined;
  /** Whether `configureFailPoint` is answered. */
  readonly hasTestCommands: boolean;
  /** Of `--setParameter`, as they were written. */
  readonly parameters: readonly (readonly [name: string, value: string])[];
  /** The administrator first. Without any, nobody needs to log in. */
  readonly users: readonly User[];
}

export interface User {
  readonly name: string;
  readonly password: string;
  /** As KVS writes them. */
  readonly roles: readonly string[];
}

/** Flags of `mongod` that a test would miss. */
const REFUSED_FLAG =
  /^(?:-f$|--(?:auth|keyFile|tls|ssl|replSet|port|dbpath|bind_ip|config|shardsvr|notablescan))/u;

const PARAMETER = /--setParameter[ =](\w+)=(\S*)/gu;

/** The nearest role of KVS for each of MongoDB's. One that ends in `@` is held in one database. */
const ROLES: ReadonlyMap<string, string> = new Map([
  ["read", "read@"],
  ["readWrite", "readWrite@"],
  ["dbAdmin", "admin@"],
  ["dbOwner", "admin@"],
  ["readAnyDatabase", "read"],
  ["readWriteAnyDatabase", "readWrite"],
  ["dbAdminAnyDatabase", "admin"],
  ["clusterMonitor", "monitor"],
  ["root", "admin"],
]);

/** @throws {KvsError} `BAD_OPTION`. */
export function settingsOf(
  { instance = {}, seed }: MongoMemoryServerOpts,
  auth: Required<AutomaticAuth> | undefined,
): Settings {
  const { args = [] } = instance;
  const flag = args.find((each) => REFUSED_FLAG.test(each));
  if (flag !== undefined) {
    throw badOption(
      `${flag} in instance.args is not supported, because KVS does not run mongod; use the equivalent options instead`,
    );
  }
  const folder = instance.dbPath ? resolve(instance.dbPath) : undefined;
  if (folder !== undefined && existsSync(join(folder, "WiredTiger"))) {
    const advice = "choose another folder, and move the data with mongodump and mongorestore";
    throw badOption(`${folder} contains MongoDB data files, which KVS cannot read; ${advice}`);
  }
  if (seed !== undefined) checkSeed(seed, folder);
  const root = auth && { name: auth.customRootName, password: auth.customRootPwd };
  const given = root ? [{ ...root, roles: ["admin"] }, ...auth.extraUsers.map(userOf)] : [];
  const users = oneForEachName(given);
  const host = hostOf(instance.ip ?? "127.0.0.1");
  const flags = args.join(" ").matchAll(PARAMETER);
  const parameters = Array.from(flags, ([, name, value]) => [name!, value!] as const);
  const hasTestCommands = ["1", "true"].includes(
    new Map(parameters).get("enableTestCommands") ?? "",
  );
  return { host, folder, setName: instance.replSet, seed, hasTestCommands, parameters, users };
}

function checkSeed(seed: number, folder: string | undefined): void {
  if (!Number.isSafeInteger(seed) || seed < 0)
    throw badOption('"seed" must be a non-negative integer');
  if (folder === undefined) return;
  throw badOption(
    '"seed" cannot be used with "dbPath", because it would generate ids that are already stored; remove one of them',
  );
}

/** `mongod` takes a list. One socket can serve it if it has an address that stands for all. */
function hostOf(ip: string): string {
  const hosts = ip.split(",");
  const host = hosts.length === 1 ? ip : ["::", "0.0.0.0"].find((all) => hosts.includes(all));
  if (host === undefined) throw badOption("instance.ip must be a single address, but got several");
  return host;
}

function userOf(user: CreateUser): User {
  const { createUser: name, pwd: password, database = "admin" } = user;
  if (user.authenticationRestrictions?.length) {
    throw badOption(`the user ${name} has authenticationRestrictions, which are not supported`);
  }
  const roles = [user.roles].flat().map((given) => {
    const { role, db } = typeof given === "string" ? { role: given, db: database } : given;
    const own = ROLES.get(role);
    if (own !== undefined) return own.endsWith("@") ? own + db : own;
    throw badOption(`the role ${role} is not supported; use ${[...ROLES.keys()].join(", ")}`);
  });
  return { name, password, roles: [...new Set(roles)] };
}

/**
 * MongoDB has users in each database, and KVS has one list. Users that share name and password become one with the roles of
 * all. Otherwise only the first can log in.
 */
function oneForEachName(users: readonly User[]): User[] {
  const byName = new Map<string, User>();
  for (const user of users) {
    const { name, password } = user;
    const first = byName.get(name);
    if (first === undefined) {
      byName.set(name, user);
      continue;
    }
    const isSame = first.password === password;
    if (isSame) byName.set(name, { ...user, roles: [...new Set([...first.roles, ...user.roles])] });
    const effect = isSame
      ? "they are merged into one user with the roles of both"
      : "only the first can log in";
    warn(
      `two users are named ${name}, but KVS users are server-wide, so ${effect}; rename one of them`,
    );
  }
  return [...byName.values()];
}

/** Tells the author of the tests of a difference from MongoDB. */
export function warn(message: string): void {
  process.emitWarning(message, { type: "KvsMemoryServerWarning" });
}

export function badOption(message: string): KvsError<"BAD_OPTION"> {
  return new KvsError("BAD_OPTION", message, { outcome: "none" });
}

/**
 * - `MEMORY_SERVER_STATE`: the `MongoMemoryServer` or `MongoMemoryReplSet` is in the wrong state for this call; start or
 *   stop it first.
 *
 * @throws {KvsError} unless `state` is one of those allowed.
 */
export function requireState(call: string, state: string, ...allowed: readonly string[]): void {
  if (allowed.includes(state)) return;
  const message = `${call} requires the server's state to be ${allowed.join(" or ")}, but it is ${state}`;
  throw new KvsError("MEMORY_SERVER_STATE", message, { outcome: "none", details: { state } });
}
