/**
 * Lets a restarted node rebuild its state without a majority. Raft does not need the commit index
 * on disk, but without it the node could apply nothing of its log until a leader is elected.
 */
import { type Clock, isKvsError, sleep } from "@kvs/env";

import { type RaftNode } from "../driver/raft-node.ts";
import { type GroupLog } from "../store/group-log.ts";

const LOOK_MS = 2;

/** Waits until a starting node has applied the entries that its log knows as committed. @throws what has stopped the node. */
export async function replayCommitted(clock: Clock, node: RaftNode, log: GroupLog): Promise<void> {
  const { hardState, lastIndex, damaged } = log.image();
  // Only a leader can repair damaged entries.
  const index = damaged.length > 0 ? 0 : Math.min(hardState.commitIndex, lastIndex);
  while (node.appliedIndex < index) {
    if (node.isStopped) throw node.failure;
    await sleep(clock, LOOK_MS);
  }
}

/** Saves how far a closed node has applied its log. A failure only makes the next start replay less. */
export async function saveApplied(node: RaftNode, log: GroupLog): Promise<void> {
  if (node.failure !== undefined) return;
  const { hardState, lastIndex } = log.image();
  const commitIndex = Math.min(node.appliedIndex, lastIndex);
  if (commitIndex <= hardState.commitIndex) return;
  try {
    const nothing = { newBase: undefined, cutFrom: 0, entries: [] };
    log.write({ ...nothing, hardState: { ...hardState, commitIndex } });
    await log.sync();
  } catch (error) {
    if (!isKvsError(error)) throw error;
  }
}
