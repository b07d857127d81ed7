import type { ClusterMember, ClusterStatus, NodeEvent, NodeSample } from "@kvs/protocol";
import { expect, test } from "vitest";
import { align, currentOf } from "../src/pages/cluster/chart-data.ts";
import { viewOf } from "../src/pages/cluster/cluster-view.ts";
import type { Health, Watched, WatchedNode } from "../src/pages/cluster/cluster-watch.ts";
import { parseTime, restoreCommand } from "../src/pages/cluster/restore-command.ts";
import { textOf, timelineOf } from "../src/pages/cluster/timeline.ts";

const HEALTHY: Health = { status: "healthy", replication_status: "healthy", checks: {} };
const DOWN = { failure: new Error("no answer") };

/** The status of one of three voters. */
function statusOf(
  nodeName: string,
  leaderName?: string,
  members: Record<string, Partial<ClusterMember>> = {},
): ClusterStatus {
  const isLeading = nodeName === leaderName;
  const progress = { matchIndex: isLeading ? 10 : undefined, isActive: isLeading || undefined };
  const memberOf = (name: string, id: number): ClusterMember => {
    const own = { id, name, address: `${name}:5000`, isLeader: name === leaderName };
    return { ...own, role: "voter", hasJoined: true, ...progress, ...members[name] };
  };
  const log = { clusterId: 1, term: 2, commitIndex: 10, appliedIndex: 10, nextId: 4 };
  const role = isLeading ? "leader" : "follower";
  return { ...log, nodeName, leaderName, role, members: ["n1", "n2", "n3"].map(memberOf) };
}

/** As the page on n1 knows it. */
function watchedOf(nodes: Record<string, Partial<WatchedNode>>): Watched {
  const known = Object.entries(nodes).map(
    ([name, node]) => [name, { samples: [], events: [], ...node }] as const,
  );
  return {
    servingName: "n1",
    failure: undefined,
    nodes: new Map(known),
    refusals: new Map(),
    clockOffsetMs: 0,
  };
}

test("the leader's word counts, also of a serving node that has lost it", () => {
  const ofLeader = statusOf("n2", "n2", { n1: { isActive: false, matchIndex: 4 } });

  const view = viewOf(watchedOf({ n1: { status: statusOf("n1") }, n2: { status: ofLeader } }))!;

  expect(view.headline).toBe("The cluster accepts writes, but n1 is unreachable.");
  expect(view.survival).toBe("It does not survive the loss of a voter.");
  expect(view.rows.map(({ lagEntries }) => lagEntries)).toEqual([6, 0, 0]);
});

test("a member that a new leader has not heard from is up only if it answers the page", () => {
  const status = statusOf("n1", "n1", { n2: { isPresumed: true }, n3: { isPresumed: true } });

  const view = viewOf(watchedOf({ n1: { status }, n2: DOWN, n3: { status: statusOf("n3") } }))!;

  expect(view.rows.map(({ isUp }) => isUp)).toEqual([true, false, true]);
});

test("a leader that does not answer is not believed, and an election differs from a lost quorum", () => {
  const n2 = { status: statusOf("n2", "n2"), ...DOWN };
  const headline = (leader: string | undefined, n3: Partial<WatchedNode>): string =>
    viewOf(watchedOf({ n1: { status: statusOf("n1", leader) }, n2, n3 }))!.headline;

  expect(headline("n2", {})).toBe("The leader n2 is unreachable.");
  expect(headline(undefined, {})).toContain("Writes will wait until one is elected");
  expect(headline(undefined, DOWN)).toContain("no quorum, so writes fail: n1 can reach 1 of 3");
});

test("the cluster is called healthy only if its checks are known and pass", () => {
  const status = statusOf("n1", "n1");
  const isFull: Health = { ...HEALTHY, status: "unhealthy", checks: { disk_space: "fail" } };

  expect(viewOf(watchedOf({ n1: { status } }))!.headline).toContain("is running");
  expect(viewOf(watchedOf({ n1: { status, health: HEALTHY } }))).toMatchObject({
    level: "success",
    survival: "It survives the loss of any one node.",
  });
  expect(viewOf(watchedOf({ n1: { status, health: isFull } }))).toMatchObject({
    level: "danger",
    warnings: ["n1 is running out of disk space."],
  });
});

test("a follower and a candidate are shown as voters, and only the follower is reported as lagging", () => {
  const health: Health = { ...HEALTHY, replication_status: "lagging" };
  const n1 = { status: statusOf("n1", "n1"), health };
  const n2 = { status: statusOf("n2", "n1"), health };
  const n3 = { status: { ...statusOf("n3"), role: "candidate" as const }, health };

  const view = viewOf(watchedOf({ n1, n2, n3 }))!;

  expect(view.rows.map(({ role }) => role)).toEqual(["leader", "voter", "voter"]);
  expect(view.warnings).toEqual(["n2 is far behind the leader."]);
});

test("a standby lacks no leader, and a read replica has a row with its lag", () => {
  const learner = { role: "learner" } as const;
  const standby = {
    ...statusOf("n1", undefined, { n1: learner, n2: learner, n3: learner }),
    isStandby: true,
  };
  const replicas = [{ name: "r1", address: "r1:5000", source: "n2", lagMs: 40 }];

  const ofStandby = viewOf(watchedOf({ n1: { status: standby } }))!;
  const { rows } = viewOf(watchedOf({ n1: { status: { ...statusOf("n1", "n1"), replicas } } }))!;

  expect(ofStandby).toMatchObject({ level: "success", warnings: [], survival: undefined });
  expect(rows.at(-1)).toMatchObject({ name: "r1", role: "read replica", lagMs: 40 });
});

test("the newest verdict is one warning, beside those of quarantined and damaged nodes", () => {
  const failed = { verdict: "failed", ended_ms: 2, quarantined: false, damaged: false };
  const nodeOf = (name: string, own: object): Partial<WatchedNode> => ({
    status: statusOf(name, "n2"),
    health: { ...HEALTHY, verify: { ...failed, ...own } },
  });
  const n1 = nodeOf("n1", { verdict: "ok", ended_ms: 1, damaged: true });

  const view = viewOf(
    watchedOf({ n1, n2: nodeOf("n2", {}), n3: nodeOf("n3", { quarantined: true }) }),
  )!;

  expect(view.warnings).toEqual([
    "n1 has found damage in its store.",
    "n3 is quarantined and serves no data. To repair it, run: kvsctl cluster repair n3",
    "The last verification failed.",
  ]);
});

function event(atMs: number, type: NodeEvent["type"], member: string): NodeEvent {
  return { atMs, type, member, term: 2 };
}

test("an event that several nodes have seen is shown once, and one that is repeated twice", () => {
  const { nodes } = watchedOf({
    n1: {
      events: [
        event(1, "leaderLost", "n3"),
        event(5, "leaderElected", "n1"),
        event(6, "memberSilent", "n3"),
        event(7, "memberSilent", "n3"),
      ],
    },
    n2: { events: [event(2, "leaderLost", "n3"), event(60_000, "leaderElected", "n1")] },
  });

  expect(timelineOf(nodes).map(textOf)).toEqual([
    "n3 stopped responding to the leader",
    "n3 stopped responding to the leader",
    "n1 became the leader in term 2",
    "n1 and n2 lost contact with the leader n3",
  ]);
});

function samplesAt(...seconds: number[]): NodeSample[] {
  return seconds.map((each) => ({ atMs: 1000 * each }) as NodeSample);
}

test("a time without a sample is a gap, and an old sample is not the current one", () => {
  const { timesMs, samples } = align([samplesAt(100, 980, 995), samplesAt(985)], 1_002_000, 20_000);

  expect(timesMs).toEqual([980_000, 985_000, 990_000, 995_000, 1_000_000]);
  expect(samples[0]!.map((sample) => sample !== undefined)).toEqual([
    true,
    false,
    false,
    true,
    false,
  ]);
  expect(samples.map(currentOf)).toEqual([{ atMs: 995_000 }, undefined]);
});

test("a restore is offered for times in the window, with its target as one word", () => {
  const range = (from: string, to: string, isNewest: boolean) => {
    const [fromMs, toMs] = [parseTime(`2026-03-01 ${from}Z`), parseTime(`2026-03-01 ${to}Z`)];
    return { timeline: 1, fromMs, toMs, isNewest };
  };
  const ranges = [range("10:00", "11:00", false), range("12:00", "13:00", true)];
  const offer = (typed: string, within = ranges) =>
    restoreCommand({ target: "file:///a b's" }, within, typed, parseTime("2026-03-01 15:00Z"));

  expect(offer(" 2026-03-01t11:30+01:00 ")).toEqual({
    command: String.raw`kvsctl backup restore --from 'file:///a b'\''s' --at 2026-03-01T10:30:00Z --data-dir restored`,
  });
  expect(offer("2026-03-01 14:00Z")).toHaveProperty("command");
  expect(offer("2026-03-01 15:01Z")).toEqual({ problem: expect.stringContaining("in the future") });
  expect(offer("")).toEqual({ command: expect.not.stringContaining("--at") });
  expect(offer("", ranges.slice(0, 1))).toEqual({ problem: expect.stringContaining("newest") });
  expect(offer("2026-03-01 11:30Z")).toEqual({ problem: expect.stringContaining("cannot be") });
  for (const typed of ["yesterday", "2026-02-30 12:00", "2026-03-01 25:00", "1"]) {
    expect(offer(typed)).toEqual({
      problem: expect.stringContaining("Enter a time in this format"),
    });
  }
});
