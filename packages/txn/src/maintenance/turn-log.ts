import { isKvsError } from "@kvs/env";
import { type Wal } from "@kvs/wal";
import { ensureUrgentLog } from "../log/space-reservation.ts";
import { type Checkpointer } from "../recovery/checkpoint.ts";

/** The log that maintenance may write in one turn. It is well below a small store's reserve. */
export const LOG_BYTES_PER_TURN: number = 96 << 10;

/**
 * Call it before each turn of a long job, outside the queue. A checkpoint keeps the job's log
 * short. On a full disk it sets log free for the next turns.
 */
export async function makeLogForTurn(deps: {
  readonly wal: Wal;
  readonly checkpointer: Checkpointer;
}): Promise<void> {
  const { wal, checkpointer } = deps;
  if (checkpointer.logBytes > LOG_BYTES_PER_TURN && checkpointer.isLogLong)
    await checkpointer.run();
  try {
    await ensureUrgentLog(wal, LOG_BYTES_PER_TURN);
  } catch (error) {
    if (!isKvsError(error, "WAL_DISK_FULL") || !checkpointer.hasLogToDrop) throw error;
    await checkpointer.run();
  }
}
