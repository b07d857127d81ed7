import { ByteWriter } from "@kvs/codec";
import { timestampFromMs } from "@kvs/txn/internal";
import { expect, test } from "vitest";
import { type Command } from "../../../src/replication/command.ts";
import { SessionTable } from "../../../src/replication/sessions/session-table.ts";

const HOUR_MS = 3_600_000;
const BEGIN_MS: number = Date.UTC(2026, 0, 1);

/** A command at a time, in ms after the first; with a batch if it writes. */
function command(atMs: number, fields: Partial<Command>, writes = true): Command {
  const timestamp = timestampFromMs(BEGIN_MS + atMs);
  const batch = new Uint8Array(writes ? 1 : 0);
  return { term: 1, timestamp, session: 0, sequence: 0, floor: 0, batch, ...fields };
}

/** Opens a session, and returns its id. */
function open(table: SessionTable, atMs: number): number {
  const opening = command(atMs, {}, false);
  table.apply({ ...opening, session: opening.timestamp });
  return opening.timestamp;
}

/** A table of sessions without writes. Each opening looks at all others, so 10,000 of them take seconds. */
function encodedWith(ids: readonly number[]): Uint8Array {
  const writer = new ByteWriter();
  writer.u8(1);
  for (const number of [ids.at(-1)!, ids.length, ...ids.flatMap((id) => [id, id, 0, 0, 0])])
    writer.varint(number);
  return writer.toBytes();
}

test("a session knows its writes from the floor on, also when it was written down and read again", () => {
  const table = new SessionTable();
  const session = open(table, 0);
  for (let sequence = 1; sequence <= 500; sequence++) {
    table.apply(command(sequence, { session, sequence, floor: Math.max(1, sequence - 10) }));
  }
  table.apply(command(501, { session, sequence: 501, floor: 490 }, false));
  const copy = new SessionTable();
  copy.restore(table.encode());

  for (const each of [table, copy]) {
    const found = each.get(session)!;
    expect(found.find(495)).toBe(timestampFromMs(BEGIN_MS + 495));
    expect(found.find(501)).toBe(0);
    expect(found.find(502)).toBeUndefined();
    expect([found.floor, found.highest, each.lastTs]).toEqual([490, 501, found.lastTs]);
    expect(found.recordCount).toBeLessThan(130);
  }
  expect(copy.encode()).toEqual(table.encode());
});

test("commands that it has are skipped", () => {
  const table = new SessionTable();
  const session = open(table, 0);
  const write = command(1, { session, sequence: 1, floor: 1 });
  table.apply(write);
  table.apply(write);

  expect(table.get(session)!.recordCount).toBe(1);
});

test("a session ends when the log is an hour past its last write, and no clock matters", () => {
  const table = new SessionTable();
  const [idle, busy] = [open(table, 0), open(table, 1)];
  const late = timestampFromMs(BEGIN_MS + HOUR_MS);
  table.apply(command(HOUR_MS / 2, { session: busy, sequence: 1, floor: 1 }));

  expect(table.get(idle)!.isExpiredAt(late - 1)).toBe(false);
  expect(table.get(idle)!.isExpiredAt(late)).toBe(true);
  open(table, HOUR_MS);
  expect(table.get(idle)).toBeUndefined();
  expect(table.get(busy)!.isExpiredAt(late)).toBe(false);
});

test("of too many sessions the one goes that was idle for longest", () => {
  const table = new SessionTable();
  const ids = Array.from({ length: 10_000 }, (_, at) => timestampFromMs(BEGIN_MS + at));
  table.restore(encodedWith(ids));
  table.apply(command(10_001, { session: ids[0]!, sequence: 1, floor: 1 }));
  open(table, 10_002);

  expect(table.count).toBe(10_000);
  expect(table.get(ids[0]!)).toBeDefined();
  expect(table.get(ids[1]!)).toBeUndefined();
});

test("an account that opens too many sessions loses its own, although those of another are idler", () => {
  const table = new SessionTable();
  const ids = Array.from({ length: 10_000 }, (_, at) => timestampFromMs(BEGIN_MS + at));
  table.restore(encodedWith(ids));
  const [quiet, loud] = [1, 2];
  for (const [at, id] of ids.entries()) table.get(id)!.owner = at < 10 ? quiet : loud;

  for (const atMs of [10_001, 10_002]) table.apply(command(atMs, { session: loud }, false));

  expect(ids.filter((id) => table.get(id) === undefined)).toEqual([ids[10], ids[11]]);
});

test("ruled JWTs count as one owner, of which the largest subject loses, also in a restored table", () => {
  const [table, copy] = [new SessionTable(), new SessionTable()];
  const ids = Array.from({ length: 9998 }, (_, at) => timestampFromMs(BEGIN_MS + at));
  const writer = new ByteWriter();
  writer.bytes(encodedWith(ids));
  // The application has the ten idlest sessions, and each subject has one of the others.
  for (const number of ids.flatMap((id, at) => [id, at < 10 ? 1 : 2 ** 53 - at]))
    writer.varint(number);
  table.restore(writer.toBytes());
  table.apply(command(10_001, { session: 2 ** 53 - 500 }, false));
  copy.restore(table.encode());

  for (const each of [table, copy])
    for (const atMs of [10_002, 10_003, 10_004]) each.apply(command(atMs, { session: 1 }, false));

  expect(ids.filter((id) => table.get(id) === undefined)).toEqual([ids[10], ids[500]]);
  expect(copy.get(ids[11]!)!.owner).toBe(11);
  expect(Buffer.compare(copy.encode(), table.encode())).toBe(0);
});
