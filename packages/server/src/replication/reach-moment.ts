import { isKvsError } from "@kvs/env";
import { notLeader } from "@kvs/protocol";
import { type Timestamp } from "@kvs/txn";
import { type Replica } from "./replica.ts";

/**
 * A node that does not lead cannot know of commits that have their timestamps and are not decided yet. So without a later
 * commit, it answers for a moment only once that lies so far back.
 */
const UNDECIDED_MS = 500;

/**
 * Waits until this node has all commits up to a moment. Commits are applied in the order of their timestamps, so a node that
 * has a later one is ready. Any other asks the leader, whatever staleness the read allows.
 *
 * @throws {KvsError} `HISTORY_OFF`, `MOMENT_IN_FUTURE`; as `Replica.confirm`.
 */
export async function reachMoment(replica: Replica, at: Timestamp): Promise<void> {
  const { leadership } = replica;
  const { engine } = leadership;
  await replica.engine.past.untilPassed(at, engine === undefined ? UNDECIDED_MS : 0);
  if (engine !== undefined && engine.replica.version < at) {
    try {
      await leadership.require().settle();
    } catch (error) {
      // Whether its empty command took effect does not concern a read.
      throw isKvsError(error) && error.outcome !== "none" ? notLeader(undefined) : error;
    }
  }
  await replica.confirm({ maxStalenessMs: Infinity, minVersion: at });
}
