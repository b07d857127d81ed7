import { type Environment, randomId, requirePath } from "@kvs/env/internal";

import { type LoadedLog, type LogPoint } from "../core/log.ts";
import { invalidOptions } from "../core/raft-error.ts";
import { GROUP, ReplicaFolder } from "../driver/replica-folder.ts";
import { writeSoleVoter } from "../store/sole-voter.ts";
import { logDamaged } from "../wal/log-error.ts";
import { NodeFile } from "./node-file.ts";

/** Describes the log of a node after `recoverService`. */
export interface ServiceRecovery {
  readonly self: number;
  /**
   * The index of the last entry in the log. Later entries, which only other nodes had, are lost.
   */
  readonly lastIndex: number;
}

/** As `recoverService`, in any environment. */
export async function recoverFolder(
  environment: Environment,
  path: string,
): Promise<ServiceRecovery> {
  requirePath(path);
  const found = await NodeFile.read(environment, path);
  if (found === undefined)
    throw invalidOptions(`${path} is not the data folder of a replicated service`);
  const { self } = found;
  return await ReplicaFolder.open(environment, { path, self }, async (folder) => {
    const log = await folder.logs.group(GROUP);
    const image = log.image();
    if (image.lastIndex === 0)
      throw invalidOptions(`the log in ${path} is empty; recover another node instead`);
    if (image.damaged.length > 0) throw logDamaged(`the log in ${path} has damaged entries`);
    const snapshot = await folder.snapshots.load();
    // The next start would reset the log to that snapshot, and drop the new configuration with it.
    if (snapshot !== undefined && !reaches(image, snapshot.point))
      throw invalidOptions(
        `node ${self} stopped while installing a snapshot; start and stop the node once, then retry`,
      );
    // The number changes first: the old members may be alive, and must not be heard from now on.
    const file = new NodeFile(environment, path, (await NodeFile.read(environment, path))!);
    await file.update({ cluster: randomId(environment.random) });
    await writeSoleVoter(log, self);
    await folder.close();
    return { self, lastIndex: image.lastIndex };
  });
}

/** Whether the log has the entry at `point`, or begins after it. */
function reaches({ base, runs, lastIndex }: LoadedLog, point: LogPoint): boolean {
  if (point.index <= base.index) return true;
  const run = runs.findLast(({ firstIndex }) => firstIndex <= point.index);
  return point.index <= lastIndex && run?.term === point.term;
}
