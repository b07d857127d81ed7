import { DOCUMENT_MAX_BYTES, type DocumentValue, decodeDocument } from "@kvs/codec/internal";
import { assert } from "@kvs/env/internal";
import * as z from "zod/mini";
import {
  type ClusterStatus,
  clusterStatusDocument,
  readClusterStatus,
} from "../wire/cluster-status.ts";
import type { DatabaseStats, TransactionFigures, HistoryStatus } from "../data/database-stats.ts";
import type { FoundDocument, RawEntry, RawScanEntry } from "../data/encoded.ts";
import type { Explanation } from "../data/explanation.ts";
import type { FrameReader } from "../wire/frame-reader.ts";
import type { FrameWriter } from "../wire/frame-writer.ts";
import {
  type Invitation,
  type JoinToken,
  invitationDocument,
  readInvitation,
} from "../wire/join-messages.ts";
import type { IndexDescription } from "./index-options.ts";
import { readId, writeId } from "./request-fields.ts";
import { MessageSchema, objectSchema } from "../wire/message.ts";
import type { PreparedTransaction } from "../data/prepared-transaction.ts";

/** The fields of an answer. */
export interface AnswerFormat<A> {
  readonly type: "value";
  readonly fields: number;
  readonly write: (frame: FrameWriter, answer: A) => void;
  readonly read: (reader: FrameReader) => A;
}

/** The items of a long answer. Each takes `elements` elements of one array. */
export interface ItemFormat<I> {
  readonly type: "batches";
  readonly elements: number;
  readonly write: (frame: FrameWriter, item: I) => void;
  readonly read: (reader: FrameReader) => I;
}

/** Writes items of any type. */
export type ItemWriter = Pick<ItemFormat<never>, "elements" | "write">;

/** An answer without fields. */
export const NOTHING: AnswerFormat<undefined> = {
  type: "value",
  fields: 0,
  write: () => undefined,
  read: () => undefined,
};

export const FLAG: AnswerFormat<boolean> = {
  type: "value",
  fields: 1,
  write: (frame, answer) => frame.bool(answer),
  read: (reader) => reader.bool(),
};

/** An answer of one unsigned integer. */
export const NUMBER: AnswerFormat<number> = {
  type: "value",
  fields: 1,
  write: (frame, answer) => frame.uint(answer),
  read: (reader) => reader.uint(),
};

/** A value, its version and its expiry; nil, 0 and nil for an absent key. */
export const ENTRY: AnswerFormat<RawEntry | undefined> = {
  type: "value",
  fields: 3,
  write(frame, entry) {
    frame.bytesIfAny(entry?.value);
    frame.uint(entry?.version ?? 0);
    frame.uintIfAny(entry?.expiresAtMs);
  },
  read(reader) {
    const value = reader.bytesIfAny();
    const version = reader.uint();
    const expiresAtMs = reader.uintIfAny();
    return value === undefined ? undefined : { value, version, expiresAtMs };
  },
};

export const IDS: AnswerFormat<DocumentValue[]> = {
  type: "value",
  fields: 1,
  write(frame, ids) {
    frame.array(ids.length);
    for (const id of ids) writeId(frame, id);
  },
  read: (reader) => Array.from({ length: reader.array() }, () => readId(reader)),
};

/** An index that is in the catalog. */
export interface MadeIndex {
  readonly name: string;
  /** What `awaitIndex` takes; `undefined` if it is ready. */
  readonly id: number | undefined;
}

export const MADE_INDEX: AnswerFormat<MadeIndex> = {
  type: "value",
  fields: 2,
  write(frame, { name, id }) {
    frame.text(name);
    frame.uintIfAny(id);
  },
  read: (reader) => ({ name: reader.text(), id: reader.uintIfAny() }),
};

/** The filter of a partial index may hold any value, so this uses the codec of documents. */
export const INDEXES: AnswerFormat<readonly IndexDescription[]> = {
  type: "value",
  fields: 1,
  write: (frame, indexes) => frame.document(indexes as unknown as DocumentValue),
  read: (reader) => decodeDocument(reader.bytes()) as unknown as IndexDescription[],
};

export const DOCUMENT: AnswerFormat<FoundDocument | undefined> = {
  type: "value",
  fields: 1,
  write: (frame, found) => (found === undefined ? frame.nil() : frame.found(found)),
  read(reader) {
    const data = reader.bytesIfAny();
    return data && { data };
  },
};

function planSchema(): z.ZodMiniType<Explanation["plan"]> {
  return z.object({
    type: z.enum(["scan", "id", "index", "union", "intersection"]),
    reads: z.array(
      z.object({
        index: z.string(),
        bounds: z.record(z.string(), z.string()),
        isReverse: z.boolean(),
      }),
    ),
    isCovered: z.boolean(),
    filtersDocuments: z.boolean(),
    sortsDocuments: z.boolean(),
    isMerged: z.optional(z.boolean()),
    estimatedRows: z.number(),
  });
}

function indexKeySchema(): z.ZodMiniType<Record<string, 1 | -1>> {
  return z.record(
    z.string(),
    z.custom<1 | -1>((order) => order === 1 || order === -1),
  );
}

const EXPLANATION_SCHEMA = new MessageSchema<Explanation>(
  "the response to EXPLAIN",
  { maxBytes: DOCUMENT_MAX_BYTES },
  () => ({
    plan: planSchema(),
    rejectedPlans: z.array(planSchema()),
    isCached: z.boolean(),
    keysExamined: z.number(),
    documentsExamined: z.number(),
    documentsReturned: z.number(),
    buckets: z.optional(z.object({ read: z.number(), skipped: z.number() })),
    timeMs: z.number(),
    suggestedIndex: z.optional(indexKeySchema()),
    furtherIndexes: z.optional(z.array(indexKeySchema())),
    suggestedCollation: z.optional(z.record(z.string(), z.unknown())),
  }),
);

export const EXPLANATION: AnswerFormat<Explanation> = {
  type: "value",
  fields: 1,
  write: (frame, explanation) => frame.document(explanation as unknown as DocumentValue),
  read(reader) {
    const explanation: unknown = decodeDocument(reader.bytes());
    EXPLANATION_SCHEMA.check(explanation);
    return explanation as Explanation;
  },
};

const STATS_SCHEMA = new MessageSchema<DatabaseStats>(
  "the response to STATS",
  { maxBytes: DOCUMENT_MAX_BYTES },
  () => ({
    name: z.string(),
    collections: z.array(z.string()),
    version: z.number(),
    diskBytes: z.number(),
    memoryBytes: z.number(),
    logBytes: z.number(),
    openCursors: z.number(),
    transactions: objectSchema<TransactionFigures>({
      open: z.number(),
      oldestMs: z.number(),
      locks: z.number(),
      waits: z.number(),
      committed: z.number(),
      rolledBack: z.number(),
      conflicts: z.number(),
      deadlocks: z.number(),
      inDoubt: z.number(),
      inDoubtOldestMs: z.number(),
      writeBytes: z.optional(z.number()),
    }),
    history: z.optional(
      objectSchema<HistoryStatus>({
        windowMs: z.number(),
        oldestVersion: z.number(),
        oldestMs: z.number(),
        isShortened: z.optional(z.boolean()),
        bytes: z.optional(z.number()),
        maxBytes: z.optional(z.number()),
      }),
    ),
  }),
);

/** A program's own database may add members of any type that documents hold, so this uses their codec and keeps them. */
export const STATS: AnswerFormat<DatabaseStats> = {
  type: "value",
  fields: 1,
  write: (frame, stats) => frame.document({ ...stats } as unknown as DocumentValue),
  read(reader) {
    const stats: unknown = decodeDocument(reader.bytes());
    STATS_SCHEMA.check(stats);
    return stats as DatabaseStats;
  },
};

/** Positional fields on the wire, so there is no document for a schema: `FrameReader` checks the type of each. */
export const PREPARED: AnswerFormat<readonly PreparedTransaction[]> = {
  type: "value",
  fields: 1,
  write(frame, all) {
    frame.array(4 * all.length);
    for (const { globalId, coordinator, preparedAtMs, keyCount } of all) {
      frame.text(globalId);
      frame.text(coordinator);
      frame.uint(preparedAtMs);
      frame.uint(keyCount);
    }
  },
  read(reader) {
    const all: PreparedTransaction[] = [];
    for (let left = reader.array(); left >= 4; left -= 4) {
      const [globalId, coordinator] = [reader.text(), reader.text()];
      all.push({ globalId, coordinator, preparedAtMs: reader.uint(), keyCount: reader.uint() });
    }
    return all;
  },
};

export const TEXT: AnswerFormat<string> = {
  type: "value",
  fields: 1,
  write: (frame, text) => frame.text(text),
  read: (reader) => reader.text(),
};

export const STATUS: AnswerFormat<ClusterStatus> = {
  type: "value",
  fields: 1,
  write: (frame, status) => frame.message(clusterStatusDocument(status)),
  read: (reader) => readClusterStatus(reader.bytes()),
};

/** Positional fields, as in `PREPARED`. */
export const TOKEN: AnswerFormat<JoinToken> = {
  type: "value",
  fields: 2,
  write(frame, { token, expiresAtMs }) {
    frame.text(token);
    frame.uint(expiresAtMs);
  },
  read: (reader) => ({ token: reader.text(), expiresAtMs: reader.uint() }),
};

export const INVITATION: AnswerFormat<Invitation> = {
  type: "value",
  fields: 1,
  write: (frame, invitation) => frame.message(invitationDocument(invitation)),
  read: (reader) => readInvitation(reader.bytes()),
};

export const ENTRIES: ItemFormat<RawScanEntry> = {
  type: "batches",
  elements: 3,
  write(frame, { key, value, version }) {
    assert(version >= 0, "a version is not negative");
    frame.bytes(key);
    frame.bytesIfAny(value);
    frame.uint(version);
  },
  read: (reader) => ({ key: reader.bytes(), value: reader.bytesIfAny(), version: reader.uint() }),
};

export const DOCUMENTS: ItemFormat<FoundDocument> = {
  type: "batches",
  elements: 1,
  write: (frame, found) => frame.found(found),
  read: (reader) => ({ data: reader.bytes() }),
};

export const CHUNKS: ItemFormat<Uint8Array> = {
  type: "batches",
  elements: 1,
  write: (frame, chunk) => frame.bytes(chunk),
  read: (reader) => reader.bytes().slice(),
};
