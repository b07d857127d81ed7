import { type Environment, type Timer } from "@kvs/env";
import { type NodeTiming } from "@kvs/protocol";
import { type ElectionCause, type NodeId, type RaftNode } from "@kvs/raft";
import { type WalLogStore } from "@kvs/raft/wal";
import { type Roster } from "../replication/membership/roster.ts";
import { TICK_MS } from "../replication/membership/wide-area.ts";

const SAMPLE_MS = 250;
/** A sync is slow if it takes this long, plus the time for its bytes at 25 MB/s. */
const SLOW_SYNC_MS = 100;
const BYTES_PER_MS = 25_000;
/** A pause of the process also looks like one slow sync, so the verdict changes only after this many samples in a row. */
const SAMPLES_TO_CHANGE = 3;
/** A sync that has not returned after this time needs no confirmation. */
const HUNG_SYNC_MS = 2000;
/** An idle node forgets that its disk was slow. */
const FORGET_MS = 60_000;

export interface TimingMonitorDependencies {
  readonly environment: Environment;
  readonly node: RaftNode;
  readonly log: WalLogStore;
  readonly roster: Roster;
}

/** Tells the operator why a member is slow: it watches the syncs of the cluster's log, and logs the cause of each election. */
export class TimingMonitor {
  readonly #deps: TimingMonitorDependencies;
  #timer: Timer;
  #totals: ReturnType<WalLogStore["stats"]>;
  #lastSyncMs = 0;
  #sampledAtMs = 0;
  #isDiskSlow = false;
  #contrarySamples = 0;
  #wasLeader = false;
  #loggedTerm = 0;

  constructor(deps: TimingMonitorDependencies) {
    this.#deps = deps;
    this.#totals = deps.log.stats();
    this.#timer = this.#schedule();
  }

  get timing(): NodeTiming {
    return {
      electionTimeoutMs: this.#deps.node.stats().timeoutTicks * TICK_MS,
      syncMs: Math.round(Math.max(this.#lastSyncMs, this.#syncingMs)),
      isDiskSlow: this.#isDiskSlow,
    };
  }

  /** Call it when the role or term has changed. */
  roleChanged(): void {
    const { node, roster, environment } = this.#deps;
    const { role, term, electionCause: cause, longestPauseTicks } = node.stats();
    const hasResigned = this.#wasLeader && role !== "leader";
    const isNewCandidate = role === "candidate" && term > this.#loggedTerm;
    this.#wasLeader = role === "leader";
    const { isSoleVoter } = node.core.state;
    if (cause === undefined || isSoleVoter || !(hasResigned || isNewCandidate)) return;
    this.#loggedTerm = term;
    const { syncMs, electionTimeoutMs } = this.timing;
    const why = describeCause(cause, (id) => roster.node(id)?.name ?? `node ${id}`);
    const message =
      `this node ${hasResigned ? "is stepping down" : "is starting an election"} because ${why}; ` +
      `its last sync took ${syncMs} ms, and the longest recent pause was ${longestPauseTicks * TICK_MS} ms`;
    const level = ROUTINE_CAUSES.has(cause.type) ? "info" : "warn";
    const fields = { cause: cause.type, term, electionTimeoutMs };
    environment.trace.event(level, "server.cluster", message, fields);
  }

  close(): void {
    this.#timer.cancel();
  }

  get #syncingMs(): number {
    return this.#deps.node.core.state.syncingTicks * TICK_MS;
  }

  #schedule(): Timer {
    return this.#deps.environment.clock.schedule(SAMPLE_MS, () => {
      if (this.#deps.node.isStopped) return;
      this.#sample();
      this.#timer = this.#schedule();
    });
  }

  #sample(): void {
    const nowMs = this.#deps.environment.clock.monotonicMs();
    const [before, totals] = [this.#totals, this.#deps.log.stats()];
    this.#totals = totals;
    const count = totals.groupCount - before.groupCount;
    if (count === 0) {
      if (this.#syncingMs >= HUNG_SYNC_MS) this.#setDiskSlow(true);
      else if (nowMs - this.#sampledAtMs >= FORGET_MS) this.#setDiskSlow(false);
      return;
    }
    this.#sampledAtMs = nowMs;
    this.#lastSyncMs = (totals.writingMs - before.writingMs) / count;
    const bytes = (totals.writtenBytes - before.writtenBytes) / count;
    const isSlow = this.#lastSyncMs >= SLOW_SYNC_MS + bytes / BYTES_PER_MS;
    this.#contrarySamples = isSlow === this.#isDiskSlow ? 0 : this.#contrarySamples + 1;
    if (this.#contrarySamples >= SAMPLES_TO_CHANGE) this.#setDiskSlow(isSlow);
  }

  #setDiskSlow(isSlow: boolean): void {
    this.#contrarySamples = 0;
    if (isSlow === this.#isDiskSlow) return;
    this.#isDiskSlow = isSlow;
    const { trace } = this.#deps.environment;
    const { syncMs } = this.timing;
    const warning = `the disk is slow: a sync of the log takes ${syncMs} ms; check whether the volume is throttled or failing`;
    if (isSlow) trace.event("warn", "server.cluster", warning, { syncMs });
    else trace.event("info", "server.cluster", "the disk is no longer slow");
  }
}

/** These follow from a start or a command. */
const ROUTINE_CAUSES: ReadonlySet<ElectionCause["type"]> = new Set([
  "no-leader",
  "handed-over",
  "removed",
]);

const CAUSES = {
  "no-leader": "it does not know of a leader",
  "election-failed": "the previous election timed out without a leader",
  "slow-disk": "its disk is hanging, or is much slower than another voter's",
  "full-disks": "a majority of the voters has no disk space for its log",
  "no-quorum": "a majority of the voters did not respond in time",
  withdrawn: "its data must be repaired",
  removed: "it is no longer a voter",
} as const;

function describeCause(cause: ElectionCause, nameOf: (id: NodeId) => string): string {
  if (!("leader" in cause)) return CAUSES[cause.type];
  const leader = `the leader ${nameOf(cause.leader)}`;
  if (cause.type === "leader-silent") {
    return `${leader} was silent for ${cause.silentTicks * TICK_MS} ms`;
  }
  return cause.type === "handed-over"
    ? `${leader} transferred leadership`
    : `it lost its connection to ${leader}`;
}
