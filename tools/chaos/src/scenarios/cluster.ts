import { isKvsError, shuffle } from "@kvs/env/internal";
import { FAULTS, type Fault } from "../cluster/faults.ts";
import { Fleet } from "../cluster/fleet.ts";
import { HistoryFile } from "../cluster/history-file.ts";
import { KeptData, compareReplicas } from "../cluster/kept-data.ts";
import { Round } from "../cluster/round.ts";
import { type Scenario, type ScenarioContext } from "../scenario.ts";
import { type Tally, emptyTally, note } from "../tally.ts";

/** Three servers in processes of their own, clients, and a network that parts them. */
export const cluster: Scenario = clusterWith(FAULTS);

/** The same with some of the faults. */
export function clusterWith(faults: readonly Fault[]): Scenario {
  return {
    name: "cluster",
    description:
      "three servers, their clients, and faults of processes and network; a round is one",
    rounds: 2 * faults.length,
    run: async (context) => {
      const tally = emptyTally();
      const { sandbox, mutants, random } = context;
      const fleet = await Fleet.found(sandbox, { mutants, hasLeases: random.chance(0.5) });
      try {
        await playRounds(fleet, faults, context, tally);
      } finally {
        fleet.close();
      }
      return tally;
    },
  };
}

/** Makes the faults in a drawn order, and in the end compares what all servers hold. */
export async function playRounds(
  fleet: Fleet,
  faults: readonly Fault[],
  context: ScenarioContext,
  tally: Tally,
): Promise<void> {
  const kept = new KeptData(fleet);
  const file = context.historyFile === undefined ? undefined : new HistoryFile(context.historyFile);
  let due: Fault[] = [];
  while (tally.violations.length === 0 && context.wantsMore(tally.rounds)) {
    if (due.length === 0) due = shuffle(context.random, [...faults]);
    const fault = due.pop()!;
    const database = `round-${tally.rounds + 1}`;
    const round = new Round({
      fleet,
      fault,
      database,
      random: context.random.split(database),
      probe: (state) => note(tally, state),
    });
    const { done, recoveryMs, violations, events } = await round.play();
    file?.append(database, events);
    tally.rounds++;
    tally.acknowledged += done;
    tally.violations.push(
      ...[...violations, ...fleet.violations].map((text) => `${fault.name}: ${text}`),
    );
    note(tally, fault.name);
    context.progress(`${fault.name}: ${done} answers, served again after ${recoveryMs} ms`);
    if (tally.violations.length > 0) return;
    await kept.remember(database).catch((error: unknown) => {
      if (!isKvsError(error) || error.retryable) throw error;
      tally.violations.push(`${fault.name}: ${database} cannot be read: ${error.message}`);
    });
  }
  if (tally.violations.length > 0) return;
  tally.violations.push(...(await kept.findLost()), ...(await fleet.verify()));
  tally.violations.push(...(await compareReplicas(fleet)));
  tally.violations.push(...fleet.violations);
}
