/** `count`, `distinct`, `aggregate` and `explain`. Ctrl-C ends the process, and the server then stops the query. */
import { type AnyDocument, entriesOf } from "@kvs/codec/internal";
import type { Database, FindQuery } from "@kvs/protocol";
import { CommandFailure, type Invocation, noteIfMissing, requireName } from "../invocation.ts";
import { withSource } from "../with-source.ts";
import { jsonOrFile, parseList, parseObject, parseObjectOrList } from "../json-arguments.ts";
import type { JsonFlags } from "../output.ts";
import { QUERY_MEMBERS, plainMembers, printDocuments, queryOf } from "./documents.ts";
import { pipelineTree, queryTree } from "./plan-tree.ts";

const FILTER = 'a filter such as {"age":{"$gt":30}}';
const PIPELINE = 'a pipeline such as [{"$sortByCount":"$country"}]';

export interface QueryFlags extends JsonFlags {
  /** The name of an index, or its fields as JSON. */
  readonly hint?: string;
  readonly collation?: string;
  readonly let?: string;
}

export function count(
  invocation: Invocation,
  collection: string,
  filter: string | undefined,
  flags: QueryFlags,
): Promise<void> {
  requireName(collection);
  const parsed = parseObject(filter ?? "{}", FILTER);
  const options = queryOptionsOf(flags);
  return withSource(invocation, async (database) => {
    const found = await database.collection(collection).countDocuments(parsed, options);
    if (found === 0) await noteIfMissing(database, collection);
    await invocation.output.value(found);
  });
}

/** Prints one JSON value a line. */
export function distinct(
  invocation: Invocation,
  collection: string,
  { field, filter }: { readonly field: string; readonly filter: string | undefined },
  { extendedJson }: JsonFlags,
): Promise<void> {
  requireName(collection);
  const parsed = parseObject(filter ?? "{}", FILTER);
  return withSource(invocation, async (database) => {
    const exact = extendedJson !== undefined;
    const values = await database.collection(collection).distinct(field, parsed, { exact });
    if (values.length === 0) await noteIfMissing(database, collection);
    for (const value of values) await invocation.output.value(value, extendedJson);
  });
}

/** @param given JSON, the name of a file, or `-`. Without it, the pipeline comes from standard input. */
export async function aggregate(
  invocation: Invocation,
  collection: string,
  given: string | undefined,
  flags: QueryFlags,
): Promise<void> {
  requireName(collection);
  if (given === undefined && process.stdin.isTTY) {
    throw new CommandFailure(`expected ${PIPELINE}, or the name of a file that contains one`);
  }
  const pipeline = parseList(await jsonOrFile(given ?? "-"), PIPELINE);
  const options = { ...queryOptionsOf(flags), exact: flags.extendedJson !== undefined };
  const [lastStage] = entriesOf(pipeline.at(-1) ?? {})[0] ?? [];
  const isWritable = lastStage === "$out" || lastStage === "$merge";
  const run = async (database: Database): Promise<void> => {
    const results = database.collection(collection).aggregate<object>(pipeline, options);
    if (isWritable) {
      await results.toArray();
      await noteIfMissing(database, collection);
      return invocation.output.say(`${lastStage} has written the results`);
    }
    const more = "--json shows all";
    if (!(await printDocuments(invocation.output, results, { ...flags, more })))
      await noteIfMissing(database, collection);
  };
  return withSource(invocation, run, { isWritable });
}

/** @param given A list is a pipeline. An object with nothing but the members of `find` is its query, and any other a filter. */
export async function explain(
  invocation: Invocation,
  collection: string,
  given: string,
  flags: QueryFlags,
): Promise<void> {
  requireName(collection);
  const parsed = parseObjectOrList(await jsonOrFile(given), `${FILTER}, or ${PIPELINE}`);
  const options = queryOptionsOf(flags);
  const { output } = invocation;
  return withSource(invocation, async (database) => {
    const documents = database.collection(collection);
    const explanation = await (Array.isArray(parsed)
      ? documents.aggregate(parsed, options).explain()
      : documents.find({ ...queryOrFilter(parsed), ...options }).explain());
    if (explanation.documentsReturned === 0) await noteIfMissing(database, collection);
    if (output.isJson) return output.value(explanation);
    const lines =
      "stages" in explanation
        ? pipelineTree(collection, explanation)
        : queryTree(collection, explanation);
    await output.line(lines.join("\n"));
  });
}

function queryOrFilter(given: AnyDocument): FindQuery {
  const names = entriesOf(given).map(([name]) => name);
  // `comment` and `after` are usual fields of documents, and alone they make no query worth explaining.
  const isQuery =
    names.includes("filter") ||
    (names.every((name) => QUERY_MEMBERS.includes(name)) &&
      !["comment", "after"].includes(names.join()));
  return isQuery ? queryOf(given) : { filter: given };
}

export function queryOptionsOf(flags: QueryFlags): Pick<FindQuery, "hint" | "collation" | "let"> {
  const { hint, collation, let: variables } = flags;
  const plain = (text: string, wanted: string) => plainMembers(parseObject(text, wanted)) as never;
  return {
    ...(hint !== undefined && {
      hint: /^\s*\{/.test(hint) ? plain(hint, 'fields such as {"age":1}') : hint,
    }),
    ...(collation !== undefined && {
      collation: plain(collation, 'a collation such as {"locale":"en","strength":2}'),
    }),
    ...(variables !== undefined && {
      let: parseObject(variables, 'variables such as {"least":30}'),
    }),
  };
}
