/** The rules for the documents of a collection: docs/rules.md. */
import { existsSync } from "node:fs";
import { type AnyDocument, entriesIn, memberOf, toJson } from "@kvs/codec/internal";
import type { Database, DocumentRules } from "@kvs/protocol";
import { executorOf } from "../collection-copy.ts";
import { documentsOf, resolveId } from "../document-ids.ts";
import {
  CommandFailure,
  type Invocation,
  callersPath,
  missingCollection,
  requireName,
} from "../invocation.ts";
import { jsonOrFile, parseObject } from "../json-arguments.ts";
import { withSource } from "../with-source.ts";
import { quoted } from "./completion.ts";

export function showRules(invocation: Invocation, collection: string): Promise<void> {
  return withSource(invocation, async (database) => {
    requireName(collection);
    // `database.collections` would give plain numbers, and reorder members whose names are digits.
    const [found] = await executorOf(database).execute(
      { type: "collections", name: collection },
      {},
    );
    if (found?.rules === undefined) throw await noRules(database, collection);
    await invocation.output.value(found.rules);
  });
}

/** @param given JSON, or the name of a file. */
export async function setRules(
  invocation: Invocation,
  collection: string,
  given: string,
): Promise<void> {
  const { output } = invocation;
  requireName(collection);
  const rules = parseRules(await jsonOrFile(given));
  const set = async (database: Database): Promise<void> => {
    const isNew = (await missingCollection(database, collection)) !== undefined;
    const advice = await database.collection(collection).setRules(rules);
    if (output.isJson) return output.value(advice);
    await output.line(`set the rules of ${isNew ? "the new collection " : ""}${collection}`);
    for (const { collection: name, key } of advice.suggestedIndexes)
      await output.line(
        `the rules need an index: kvsctl index create ${shellWord(name)} ${shellWord(toJson(key))}`,
      );
    for (const warning of advice.warnings) await output.line(`warning: ${warning}`);
  };
  return withSource(invocation, set);
}

export function dropRules(invocation: Invocation, collection: string): Promise<void> {
  const { output } = invocation;
  const drop = async (database: Database): Promise<void> => {
    if (!(await database.collection(collection).dropRules()))
      throw await noRules(database, collection);
    await (output.isJson
      ? output.value({ dropped: true })
      : output.say(`deleted the rules of ${collection}; ruled callers can no longer access it`));
  };
  return withSource(invocation, drop);
}

/** A refusal is an answer, so only an absent document gives the exit code 1. */
export async function explainRules(
  invocation: Invocation,
  collection: string,
  id: string,
  given: string,
): Promise<void> {
  const { output } = invocation;
  const claims = await readClaims(given);
  return withSource(invocation, async (database) => {
    const documents = documentsOf(database, collection);
    if ((await documents.rules()) === undefined) throw await noRules(database, collection);
    const explanation = await documents.explainRules(await resolveId(documents, id), claims);
    if (!explanation.exists) process.exitCode = 1;
    if (output.isJson) return output.value(explanation);
    const writes = explanation.update
      ? (["insert", "update", "delete"] as const)
      : ["write" as const];
    for (const use of ["read", ...writes] as const) {
      const verdict = explanation[use];
      if (verdict === undefined) continue;
      const { isAllowed, reason } = verdict;
      await output.line(`${use}: ${isAllowed ? "allowed" : `refused, because ${reason}`}`);
    }
    for (const { name, value } of explanation.variables)
      await output.line(`  ${name} is ${value === null ? "missing" : toJson(value)}`);
  });
}

/** The error does not repeat the word, which may be a token. */
async function readClaims(given: string): Promise<AnyDocument> {
  const wanted = `claims such as '{"sub":"ada"}'`;
  if (!/^\s*[{[]|^-$/.test(given) && !existsSync(callersPath(given)))
    throw new CommandFailure(`--as must be ${wanted}, or a file that contains them`);
  return parseObject(await jsonOrFile(given), wanted);
}

function parseRules(text: string): DocumentRules {
  refuseExpanded(text, []); // the shell may also have removed the quotes
  const rules = parseObject(text, 'rules such as {"read":{"owner":"$$user.sub"}}');
  refuseExpanded(
    text,
    entriesIn(memberOf(rules, "let")).map(([name]) => name),
  );
  return rules as DocumentRules;
}

/** An expanded variable is a valid text, so the database would take it, and a `$ne` with it would allow everything. */
function refuseExpanded(text: string, lookups: readonly string[]): void {
  for (const [word, start, name = ""] of text.matchAll(
    /(?<=["':[{,\s])(\d+|\$)(\p{L}[\p{L}\d_.]*)/gu,
  )) {
    const isUnusedLookup = lookups.includes(name) && !text.includes(`$$${name}`);
    if (!name.startsWith("user.") && name !== "NOW" && !isUnusedLookup) continue;
    const cause =
      start === "$"
        ? "a variable must begin with $$; in a Makefile or a Compose file, write $$$$"
        : "a shell has replaced $$ with its process id; use single quotes, or <<'EOF' for a here-document";
    throw new CommandFailure(`the rules contain ${word} instead of $$${name}: ${cause}`);
  }
}

function shellWord(text: string): string {
  return /^[\w.-]+$/.test(text) ? text : quoted(text);
}

async function noRules(database: Database, collection: string): Promise<CommandFailure> {
  return new CommandFailure(
    (await missingCollection(database, collection)) ??
      `${collection} has no rules, so ruled callers cannot access it; add rules with kvsctl rules set`,
  );
}
