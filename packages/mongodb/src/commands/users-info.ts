/** `usersInfo`, which the shell's `getUsers()` and `getUser()` send. */
import {
  type DocumentObject,
  type DocumentValue,
  type Turns,
  isDocument,
} from "@kvs/codec/internal";
import {
  CURSOR_BATCH_BYTES,
  CURSOR_BATCH_DEFAULT,
  type UserDescription,
  splitHeldRole,
} from "@kvs/protocol/internal";
import type { Command, Reply, Scope } from "../command.ts";
import { memberOf } from "../hello.ts";
import { mongoError } from "./errors.ts";
import { type Members, membersOf, numberIn } from "./members.ts";
import { privilegesOf } from "./privileges.ts";
import { matching } from "./query.ts";

/**
 * Users belong to the whole server and log in through any database, so each database lists all of them, as users of
 * `admin`. A role that is held everywhere is shown as one of `admin`, too. It needs the right to list the accounts.
 */
export async function usersInfo(command: Command, scope: Scope, turns: Turns): Promise<Reply> {
  const { executor, context } = scope;
  const members = membersOf(command);
  members.refuse("showCredentials", "showAuthenticationRestrictions");
  const filter = members.filled("filter") && members.value("filter");
  const wanted = namesIn(members.value(command.name) ?? members.missing(command.name));
  const showsPrivileges = asksForPrivileges(members, wanted !== undefined);
  const listed = await executor.execute({ type: "accounts", of: "users" }, context);
  const users: Reply[] = [];
  try {
    for (let isEnd = false; !isEnd;) {
      const step = await listed.next(CURSOR_BATCH_DEFAULT, CURSOR_BATCH_BYTES);
      for (const account of step.items) {
        if (!("hasPassword" in account) || wanted?.has(account.name) === false) continue;
        users.push(describe(account, command, showsPrivileges));
        await turns.wait();
      }
      ({ isEnd } = step);
    }
    if (filter === undefined) return { users };
    return { users: await matching(command, scope, users as DocumentObject[], filter) };
  } finally {
    await listed.close();
  }
}

function asksForPrivileges(members: Members, hasNames: boolean): boolean {
  if (!members.isGiven("showPrivileges") || members.flag("showPrivileges") !== true) return false;
  if (hasNames && members.stored("filter") === undefined) return true;
  throw mongoError(
    "IllegalOperation",
    "showPrivileges requires specific user names, and cannot be combined with a filter",
  );
}

function describe(account: UserDescription, { caller }: Command, showsPrivileges: boolean): Reply {
  const roles = account.roles
    .map(splitHeldRole)
    .map(({ role, database }) => ({ role, db: database ?? "admin" }));
  const mechanisms = account.hasPassword ? ["SCRAM-SHA-256"] : ["external"];
  const user = { _id: `admin.${account.name}`, user: account.name, db: "admin", roles, mechanisms };
  const rights = showsPrivileges ? caller.rightsOfRoles?.(account.roles) : undefined;
  if (rights === undefined) return user;
  return {
    ...user,
    inheritedRoles: roles,
    inheritedPrivileges: privilegesOf(rights),
    inheritedAuthenticationRestrictions: [],
  };
}

/** `undefined` stands for all. */
function namesIn(selector: DocumentValue): ReadonlySet<string> | undefined {
  if (numberIn(selector) !== undefined || memberOf(selector, "forAllDBs") === true)
    return undefined;
  const names = [selector].flat().map((each) => (isDocument(each) ? memberOf(each, "user") : each));
  if (names.every((name) => typeof name === "string")) return new Set(names);
  throw mongoError(
    "BadValue",
    "usersInfo must be 1, a user name, {user, db}, or an array of names or {user, db} documents",
  );
}
