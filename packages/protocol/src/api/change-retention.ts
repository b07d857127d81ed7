import { isKvsError } from "@kvs/env";
import { type Executor, PLAIN } from "../executors/executor.ts";
import { type ChangeRetention, checkedRetention } from "../requests/change-requests.ts";

/**
 * Changes the given settings of the change log, and keeps the others.
 *
 * @throws {KvsError} `BAD_OPTION`.
 */
export async function setChangeRetention(
  executor: Executor,
  given: ChangeRetention | undefined,
): Promise<void> {
  checkedRetention(given);
  try {
    await executor.execute({ type: "setChangeRetention", retention: { ...given } }, PLAIN);
  } catch (error) {
    if (!isKvsError(error, "BAD_OPTION")) throw error;
    // The settings are valid, so the leader runs release 0.2.0, which requires all of them.
    const context = { consistency: { consistency: "linearizable" } } as const;
    const current = await executor.execute({ type: "changeRetention" }, context);
    const retention = checkedRetention(given, current);
    await executor.execute({ type: "setChangeRetention", retention }, PLAIN);
  }
}
