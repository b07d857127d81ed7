/** Finds places in the change log, and reads what follows them. */
import { concatBytes } from "@kvs/codec/internal";
import { type RawChange, protocolError } from "@kvs/protocol/internal";
import { type Entry, type Timestamp } from "@kvs/txn";
import {
  type Head,
  type LoggedChange,
  type Position,
  type Rows,
  headFrom,
  headsFrom,
  offsetKey,
  readChangesIn,
  readHead,
  readState,
  rowsIn,
  tokenOf,
} from "../../rows/change-log-rows.ts";

/** What one read passes of the log. */
export const PASSED_BYTES_MAX: number = 4 << 20;
/** About what a change takes beside its values. */
const CHANGE_BYTES = 200;

/** A position, with the count of changes that its commit has. */
export interface Place extends Position {
  readonly count: number;
}

/**
 * Checks a position. Without one it is the end of the log, or the place before the first commit from `fromVersion` on.
 *
 * @throws {KvsError} `CHANGES_OFF`, `HISTORY_LOST`.
 */
export async function locate(
  rows: Rows,
  from: Position | undefined,
  fromVersion: Timestamp = Infinity,
): Promise<Place> {
  const state = await readState(rows);
  if (state === undefined) throw protocolError("CHANGES_OFF", "the change log is not enabled");
  if (from !== undefined) {
    const key = offsetKey(from.offset);
    const row = from.offset >= state.start ? await rows.read(key) : undefined;
    const count = row?.version === from.version ? readHead({ ...row, key }).count : -1;
    if (from.ordinal <= count) return { ...from, count };
    throw historyLost(await headFrom(rows, state.start));
  }
  return placeBefore(rows, state.start, fromVersion);
}

async function placeBefore(rows: Rows, start: number, fromVersion: Timestamp): Promise<Place> {
  const last = await headFrom(rows, start, true);
  if (last.version < fromVersion) return endOf(last);
  let before = await headFrom(rows, start);
  if (before.version > fromVersion) throw historyLost(before);
  if (before.version === fromVersion) return { ...endOf(before), ordinal: 0 };
  for (let high = last.offset; high - before.offset > 1;) {
    const middle = before.offset + Math.floor((high - before.offset) / 2);
    const head = await headFrom(rows, middle);
    if (head.version < fromVersion) before = head;
    else high = middle;
  }
  return endOf(before);
}

/** Compares two positions in the log of one store. */
export function isBefore(left: Position, right: Position): boolean {
  return left.version === right.version
    ? left.ordinal < right.ordinal
    : left.version < right.version;
}

/** About what a change takes in memory. */
export function bytesOf(change: LoggedChange | RawChange | undefined): number {
  return CHANGE_BYTES + (change?.value?.length ?? 0) + (change?.previous?.length ?? 0);
}

function endOf({ offset, version, count }: Head): Place {
  return { offset, version, count, ordinal: count, phase: 0 };
}

function historyLost(oldest: Head): Error {
  const message =
    "this position is no longer in the change log, or the token is from a different store; " +
    "read the data again, and watch from that point";
  const details = { oldestToken: tokenOf(endOf(oldest)), mongoCode: 286 };
  return protocolError("HISTORY_LOST", message, { details });
}

/** Each change after a place that was located in these rows, with the place after it. A commit without changes gives only that. */
export async function* changesAfter(
  rows: Rows,
  from: Place,
): AsyncGenerator<readonly [Place, LoggedChange?], void, undefined> {
  const isWithin = from.ordinal < from.count;
  for await (const row of rowsIn(rows, headsFrom(from.offset + (isWithin ? 0 : 1)))) {
    const head = readHead(row);
    const end = endOf(head);
    const done = head.offset === from.offset ? from.ordinal : 0;
    if (head.count === 0) yield [end];
    for await (const chunk of done < head.staged ? chunksOf(rows, head, done) : [head.tail]) {
      for (const [ordinal, change] of readChangesIn(chunk)) {
        if (ordinal > done) yield [{ ...end, ordinal }, change];
      }
    }
  }
}

/** The parts of a commit that hold more than its first `done` changes, and then its tail. */
async function* chunksOf(
  rows: Rows,
  { offset, tail }: Head,
  done: number,
): AsyncGenerator<Uint8Array> {
  const pieces: Entry[] = [];
  const joined = (): Uint8Array => concatBytes(pieces.splice(0).map(({ value }) => value));
  for await (const row of rowsIn(rows, {
    gte: offsetKey(offset, done + 1),
    lt: offsetKey(offset + 1, 0),
  })) {
    if (pieces.length > 0 && row.key.at(-1) === 0) yield joined();
    pieces.push(row);
  }
  yield joined();
  yield tail;
}
