import { AssertionFailure, type Clock, sleep } from "@kvs/env/internal";

/** @throws {AssertionFailure} with the promise that is broken. */
export function check(condition: boolean, promise: string): void {
  if (!condition) throw new AssertionFailure(promise);
}

/** Repeats `attempt` every few milliseconds until something holds. @throws {AssertionFailure} if it never does. */
export async function checkComesTrue(
  clock: Clock,
  promise: string,
  holds: () => boolean,
  attempt: () => void = () => undefined,
): Promise<void> {
  for (let left = WITHIN_MS; left > 0 && !holds(); left -= STEP_MS) {
    attempt();
    await sleep(clock, STEP_MS);
  }
  check(holds(), promise);
}

const STEP_MS = 20;
/** Far more than a sound implementation needs: a check that passes never waits so long. */
const WITHIN_MS = 50_000;
