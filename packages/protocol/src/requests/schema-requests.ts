/** The requests that set, read and try out the schema of a collection. */
import { DOCUMENT, FLAG } from "./answer-formats.ts";
import { Encoded, type FoundDocument } from "../data/encoded.ts";
import { readValue } from "./request-fields.ts";
import { REPEAT_AS_CHANGED, type RequestRows, unlessChanged } from "./request-row.ts";
import { SETS_RULES } from "./rules-requests.ts";
import { type Declaration, SCHEMA_CHECK, type SchemaCheck } from "./schema-rules.ts";

export type SchemaRequest =
  // `rules` are encoded `SchemaRules`; `undefined` removes them.
  | {
      readonly type: "setSchema";
      readonly collection: string;
      readonly rules: Encoded | undefined;
      /** True if the program has called `setSchema` itself. A declared collection then refuses the schema, and otherwise ignores it. */
      readonly isExplicit?: boolean | undefined;
    }
  | DeclareRequest
  | { readonly type: "schema"; readonly collection: string }
  | CheckSchemaRequest;

/** Sets the schema, the validator, the rules and the revision of a collection in one commit. A lower revision is refused. */
interface DeclareRequest {
  readonly type: "declare";
  readonly collection: string;
  /** `undefined` lifts the declaration, and leaves the schema and the validator as they are. */
  readonly declared: Declaration | undefined;
  readonly rules: Encoded | undefined;
  /** Encoded `ValidatorOptions`. */
  readonly validator: Encoded | undefined;
  /** Encoded `DocumentRules`, which count only with `declared.hasRules`. Default: the stored ones are declared. */
  readonly documentRules?: Encoded | undefined;
}

export interface CheckSchemaRequest {
  readonly type: "checkSchema";
  readonly collection: string;
  readonly rules: Encoded;
  /** `next` of the answer before; `undefined`: from the first document. */
  readonly from: Uint8Array | undefined;
  /** Encoded `FieldDefaults`, with which the documents are checked if every node can fill them in. */
  readonly defaults?: Uint8Array | undefined;
}

export interface SchemaAnswers {
  /** Whether something differed. */
  readonly setSchema: boolean;
  readonly declare: boolean;
  /** `SchemaRules`. */
  readonly schema: FoundDocument | undefined;
  readonly checkSchema: SchemaCheck;
}

export const SCHEMA_ROWS: RequestRows<{
  setSchema: 65;
  declare: 117;
  schema: 66;
  checkSchema: 69;
}> = {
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
    fields: 3,
    write(frame, { collection, rules, isExplicit }) {
      frame.text(collection);
      frame.bytesIfAny(rules?.bytes);
      frame.bool(isExplicit === true);
    },
    read(reader) {
      const [collection, bytes] = [reader.text(), reader.bytesIfAny()];
      return {
        type: "setSchema",
        collection,
        rules: bytes && new Encoded(bytes),
        isExplicit: reader.boolIfAny(),
      };
    },
    answer: FLAG,
  },
  declare: {
    code: 117,
    forTenants: "belowQuota",
    isWrite: true,
    access: "admin",
    scope: "database",
    targets: [
      { scope: "collection", operation: "setSchema" },
      { scope: "collection", operation: "changeCollection", checkedBy: ["roles"] },
      ...SETS_RULES.map((target) => ({
        operation: "setRules" as const,
        ...target,
        when: ({ declared }: DeclareRequest) => declared?.hasRules === true,
      })),
    ],
    audit: {
      facts: ({ declared }) => ({
        revision: declared?.revision,
        removes: declared === undefined || undefined,
      }),
      values: ({ rules, validator, documentRules }) => ({ rules, validator, documentRules }),
      result: unlessChanged,
    },
    onRepeat: REPEAT_AS_CHANGED,
    fields: 9,
    write(frame, { collection, declared, rules, validator, documentRules }) {
      frame.text(collection);
      frame.uintIfAny(declared?.revision);
      frame.bool(declared?.isMigrating === true);
      frame.bytesIfAny(rules?.bytes);
      frame.bytesIfAny(validator?.bytes);
      frame.bool(declared?.hasRules === true);
      frame.bytesIfAny(documentRules?.bytes);
      frame.bytesIfAny(declared?.defaults);
      frame.bytesIfAny(declared?.next);
    },
    read(reader) {
      const [collection, revision, isMigrating] = [
        reader.text(),
        reader.uintIfAny(),
        reader.bool(),
      ];
      const [rules, validator] = [reader.bytesIfAny(), reader.bytesIfAny()].map(
        (bytes) => bytes && new Encoded(bytes),
      );
      const [hasRules, encoded] = [reader.boolIfAny(), reader.bytesIfAny()];
      const documentRules = encoded && new Encoded(encoded);
      const [defaults, next] = [reader.bytesIfAny(), reader.bytesIfAny()];
      const schemas = { ...(defaults && { defaults }), ...(next && { next }) };
      const declared =
        revision === undefined
          ? undefined
          : {
              revision,
              ...(isMigrating && { isMigrating }),
              ...(hasRules && { hasRules }),
              ...schemas,
            };
      return { type: "declare", collection, declared, rules, validator, documentRules };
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
    fields: 4,
    write(frame, { collection, rules, from, defaults }) {
      frame.text(collection);
      frame.bytes(rules.bytes);
      frame.bytesIfAny(from);
      frame.bytesIfAny(defaults);
    },
    read: (reader) => ({
      type: "checkSchema",
      collection: reader.text(),
      rules: readValue(reader),
      from: reader.bytesIfAny(),
      defaults: reader.bytesIfAny(),
    }),
    answer: SCHEMA_CHECK,
  },
};
