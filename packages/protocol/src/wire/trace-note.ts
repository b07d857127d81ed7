/**
 * A client's note of which requests are traced: `[0, 0, [id, traceparent, …]]`. It precedes those requests on their
 * connection, and has no answer.
 *
 * The `traceparent` is no field of its request, because a request is written before its connection is chosen, and may
 * be sent again to a server of an earlier release.
 */
import { LONG_FRAME_BYTES } from "@kvs/env/internal";
import type { FrameReader } from "./frame-reader.ts";
import { afterHeader, countAt } from "./frame-scan.ts";
import { FrameWriter } from "./frame-writer.ts";
import { FRAME_MESSAGES_MAX } from "../base/limits.ts";
import { NO_REQUEST } from "./wire-code.ts";

/** The most requests in one note. A server remembers twice as many for a connection. */
export const TRACE_NOTES_MAX = 512;
/** Version 0 of the header has 55 characters. */
const TRACEPARENT_MAX = 128;

/** The `traceparent` of requests, by their ids. */
export type TraceNotes = Map<number, string>;

/** The frames that carry a note and the requests of `frame`: one, unless that would be long or too full. */
export function withTraceNote(frame: Uint8Array, notes: TraceNotes): Uint8Array[] {
  const writer = new FrameWriter();
  writer.beginResponse(1, NO_REQUEST);
  writer.array(2 * notes.size);
  for (const [id, traceparent] of notes) {
    writer.uint(id);
    writer.text(traceparent);
  }
  writer.end();
  const note = writer.take();
  const count = countAt(frame, 0) + 1;
  if (count > FRAME_MESSAGES_MAX || note.length + frame.length > LONG_FRAME_BYTES)
    return [note, frame];
  const requests = frame.subarray(afterHeader(frame, 0));
  const both = new Uint8Array(note.length + requests.length);
  both.set(note);
  both.set(requests, note.length);
  both[1] = count >>> 8;
  both[2] = count;
  return [both];
}

/**
 * Adds the note that the reader is at to those of its connection. Notes of requests that never came are forgotten when
 * there are too many.
 *
 * @throws {KvsError} `PROTOCOL_BAD_REQUEST`.
 */
export function readTraceNote(reader: FrameReader, notes: TraceNotes): void {
  const count = reader.array() / 2;
  if (count > TRACE_NOTES_MAX) throw reader.badField("a trace note lists too many requests");
  if (notes.size + count > 2 * TRACE_NOTES_MAX) notes.clear();
  for (let left = count; left >= 1; left--) {
    const [id, traceparent] = [reader.uint(), reader.text()];
    if (traceparent.length <= TRACEPARENT_MAX) notes.set(id, traceparent);
  }
}
