/**
 * The timing of a node that names a region. It fits round trips of 160 ms with jitter, over which a lost packet is sent
 * again after about 400 ms, and a connection with TLS takes three round trips to open.
 */
import { type NodeLocation } from "@kvs/protocol";
import { type RaftSettings } from "@kvs/raft";

/** The default election timeout of such a node. An election itself takes two round trips. */
export const WIDE_AREA_ELECTION_TIMEOUT_MS: number = 1000;
/** The length of a tick of Raft. */
export const TICK_MS = 10;

const SETTINGS: Partial<RaftSettings> = {
  // Heartbeats keep their interval, so that nodes without a region can follow this one during a rolling change.
  electionTicksMin: WIDE_AREA_ELECTION_TIMEOUT_MS / TICK_MS,
  electionTicksMax: (2 * WIDE_AREA_ELECTION_TIMEOUT_MS) / TICK_MS,
  // A leader sends one message in each turn. If only 64 could be in flight, writes would wait an extra round trip for a
  // free slot.
  inflightMessagesMax: 2048,
  snapshotRetryTicks: 200,
};

/**
 * How long a peer may be silent. A peer answers over a connection that it opens itself, so its first answer can take
 * seven one-way trips, plus the resending of a lost packet.
 */
const PEER_SILENCE_MS = 2000;

/** What differs from Raft's defaults on a node at this location. */
export function raftSettingsAt({ region }: NodeLocation = {}): Partial<RaftSettings> {
  return region ? SETTINGS : {};
}

/**
 * Returns the options that differ from the transport's defaults. A long election timeout, like a region, is taken as a
 * sign of slow links or machines. If opening a connection took longer than a peer may be silent, the nodes would keep
 * closing each other's connections, and none would ever lead.
 */
export function transportOptionsAt(
  { region }: NodeLocation,
  { electionTicksMin = 0 }: Partial<RaftSettings> = {},
): { readonly silenceMs?: number } {
  const timeoutMs = electionTicksMin * TICK_MS;
  const isSlow = Boolean(region) || timeoutMs >= WIDE_AREA_ELECTION_TIMEOUT_MS;
  return isSlow ? { silenceMs: Math.max(PEER_SILENCE_MS, timeoutMs) } : {};
}
