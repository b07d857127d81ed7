import {
  type AnyDocument,
  type DocumentValue,
  documentOf,
  entriesOf,
  isDocument,
  toPlain,
} from "@kvs/codec/internal";
import { closestName } from "@kvs/env/internal";
import type { FindQuery, LiveResult } from "@kvs/protocol";
import { documentsOf, idAsText } from "../document-ids.ts";
import { CommandFailure, type Invocation, noteIfMissing, requireName } from "../invocation.ts";
import { requireWriters, withSource } from "../with-source.ts";
import { parseObject } from "../json-arguments.ts";
import type { JsonFlags, Output } from "../output.ts";

/** Documents shown on a terminal unless the query has a limit. */
const TERMINAL_DOCUMENTS = 50;

export interface FindFlags extends JsonFlags {
  readonly limit?: number;
  readonly page?: boolean;
  readonly after?: string;
  readonly live?: boolean;
  readonly tail?: boolean;
}

/** Prints the documents that a query finds. */
export function find(
  invocation: Invocation,
  collection: string,
  query: string,
  flags: FindFlags,
): Promise<void> {
  requireName(collection);
  const { output } = invocation;
  const given = queryOf(parseObject(query, 'a query such as {"filter":{"age":{"$gt":30}}}'));
  if (flags.page === true || (flags.after ?? given.after) !== undefined)
    return page(invocation, collection, given, flags);
  if (flags.tail === true) return tail(invocation, collection, given, flags);
  const wanted = flags.limit ?? given.limit; // the flags hold those of all commands, too
  const isShort = isTable(output, flags) && wanted === undefined;
  const limit = isShort ? TERMINAL_DOCUMENTS + 1 : wanted;
  const asked: FindQuery = { ...given, ...(limit === undefined ? {} : { limit }) };
  return withSource(invocation, async (database, folder) => {
    if (flags.live === true) requireWriters("--live", folder);
    const exact = flags.extendedJson !== undefined;
    const found = database.collection(collection).find(asked, { exact });
    const more = isShort ? "--limit N shows more" : undefined;
    if (flags.live === true) {
      await noteIfMissing(database, collection);
      await printLive(output, found.live(), { ...flags, more });
    } else if (!(await printDocuments(output, found, { ...flags, more })))
      await noteIfMissing(database, collection);
  });
}

/** A terminal gets a table with the token below it. A program gets one value with both. */
function page(
  invocation: Invocation,
  collection: string,
  given: FindQuery,
  flags: FindFlags,
): Promise<void> {
  if (flags.live === true || flags.tail === true)
    throw new CommandFailure("--page and --after cannot be used with --live or --tail");
  const { output } = invocation;
  const query = {
    ...given,
    limit: flags.limit ?? given.limit ?? 0,
    after: flags.after ?? given.after,
  };
  return withSource(invocation, async (database) => {
    const exact = flags.extendedJson !== undefined;
    const { documents, next = null } = await database
      .collection(collection)
      .find(query, { exact })
      .page();
    if (isTable(output, flags)) {
      await printDocuments(output, documents, { ...flags, more: undefined });
      if (next !== null) await output.line(`next page: --after ${next}`);
    } else await output.value({ documents, next }, flags.extendedJson);
    if (documents.length === 0) await noteIfMissing(database, collection);
  });
}

/** Prints one document a line, also on a terminal, until Ctrl-C or the limit. */
function tail(
  invocation: Invocation,
  collection: string,
  { limit, ...query }: FindQuery,
  flags: FindFlags,
): Promise<void> {
  if (flags.live === true) throw new CommandFailure("--tail and --live cannot be used together");
  const { output } = invocation;
  const wanted = flags.limit ?? limit;
  return withSource(invocation, async (database, folder) => {
    requireWriters("--tail", folder);
    const exact = flags.extendedJson !== undefined;
    let count = 0;
    for await (const document of database.collection(collection).find(query, { exact }).tail()) {
      await output.value(document, flags.extendedJson);
      await output.flush();
      if (++count === wanted) return;
    }
  });
}

/** A terminal gets a table for each result. A program gets the first result, and then the changes. */
async function printLive(
  output: Output,
  results: AsyncIterable<LiveResult<object>>,
  flags: PrintFlags,
): Promise<void> {
  let isFirst = true;
  for await (const { version, documents, changes } of results) {
    if (isTable(output, flags)) {
      await output.line(`${isFirst ? "" : "\n"}version ${version}`);
      await printDocuments(output, documents, flags);
    } else {
      const line = isFirst ? { version, documents } : { version, changes };
      await output.value(line, flags.extendedJson);
    }
    await output.flush();
    isFirst = false;
  }
}

type PrintFlags = JsonFlags & { readonly more: string | undefined };

/**
 * Prints a table on a terminal, and otherwise one JSON value a line.
 *
 * @param flags With `more`, a table ends after the first documents, and this advice says how to see the others.
 * @returns Whether there were any.
 */
export async function printDocuments(
  output: Output,
  documents: AsyncIterable<object> | Iterable<object>,
  flags: PrintFlags,
): Promise<boolean> {
  const rows: object[] = [];
  let count = 0;
  for await (const document of documents) {
    count++;
    if (!isTable(output, flags)) await output.value(document, flags.extendedJson);
    else if (flags.more === undefined || count <= TERMINAL_DOCUMENTS) rows.push(document);
    else break;
  }
  if (!isTable(output, flags)) return count > 0;
  await (count === 0 ? output.say("nothing found") : output.documents(rows));
  if (count > rows.length)
    await output.line(`(showing the first ${TERMINAL_DOCUMENTS}; ${flags.more})`);
  return count > 0;
}

function isTable(output: Output, { extendedJson }: JsonFlags): boolean {
  return output.isTerminal && !output.isJson && extendedJson === undefined;
}

/** Stores a document. */
export function insert(
  invocation: Invocation,
  collection: string,
  document: string,
): Promise<void> {
  requireName(collection);
  const parsed = parseObject(document, 'a document such as {"name":"Ada"}');
  return withSource(invocation, async (database) => {
    const id = await documentsOf(database, collection).insert(parsed);
    if (invocation.output.isJson) await invocation.output.value({ _id: id });
    else await invocation.output.say(`inserted ${idAsText(id)}`);
  });
}

/** Widths count in a filter and in variables only: a limit of 1e3 is 1000. */
export function queryOf(given: AnyDocument): FindQuery {
  const query = Object.fromEntries(
    entriesOf(given).map(([name, value]) => [
      name,
      name === "filter" || name === "let" ? value : plainMembers(value),
    ]),
  );
  checkMembers(query);
  return query;
}

/** Keeps the order of the names, which is that of a sort. */
export function plainMembers(value: DocumentValue): DocumentValue {
  if (!isDocument(value)) return toPlain(value);
  return documentOf(entriesOf(value).map(([name, member]) => [name, toPlain(member)]));
}

export const QUERY_MEMBERS: readonly string[] =
  "filter sort skip limit projection collation let hint maxTimeMS comment after".split(" ");

function checkMembers(query: object): void {
  for (const name of Object.keys(query)) {
    if (QUERY_MEMBERS.includes(name)) continue;
    const closest = closestName(name, QUERY_MEMBERS);
    const advice =
      closest === undefined
        ? `put conditions in "filter": {"filter":{"${name}":…}}`
        : `did you mean "${closest}"?`;
    throw new CommandFailure(
      `unknown query option "${name}" (expected one of ${QUERY_MEMBERS.join(", ")}); ${advice}`,
    );
  }
}
