/**
 * Notices commands that KVS accepts and MongoDB refuses. Tests of such a command pass on KVS, and the application then fails
 * on MongoDB. Applications may rely on them, so they are reported and not refused.
 */
import { type DocumentValue, entriesIn, entriesOf, bsonTypeOf } from "@kvs/codec/internal";
import { isKvsError, quote } from "@kvs/env/internal";
import type { Command, Scope } from "../command.ts";
import { memberOf } from "../hello.ts";
import { Members, collectionOf, firstStage, glanceAt, membersOf } from "./members.ts";

/** The members of `find` for which MongoDB takes no null. For the others null means the default. */
const OF_FIND = ["filter", "sort", "projection", "hint", "collation", "singleBatch"];

/** Gets one sentence for each such command. The same kind of difference has the same `kind`. */
export type DifferenceListener = (kind: string, message: string) => void;

/** Reports what MongoDB would refuse of a command. It throws nothing for a command that is wrong: its handler does that. */
export async function reportDifferences(
  command: Command,
  scope: Scope,
  report: DifferenceListener,
): Promise<void> {
  try {
    const [option] = nullOptionsOf(command);
    if (option !== undefined) {
      const message = `MongoDB rejects ${command.name} with ${option}: null, but KVS ignores the null; omit the option`;
      report(`null in ${command.name}`, message);
    }
    const field = await unboundTextPrefixOf(command, scope);
    if (field !== undefined) {
      const message =
        `MongoDB rejects a $text query without an equality condition on ${quote(field)}, ` +
        "a prefix field of the text index; add that condition";
      report("prefix of a text index", message);
    }
    if (await isSearchIndexOfNoCollection(command, scope)) {
      const message =
        `Atlas rejects a search index on the nonexistent collection ${quote(collectionOf(command))}, ` +
        "but KVS creates the collection; create the collection first";
      report("search index without a collection", message);
    }
  } catch (error) {
    if (!isKvsError(error)) throw error;
  }
}

async function isSearchIndexOfNoCollection(command: Command, scope: Scope): Promise<boolean> {
  if (command.name !== "createSearchIndexes") return false;
  const request = { type: "collections", name: collectionOf(command) } as const;
  return (await scope.executor.execute(request, scope.context)).length === 0;
}

function nullOptionsOf(command: Command): readonly string[] {
  if (command.name === "find")
    return nullsOf(membersOf(command)).filter((name) => OF_FIND.includes(name));
  if (command.name !== "createIndexes") return [];
  return (command.body.list("indexes") ?? []).flatMap((index) =>
    nullsOf(Members.within(index, "")),
  );
}

function nullsOf(members: Members): string[] {
  return members.names.filter((name) => members.stored(name) === undefined);
}

/** The first field before the text of a compound text index that a `$text` query does not compare with one value. */
async function unboundTextPrefixOf(command: Command, scope: Scope): Promise<string | undefined> {
  const conditions = conditionsOf(filterOf(command));
  if (!conditions.some(([name]) => name === "$text")) return undefined;
  const request = { type: "indexes", collection: collectionOf(command) } as const;
  const indexes = await scope.executor.execute(request, scope.context);
  const fields = entriesOf(
    indexes.find(({ key }) => Object.values(key).includes("text"))?.key ?? {},
  );
  const prefix = fields.slice(
    0,
    Math.max(
      0,
      fields.findIndex(([, order]) => order === "text"),
    ),
  );
  const isBound = (path: string): boolean =>
    conditions.some(([name, condition]) => name === path && isEquality(condition));
  return prefix.find(([path]) => !isBound(path))?.[0];
}

function filterOf(command: Command): DocumentValue | undefined {
  const { name } = command;
  if (name === "aggregate") return memberOf(glanceAt(firstStage(command, "$match")), "$match");
  if (name === "find") return glanceAt(membersOf(command).document("filter"));
  const hasQuery = name === "count" || name === "distinct" || name === "findAndModify";
  return hasQuery ? glanceAt(membersOf(command).document("query")) : undefined;
}

/** The conditions that every match meets: those of the filter, and of its `$and`s. */
function conditionsOf(filter: DocumentValue | undefined): [string, DocumentValue][] {
  return entriesIn(filter).flatMap(([name, value]) =>
    name === "$and"
      ? [value].flat().flatMap(conditionsOf)
      : [[name, value] as [string, DocumentValue]],
  );
}

function isEquality(condition: DocumentValue): boolean {
  const operators = entriesIn(condition).filter(([name]) => name.startsWith("$"));
  if (operators.length === 0) return bsonTypeOf(condition) !== "regex";
  return operators.some(
    ([name, operand]) => name === "$eq" || (name === "$in" && [operand].flat().length === 1),
  );
}
