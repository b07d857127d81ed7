import { type Environment, Mutex, isKvsError } from "@kvs/env";
import { notLeader } from "@kvs/protocol";
import { type DatabaseEngine, type EngineDependencies, takeProgramFork } from "@kvs/query/engine";
import { type Timestamp } from "@kvs/txn";
import {
  type History,
  beginTimeline,
  drawTimelineId,
  startsWith,
  supersedes,
} from "../timelines/history.ts";
import { type ClusterRows } from "./cluster-rows.ts";
import { CLUSTER_DATABASE } from "./membership-store.ts";
import { type NodeFile } from "./node-file.ts";
import { type ReplicaState } from "./replica-state.ts";

/** The history's row in the cluster's database. */
export const HISTORY_KEY = "history";

/** The history of a node's data: that of the file, until the row has all of it. */
export function historyOf(
  { historyNote }: Pick<ReplicaState, "historyNote">,
  rows: Pick<ClusterRows, "get">,
): History {
  const row = rowOf(rows);
  const noted = historyNote?.history ?? [];
  return startsWith(row, noted) ? row : noted;
}

function rowOf(rows: Pick<ClusterRows, "get">): History {
  return (rows.get(HISTORY_KEY) as History | undefined) ?? [];
}

export interface TimelinesDependencies {
  readonly environment: Environment;
  readonly file: NodeFile;
  readonly state: ReplicaState;
  readonly rows: ClusterRows;
}

/**
 * Writes the history of a cluster. A cluster that is never followed or backed up has none.
 *
 * A new timeline is noted in the history file before the leader's engine opens, because the engine may write at once, for
 * example to remove expired values. After a crash the fork would then be taken for later than it is.
 */
export class Timelines {
  readonly #deps: TimelinesDependencies;
  readonly #beginning = new Mutex();

  constructor(deps: TimelinesDependencies) {
    this.#deps = deps;
  }

  get history(): History {
    return historyOf(this.#deps.state, this.#deps.rows);
  }

  /**
   * Whether a promotion has founded this cluster in the place of the one with that history: its primary, or a cluster that
   * this site has left. Descent is not enough, for the standby of a restored copy descends from the original, too.
   */
  wasPromotedFrom(earlier: History): boolean {
    const { promotion, departures = [] } = this.#deps.file.site ?? {};
    const history = promotion?.history ?? [];
    if (!supersedes(history, earlier)) return false;
    const left = departures.map(({ timeline }) => timeline);
    const replaced = [history.at(-2)?.id, ...(history.at(-1)!.replaces ?? []), ...left];
    return replaced.includes(earlier.at(-1)!.id);
  }

  /** Begins a timeline if the data were restored or recovered. Call it when a new leader has applied its whole log. */
  async noteFork(): Promise<void> {
    const { environment, file, state } = this.#deps;
    const { history } = this;
    const { clusterId } = file.identity!;
    // A snapshot from before the first commit of a promoted cluster lacks its timeline.
    const promoted = file.site?.promotion?.history ?? [];
    if (promoted.length > history.length) await state.noteHistory({ history: promoted, clusterId });
    if (!file.isSeceded || history.length === 0) return;
    const begin = (earlier: History, timestamp: Timestamp): History =>
      beginTimeline({ history: earlier, timestamp }, drawTimelineId(environment.random));
    await takeProgramFork(environment, state.path, async (programTs) => {
      if (state.historyNote?.clusterId === clusterId) return;
      // A program's writes get a timeline of their own, because the feed takes the last fork for the beginning of the log.
      const earlier = programTs === undefined ? history : begin(history, programTs);
      await state.noteHistory({ history: begin(earlier, state.store.publishedTs), clusterId });
    });
  }

  /** Commits the row if the file is ahead of it. Call it before a new leader takes writes. */
  async commitNoted(engine: DatabaseEngine): Promise<void> {
    const { history } = this;
    if (startsWith(rowOf(this.#deps.rows), history)) return;
    try {
      await engine.database(CLUSTER_DATABASE).kv.put(HISTORY_KEY, history);
    } catch (error) {
      throw isKvsError(error) && error.outcome === "unknown" ? notLeader(undefined) : error;
    }
  }

  /** The newest timeline, for transactions across stores. @param leading The engine for writes, while this node has one. */
  ofStore(leading: () => DatabaseEngine | undefined): NonNullable<EngineDependencies["timeline"]> {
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
          if (!(await tx.getForUpdate(HISTORY_KEY))) await tx.put(HISTORY_KEY, [first]);
        },
        { attempts: 1 },
      );
    });
  }
}
