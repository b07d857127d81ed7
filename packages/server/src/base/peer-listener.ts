import { type Connection } from "@kvs/env";

/** Accepts the connections of other nodes, which arrive at the same port as those of clients. */
export interface PeerListener {
  /** Whether connections at this path are those of nodes. */
  isPeerPath(path: string): boolean;
  /** Takes one, in the turn in which it was handed out. */
  acceptPeer(connection: Connection, guard?: JoinGuard): void;
}

/**
 * Runs the attempt of the named node to join, and throttles and audits wrong tokens as failed logins.
 *
 * @throws {KvsError} `RATE_LIMITED`; what `join` throws.
 */
export type JoinGuard = (name: string, join: () => Promise<void>) => Promise<void>;
