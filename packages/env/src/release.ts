/**
 * The version of KVS that this code belongs to. Both handshakes carry it: that of clients, and that
 * between nodes. A peer that sends none runs a release before 0.3.0, and is refused.
 *
 * `pnpm set-version` keeps it equal to the version of the packages.
 */
export const RELEASE = "0.3.0";

/** Explains why nodes that send no release are refused. @param nodes Their names or addresses. */
export function describeOlderNodes(nodes: string): string {
  return (
    `the version of KVS on ${nodes} is older than 0.3.0, and cannot work with this version; ` +
    "either upgrade every node to 0.3.0 first, or stop all nodes and start them on the new version"
  );
}
