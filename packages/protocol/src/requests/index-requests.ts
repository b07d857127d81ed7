/** The requests that create, list and drop indexes. */
import type { IndexDescription } from "../api/index-options.ts";
import { FLAG, INDEXES, MADE_INDEX, type MadeIndex } from "../wire/answer-formats.ts";
import type { Encoded } from "./encoded.ts";
import { readValue, writeValue } from "./request-fields.ts";
import { REPEAT_AS_CHANGED, type RequestRows, unlessChanged } from "./request-row.ts";
import { SHOWS_DOCUMENTS } from "./targets.ts";

export type IndexRequest =
  // `definition` is an encoded `IndexDefinition`.
  | { readonly type: "createIndex"; readonly collection: string; readonly definition: Encoded }
  | { readonly type: "awaitIndex"; readonly collection: string; readonly id: number }
  | { readonly type: "dropIndex"; readonly collection: string; readonly name: string }
  | { readonly type: "indexes"; readonly collection: string };

export interface IndexAnswers {
  /** Once the index is in the catalog; it is built afterwards. */
  readonly createIndex: MadeIndex;
  /** Whether the index is ready; `false` after a second of waiting. A build that has failed is an error. */
  readonly awaitIndex: boolean;
  readonly dropIndex: boolean;
  readonly indexes: readonly IndexDescription[];
}

export const INDEX_ROWS: RequestRows<{
  createIndex: 61;
  awaitIndex: 62;
  dropIndex: 63;
  indexes: 64;
}> = {
  createIndex: {
    code: 61,
    isWrite: true,
    access: "admin",
    scope: "database",
    // A unique index that fails names two documents and their key.
    targets: [{ scope: "collection" }, SHOWS_DOCUMENTS],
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
    read: (reader) => ({
      type: "createIndex",
      collection: reader.text(),
      definition: readValue(reader),
    }),
    answer: MADE_INDEX,
  },
  awaitIndex: {
    code: 62,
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
