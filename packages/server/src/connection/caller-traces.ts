import { NOT_SAMPLED } from "@kvs/env/internal";
import { type FrameReader, type TraceNotes, readTraceNote } from "@kvs/protocol/internal";

/** The trace contexts that a client has sent, in notes ahead of the requests that it samples. */
export class CallerTraces {
  readonly #notes: TraceNotes = new Map();
  /** `NOT_SAMPLED` if the client does the sampling. Undefined lets the server sample. */
  #withoutNote: string | undefined;

  /** @param isTraced Whether the client's HELLO says that it does the sampling. */
  constructor(isTraced: boolean) {
    this.#withoutNote = isTraced ? NOT_SAMPLED : undefined;
  }

  /** @throws {KvsError} as `readTraceNote`. */
  read(reader: FrameReader): void {
    this.#withoutNote = NOT_SAMPLED;
    readTraceNote(reader, this.#notes);
  }

  /** Returns `CallerContext.traceparent` for a request that begins now, and forgets its note. */
  take(id: number): string | undefined {
    const traceparent = this.#notes.size === 0 ? undefined : this.#notes.get(id);
    if (traceparent === undefined) return this.#withoutNote;
    this.#notes.delete(id);
    return traceparent;
  }
}
