/** The request MODIFY: writes to the documents that a filter finds, one or a list of them, and its answer. */
import {
  DOCUMENT_MAX_BYTES,
  type DocumentLimits,
  type DocumentObject,
  type DocumentValue,
  decodeDocument,
  encodeDocument,
} from "@kvs/codec/internal";
import type { ErrorDetails } from "@kvs/env";
import type { AnswerFormat } from "./answer-formats.ts";
import type { FindQuery } from "../data/query-spelling.ts";
import { Encoded } from "../data/encoded.ts";
import type { FrameReader } from "../wire/frame-reader.ts";
import type { FrameWriter } from "../wire/frame-writer.ts";
import { QUERY_DEPTH_MAX } from "../base/limits.ts";
import { jobActionOf, jobKeysOf } from "./job-changes.ts";
import { QUERY_LIMITS, queryDocument } from "./query-document.ts";
import { type ReadSteps, inSteps, readList } from "./request-fields.ts";
import { type RequestRows, lazily, unlessAllDelete } from "./request-row.ts";
import { SHOWS_DOCUMENTS } from "./targets.ts";

export interface ModifyRequest {
  readonly type: "modify";
  readonly collection: string;
  readonly operations: readonly Modification[];
  /** After an operation fails: `undo` all and throw; keep those before it and `stop`; or `continue`. */
  readonly onError: "undo" | "stop" | "continue";
  /** Which state of its one document the answer has, under the projection of the query. */
  readonly returns?: "before" | "after" | undefined;
  /** Whether its documents may break the schema and the validator of the collection. It needs an admin's right. */
  readonly bypassValidation?: boolean | undefined;
  /** Not within a transaction. An older server ignores it, and is atomic for the request. Default: `request`. */
  readonly atomicity?: Atomicity | undefined;
}

/**
 * What takes effect whole or not at all. With `document`, commits are short. One `isMany` operation with `undo` takes
 * several, unless it has a number. Then it is refused, as a list is, if it does not fit one: `cutsAfter` tells how to cut it.
 */
export type Atomicity = "request" | "document";

/** One operation. */
export interface Modification {
  readonly type: "insert" | "update" | "replace" | "delete";
  /** Absent for an insert. */
  readonly query?: FindQuery | Encoded | undefined;
  /** The document of an insert or replace; `{change, arrayFilters?}` of an update. */
  readonly content?: Uint8Array | undefined;
  /** Whether it writes all documents that match, and not only the first. */
  readonly isMany?: boolean | undefined;
  readonly upsert?: boolean | undefined;
  /** The `_id` of a document that the upsert leaves without one. It is for callers in the same process: the wire lacks it. */
  readonly upsertId?: DocumentValue | undefined;
  /** Only if the document that matches has this `_version`; 0: only if none matches. */
  readonly ifVersion?: number | undefined;
}

export interface ModifyAnswers {
  readonly modify: ModifyAnswer;
}

/** The result of a list of write operations. An absent field means 0 or an empty list. */
export interface ModifyAnswer {
  readonly matched?: number | undefined;
  readonly modified?: number | undefined;
  readonly deleted?: number | undefined;
  /** `document` as a whole, if it was decoded on the way. The wire lacks it. */
  readonly whole?: DocumentObject;
  /** The index of each operation that inserted a document, with that document's `_id`. */
  readonly inserted?: readonly PlacedId[] | undefined;
  readonly upserted?: readonly PlacedId[] | undefined;
  readonly errors?: readonly OperationError[] | undefined;
  /** The encoded document that the request asked for with `returns`. */
  readonly document?: Uint8Array | undefined;
}

export type PlacedId = readonly [index: number, id: DocumentValue];

/** Why one operation of a list failed. */
export interface OperationError {
  /** The index of the failed operation in the list. */
  readonly index: number;
  readonly code: string;
  readonly message: string;
  readonly details: ErrorDetails;
}

/** Whether something was written. */
export function hasModified({
  modified = 0,
  deleted = 0,
  inserted,
  upserted,
}: ModifyAnswer): boolean {
  return modified + deleted + (inserted?.length ?? 0) + (upserted?.length ?? 0) > 0;
}

/** The limits of an update: its values are documents, within operators and expressions. */
export const CHANGE_LIMITS: DocumentLimits = {
  depthMax: QUERY_DEPTH_MAX,
  maxBytes: DOCUMENT_MAX_BYTES,
};

/** A document, or 100,000 ids with short errors. */
const ANSWER_LIMITS: DocumentLimits = { depthMax: QUERY_DEPTH_MAX, maxBytes: 48 << 20 };

export function encodeModifyAnswer(answer: ModifyAnswer): Uint8Array {
  return encodeDocument(answer as DocumentObject, ANSWER_LIMITS);
}

export function decodeModifyAnswer(bytes: Uint8Array): ModifyAnswer {
  return decodeDocument(bytes, ANSWER_LIMITS) as ModifyAnswer;
}

const MODIFIED: AnswerFormat<ModifyAnswer> = {
  type: "value",
  fields: 1,
  write: (frame, answer) => frame.document(answer as DocumentObject, ANSWER_LIMITS),
  read: (reader) => decodeModifyAnswer(reader.bytes()),
};

function hasFilter({ operations }: ModifyRequest): boolean {
  return operations.some(({ type }) => type !== "insert");
}

export const MODIFY_ROWS: RequestRows<{ modify: 60 }> = {
  modify: {
    code: 60,
    underRules: ({ bypassValidation }) =>
      bypassValidation === true ? "bypassValidation" : undefined,
    forTenants: ({ operations }) => unlessAllDelete(operations),
    isWrite: true,
    access: "write",
    scope: "data",
    targets: [
      { scope: "collection", when: hasFilter },
      // The inserts of MongoDB's drivers arrive in this form.
      {
        scope: "collection",
        operation: "insert",
        or: ["modify"],
        when: (request) => !hasFilter(request),
      },
      // A filter tests what is stored, and the number of matches tells the result. A list of inserts reads nothing.
      { ...SHOWS_DOCUMENTS, when: hasFilter },
      // Whoever may remove a validator may bypass it.
      {
        scope: "collection",
        operation: "changeCollection",
        when: ({ bypassValidation }) => bypassValidation === true,
      },
      {
        scope: "collection",
        operation: "find",
        when: ({ returns }) => returns !== undefined,
        checkedBy: ["audit"],
      },
    ],
    audit: {
      facts: (request) => ({
        jobs: jobActionOf(request),
        items: request.operations.length,
        bypassValidation: request.bypassValidation || undefined,
      }),
      keys(request) {
        const ids = jobKeysOf(request);
        return ids && { ids };
      },
      values: ({ operations }) => ({ operations: lazily(operations, auditedModification) }),
      result: ({ matched, modified, deleted, inserted, upserted, errors }) => ({
        matched,
        modified,
        deleted,
        inserted: inserted?.length,
        upserted: upserted?.length,
        failed: errors?.length,
      }),
      newIds: ({ inserted = [], upserted = [] }) =>
        inserted.length + upserted.length === 0
          ? undefined
          : lazily([...inserted, ...upserted], ([, id]) => id),
    },
    onRepeat: { isProof: hasModified, answer: "stored" },
    fields: 5,
    write: writeModify,
    ...inSteps(readModify),
    answer: MODIFIED,
  },
};

function auditedModification({ type, query, content, isMany, upsert }: Modification): object {
  return { type, query, content: content && new Encoded(content), isMany, upsert };
}

const TYPES = ["insert", "update", "replace", "delete"] as const;
const ON_ERROR = ["undo", "stop", "continue"] as const;
const RETURNS = [undefined, "before", "after"] as const;
const ATOMICITIES = ["request", "document"] as const;
const FLAG_MANY = 1;
const FLAG_UPSERT = 2;
/** Added to `onError`. */
const FLAG_BYPASS = 4;
const OPERATION_FIELDS = 5;

/** collection, onError, returns, [[type, flags, query?, content?, ifVersion?] …], atomicity? */
function writeModify(frame: FrameWriter, request: ModifyRequest): void {
  frame.text(request.collection);
  frame.uint(ON_ERROR.indexOf(request.onError) | (request.bypassValidation ? FLAG_BYPASS : 0));
  frame.uint(RETURNS.indexOf(request.returns));
  frame.array(request.operations.length);
  for (const { type, query, content, isMany, upsert, ifVersion } of request.operations) {
    frame.array(OPERATION_FIELDS);
    frame.uint(TYPES.indexOf(type));
    frame.uint((isMany === true ? FLAG_MANY : 0) | (upsert === true ? FLAG_UPSERT : 0));
    if (query === undefined || query instanceof Encoded) frame.bytesIfAny(query?.bytes);
    else frame.document(queryDocument(query), QUERY_LIMITS);
    frame.bytesIfAny(content);
    frame.uintIfAny(ifVersion);
  }
  frame.uintIfAny(request.atomicity && ATOMICITIES.indexOf(request.atomicity));
}

function* readModify(reader: FrameReader): ReadSteps<ModifyRequest> {
  const collection = reader.text();
  const mode = reader.uint();
  const bypassValidation = mode >= FLAG_BYPASS || undefined;
  const onError = oneOf(reader, ON_ERROR, bypassValidation ? mode - FLAG_BYPASS : mode);
  const returns = oneOf(reader, RETURNS);
  const operations = yield* readList(reader, readModification);
  if (returns !== undefined && (operations.length !== 1 || operations[0]!.isMany === true)) {
    throw reader.badField("only a single-document write can return the document");
  }
  // Any index outside the list would do for "none", but V8 looks a negative one up in its runtime.
  const atomicity = ATOMICITIES[reader.uintIfAny() ?? ATOMICITIES.length];
  return { type: "modify", collection, operations, onError, bypassValidation, returns, atomicity };
}

function readModification(reader: FrameReader): Modification {
  // A field that this program does not know could be a condition, so it is not passed over.
  if (reader.array() !== OPERATION_FIELDS)
    throw reader.badField("an operation must have five fields");
  const type = oneOf(reader, TYPES);
  const flags = reader.uint();
  const [query, content] = [reader.bytesIfAny(), reader.bytesIfAny()];
  const isWhole =
    (query === undefined) === (type === "insert") &&
    (content === undefined) === (type === "delete");
  if (!isWhole || flags > (FLAG_MANY | FLAG_UPSERT)) {
    throw reader.badField(`the fields of an operation do not match its type "${type}"`);
  }
  return {
    type,
    query: query && new Encoded(query),
    content,
    isMany: (flags & FLAG_MANY) !== 0,
    upsert: (flags & FLAG_UPSERT) !== 0,
    ifVersion: reader.uintIfAny(),
  };
}

function oneOf<T>(reader: FrameReader, choices: readonly T[], at = reader.uint()): T {
  if (at >= choices.length)
    throw reader.badField(`an enum value must be less than ${choices.length}, but got ${at}`);
  return choices[at]!;
}
