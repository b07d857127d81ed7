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
/** The main thread starts a write and a sync, and hears of their ends. A busy thread delays each by a turn. */
const TURNS_PER_SYNC = 3;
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
  #verdict: Verdict = "normal";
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
      isDiskSlow: this.#verdict === "slow-disk",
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
    const { clock } = this.#deps.environment;
    const dueMs = clock.monotonicMs() + SAMPLE_MS;
    return clock.schedule(SAMPLE_MS, () => {
      if (this.#deps.node.isStopped) return;
      this.#sample(clock.monotonicMs() - dueMs);
      this.#timer = this.#schedule();
    });
  }

  /** @param lateMs How long the main thread has delayed this sample. */
  #sample(lateMs: number): void {
    const nowMs = this.#deps.environment.clock.monotonicMs();
    const [before, totals] = [this.#totals, this.#deps.log.stats()];
    this.#totals = totals;
    const count = totals.groupCount - before.groupCount;
    if (count === 0) {
      if (this.#syncingMs >= HUNG_SYNC_MS) this.#setVerdict("slow-disk");
      else if (nowMs - this.#sampledAtMs >= FORGET_MS) this.#setVerdict("normal");
      return;
    }
    this.#sampledAtMs = nowMs;
    this.#lastSyncMs = (totals.writingMs - before.writingMs) / count;
    const bytes = (totals.writtenBytes - before.writtenBytes) / count;
    const excessMs = this.#lastSyncMs - SLOW_SYNC_MS - bytes / BYTES_PER_MS;
    const cause = TURNS_PER_SYNC * lateMs >= this.#lastSyncMs / 2 ? "overload" : "slow-disk";
    const verdict = excessMs >= 0 ? cause : "normal";
    this.#contrarySamples = verdict === this.#verdict ? 0 : this.#contrarySamples + 1;
    if (this.#contrarySamples >= SAMPLES_TO_CHANGE) this.#setVerdict(verdict);
  }

  #setVerdict(verdict: Verdict): void {
    const before = this.#verdict;
    this.#contrarySamples = 0;
    this.#verdict = verdict;
    if (verdict === before) return;
    const { trace } = this.#deps.environment;
    const { syncMs } = this.timing;
    if (before !== "normal") trace.event("info", "server.cluster", VERDICTS[before].end);
    if (verdict === "normal") return;
    const { problem, advice } = VERDICTS[verdict];
    const warning = `${problem}: a sync of the log takes ${syncMs} ms; ${advice}`;
    trace.event("warn", "server.cluster", warning, { syncMs });
  }
}

/** The reasons for slow syncs. */
const VERDICTS = {
  "slow-disk": {
    problem: "the disk is slow",
    advice: "check whether the volume is throttled or failing",
    end: "the disk is no longer slow",
  },
  overload: {
    problem: "the server is overloaded",
    advice: "its main thread is late, so reduce the load or give it more CPU time",
    end: "the server is no longer overloaded",
  },
} as const;

type Verdict = keyof typeof VERDICTS | "normal";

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
