import { createNodeEnvironment } from "@kvs/node";
import { type ClusterRecovery, recoverCluster } from "@kvs/server/internal";
import { type Invocation, callersPath } from "../invocation.ts";
import { type OfflineFlags, encryptionOf } from "./encryption.ts";
import { stoppedDataToWrite } from "./stopped-data.ts";

/** Flags of `cluster recover`. */
export interface ClusterRecoverFlags extends OfflineFlags {
  readonly acceptLoss?: boolean;
}

/** Makes a stopped node a cluster of its own, or tells what that would mean. */
export async function recoverFromLoss(
  invocation: Invocation,
  flags: ClusterRecoverFlags,
): Promise<void> {
  const environment = createNodeEnvironment();
  await stoppedDataToWrite(environment, flags);
  const isDone = flags.acceptLoss === true;
  const found = await recoverCluster(environment, {
    path: callersPath(flags.dataDir),
    isDryRun: !isDone,
    ...encryptionOf(flags),
  });
  const { output } = invocation;
  if (output.isJson) return output.value({ ...found, isDone });
  if (found.isStandby === true) {
    const { nodeName } = found;
    return output.line(
      isDone
        ? `Done: ${nodeName} is now a single-node standby. Start it, and see: kvsctl standby promote --help`
        : `This makes ${nodeName} a separate single-node standby. ` +
            "Keep the other nodes stopped, or both standbys could be promoted.\n" +
            "Nothing was changed. To proceed, run the same command with --accept-loss",
    );
  }
  for (const line of warningOf(found)) await output.line(line);
  await output.line(
    isDone
      ? `\nDone: ${found.nodeName} is now a single-node cluster. Start it, and add nodes with: kvsctl cluster add`
      : "\nNothing was changed. To proceed, run the same command with --accept-loss",
  );
}

function warningOf({
  nodeName,
  others,
  lastIndex,
  lastTerm,
  commitIndex,
}: ClusterRecovery): string[] {
  const names = others.map(({ name, address }) => `${name} (${address})`).join(", ");
  return [
    `WARNING: this makes ${nodeName} the only member of a new cluster.`,
    "",
    "- Acknowledged writes that this node does not have will be PERMANENTLY LOST.",
    `  Its log ends at entry ${lastIndex} (term ${lastTerm}), and is known to be committed up to entry ${commitIndex}.`,
    "  If several nodes are left, recover the one with the highest term (or, if tied, the highest last entry).",
    "- Writes that were never acknowledged may appear.",
    `- The other nodes can never rejoin with their data: ${names === "" ? "there are none" : names}.`,
    "  Stop them and keep them stopped, or two clusters will both accept writes.",
    "",
    "Do this only if a majority of the nodes is permanently lost. If enough of them can be started, start them.",
  ];
}
