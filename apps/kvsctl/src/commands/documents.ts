import {
  type AnyDocument,
  type DocumentValue,
  type ReadNotes,
  documentOf,
  entriesOf,
  fromJson,
  isDocument,
  toPlain,
} from "@kvs/codec";
import { closestName } from "@kvs/env";
import type { Database, FindQuery } from "@kvs/protocol";
import { documentsOf, idAsText } from "../document-ids.ts";
import {
  CommandFailure,
  type Invocation,
  noteIfMissing,
  noteLosses,
  requireName,
  withDatabase,
} from "../invocation.ts";
import type { OfflineFlags } from "./encryption.ts";
import type { JsonFlags } from "../output.ts";

/** Documents shown on a terminal unless the query has a limit. */
const TERMINAL_DOCUMENTS = 50;

export interface FindFlags extends JsonFlags, Partial<OfflineFlags> {
  /** With `dataDir`: which of its databases. */
  readonly database?: string;
  readonly limit?: number;
}

/** Prints the documents that a query finds: a table on a terminal, else one JSON value a line. */
export function find(
  invocation: Invocation,
  collection: string,
  query: string,
  flags: FindFlags,
): Promise<void> {
  requireName(collection);
  const { output } = invocation;
  const given = parseQuery(query);
  const limit = flags.limit ?? given.limit; // the flags hold those of all commands, too
  const parsed: FindQuery = { ...given, ...(limit === undefined ? {} : { limit }) };
  const exact = flags.extendedJson !== undefined;
  const isTable = output.isTerminal && !output.isJson && !exact;
  const isShort = isTable && parsed.limit === undefined;
  const asked = isShort ? { ...parsed, limit: TERMINAL_DOCUMENTS + 1 } : parsed;
  return withSource(invocation, flags, async (database) => {
    const found: object[] = [];
    let count = 0;
    for await (const document of database.collection(collection).find(asked, { exact })) {
      count++;
      if (isTable) found.push(document);
      else await output.value(document, flags.extendedJson);
    }
    if (count === 0) await noteIfMissing(database, collection);
    if (!isTable) return;
    if (count === 0) {
      await output.say("nothing found");
      return;
    }
    const hasMore = isShort && found.length > TERMINAL_DOCUMENTS;
    await output.documents(hasMore ? found.slice(0, -1) : found);
    if (hasMore) await output.line(`(the first ${TERMINAL_DOCUMENTS}; --limit N shows more)`);
  });
}

/** Without a folder the running server is asked. */
async function withSource(
  invocation: Invocation,
  { dataDir, ...flags }: FindFlags,
  body: (database: Database) => Promise<void>,
): Promise<void> {
  if (dataDir === undefined) {
    if (flags.database === undefined) return withDatabase(invocation, body);
    throw new CommandFailure(
      "--database goes with --data-dir; a server's database is named in --url",
    );
  }
  const { withStoppedDatabase } = await import("./stopped-data.ts"); // it loads the whole server
  return withStoppedDatabase({ dataDir, ...flags }, body);
}

/** Stores a document. */
export function insert(
  invocation: Invocation,
  collection: string,
  document: string,
): Promise<void> {
  requireName(collection);
  const parsed = parseObject(document, 'a document such as {"name":"Ada"}');
  return withDatabase(invocation, async (database) => {
    const id = await documentsOf(database, collection).insert(parsed);
    if (invocation.output.isJson) await invocation.output.value({ _id: id });
    else await invocation.output.say(`inserted ${idAsText(id)}`);
  });
}

/** Widths count in a filter only: a limit of 1e3 is 1000. */
function parseQuery(text: string): FindQuery {
  const entries = entriesOf(parseObject(text, 'a query such as {"filter":{"age":{"$gt":30}}}'));
  const query = Object.fromEntries(
    entries.map(([name, value]) => [name, name === "filter" ? value : plainMembers(value)]),
  );
  checkMembers(query);
  return query;
}

/** Keeps the order of the names, which is that of a sort. */
function plainMembers(value: DocumentValue): DocumentValue {
  if (!isDocument(value)) return toPlain(value);
  return documentOf(entriesOf(value).map(([name, member]) => [name, toPlain(member)]));
}

const QUERY_MEMBERS: readonly string[] = ["filter", "sort", "skip", "limit", "projection"];

function checkMembers(query: object): void {
  for (const name of Object.keys(query)) {
    if (QUERY_MEMBERS.includes(name)) continue;
    const closest = closestName(name, QUERY_MEMBERS);
    const advice =
      closest === undefined
        ? `conditions stand in its filter: {"filter":{"${name}":…}}`
        : `did you mean "${closest}"?`;
    throw new CommandFailure(
      `a query has no member "${name}", only ${QUERY_MEMBERS.join(", ")}; ${advice}`,
    );
  }
}

/** An object that a word of the command line holds. @throws {CommandFailure} if it holds none. */
export function parseObject(text: string, wanted: string): AnyDocument {
  const notes = { losses: [] };
  const value = parseWord(text, wanted, notes);
  if (!isDocument(value)) throw new CommandFailure(`expected ${wanted}, not ${text}`);
  noteLosses(notes);
  return value;
}

function parseWord(text: string, wanted: string, notes: ReadNotes): unknown {
  try {
    return fromJson(text, notes);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    const advice = "names and texts stand in double quotes, and all of it in single ones";
    const message = `not JSON: ${text}; expected ${wanted}\n  ${advice}`;
    throw new CommandFailure(message, { cause: error });
  }
}
