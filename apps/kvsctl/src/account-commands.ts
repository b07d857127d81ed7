/** The commands `user`, `role` and `api-key`. */
import { durationMsOf } from "@kvs/env";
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
  addUserCommands(program.command("user").description("users, their passwords and roles"), add);
  addRoleCommands(program.command("role").description("roles and their grants"), add);
  addKeyCommands(program.command("api-key").description("keys with which programs log in"), add);
}

function addUserCommands(user: Command, add: Add): void {
  add(user, "list", "print all users", (all) => all.listUsers);
  withPassword(
    withTenant(withRights(add(user, "create <name>", "create a user", (all) => all.createUser))),
  ).option("--certificate-only", "give the user no password");
  withPassword(
    add(
      user,
      "set-password [name]",
      "set a user's password; without a name, your own",
      (all) => all.setPassword,
    ),
  );
  add(user, "grant <name> <roles...>", "add roles, such as read or write@shop", (all) => all.grant);
  add(user, "revoke <name> <roles...>", "take roles away", (all) => all.revoke);
  withLimits(add(user, "set-limits <name>", "replace a user's limits", (all) => all.limitUser));
  add(
    user,
    "disable <name>",
    "end a user's connections, and refuse its logins",
    (all) => all.disable,
  );
  add(user, "enable <name>", "let a disabled user log in again", (all) => all.enable);
  add(user, "delete <name>", "remove a user", (all) => all.removeUser);
}

function addRoleCommands(role: Command, add: Add): void {
  add(role, "list", "print all roles", (all) => all.listRoles);
  add(
    role,
    "set <name> <grants...>",
    "define a role; a grant is ACCESS[@DATABASE[/COLLECTION]][:OPERATION,…], * is any database",
    (all) => all.setRole,
  );
  add(role, "delete <name>", "remove a role that nobody holds", (all) => all.removeRole);
}

function addKeyCommands(key: Command, add: Add): void {
  add(key, "list", "print all keys, without their secrets", (all) => all.listKeys);
  withRights(
    withTenant(
      add(key, "create <name>", "create a key, and print it once", (all) => all.createKey),
    ),
  ).option(
    "--expires <time>",
    "the key's lifetime, such as 90d, 12h or 30m (default: never)",
    duration,
  );
  withRights(
    add(key, "set <name>", "add roles, take roles away, or replace limits", (all) => all.changeKey),
  ).option("--without-role <role>", "a role to take away; may be repeated", gather);
  add(key, "delete <name>", "remove a key, and end its connections", (all) => all.revokeKey);
}

function withPassword(command: Command): Command {
  return command.option(
    "--password-stdin",
    "read the new password from standard input (default: KVS_NEW_PASSWORD, or a prompt)",
  );
}

function withRights(command: Command): Command {
  const help = "a role, such as read or write@shop; may be repeated";
  return withLimits(command.option("--role <role>", help, gather));
}

function withTenant(command: Command): Command {
  return command.option("--tenant <name>", "bind it to a tenant, whose quotas it shares");
}

function withLimits(command: Command): Command {
  const names = "requestsPerSecond, bytesPerSecond, connections, queryMemoryBytes";
  return command.option(
    "--limit <name=number>",
    `one of ${names}; sizes accept units, such as 4MB; may be repeated`,
    limit,
  );
}

function gather(text: string, before: readonly string[] = []): string[] {
  return [...before, text];
}

function limit(text: string, before: object = {}): object {
  const [, name = "", amount = ""] = /^(\w+)=(.+)$/.exec(text) ?? [];
  if (/^\d+$/.test(amount)) return { ...before, [name]: Number(amount) };
  if (/bytes/i.test(name)) return { ...before, [name]: size(amount) };
  throw new InvalidArgumentError("It is NAME=NUMBER, such as connections=10.");
}

function duration(text: string): number {
  const ms = durationMsOf(text) ?? 0;
  if (ms >= 60_000) return ms;
  throw new InvalidArgumentError("It is a time such as 90d, 12h or 30m.");
}
