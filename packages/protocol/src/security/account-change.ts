/** What a change of the accounts may hold. A client checks it for a good message, and a server because it must. */
import { describeValue } from "@kvs/env/internal";
import type { AccountAction, AccountChange, Grant, NewKey } from "./accounts.ts";
import { badArgument, checkInteger, describeGiven } from "../base/arguments.ts";
import { checkLimitChanges } from "./caller-limits.ts";
import { KnownOptions } from "../base/known-options.ts";
import { checkCollectionName, checkDatabaseName } from "../base/names.ts";
import {
  SCRAM_ITERATIONS_MAX,
  SCRAM_ITERATIONS_MIN,
  SCRAM_SALT_BYTES,
  SCRAM_SHORT_SALT_BYTES,
  type ScramVerifier,
} from "./scram.ts";

/** With these bounds the rights of a connection are worked out in less than a millisecond. */
export const HELD_ROLES_MAX = 32;
const GRANTS_MAX = 100;
const OPERATIONS_MAX = 64;
/** Room for an address of electronic mail. */
const NAME_CHARACTERS_MAX = 128;
const HASH_BYTES = 32;

type Member = Exclude<keyof AccountChange, "action" | "name">;

/** The members of each action. One that is not known is refused, since it may have been meant to narrow a right. */
const MEMBERS: ReadonlyMap<unknown, readonly Member[]> = new Map<AccountAction, Member[]>([
  ["createUser", ["grant", "limits", "verifier", "tenant"]],
  ["changeUser", ["grant", "revoke", "limits", "verifier", "isDisabled"]],
  ["removeUser", []],
  ["changePassword", ["verifier", "proof"]],
  ["setRole", ["grants"]],
  ["removeRole", []],
  ["createKey", ["grant", "limits", "key", "tenant"]],
  ["changeKey", ["grant", "revoke", "limits"]],
  ["removeKey", []],
]);

const NEEDED: Partial<Readonly<Record<AccountAction, readonly Member[]>>> = {
  changePassword: ["verifier", "proof"],
  setRole: ["grants"],
  createKey: ["key"],
};

const CHECKS: { readonly [Name in Member]: (value: never) => AccountChange[Name] } = {
  grant: checkHeldRoles,
  revoke: checkHeldRoles,
  limits: checkLimitChanges,
  verifier: checkVerifier,
  isDisabled(value: unknown) {
    if (typeof value === "boolean") return value;
    throw badArgument(
      "isDisabled",
      `isDisabled must be true or false, but got ${describeGiven(value)}`,
    );
  },
  proof: (value: unknown) => checkBytes("proof", value, HASH_BYTES),
  grants: (value: readonly Grant[]) => checkList("grants", value, GRANTS_MAX).map(checkGrant),
  key: checkKey,
  tenant(name: string) {
    checkDatabaseName(name);
    return name;
  },
};

/**
 * Returns a copy of a change without absent members, with the name in the form in which it is stored.
 *
 * @throws {KvsError} `BAD_OPTION`, `BAD_DATABASE_NAME`, `QUERY_BAD_NAME`.
 */
export function checkAccountChange(given: unknown): AccountChange {
  const { action, name, ...rest } = (given ?? {}) as AccountChange;
  const members = MEMBERS.get(action);
  if (members === undefined) {
    throw badArgument("action", `unknown account action ${describeValue(action)}`);
  }
  const isRole = action === "setRole" || action === "removeRole";
  const change = { action, name: isRole ? checkRoleName(name) : checkAccountName(name) };
  for (const [key, value] of Object.entries(rest)) {
    if (value === undefined) continue;
    const member = members.find((each) => each === key);
    if (member === undefined)
      throw badArgument("change", `the action "${action}" does not accept ${describeValue(key)}`);
    Object.assign(change, { [member]: CHECKS[member](value as never) });
  }
  const missing = NEEDED[action]?.find((member) => !Object.hasOwn(change, member));
  if (missing !== undefined)
    throw badArgument(missing, `the action "${action}" requires "${missing}"`);
  return change;
}

/** The name of a user or a key as it is stored and compared: "é" is one character, however it was typed. */
export function normalAccountName(name: string): string {
  return name.normalize("NFC");
}

/** Characters that show nothing or move text, with which one name could pass for another, and space at either end. */
const HIDDEN = /[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]|^\s|\s$/u;

function checkAccountName(given: unknown): string {
  const isShort = typeof given === "string" && given.length <= 4 * NAME_CHARACTERS_MAX;
  const name = isShort ? normalAccountName(given) : "";
  if (name !== "" && name.length <= NAME_CHARACTERS_MAX && !HIDDEN.test(name)) return name;
  const rule = `1 to ${NAME_CHARACTERS_MAX} visible characters, with no space at either end`;
  throw badArgument(
    "name",
    `invalid user or API key name ${describeValue(given)}: it must have ${rule}`,
  );
}

const ROLE_NAME = /^[A-Za-z0-9_.:-]{1,64}$/;

function checkRoleName(name: unknown): string {
  if (typeof name === "string" && ROLE_NAME.test(name)) return name;
  const rule = '1 to 64 letters, digits, "_", "-", "." or ":"';
  throw badArgument("role", `invalid role name ${describeValue(name)}: it must consist of ${rule}`);
}

/** `write@shop` → the role `write` in the database `shop`. Without `@` it is held everywhere. */
export function splitHeldRole(held: string): { role: string; database: string | undefined } {
  const at = held.indexOf("@");
  if (at < 0) return { role: held, database: undefined };
  return { role: held.slice(0, at), database: held.slice(at + 1) };
}

function checkHeldRoles(roles: readonly string[]): readonly string[] {
  for (const held of checkList("roles", roles, HELD_ROLES_MAX)) {
    const { role, database } = splitHeldRole(typeof held === "string" ? held : checkRoleName(held));
    checkRoleName(role);
    if (database !== undefined) checkDatabaseName(database);
  }
  return [...new Set(roles)];
}

const GRANT: KnownOptions<Grant> = new KnownOptions("a grant", {
  access: true,
  database: true,
  collection: true,
  operations: true,
});

function checkGrant(given: Grant): Grant {
  const { access, database, collection, operations } = GRANT.read(given);
  if (!["read", "write", "ruled", "admin"].includes(access)) {
    const message = `a grant's "access" must be "read", "write", "ruled" or "admin", but got ${describeGiven(access)}`;
    throw badArgument("access", message);
  }
  if (database !== undefined) checkDatabaseName(database);
  if (collection !== undefined) checkCollectionName(collection);
  const names = operations === undefined ? [] : checkList("operations", operations, OPERATIONS_MAX);
  if (operations?.length === 0 || names.some((name) => typeof name !== "string")) {
    throw badArgument(
      "operations",
      '"operations" must be an array of names such as ["find"]; omit it to allow all operations',
    );
  }
  return {
    access,
    ...(database !== undefined && { database }),
    ...(collection !== undefined && { collection }),
    ...(operations !== undefined && { operations: [...new Set(names)] }),
  };
}

/** Returns a copy. @throws {KvsError} `BAD_OPTION`. */
export function checkVerifier(given: Partial<ScramVerifier> | null): ScramVerifier {
  const { salt, iterations = 0, storedKey, serverKey } = given ?? {};
  checkInteger("iterations", iterations, SCRAM_ITERATIONS_MIN, SCRAM_ITERATIONS_MAX);
  const isShort = salt?.length === SCRAM_SHORT_SALT_BYTES;
  return {
    salt: checkBytes("salt", salt, isShort ? SCRAM_SHORT_SALT_BYTES : SCRAM_SALT_BYTES),
    iterations,
    storedKey: checkBytes("storedKey", storedKey, HASH_BYTES),
    serverKey: checkBytes("serverKey", serverKey, HASH_BYTES),
  };
}

function checkKey(given: Partial<NewKey> | null): NewKey {
  const { id, hash, expiresAtMs } = given ?? {};
  if (typeof id !== "string" || !/^[0-9a-f]{16}$/.test(id)) {
    throw badArgument("id", "an API key id must have 16 hexadecimal digits");
  }
  checkInteger("expiresAtMs", expiresAtMs, 1, TIME_MS_MAX);
  const expiry = expiresAtMs === undefined ? {} : { expiresAtMs };
  return { id, hash: checkBytes("hash", hash, HASH_BYTES), ...expiry };
}

/** The end of the year 9999. */
const TIME_MS_MAX = 253_402_300_799_999;

/** Returns a copy, since the bytes may be a view of a frame. */
function checkBytes(name: string, value: unknown, length: number): Uint8Array {
  if (value instanceof Uint8Array && value.length === length) return Uint8Array.from(value);
  throw badArgument(name, `"${name}" must be a Uint8Array of ${length} bytes`);
}

function checkList<T>(name: string, list: readonly T[], lengthMax: number): readonly T[] {
  const given: unknown = list;
  if (!Array.isArray(given))
    throw badArgument(name, `"${name}" must be an array, but got ${describeGiven(list)}`);
  if (list.length <= lengthMax) return list;
  throw badArgument(
    name,
    `"${name}" can have at most ${lengthMax} entries, but got ${list.length}`,
  );
}
