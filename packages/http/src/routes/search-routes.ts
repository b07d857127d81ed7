import { type DocumentValue, decodeExact, entriesOf, memberOf, toPlain } from "@kvs/codec/internal";
import { KvsError } from "@kvs/env";
import {
  CURSOR_BATCH_BYTES,
  FOUND_LIMITS,
  OpenBatches,
  searchRequest,
} from "@kvs/protocol/internal";
import type { Call } from "../call.ts";
import { type Reply, json } from "../reply.ts";
import type { Members } from "../request-input.ts";
import { COLLECTION, type Route } from "../route.ts";
import {
  COUNT,
  EXPRESSIONS,
  FLAG,
  type Fields,
  NUMBER,
  OBJECT,
  type Schema,
  TEXT,
  choice,
  described,
  input,
  listOf,
  output,
} from "../schema.ts";
import { DOCUMENT, FILTER, SORT } from "./query-routes.ts";

/** An answer has all its hits, and is made in memory. */
const ANSWER_BYTES_MAX: number = 20 << 20;
const BATCH_HITS = 500;

const PATHS: Schema = { type: ["string", "array"], items: TEXT };
const TYPED = described(TEXT, "The search text, as the user typed it.");

const SHARED: Fields = {
  filter: FILTER,
  limit: COUNT,
  index: described(
    TEXT,
    "The index to use. Default: the index named default, or the only index of its kind.",
  ),
  maxTimeMS: COUNT,
};
const BY_WORDS: Fields = {
  ...SHARED,
  skip: COUNT,
  sort: SORT,
  projection: EXPRESSIONS,
  total: described(FLAG, "Whether to count all matches."),
  syntax: choice("simple", "lucene"),
  match: described(
    choice("all", "any"),
    "Whether a document must contain all of the words, or any of them.",
  ),
  fuzzy: described(FLAG, "Whether to tolerate typos."),
  prefix: described(FLAG, "Whether to match the last word as a prefix."),
};
const BY_VECTOR: Fields = {
  vector: described({ type: ["array", "object"] }, "An array of numbers, or a BSON binary vector."),
  vectorIndex: TEXT,
  vectorField: TEXT,
  nearest: described(
    COUNT,
    "How many nearest neighbors of the vector count as matches. Default: 100.",
  ),
  exhaustive: described(FLAG, "Whether to compare the vector with every document."),
  weights: input({}, { text: NUMBER, vector: NUMBER }),
};
const FIELDS_IN_URL = described(TEXT, "The fields to search, separated by commas.");

const HIGHLIGHT = output({
  path: TEXT,
  score: NUMBER,
  texts: listOf(output({ value: TEXT, type: choice("hit", "text") })),
});
const RESULT: Schema = {
  title: "SearchResult",
  ...output(
    {
      hits: listOf(output({ document: DOCUMENT, score: NUMBER, highlights: listOf(HIGHLIGHT) })),
      facets: described(OBJECT, "For each field, a list of objects with value and count."),
    },
    { total: COUNT },
  ),
};

export const SEARCH_ROUTES: readonly Route[] = [
  {
    name: "searchByWords",
    at: `GET ${COLLECTION}/search`,
    summary:
      "Searches for the words in the URL, best match first. Without words, only the filter applies.",
    requests: ["search"],
    query: {
      q: TYPED,
      ...BY_WORDS,
      fields: FIELDS_IN_URL,
      highlight: FLAG,
      facets: described(TEXT, "The fields to count the matches by, separated by commas."),
    },
    answers: { 200: RESULT },
    run(call) {
      const { q: text = "", facets, highlight } = call.asked.query;
      return search(call, { text, ...inUrl(call, BY_WORDS), highlight, facets: listIn(facets) });
    },
  },
  {
    name: "search",
    at: `POST ${COLLECTION}/search`,
    summary: "Searches by words, by a vector, or by both, best match first.",
    requests: ["search"],
    body: input(
      {},
      {
        text: TYPED,
        ...BY_WORDS,
        fields: PATHS,
        highlight: { type: ["boolean", "string", "array"], items: TEXT },
        facets: described(
          { type: ["array", "object"], items: TEXT },
          "A list of fields, or an object with limit or boundaries for each field.",
        ),
        ...BY_VECTOR,
        collation: OBJECT,
        comment: TEXT,
      },
    ),
    answers: { 200: RESULT },
    run: (call) => search(call, call.body()),
  },
  {
    name: "complete",
    at: `GET ${COLLECTION}/search/completions`,
    summary: "Suggests completions for the last word of the search text.",
    requests: ["search"],
    query: {
      q: TYPED,
      ...SHARED,
      fields: FIELDS_IN_URL,
      whole: described(FLAG, "Whether to return whole field values, such as titles."),
    },
    answers: { 200: output({ completions: listOf(output({ text: TEXT, count: COUNT })) }) },
    async run(call) {
      const { q: complete = "", whole } = call.asked.query;
      const found = await answerTo(call, { complete, ...inUrl(call, SHARED), whole });
      return json({ completions: found.map(toPlain) });
    },
  },
];

/** The parameters with these names, and `fields`. A URL also has those of every route, such as `format`. */
function inUrl({ asked: { query } }: Call, names: Fields): Members {
  const own = Object.entries(query).filter(([name]) => Object.hasOwn(names, name));
  return { ...Object.fromEntries(own), fields: listIn(query["fields"]) };
}

function listIn(parameter: unknown): string[] | undefined {
  const names = (parameter as string | undefined)?.split(",").map((name) => name.trim());
  return parameter === "" ? undefined : names;
}

async function search(call: Call, options: Members): Promise<Reply> {
  const [summary, ...found] = await answerTo(call, options);
  const hits = found.map((hit) => ({
    document: call.data(at(hit, "document")),
    score: toPlain(at(hit, "score")),
    highlights: toPlain(at(hit, "highlights")),
  }));
  const facets = entriesOf(at(summary!, "facets") as never).map(([path, buckets]) => {
    const shown = (buckets as readonly DocumentValue[]).map((bucket) => ({
      value: call.data(at(bucket, "value")),
      count: at(bucket, "count"),
    }));
    return [path, shown] as const;
  });
  return json({ hits, total: at(summary!, "total"), facets: new Map(facets) });
}

function at(document: DocumentValue, name: string): DocumentValue {
  return memberOf(document as never, name)!;
}

async function answerTo(call: Call, options: Members): Promise<DocumentValue[]> {
  const batches = new OpenBatches(call.execute(searchRequest(call.collectionName, options), {}));
  const documents: DocumentValue[] = [];
  try {
    for (let bytes = 0; ; call.requireTime()) {
      const { items, isEnd } = await batches.next(BATCH_HITS, CURSOR_BATCH_BYTES);
      for (const { data } of items) {
        bytes += data.length;
        documents.push(decodeExact(data, FOUND_LIMITS));
      }
      if (bytes > ANSWER_BYTES_MAX) throw tooLarge();
      if (isEnd) return documents;
    }
  } finally {
    await batches.close();
  }
}

function tooLarge(): Error {
  const message = `the search results exceed the response limit of ${ANSWER_BYTES_MAX} bytes; lower the limit, or use a projection`;
  return new KvsError("QUERY_RESULT_TOO_LARGE", message, { outcome: "none" });
}
