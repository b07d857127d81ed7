/**
 * Keeps a new group from being founded beside an old one.
 *
 * A majority of empty founders cannot know whether a silent founder has data: it may be the old
 * node of a group whose `members` were extended, or the survivor of lost folders. So a founder
 * campaigns for the first term only after every other founder has said that it has seen no term.
 * It votes at any time, because each candidate has made this check itself.
 */
import { type CancelSignal, type Clock, sleep, throwIfCanceled } from "@kvs/env/internal";

import { type RaftNode } from "../driver/raft-node.ts";
import { type AdminClient } from "./admin-client.ts";
import { askPeer } from "./identify.ts";
import { type NodeFile } from "./node-file.ts";

/** Shorter than an election timeout, so the wait delays the first election little. */
const PAUSE_MS = 100;

interface FoundingParts {
  readonly environment: { readonly clock: Clock };
  readonly node: RaftNode;
  readonly file: NodeFile;
  readonly admin: AdminClient;
}

/**
 * Resolves once this node may campaign: all founders are new, or the group has begun.
 *
 * @throws {KvsError} if a founder knows a reason why this node may not take part; the signal's reason.
 */
export async function waitForFounders(
  { environment, node, file, admin }: FoundingParts,
  signal: CancelSignal,
): Promise<void> {
  const { self, cluster, configured } = file.content;
  const unconfirmed = new Set([...configured].flatMap(([id, at]) => (id === self ? [] : at)));
  const ask = async (address: string): Promise<void> => {
    const answer = await askPeer(admin, address, file.content);
    throwIfCanceled(signal);
    if (answer.type === "refused" && node.core.term === 0) throw answer.error;
    if (answer.type !== "accepted") return;
    const { result } = answer;
    if (result?.cluster === cluster && result.isNew === true) unconfirmed.delete(address);
  };
  while (node.core.term === 0) {
    await Promise.all([...unconfirmed].map(ask));
    if (unconfirmed.size === 0) return;
    await sleep(environment.clock, PAUSE_MS, signal);
  }
}
