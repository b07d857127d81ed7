import { LONG_FRAME_BYTES } from "@kvs/env/internal";
import { expect, test } from "vitest";
import { FrameReader } from "../../src/wire/frame-reader.ts";
import { FrameWriter } from "../../src/wire/frame-writer.ts";
import { FRAME_MESSAGES_MAX } from "../../src/base/limits.ts";
import {
  TRACE_NOTES_MAX,
  type TraceNotes,
  readTraceNote,
  withTraceNote,
} from "../../src/wire/trace-note.ts";

function frameOf(count: number, valueBytes: number): Uint8Array {
  const writer = new FrameWriter();
  for (let id = 1; id <= count; id++) {
    writer.beginRequest(1, id, 10, 1000);
    writer.bytes(new Uint8Array(valueBytes));
    writer.end();
  }
  return writer.take();
}

/** Adds the notes of the frames to `notes`, and returns the ids of all their messages. */
function read(frames: readonly Uint8Array[], notes: TraceNotes): number[] {
  const ids: number[] = [];
  for (const frame of frames) {
    for (const reader = new FrameReader(frame); reader.next();) {
      if (ids.push(reader.id) === 1) readTraceNote(reader, notes);
    }
  }
  return ids;
}

function notesFrom(first: number, count: number): TraceNotes {
  return new Map(Array.from({ length: count }, (_, at) => [first + at, `parent ${at}`]));
}

test.each([
  ["short", 300, 1, 1],
  ["full", FRAME_MESSAGES_MAX, 0, 2],
  ["long", 1, LONG_FRAME_BYTES, 2],
])("a note precedes the requests of a %s frame", (_kind, count, valueBytes, frameCount) => {
  const notes: TraceNotes = new Map();

  const frames = withTraceNote(frameOf(count, valueBytes), notesFrom(1, 2));

  expect(frames).toHaveLength(frameCount);
  expect(read(frames, notes)).toEqual(Array.from({ length: count + 1 }, (_, id) => id));
  expect(notes).toEqual(notesFrom(1, 2));
});

test("notes of requests that never come do not pile up", () => {
  const notes: TraceNotes = new Map();

  for (let first = 1; first < 10_000; first += TRACE_NOTES_MAX) {
    read(withTraceNote(frameOf(1, 0), notesFrom(first, TRACE_NOTES_MAX)), notes);
    expect(notes.size).toBeLessThanOrEqual(2 * TRACE_NOTES_MAX);
  }
});

test("a note of too many requests is refused, and a text that is too long is dropped", () => {
  const notes: TraceNotes = new Map();

  read(withTraceNote(frameOf(1, 0), new Map([[1, "x".repeat(1000)]])), notes);

  expect(notes.size).toBe(0);
  expect(() =>
    read(withTraceNote(frameOf(1, 0), notesFrom(1, TRACE_NOTES_MAX + 1)), notes),
  ).toThrow("too many requests");
});
