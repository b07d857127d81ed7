import { createNodeEnvironment } from "@kvs/node";
import { type ClusterRecovery, recoverCluster } from "@kvs/server";
import { type Invocation, callersPath } from "../invocation.ts";
import { type OfflineFlags, encryptionOf } from "./encryption.ts";
import { stoppedData } from "./stopped-data.ts";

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
  await stoppedData(environment, flags);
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
        ? `Done: ${nodeName} is a standby of one node. Start it, and see: kvsctl standby promote --help`
        : `This makes ${nodeName} a standby of its own. Keep the other nodes stopped, or both parts can be promoted.\n` +
            "Nothing was changed. To do it: the same command with --accept-loss",
    );
  }
  for (const line of warningOf(found)) await output.line(line);
  await output.line(
    isDone
      ? `\nDone: ${found.nodeName} is a cluster of one. Start it, and add nodes with: kvsctl cluster add`
      : "\nNothing was changed. To do it: the same command with --accept-loss",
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
    "- Writes that were acknowledged and that this node does not have are LOST FOR GOOD.",
    `  It has entries up to ${lastIndex}, of term ${lastTerm}; it knows that those up to ${commitIndex} were decided.`,
    "  If several nodes are left, recover the one with the highest term, and among equals the last entry.",
    "- Writes that were never acknowledged may appear.",
    `- The others can never come back with their data: ${names === "" ? "there are none" : names}.`,
    "  Stop them and keep them stopped, or two clusters will both accept writes.",
    "",
    "Do this only if a majority of the nodes is lost for good. If enough of them can be started, start them.",
  ];
}
