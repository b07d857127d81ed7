/** The commands `user`, `role` and `api-key`. */
import { durationMsOf } from "@kvs/env/internal";
import { type Command, InvalidArgumentError } from "commander";
import type * as Accounts from "./commands/accounts.ts";
import type { Invocation } from "./invocation.ts";
import { size } from "./quantity-arguments.ts";

type Commands = typeof Accounts;
/** What a command does with its words, the first of which is a name. */
type Action = (
  invocation: Invocation,
  words: string[],
  flags: Accounts.AccountFlags,
) => Promise<void>;
/** Adds a command to a group. */
type Add = (
  group: Command,
  usage: string,
  help: string,
  pick: (all: Commands) => Action,
) => Command;

export function addAccountCommands(
  program: Command,
  invocationOf: (command: Command) => Invocation,
): void {
  const add: Add = (group, usage, help, pick) => {
    const command = group.command(usage).description(help);
    return command.action(async () => {
      const action = pick(await import("./commands/accounts.ts"));
      await action(invocationOf(command), command.args, command.opts());
    });
  };
  addUserCommands(
    program.command("user").description("manage users, their passwords and their roles"),
    add,
  );
  addRoleCommands(program.command("role").description("manage roles and their grants"), add);
  addKeyCommands(
    program.command("api-key").description("manage the API keys that programs use to log in"),
    add,
  );
}

function addUserCommands(user: Command, add: Add): void {
  add(user, "list", "list all users", (all) => all.listUsers);
  const create =
    "create a user; the first account must be an administrator (--role admin), and creating it turns login on for all clients";
  withPassword(
    withTenant(withRights(add(user, "create <name>", create, (all) => all.createUser))),
  ).option("--certificate-only", "create the user without a password, for login by certificate");
  withPassword(
    add(
      user,
      "set-password [name]",
      "set a user's password (default: your own)",
      (all) => all.setPassword,
    ),
  );
  add(
    user,
    "grant <name> <roles...>",
    "grant roles to a user, such as read or write@shop",
    (all) => all.grant,
  );
  add(user, "revoke <name> <roles...>", "revoke roles from a user", (all) => all.revoke);
  withLimits(add(user, "set-limits <name>", "change a user's limits", (all) => all.limitUser));
  add(
    user,
    "disable <name>",
    "close a user's connections, and reject new logins",
    (all) => all.disable,
  );
  add(user, "enable <name>", "let a disabled user log in again", (all) => all.enable);
  add(user, "delete <name>", "delete a user", (all) => all.removeUser);
}

function addRoleCommands(role: Command, add: Add): void {
  add(role, "list", "list all roles", (all) => all.listRoles);
  add(
    role,
    "set <name> <grants...>",
    "create or replace a role; a grant is ACCESS[@DATABASE[/COLLECTION]][:OPERATION,…], and * means any database",
    (all) => all.setRole,
  );
  add(
    role,
    "delete <name>",
    "delete a role that is not granted to any account",
    (all) => all.removeRole,
  );
}

function addKeyCommands(key: Command, add: Add): void {
  add(key, "list", "list all API keys, without their secrets", (all) => all.listKeys);
  withRights(
    withTenant(
      add(key, "create <name>", "create an API key, and print it once", (all) => all.createKey),
    ),
  ).option(
    "--expires <time>",
    "expire the key after this duration, such as 90d, 12h or 30m (default: never)",
    duration,
  );
  withRights(
    add(
      key,
      "set <name>",
      "grant or revoke an API key's roles, or change its limits",
      (all) => all.changeKey,
    ),
  ).option("--without-role <role>", "revoke this role; may be repeated", gather);
  add(key, "delete <name>", "delete an API key, and close its connections", (all) => all.revokeKey);
}

function withPassword(command: Command): Command {
  return command.option(
    "--password-stdin",
    "read the new password from standard input (default: KVS_NEW_PASSWORD, or a prompt)",
  );
}

function withRights(command: Command): Command {
  const help = "grant this role, such as read or write@shop; may be repeated";
  return withLimits(command.option("--role <role>", help, gather));
}

function withTenant(command: Command): Command {
  return command.option(
    "--tenant <name>",
    "assign the account to this tenant, whose quotas it shares",
  );
}

function withLimits(command: Command): Command {
  const names = "requestsPerSecond, bytesPerSecond, connections, queryMemoryBytes";
  return command.option(
    "--limit <name=number>",
    `set one of the limits ${names}; sizes accept units, such as 4MB; "default" restores the server's limit; may be repeated`,
    limit,
  );
}

function gather(text: string, before: readonly string[] = []): string[] {
  return [...before, text];
}

function limit(text: string, before: object = {}): object {
  const [, name = "", amount = ""] = /^(\w+)=(.+)$/.exec(text) ?? [];
  if (amount === "default") return { ...before, [name]: null };
  if (/^\d+$/.test(amount)) return { ...before, [name]: Number(amount) };
  if (/bytes/i.test(name)) return { ...before, [name]: size(amount) };
  throw new InvalidArgumentError("It must be NAME=NUMBER, such as connections=10.");
}

function duration(text: string): number {
  const ms = durationMsOf(text) ?? 0;
  if (ms >= 60_000) return ms;
  throw new InvalidArgumentError("It must be a duration such as 90d, 12h or 30m.");
}
