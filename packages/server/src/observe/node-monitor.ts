/**
 * Keeps the last hour of a node in memory, and answers the requests of monitors.
 *
 * 1. The server's sweep drives it. It has no timer and draws no random number.
 * 2. It reads counters that exist for the metrics. A request does nothing for it.
 * 3. Samples are taken at multiples of the interval on the wall clock, so that those of all nodes line up.
 */
import { type Clock, type Trace } from "@kvs/env";
import {
  type AuditPage,
  type DataRequest,
  type NodeEvent,
  type NodeHistory,
  type NodeSample,
  type RequestOf,
} from "@kvs/protocol";
import { type AuditLog } from "../audit/audit-log.ts";
import { type Metrics } from "../base/metrics.ts";
import { type NodeRole, followerStatusOf } from "../nodes/node-role.ts";
import { ClusterEvents, logEvent } from "./cluster-events.ts";
import { type HealthReport } from "./health.ts";
import { type ResourceUsage, type Totals, readTotals, sampleBetween } from "./node-sample.ts";

const INTERVAL_MS = 5000;
const KEPT_MS = 3_600_000;
/** Events stay beyond the hour, since they are rare. A cluster whose leader changes all the time fills the list. */
const EVENTS_MAX = 500;

export interface NodeMonitorDependencies {
  readonly clock: Clock;
  readonly trace: Trace;
  readonly registry: Metrics;
  readonly cluster: NodeRole;
  readonly health: () => Promise<HealthReport & { readonly version: string | undefined }>;
  readonly diagnostics: () => Promise<object>;
  readonly resourceUsage: (() => ResourceUsage) | undefined;
  readonly audit?: AuditLog | undefined;
  /** Without it, the history stays empty and a sweep does nothing. */
  readonly keepsHistory: boolean;
}

export class NodeMonitor {
  readonly #deps: NodeMonitorDependencies;
  readonly #samples = new RecentItems<NodeSample>(KEPT_MS / INTERVAL_MS);
  readonly #events = new RecentItems<NodeEvent>(EVENTS_MAX);
  readonly #clusterEvents = new ClusterEvents();
  readonly #startedMs: number;
  /** The counters at the last sample, and the end of its interval. */
  #last: { readonly totals: Totals; readonly atMs: number } | undefined;

  constructor(deps: NodeMonitorDependencies) {
    this.#deps = deps;
    this.#startedMs = Math.floor(deps.clock.wallMs());
  }

  /** Called a few times a second, once the server listens. */
  sweep(nowMs: number): void {
    if (!this.#deps.keepsHistory) return;
    const { clock, registry, cluster, resourceUsage } = this.#deps;
    const status = cluster.status();
    const wallMs = Math.floor(clock.wallMs());
    const previousLeader = this.#clusterEvents.leaderName;
    for (const event of this.#clusterEvents.since(status, wallMs)) {
      this.#events.add(event);
      logEvent(this.#deps.trace, event, status.nodeName, previousLeader);
    }
    const atMs = wallMs - (wallMs % INTERVAL_MS);
    const last = this.#last;
    if (last !== undefined && (atMs === last.atMs || nowMs <= last.totals.monotonicMs)) return;
    const totals = readTotals(registry, resourceUsage?.(), nowMs);
    this.#last = { totals, atMs };
    if (last === undefined) return;
    const state = { atMs, status, follower: followerStatusOf(cluster)?.() };
    this.#samples.add(sampleBetween(last.totals, totals, state));
  }

  /** @param after The `next` of an earlier answer. Any other text gets everything. */
  history(after: string = ""): NodeHistory {
    const [startedMs, samples, events] = after.split("-").map(Number);
    const isOfThisRun = startedMs === this.#startedMs;
    return {
      node: this.#deps.cluster.status().nodeName,
      nowMs: Math.floor(this.#deps.clock.wallMs()),
      intervalMs: INTERVAL_MS,
      samples: this.#samples.after(isOfThisRun ? samples : 0),
      events: this.#events.after(isOfThisRun ? events : 0),
      next: `${this.#startedMs}-${this.#samples.count}-${this.#events.count}`,
    };
  }

  /** Answers a request of a monitor; `undefined` for any other request. */
  answer(request: DataRequest): unknown {
    if (request.type === "history") return this.history(request.after);
    if (request.type === "health") return this.#deps.health();
    if (request.type === "auditRecords") return this.#searchAudit(request);
    if (request.type === "diagnostics") return this.#deps.diagnostics();
    if (request.type !== "backups") return undefined;
    const { cluster } = this.#deps;
    const node = cluster.status().nodeName;
    const overview = cluster.backupOverview();
    return overview?.then((known) => ({ node, ...known })) ?? { node, state: "off" };
  }

  async #searchAudit(request: RequestOf<"auditRecords">): Promise<AuditPage> {
    const { audit, cluster } = this.#deps;
    const found = (await audit?.search(request)) ?? { lines: [] };
    return { node: cluster.status().nodeName, isOn: audit !== undefined, ...found };
  }
}

/** The newest items of a series. */
class RecentItems<T> {
  /** All that were ever added. */
  count = 0;
  readonly #items: T[] = [];
  readonly #lengthMax: number;

  constructor(lengthMax: number) {
    this.#lengthMax = lengthMax;
  }

  add(item: T): void {
    this.count++;
    if (this.#items.push(item) > this.#lengthMax) this.#items.shift();
  }

  /** Those that were added after the first `count`. A count that never was gets all. */
  after(count: number = 0): T[] {
    const newer = count <= this.count ? this.count - count : Infinity;
    return this.#items.slice(Math.max(0, this.#items.length - newer));
  }
}
