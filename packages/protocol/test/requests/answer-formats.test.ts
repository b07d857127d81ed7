import { expect, test } from "vitest";
import { STATS } from "../../src/requests/answer-formats.ts";
import type { DatabaseStats } from "../../src/data/database-stats.ts";
import { FrameReader } from "../../src/wire/frame-reader.ts";
import { FrameWriter } from "../../src/wire/frame-writer.ts";

/** As the first release sends them: without `writeBytes`. */
const SOME: DatabaseStats = {
  name: "app",
  collections: ["a"],
  version: 2 ** 52,
  diskBytes: 1,
  memoryBytes: 2,
  logBytes: 3,
  openCursors: 4,
  transactions: {
    open: 1,
    oldestMs: 0.25,
    locks: 2,
    waits: 3,
    committed: 4,
    rolledBack: 5,
    conflicts: 6,
    deadlocks: 7,
    inDoubt: 8,
    inDoubtOldestMs: 9,
  },
};

function received(stats: object): DatabaseStats {
  const frame = new FrameWriter();
  frame.beginResponse(STATS.fields, 1);
  STATS.write(frame, stats as DatabaseStats);
  frame.end();
  const reader = new FrameReader(frame.take());
  reader.next();
  return STATS.read(reader);
}

test("statistics arrive whole, with the members that a program's database adds", () => {
  const stats = { ...SOME, rows: 2n ** 60n + 1n };

  expect(received(stats)).toEqual(stats);
});

test("malformed statistics are refused with the member that is wrong", () => {
  expect(() => received({ ...SOME, collections: 1 })).toThrow(/MALFORMED.*collections must be/);
  expect(() => received({ ...SOME, transactions: {} })).toThrow(/transactions.open is missing/);
});
