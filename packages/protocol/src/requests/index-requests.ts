/** The requests that create, list and drop indexes. */
import type { IndexDescription } from "./index-options.ts";
import { FLAG, INDEXES, MADE_INDEX, type MadeIndex } from "./answer-formats.ts";
import type { FrameReader } from "../wire/frame-reader.ts";
import type { Encoded } from "../data/encoded.ts";
import { readValue, writeValue } from "./request-fields.ts";
import {
  REPEAT_AS_CHANGED,
  type RequestRow,
  type RequestRows,
  unlessChanged,
} from "./request-row.ts";
import { SHOWS_DOCUMENTS } from "./targets.ts";

export type IndexRequest =
  // `definition` is an encoded `IndexDefinition`.
  | { readonly type: "createIndex"; readonly collection: string; readonly definition: Encoded }
  // As `createIndex`, but an index of the same name serves queries until the new one is ready, and is then dropped.
  | { readonly type: "replaceIndex"; readonly collection: string; readonly definition: Encoded }
  | { readonly type: "awaitIndex"; readonly collection: string; readonly id: number }
  | { readonly type: "dropIndex"; readonly collection: string; readonly name: string }
  | { readonly type: "indexes"; readonly collection: string };

export interface IndexAnswers {
  /** Once the index is in the catalog; it is built afterwards. */
  readonly createIndex: MadeIndex;
  readonly replaceIndex: MadeIndex;
  /** Whether the index is ready; `false` after a second of waiting. A build that has failed is an error. */
  readonly awaitIndex: boolean;
  readonly dropIndex: boolean;
  readonly indexes: readonly IndexDescription[];
}

const DEFINING: Omit<
  RequestRow<"createIndex" | "replaceIndex">,
  "code" | "targets" | "read" | "readInSteps" | "afterItemsMax"
> = {
  isWrite: true,
  access: "admin",
  scope: "database",
  audit: {
    values: ({ definition }) => ({ definition }),
    result: ({ name }) => ({ index: name }),
  },
  onRepeat: { isProof: () => false, answer: "stored" },
  fields: 2,
  write(frame, { collection, definition }) {
    frame.text(collection);
    writeValue(frame, definition);
  },
  answer: MADE_INDEX,
};

function readDefining(reader: FrameReader): { collection: string; definition: Encoded } {
  return { collection: reader.text(), definition: readValue(reader) };
}

export const INDEX_ROWS: RequestRows<{
  createIndex: 61;
  replaceIndex: 119;
  awaitIndex: 62;
  dropIndex: 63;
  indexes: 64;
}> = {
  createIndex: {
    ...DEFINING,
    code: 61,
    forTenants: "belowQuota",
    // A unique index that fails names two documents and their key.
    targets: [{ scope: "collection" }, SHOWS_DOCUMENTS],
    read: (reader) => ({ type: "createIndex", ...readDefining(reader) }),
  },
  replaceIndex: {
    ...DEFINING,
    code: 119,
    forTenants: "belowQuota",
    targets: [
      { scope: "collection", operation: "createIndex" },
      { scope: "collection", operation: "dropIndex" },
      SHOWS_DOCUMENTS,
    ],
    read: (reader) => ({ type: "replaceIndex", ...readDefining(reader) }),
  },
  awaitIndex: {
    code: 62,
    forTenants: "always",
    access: "admin",
    scope: "database",
    targets: [{ scope: "collection", operation: "createIndex" }, SHOWS_DOCUMENTS],
    audit: { recorded: "ifDenied" },
    fields: 2,
    write(frame, { collection, id }) {
      frame.text(collection);
      frame.uint(id);
    },
    read: (reader) => ({ type: "awaitIndex", collection: reader.text(), id: reader.uint() }),
    answer: FLAG,
  },
  dropIndex: {
    code: 63,
    forTenants: "always",
    isWrite: true,
    access: "admin",
    scope: "database",
    targets: [{ scope: "collection" }],
    audit: { facts: ({ name }) => ({ index: name }), result: unlessChanged },
    onRepeat: REPEAT_AS_CHANGED,
    fields: 2,
    write(frame, { collection, name }) {
      frame.text(collection);
      frame.text(name);
    },
    read: (reader) => ({ type: "dropIndex", collection: reader.text(), name: reader.text() }),
    answer: FLAG,
  },
  indexes: {
    code: 64,
    forTenants: "always",
    access: "read",
    scope: "data",
    // `collection()` asks for the indexes before its first write.
    targets: [{ scope: "collection", isForWriters: true }],
    fields: 1,
    write: (frame, { collection }) => frame.text(collection),
    read: (reader) => ({ type: "indexes", collection: reader.text() }),
    answer: INDEXES,
  },
};
