/**
 * Passes the matches of a `find` to its `ResultSink` while they lie in their pages. A row that is
 * declined, or not at hand, is copied and comes in a step as usual.
 */
import { type Soon, andThen } from "@kvs/env/internal";
import { type ResultSink } from "@kvs/protocol/internal";
import { type StoredDocument } from "../language/sort/sorted-runs.ts";
import { NO, YES } from "../language/stored/stored-comparison.ts";
import { type StoredTest } from "../language/stored/stored-filter.ts";
import { type RowView } from "../rows/row-access.ts";
import { documentStart, hasIdInKey, idInKey, storedDocument } from "../rows/rows.ts";
import { type InPage } from "./range-reader.ts";

export interface BoundedResultSink extends ResultSink {
  /** Whether it takes no more documents in the current step. */
  isFull(): boolean;
}

/** The reader of the plan. */
interface Owner {
  readonly test: StoredTest;
  /** Is told of each document that a lookup has delivered (`YES`) or dropped (`NO`). */
  note(answer: number, bytes: number): void;
}

export class InPageResults {
  readonly #sink: BoundedResultSink;
  readonly #owner: Owner;
  readonly #read: RowView["read"];
  /** The key of the latest lookup. */
  #key: Uint8Array = new Uint8Array(0);
  /** The row that a scan is testing. `#keyOf` is absent while it tests only an excerpt. */
  #row = 0;
  #keyOf: (() => Uint8Array) | undefined;
  #hasDeclined = false;

  /** @param rows Must have `readTesting`. */
  constructor(sink: BoundedResultSink, rows: RowView, owner: Owner) {
    this.#sink = sink;
    this.#owner = owner;
    this.#read = rows.readTesting!((bytes, row, to) => this.#keepsLookedUp(bytes, row, to));
  }

  get isFull(): boolean {
    return this.#sink.isFull();
  }

  /** Returns the document of a row, unless it is absent, was dropped, or was delivered. */
  lookUp(key: Uint8Array): Soon<StoredDocument | undefined> {
    this.#key = key;
    const found = this.#read(key);
    return found && andThen(found, (row) => row && storedDocument(key, row.value));
  }

  /** The `Sink.take` for the test that is passed to `around`. */
  readonly take = (bytes: Uint8Array, from: number, to: number): boolean => {
    if (this.#keyOf === undefined) return false;
    const id = hasIdInKey(bytes, this.#row) ? idInKey(this.#keyOf()) : undefined;
    this.#hasDeclined = !this.#sink.take(bytes, from, to, id);
    return !this.#hasDeclined;
  };

  /** Supplies a scan's test with the keys of its rows, and ends its batch when the sink is full. */
  around({ keeps, keepsParts }: InPage, hasFilter: boolean): InPage {
    const consumer: InPage["consumer"] = {
      keeps: (bytes, row, to, keyOf) => {
        this.#row = row;
        this.#keyOf = keyOf;
        this.#hasDeclined = false;
        const isKept = keeps!(bytes, row, to);
        this.#keyOf = undefined;
        return isKept;
      },
      isFull: () => this.#hasDeclined && this.#sink.isFull(),
    };
    return hasFilter
      ? { consumer, endsStep, keepsParts }
      : { consumer, endsStep, isOptional: true };
  }

  #keepsLookedUp(bytes: Uint8Array, row: number, to: number): boolean {
    const from = documentStart(bytes, row, to);
    if (from < 0 || from >= to) return true;
    const answer = this.#owner.test(bytes, from, to);
    const id = answer === YES && hasIdInKey(bytes, row) ? idInKey(this.#key) : undefined;
    const isDone = answer === YES ? this.#sink.take(bytes, from, to, id) : answer === NO;
    if (isDone) this.#owner.note(answer, to - from);
    return !isDone;
  }
}

/** Each batch ends a step: nothing is delivered behind a kept row until the caller has that row. */
function endsStep(): boolean {
  return true;
}
