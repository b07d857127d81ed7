import { type NumberedWrite } from "@kvs/protocol";
import { timestampFromMs } from "@kvs/txn/internal";
import { beforeEach, expect, test } from "vitest";
import { SessionTable } from "../../../src/replication/sessions/session-table.ts";
import { WriteClaims } from "../../../src/replication/sessions/write-claims.ts";

const BEGIN_MS: number = Date.UTC(2026, 0, 1);
const SESSION: number = timestampFromMs(BEGIN_MS);

let table: SessionTable;
let claims: WriteClaims;

beforeEach(() => {
  table = new SessionTable();
  table.apply({ ...write(0), term: 1, timestamp: SESSION, batch: new Uint8Array(0) });
  claims = new WriteClaims(table);
});

function write(sequence: number, floor = 1): NumberedWrite {
  return { session: SESSION, sequence, floor, isRepeated: false };
}

function claim(sequence: number): void {
  claims.claim(write(sequence), table.lastTs + 1);
}

function execute(sequence: number, floor = 1): void {
  const batch = new Uint8Array(1);
  table.apply({ ...write(sequence, floor), term: 1, timestamp: table.lastTs + 1, batch });
}

test.each([
  ["proposed in this term", claim],
  ["executed in an earlier term", execute],
  ["given up", (sequence: number) => claims.cancel(write(sequence), table.lastTs + 1)],
])("writes that were %s in any order are refused, and one between them is not", (_, make) => {
  make(3);
  make(1);

  expect(() => claim(3)).toThrow("SERVER_WRITE_KNOWN");
  expect(() => claim(1)).toThrow("SERVER_WRITE_KNOWN");
  expect(() => claim(2)).not.toThrow();
});

test("a released write may be proposed again, and other claims stay", () => {
  expect(claims.isClaimed(write(1))).toBe(false);
  claims.release(write(1));
  for (const sequence of [1, 2, 3]) claim(sequence);

  for (const sequence of [3, 1, 4]) claims.release(write(sequence));

  expect([1, 2, 3, 4].filter((sequence) => claims.isClaimed(write(sequence)))).toEqual([2]);
  expect(() => claim(1)).not.toThrow();
});

test("claims and records below the floor are dropped, and those from the floor on stay", () => {
  for (let sequence = 1; sequence <= 300; sequence++) {
    claim(sequence);
    execute(sequence, Math.min(sequence, 10));
  }

  expect([9, 10].map((sequence) => claims.isClaimed(write(sequence)))).toEqual([false, true]);
  expect(table.get(SESSION)!.recordCount).toBe(291);
  expect(claims.find(write(10))).toBe(SESSION + 10);
  expect(() => claim(9)).toThrow("has already received a response");
});

test("a session that was idle for an hour makes no more writes", () => {
  const late = timestampFromMs(BEGIN_MS + 3_600_000);
  claims.claim(write(1), late - 1);
  expect(() => claims.claim(write(2), late)).toThrow("SESSION_EXPIRED");
});

test("once 20,000 sessions have claims, a new session drops the claims of expired sessions only", () => {
  // Sessions open 40 minutes apart, so only the last two have not expired.
  const writes = Array.from({ length: 20_001 }, (_, at) => ({
    ...write(1),
    session: timestampFromMs(BEGIN_MS + (at + 1) * 2_400_000),
  }));
  const batch = new Uint8Array(0);

  for (const each of writes) {
    table.apply({ ...each, sequence: 0, term: 1, timestamp: each.session, batch });
    claims.claim(each, table.lastTs + 1);
  }

  const claimed = writes.filter((each) => claims.isClaimed(each));
  expect(claimed.length).toBe(2);
  expect(claimed).toEqual(writes.slice(-2));
});

test("a session that is too far ahead of its floor takes the write that holds it, and goes on after that", () => {
  const far = 2 + (1 << 17);
  for (let sequence = 2; sequence < far; sequence++) execute(sequence);

  expect(() => claim(far)).toThrow("OVERLOADED");
  expect(() => claim(1)).not.toThrow();
  expect(() => claims.claim(write(far, far), table.lastTs + 1)).not.toThrow();
});
