import { type Environment } from "@kvs/env";
import { type Wal } from "@kvs/wal";
import { RECORD_PADDING } from "./engine-record.ts";
import { preferredSegmentBytes } from "./space-reservation.ts";

/**
 * If the log's segments are too long for the amount of data, fills the current one with padding and
 * continues with shorter ones. The next checkpoint can then drop the long segment.
 *
 * @param mustEnd Called before each padding record. If it returns true, the padding stops.
 * @returns Whether the segments were too long.
 * @throws {KvsError} The errors of `Wal.shortenSegments`.
 */
export async function padLongSegment(
  environment: Environment,
  wal: Wal,
  dataBytes: number,
  mustEnd: () => boolean,
): Promise<boolean> {
  wal.preferSegments(preferredSegmentBytes(dataBytes));
  if (!wal.canShortenSegments || mustEnd()) return false;
  let padding: Uint8Array = new Uint8Array(0);
  await wal.shortenSegments((bytes) => {
    if (mustEnd()) return false;
    // Zeros would not fill a log that is compressed.
    if (padding.length < bytes) padding = environment.random.fill(new Uint8Array(bytes));
    wal.append(RECORD_PADDING, padding, bytes);
    return true;
  });
  return true;
}
