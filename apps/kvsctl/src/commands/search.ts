/** `search`: by words, by a vector, or by both. */
import { type AnyDocument, Binary, entriesOf, memberOf, toJson } from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env";
import type { SearchHighlight, SearchHit, SearchQuery } from "@kvs/protocol";
import { CommandFailure, type Invocation, missingCollection, requireName } from "../invocation.ts";
import { withSource } from "../with-source.ts";
import { jsonOrFile, parseNumbers, parseObject } from "../json-arguments.ts";
import { type Output, type Span } from "../output.ts";

const PASSAGES_MAX = 3;
/** So much of a passage is shown on each side of a word that was found. */
const CONTEXT_CHARACTERS = 60;
/** A longer list of numbers is taken for a vector, which tells a reader nothing. */
const NUMBERS_MAX = 8;
const INDENT = "    ";

export interface SearchFlags extends Pick<
  SearchQuery,
  "limit" | "skip" | "match" | "syntax" | "fuzzy" | "index" | "vectorIndex"
> {
  /** JSON, the name of a file, or `-`. */
  readonly vector?: string;
  readonly filter?: string;
  /** Paths between commas. */
  readonly fields?: string;
}

/** Prints the hits for a person on a terminal, and otherwise one JSON value a line. */
export async function search(
  invocation: Invocation,
  collection: string,
  text: string,
  flags: SearchFlags,
): Promise<void> {
  requireName(collection);
  const query = await queryOf(text, flags);
  const { output } = invocation;
  return withSource(invocation, async (database) => {
    const { hits } = await database
      .collection(collection)
      .search(query)
      .catch(async (error: unknown) => {
        const missing =
          isKvsError(error, "INDEX_NOT_FOUND") && (await missingCollection(database, collection));
        throw typeof missing === "string" ? new CommandFailure(missing, { cause: error }) : error;
      });
    if (output.isJson || !output.isTerminal) for (const hit of hits) await output.value(hit);
    else await printHits(output, hits, flags.skip ?? 0);
  });
}

async function queryOf(text: string, flags: SearchFlags): Promise<SearchQuery> {
  const { vector, filter, fields, limit, skip, match, syntax, fuzzy, index, vectorIndex } = flags;
  const query = {
    ...(text !== "" && { text, highlight: true }),
    vector: vector && parseNumbers(await jsonOrFile(vector), "a vector such as [0.1,0.7]"),
    filter: filter && parseObject(filter, 'a filter such as {"year":{"$gt":2000}}'),
    fields: fields?.split(",").map((path) => path.trim()),
    limit,
    skip,
    match,
    syntax,
    fuzzy,
    index,
    vectorIndex,
  };
  return Object.fromEntries(Object.entries(query).filter(([, value]) => value !== undefined));
}

/** @param skip How many hits come before these. */
export async function printHits(
  output: Output,
  hits: readonly SearchHit<object>[],
  skip: number,
): Promise<void> {
  if (hits.length === 0) return output.line("(no results)");
  for (const [at, { document, score, highlights }] of hits.entries()) {
    const id = toJson(memberOf(document as AnyDocument, "_id"));
    await output.styled([
      { text: `${skip + at + 1}. `.padEnd(INDENT.length) },
      { text: id, style: "bold" },
      { text: `  score ${score.toPrecision(3)}`, style: "dim" },
    ]);
    for (const highlight of highlights.slice(0, PASSAGES_MAX))
      await output.styled(spansOf(highlight));
    const line = output.fitted(INDENT + summaryOf(document as AnyDocument));
    await output.styled([{ text: line, ...(highlights.length > 0 && { style: "dim" }) }]);
  }
}

function spansOf({ path, texts }: SearchHighlight): Span[] {
  const spans = texts.map(({ value, type }, at): Span => {
    const text = value.replaceAll(/\s+/g, " ");
    if (type === "hit") return { text, style: "found" };
    const start = at === 0 ? "" : text.slice(0, CONTEXT_CHARACTERS);
    const end = at === texts.length - 1 ? "" : text.slice(-CONTEXT_CHARACTERS);
    return { text: start.length + end.length < text.length ? `${start}…${end}` : text };
  });
  return [{ text: `${INDENT}${path.replaceAll(/\s/g, " ")}: ` }, ...spans];
}

function summaryOf(document: AnyDocument): string {
  const isVector = (value: unknown): boolean =>
    value instanceof Binary ||
    (Array.isArray(value) && value.length > NUMBERS_MAX && typeof value[0] === "number");
  const told = entriesOf(document).filter(([name, value]) => name !== "_id" && !isVector(value));
  return toJson(new Map(told));
}
