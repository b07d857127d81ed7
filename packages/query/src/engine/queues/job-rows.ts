/** The documents of a queue as rows. The data of a job are copied, and never decoded. Format: docs/formats/queues.md. */
import {
  type DocumentValue,
  MemberNames,
  MemberWalk,
  decodeMembers,
  encodeDocument,
  isDate,
} from "@kvs/codec/internal";
import { objectWith } from "../../execution/queries.ts";
import { idOf } from "../../rows/document-id.ts";
import { type RowTarget, documentRow } from "../../rows/document-input.ts";
import type { RowStore } from "../../rows/row-store.ts";
import { decodeDocumentRow, storedDocument } from "../../rows/rows.ts";
import type { DocumentChange } from "../../rows/write-parts.ts";

/** What a job or a schedule has beside its data. Users can write the collection, so a stored member may have any type. */
export type JobMembers = {
  readonly [Name in (typeof NAMES)[number]]?: DocumentValue | undefined;
};

const NAMES = [
  "addedAt",
  "attempt",
  "runAt",
  "delayMs",
  "commitRunAt",
  "claim",
  "dueAt",
  "startedAt",
  "failedAt",
  "error",
  "attempts",
  "timeoutMs",
  "cron",
  "timeZone",
  "lastKey",
  "fired",
] as const;
const MEMBERS = new MemberNames(new Set(NAMES));
const DATA = new MemberNames(new Set(["data"]));
const NO_DATA = encodeDocument(null);

/** A document's place, and its present row. */
export interface Place {
  readonly key: Uint8Array;
  readonly id: DocumentValue;
  readonly before: Uint8Array | undefined;
}

export interface StoredJob extends Place {
  readonly before: Uint8Array;
  readonly members: JobMembers;
  readonly data: Uint8Array;
}

export function readJob(key: Uint8Array, before: Uint8Array): StoredJob {
  const document = storedDocument(key, before);
  const walk = new MemberWalk(document.data, DATA);
  const data = walk.find() === "found" ? document.data.subarray(walk.from, walk.to) : NO_DATA;
  return { key, id: idOf(document), before, members: decodeMembers(document.data, MEMBERS), data };
}

/**
 * Returns the date until which a document that seems due must still wait, if any. Its `runAt` was
 * moved back with the calendar, which has caught up with the commit time since.
 */
export function postponedRunAt({ commitRunAt }: JobMembers, rows: RowStore): Date | undefined {
  const isAhead = isDate(commitRunAt) && commitRunAt.getTime() > rows.calendarMs();
  return isAhead && rows.leadMs() === 0 ? commitRunAt : undefined;
}

export function encodeJob(
  members: JobMembers,
  data: Uint8Array,
  kind: "job" | "schedule" = "job",
): Uint8Array {
  return objectWith({ _kvs: kind, ...members }, "data", data);
}

/** The change that stores an encoded document at a place. */
export function putAt(
  { key, id, before }: Place,
  document: Uint8Array,
  target: RowTarget,
): Extract<DocumentChange, { type: "put" }> {
  const version = before === undefined ? 0 : decodeDocumentRow(before).version;
  return { type: "put", key, value: documentRow(version + 1, id, document, target), before };
}
