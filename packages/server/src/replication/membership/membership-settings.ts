/** How the cluster assigns roles to its nodes. The leader's settings count, so give all nodes the same. */
export interface MembershipSettings {
  /**
   * Nodes that hold the data and vote, 1 to 9; further ones hold the data and serve reads. An even number is
   * completed by a witness, if there is a further node. Default: 3.
   */
  readonly replicationFactor: number;
  /** No node is removed, by hand or automatically, if fewer than this would remain. Default: 1. */
  readonly minimumNodes: number;
  /** The maximum number of nodes. Default: 100. */
  readonly maxClusterSize: number;
  /** A node that has not answered for this long is removed; 0: never. Default: 0. */
  readonly removeAfterMs: number;
  /**
   * A join token, of 64 hexadecimal digits, that never expires and lets any number of nodes join. A function is asked for each
   * attempt to join. Default: none.
   */
  readonly sharedToken?: string | (() => string) | undefined;
}

export const DEFAULT_MEMBERSHIP: MembershipSettings = {
  replicationFactor: 3,
  minimumNodes: 1,
  maxClusterSize: 100,
  removeAfterMs: 0,
};
