/** Applies a collection's version floor (indexes/version-floors.ts) to the changes of one write. */
import {
  type ByteSlabs,
  copyBytes,
  readVarint,
  varintLength,
  writeVarint,
} from "@kvs/codec/internal";
import { type Soon } from "@kvs/env";
import { documentStart, versionStart } from "../rows/rows.ts";
import type { DocumentChange } from "../rows/write-parts.ts";
import type { CollectionRows } from "./mutations-for.ts";

/** A write copies at most this many rows and bytes between two checks of its turn's budget. */
const SLICE_DOCUMENTS = 1024;
const SLICE_BYTES: number = 1 << 20;

/**
 * Raises the floor to the versions that the changes delete, and returns the changes with their new
 * documents above the floor. Callers create a new document's row with version 1.
 */
export function versionedChanges(
  target: CollectionRows,
  changes: readonly DocumentChange[],
): Soon<readonly DocumentChange[]> {
  const { space, rows, catalogs } = target;
  const { versions } = catalogs;
  if (rows.type === "transaction" && rows.isReadOnly) return changes; // its write is refused
  const bounds = versions.boundsOf(space);
  if (bounds instanceof Promise) return bounds.then(() => versionedChanges(target, changes));
  let first = 0;
  let written = 0;
  for (const change of changes) {
    if (change.type === "delete") bounds.floor = Math.max(bounds.floor, versionIn(change.before!));
    else if (change.before !== undefined) written = Math.max(written, versionIn(change.value));
    else first ||= versions.firstVersion(space, bounds);
  }
  if (first > 0) target.witness?.inserted?.(first + versions.baseOf(space));
  const covering = versions.cover(space, bounds, Math.max(written, first));
  if (covering === undefined) return startingAt(target, changes, first);
  return covering.then(() => startingAt(target, changes, first));
}

/** @param done The first changes, which already have their versions. */
function startingAt(
  target: CollectionRows,
  changes: readonly DocumentChange[],
  version: number,
  done: DocumentChange[] = [],
): Soon<readonly DocumentChange[]> {
  if (version <= 1) return changes;
  const { memory } = target.catalogs.scratch;
  let bytes = 0;
  for (let count = 0; done.length < changes.length; count++) {
    if (count === SLICE_DOCUMENTS || bytes > SLICE_BYTES) {
      const pause = Promise.resolve(target.rows.budget.wait());
      return pause.then(() => startingAt(target, changes, version, done));
    }
    const change = changes[done.length]!;
    if (change.type === "put" && change.before === undefined) {
      done.push(new InsertedRow(change.key, withVersion(change.value, version, memory)));
      bytes += change.value.length;
    } else done.push(change);
  }
  return done;
}

/**
 * The change that stores a new document. It is no object literal, because V8 may come to make all objects of a literal
 * in the old space, where they keep their rows until a full collection.
 */
export class InsertedRow {
  readonly type = "put";
  readonly before = undefined;
  readonly key: Uint8Array;
  readonly value: Uint8Array;

  constructor(key: Uint8Array, value: Uint8Array) {
    this.key = key;
    this.value = value;
  }
}

/** The version in a document's row. A row of unknown form counts as 0, so that it can be deleted. */
function versionIn(row: Uint8Array): number {
  return documentStart(row) < 0 ? 0 : readVarint(row, versionStart(row, 0));
}

/** A copy of a new document's row, whose version is 1, with another version. */
function withVersion(row: Uint8Array, version: number, memory: ByteSlabs): Uint8Array {
  const offset = versionStart(row, 0);
  const copy = memory.take(row.length - 1 + varintLength(version));
  copyBytes(copy, 0, row, 0, offset);
  copyBytes(copy, writeVarint(copy, offset, version), row, offset + 1, row.length - offset - 1);
  return copy;
}
