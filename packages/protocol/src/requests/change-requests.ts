/**
 * The requests of the change log. A reader asks again and again for what follows its token, and the database keeps
 * nothing in between. So any node can answer the next request, and rights are checked for each.
 */
import { type CancelSignal, isKvsError } from "@kvs/env";
import type { Aggregation } from "./aggregate.ts";
import { type AnswerFormat, FLAG, NOTHING } from "./answer-formats.ts";
import { checkInteger } from "../base/arguments.ts";
import { Encoded, EncodedKey, type RawRange } from "../data/encoded.ts";
import type { Executor, CallerContext } from "../executors/executor.ts";
import type { FrameReader } from "../wire/frame-reader.ts";
import type { FrameWriter } from "../wire/frame-writer.ts";
import { KnownOptions } from "../base/known-options.ts";
import { protocolError } from "../base/protocol-error.ts";
import { readNumbersIfAny, writeNumbersIfAny, writeTextIfAny } from "./request-fields.ts";
import { REPEAT_AS_CHANGED, type RequestRows } from "./request-row.ts";
import type { DataRequest } from "./requests.ts";
import { SHOWS_DOCUMENTS } from "./targets.ts";

/**
 * A short wait for a commit. The gateways use it, because a closing server waits for their steps.
 * A node lets a request wait for up to `LIVE_WAIT_MS`.
 */
export const CHANGES_WAIT_MS = 1000;

/** The settings of a store's change log. The defaults apply until a setting is first given. */
export interface ChangeRetention {
  /**
   * When the log is on. With `auto`, the first `watch` turns it on, and it turns off when it has no
   * more readers. `on` and `off` force it. Default: `auto`.
   */
  readonly mode?: "auto" | "on" | "off";
  /** Removes changes older than this many milliseconds, at least 1000. Default: a day. */
  readonly maxAgeMs?: number;
  /** Removes the oldest changes beyond this size, at least 64 KiB. Default: 256 MiB. */
  readonly maxBytes?: number;
}

export interface ChangeLogStatus extends Required<ChangeRetention> {
  /** Whether the log is recording changes now. */
  readonly isOn: boolean;
  /** The approximate size of the log. */
  readonly bytes: number;
}

/** Which changes a reader wants, and in what form. */
export interface WatchQuery extends Pick<Aggregation, "pipeline" | "let" | "collation"> {
  /** With it, changes become MongoDB's events and pass the pipeline. Without it, the pipeline only selects documents. */
  readonly stream?: StreamOptions;
}

export interface StreamOptions {
  readonly fullDocument: string;
  readonly fullDocumentBeforeChange: string;
  /** Commits before this version are left out. A request without a token begins there. */
  readonly fromVersion?: number | undefined;
  /** Whether the token of an `invalidate` may be given. */
  readonly startsAfter: boolean;
  /** MongoDB's `showExpandedEvents`. */
  readonly isExpanded?: boolean | undefined;
}

export interface WatchFields {
  /** Without one, the answer has only the token of this moment. */
  readonly from: string | undefined;
  readonly waitMs: number;
  readonly itemsMax: number;
  /** An encoded `WatchQuery`. */
  readonly selection: Encoded | undefined;
}

export type WatchRequest =
  // Without a collection: all of the database.
  | ({
      readonly type: "watch";
      readonly collection: string | undefined;
      readonly withKeys: boolean;
    } & WatchFields)
  // The collections of all databases.
  | ({ readonly type: "watchAll" } & WatchFields)
  // A range of the database's keys.
  | ({
      readonly type: "watchKeys";
      readonly range: Pick<RawRange, "from" | "to">;
      /** A request without a token begins after the commit with this version. */
      readonly afterVersion: number | undefined;
    } & WatchFields);

export type ChangeRequest =
  | WatchRequest
  // `collection` is what the caller is going to watch: its right to that counts.
  | { readonly type: "startChanges"; readonly collection: string | undefined }
  | { readonly type: "changeRetention" }
  | { readonly type: "setChangeRetention"; readonly retention: ChangeRetention };

export interface RawChange {
  /** Of its commit. */
  readonly token: string;
  readonly version: number;
  /** In a stream, `fragment` is a part of an event that was split. */
  readonly type: string;
  readonly collection?: string | undefined;
  readonly to?: string | undefined;
  readonly key?: Uint8Array | undefined;
  /** Encoded: a value, a document with its `_id`, or the event of a stream. */
  readonly value?: Uint8Array | undefined;
  readonly previous?: Uint8Array | undefined;
  /** The new place of a document in the insertion order. A replacement has one if its commit has deleted and inserted it. */
  readonly sequence?: number | undefined;
}

export interface RawChanges {
  readonly changes: readonly RawChange[];
  /** Where the next request goes on, and the version of that commit. */
  readonly token: string;
  readonly version: number;
  /** Whether the token lies within its commit. */
  readonly isPartial: boolean;
  /** Whether a stream was invalidated. */
  readonly isEnd: boolean;
}

export interface ChangeAnswers {
  readonly watch: RawChanges;
  readonly watchAll: RawChanges;
  readonly watchKeys: RawChanges;
  readonly startChanges: undefined;
  readonly changeRetention: ChangeLogStatus;
  /** Always true. */
  readonly setChangeRetention: boolean;
}

/** Whether a request reads the change log, and so may wait for a commit. */
export function isWatch(request: DataRequest): request is WatchRequest {
  const { type } = request;
  return type === "watch" || type === "watchKeys" || type === "watchAll";
}

/** Reads changes, and turns the log on if it is off. @throws {KvsError} `HISTORY_LOST`, `CHANGES_OFF`. */
export async function readChanges(
  executor: Executor,
  request: WatchRequest,
  signal: CancelSignal | undefined,
): Promise<RawChanges> {
  // Whatever the client's default is: a node that is behind would not know the token.
  const context: CallerContext = { signal, consistency: { consistency: "linearizable" } };
  try {
    return await executor.execute(request, context);
  } catch (error) {
    if (!isKvsError(error, "CHANGES_OFF")) throw error;
  }
  const collection = request.type === "watch" ? request.collection : undefined;
  await executor.execute({ type: "startChanges", collection }, context);
  return executor.execute(request, context);
}

const RETENTION: KnownOptions<ChangeRetention> = new KnownOptions("setChangeRetention", {
  mode: true,
  maxAgeMs: true,
  maxBytes: true,
});

const DEFAULT_RETENTION = { mode: "auto", maxAgeMs: 86_400_000, maxBytes: 256 << 20 } as const;

/** Fills in the omitted settings from `current`. @throws {KvsError} `BAD_OPTION`. */
export function checkedRetention(
  given?: ChangeRetention,
  current: Required<ChangeRetention> = DEFAULT_RETENTION,
): Required<ChangeRetention> {
  const {
    mode = current.mode,
    maxAgeMs = current.maxAgeMs,
    maxBytes = current.maxBytes,
  } = RETENTION.read(given);
  if (!["auto", "on", "off"].includes(mode))
    throw protocolError("BAD_OPTION", '"mode" must be "auto", "on" or "off"');
  checkInteger("maxAgeMs", maxAgeMs, 1000);
  checkInteger("maxBytes", maxBytes, 64 << 10);
  return { mode, maxAgeMs, maxBytes };
}

const CHANGE_ELEMENTS = 8;

const CHANGES: AnswerFormat<RawChanges> = {
  type: "value",
  fields: 6,
  write(frame, { changes, token, version, isPartial, isEnd }) {
    frame.text(token);
    frame.uint(version);
    frame.bool(isPartial);
    frame.bool(isEnd);
    frame.array(changes.length * CHANGE_ELEMENTS);
    for (const change of changes) {
      frame.text(change.token);
      frame.uint(change.version);
      frame.text(change.type);
      for (const name of [change.collection, change.to]) writeTextIfAny(frame, name);
      for (const bytes of [change.key, change.value, change.previous]) frame.bytesIfAny(bytes);
    }
    const hasSequences = changes.some(({ sequence }) => sequence !== undefined);
    writeNumbersIfAny(
      frame,
      hasSequences ? changes.map(({ sequence = 0 }) => sequence) : undefined,
    );
  },
  read(reader) {
    const [token, version, isPartial, isEnd] = [
      reader.text(),
      reader.uint(),
      reader.bool(),
      reader.bool(),
    ];
    const plain = Array.from({ length: reader.array() / CHANGE_ELEMENTS }, () => ({
      token: reader.text(),
      version: reader.uint(),
      type: reader.text(),
      collection: reader.textIfAny(),
      to: reader.textIfAny(),
      key: reader.bytesIfAny(),
      value: reader.bytesIfAny(),
      previous: reader.bytesIfAny(),
    }));
    const sequences = readNumbersIfAny(reader);
    const changes = sequences
      ? plain.map((change, at) => ({ ...change, sequence: sequences[at] || undefined }))
      : plain;
    return { token, version, isPartial, isEnd, changes };
  },
};

function writeWatch(frame: FrameWriter, { from, waitMs, itemsMax, selection }: WatchFields): void {
  writeTextIfAny(frame, from);
  frame.uint(waitMs);
  frame.uint(itemsMax);
  frame.bytesIfAny(selection?.bytes);
}

function readWatch(reader: FrameReader): WatchFields {
  const fields = { from: reader.textIfAny(), waitMs: reader.uint(), itemsMax: reader.uint() };
  const bytes = reader.bytesIfAny();
  return { ...fields, selection: bytes && new Encoded(bytes) };
}

/** An omitted setting is sent as "" or 0. */
function writeRetention(frame: FrameWriter, retention: ChangeRetention): void {
  frame.text(retention.mode ?? "");
  frame.uint(retention.maxAgeMs ?? 0);
  frame.uint(retention.maxBytes ?? 0);
}

function readGivenRetention(reader: FrameReader): ChangeRetention {
  const members = Object.entries<unknown>(readRetention(reader));
  return Object.fromEntries(members.filter(([, value]) => value !== "" && value !== 0));
}

/** Its executor checks the mode, as that of a program's own call. */
function readRetention(reader: FrameReader): Required<ChangeRetention> {
  return { mode: reader.text() as "on", maxAgeMs: reader.uint(), maxBytes: reader.uint() };
}

/**
 * A program's own check sees one collection at a time, so it is asked for admin access to the changes of several. Roles
 * can grant reads of a whole database, so for them, and for the audit log, these changes are a read.
 */
const BEYOND_ONE_COLLECTION = {
  scope: "server",
  access: "admin",
  checkedBy: ["authorize"],
} as const;

export const CHANGE_ROWS: RequestRows<{
  watch: 90;
  watchAll: 91;
  startChanges: 92;
  changeRetention: 93;
  setChangeRetention: 94;
  watchKeys: 99;
}> = {
  watch: {
    code: 90,
    underRules: ({ collection, withKeys }) =>
      collection === undefined || withKeys ? "watching a whole database" : undefined,
    forTenants: "always",
    access: "read",
    scope: "data",
    targets: [
      { scope: "collection", hasAllCollections: true },
      SHOWS_DOCUMENTS,
      {
        scope: "database",
        operation: "scan",
        when: ({ withKeys }) => withKeys,
        checkedBy: ["roles"],
      },
      { ...BEYOND_ONE_COLLECTION, scope: "collection", when: ({ collection }) => !collection },
    ],
    audit: { isEmpty: hasNoChanges },
    isLong: true,
    fields: 6,
    write(frame, request) {
      writeTextIfAny(frame, request.collection);
      frame.bool(request.withKeys);
      writeWatch(frame, request);
    },
    read: (reader) => ({
      type: "watch",
      collection: reader.textIfAny(),
      withKeys: reader.bool(),
      ...readWatch(reader),
    }),
    answer: CHANGES,
  },
  watchAll: {
    code: 91,
    access: "read",
    scope: "data",
    targets: [{ scope: "server", hasAllCollections: true }, BEYOND_ONE_COLLECTION],
    audit: { isEmpty: hasNoChanges },
    isLong: true,
    fields: 4,
    write: writeWatch,
    read: (reader) => ({ type: "watchAll", ...readWatch(reader) }),
    answer: CHANGES,
  },
  watchKeys: {
    code: 99,
    forTenants: "always",
    access: "read",
    scope: "data",
    targets: [
      { scope: "database", operation: "watch" },
      { scope: "database", operation: "scan", checkedBy: ["roles"] },
    ],
    audit: {
      isEmpty: hasNoChanges,
      keys: ({ range: { from, to } }) => ({
        from: from && new EncodedKey(from),
        to: to && new EncodedKey(to),
      }),
    },
    isLong: true,
    fields: 7,
    write(frame, request) {
      frame.bytesIfAny(request.range.from);
      frame.bytesIfAny(request.range.to);
      frame.uintIfAny(request.afterVersion);
      writeWatch(frame, request);
    },
    read: (reader) => ({
      type: "watchKeys",
      range: { from: reader.bytesIfAny(), to: reader.bytesIfAny() },
      afterVersion: reader.uintIfAny(),
      ...readWatch(reader),
    }),
    answer: CHANGES,
  },
  startChanges: {
    code: 92,
    underRules: () => 'turning on the change log, as setChangeRetention({ mode: "on" }) does,',
    forTenants: "always",
    access: "read",
    scope: "database",
    targets: [{ scope: "collection", operation: "watch" }, SHOWS_DOCUMENTS],
    fields: 1,
    write: (frame, { collection }) => writeTextIfAny(frame, collection),
    read: (reader) => ({ type: "startChanges", collection: reader.textIfAny() }),
    answer: NOTHING,
  },
  changeRetention: {
    code: 93,
    forTenants: "always",
    access: "read",
    scope: "database",
    targets: [{ scope: "anyPart", operation: "stats" }],
    fields: 0,
    write: () => undefined,
    read: () => ({ type: "changeRetention" }),
    answer: {
      type: "value",
      fields: 5,
      write(frame, { isOn, bytes, ...retention }) {
        writeRetention(frame, retention);
        frame.bool(isOn);
        frame.uint(bytes);
      },
      read: (reader) => ({ ...readRetention(reader), isOn: reader.bool(), bytes: reader.uint() }),
    },
  },
  setChangeRetention: {
    code: 94,
    isWrite: true,
    access: "admin",
    scope: "database",
    targets: [{ scope: "server" }],
    audit: {
      facts: ({ retention: { mode, maxAgeMs, maxBytes } }) => ({ mode, maxAgeMs, maxBytes }),
    },
    onRepeat: REPEAT_AS_CHANGED,
    fields: 3,
    write: (frame, { retention }) => writeRetention(frame, retention),
    read: (reader) => ({ type: "setChangeRetention", retention: readGivenRetention(reader) }),
    answer: FLAG,
  },
};

/** A reader of changes asks again and again, whether there are any or not. */
function hasNoChanges({ changes }: RawChanges): boolean {
  return changes.length === 0;
}
