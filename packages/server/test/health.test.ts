import { type ClusterMember, type ClusterStatus } from "@kvs/protocol";
import { expect, test } from "vitest";
import { reportHealth } from "../src/observe/health.ts";

const COMMIT_INDEX = 50_000;

/** What a leader says of the replication to another node. */
async function replicationWith(
  other: Partial<ClusterMember>,
  status: Partial<ClusterStatus> = {},
): Promise<string> {
  const member = {
    role: "voter",
    hasJoined: true,
    isActive: true,
    matchIndex: COMMIT_INDEX,
  } as const;
  const members: ClusterMember[] = [
    { ...member, id: 1, name: "n1", address: "n1:5000", isLeader: true },
    { ...member, id: 2, name: "n2", address: "n2:5000", isLeader: false, ...other },
  ];
  const cluster: ClusterStatus = {
    clusterId: 1,
    nodeName: "n1",
    role: "leader",
    term: 1,
    leaderName: "n1",
    commitIndex: COMMIT_INDEX,
    appliedIndex: COMMIT_INDEX,
    nextId: 3,
    members,
    ...status,
  };
  const facts = { nodeId: "n1", cluster, isClosing: false, isAtLimit: false };
  return (await reportHealth(facts, {})).replication_status;
}

test("replication lags if a node lacks more than 10,000 entries, or does not answer", async () => {
  expect(await replicationWith({})).toBe("healthy");
  expect(await replicationWith({ matchIndex: COMMIT_INDEX - 10_000 })).toBe("healthy");
  expect(await replicationWith({ matchIndex: COMMIT_INDEX - 10_001 })).toBe("lagging");
  expect(await replicationWith({ isActive: false })).toBe("lagging");
  expect(await replicationWith({ isActive: undefined, matchIndex: undefined })).toBe("healthy");
  expect(await replicationWith({}, { appliedIndex: COMMIT_INDEX - 10_001 })).toBe("lagging");
  expect(await replicationWith({}, { leaderName: undefined })).toBe("broken");
});

test("replication lags while a node receives a copy of the data", async () => {
  expect(await replicationWith({ copy: { copiedBytes: 1, totalBytes: 2 } })).toBe("lagging");
});
