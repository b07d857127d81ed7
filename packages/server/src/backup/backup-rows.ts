/**
 * The backup's two rows in the cluster's database. Both name the cluster that wrote them, so a restored or recovered
 * cluster ignores those that came with its data.
 */
import { type HostedDatabase } from "@kvs/protocol";
import { type StreamPosition } from "../follow/raft-commit-stream.ts";

const STATE_KEY = "backupWriters";
const POSITION_KEY = "backupPosition";

interface PositionRow extends StreamPosition {
  readonly clusterId: number;
}

/** A position up to which the target needs no commits. It is saved lazily, so the target may be further. */
export async function readPosition(
  database: HostedDatabase,
  clusterId: number,
): Promise<StreamPosition | undefined> {
  const row = await database.kv.get<PositionRow>(POSITION_KEY);
  return row?.clusterId === clusterId ? row : undefined;
}

export async function writePosition(
  database: HostedDatabase,
  clusterId: number,
  { timestamp, index }: StreamPosition,
): Promise<void> {
  await database.kv.put(POSITION_KEY, { clusterId, timestamp, index });
}

/** As `BackupSource.readState`. */
export function readWriters(database: HostedDatabase): Promise<string | undefined> {
  return database.kv.get<string>(STATE_KEY);
}

/** As `BackupSource.updateState`. */
export function updateWriters(
  database: HostedDatabase,
  change: (state: string | undefined) => string,
): Promise<void> {
  return database.transaction(
    async (tx) => tx.put(STATE_KEY, change(await tx.getForUpdate<string>(STATE_KEY))),
    { attempts: 1 },
  );
}
