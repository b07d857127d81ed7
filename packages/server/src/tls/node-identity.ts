import { type PeerIdentity } from "@kvs/env";

/** How the alternative name of a node's certificate begins; the node's name follows, percent-encoded. */
const NODE_NAME = "URI:kvs://node/";

/**
 * The node that a verified certificate names in its alternative name `URI:kvs://node/NAME`.
 *
 * @returns `undefined` without a certificate, for a user's, and for one that names several nodes.
 */
export function nodeNameOf(identity: PeerIdentity | undefined): string | undefined {
  const names = identity?.alternativeNames.filter((name) => name.startsWith(NODE_NAME)) ?? [];
  if (names.length !== 1) return undefined;
  try {
    return decodeURIComponent(names[0]!.slice(NODE_NAME.length)) || undefined;
  } catch {
    return undefined; // a percent sign that encodes nothing
  }
}
