import { text as readText } from "node:stream/consumers";
import type { CallerLimits, Grant, Users } from "@kvs/protocol";
import { askNewPassword, askPerson } from "../ask-person.ts";
import { CommandFailure, type Invocation, withDatabase } from "../invocation.ts";

export interface AccountFlags {
  readonly role?: readonly string[];
  readonly withoutRole?: readonly string[];
  readonly limit?: CallerLimits;
  readonly tenant?: string;
  /** Milliseconds from now. */
  readonly expires?: number;
  readonly passwordStdin?: boolean;
  readonly certificateOnly?: boolean;
}

type Action = (invocation: Invocation, words: string[], flags: AccountFlags) => Promise<void>;

interface Change extends AccountFlags {
  readonly name: string;
  /** The words after the name. */
  readonly rest: string[];
}

export const createUser: Action = changing("user", "created", async (users, change) => {
  if (change.certificateOnly === true && change.passwordStdin === true) {
    throw new CommandFailure("--certificate-only and --password-stdin cannot be used together");
  }
  const password = change.certificateOnly === true ? undefined : await newPassword(change);
  const { name, role: roles, limit: limits, tenant } = change;
  await users.create(name, { password, roles, limits, ...(tenant !== undefined && { tenant }) });
});

export const grant: Action = changing("user", "changed", (users, { name, rest }) =>
  users.grant(name, ...rest),
);

export const revoke: Action = changing("user", "changed", (users, { name, rest }) =>
  users.revoke(name, ...rest),
);

export const limitUser: Action = changing("user", "changed", (users, { name, limit }) => {
  if (limit === undefined)
    throw new CommandFailure("you must pass --limit NAME=NUMBER, or --limit NAME=default");
  return users.change(name, { limits: limit });
});

export const disable: Action = changing("user", "disabled", (users, { name }) =>
  users.change(name, { isDisabled: true }),
);

export const enable: Action = changing("user", "enabled", (users, { name }) =>
  users.change(name, { isDisabled: false }),
);

export const removeUser: Action = changing("user", "removed", (users, { name }) =>
  users.remove(name),
);

export const setRole: Action = changing("role", "set", (users, { name, rest }) =>
  users.setRole(name, rest.map(parseGrant)),
);

export const removeRole: Action = changing("role", "removed", (users, { name }) =>
  users.removeRole(name),
);

export const changeKey: Action = changing("API key", "changed", (users, change) => {
  const { name, role, withoutRole, limit } = change;
  return users.changeApiKey(name, { grant: role, revoke: withoutRole, limits: limit });
});

export const revokeKey: Action = changing("API key", "revoked", (users, { name }) =>
  users.revokeApiKey(name),
);

/** With a name an administrator sets that user's password. Without one the caller proves its own old one. */
export const setPassword: Action = (invocation, [name], flags) =>
  withDatabase(invocation, async (database) => {
    const users = database.users();
    if (name === undefined)
      await users.changePassword(await oldPassword(invocation), await newPassword(flags));
    else await users.change(name, { password: await newPassword(flags) });
    await tell(invocation, {
      what: "user",
      name: name ?? database.whoami().name,
      outcome: "changed",
    });
  });

/** Only the key goes to standard output, so that a script can take it. */
export const createKey: Action = (
  invocation,
  [name = ""],
  { role: roles, limit: limits, expires, tenant },
) =>
  withDatabase(invocation, async (database) => {
    const { output } = invocation;
    const expiry = expires === undefined ? {} : { expiresAtMs: Date.now() + expires };
    const key = await database
      .users()
      .createApiKey(name, { roles, limits, ...(tenant !== undefined && { tenant }), ...expiry });
    await (output.isJson ? output.value({ name, key, ...expiry }) : output.line(key));
    if (output.isTerminal) process.stderr.write("save this key now: it cannot be shown again\n");
  });

export const listUsers: Action = listing(
  (users) => users.list(),
  ["name", "roles", "login", "limits"],
  ({ name, roles, hasPassword, isDisabled, limits }) => {
    const login = isDisabled ? "disabled" : hasPassword ? "password" : "certificate";
    return [[name, roles.join(" "), login, showLimits(limits)]];
  },
);

export const listRoles: Action = listing(
  (users) => users.roles(),
  ["role", "grant"],
  ({ name, grants }) =>
    grants.length === 0 ? [[name, ""]] : grants.map((each) => [name, showGrant(each)]),
);

export const listKeys: Action = listing(
  (users) => users.apiKeys(),
  ["name", "id", "roles", "expires", "limits"],
  ({ name, id, roles, expiresAtMs, limits }) => {
    const expires = expiresAtMs === undefined ? "never" : new Date(expiresAtMs).toISOString();
    return [[name, id, roles.join(" "), expires, showLimits(limits)]];
  },
);

function changing(
  what: string,
  outcome: string,
  body: (users: Users, change: Change) => Promise<void>,
): Action {
  return (invocation, [name = "", ...rest], flags) =>
    withDatabase(invocation, async (database) => {
      await body(database.users(), { ...flags, name, rest });
      await tell(invocation, { what, name, outcome });
    });
}

async function tell(
  { output }: Invocation,
  { what, name, outcome }: Readonly<Record<"what" | "name" | "outcome", string>>,
): Promise<void> {
  if (output.isJson) await output.value({ name, outcome });
  await output.say(`${outcome} ${what} ${name}`);
}

function listing<T>(
  list: (users: Users) => Promise<T[]>,
  headings: readonly string[],
  rowsOf: (item: T) => string[][],
): Action {
  return (invocation) =>
    withDatabase(invocation, async (database) => {
      const { output } = invocation;
      const items = await list(database.users());
      if (output.isJson) for (const item of items) await output.value(item);
      else if (items.length === 0) await output.say("none found");
      else await output.table(headings, items.flatMap(rowsOf));
    });
}

async function newPassword({ passwordStdin }: AccountFlags): Promise<string> {
  if (passwordStdin === true) return (await readText(process.stdin)).replace(/\r?\n$/, "");
  const otherWay = "set KVS_NEW_PASSWORD to the new password, or pass --password-stdin";
  return process.env["KVS_NEW_PASSWORD"] || askNewPassword(otherWay);
}

/** The password of the login, unless that was by certificate or by the URL. */
async function oldPassword({ options }: Invocation): Promise<string> {
  const password = (await options.credentials?.(options.url))?.password;
  const otherWay = "set KVS_PASSWORD to the old password";
  return password ?? (process.env["KVS_PASSWORD"] || askPerson("Old password: ", otherWay, true));
}

/** `write@shop/orders:insert,update`, or `read@shop/"log:2026"`. The database checks the names. */
function parseGrant(text: string): Grant {
  const [, access, database, collection, operations] =
    /^(read|write|ruled|admin)(?:@("[^"]+"|[^/:"]+)(?:\/("(?:[^"\\]|\\["\\])+"|[^:"]+))?)?(?::(.+))?$/.exec(
      text,
    ) ?? [];
  if (access === undefined) {
    const examples = "read, admin@shop, write@shop/orders:insert, read@*/prices";
    throw new CommandFailure(`invalid grant ${JSON.stringify(text)}; examples: ${examples}`);
  }
  return {
    access: access as Grant["access"],
    database: database === "*" ? undefined : database?.replaceAll('"', ""),
    collection:
      collection?.startsWith('"') === true
        ? collection.slice(1, -1).replaceAll(/\\(.)/g, "$1")
        : collection,
    operations: operations?.split(","),
  };
}

function showGrant({ access, database, collection, operations }: Grant): string {
  const name = /[:"]/.test(collection ?? "") ? JSON.stringify(collection) : collection;
  const within = database?.includes(":") === true ? `"${database}"` : database;
  const place = name === undefined ? within : `${within ?? "*"}/${name}`;
  return `${access}${place === undefined ? "" : `@${place}`}${operations === undefined ? "" : `:${operations.join()}`}`;
}

function showLimits(limits: CallerLimits): string {
  return Object.entries(limits)
    .map(([name, amount]) => `${name}=${String(amount)}`)
    .join(" ");
}
