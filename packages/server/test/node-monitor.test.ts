import { type Clock, type Trace } from "@kvs/env";
import { type ClusterMember, type ClusterStatus, requestKind } from "@kvs/protocol/internal";
import { expect, test } from "vitest";
import { SoleNode } from "../src/nodes/cluster-control.ts";
import { roleOf } from "../src/nodes/node-role.ts";
import { NodeMonitor } from "../src/observe/node-monitor.ts";
import { type ResourceUsage } from "../src/observe/node-sample.ts";
import { ServerMetrics } from "../src/observe/server-metrics.ts";

const [GET, PUT, WATCH] = [10, 11, 90].map((code) => requestKind(code)!);

function makeNode(startMs = 1_000_000) {
  const cluster = new SoleNode("n1", () => "n1:5000");
  const node = {
    status: cluster.status(),
    usage: {} as ResourceUsage & { cacheHits?: number; cacheMisses?: number },
    nowMs: startMs,
    logged: [] as string[],
    lines: [] as Parameters<Trace["event"]>[],
  };
  cluster.status = (): ClusterStatus => node.status;
  const metrics = new ServerMetrics();
  metrics.registry.total("kvs_storage_cache_hits_total", () => node.usage.cacheHits ?? 0);
  metrics.registry.total("kvs_storage_cache_misses_total", () => node.usage.cacheMisses ?? 0);
  const monitor = new NodeMonitor({
    clock: { wallMs: () => node.nowMs } as Clock,
    trace: {
      isEnabled: () => true,
      event(...line) {
        node.logged.push(line[2]);
        node.lines.push(line);
      },
    },
    registry: metrics.registry,
    cluster: roleOf(cluster),
    health: () => Promise.reject(new Error("nobody asks")),
    diagnostics: () => Promise.reject(new Error("nobody asks")),
    resourceUsage: () => node.usage,
    keepsHistory: true,
  });
  const pass = (ms: number, stepMs = 250): void => {
    for (let left = ms; left > 0; left -= stepMs) monitor.sweep((node.nowMs += stepMs));
  };
  return Object.assign(node, { metrics, monitor, pass });
}

test("a sample has the rates and quantiles of its own interval, without requests that wait for changes", () => {
  const node = makeNode();
  node.usage = { processorMs: 100, cacheHits: 50, cacheMisses: 50 };
  node.metrics.took(GET!, 5000, 1000);
  node.pass(5000);
  node.metrics.took(GET!, 0.7, 90);
  node.metrics.took(PUT!, 7, 10);
  node.metrics.took(WATCH!, 1000, 50);
  node.metrics.error("CONFLICT");
  node.usage = { processorMs: 2600, cacheHits: 140, cacheMisses: 60, memoryBytes: 7 };

  node.pass(5000);

  expect(node.monitor.history().samples.at(-1)).toEqual({
    atMs: 1_010_000,
    readsPerSecond: 18,
    writesPerSecond: 2,
    errorsPerSecond: 0.2,
    latencyP50Ms: 0.778,
    latencyP99Ms: 9.5,
    connections: 0,
    lagEntries: 0,
    processorPercent: 50,
    memoryBytes: 7,
    cacheHitPercent: 90,
  });
});

test("an idle interval has no latency, and counters that start anew give no figure", () => {
  const node = makeNode();
  node.usage = { cacheHits: 50, cacheMisses: 50 };
  node.pass(5000);
  node.usage = { cacheHits: 5, cacheMisses: 60 };

  node.pass(5000);

  const { latencyP99Ms, cacheHitPercent } = node.monitor.history().samples.at(-1)!;
  expect([latencyP99Ms, cacheHitPercent]).toEqual([undefined, undefined]);
});

test("a node keeps one hour, and gives what is newer than an answer of the same run", () => {
  const node = makeNode();
  node.pass(7_200_000, 5000);
  const all = node.monitor.history();
  node.pass(10_000);
  const restarted = makeNode(node.nowMs);
  restarted.pass(15_000);

  expect(all.samples).toHaveLength(720);
  expect(node.monitor.history(all.next)).toMatchObject({ samples: { length: 2 }, events: [] });
  expect(restarted.monitor.history(all.next).samples).toHaveLength(3);
  for (const after of ["", "x", "1000000-x-x", "1000000-99999-99999"]) {
    expect(node.monitor.history(after).samples).toHaveLength(720);
  }
});

test("members that come, change, fall silent and go are events, and a short silence is none", () => {
  const node = makeNode();
  const [self] = node.status.members;
  const show = (ms: number, other?: Partial<ClusterMember>): void => {
    const others = other === undefined ? [] : [{ ...self!, id: 2, name: "n2", ...other }];
    node.status = { ...node.status, members: [self!, ...others] };
    node.pass(ms);
  };

  show(250);
  show(2000, { role: "joining", isActive: false });
  show(500, { isActive: false });
  show(250, {});
  show(5000, { isActive: false });
  show(250, {});
  show(250);

  expect(node.monitor.history().events.map(({ type, member }) => `${type} ${member}`)).toEqual([
    "started n1",
    "leaderElected n1",
    "memberAdded n2",
    "memberChanged n2",
    "memberSilent n2",
    "memberAnswers n2",
    "memberRemoved n2",
  ]);
  expect(node.logged).toEqual([
    "a node was added to the cluster",
    "a node has a new role",
    "a node has stopped responding",
    "a node is responding again",
    "a node has left the cluster",
  ]);
});

test("a lost member and its replacement of the same name have separate events", () => {
  const node = makeNode();
  const [self] = node.status.members;
  const lost: ClusterMember = { ...self!, id: 2, name: "n2", isActive: false };
  const fresh: ClusterMember = { ...self!, id: 3, name: "n2", isActive: true };
  const show = (...others: ClusterMember[]): void => {
    node.status = { ...node.status, members: [self!, ...others] };
    node.pass(2000);
  };

  show(lost);
  show(lost, { ...fresh, role: "joining" });
  show({ ...fresh, role: "learner" }, lost);
  show(fresh, { ...lost, role: "joining" });
  show(fresh);

  const events = node.monitor.history().events.filter(({ member }) => member === "n2");
  expect(events.map(({ type, role }) => [type, role])).toEqual([
    ["memberSilent", undefined],
    ["memberAdded", "joining"],
    ["memberChanged", "learner"],
    ["memberChanged", "voter"],
    ["memberRemoved", undefined],
  ]);
});

test("a new node logs no role changes when it first receives the roles of the members", () => {
  const node = makeNode();
  const [self] = node.status.members;
  const members = [self!, { ...self!, id: 2, name: "n2" }];

  for (const role of ["joining", "voter"] as const) {
    node.status = { ...node.status, members: members.map((each) => ({ ...each, role })) };
    node.pass(250);
  }

  expect(node.logged).toEqual([]);
});

test("a member logs the loss and election of other leaders, even if a failover is faster than a sweep", () => {
  const node = makeNode();
  const showLeader = (leaderName: string | undefined, term: number): void => {
    node.status = { ...node.status, role: "follower", leaderName, term };
    node.pass(1000);
  };

  showLeader("n2", 1);
  showLeader(undefined, 1);
  showLeader("n3", 2);
  showLeader("n2", 3);
  showLeader("n1", 4);
  showLeader(undefined, 4);

  expect(node.lines.map(([level, , message, fields]) => [level, message, fields])).toEqual([
    ["info", "a leader was elected", { member: "n2", term: 1 }],
    ["warn", "the leader is unreachable or has stepped down", { member: "n2", term: 1 }],
    ["info", "a leader was elected", { member: "n3", term: 2 }],
    ["info", "a leader was elected", { member: "n2", previousLeader: "n3", term: 3 }],
  ]);
});
