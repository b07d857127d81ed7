/** The arguments and results of the methods that write by a filter, and the operations that the arguments stand for. */
import {
  type DocumentObject,
  type DocumentValue,
  encodeDocument,
  isEncodedObject,
  toPlain,
} from "@kvs/codec/internal";
import { KvsError } from "@kvs/env";
import { badArgument, checkInteger, describeGiven } from "../../base/arguments.ts";
import type { FindQuery } from "../../data/query-spelling.ts";
import { IF_VERSION } from "../call-options.ts";
import { checkDocumentInput, checkReplacement } from "./document-input.ts";
import { KnownOptions, type OptionNames } from "../../base/known-options.ts";
import {
  CHANGE_LIMITS,
  type Modification,
  type ModifyAnswer,
  type OperationError,
  type PlacedId,
  hasModified,
} from "../../requests/modify.ts";
import { withoutData } from "../../base/plain-errors.ts";
import { protocolError } from "../../base/protocol-error.ts";
import { noFilter } from "../../requests/query-document.ts";
import { refuseUndefined } from "./update-input.ts";

/** The options of `find` that also apply to a write with a filter. */
export type MatchOptions = Pick<FindQuery, "collation" | "hint" | "comment" | "maxTimeMS" | "let">;

export interface BypassOptions {
  /**
   * Skips the schema and the validator. It requires the permission to change them. Default: false.
   */
  readonly bypassValidation?: boolean;
}

export interface DeleteOneOptions extends MatchOptions, Pick<FindQuery, "sort"> {
  /**
   * Throws `VERSION_MISMATCH` unless the matching document has this `_version`. 0 requires that no
   * document matches.
   */
  readonly ifVersion?: number;
}

export interface ReplaceOneOptions extends DeleteOneOptions, BypassOptions {
  /** Inserts a document if none matches. Default: false. */
  readonly upsert?: boolean;
}

export interface UpdateOneOptions extends ReplaceOneOptions {
  /** The conditions for each `$[name]` in the paths of the update. */
  readonly arrayFilters?: readonly object[];
}

export interface DeleteManyOptions extends MatchOptions {
  /**
   * Whether all changes are made in one commit. Pass `false` if the write is too large for one
   * commit: it then commits in parts of 1,000 documents or 4 MiB. Default: true.
   */
  readonly atomic?: boolean;
}

export interface UpdateManyOptions
  extends DeleteManyOptions, BypassOptions, Pick<UpdateOneOptions, "upsert" | "arrayFilters"> {}

/** Options that shape the document returned by the `findOneAnd…` methods. */
export interface ReturnOptions extends Pick<FindQuery, "projection"> {
  /** Whether to return the document as it was before or after the write. Default: `before`. */
  readonly returnDocument?: "before" | "after";
  /** Preserves stored types in the returned document, as `exact` does in reads. Default: false. */
  readonly exact?: boolean;
}

export interface UpdateResult<Id = string> {
  /** The number of documents that matched the filter. */
  readonly matchedCount: number;
  /** The number of documents that changed. An unchanged document keeps its `_version`. */
  readonly modifiedCount: number;
  /** The number of documents that `upsert` inserted. */
  readonly upsertedCount: number;
  /** The `_id` of the document that `upsert` inserted, or `undefined`. */
  readonly upsertedId: Id | undefined;
}

export interface DeleteResult {
  /** The number of documents that were removed. */
  readonly deletedCount: number;
}

type Filtered<Options> = Omit<Options, "atomic" | "bypassValidation"> & { readonly filter: object };

/** One operation of `bulkWrite`. */
export type BulkOperation<T> =
  | { readonly insertOne: { readonly document: T } }
  | { readonly updateOne: Filtered<UpdateOneOptions> & { readonly update: object } }
  | { readonly updateMany: Filtered<UpdateManyOptions> & { readonly update: object } }
  | { readonly replaceOne: Filtered<ReplaceOneOptions> & { readonly replacement: T } }
  | { readonly deleteOne: Filtered<DeleteOneOptions> }
  | { readonly deleteMany: Filtered<DeleteManyOptions> };

export interface BulkOptions extends BypassOptions {
  /**
   * Stops at the first failed operation. The successful operations are committed either way.
   * Default: true for `bulkWrite`. Without this option, `insertMany` stores all documents or none.
   */
  readonly ordered?: boolean;
}

export interface BulkResult<Id = string> extends Omit<UpdateResult, "upsertedId">, DeleteResult {
  /** The number of documents that `insertOne` operations stored. */
  readonly insertedCount: number;
  /** The ids of the inserted documents, by the index of their operation. */
  readonly insertedIds: Readonly<Record<number, Id>>;
  /** The ids of the upserted documents, by the index of their operation. */
  readonly upsertedIds: Readonly<Record<number, Id>>;
}

/**
 * The error for a bulk write in which some operations failed. The successful operations are
 * committed.
 */
export class BulkWriteError<Id = string> extends KvsError<"BULK_WRITE_FAILED"> {
  /** The counts and ids of the successful operations. */
  readonly result: BulkResult<Id>;
  /**
   * The failed operations, each with its `index` and `code`. The first 1,000 also have `message`
   * and `details`.
   */
  readonly writeErrors: readonly OperationError[];

  constructor(answer: ModifyAnswer, writeErrors: readonly OperationError[]) {
    const { index, code, message } = writeErrors[0]!;
    const more = writeErrors.length > 1 ? ` and ${writeErrors.length - 1} more` : "";
    super(
      "BULK_WRITE_FAILED",
      `operation ${index}${more} failed (error.result counts what was written); ${message}`,
      {
        outcome: hasModified(answer) ? "applied" : "none",
        details: { index, code, count: writeErrors.length },
      },
    );
    this.result = bulkResult(answer);
    this.writeErrors = writeErrors.map((each) => ({ ...each, details: withoutData(each.details) }));
  }
}

export function updateResult<Id>({
  matched = 0,
  modified = 0,
  upserted = [],
}: ModifyAnswer): UpdateResult<Id> {
  const upsertedId = upserted[0] && (toPlain(upserted[0][1]) as Id);
  return {
    matchedCount: matched,
    modifiedCount: modified,
    upsertedCount: upserted.length,
    upsertedId,
  };
}

export function bulkResult<Id>(answer: ModifyAnswer): BulkResult<Id> {
  const { matched = 0, modified = 0, deleted = 0, inserted = [], upserted = [] } = answer;
  const byPlace = (ids: readonly PlacedId[]): Record<number, Id> =>
    Object.fromEntries(ids.map(([index, id]) => [index, toPlain(id) as Id]));
  return {
    insertedCount: inserted.length,
    // A delete matches the documents that it deletes, and MongoDB counts only those of updates here.
    matchedCount: matched - deleted,
    modifiedCount: modified,
    deletedCount: deleted,
    upsertedCount: upserted.length,
    insertedIds: byPlace(inserted),
    upsertedIds: byPlace(upserted),
  };
}

/** The options of all these methods together. */
export type WriteOptions = UpdateOneOptions & UpdateManyOptions & ReturnOptions;

const MATCH: OptionNames<MatchOptions> = {
  collation: true,
  hint: true,
  comment: true,
  maxTimeMS: true,
  let: true,
};
const DELETE_ONE = { ...MATCH, sort: true, ...IF_VERSION } as const;
const REPLACE_ONE = { ...DELETE_ONE, upsert: true, bypassValidation: true } as const;
const UPDATE_ONE = { ...REPLACE_ONE, arrayFilters: true } as const;
const DELETE_MANY = { ...MATCH, atomic: true } as const;
const RETURN_BEFORE = { projection: true, exact: true } as const;
const RETURN = { ...RETURN_BEFORE, returnDocument: true } as const;

/** A method that writes by a filter. */
export class WriteMethod {
  readonly name: string;
  readonly #type: "update" | "replace" | "delete";
  readonly #options: KnownOptions<WriteOptions>;

  constructor(
    name: string,
    type: "update" | "replace" | "delete",
    options: Partial<OptionNames<WriteOptions>>,
  ) {
    this.name = name;
    this.#type = type;
    this.#options = new KnownOptions(name, options as OptionNames<WriteOptions>);
  }

  /**
   * The operation for a call. The database checks the filter and the update further.
   *
   * @param change The update or the replacement.
   * @throws {KvsError} `BAD_OPTION`, `QUERY_BAD_OPERAND`, `QUERY_UNSUPPORTED`, `CODEC_…`.
   */
  operation(
    filter: unknown,
    change: unknown,
    options: WriteOptions | undefined,
  ): Modification & { readonly query: FindQuery } {
    const given = this.#options.read(options);
    const {
      upsert,
      ifVersion,
      arrayFilters,
      atomic,
      returnDocument,
      exact,
      bypassValidation,
      ...match
    } = given;
    // A forgotten variable must not stand for all documents.
    if (typeof filter !== "object" || filter === null) throw noFilter("filter", filter);
    checkInteger("ifVersion", ifVersion, 0);
    checkFlag("upsert", upsert);
    checkFlag("atomic", atomic);
    checkFlag("exact", exact);
    checkFlag("bypassValidation", bypassValidation);
    if (returnDocument !== undefined && returnDocument !== "before" && returnDocument !== "after") {
      throw badArgument(
        "returnDocument",
        `returnDocument must be "before" or "after", but got ${describeGiven(returnDocument)}`,
      );
    }
    const content = this.#content(change, arrayFilters);
    const isMany = this.#options.has("atomic");
    return { type: this.#type, query: { ...match, filter }, content, isMany, upsert, ifVersion };
  }

  #content(change: unknown, arrayFilters: unknown): Uint8Array | undefined {
    if (this.#type === "delete") return undefined;
    if (this.#type === "replace") {
      checkDocumentInput(this.name, change);
      checkReplacement(change);
      return encodedDocument(change);
    }
    refuseUndefined(this.name, change, arrayFilters);
    return encodeDocument({ change, arrayFilters } as DocumentObject, CHANGE_LIMITS);
  }
}

export const WRITE_METHODS: Readonly<Record<WriteMethodName, WriteMethod>> = {
  updateOne: new WriteMethod("updateOne", "update", UPDATE_ONE),
  updateMany: new WriteMethod("updateMany", "update", {
    ...DELETE_MANY,
    upsert: true,
    arrayFilters: true,
    bypassValidation: true,
  }),
  replaceOne: new WriteMethod("replaceOne", "replace", REPLACE_ONE),
  deleteOne: new WriteMethod("deleteOne", "delete", DELETE_ONE),
  deleteMany: new WriteMethod("deleteMany", "delete", DELETE_MANY),
  findOneAndUpdate: new WriteMethod("findOneAndUpdate", "update", { ...UPDATE_ONE, ...RETURN }),
  findOneAndReplace: new WriteMethod("findOneAndReplace", "replace", { ...REPLACE_ONE, ...RETURN }),
  findOneAndDelete: new WriteMethod("findOneAndDelete", "delete", {
    ...DELETE_ONE,
    ...RETURN_BEFORE,
  }),
};

const IN_BULK = ["updateOne", "updateMany", "replaceOne", "deleteOne", "deleteMany"] as const;

type WriteMethodName = (typeof IN_BULK)[number] | `findOneAnd${"Update" | "Replace" | "Delete"}`;

export const BULK_OPTIONS: KnownOptions<BulkOptions> = new KnownOptions("a bulk write", {
  ordered: true,
  bypassValidation: true,
});

export const INSERT_OPTIONS: KnownOptions<BypassOptions> = new KnownOptions("insertOne", {
  bypassValidation: true,
});

const INSERT_ONE: KnownOptions<{ readonly document: unknown }> = new KnownOptions("insertOne", {
  document: true,
});

/** The operation that an entry of `bulkWrite` stands for. @throws {KvsError} as `WriteMethod.operation`. */
export function bulkOperation(entry: unknown): Modification {
  const [[name, fields] = [], ...more] = Object.entries(entry ?? {});
  if (typeof fields !== "object" || fields === null || more.length > 0) throw noOperation();
  if (name === "insertOne") return insertion("insertOne", INSERT_ONE.read(fields).document);
  return writeInBulk(name, fields as Record<string, unknown>);
}

function writeInBulk(
  name: string | undefined,
  fields: Readonly<Record<string, unknown>>,
): Modification {
  const method = IN_BULK.find((each) => each === name);
  const { filter, [name === "replaceOne" ? "replacement" : "update"]: change, ...options } = fields;
  const ofList = options["atomic"] ?? options["bypassValidation"];
  if (method === undefined || ofList !== undefined) throw noOperation();
  if (change !== undefined && method.startsWith("delete")) throw noOperation();
  return WRITE_METHODS[method].operation(filter, change, options);
}

function noOperation(): Error {
  const message =
    "a bulkWrite operation must be {insertOne: {document}}, {updateOne or updateMany: {filter, update}}, " +
    "{replaceOne: {filter, replacement}} or {deleteOne or deleteMany: {filter}}";
  return protocolError("BAD_OPTION", message);
}

/** @throws {KvsError} `BAD_OPTION`, `CODEC_…`. */
export function insertion(call: string, document: unknown): Modification {
  checkDocumentInput(call, document);
  return { type: "insert", content: encodedDocument(document) };
}

function encodedDocument(document: object): Uint8Array {
  const bytes = encodeDocument(document as DocumentValue);
  if (isEncodedObject(bytes)) return bytes;
  throw protocolError("BAD_OPTION", "a document must be an object");
}

/** @throws {KvsError} `BAD_OPTION` for a value such as "false", which would count as true. */
export function checkFlag(name: string, value: unknown): void {
  if (value === undefined || typeof value === "boolean") return;
  throw badArgument(name, `"${name}" must be true or false, but got ${describeGiven(value)}`);
}
