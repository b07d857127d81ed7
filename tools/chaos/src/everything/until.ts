import { setTimeout as wait } from "node:timers/promises";
import { PATIENCE_MS } from "../cluster/fleet.ts";

const POLL_MS = 200;

/**
 * Tries until an attempt gives something other than `false` or `undefined`. An attempt may throw, because nodes are away at times.
 *
 * @throws {Error} after `PATIENCE_MS`, with the failure of the last attempt.
 */
export async function until<T>(
  what: string,
  attempt: () => Promise<T | false | undefined>,
): Promise<T> {
  const endMs = performance.now() + PATIENCE_MS;
  for (;;) {
    let cause = "";
    try {
      const result = await attempt();
      if (result !== false && result !== undefined) return result;
    } catch (error) {
      cause = ` (${String(error)})`;
    }
    if (performance.now() > endMs)
      throw new Error(`not true after ${PATIENCE_MS} ms: ${what}${cause}`);
    await wait(POLL_MS);
  }
}
