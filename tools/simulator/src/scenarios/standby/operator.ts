import { type ConnectedDatabase, connectWith } from "@kvs/client/internal";
import { type Environment, isKvsError, pick, sleep } from "@kvs/env/internal";
import { type ClusterFleet } from "../cluster/cluster-fleet.ts";
import { DATABASE } from "../cluster/node-process.ts";

/** A command may wait for the standby to catch up, for the fence, and for ballots. */
const COMMAND_MS = 60_000;
const CONNECT_MS = 2000;
const PAUSE_MS_MAX = 1000;
/** A primary is fenced for at least a round trip of the remote link before its standby is promoted. */
const LOOK_MS = 60;
/** What a command may be told beside what clients are told. */
const REFUSALS = ["PROMOTION_REFUSED", "PROMOTION_UNFINISHED"] as const;

type Cluster = ReturnType<ConnectedDatabase["cluster"]>;

/** Gives the commands of `kvsctl standby`, each over a connection of its own. */
export class Operator {
  readonly #fleet: ClusterFleet;
  readonly #environment: Environment;

  constructor(fleet: ClusterFleet, environment: Environment) {
    this.#fleet = fleet;
    this.#environment = environment;
  }

  /**
   * Repeats a promotion until it succeeds.
   *
   * @param primary The hosts of `--primary`, for a standby that follows a backup target.
   */
  async promote(
    standby: readonly string[],
    force: boolean,
    primary: readonly string[] | undefined,
  ): Promise<void> {
    for (;;) {
      const result = await this.#attempt(
        [pick(this.#environment.random, standby)],
        async (cluster) => {
          if (primary !== undefined) await this.#fence(cluster, primary);
          return cluster.promote({ force });
        },
      );
      if (result === undefined) continue;
      if (!result.isPlanned && !force)
        this.#fleet.deps.notes.broke(
          "a promotion without force is planned",
          JSON.stringify(result),
        );
      this.#probe(result.isPlanned ? "promoted-as-planned" : "promoted-by-force");
      return;
    }
  }

  /** Tries to call the switch off for as long as it is not over. */
  async callOff(primary: readonly string[], isOver: () => boolean): Promise<void> {
    const { clock } = this.#environment;
    while (!isOver()) {
      const result = await this.#attempt(primary, async (cluster) => {
        const { role } = await cluster.standbyStatus();
        return role === "fenced" ? cluster.promote() : undefined;
      });
      if (result !== undefined) return this.#probe("called-off");
      await sleep(clock, LOOK_MS);
    }
  }

  async discard(name: string): Promise<void> {
    if (await this.#attempt([name], (cluster) => cluster.discardDiverged()))
      this.#probe("discarded");
  }

  async #fence(standby: Cluster, primary: readonly string[]): Promise<void> {
    const { role, history, disks = [] } = await standby.standbyStatus();
    const timeline = history.at(-1)?.id;
    if (role !== "standby" || timeline === undefined) return;
    await this.#attempt(primary, (cluster) => cluster.fence({ timeline, disks }));
  }

  /** @returns `undefined`, after a pause, if the command has failed. */
  async #attempt<T>(
    hosts: readonly string[],
    command: (cluster: Cluster) => Promise<T>,
  ): Promise<T | undefined> {
    const { clock, random } = this.#environment;
    const url = `kvs://${hosts.map((name) => `${name}:${this.#fleet.portOf(name)}`).join()}/${DATABASE}`;
    try {
      await using database = await connectWith(this.#environment, url, {
        timeoutMs: COMMAND_MS,
        connectTimeoutMs: CONNECT_MS,
      });
      return await command(database.cluster());
    } catch (error) {
      if (isKvsError(error, ...REFUSALS)) this.#probe(`told.${error.code}`);
      else this.#fleet.deps.notes.refused(error);
      await sleep(clock, random.below(PAUSE_MS_MAX));
      return undefined;
    }
  }

  #probe(state: string): void {
    this.#fleet.deps.simulation.hooks.probe(`standby.${state}`);
  }
}
