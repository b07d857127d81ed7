import { type Disk } from "@kvs/env";
import { type NodeId } from "../src/core/ids.ts";
import { invalidOptions } from "../src/core/raft-error.ts";

/** The id is the rest of an empty file's name, so a crash cannot leave a part of it. */
const PREFIX = "node-id-";

/**
 * Binds a locked folder to the first node that opens it. Under another id, its log and its vote would count for a node
 * that never wrote them.
 *
 * @throws {KvsError} `RAFT_INVALID_OPTIONS` if the folder belongs to another node.
 */
export async function claimFolder(disk: Disk, path: string, self: NodeId): Promise<void> {
  const ownName = `${PREFIX}${self}`;
  const other = (await disk.list(path)).find((name) => name.startsWith(PREFIX) && name !== ownName);
  if (other !== undefined) {
    const owner = other.slice(PREFIX.length);
    throw invalidOptions(`the folder ${path} belongs to node ${owner}, but self is ${self}`);
  }
  const file = await disk.open(`${path}/${ownName}`, { create: true });
  await file.close();
  await disk.syncDirectory(path);
}
