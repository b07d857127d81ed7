/** The request of `collection.search` and `collection.complete`. The database checks its options, and builds pipelines from them. */
import { Binary, concatBytes, encodeDocument } from "@kvs/codec/internal";
import type { CompleteOptions, SearchQuery } from "../data/search.ts";
import type { Batches } from "../executors/executor.ts";
import { DOCUMENTS } from "./answer-formats.ts";
import { Encoded, type FoundDocument } from "../data/encoded.ts";
import { QUERY_LIMITS, checkMember } from "./query-document.ts";
import { type RequestRows, obeys } from "./request-row.ts";

export interface SearchRequest {
  readonly type: "search";
  readonly collection: string;
  /** An encoded `SearchQuery`, or `CompleteOptions` with the typed text in `complete`. */
  readonly search: Encoded;
}

export interface SearchAnswers {
  /** For a search, one document with `total` and `facets`, and then each `SearchHit`. Otherwise each `Completion`. */
  readonly search: Batches<FoundDocument>;
}

/** BSON's binary vector has the subtype 9. Its bytes begin with the type of its elements, and their padding. */
const VECTOR_SUBTYPE = 9;
const FLOAT32 = 0x27;

/** @throws {KvsError} `QUERY_BAD_OPERAND` for `undefined` within an option; `QUERY_TOO_DEEP`, `QUERY_TOO_LARGE`, `CODEC_…`. */
export function searchRequest(
  collection: string,
  given: SearchQuery | (CompleteOptions & { readonly complete: string }),
): SearchRequest {
  const members: Record<string, unknown> = { ...given };
  // A page that cuts its input to a length may cut an emoji in two, and no text of a search box is an error.
  for (const name of ["text", "complete"])
    if (typeof members[name] === "string") members[name] = members[name].toWellFormed();
  const { vector } = given as SearchQuery;
  // Not `instanceof`: under Jest, an array may come from another context.
  if (ArrayBuffer.isView(vector)) {
    const elements = new Uint8Array(new Float32Array(vector).buffer);
    members["vector"] = new Binary(
      concatBytes([Uint8Array.of(FLOAT32, 0), elements]),
      VECTOR_SUBTYPE,
    );
  }
  for (const [name, member] of Object.entries(members)) checkMember(name, member);
  const search = new Encoded(encodeDocument(members as never, QUERY_LIMITS));
  return { type: "search", collection, search };
}

export const SEARCH_ROWS: RequestRows<{ search: 86 }> = {
  search: {
    code: 86,
    underRules: obeys,
    forTenants: "always",
    access: "read",
    scope: "data",
    targets: [{ scope: "collection", operation: "find" }],
    audit: { values: ({ search }) => ({ search }) },
    fields: 2,
    write(frame, { collection, search }) {
      frame.text(collection);
      frame.bytes(search.bytes);
    },
    read: (reader) => ({
      type: "search",
      collection: reader.text(),
      search: new Encoded(reader.bytes()),
    }),
    answer: DOCUMENTS,
  },
};
