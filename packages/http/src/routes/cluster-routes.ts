import { clusterStatusDocument, compactStore } from "@kvs/protocol/internal";
import { NO_CONTENT, json } from "../reply.ts";
import { type Route } from "../route.ts";
import {
  COUNT,
  FLAG,
  NUMBER,
  type Schema,
  TEXT,
  described,
  input,
  listOf,
  output,
} from "../schema.ts";

const JOIN_TOKEN_MS = 3_600_000;

const MEMBER: Schema = {
  title: "Member",
  ...output(
    { id: COUNT, name: TEXT, address: TEXT, role: TEXT, isLeader: FLAG },
    {
      hasJoined: FLAG,
      matchIndex: COUNT,
      isActive: FLAG,
      isPresumed: FLAG,
      region: TEXT,
      zone: TEXT,
    },
  ),
};

export const CLUSTER_ROUTES: readonly Route[] = [
  {
    name: "getCluster",
    at: "GET /cluster",
    summary: "Describes the cluster, as seen by the node that handles the request.",
    requests: ["clusterStatus"],
    answers: {
      200: output(
        {
          nodeName: TEXT,
          role: TEXT,
          term: COUNT,
          commitIndex: COUNT,
          appliedIndex: COUNT,
          members: listOf(MEMBER),
        },
        {
          leaderName: TEXT,
          serverVersion: TEXT,
          replicas: listOf(output({ name: TEXT, address: TEXT, source: TEXT }, { lagMs: COUNT })),
          survival: output({ largest: TEXT, possible: TEXT, nodes: COUNT }),
          isStandby: FLAG,
        },
      ),
    },
    takesNode: true,
    run: async (call) =>
      json(clusterStatusDocument(await call.execute({ type: "clusterStatus" }, {}))),
  },
  {
    name: "transferLeadership",
    at: "POST /cluster/transferLeadership",
    summary: "Transfers leadership to another member.",
    requests: ["transferLeadership"],
    body: input(
      {},
      { to: described(TEXT, "The new leader. Default: a member that is up to date.") },
    ),
    answers: { 200: output({ leaderName: TEXT }) },
    isOfLeader: true,
    async run(call) {
      const { to } = call.body<{ to?: string }>();
      return json({ leaderName: await call.execute({ type: "transferLeadership", to }, {}) });
    },
  },
  {
    name: "createJoinToken",
    at: "POST /cluster/joinTokens",
    summary: "Creates a token that lets one new node join.",
    requests: ["addNode"],
    body: input(
      {},
      { name: TEXT, ttlMs: described(COUNT, "How long the token is valid. Default: one hour.") },
    ),
    answers: { 201: output({ token: TEXT, expiresAtMs: NUMBER }) },
    async run(call) {
      const { name, ttlMs = JOIN_TOKEN_MS } = call.body<{ name?: string; ttlMs?: number }>();
      return json(await call.execute({ type: "addNode", name, ttlMs }, {}), 201);
    },
  },
  {
    name: "removeMember",
    at: "DELETE /cluster/members/{member}",
    summary: "Removes a node from the cluster.",
    requests: ["leaveCluster"],
    answers: { 204: undefined },
    async run(call) {
      await call.execute({ type: "leaveCluster", name: call.parameter("member") }, {});
      return NO_CONTENT;
    },
  },
  {
    name: "getStandbyStatus",
    at: "GET /cluster/standby",
    summary:
      "Returns whether a node belongs to a primary or a standby, and its replication progress.",
    requests: ["standbyStatus"],
    answers: {
      200: output(
        {
          nodeName: TEXT,
          role: TEXT,
          state: TEXT,
          version: COUNT,
          history: listOf(output({ id: TEXT, forkTs: COUNT }, { replaces: listOf(TEXT) })),
        },
        {
          otherSite: TEXT,
          lagMs: COUNT,
          forkVersion: COUNT,
          cause: TEXT,
          disks: listOf(TEXT),
          catchUp: output({ version: COUNT }, { copiedBytes: COUNT, totalBytes: COUNT }),
        },
      ),
    },
    takesNode: true,
    run: async (call) => json(await call.execute({ type: "standbyStatus" }, {})),
  },
  {
    name: "promote",
    at: "POST /cluster/standby/promote",
    summary: "Promotes a standby to primary. Safe to retry.",
    requests: ["promote"],
    body: input(
      {},
      {
        force: described(
          FLAG,
          "Promotes even if the primary cannot be fenced, which may lose the primary's last commits.",
        ),
        back: described(FLAG, "Lets a fenced cluster accept writes again."),
      },
    ),
    answers: { 200: output({ timeline: TEXT, forkVersion: COUNT, isPlanned: FLAG }) },
    async run(call) {
      const { force, back } = call.body();
      const request = { type: "promote", isForced: force === true, isBack: back === true } as const;
      return json(await call.execute(request, {}));
    },
  },
  {
    name: "discardDiverged",
    at: "POST /cluster/standby/discard",
    summary:
      "Discards this site's commits that the primary does not have, and resumes following the primary.",
    requests: ["discardDiverged"],
    answers: { 200: output({ hasDiscarded: FLAG }) },
    run: async (call) =>
      json({ hasDiscarded: await call.execute({ type: "discardDiverged" }, {}) }),
  },
  {
    name: "checkpoint",
    at: "POST /checkpoint",
    summary: "Runs a checkpoint on the node that handles the request.",
    requests: ["checkpoint"],
    answers: { 204: undefined },
    run: (call) => call.db.checkpoint().then(() => NO_CONTENT),
  },
  {
    name: "compact",
    at: "POST /compact",
    summary:
      "Reclaims unused disk space. If the request times out, its progress is kept, and you can retry.",
    requests: ["compact"],
    answers: { 200: output({ bytesFreed: COUNT, askedNodes: listOf(TEXT) }, { node: TEXT }) },
    isOfLeader: true,
    run: async (call) => json(await compactStore(call, { signal: call.asked.exchange.signal })),
  },
];
