import { isKvsError } from "@kvs/env";
import { type Channel, NO_HANDLERS } from "./channel.ts";
import { type HostAddress } from "./connection-url.ts";
import { type Dialer } from "./dialer.ts";
import { ASKED_MAX, type Topology, isSame } from "./topology.ts";

/**
 * Returns whether another known host belongs to a different cluster than this standalone server. A
 * member that has lost its disk may restart as such a server, and only the other hosts can reveal
 * that. Silent hosts have no vote. A standby has a cluster id of its own, so only its store id counts.
 */
export async function isOutvoted(
  topology: Topology,
  dialer: Dialer,
  { address, clusterId, storeId }: Channel,
): Promise<boolean> {
  const ask = async (other: HostAddress): Promise<Channel[]> => {
    try {
      const channel = await dialer.dial(other, dialer.shortTimeoutMs, NO_HANDLERS);
      channel.close();
      return [channel];
    } catch (error) {
      if (!isKvsError(error)) throw error;
      return [];
    }
  };
  const others = topology.addresses.filter((each) => !isSame(each, address));
  const answers = (await Promise.all(others.slice(0, ASKED_MAX).map(ask))).flat();
  const voters = answers.filter((each) => each.clusterId !== undefined && each.isStandby !== true);
  for (const voter of voters) topology.noteCluster(voter);
  const hasOtherData = (each: Channel): boolean =>
    storeId !== undefined && (each.storeId || storeId) !== storeId;
  return voters.some((voter) => voter.clusterId !== clusterId) || answers.some(hasOtherData);
}
