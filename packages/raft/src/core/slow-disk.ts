/**
 * When a leader gives way because of its disk.
 *
 * It compares its disk with those of its possible successors. If it resigned after a fixed time, a group whose disks are all
 * slow would replace one leader after the other, and commit nothing.
 */
import { bestSuccessor } from "./election.ts";
import { ADAPTED_TICKS_MAX } from "./failure-detector.ts";
import { type RaftState } from "./raft-state.ts";

/** On equal disks, a write that waits behind another sync already takes twice as long as on a follower where it does not. */
const SLOWER_FACTOR = 4;

/**
 * Leader, each tick: measures how long the fastest successor takes for the entries that are not durable here, and returns
 * whether this disk is much slower. A disk that hangs for very long counts as slower anyway, because the successors may be
 * waiting for entries that have to be read from it.
 */
export function tickSlowDisk(state: RaftState): boolean {
  const { pendingWrites, ticks, log } = state;
  const oldest = pendingWrites[0];
  if (oldest === undefined) return false;
  const successor = bestSuccessor(state);
  if (successor === undefined) return false;
  let peerTicks = 0;
  for (const write of pendingWrites) {
    if (write.lastIndex > successor.matchIndex) write.peerTicks = ticks - write.tick;
    peerTicks = Math.max(peerTicks, write.peerTicks);
  }
  if (successor.matchIndex <= log.persistedIndex) peerTicks = Infinity;
  const allowedTicks = SLOWER_FACTOR * Math.min(peerTicks, ADAPTED_TICKS_MAX);
  return state.isDiskHung && ticks - oldest.tick >= allowedTicks;
}
