import { type Accounts } from "../accounts/account-view.ts";
import { FollowerNode } from "./follower-node.ts";
import { ReadReplica } from "./read-replica.ts";
import { ReplicatedNode } from "./replicated-node.ts";

/**
 * The accounts of the node among these parts of a server. A program that wraps the node as a provider of databases still
 * passes it as `clusterControl` or `peers`, and must not lose the logins by that.
 */
export function accountsOf(...deps: readonly (object | undefined)[]): Accounts | undefined {
  return deps.find(
    (part) =>
      part instanceof ReplicatedNode || part instanceof FollowerNode || part instanceof ReadReplica,
  )?.accounts;
}
