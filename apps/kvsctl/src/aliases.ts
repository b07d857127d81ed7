/** The released names of renamed commands. They keep working, but help and completion omit them. */
import { assert } from "@kvs/env";
import { type Command, Option } from "commander";

/** Maps a command to the released name of its last word. */
const RELEASED_NAMES: Readonly<Record<string, string>> = {
  "index set": "change",
  "index delete": "drop",
  "schema show": "get",
  "schema delete": "drop",
  "rules delete": "drop",
  migration: "migrations",
  "collection set": "change",
  "change-log show": "status",
  "cluster list": "members",
  certificate: "certificates",
  "certificate create-authority": "authority",
  "certificate create-node": "node",
  "certificate create-client": "client",
  "user set-password": "password",
  "user set-limits": "limit",
  "user delete": "remove",
  "role delete": "remove",
  "api-key set": "change",
  "api-key delete": "revoke",
  "tenant set-password": "password",
  "tenant delete": "drop",
  "encryption-key": "keys",
  "encryption-key create": "new",
  "txn list": "in-doubt",
};

/** The released spelling of a renamed option. Completion omits it, unlike other hidden options. */
export class ReleasedOption extends Option {}

/** Adds the released names of commands that were renamed within their group. */
export function addAliases(program: Command): void {
  for (const [path, name] of Object.entries(RELEASED_NAMES)) findCommand(program, path).alias(name);
}

/**
 * Creates a command that moved into a group, and a hidden top-level command with its released usage.
 * The caller must give both the same options and action. A commander alias cannot cross groups.
 */
export function movedCommand(group: Command, usage: string, releasedUsage: string): Command[] {
  return [group.command(usage), group.parent!.command(releasedUsage, { hidden: true })];
}

/** Returns the command at a path such as `index create`. */
export function findCommand(program: Command, path: string): Command {
  return path.split(" ").reduce((parent, name) => {
    const command = parent.commands.find((each) => each.name() === name);
    assert(command !== undefined, "the command exists");
    return command;
  }, program);
}
