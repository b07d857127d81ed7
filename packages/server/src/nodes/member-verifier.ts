import { type LeaderHint, notLeader } from "@kvs/protocol/internal";
import { type CommitStreamServer } from "../follow/commit-stream-server.ts";
import { type NodeIntegrity } from "../follow/node-integrity.ts";
import { type ReplicaService } from "../replicas/replica-service.ts";
import { fencedError } from "../replication/fence.ts";
import { type SiteControl } from "../standby/site-control.ts";
import { type KnownCopy, LAGGING_MS } from "../verify/verified-node.ts";
import { Verifier } from "../verify/verifier.ts";
import { type NodeDependencies } from "./open-parts.ts";

interface MemberParts extends NodeDependencies {
  readonly integrity: NodeIntegrity;
  readonly feed: CommitStreamServer;
  readonly replicas: ReplicaService;
  readonly site: SiteControl | undefined;
}

/** Makes the verifier of a member from its other parts. */
export function memberVerifier(parts: MemberParts): Verifier {
  const { roster, node, replica, fence, timelines, feed, site, backup } = parts;
  const leader = (): LeaderHint | undefined =>
    node.leader === roster.self ? undefined : roster.hint(node.leader);
  return new Verifier({
    ...parts,
    name: () => roster.name,
    history: () => timelines.history,
    isLagging: () => !replica.isFresh({ minVersion: 0, maxStalenessMs: LAGGING_MS }),
    copiedBytes: () => (node.core.state.incoming?.receivedBytes ?? 0) + parts.state.restoredBytes,
    feedsStandby: () => feed.feedsStandby,
    role: {
      type: "member",
      clusterId: roster.clusterId,
      leader,
      engine: () => (fence.isRaised ? undefined : replica.leadership.engine),
      refusal: () => (fence.isRaised ? fencedError() : notLeader(leader())),
      explain: (error) => replica.translateError(error),
      copies: () => copiesOf(parts),
      namesStandby: () => /^kvss?:/.test(site?.status().otherSite ?? ""),
      backup: () => {
        const lastProofMs = backup?.status().lastProofMs;
        return backup && (lastProofMs === undefined ? {} : { lastProofMs });
      },
    },
  });
}

function copiesOf({ roster, node, members, replicas }: MemberParts): KnownCopy[] {
  const copies: KnownCopy[] = [];
  for (const { id, name, address, role: kind } of roster.status(node).members) {
    if (kind === "voter" || kind === "learner")
      copies.push({ id: name, name, kind, address, isWithdrawn: members.quorum.isWithdrawn(id) });
  }
  for (const { name, address } of replicas.list.replicas)
    copies.push({ id: name, name, kind: "read-replica", address });
  return copies;
}
