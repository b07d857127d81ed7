import { type ClusterMember, type ClusterStatus } from "@kvs/protocol";
import { expect, test } from "vitest";
import { type HostAddress, parseAddress } from "../src/connection-url.ts";
import { Topology } from "../src/topology.ts";

function at(address: string): HostAddress {
  return parseAddress(address)!;
}

function statusOf(nodeName: string, leaderName: string | undefined, term: number): ClusterStatus {
  const members = ["n1", "n2", "n3"].map((name, index): ClusterMember => {
    const isLeader = name === leaderName;
    const unknown = { hasJoined: true, matchIndex: undefined, isActive: undefined };
    return { id: index + 1, name, address: `${name}:1`, role: "voter", isLeader, ...unknown };
  });
  const role = nodeName === leaderName ? "leader" : "follower";
  const known = { clusterId: 1, nodeName, role, term, leaderName } as const;
  return { ...known, commitIndex: 0, appliedIndex: 0, nextId: 4, members };
}

test("voters come before learners, most of which may be gone", () => {
  const topology = new Topology([at("n1:1")]);
  const status = statusOf("n2", "n2", 1);
  const members = status.members.with(0, { ...status.members[0]!, role: "learner" });

  topology.learn({ ...status, members }, at("n2:1"));

  expect(topology.addresses.map(({ host }) => host)).toEqual(["n2", "n3", "n1"]);
});

test("hosts of the URL come in turn until one leads", () => {
  const topology = new Topology([at("a:1"), at("b:1")]);

  expect([1, 2, 3].map(() => topology.next().host)).toEqual(["a", "b", "a"]);
  topology.follow(at("b:1"));
  expect([topology.next().host, topology.next().host]).toEqual(["b", "b"]);
  topology.skip(at("b:1"));
  expect(topology.leader).toBeUndefined();
});

test("a leader of a later term is believed, one of an earlier term is not", () => {
  const topology = new Topology([at("n1:1")]);

  expect(topology.learn(statusOf("n1", "n1", 3), at("n1:1"))).toBe(true);
  expect(topology.learn(statusOf("n2", "n3", 2), at("n2:1"))).toBe(false);
  expect(topology.learn(statusOf("n2", "n3", 3), at("n2:1"))).toBe(false);
  expect(topology.leader?.host).toBe("n1");
  expect(topology.learn(statusOf("n2", "n3", 4), at("n2:1"))).toBe(true);
  expect(topology.leader?.host).toBe("n3");
  expect(topology.learn(statusOf("n2", undefined, 5), at("n2:1"))).toBe(false);
  expect(topology.addresses.map(({ host }) => host)).toEqual(["n1", "n2", "n3"]);
});

test("who leads is known by the address that reached it", () => {
  const topology = new Topology([at("localhost:7000")]);

  topology.learn(statusOf("n1", "n1", 1), at("localhost:7000"));

  expect(topology.leader).toEqual(at("localhost:7000"));
});

test("a server alone teaches nothing: it may be reached by another address than it thinks", () => {
  const topology = new Topology([at("tunnel:7000")]);
  const status = statusOf("n1", "n1", 1);

  topology.learn({ ...status, members: status.members.slice(0, 1) }, at("tunnel:7000"));

  expect(topology.addresses).toEqual([at("tunnel:7000")]);
  expect(topology.leader).toBeUndefined();
});

test("addresses that are none are left out", () => {
  const topology = new Topology([at("n1:1")]);
  const status = statusOf("n1", "n2", 1);
  const members = status.members.map((member) => ({ ...member, address: "a b" }));

  expect(topology.learn({ ...status, members }, at("n1:1"))).toBe(false);
  expect(topology.addresses).toEqual([at("n1:1")]);
});

test("a leader that a redirect has named deposes the one before once its term is reported", () => {
  const topology = new Topology([at("n1:1")]);
  topology.learn(statusOf("n1", "n1", 1), at("n1:1"));
  topology.follow(at("n2:1"));
  expect(topology.isDeposed(at("n1:1"))).toBe(false);

  topology.learn(statusOf("n2", "n2", 2), at("n2:1"));

  expect(topology.isDeposed(at("n1:1"))).toBe(true);
  topology.follow(at("n1:1"));
  expect(topology.isDeposed(at("n2:1"))).toBe(false);
});

test("the leader's own report corrects a redirect to a former leader", () => {
  const topology = new Topology([at("n1:1")]);
  topology.learn(statusOf("n3", "n3", 4), at("n3:1"));
  topology.follow(at("n1:1"));

  // A follower may be behind the node that redirected, and an alias is no other leader.
  expect(topology.learn(statusOf("n2", "n3", 4), at("n2:1"))).toBe(false);
  expect(topology.learn(statusOf("n3", "n3", 4), at("n3:1"))).toBe(true);
  expect(topology.learn(statusOf("n3", "n3", 4), at("alias:1"))).toBe(false);

  expect(topology.leader?.host).toBe("n3");
});

test("a client that prefers its URL learns only of nodes that the URL names", () => {
  const topology = new Topology([at("balancer:1"), at("n2:1")], false, true);

  expect(topology.learn(statusOf("n1", "n3", 1), at("balancer:1"))).toBe(false);
  expect(topology.addresses.map(({ host }) => host)).toEqual(["n2", "balancer"]);
  expect(topology.readNodes.map(({ address }) => address.host)).toEqual(["n2"]);
  expect(topology.learn(statusOf("n1", "n2", 2), at("balancer:1"))).toBe(true);
  expect(topology.leader?.host).toBe("n2");
});

test("such a client tries the leader's own address after five redirects, and keeps to its URL while that fails", () => {
  const topology = new Topology([at("balancer:1")], false, true);

  const tried = Array.from({ length: 12 }, () => {
    topology.follow(at("n3:1"));
    const next = topology.next();
    topology.skip(next);
    return next.host;
  });

  const round = [...Array(5).fill("balancer"), "n3"];
  expect(tried).toEqual([...round, ...round]);
  expect(topology.addresses).toEqual([at("balancer:1")]);
});

test("such a client uses all reported addresses once one of them has answered", () => {
  const topology = new Topology([at("n1:1")], false, true);

  topology.learn(statusOf("n3", "n3", 1), at("n3:1"));
  topology.follow(at("n2:1"));

  expect(topology.addresses.map(({ host }) => host)).toEqual(["n1", "n2", "n3"]);
  expect(topology.next().host).toBe("n2");
});
