import type { ClusterMember, ClusterStatus, Survival } from "../../../src/index.ts";
import { expect, test } from "vitest";
import {
  locationAdvice,
  returnNotice,
  survivalText,
} from "../../../src/api/admin/cluster-advice.ts";

const ZONES: Survival = {
  largest: "zone",
  possible: "zone",
  nodes: 1,
  zones: ["eu/a", "eu/b", "us/a"],
  regions: ["us"],
};

function statusOf(
  members: readonly Partial<ClusterMember>[],
  more: Partial<ClusterStatus> = {},
): ClusterStatus {
  const common = {
    address: "",
    role: "voter",
    isLeader: false,
    hasJoined: true,
    matchIndex: 0,
    isActive: true,
  } as const;
  const indexes = { clusterId: 1, term: 1, commitIndex: 0, appliedIndex: 0, nextId: 0 };
  const all = members.map((each, at) => ({ ...common, id: at + 1, name: `n${at + 1}`, ...each }));
  return { ...indexes, nodeName: "n1", role: "leader", leaderName: "n1", members: all, ...more };
}

test("the status says in one sentence what the cluster survives", () => {
  expect(survivalText(ZONES)).toBe(
    "survives the loss of any one node, or of any one zone (eu/a, eu/b, us/a), or of region us",
  );
  expect(
    survivalText({ ...ZONES, largest: "node", nodes: 2, zones: ["b", "c"], regions: [] }),
  ).toBe("survives the loss of any 2 nodes, or of zone b or c");
  expect(survivalText({ ...ZONES, largest: "none", nodes: 0, zones: ["c"], regions: [] })).toBe(
    "does not survive the loss of a voter, but survives the loss of zone c",
  );
});

test("the status warns of reduced survival, missing locations, and a preferred region that is disputed or empty", () => {
  const members = [
    { region: "eu", preferredRegion: "ue" },
    { region: "us", preferredRegion: "us" },
    { isActive: false },
  ];
  const status = statusOf(members, {
    preferredRegion: "ue",
    survival: { ...ZONES, largest: "none" },
  });

  expect(locationAdvice(status)).toEqual([
    "warning: the cluster could survive the loss of any zone, but does not yet; start the unreachable nodes",
    "warning: start n3 with --region, like the other nodes",
    "warning: the preferred region is ue; start n2 with the same --preferred-region",
    "warning: no node with data is in the preferred region ue",
  ]);
  expect(locationAdvice(statusOf([{}, {}]))).toEqual([]);
});

test("a transfer says that leadership will return only if it leaves the preferred region", () => {
  const members = [{ region: "eu" }, { region: "us" }, {}];
  const status = statusOf(members, { preferredRegion: "eu" });

  expect(returnNotice(status, "n2")).toContain("n2 is outside the preferred region eu");
  expect([returnNotice(status, "n1"), returnNotice(statusOf(members), "n2")]).toEqual([
    undefined,
    undefined,
  ]);
});
