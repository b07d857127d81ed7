/**
 * Asks every node for its status, health and history, through the node that serves the page.
 *
 * 1. What a node has told stays until it tells something newer, so the pages have something to show on the worst night.
 * 2. A node that hangs delays no other: each has its own round, and each request a short deadline.
 * 3. A request that the user's role may not make is not repeated, because each refusal is a record in the audit log.
 */
import type { ClusterStatus, NodeEvent, NodeHistory, NodeSample } from "@kvs/protocol";
import { useEffect, useState } from "preact/hooks";
import { isApiError } from "../../api/api-error.ts";
import { type Api } from "../../api/api.ts";
import { useApi } from "../../api/session.ts";
import { pause } from "../../api/use-load.ts";

const TICK_MS = 500;
/** The time from the end of one round to the next: of the serving node and the leader, and of the others. */
const ROUND_MS = { central: 900, other: 1900 };
/** Health is asked for less often, unless the node's leader has changed. */
const HEALTH_MS = 5000;
const TIMEOUT_MS = 4000;
/** A browser has six connections to a host. One is for the serving node, and one for what the user does. */
const ROUNDS_MAX = 4;
const HOUR_MS = 3_600_000;
const EVENTS_MAX = 500;

/** The members of `GET /v1/health` that the pages use. */
export interface Health {
  readonly status: "healthy" | "degraded" | "unhealthy";
  readonly version?: string;
  readonly replication_status: string;
  readonly checks: Readonly<Record<string, string>>;
  readonly insecure?: readonly string[];
  readonly follower?: { readonly lag_seconds?: number; readonly cause?: string };
  readonly standby?: { readonly role: string; readonly state: string; readonly cause?: string };
  readonly verify?: {
    readonly verdict?: string;
    readonly ended_ms?: number;
    readonly quarantined: boolean;
    readonly damaged: boolean;
  };
}

/** What is known of one node. Times of samples and events are on the node's clock, and the others on the browser's. */
export interface WatchedNode {
  status?: ClusterStatus;
  health?: Health;
  samples: readonly NodeSample[];
  events: readonly NodeEvent[];
  /** When it last answered. */
  heardMs?: number;
  /** Why its last round failed. */
  failure?: unknown;
}

export interface Watched {
  /** The node that serves the page. Behind a load balancer, the one that answered last. */
  readonly servingName: string | undefined;
  /** Why that node does not answer. Nothing else is new then. */
  readonly failure: unknown;
  readonly nodes: ReadonlyMap<string, WatchedNode>;
  /** The refusals of `health` and `history`. */
  readonly refusals: ReadonlyMap<string, unknown>;
  /** How far the serving node's clock is ahead of the browser's. */
  readonly clockOffsetMs: number;
}

interface Polled extends WatchedNode {
  after?: string;
  healthMs: number;
  /** `Infinity` during a round. */
  endedMs: number;
}

class ClusterWatch implements Watched {
  servingName: string | undefined;
  failure: unknown;
  clockOffsetMs = 0;
  readonly nodes = new Map<string, Polled>();
  readonly refusals = new Map<string, unknown>();
  readonly #api: Api;

  constructor(api: Api) {
    this.#api = api;
  }

  /** Polls until the signal is set. */
  async run(signal: AbortSignal, onChange: () => void): Promise<void> {
    this.refusals.clear();
    void this.#pollServing(signal, onChange);
    while (await pause(TICK_MS, signal)) {
      if (this.failure !== undefined) continue;
      const running = [...this.nodes.values()].filter(({ endedMs }) => endedMs === Infinity);
      for (const name of this.#dueNames().slice(0, Math.max(0, ROUNDS_MAX - running.length))) {
        void this.#pollOther(name, signal).then(onChange);
      }
    }
  }

  async #pollServing(signal: AbortSignal, onChange: () => void): Promise<void> {
    do {
      try {
        const status = await this.#get<ClusterStatus>("/cluster", {}, signal);
        [this.servingName, this.failure] = [status.nodeName, undefined];
        await this.#take(status, signal);
      } catch (error) {
        if (signal.aborted) return;
        this.failure = error;
      }
      onChange();
    } while (await pause(ROUND_MS.central, signal));
  }

  /** The one that has waited longest is first. A witness has no accounts, and so answers no request. */
  #dueNames(): string[] {
    const status = this.nodes.get(this.servingName ?? "")?.status;
    if (status === undefined) return [];
    const { members, replicas = [], leaderName, nodeName } = status;
    const asked = members.filter(({ role }) => role !== "witness" && role !== "joining");
    const waitedMs = (name: string): number =>
      Date.now() - this.#nodeOf(name).endedMs - ROUND_MS[name === leaderName ? "central" : "other"];
    return [...asked, ...replicas]
      .map(({ name }) => name)
      .filter((name) => name !== nodeName && waitedMs(name) >= 0)
      .toSorted((one, other) => waitedMs(other) - waitedMs(one));
  }

  async #pollOther(name: string, signal: AbortSignal): Promise<void> {
    const node = this.#nodeOf(name);
    node.endedMs = Infinity;
    try {
      await this.#take(await this.#get<ClusterStatus>("/cluster", { node: name }, signal), signal);
    } catch (error) {
      // A failure of the serving node, or a refusal of the caller, says nothing of this one.
      if (!signal.aborted && !isApiError(error, "UNREACHABLE") && !isRefusal(error))
        node.failure = error;
    }
    node.endedMs = Date.now();
  }

  /** Notes a node's status, and asks for the rest. */
  async #take(status: ClusterStatus, signal: AbortSignal): Promise<void> {
    const name = status.nodeName;
    const node = this.#nodeOf(name);
    const hasChanged = node.status?.leaderName !== status.leaderName || node.failure !== undefined;
    Object.assign(node, { status, heardMs: Date.now(), failure: undefined });
    const { after } = node;
    const history = await this.#getIfAllowed<NodeHistory>(
      "/history",
      { node: name, after },
      signal,
    );
    // Behind a load balancer, two rounds may have asked the same node.
    if (history !== undefined && node.after === after) this.#addHistory(node, history);
    if (!hasChanged && Date.now() - node.healthMs < HEALTH_MS) return;
    const health = await this.#getIfAllowed<Health>("/health", { node: name }, signal);
    if (health !== undefined) Object.assign(node, { health, healthMs: Date.now() });
  }

  /** Samples from before a node's restart stay, although the node itself has forgotten them. */
  #addHistory(node: Polled, { samples, events, next, nowMs, node: name }: NodeHistory): void {
    if (name === this.servingName) this.clockOffsetMs = nowMs - Date.now();
    node.after = next;
    if (events.length > 0) node.events = [...node.events, ...events].slice(-EVENTS_MAX);
    if (samples.length === 0) return;
    node.samples = [...node.samples.filter(({ atMs }) => atMs > nowMs - HOUR_MS), ...samples];
  }

  /** `undefined` after a failure. The next status shows whether the node is gone. */
  async #getIfAllowed<T>(to: string, query: Query, signal: AbortSignal): Promise<T | undefined> {
    if (this.refusals.has(to)) return undefined;
    try {
      return await this.#get<T>(to, query, signal);
    } catch (error) {
      if (isApiError(error, "FORBIDDEN")) this.refusals.set(to, error);
      return undefined;
    }
  }

  #get<T>(to: string, query: Query, signal: AbortSignal): Promise<T> {
    const limited = AbortSignal.any([signal, AbortSignal.timeout(TIMEOUT_MS)]);
    return this.#api.get<T>(to, { query, signal: limited });
  }

  #nodeOf(name: string): Polled {
    const node = this.nodes.get(name) ?? { samples: [], events: [], healthMs: 0, endedMs: 0 };
    this.nodes.set(name, node);
    return node;
  }
}

/** Whether a node has answered, and refuses this caller. */
export function isRefusal(error: unknown): boolean {
  return (
    isApiError(error) && ([401, 403, 429].includes(error.status) || error.code === "TENANT_MOVED")
  );
}

type Query = Readonly<Record<string, string | undefined>>;

/** One for each login, so that the pages share what is known. */
const WATCHES = new WeakMap<Api, ClusterWatch>();

/** What is known of the cluster. The component is drawn again after each round. */
export function useCluster(): Watched {
  const api = useApi();
  const watch = WATCHES.get(api) ?? new ClusterWatch(api);
  WATCHES.set(api, watch);
  const [, setRound] = useState(0);
  useEffect(() => {
    const stop = new AbortController();
    void watch.run(stop.signal, () => setRound((round) => round + 1));
    return () => stop.abort();
  }, [watch]);
  return watch;
}
