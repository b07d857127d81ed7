/** What the search asks the server. Each request is a pipeline, so it needs only the right `find`. */
import { type AnyDocument, type DocumentValue, memberOf, toPlain } from "@kvs/codec/internal";
import { type Api } from "../../api/api.ts";
import { type CollectionName, stoppable } from "../../api/documents.ts";
import { printLine } from "../../values/print-value.ts";
import { resultPages } from "../queries/use-previews.ts";
import { PAGE_HITS, type Searchable, dimensionsOf, readExample } from "./search.ts";

const COMPLETIONS_MAX = 8;
/** A completion begins without a click, and one that comes later than this helps nobody. */
const COMPLETION_MS = 5000;

/** A collection, and the means to ask about it. */
export interface Asker {
  readonly api: Api;
  readonly name: CollectionName;
  readonly signal: AbortSignal;
}

/** All results of a pipeline that has at most a page of them, and one more. The signal also stops it on the server. */
export function resultsOf(asker: Asker, pipeline: readonly object[]): Promise<AnyDocument[]> {
  return stoppable(asker.api, asker.signal, (comment) => collect(asker, { pipeline, comment }));
}

/** A text with its last word completed in several ways, the most frequent first. */
export async function completionsOf(asker: Asker, index: string, query: string): Promise<string[]> {
  const pipeline = [{ $searchMeta: { index, complete: { query, limit: COMPLETIONS_MAX } } }];
  const [found = {}] = await collect(asker, { pipeline, maxTimeMS: COMPLETION_MS });
  const { completions = [] } = toPlain(found) as { completions?: { text: string }[] };
  return completions.map(({ text }) => text);
}

/** The vector that was typed, or that of the document whose id was typed. @throws {Error} if there is none. */
export async function vectorOfText(
  asker: Asker,
  { vectorPath }: Searchable,
  text: string,
): Promise<DocumentValue> {
  const example = readExample(text);
  if ("vector" in example) return example.vector;
  const vector = await firstValue(asker, vectorPath!, { _id: { $eq: example.id } });
  if (dimensionsOf(vector) !== undefined) return vector!;
  throw new Error(
    `no document with the _id ${printLine(example.id)} has a vector in ${vectorPath}; ` +
      `enter another _id, or an array of numbers such as [0.1, 0.7]`,
  );
}

/** The value at a path in the first document that matches a filter. */
export async function firstValue(
  asker: Asker,
  path: string,
  $match: object,
): Promise<DocumentValue | undefined> {
  const pipeline = [{ $match }, { $limit: 1 }, { $project: { value: `$${path}` } }];
  const [found = {}] = await resultsOf(asker, pipeline);
  return memberOf(found, "value");
}

async function collect({ api, name, signal }: Asker, body: object): Promise<AnyDocument[]> {
  const results: AnyDocument[] = [];
  // With room for one more, the server sees the end, and keeps no cursor.
  for await (const { items } of resultPages(
    api,
    name,
    { ...body, pageSize: PAGE_HITS + 2 },
    signal,
  ))
    results.push(...items);
  return results;
}
