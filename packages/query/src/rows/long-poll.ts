import { type RequestContext } from "@kvs/protocol";

/**
 * When a request that waits for news is answered without any. It waits for `waitMs`, but only for half of the time that it
 * has left: the other half is for the answer, and its caller asks again.
 */
export function pollEndMs(
  nowMs: number,
  waitMs: number,
  { deadlineMs = Infinity }: Pick<RequestContext, "deadlineMs">,
): number {
  return nowMs + Math.min(waitMs, (deadlineMs - nowMs) / 2);
}
