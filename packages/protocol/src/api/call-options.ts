/** The options that the calls of keys and collections take. Those of the writes of documents are in write-options.ts. */
import { badArgument, checkInteger, describeGiven, wholeTtlMs } from "../base/arguments.ts";
import { TTL_MS_MAX } from "../base/limits.ts";
import type {
  AggregateOptions,
  CollectionOptions,
  DocumentCondition,
  UpdateOptions,
} from "./collections/collection.ts";
import type {
  IncrementOptions,
  KeyOperation,
  KeyRangeOptions,
  PutOptions,
  VersionCondition,
} from "./key-value.ts";
import { protocolError } from "../base/protocol-error.ts";
import type { ValidationOptions } from "../requests/schema-rules.ts";
import { KnownOptions, type OptionNames } from "../base/known-options.ts";
import { READ_OPTION_NAMES } from "../data/read-options.ts";

export const AGGREGATE_OPTIONS: KnownOptions<AggregateOptions> = new KnownOptions("aggregate", {
  let: true,
  collation: true,
  hint: true,
  maxTimeMS: true,
  comment: true,
  bypassValidation: true,
  exact: true,
  ...READ_OPTION_NAMES,
});

export const IF_VERSION: OptionNames<VersionCondition> = {
  ifVersion: {
    ifUndefined:
      "pass the version that you have read, or 0 if nothing may exist yet, or omit the option to write unconditionally",
  },
};

export const PUT_OPTIONS: KnownOptions<PutOptions> = new KnownOptions("put", {
  ttlMs: true,
  keepTtl: true,
  ...IF_VERSION,
});

export const INCREMENT_OPTIONS: KnownOptions<IncrementOptions> = new KnownOptions("increment", {
  ttlMs: true,
});

export const EXPIRE_OPTIONS: KnownOptions<VersionCondition> = new KnownOptions(
  "expire",
  IF_VERSION,
);

export const DELETE_OPTIONS: KnownOptions<VersionCondition & DocumentCondition> = new KnownOptions(
  "delete",
  IF_VERSION,
);

export const SCAN_OPTIONS: KnownOptions<KeyRangeOptions> = new KnownOptions("scan", {
  gt: true,
  gte: true,
  lt: true,
  lte: true,
  prefix: { ifUndefined: "omit it to scan all keys" },
  reverse: true,
  limit: true,
  keysOnly: true,
  ...READ_OPTION_NAMES,
});

export const UPDATE_OPTIONS: KnownOptions<UpdateOptions> = new KnownOptions("update", {
  upsert: true,
  ...IF_VERSION,
});

export const VALIDATION_OPTIONS: KnownOptions<ValidationOptions> = new KnownOptions("setSchema", {
  validationLevel: true,
  validationAction: true,
});

export const COLLECTION_OPTIONS: KnownOptions<CollectionOptions<object>> = new KnownOptions(
  "collection",
  {
    schema: true,
    validationLevel: true,
    validationAction: true,
    onSchemaChange: true,
    indexes: true,
    strictTypes: true,
  },
);

const PUT_OPERATION: KnownOptions<KeyOperation & { type: "put" }> = new KnownOptions(
  "a put in a batch",
  { type: true, key: true, value: true, ttlMs: true, keepTtl: true, ...IF_VERSION },
);

const DELETE_OPERATION: KnownOptions<KeyOperation & { type: "delete" }> = new KnownOptions(
  "a delete in a batch",
  { type: true, key: true, ...IF_VERSION },
);

const CHECK_OPERATION: KnownOptions<KeyOperation & { type: "check" }> = new KnownOptions(
  "a check in a batch",
  { type: true, key: true, ifVersion: true },
);

/** Checks the values of the options of a put. @returns Its `ttlMs`, as an integer. @throws {KvsError} `BAD_OPTION`. */
export function checkPutOptions({ ifVersion, ttlMs, keepTtl }: PutOptions): number | undefined {
  checkInteger("ifVersion", ifVersion, 0);
  if (keepTtl === undefined || typeof keepTtl === "boolean")
    return wholeTtlMs(ttlMs, 1, TTL_MS_MAX);
  throw badArgument("keepTtl", `"keepTtl" must be a boolean, but got ${describeGiven(keepTtl)}`);
}

/**
 * Checks the shape of one operation of a batch; the encoders check its key and value.
 *
 * @returns The operation, or a copy whose `ttlMs` is an integer.
 * @throws {KvsError} `BAD_OPTION`.
 */
export function checkOperation(operation: KeyOperation): KeyOperation {
  if (typeof operation !== "object" || operation === null || Array.isArray(operation)) {
    const message =
      'a batch operation must be {type: "put", key, value} or {type: ' +
      `"delete", key}, but got ${describeGiven(operation)}`;
    throw protocolError("BAD_OPTION", message);
  }
  const { type } = operation as { readonly type?: unknown };
  if (type === "put") PUT_OPERATION.read(operation as KeyOperation & { type: "put" });
  else if (type === "delete") DELETE_OPERATION.read(operation as KeyOperation & { type: "delete" });
  else if (type === "check") CHECK_OPERATION.read(operation as KeyOperation & { type: "check" });
  else {
    const shown = JSON.stringify(type) ?? typeof type;
    const message = `the type of a batch operation must be "put", "delete" or "check", but got ${shown.slice(0, 40)}`;
    throw protocolError("BAD_OPTION", message);
  }
  const checked = withTtlMs(operation, checkPutOptions(operation));
  if (type !== "check" || operation.ifVersion !== undefined) return checked;
  const message =
    'a check in a batch must have "ifVersion": the version that you have read, or 0 for a missing key';
  throw badArgument("ifVersion", message);
}

function withTtlMs(operation: KeyOperation, ttlMs: number | undefined): KeyOperation {
  const isSame = ttlMs === undefined || operation.type !== "put" || ttlMs === operation.ttlMs;
  return isSame ? operation : { ...operation, ttlMs };
}
