/** The requests that set, read and try out the schema of a collection. */
import { DOCUMENT, FLAG } from "./answer-formats.ts";
import { Encoded, type FoundDocument } from "../data/encoded.ts";
import { readValue } from "./request-fields.ts";
import { REPEAT_AS_CHANGED, type RequestRows, unlessChanged } from "./request-row.ts";
import { SCHEMA_CHECK, type SchemaCheck } from "./schema-rules.ts";

export type SchemaRequest =
  // `rules` are encoded `SchemaRules`; `undefined` removes them.
  | { readonly type: "setSchema"; readonly collection: string; readonly rules: Encoded | undefined }
  | { readonly type: "schema"; readonly collection: string }
  | CheckSchemaRequest;

export interface CheckSchemaRequest {
  readonly type: "checkSchema";
  readonly collection: string;
  readonly rules: Encoded;
  /** `next` of the answer before; `undefined`: from the first document. */
  readonly from: Uint8Array | undefined;
}

export interface SchemaAnswers {
  /** Whether something differed. */
  readonly setSchema: boolean;
  /** `SchemaRules`. */
  readonly schema: FoundDocument | undefined;
  readonly checkSchema: SchemaCheck;
}

export const SCHEMA_ROWS: RequestRows<{ setSchema: 65; schema: 66; checkSchema: 69 }> = {
  setSchema: {
    code: 65,
    forTenants: "belowQuota",
    isWrite: true,
    access: "admin",
    scope: "database",
    targets: [{ scope: "collection" }],
    audit: {
      facts: ({ rules }) => ({ removes: rules === undefined || undefined }),
      values: ({ rules }) => ({ rules }),
      result: unlessChanged,
    },
    onRepeat: REPEAT_AS_CHANGED,
    fields: 2,
    write(frame, { collection, rules }) {
      frame.text(collection);
      frame.bytesIfAny(rules?.bytes);
    },
    read(reader) {
      const [collection, bytes] = [reader.text(), reader.bytesIfAny()];
      return { type: "setSchema", collection, rules: bytes && new Encoded(bytes) };
    },
    answer: FLAG,
  },
  schema: {
    code: 66,
    forTenants: "always",
    access: "read",
    scope: "data",
    // `collection()` asks for the schema before its first write.
    targets: [{ scope: "collection", isForWriters: true }],
    fields: 1,
    write: (frame, { collection }) => frame.text(collection),
    read: (reader) => ({ type: "schema", collection: reader.text() }),
    answer: DOCUMENT,
  },
  checkSchema: {
    code: 69,
    forTenants: "always",
    access: "read",
    scope: "data",
    targets: [{ scope: "collection" }],
    fields: 3,
    write(frame, { collection, rules, from }) {
      frame.text(collection);
      frame.bytes(rules.bytes);
      frame.bytesIfAny(from);
    },
    read: (reader) => ({
      type: "checkSchema",
      collection: reader.text(),
      rules: readValue(reader),
      from: reader.bytesIfAny(),
    }),
    answer: SCHEMA_CHECK,
  },
};
