import type { GatewayCluster } from "@kvs/protocol";
import { expect, test } from "vitest";
import { Topology } from "../src/hello.ts";
import { memoryEnvironment } from "./world.ts";

const LEADER = { address: "n1:1", role: "voter", isLeader: true, isSelf: true } as const;
const REPLICA = { address: "r1:1", role: "learner", isLeader: false, isSelf: false } as const;

function helloOf(cluster: Partial<GatewayCluster>, setName?: string): Record<string, unknown> {
  const topology = new Topology(memoryEnvironment(), { setName });
  topology.update({ term: 1, isLeading: true, isClosing: false, members: [LEADER], ...cluster });
  return topology.answer("hello");
}

test("a read replica is a passive secondary, with its location as tags", () => {
  const replicas = [{ ...REPLICA, isSelf: true, region: "us", zone: "a" }];

  const hello = helloOf({ isLeading: false, members: [{ ...LEADER, isSelf: false }], replicas });

  expect(hello).toMatchObject({ secondary: true, passive: true, primary: "n1:1" });
  expect(hello).toMatchObject({ passives: ["r1:1"], tags: { region: "us", zone: "a" } });
});

test("a draining replica stays in the set, and is no secondary", () => {
  const [members, replicas] = [[{ ...LEADER, isSelf: false }], [{ ...REPLICA, isSelf: true }]];

  const hello = helloOf({ isLeading: false, isDraining: true, members, replicas });

  expect(hello).toMatchObject({ setName: "kvs", secondary: false, passives: ["r1:1"] });
});

test("a single server stays a router when it gets a replica, and a replica never is one", () => {
  expect(helloOf({ replicas: [REPLICA] })["msg"]).toBe("isdbgrid");
  expect(helloOf({ isLeading: false, members: [] })).toMatchObject({ isreplicaset: true });
});

test("the election id grows with each promotion, although the terms begin again", () => {
  const leaders = [
    { term: 9 },
    { term: 10, timelineStart: 0 },
    { term: 2, timelineStart: 5 },
    { term: 300, timelineStart: 5 },
    { term: 2, timelineStart: 2 ** 52 },
  ];

  const ids = leaders.map((leader) => String(helloOf(leader, "kvs")["electionId"]));

  expect([...new Set(ids)].toSorted()).toEqual(ids);
});
