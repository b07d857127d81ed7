/** The requests that read and write keys. */
import { type Key, decodeDocument } from "@kvs/codec";
import { badArgument, describeGiven } from "../base/arguments.ts";
import { protocolError } from "../base/protocol-error.ts";
import type { FrameReader } from "../wire/frame-reader.ts";
import type { FrameWriter } from "../wire/frame-writer.ts";
import type { Batches } from "../executors/executor.ts";
import { type AnswerFormat, ENTRIES, ENTRY, FLAG, NUMBER } from "./answer-formats.ts";
import { OperationCode, ScanFlag } from "../wire/wire-code.ts";
import {
  Encoded,
  EncodedKey,
  type RawEntry,
  type RawRange,
  type RawScanEntry,
} from "../data/encoded.ts";
import {
  inSteps,
  readKey,
  readList,
  readNewKey,
  readOperation,
  readTtl,
  readValue,
  writeKey,
  writeOperation,
  writeValue,
} from "./request-fields.ts";
import {
  type AuditRow,
  REPEAT_AS_CHANGED,
  type RepeatRow,
  type RequestRows,
  lazily,
  unlessChanged,
  unlessAllDelete,
} from "./request-row.ts";

export type KeyRequest =
  | { readonly type: "get"; readonly key: Key | Encoded }
  | { readonly type: "getMany"; readonly keys: readonly (Key | Encoded)[] }
  | PutRequest
  | {
      readonly type: "increment";
      readonly key: Key | Encoded;
      /** A safe integer. */
      readonly amount: number;
      /** Applies only if the increment creates the key. */
      readonly ttlMs?: number | undefined;
    }
  | {
      readonly type: "expire";
      readonly key: Key | Encoded;
      /** `undefined` removes the expiry. */
      readonly ttlMs: number | undefined;
      readonly ifVersion?: number | undefined;
    }
  | {
      readonly type: "delete";
      readonly key: Key | Encoded;
      readonly ifVersion?: number | undefined;
    }
  | { readonly type: "batch"; readonly operations: readonly BatchOperation[] }
  | { readonly type: "batchIf"; readonly operations: readonly ConditionalOperation[] }
  | { readonly type: "scan"; readonly range: RawRange };

export interface PutRequest {
  readonly type: "put";
  readonly key: Key | Encoded;
  readonly value: unknown;
  /** Only if the key has this version; 0: only if it is absent; `undefined`: in any case. */
  readonly ifVersion?: number | undefined;
  /** Milliseconds until the value expires; `undefined`: never. */
  readonly ttlMs?: number | undefined;
}

export type BatchOperation =
  | {
      readonly type: "put";
      readonly key: Key | Encoded;
      readonly value: unknown;
      readonly ttlMs?: number | undefined;
    }
  | { readonly type: "delete"; readonly key: Key | Encoded };

/** An operation of a batch that reads its keys. All operations see the keys as they were before the batch. */
export type ConditionalOperation = (
  | BatchOperation
  | { readonly type: "check"; readonly key: Key | Encoded }
) & {
  readonly ifVersion?: number | undefined;
  /** Whether a put keeps the expiry of an existing value. `ttlMs` then applies only to a new key. */
  readonly keepTtl?: boolean | undefined;
};

export interface KeyAnswers {
  readonly get: RawEntry | undefined;
  /** One item for each key, in the order of the request. */
  readonly getMany: Batches<RawEntry | undefined>;
  /** The new value. */
  readonly increment: number;
  /** Whether the key was there. */
  readonly expire: boolean;
  /** The version, or 0 if the batch has only checks. */
  readonly batchIf: number;
  /** The version. */
  readonly put: number;
  /** Whether the key was there. */
  readonly delete: boolean;
  readonly batch: number;
  readonly scan: Batches<RawScanEntry>;
}

const REPEAT_WITH_VERSION: RepeatRow<number> = { isProof: () => true, answer: "version" };

/** The cursor of a `getMany` holds its keys in memory, which this limits to 10 MiB. */
const GET_MANY_KEYS_MAX = 10_000;

const BATCH_AUDIT: AuditRow<{ readonly operations: readonly ConditionalOperation[] }, number> = {
  facts: ({ operations }) => ({ items: operations.length }),
  keys: ({ operations }) => ({ keys: lazily(operations, ({ key }) => auditedKey(key)) }),
  values: ({ operations }) => ({
    operations: lazily(operations, (each) => ({ ...each, key: auditedKey(each.key) })),
  }),
};

/** A frame has no negative integers, so the number is encoded as a document. */
const INTEGER: AnswerFormat<number> = {
  type: "value",
  fields: 1,
  write: (frame, integer) => frame.document(integer),
  read(reader) {
    const integer = integerIn(reader.bytes());
    if (integer === undefined) throw reader.badField("a field is not a safe integer");
    return integer;
  },
};

export const KEY_ROWS: RequestRows<{
  getMany: 7;
  batchIf: 8;
  expire: 9;
  get: 10;
  put: 11;
  delete: 12;
  batch: 13;
  scan: 14;
  increment: 15;
}> = {
  get: {
    code: 10,
    forTenants: "always",
    access: "read",
    scope: "data",
    targets: [{ scope: "database" }],
    audit: { keys: byKey },
    isOneValue: true,
    fields: 1,
    write: (frame, { key }) => writeKey(frame, key),
    read: (reader) => ({ type: "get", key: readKey(reader) }),
    answer: ENTRY,
  },
  getMany: {
    code: 7,
    forTenants: "always",
    access: "read",
    scope: "data",
    targets: [{ scope: "database", operation: "get" }],
    audit: {
      facts: ({ keys }) => ({ items: keys.length }),
      keys: ({ keys }) => ({ keys: lazily(keys, auditedKey) }),
    },
    fields: 1,
    write(frame, { keys }) {
      frame.array(keys.length);
      for (const key of keys) writeKey(frame, key);
    },
    read(reader) {
      const length = reader.array();
      checkKeyCount(length);
      // The cursor outlives the frame.
      const keys = Array.from({ length }, () => new Encoded(readKey(reader).bytes.slice()));
      return { type: "getMany", keys };
    },
    answer: { type: "batches", elements: ENTRY.fields, write: ENTRY.write, read: ENTRY.read },
  },
  put: {
    code: 11,
    forTenants: "belowQuota",
    isWrite: true,
    access: "write",
    scope: "data",
    targets: [{ scope: "database" }],
    audit: { keys: byKey, values: ({ key, value }) => ({ key: auditedKey(key), value }) },
    onRepeat: REPEAT_WITH_VERSION,
    fields: 4,
    write(frame, { key, value, ifVersion, ttlMs }) {
      writeKey(frame, key);
      writeValue(frame, value);
      frame.uintIfAny(ifVersion);
      frame.uintIfAny(ttlMs);
    },
    read: (reader) => ({
      type: "put",
      key: readNewKey(reader),
      value: readValue(reader),
      ifVersion: reader.uintIfAny(),
      ttlMs: readTtl(reader),
    }),
    answer: NUMBER,
  },
  increment: {
    code: 15,
    forTenants: "belowQuota",
    isWrite: true,
    access: "write",
    scope: "data",
    targets: [
      { scope: "database", operation: "put" },
      { scope: "database", operation: "get", checkedBy: ["roles"] },
    ],
    audit: { keys: byKey, values: ({ key, amount }) => ({ key: auditedKey(key), amount }) },
    onRepeat: { isProof: () => true, answer: "stored" },
    fields: 3,
    write(frame, { key, amount, ttlMs }) {
      writeKey(frame, key);
      INTEGER.write(frame, amount);
      frame.uintIfAny(ttlMs);
    },
    read: (reader) => ({
      type: "increment",
      key: readNewKey(reader),
      amount: INTEGER.read(reader),
      ttlMs: readTtl(reader),
    }),
    answer: INTEGER,
  },
  expire: {
    code: 9,
    forTenants: "belowQuota",
    isWrite: true,
    access: "write",
    scope: "data",
    targets: [{ scope: "database", operation: "put" }],
    audit: { facts: ({ ttlMs }) => ({ ttlMs }), keys: byKey, result: unlessChanged },
    onRepeat: REPEAT_AS_CHANGED,
    fields: 3,
    write(frame, { key, ifVersion, ttlMs }) {
      writeKey(frame, key);
      frame.uintIfAny(ifVersion);
      frame.uintIfAny(ttlMs);
    },
    read: (reader) => ({
      type: "expire",
      key: readKey(reader),
      ifVersion: reader.uintIfAny(),
      ttlMs: readTtl(reader),
    }),
    answer: FLAG,
  },
  delete: {
    code: 12,
    forTenants: "always",
    isWrite: true,
    access: "write",
    scope: "data",
    targets: [{ scope: "database" }],
    audit: { keys: byKey, result: unlessChanged },
    onRepeat: REPEAT_AS_CHANGED,
    fields: 2,
    write(frame, { key, ifVersion }) {
      writeKey(frame, key);
      frame.uintIfAny(ifVersion);
    },
    read: (reader) => ({
      type: "delete",
      key: readKey(reader),
      ifVersion: reader.uintIfAny(),
    }),
    answer: FLAG,
  },
  /** [[0, key, value, ttlMs?] or [1, key] …] */
  batch: {
    code: 13,
    forTenants: ({ operations }) => unlessAllDelete(operations),
    isWrite: true,
    access: "write",
    scope: "data",
    targets: [{ scope: "database" }],
    audit: BATCH_AUDIT,
    onRepeat: REPEAT_WITH_VERSION,
    fields: 1,
    write(frame, { operations }) {
      frame.array(operations.length);
      for (const operation of operations) writeOperation(frame, operation);
    },
    ...inSteps(function* (reader) {
      return { type: "batch", operations: yield* readList(reader, readOperation) };
    }),
    answer: NUMBER,
  },
  /** A `batch` whose operations may have conditions. */
  batchIf: {
    code: 8,
    forTenants: ({ operations }) => unlessAllDelete(operations),
    isWrite: true,
    access: "write",
    scope: "data",
    targets: [{ scope: "database", operation: "batch" }],
    audit: BATCH_AUDIT,
    onRepeat: { isProof: (version) => version > 0, answer: "version" },
    fields: 1,
    write(frame, { operations }) {
      frame.array(operations.length);
      for (const operation of operations) writeConditional(frame, operation);
    },
    ...inSteps(function* (reader) {
      return { type: "batchIf", operations: yield* readList(reader, readConditional) };
    }),
    answer: NUMBER,
  },
  scan: {
    code: 14,
    forTenants: "always",
    access: "read",
    scope: "data",
    targets: [{ scope: "database" }],
    audit: {
      keys: ({ range: { from, to } }) => ({
        from: from && new EncodedKey(from),
        to: to && new EncodedKey(to),
      }),
    },
    fields: 4,
    write(frame, { range }) {
      const { from, to, isReverse, isKeysOnly, limit } = range;
      frame.bytesIfAny(from);
      frame.bytesIfAny(to);
      frame.uint((isReverse ? ScanFlag.REVERSE : 0) | (isKeysOnly ? ScanFlag.KEYS_ONLY : 0));
      frame.uintIfAny(limit);
    },
    read(reader) {
      // The cursor outlives the frame.
      const [from, to] = [reader.bytesIfAny()?.slice(), reader.bytesIfAny()?.slice()];
      const flags = reader.uint();
      const isReverse = (flags & ScanFlag.REVERSE) !== 0;
      const isKeysOnly = (flags & ScanFlag.KEYS_ONLY) !== 0;
      const range = { from, to, isReverse, isKeysOnly, limit: reader.uintIfAny() };
      return { type: "scan", range };
    },
    answer: ENTRIES,
  },
};

/** No encoded number is longer, so a longer value need not be decoded. */
const NUMBER_BYTES_MAX = 16;

/** Returns the safe integer that an encoded value holds, or `undefined` if it holds anything else. */
export function integerIn(value: Uint8Array): number | undefined {
  const decoded = value.length > NUMBER_BYTES_MAX ? undefined : decodeDocument(value);
  return Number.isSafeInteger(decoded) ? (decoded as number) : undefined;
}

/** @throws {KvsError} `BAD_OPTION` unless the amount of an increment is a safe integer. */
export function checkAmount(amount: number): void {
  if (Number.isSafeInteger(amount)) return;
  const advice = typeof amount === "object" ? "options are the third argument" : undefined;
  const message = `the amount of increment must be a safe integer, but got ${describeGiven(amount, advice)}`;
  throw badArgument("amount", message);
}

/** @throws {KvsError} `BATCH_TOO_LARGE` for too many keys in a `getMany`. */
export function checkKeyCount(count: number): void {
  if (count <= GET_MANY_KEYS_MAX) return;
  const message =
    `one call can read at most ${GET_MANY_KEYS_MAX} keys, but got ${count}; ` +
    "split it, within a transaction if all keys must come from one snapshot";
  throw protocolError("BATCH_TOO_LARGE", message, { details: { count } });
}

/** The fields of a conditional put. The other operations have only the first three. */
const PUT_IF_FIELDS = 6;
const CONDITION_FIELDS = 3;

/** [0, key, ifVersion?, value, ttlMs?, keepTtl], or [1 or 2, key, ifVersion?] */
function writeConditional(frame: FrameWriter, operation: ConditionalOperation): void {
  const { type } = operation;
  frame.array(type === "put" ? PUT_IF_FIELDS : CONDITION_FIELDS);
  if (type === "put") frame.uint(OperationCode.PUT);
  else frame.uint(type === "delete" ? OperationCode.DELETE : OperationCode.CHECK);
  writeKey(frame, operation.key);
  frame.uintIfAny(operation.ifVersion);
  if (type !== "put") return;
  writeValue(frame, operation.value);
  frame.uintIfAny(operation.ttlMs);
  frame.bool(operation.keepTtl === true);
}

function readConditional(reader: FrameReader): ConditionalOperation {
  const fields = reader.array();
  const code = reader.uint();
  const isPut = code === OperationCode.PUT;
  if (code > OperationCode.CHECK || fields !== (isPut ? PUT_IF_FIELDS : CONDITION_FIELDS))
    throw reader.badField(
      "a batch operation must be a put, a delete or a check, with all its fields",
    );
  const key = readKey(reader);
  const ifVersion = reader.uintIfAny();
  if (!isPut) return { type: code === OperationCode.CHECK ? "check" : "delete", key, ifVersion };
  const value = readValue(reader);
  return { type: "put", key, ifVersion, value, ttlMs: readTtl(reader), keepTtl: reader.bool() };
}

/** The audit data of a request for one key. */
export function byKey({ key }: { readonly key: Key | Encoded }): object {
  return { key: auditedKey(key) };
}

function auditedKey(key: Key | Encoded): Key | EncodedKey {
  return key instanceof Encoded ? new EncodedKey(key.bytes) : key;
}
