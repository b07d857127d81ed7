import { type Environment, Mutex, isKvsError } from "@kvs/env";
import { notLeader } from "@kvs/protocol/internal";
import {
  type DatabaseEngine,
  type EngineDependencies,
  raiseVersionsAfterRollback,
  takeProgramFork,
} from "@kvs/query/engine/internal";
import { type CommitLog, type Timestamp } from "@kvs/txn";
import {
  type History,
  beginTimeline,
  drawTimelineId,
  startsWith,
  supersedes,
} from "../timelines/history.ts";
import { type ClusterRows } from "./cluster-rows.ts";
import { CLUSTER_DATABASE } from "./membership/membership-store.ts";
import { type NodeFile } from "./membership/node-file.ts";
import { type ReplicaState } from "./replica-state.ts";

/** The key of the row in the cluster's database that lists the timelines. */
export const TIMELINES_KEY = "history";

/**
 * Returns the timelines of a node's data: those in the replicated row if it begins with all
 * timelines of the local file `history`, and otherwise those in the file.
 */
export function timelinesOf(
  { timelinesNote }: Pick<ReplicaState, "timelinesNote">,
  rows: Pick<ClusterRows, "get">,
): History {
  const row = rowOf(rows);
  const noted = timelinesNote?.history ?? [];
  return startsWith(row, noted) ? row : noted;
}

function rowOf(rows: Pick<ClusterRows, "get">): History {
  return (rows.get(TIMELINES_KEY) as History | undefined) ?? [];
}

export interface TimelinesDependencies {
  readonly environment: Environment;
  readonly file: NodeFile;
  readonly state: ReplicaState;
  readonly rows: ClusterRows;
}

/**
 * Begins and records the timelines of a cluster. A cluster has none until it needs one.
 *
 * A new timeline is recorded in the file `history` before the leader's engine opens, because the engine may write at
 * once, for example to remove expired values. Suppose that a restored store ends at commit 80, the engine writes commit
 * 81, and the node crashes before the timeline is recorded. The next start would put the fork at 81, and so claim that
 * commit 81 belongs to the original's timeline.
 */
export class Timelines {
  readonly #deps: TimelinesDependencies;
  readonly #beginning = new Mutex();

  constructor(deps: TimelinesDependencies) {
    this.#deps = deps;
  }

  get history(): History {
    return timelinesOf(this.#deps.state, this.#deps.rows);
  }

  /**
   * Whether a promotion founded this cluster in the place of the cluster with the timelines `earlier`. That cluster
   * must be the former primary, or one that this site has left. Mere descent is not enough: the standby of a restored
   * copy also descends from the original, but has not replaced it.
   */
  wasPromotedFrom(earlier: History): boolean {
    const { promotion, departures = [] } = this.#deps.file.site ?? {};
    const history = promotion?.history ?? [];
    if (!supersedes(history, earlier)) return false;
    const left = departures.map(({ timeline }) => timeline);
    const replaced = new Set([history.at(-1)!.id, history.at(-2)?.id, ...left]);
    // A cluster begins a timeline with each canceled switch, so `earlier` may name one of its older timelines.
    for (const { id, replaces = [] } of history.toReversed())
      if (replaced.has(id)) for (const each of replaces) replaced.add(each);
    return replaced.has(earlier.at(-1)!.id);
  }

  /** Begins a timeline if the data were restored or recovered. Call it when a new leader has applied its whole log. */
  async recordFork(): Promise<void> {
    const { environment, file, state } = this.#deps;
    const { history } = this;
    const { clusterId } = file.identity!;
    // A snapshot from before the first commit of a promoted cluster lacks its timeline.
    const promoted = file.site?.promotion?.history ?? [];
    if (promoted.length > history.length)
      await state.noteTimelines({ history: promoted, clusterId });
    if (!file.isSeceded || history.length === 0) return;
    const begin = (earlier: History, timestamp: Timestamp): History =>
      beginTimeline({ history: earlier, timestamp }, drawTimelineId(environment.random));
    await takeProgramFork(environment, state.path, async (programTs) => {
      if (state.timelinesNote?.clusterId === clusterId) return;
      // If a program has opened the data directly, its writes get a timeline of their own. They are not in the Raft
      // log, and a commit stream assumes that the log begins at the last fork.
      const earlier = programTs === undefined ? history : begin(history, programTs);
      await state.noteTimelines({ history: begin(earlier, state.store.publishedTs), clusterId });
    });
  }

  /** Raises the document versions if commits may have been lost. Call it after `recordFork`. */
  raiseVersions(log: CommitLog): Promise<void> {
    const { environment, file, state } = this.#deps;
    const { store: rows, path } = state;
    const promotion = file.site?.promotion;
    const forcedForkTs = promotion?.isPlanned === false ? promotion.forkTs : undefined;
    return raiseVersionsAfterRollback(environment, { rows, log, path, forcedForkTs });
  }

  /** Writes the row if the file has timelines that the row lacks. Call it before a new leader takes writes. */
  async commitRecorded(engine: DatabaseEngine): Promise<void> {
    const { history } = this;
    if (startsWith(rowOf(this.#deps.rows), history)) return;
    try {
      await engine.database(CLUSTER_DATABASE).kv.put(TIMELINES_KEY, history);
    } catch (error) {
      throw isKvsError(error) && error.outcome === "unknown" ? notLeader(undefined) : error;
    }
  }

  /**
   * Gives transactions across stores access to the newest timeline.
   *
   * @param leading Returns the engine for writes while this node leads.
   */
  forEngine(
    leading: () => DatabaseEngine | undefined,
  ): NonNullable<EngineDependencies["timeline"]> {
    return {
      isServer: true,
      begin: async () => {
        const engine = leading();
        if (engine === undefined) throw notLeader(undefined);
        if (this.history.length === 0) await this.begin(engine);
        return this.history.at(-1)!.id;
      },
      isOn: async (timeline) => timeline === this.history.at(-1)?.id,
    };
  }

  /** Gives the cluster its first timeline unless it has one. @throws {KvsError} as any write. */
  begin(engine: DatabaseEngine): Promise<void> {
    return this.#beginning.run(async () => {
      if (this.history.length > 0) return;
      const first = { id: drawTimelineId(this.#deps.environment.random), forkTs: 0 };
      await engine.database(CLUSTER_DATABASE).transaction(
        async (tx) => {
          // An earlier attempt whose outcome was unknown may have written one.
          if (!(await tx.getForUpdate(TIMELINES_KEY))) await tx.put(TIMELINES_KEY, [first]);
        },
        { attempts: 1 },
      );
    });
  }
}
