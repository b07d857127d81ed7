/**
 * What a leader knows of the other voters' disks. A voter that is nearly full reports its remaining
 * space with each heartbeat response (`DiskSpace.spaceForEntries`). Any other voter reports nothing.
 */
import { type NodeId, type RaftNode } from "@kvs/raft";

type Voter = NonNullable<RaftNode["core"]["state"]["leading"]>["own"];

const NONE: readonly NodeId[] = [];

/**
 * Returns the voters whose full disks would keep entries of this length from being committed. It
 * is empty if a majority can store them, or if no voter lacks space.
 */
export function blockingVoters(node: RaftNode | undefined, bytes: number): readonly NodeId[] {
  const leading = node?.core.state.leading;
  if (leading === undefined) return NONE;
  const isFull = (voter: Voter): boolean => voter.roomBytes < bytes && isResponsive(voter);
  if (!leading.otherVoters.some(isFull)) return NONE;
  const canStore = (voter: Voter): number =>
    Number(voter === leading.own || hasSpace(voter, bytes));
  if (leading.voters.committed(canStore) === 1) return NONE;
  return leading.otherVoters.filter(isFull).map(({ id }) => id);
}

/**
 * Returns the other voters that have space for entries of this length, provided that they are a
 * majority without this node. Otherwise none of them could commit the entries as the leader.
 */
export function majorityWithSpace(node: RaftNode | undefined, bytes: number): readonly NodeId[] {
  const leading = node?.core.state.leading;
  if (leading === undefined) return NONE;
  const voters = leading.otherVoters.filter(
    (voter) => voter.ackedRound > 0 && hasSpace(voter, bytes),
  );
  const isMajority = leading.voters.committed((voter) => Number(voters.includes(voter))) === 1;
  return isMajority ? voters.map(({ id }) => id) : NONE;
}

function hasSpace(voter: Voter, bytes: number): boolean {
  return voter.roomBytes >= bytes && isResponsive(voter);
}

function isResponsive({ isActive, wasActive }: Voter): boolean {
  return isActive || wasActive;
}
