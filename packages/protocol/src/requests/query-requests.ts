/** The requests that read the documents which a query finds. */
import type { FindQuery } from "../data/query-spelling.ts";
import type { Explanation } from "../data/explanation.ts";
import type { Batches } from "../executors/executor.ts";
import { DOCUMENTS, EXPLANATION, NUMBER } from "./answer-formats.ts";
import type { Encoded, FoundDocument } from "../data/encoded.ts";
import { readQuery, writeQuery, writeTextIfAny } from "./request-fields.ts";
import { type RequestRows, obeys } from "./request-row.ts";

export type QueryRequest =
  | ({ readonly type: "find" } & QueryFields)
  | ({ readonly type: "page" } & PageFields)
  | ({ readonly type: "count" } & QueryFields)
  | ({ readonly type: "explain" } & QueryFields)
  | ({ readonly type: "distinct"; readonly field: string } & QueryFields)
  | ({ readonly type: "tail"; readonly waitMs: number } & TailPosition & QueryFields);

/** Where a tailable cursor stands in a capped collection. Both numbers are 0 before its first step. */
export interface TailPosition {
  /** As in the collection's description. */
  readonly id: number;
  /** The sequence number of the last document that was tested. */
  readonly after: number;
  /** Tells this position from the same number on another timeline. Absent at the number 0, and if the caller has none. */
  readonly proof?: string | undefined;
}

/** The longest that one request `tail` waits for a document. */
export const TAIL_WAIT_MS = 1000;

export interface QueryFields {
  readonly collection: string;
  /** A long one that came over a wire is still encoded: decoding it takes several turns. */
  readonly query: FindQuery | Encoded;
}

interface PageFields extends QueryFields {
  /** The page ends before its limit, with the document that reaches so many bytes. 0: it does not. */
  readonly bytesMax: number;
}

export interface QueryAnswers {
  readonly find: Batches<FoundDocument>;
  /** The documents, and then one more: `{ next }`, or `{}` on the last page. */
  readonly page: Batches<FoundDocument>;
  readonly count: number;
  readonly explain: Explanation;
  /** For each value a document whose member `v` holds it. */
  readonly distinct: Batches<FoundDocument>;
  /** The next `TailPosition`, and then some of the documents that match. */
  readonly tail: Batches<FoundDocument>;
}

export const QUERY_ROWS: RequestRows<{
  find: 25;
  page: 118;
  count: 26;
  explain: 29;
  distinct: 28;
  tail: 95;
}> = {
  find: {
    code: 25,
    underRules: obeys,
    forTenants: "always",
    access: "read",
    scope: "data",
    targets: [{ scope: "collection" }],
    audit: { values: byQuery },
    fields: 2,
    write: writeQuery,
    read: (reader) => ({ type: "find", ...readQuery(reader) }),
    answer: DOCUMENTS,
  },
  page: {
    code: 118,
    underRules: obeys,
    forTenants: "always",
    access: "read",
    scope: "data",
    targets: [{ scope: "collection", operation: "find" }],
    audit: { values: byQuery },
    fields: 3,
    write(frame, request) {
      writeQuery(frame, request);
      frame.uint(request.bytesMax);
    },
    read: (reader) => ({ type: "page", ...readQuery(reader), bytesMax: reader.uint() }),
    answer: DOCUMENTS,
  },
  count: {
    code: 26,
    underRules: obeys,
    forTenants: "always",
    access: "read",
    scope: "data",
    targets: [{ scope: "collection" }],
    audit: { values: byQuery },
    isLong: true,
    fields: 2,
    write: writeQuery,
    read: (reader) => ({ type: "count", ...readQuery(reader) }),
    answer: NUMBER,
  },
  explain: {
    code: 29,
    forTenants: "always",
    access: "read",
    scope: "data",
    targets: [{ scope: "collection" }],
    audit: { values: byQuery },
    isLong: true,
    fields: 2,
    write: writeQuery,
    read: (reader) => ({ type: "explain", ...readQuery(reader) }),
    answer: EXPLANATION,
  },
  distinct: {
    code: 28,
    underRules: obeys,
    forTenants: "always",
    access: "read",
    scope: "data",
    targets: [{ scope: "collection" }],
    audit: { values: ({ field, query }) => ({ field, query }) },
    fields: 3,
    write(frame, request) {
      writeQuery(frame, request);
      frame.text(request.field);
    },
    read: (reader) => ({ type: "distinct", ...readQuery(reader), field: reader.text() }),
    answer: DOCUMENTS,
  },
  tail: {
    code: 95,
    forTenants: "always",
    access: "read",
    scope: "data",
    targets: [{ scope: "collection", operation: "find" }],
    audit: { values: byQuery },
    fields: 5,
    write(frame, request) {
      writeQuery(frame, request);
      for (const number of [request.id, request.after, request.waitMs]) frame.uint(number);
    },
    read: (reader) => ({
      type: "tail",
      ...readQuery(reader),
      id: reader.uint(),
      after: reader.uint(),
      waitMs: reader.uint(),
    }),
    afterItemsMax: {
      fields: 1,
      write: (frame, { proof }) => writeTextIfAny(frame, proof),
      read: (reader, request) => ({ ...request, proof: reader.textIfAny() }),
    },
    answer: DOCUMENTS,
  },
};

function byQuery({ query }: QueryFields): object {
  return { query };
}
