import { type DocumentValue, decodeDocument, encodeDocument } from "@kvs/codec";
import { expect, test } from "vitest";
import {
  type ClusterStatus,
  clusterStatusDocument,
  readClusterStatus,
} from "../../src/wire/cluster-status.ts";

const LEADER: ClusterStatus = {
  clusterId: 2 ** 40,
  nodeName: "n1",
  role: "leader",
  term: 3,
  leaderName: "n1",
  commitIndex: 120,
  appliedIndex: 119,
  nextId: 3,
  survival: { largest: "node", possible: "zone", nodes: 1, zones: ["eu/a"], regions: [] },
  preferredRegion: "eu",
  members: [
    {
      id: 1,
      name: "n1",
      address: "127.0.0.1:5001",
      role: "voter",
      isLeader: true,
      hasJoined: true,
      matchIndex: 121,
      isActive: true,
      region: "eu",
      zone: "a",
      preferredRegion: "eu",
    },
    {
      id: 2,
      name: "n2",
      address: "[::1]:5002",
      role: "learner",
      isLeader: false,
      hasJoined: false,
      matchIndex: 0,
      isActive: false,
    },
  ],
};

const LOST: ClusterStatus = {
  ...LEADER,
  role: "candidate",
  leaderName: undefined,
  members: LEADER.members.map((member) => ({
    ...member,
    isLeader: false,
    matchIndex: undefined,
    isActive: undefined,
  })),
};

test("a status comes back as it was made", () => {
  const founders = [
    { id: 1, diskId: "a" },
    { id: 2, diskId: "" },
  ];
  const founded = { ...LEADER, nodeId: 1, founding: { diskId: "a", isDone: true, founders } };
  for (const status of [LEADER, LOST, { ...LOST, members: [] }, founded]) {
    expect(readClusterStatus(encodeDocument(clusterStatusDocument(status)))).toEqual(status);
  }
});

test("what is not known is left out", () => {
  const document = decodeDocument(encodeDocument(clusterStatusDocument(LOST)));

  expect(document).not.toHaveProperty("leaderName");
  expect(document).not.toHaveProperty("members.0.isActive");
  expect(document).not.toHaveProperty("members.0.matchIndex");
});

test("members of later versions are ignored", () => {
  const [first] = LEADER.members;
  const document = { ...documentOf(LEADER), zone: "b", members: [{ ...first!, weight: 7 }] };

  const read = readClusterStatus(encodeDocument(document));

  expect(read).toEqual({ ...LEADER, members: [first] });
});

test.each<[string, DocumentValue]>([
  ["it must be an object, but got 7", 7],
  ["it must be an object, but got an array", []],
  ["clusterId is missing", {}],
  ["members must be an array, but got 1", { ...documentOf(LEADER), members: 1 }],
  ["members[0] must be an object, but got 1", { ...documentOf(LEADER), members: [1] }],
  ["role must be one of leader, follower,", { ...documentOf(LEADER), role: "king" }],
  ["term must be at least 0, but got -1", { ...documentOf(LEADER), term: -1 }],
  ["term must be at most 9007199254740991", { ...documentOf(LEADER), term: 2n ** 53n }],
  ["commitIndex must be an integer, but got 1.5", { ...documentOf(LEADER), commitIndex: 1.5 }],
  ["leaderName must be a string, but got 1", { ...documentOf(LEADER), leaderName: 1 }],
  ["members[0].address is missing", { ...documentOf(LEADER), members: [{ id: 1, name: "n1" }] }],
  ['members[0].isActive must be true or false, but got "yes"', withMember({ isActive: "yes" })],
  ['members[0].matchIndex must be a number, but got "all"', withMember({ matchIndex: "all" })],
])("a status is refused if %s", (message, document) => {
  expect(() => readClusterStatus(encodeDocument(document))).toThrow(
    `PROTOCOL_MALFORMED: the cluster status is malformed: ${message}`,
  );
});

function documentOf(status: ClusterStatus): Record<string, DocumentValue> {
  return clusterStatusDocument(status) as Record<string, DocumentValue>;
}

function withMember(change: Record<string, DocumentValue>): DocumentValue {
  const document = documentOf(LEADER);
  const [first] = document["members"] as DocumentValue[];
  return { ...document, members: [{ ...(first as object), ...change }] };
}
