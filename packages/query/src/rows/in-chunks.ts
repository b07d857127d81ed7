import { type Turns } from "@kvs/env";
import { type Entry } from "@kvs/txn";

/** Rows of the first step of a walk, and of the longest: some 1 ms of work on small documents. */
const CHUNK_ROWS_FIRST = 8;
const CHUNK_ROWS_MAX = 256;
/** A step ends with the row that reaches this. */
const CHUNK_BYTES: number = 256 << 10;

/** Rows some at a time: few at first, then more. Lets the event loop run in between. */
export async function* inChunks<Step>(
  turns: Turns,
  scan: AsyncIterable<Step>,
  rowsOf: (step: Step) => Iterable<Entry>,
): AsyncGenerator<readonly Entry[], void, undefined> {
  let rows: Entry[] = [];
  let bytes = 0;
  let rowsMax = CHUNK_ROWS_FIRST;
  for await (const step of scan) {
    for (const entry of rowsOf(step)) {
      rows.push(entry);
      bytes += entry.value.length;
      if (rows.length < rowsMax && bytes < CHUNK_BYTES) continue;
      yield rows;
      rows = [];
      bytes = 0;
      rowsMax = Math.min(rowsMax * 2, CHUNK_ROWS_MAX);
      const hasTime = turns.wait();
      if (hasTime !== undefined) await hasTime;
    }
  }
  if (rows.length > 0) yield rows;
}
