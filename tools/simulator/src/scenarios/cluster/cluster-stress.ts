import { type Environment, type Random, sleep } from "@kvs/env";
import { type SimHost } from "@kvs/sim";
import { Stress } from "../stress.ts";
import { connect } from "./client-host.ts";
import { type ClusterFleet } from "./cluster-fleet.ts";
import { type RunDriver } from "./run-driver.ts";

/** The defaults of servers and clients. */
const ELECTION_TIMEOUT_MS = 150;
const CLIENT_OPTIONS = { timeoutMs: 10_000, connectTimeoutMs: 5000 };
const STEP_MS = 100;
/** The other clients work only for this long after each change. Minutes of their requests would cost more than all other phases. */
const BUSY_MS = 1500;

/** Under stress, a transaction that outlasts several pauses commits. So does another one after the leader has crashed. */
export async function runStress(
  fleet: ClusterFleet,
  driver: RunDriver,
  random: Random,
): Promise<void> {
  const { knobs, simulation, notes } = fleet.deps;
  // A small disk would be full before its own faults begin.
  if (knobs.hasStress !== true || knobs.diskBytes !== undefined) return;
  const leader = (): SimHost | undefined => {
    const newest = [...fleet.nodes]
      .filter(([, { raft }]) => raft.role === "leader")
      .toSorted(([, one], [, other]) => other.raft.core.term - one.raft.core.term)[0];
    return newest && fleet.host(newest[0]);
  };
  const hosts = knobs.nodes.map((name) => fleet.host(name));
  const stress = new Stress({
    simulation,
    random,
    hosts,
    leader,
    electionTimeoutMs: ELECTION_TIMEOUT_MS,
  });
  const requireCommit = async (): Promise<void> => {
    const { steadyMs, progressMs } = stress;
    await driver.forMs(BUSY_MS);
    fleet.isBusy = false;
    const commit = (environment: Environment): Promise<void> =>
      commitLongTransaction(fleet, environment, steadyMs);
    const isDone = await driver.perform(commit, progressMs);
    fleet.isBusy = true;
    if (isDone) return;
    notes.broke(
      "a cluster under stress makes progress",
      `no commit within ${Math.round(progressMs)} ms`,
    );
  };
  await requireCommit();
  const crashed = leader();
  if (crashed !== undefined) {
    crashed.crash();
    fleet.forget(crashed.name);
    crashed.restart();
  }
  await requireCommit();
  stress.stop();
}

async function commitLongTransaction(
  fleet: ClusterFleet,
  environment: Environment,
  forMs: number,
): Promise<void> {
  const { clock } = environment;
  await using database = await connect(fleet, environment, CLIENT_OPTIONS);
  for (;;) {
    try {
      return await database.transaction(async (transaction) => {
        // It keeps working, because the servers end idle transactions.
        for (const endMs = clock.monotonicMs() + forMs; clock.monotonicMs() < endMs;) {
          await transaction.put("stressed", (await transaction.get("stressed")) !== true);
          await sleep(clock, STEP_MS);
        }
      });
    } catch (error) {
      fleet.deps.notes.refused(error);
      await sleep(clock, STEP_MS);
    }
  }
}
