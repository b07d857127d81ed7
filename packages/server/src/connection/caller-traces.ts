import { NOT_SAMPLED } from "@kvs/env/internal";
import { type FrameReader, type TraceNotes, readTraceNote } from "@kvs/protocol/internal";

/** What the client of one connection has said about the traces of its requests. */
export class CallerTraces {
  readonly #notes: TraceNotes = new Map();
  /** A client that samples has left out the requests that no note names. For any other client, the server samples. */
  #withoutNote: string | undefined;

  /** @param isTraced As `Hello.isTraced`. */
  constructor(isTraced: boolean) {
    this.#withoutNote = isTraced ? NOT_SAMPLED : undefined;
  }

  /** @throws {KvsError} as `readTraceNote`. */
  read(reader: FrameReader): void {
    this.#withoutNote = NOT_SAMPLED;
    readTraceNote(reader, this.#notes);
  }

  /** `RequestContext.traceparent` for the request with this id, which begins now. */
  take(id: number): string | undefined {
    const traceparent = this.#notes.size === 0 ? undefined : this.#notes.get(id);
    if (traceparent === undefined) return this.#withoutNote;
    this.#notes.delete(id);
    return traceparent;
  }
}
