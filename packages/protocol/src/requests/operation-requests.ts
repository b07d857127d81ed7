/** The requests about the work and the indexes of the node that is asked: docs/operating/operations.md. */
import { DOCUMENT_MAX_BYTES, type DocumentValue, decodeDocument } from "@kvs/codec/internal";
import type {
  ConnectionList,
  OperationDescription,
  OperationList,
  SlowQueryList,
  TopList,
} from "../data/operation-lists.ts";
import { type AnswerFormat, DOCUMENT, FLAG, NOTHING } from "./answer-formats.ts";
import type { FrameReader } from "../wire/frame-reader.ts";
import type { FrameWriter } from "../wire/frame-writer.ts";
import type { FoundDocument } from "../data/encoded.ts";
import type { RequestRows } from "./request-row.ts";
import { SHOWS_DOCUMENTS, WITHOUT_ROLES } from "./targets.ts";

/** Whose entries a list has. `all` needs the right `operations`; `allowed` is `all` with that right, and else `own`. */
export type Whose = "own" | "all" | "allowed";

export type OperationRequest =
  | { readonly type: "operations"; readonly of: Whose }
  | { readonly type: "killOperation"; readonly id: number }
  | { readonly type: "connections"; readonly of: Whose }
  | { readonly type: "top" }
  | { readonly type: "slowQueries" }
  | { readonly type: "setSlowQueryThreshold"; readonly thresholdMs: number | undefined }
  | { readonly type: "slowQueryExample"; readonly collection: string; readonly shape: string }
  | { readonly type: "indexUsage"; readonly collection: string }
  | { readonly type: "validate"; readonly collection: string };

export interface OperationAnswers {
  readonly operations: OperationList;
  /** Whether the node had that operation. */
  readonly killOperation: boolean;
  readonly connections: ConnectionList;
  readonly top: TopList;
  readonly slowQueries: SlowQueryList;
  readonly setSlowQueryThreshold: undefined;
  /** The latest slow query of that shape with its values, as the options of `find`. Absent if the node has not kept it. */
  readonly slowQueryExample: FoundDocument | undefined;
  readonly indexUsage: IndexUsage;
  readonly validate: Validation;
}

/** How many queries have read each index of a collection. A look-up of one `_id` is not counted. */
export interface IndexUsage {
  /** When counting began, in milliseconds since 1970. */
  readonly sinceMs: number;
  readonly indexes: readonly {
    readonly name: string;
    readonly count: number;
    /** Absent if the caller may not learn the size of the collection. */
    readonly bytes?: number;
    /** Of an index that is being built: the estimated share of the documents that are done, from 0 to 1. */
    readonly progress?: number;
  }[];
}

/** The documents of a collection as of one moment, compared with its indexes that are ready. */
interface Validation {
  readonly documentCount: number;
  /** Documents that cannot be decoded. If there are any, no index is checked. */
  readonly damagedCount: number;
  readonly indexes: readonly {
    readonly name: string;
    readonly entryCount: number;
    /** The first way in which it disagrees with the documents. */
    readonly problem?: string | undefined;
  }[];
}

const WHOSE = ["own", "all", "allowed"] as const;
const LIST_LIMITS = { maxBytes: DOCUMENT_MAX_BYTES, depthMax: 64 };

const LIST = {
  access: "admin",
  scope: "cluster",
  targets: [
    { scope: "server", checkedBy: WITHOUT_ROLES },
    { scope: "server", operation: "operations", when: isOfAll, checkedBy: ["roles"] },
  ],
  audit: { facts: ({ of }: { readonly of: Whose }): { readonly list: Whose } => ({ list: of }) },
  fields: 1,
  write: (frame: FrameWriter, { of }: { readonly of: Whose }): void =>
    frame.uint(WHOSE.indexOf(of)),
} as const;

export const OPERATION_ROWS: RequestRows<{
  operations: 120;
  killOperation: 121;
  connections: 122;
  top: 123;
  slowQueries: 124;
  indexUsage: 125;
  validate: 126;
  setSlowQueryThreshold: 115;
  slowQueryExample: 116;
}> = {
  operations: {
    code: 120,
    forTenants: (request) => (isOfAll(request) ? undefined : "always"),
    ...LIST,
    // The console asks every few seconds, so only a list that shows values is recorded.
    audit: { ...LIST.audit, isEmpty: ({ operations }) => !operations.some(showsValues) },
    read: (reader) => ({ type: "operations", of: readWhose(reader) }),
    answer: documentAnswer(),
  },
  killOperation: {
    code: 121,
    forTenants: "always",
    access: "admin",
    scope: "cluster",
    targets: [
      { scope: "server", checkedBy: WITHOUT_ROLES },
      // Only the node knows whose operation it is. It demands this right for that of another account.
      { scope: "server", when: () => false, checkedBy: ["roles"] },
    ],
    audit: { facts: ({ id }) => ({ killed: id }), result: (isFound) => ({ found: isFound }) },
    fields: 1,
    write: (frame, { id }) => frame.uint(id),
    read: (reader) => ({ type: "killOperation", id: reader.uint() }),
    answer: FLAG,
  },
  connections: {
    code: 122,
    forTenants: (request) => (isOfAll(request) ? undefined : "always"),
    ...LIST,
    read: (reader) => ({ type: "connections", of: readWhose(reader) }),
    answer: documentAnswer(),
  },
  top: {
    code: 123,
    access: "admin",
    scope: "cluster",
    targets: [{ scope: "server" }],
    fields: 0,
    write: () => undefined,
    read: () => ({ type: "top" }),
    answer: documentAnswer(),
  },
  slowQueries: {
    code: 124,
    access: "admin",
    scope: "database",
    targets: [{ scope: "server" }],
    isOfNode: true,
    fields: 0,
    write: () => undefined,
    read: () => ({ type: "slowQueries" }),
    answer: documentAnswer(),
  },
  setSlowQueryThreshold: {
    code: 115,
    access: "admin",
    scope: "database",
    targets: [{ scope: "server" }],
    audit: { facts: ({ thresholdMs }) => ({ threshold_ms: thresholdMs }) },
    isOfNode: true,
    fields: 1,
    write: (frame, { thresholdMs }) => frame.uintIfAny(thresholdMs),
    read: (reader) => ({ type: "setSlowQueryThreshold", thresholdMs: reader.uintIfAny() }),
    answer: NOTHING,
  },
  slowQueryExample: {
    code: 116,
    access: "admin",
    scope: "database",
    // The query may be part of a pipeline, and then holds values of any collection of its database.
    targets: [
      { scope: "server", operation: "slowQueries" },
      { scope: "collection", operation: "find", collections: () => [undefined] },
    ],
    isOfNode: true,
    fields: 2,
    write(frame, { collection, shape }) {
      frame.text(collection);
      frame.text(shape);
    },
    read: (reader) => ({
      type: "slowQueryExample",
      collection: reader.text(),
      shape: reader.text(),
    }),
    answer: DOCUMENT,
  },
  indexUsage: {
    code: 125,
    forTenants: "always",
    access: "read",
    scope: "database",
    targets: [{ scope: "collection", operation: "indexes" }],
    isOfNode: true,
    fields: 1,
    write: (frame, { collection }) => frame.text(collection),
    read: (reader) => ({ type: "indexUsage", collection: reader.text() }),
    answer: documentAnswer(),
  },
  validate: {
    code: 126,
    forTenants: "always",
    access: "admin",
    scope: "database",
    // A problem names a document.
    targets: [{ scope: "collection" }, SHOWS_DOCUMENTS],
    isOfNode: true,
    isLong: true,
    fields: 1,
    write: (frame, { collection }) => frame.text(collection),
    read: (reader) => ({ type: "validate", collection: reader.text() }),
    answer: documentAnswer(),
  },
};

function showsValues({ query, command, waitsFor }: OperationDescription): boolean {
  return (query ?? command ?? waitsFor?.key) !== undefined;
}

function isOfAll({ of }: { readonly of: Whose }): boolean {
  return of === "all";
}

function readWhose(reader: FrameReader): Whose {
  const of = WHOSE[reader.uint()];
  if (of === undefined)
    throw reader.badField("the scope of the list must be 0 (own), 1 (all) or 2 (allowed)");
  return of;
}

/** One document, so that a later server can add members. */
export function documentAnswer<A>(): AnswerFormat<A> {
  return {
    type: "value",
    fields: 1,
    write: (frame, answer) => frame.document(answer as DocumentValue, LIST_LIMITS),
    read: (reader) => decodeDocument(reader.bytes().slice(), LIST_LIMITS) as A,
  };
}
