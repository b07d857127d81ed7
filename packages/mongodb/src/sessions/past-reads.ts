/**
 * Decides which reads with the read concern `snapshot` are answered from the node's history, and as of which version. The
 * others are those of `Snapshots`, which holds a transaction open for each.
 *
 * 1. Without history, all are those of `Snapshots`.
 * 2. With a window that lasts as long as its snapshots, none is. A session then goes on at any node.
 * 3. With a shorter window, it still begins the sessions, so that they last no shorter than without history. It names them by
 *    times that no commit has in practice, and that are never taken for a moment of history.
 * 4. Rule 3 holds for a ruled account with any window, because history answers it only where the rules have `past`. It holds in all
 *    databases, since one session may read several.
 */
import { type Timestamp } from "@kvs/codec";
import { type Clock } from "@kvs/env";
import { type LocalReplica, VERSIONS_PER_MS } from "@kvs/protocol/internal";
import { versionAt, versionOf } from "./cluster-times.ts";
import { FIRST_OWN_TICK, LIFETIME_MS } from "./snapshots.ts";

/** A session that begins long after the last commit reads as of so long ago. No node has to wait for that moment. */
const SETTLED_MS = 1000;

/** Whether history answers a read. @param at Its `atClusterTime`. */
export function isOfHistory(
  replica: LocalReplica | undefined,
  at: Timestamp | undefined,
  isRuled: boolean,
): boolean {
  const windowMs = replica?.history?.windowMs;
  if (windowMs === undefined) return false;
  if (windowMs >= LIFETIME_MS && !isRuled) return true;
  return at !== undefined && versionOf(at) % VERSIONS_PER_MS < FIRST_OWN_TICK;
}

/** A moment with all acknowledged writes. The newest commit itself may be about to leave the window. */
export async function presentVersion(clock: Clock, replica: LocalReplica): Promise<number> {
  // The last version of a millisecond is never taken for a commit that a promotion has lost.
  const settled = versionAt(clock.wallMs() - SETTLED_MS) - 1;
  await replica.confirm?.();
  return Math.max(replica.version, settled);
}
