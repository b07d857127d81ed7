/** The requests that insert documents, and that read and write one by its id. */
import type { DocumentValue } from "@kvs/codec";
import { DOCUMENT, FLAG, IDS } from "./answer-formats.ts";
import type { Encoded, FoundDocument } from "../data/encoded.ts";
import {
  inSteps,
  readId,
  readList,
  readNumbersIfAny,
  readValue,
  writeNumbersIfAny,
  writePlace,
  writeValue,
} from "./request-fields.ts";
import { REPEAT_AS_CHANGED, type RequestRows, unlessChanged, obeys } from "./request-row.ts";

export type DocumentRequest =
  | InsertRequest
  | { readonly type: "fetch"; readonly collection: string; readonly id: DocumentValue }
  | { readonly type: "fetchEnvelope"; readonly collection: string; readonly id: DocumentValue }
  | UpdateRequest
  | RemoveRequest;

export interface InsertRequest {
  readonly type: "insert";
  readonly collection: string;
  readonly documents: readonly (object | Encoded)[];
  /** Ids for the documents without an `_id`, by position. If absent, the database generates them. */
  readonly ids?: readonly (string | undefined)[];
  /**
   * For a copy: the place of each document in the insertion order, as `dump` and `watch` give it. Only a collection that has
   * insertion order and is not capped takes them.
   */
  readonly sequences?: readonly number[] | undefined;
}

export interface UpdateRequest {
  readonly type: "update";
  readonly collection: string;
  readonly id: DocumentValue;
  readonly replacement: object | Encoded;
  readonly ifVersion?: number | undefined;
  readonly upsert?: boolean;
}

export interface RemoveRequest {
  readonly type: "remove";
  readonly collection: string;
  readonly id: DocumentValue;
  readonly ifVersion?: number | undefined;
}

export interface DocumentAnswers {
  /** The ids. */
  readonly insert: DocumentValue[];
  readonly fetch: FoundDocument | undefined;
  readonly fetchEnvelope: FoundDocument | undefined;
  /** Whether the document was there, or `upsert` made it. */
  readonly update: boolean;
  /** Whether the document was there. */
  readonly remove: boolean;
}

export const DOCUMENT_ROWS: RequestRows<{
  insert: 20;
  fetch: 21;
  fetchEnvelope: 22;
  update: 23;
  remove: 24;
}> = {
  insert: {
    code: 20,
    underRules: ({ sequences }) => sequences && "an insert with sequence numbers",
    forTenants: "belowQuota",
    isWrite: true,
    access: "write",
    scope: "data",
    targets: [
      { scope: "collection" },
      // A copy states the places of its documents. A plain writer could put a job at the head of a queue with them.
      {
        scope: "collection",
        operation: "createWithOptions",
        or: ["changeCollection"],
        when: ({ sequences }) => sequences !== undefined,
        checkedBy: ["roles"],
      },
    ],
    audit: {
      facts: ({ documents }) => ({ items: documents.length }),
      values: ({ documents }) => ({ documents }),
      newIds: (ids) => ids,
    },
    onRepeat: { isProof: () => true, answer: "givenIds" },
    fields: 3,
    write(frame, { collection, documents, ids, sequences }) {
      frame.text(collection);
      frame.array(documents.length);
      for (const [at, document] of documents.entries()) writeValue(frame, document, ids?.[at]);
      writeNumbersIfAny(frame, sequences);
    },
    ...inSteps(function* (reader) {
      const collection = reader.text();
      const documents = yield* readList(reader, readValue);
      const sequences = readNumbersIfAny(reader);
      return { type: "insert", collection, documents, ...(sequences && { sequences }) };
    }),
    answer: IDS,
  },
  fetch: {
    code: 21,
    underRules: obeys,
    forTenants: "always",
    access: "read",
    scope: "data",
    targets: [{ scope: "collection" }],
    audit: { keys: byId },
    isOneValue: true,
    fields: 2,
    write: writePlace,
    read: (reader) => ({ type: "fetch", collection: reader.text(), id: readId(reader) }),
    answer: DOCUMENT,
  },
  fetchEnvelope: {
    code: 22,
    underRules: obeys,
    forTenants: "always",
    access: "read",
    scope: "data",
    targets: [{ scope: "collection", operation: "fetch" }],
    audit: { keys: byId },
    isOneValue: true,
    fields: 2,
    write: writePlace,
    read: (reader) => ({ type: "fetchEnvelope", collection: reader.text(), id: readId(reader) }),
    answer: DOCUMENT,
  },
  update: {
    code: 23,
    underRules: obeys,
    forTenants: "belowQuota",
    isWrite: true,
    access: "write",
    scope: "data",
    targets: [{ scope: "collection" }],
    audit: {
      keys: byId,
      values: ({ id, replacement }) => ({ id, replacement }),
      result: unlessChanged,
    },
    onRepeat: REPEAT_AS_CHANGED,
    fields: 5,
    write(frame, request) {
      writePlace(frame, request);
      writeValue(frame, request.replacement);
      frame.uintIfAny(request.ifVersion);
      frame.bool(request.upsert === true);
    },
    read: (reader) => ({
      type: "update",
      collection: reader.text(),
      id: readId(reader),
      replacement: readValue(reader),
      ifVersion: reader.uintIfAny(),
      upsert: reader.boolIfAny() ?? false,
    }),
    answer: FLAG,
  },
  remove: {
    code: 24,
    underRules: obeys,
    forTenants: "always",
    isWrite: true,
    access: "write",
    scope: "data",
    targets: [{ scope: "collection" }],
    audit: { keys: byId, result: unlessChanged },
    onRepeat: REPEAT_AS_CHANGED,
    fields: 3,
    write(frame, request) {
      writePlace(frame, request);
      frame.uintIfAny(request.ifVersion);
    },
    read: (reader) => ({
      type: "remove",
      collection: reader.text(),
      id: readId(reader),
      ifVersion: reader.uintIfAny(),
    }),
    answer: FLAG,
  },
};

function byId({ id }: { readonly id: DocumentValue }): object {
  return { id };
}
