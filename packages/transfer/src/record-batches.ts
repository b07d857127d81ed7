/** Gathers the records of a file, with a bound on their memory. */
import type { SourceRecord } from "./source-record.ts";
import { TransferFailure } from "./transfer-failure.ts";

/** The characters of one batch, which is one request. */
export const BATCH_CHARACTERS: number = 1 << 20;
/** So much of a pipe is held in memory, to compare it with an earlier import before anything is stored. */
const HELD_CHARACTERS_MAX: number = 32 << 20;

/** Groups records into batches of up to `size`. The last batch may be empty, or hold what was read before a stop. */
export async function* inBatches(
  records: AsyncIterable<SourceRecord> | SourceRecord[],
  size: number,
  isStopped: () => boolean,
): AsyncGenerator<SourceRecord[]> {
  let batch: SourceRecord[] = [];
  let characters = 0;
  try {
    for await (const record of records) {
      if (isStopped()) break;
      batch.push(record);
      characters += record.size;
      if (batch.length < size && characters < BATCH_CHARACTERS) continue;
      yield batch;
      batch = [];
      characters = 0;
    }
  } catch (error) {
    yield batch; // what stood before the failure is stored
    throw error;
  }
  yield batch;
}

/** @throws {TransferFailure} if the records are too many to keep in memory. */
export async function hold(records: AsyncIterable<SourceRecord>): Promise<SourceRecord[]> {
  const held: SourceRecord[] = [];
  let characters = 0;
  for await (const record of records) {
    held.push(record);
    characters += record.size;
    if (characters <= HELD_CHARACTERS_MAX) continue;
    throw new TransferFailure(
      "the input is too long to be compared with the earlier import; nothing was stored\n" +
        "  save it as a file, and import that with --name and the name of the earlier import",
    );
  }
  return held;
}
