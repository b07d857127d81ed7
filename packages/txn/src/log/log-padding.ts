import { type Environment } from "@kvs/env";
import { type Wal } from "@kvs/wal";
import { RECORD_PADDING } from "./engine-record.ts";
import { preferredSegmentBytes } from "./space-reservation.ts";

/**
 * If the log's segments are longer than suits the data, fills the current one with padding and goes on in shorter ones. The next
 * checkpoint can then drop the long segment.
 *
 * @param mustEnd Asked before each record of padding.
 * @returns Whether the segments were too long.
 * @throws {KvsError} as `Wal.shortenSegments`.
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
