/** The requests that read and write keys. */
import type { Key } from "@kvs/codec";
import type { Batches } from "../executors/executor.ts";
import { ENTRIES, ENTRY, FLAG, NUMBER } from "./answer-formats.ts";
import { ScanFlag } from "../wire/wire-code.ts";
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
  REPEAT_AS_CHANGED,
  type RepeatRow,
  type RequestRows,
  lazily,
  unlessChanged,
  unlessAllDelete,
} from "./request-row.ts";

export type KeyRequest =
  | { readonly type: "get"; readonly key: Key | Encoded }
  | PutRequest
  | {
      readonly type: "delete";
      readonly key: Key | Encoded;
      readonly ifVersion?: number | undefined;
    }
  | { readonly type: "batch"; readonly operations: readonly BatchOperation[] }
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

export interface KeyAnswers {
  readonly get: RawEntry | undefined;
  /** The version. */
  readonly put: number;
  /** Whether the key was there. */
  readonly delete: boolean;
  readonly batch: number;
  readonly scan: Batches<RawScanEntry>;
}

const REPEAT_WITH_VERSION: RepeatRow<number> = { isProof: () => true, answer: "version" };

export const KEY_ROWS: RequestRows<{ get: 10; put: 11; delete: 12; batch: 13; scan: 14 }> = {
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
    audit: {
      facts: ({ operations }) => ({ items: operations.length }),
      keys: ({ operations }) => ({ keys: lazily(operations, ({ key }) => auditedKey(key)) }),
      values: ({ operations }) => ({
        operations: lazily(operations, (each) => ({ ...each, key: auditedKey(each.key) })),
      }),
    },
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

/** The audit data of a request for one key. */
export function byKey({ key }: { readonly key: Key | Encoded }): object {
  return { key: auditedKey(key) };
}

function auditedKey(key: Key | Encoded): Key | EncodedKey {
  return key instanceof Encoded ? new EncodedKey(key.bytes) : key;
}
