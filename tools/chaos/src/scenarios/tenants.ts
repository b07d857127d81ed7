import { type LoadSize, ROUND_TEXT, hasNetworkThreadIn } from "../confined-server.ts";
import { type Scenario } from "../scenario.ts";
import { emptyTally, note, noteHighest } from "../tally.ts";
import { runTenantLoads } from "../tenants/run-loads.ts";

const PEAK = "peak of the process in MB";
const LONGEST = "longest call of the quiet tenant in ms";

/** The server has to stay within its memory, and each call of the quiet tenant has to succeed. `pnpm bench` judges its waits. */
export function tenantsScenario(size: LoadSize): Scenario {
  return {
    name: "tenants",
    description: `one tenant does each heavy thing through every protocol, beside a quiet one; ${ROUND_TEXT}`,
    rounds: 2,
    async run(context) {
      const tally = emptyTally();
      for (; context.wantsMore(tally.rounds); tally.rounds++) {
        const run = await runTenantLoads({
          ...context,
          size,
          folder: `data-${tally.rounds}`,
          hasNetworkThread: hasNetworkThreadIn(tally.rounds),
        });
        tally.acknowledged += run.acknowledged;
        tally.violations.push(...run.violations);
        for (const [name, count] of Object.entries(run.counts)) note(tally, name, count);
        noteHighest(tally, PEAK, run.peakMb);
        noteHighest(tally, LONGEST, Math.round(run.longestMs));
      }
      return tally;
    },
  };
}
