import { takeFullBackup } from "@kvs/protocol/internal";
import { json } from "../reply.ts";
import { type Route } from "../route.ts";
import { COUNT, FLAG, NUMBER, OBJECT, TEXT, choice, described, listOf, output } from "../schema.ts";

const SAMPLE = output(
  {
    atMs: NUMBER,
    readsPerSecond: NUMBER,
    writesPerSecond: NUMBER,
    errorsPerSecond: NUMBER,
    connections: COUNT,
  },
  {
    latencyP50Ms: NUMBER,
    latencyP99Ms: NUMBER,
    lagEntries: COUNT,
    lagMs: NUMBER,
    processorPercent: NUMBER,
    memoryBytes: COUNT,
    diskBytes: COUNT,
    cacheHitPercent: NUMBER,
  },
);

const EVENT = output({ atMs: NUMBER, type: TEXT, member: TEXT, term: COUNT }, { role: TEXT });
const FAILURE = output({ code: TEXT, message: TEXT });

const WINDOW = output({
  listedMs: NUMBER,
  ranges: listOf(output({ timeline: COUNT, fromMs: NUMBER, toMs: NUMBER, isNewest: FLAG })),
  fullBackups: listOf(
    output({ timeline: COUNT, completedMs: NUMBER, bytes: COUNT, storedBytes: COUNT }),
  ),
  problems: listOf(FAILURE),
});

export const MONITORING_ROUTES: readonly Route[] = [
  {
    name: "getHealth",
    at: "GET /health",
    summary: "Returns a node's health checks. The status is 200 even if a check fails.",
    requests: ["health"],
    answers: {
      200: output(
        {
          status: choice("healthy", "degraded", "unhealthy"),
          node_id: TEXT,
          role: TEXT,
          replication_status: TEXT,
          checks: OBJECT,
        },
        { version: TEXT },
      ),
    },
    takesNode: true,
    run: async (call) => json(await call.execute({ type: "health" }, {})),
  },
  {
    name: "getHistory",
    at: "GET /history",
    summary: "Returns a node's load over the last hour, and the elections that it has seen.",
    requests: ["history"],
    query: {
      after: described(
        TEXT,
        "The `next` value from an earlier response. Default: return everything.",
      ),
    },
    answers: {
      200: output({
        node: TEXT,
        nowMs: NUMBER,
        intervalMs: COUNT,
        samples: listOf(SAMPLE),
        events: listOf(EVENT),
        next: TEXT,
      }),
    },
    takesNode: true,
    async run(call) {
      const after = call.asked.query["after"] as string | undefined;
      return json(await call.execute({ type: "history", after }, {}));
    },
  },
  {
    name: "getBackups",
    at: "GET /backups",
    summary: "Describes the continuous backup, and the times to which it can restore.",
    requests: ["backups"],
    answers: {
      200: output(
        { node: TEXT, state: choice("off", "following", "starting", "ok", "failing") },
        {
          target: TEXT,
          isEncrypted: FLAG,
          lagMs: COUNT,
          lastProofMs: NUMBER,
          error: FAILURE,
          window: WINDOW,
          windowError: FAILURE,
        },
      ),
    },
    isOfLeader: true,
    run: async (call) => json(await call.execute({ type: "backups" }, {})),
  },
  {
    name: "takeBackup",
    at: "POST /cluster/takeBackup",
    summary: "Takes a full backup now. If the request times out, the backup continues.",
    requests: ["takeBackup"],
    answers: {
      200: output({
        timeline: COUNT,
        version: COUNT,
        completedMs: NUMBER,
        bytes: COUNT,
        storedBytes: COUNT,
      }),
    },
    isOfLeader: true,
    run: async (call) => json(await takeFullBackup(call, { signal: call.asked.exchange.signal })),
  },
];
