/** The requests with which `kvsctl tenant move` and `kvsctl tenant restore` copy a database and hand a tenant over. */
import { type DocumentValue, decodeDocument } from "@kvs/codec";
import type { Batches } from "../executors/executor.ts";
import type { ScramVerifier } from "../security/scram.ts";
import { documentAnswer } from "./operation-requests.ts";
import { writeTextIfAny } from "./request-fields.ts";
import type { RequestRows } from "./request-row.ts";
import type { Declaration } from "./schema-rules.ts";

export type MoveRequest = DumpRequest | { readonly type: "moveTenant"; readonly step: MoveStep };

/** Reads one part of a database at one snapshot, with all that a faithful copy needs. */
export interface DumpRequest {
  readonly type: "dump";
  readonly part: (typeof PARTS)[number];
  /** Of the part `documents`. */
  readonly collection?: string | undefined;
  /** Of the part `keys`: only these, which are encoded. One that is absent is answered without a value. */
  readonly keys?: readonly Uint8Array[] | undefined;
}

/**
 * | item | `key` | `value` | `number` |
 * |---|---|---|---|
 * | the first one | | | the version of the snapshot |
 * | of `catalog` | | a `DumpedCollection` | |
 * | of `documents` | | the document with its `_id`, in natural order | its place in the insertion order, unless the collection has none or is capped |
 * | of `keys` | the key | its value | the milliseconds until it expires |
 */
export interface DumpItem {
  readonly key?: Uint8Array | undefined;
  readonly value?: Uint8Array | undefined;
  readonly number?: number | undefined;
}

/** A collection or view as its catalog stores it. Its values are exact. */
export interface DumpedCollection {
  readonly name: string;
  readonly id: number;
  readonly options: object;
  /** The definitions of the indexes that are ready, without that of `_id`. */
  readonly indexes: readonly object[];
  /** Whether another index is being built. */
  readonly isBuilding: boolean;
  /** Encoded `SchemaRules`. */
  readonly schema?: Uint8Array;
  /** Encoded `DocumentRules`. */
  readonly rules?: Uint8Array;
  readonly declared?: Declaration;
}

/** One step of a move or a restore. The server's tenant-moves.ts explains them. */
export interface MoveStep {
  readonly action:
    | "begin"
    | "pause"
    | "unpause"
    | "leave"
    | "takeBack"
    | "receive"
    | "activate"
    | "beginRestore"
    | "endRestore";
  readonly name: string;
  /** What `begin` or `beginRestore` has answered. The later steps in that cluster need it, except for `takeBack`. */
  readonly attempt?: number | undefined;
  /** Of `leave`: the address that the tenant's clients are told. */
  readonly movedTo?: string | undefined;
  /** Of `receive` and `activate`: what the old cluster has answered last. */
  readonly parcel?: Uint8Array | undefined;
  /** Of `receive` and `beginRestore`: for the user who writes the copy. */
  readonly verifier?: ScramVerifier | undefined;
}

export interface MoveProgress {
  readonly attempt: number;
  /** Present once the tenant has left the cluster that answers. */
  readonly movedTo?: string | undefined;
  /** From the old cluster: the tenant's record and accounts, which only servers read. */
  readonly parcel?: Uint8Array | undefined;
  /** The user who writes the copy. */
  readonly user?: string | undefined;
  /** False if a write may still run that this step has forbidden. */
  readonly isEnforced: boolean;
}

export interface MoveAnswers {
  readonly dump: Batches<DumpItem>;
  readonly moveTenant: MoveProgress;
}

const PARTS = ["catalog", "keys", "documents"] as const;
/** The most keys that one dump names. */
export const DUMP_KEYS_MAX = 1000;
const STEP_LIMITS = { maxBytes: 16 << 20, depthMax: 4 };

export const MOVE_ROWS: RequestRows<{ dump: 75; moveTenant: 76 }> = {
  dump: {
    code: 75,
    access: "admin",
    scope: "database",
    targets: [
      { scope: "server" },
      { scope: "database", access: "read", hasAllCollections: true, checkedBy: ["audit"] },
    ],
    audit: { facts: ({ part }) => ({ part }) },
    fields: 3,
    write(frame, { part, collection, keys = [] }) {
      frame.uint(PARTS.indexOf(part));
      writeTextIfAny(frame, collection);
      frame.array(keys.length);
      for (const key of keys) frame.bytes(key);
    },
    read(reader) {
      const [part, collection, count] = [PARTS[reader.uint()], reader.textIfAny(), reader.array()];
      if (part === undefined)
        throw reader.badField("the request names an unknown part of the database");
      if (count > DUMP_KEYS_MAX)
        throw reader.badField(
          `the request can have at most ${DUMP_KEYS_MAX} keys, but got ${count}`,
        );
      // The cursor outlives the frame.
      const keys = Array.from({ length: count }, () => reader.bytes().slice());
      return { type: "dump", part, collection, keys: count === 0 ? undefined : keys };
    },
    answer: {
      type: "batches",
      elements: 3,
      write(frame, { key, value, number }) {
        frame.bytesIfAny(key);
        frame.bytesIfAny(value);
        frame.uintIfAny(number);
      },
      read: (reader) => ({
        key: reader.bytesIfAny(),
        value: reader.bytesIfAny(),
        number: reader.uintIfAny(),
      }),
    },
  },
  moveTenant: {
    code: 76,
    isWrite: true,
    access: "admin",
    scope: "cluster",
    targets: [{ scope: "server" }],
    audit: {
      facts: ({ step: { name, action, movedTo } }) => ({ tenant: name, step: action, movedTo }),
    },
    fields: 1,
    write: (frame, { step }) => frame.document(step as unknown as DocumentValue, STEP_LIMITS),
    read(reader) {
      const step = decodeDocument(reader.bytes().slice(), STEP_LIMITS) as Partial<MoveStep> | null;
      const texts = [step?.action, step?.name, step?.movedTo ?? ""];
      if (texts.some((each) => typeof each !== "string"))
        throw reader.badField("a step of a tenant move must have an action and a name");
      return { type: "moveTenant", step: step as MoveStep };
    },
    answer: documentAnswer(),
  },
};
