/** The one use of `applyOps` that needs no oplog: `mongorestore --preserveUUID` creates each collection with it. */
import { UUID } from "@kvs/codec";
import type { Command, CommandBody, Reply, Scope } from "../command.ts";
import { create, requireAdmin, splitNamespace } from "./catalog.ts";
import { NO_OPLOG, mongoError, unsupported } from "./errors.ts";
import { Members, membersOf } from "./members.ts";

/** @param ofCreate The members that the command `create` takes. */
export async function applyOps(
  command: Command,
  scope: Scope,
  ofCreate: ReadonlySet<string>,
): Promise<Reply> {
  requireAdmin(command);
  if (membersOf(command).array(command.name) === undefined)
    membersOf(command).missing(command.name);
  // All are checked before the first takes effect.
  const creations = command.body.list(command.name)!.map((entry) => creationOf(entry, ofCreate));
  for (const { database, body, uuid } of creations) {
    await scope.within!(database, (executor) =>
      create({ ...command, name: "create", database, body }, { ...scope, executor }, uuid),
    );
  }
  return { applied: creations.length, results: creations.map(() => true) };
}

interface Creation {
  readonly database: string;
  readonly body: CommandBody;
  readonly uuid: string | undefined;
}

function creationOf(entry: Uint8Array, ofCreate: ReadonlySet<string>): Creation {
  const members = Members.within(entry, "applyOps");
  const given = members.text("op") === "c" ? members.document("o") : undefined;
  const options = given && Members.within(given, "applyOps.o");
  if (options?.names[0] !== "create")
    throw unsupported("applyOps, except to create a collection", NO_OPLOG);
  options.only(ofCreate);
  const [database] = splitNamespace(members.text("ns") ?? members.missing("ns"));
  const uuid = members.value("ui");
  if (uuid !== undefined && !(uuid instanceof UUID))
    throw mongoError("TypeMismatch", "applyOps.ui must be a UUID");
  const body: CommandBody = {
    names: options.names,
    stored: (name) => options.stored(name),
    value: (name) => options.value(name),
    list: () => undefined,
  };
  return { database, body, uuid: uuid?.toString().replaceAll("-", "") };
}
