/** A search as the URL has it, the pipeline that runs it, and the results of that pipeline. */
import {
  type AnyDocument,
  Binary,
  type DocumentValue,
  entriesOf,
  memberOf,
  toPlain,
} from "@kvs/codec/internal";
import { BadValue, readValue } from "../../values/read-value.ts";
import type { IndexDescription, SearchHighlight } from "@kvs/protocol";

export const PAGE_HITS = 20;
/** Each page ranks all results before it, so the pages end somewhere. */
export const PAGES_MAX = 50;
/** In BSON's binary vector, the first byte tells the type of the elements, and they begin at the third. */
const ELEMENT_BYTES: ReadonlyMap<number | undefined, number> = new Map([
  [0x27, 4],
  [0x03, 1],
]);

/** An index of the kind `search`, or one field of an index of the kind `vector`. */
export interface Searchable {
  /** What the URL and the list of choices call it. */
  readonly title: string;
  readonly name: string;
  /** Absent for an index of words. */
  readonly vectorPath: string | undefined;
  readonly isReady: boolean;
}

/** A member of the answer of `GET …/indexes`. */
export type ListedIndex = Pick<IndexDescription, "name" | "key" | "state" | "hidden">;

export function searchKindOf(orders: readonly unknown[]): "search" | "vector" | undefined {
  return (["search", "vector"] as const).find((kind) => orders.includes(kind));
}

/** Those that are ready come first, and among them the indexes of words. */
export function searchablesOf(indexes: readonly ListedIndex[]): Searchable[] {
  const all = indexes.flatMap(({ name, key, state, hidden }): Searchable[] => {
    const kind = hidden === true ? undefined : searchKindOf(Object.values(key));
    const paths = Object.keys(key).filter((path) => key[path] === "vector");
    return (kind === "search" ? [undefined] : kind === "vector" ? paths : []).map((vectorPath) => ({
      title: paths.length > 1 ? `${name}: ${vectorPath}` : name,
      name,
      vectorPath,
      isReady: state === "ready",
    }));
  });
  const rank = ({ isReady, vectorPath }: Searchable): number =>
    (isReady ? 0 : 2) + (vectorPath === undefined ? 0 : 1);
  // While an index is being replaced, its name is listed twice.
  return all
    .toSorted((left, right) => rank(left) - rank(right))
    .filter(({ title }, at, sorted) => sorted.findIndex((each) => each.title === title) === at);
}

/** What was typed for a vector index. A list is a vector, and everything else the `_id` of the document that has one. */
export function readExample(text: string): { vector: DocumentValue } | { id: DocumentValue } {
  try {
    const value = readValue(text);
    return Array.isArray(value) ? { vector: value } : { id: value };
  } catch (error) {
    if (!(error instanceof BadValue) || text.trimStart().startsWith("[")) throw error;
    return { id: text.trim() }; // an id is often typed without its quotes
  }
}

/** The number of dimensions of a stored vector; `undefined` for another value. */
export function dimensionsOf(value: DocumentValue | undefined): number | undefined {
  if (Array.isArray(value)) return value.length;
  if (!(value instanceof Binary)) return undefined;
  const elementBytes = ELEMENT_BYTES.get(value.bytes[0]);
  return elementBytes && (value.bytes.length - 2) / elementBytes;
}

export interface Search {
  readonly index: Searchable;
  /** Words, or a vector. Without it, the first documents that have a vector are listed, so that one can be picked. */
  readonly query: DocumentValue | undefined;
  readonly filter: AnyDocument | undefined;
  /** From 1. */
  readonly page: number;
}

/** The stages that give one page, and one more document if there is a next page. */
export function stagesOf({ index, query, filter, page }: Search): AnyDocument[] {
  const { name, vectorPath: path } = index;
  const skip = (page - 1) * PAGE_HITS;
  const paging = [...(skip > 0 ? [{ $skip: skip }] : []), { $limit: PAGE_HITS + 1 }];
  const shared = { index: name, ...(filter && { filter }) };
  if (path === undefined) {
    const $search = { ...shared, searchBox: { query }, highlight: {} };
    const shown = {
      score: { $meta: "searchScore" },
      highlights: { $meta: "searchHighlights" },
      count: "$$SEARCH_META.count",
    };
    return [{ $search }, ...paging, { $replaceWith: { ...shown, document: "$$ROOT" } }];
  }
  if (query === undefined) {
    const $match = { $and: [{ [path]: { $exists: true } }, filter ?? {}] };
    return [{ $match }, ...paging, { $replaceWith: { document: "$$ROOT" } }];
  }
  const $vectorSearch = { ...shared, path, queryVector: query, limit: skip + PAGE_HITS + 1 };
  const $replaceWith = { score: { $meta: "vectorSearchScore" }, document: "$$ROOT" };
  return [{ $vectorSearch }, ...paging, { $replaceWith }];
}

export type Highlight = Omit<SearchHighlight, "score">;

export interface Hit {
  readonly document: AnyDocument;
  readonly id: DocumentValue;
  readonly score: number | undefined;
  readonly highlights: readonly Highlight[];
  /** Of all matches. The server counts exactly up to a limit, and gives a lower bound beyond it. */
  readonly count: number | undefined;
}

/** @param result A document that the stages of `stagesOf` have given. */
export function hitOf(result: AnyDocument): Hit {
  const { document, ...rest } = Object.fromEntries(entriesOf(result));
  const { score, highlights, count } = toPlain(rest) as {
    score?: number;
    highlights?: Highlight[];
    count?: { lowerBound?: number };
  };
  return {
    document: document as AnyDocument,
    id: memberOf(document as AnyDocument, "_id")!,
    score,
    highlights: highlights ?? [],
    count: count?.lowerBound,
  };
}

/** Whether a text ends within a word. One letter has too many completions to help. */
export function isCompletable(text: string): boolean {
  return /[\p{L}\p{N}\p{M}]{2}$/u.test(text);
}

/** The `page` of a URL, which may have been edited. */
export function pageOf(text: string | undefined): number {
  return Math.min(Math.max(Math.trunc(Number(text)) || 1, 1), PAGES_MAX);
}
