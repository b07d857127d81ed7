import { type LoadSize } from "../confined-server.ts";
import { type Scenario } from "../scenario.ts";
import { emptyTally, note } from "../tally.ts";
import { runTenantLoads } from "../tenants/run-loads.ts";

const PEAK = "peak of the process in MB";
const LONGEST = "longest call of the quiet tenant in ms";

/** The server has to stay within its memory, and each call of the quiet tenant has to succeed. `pnpm bench` judges its waits. */
export function tenantsScenario(size: LoadSize): Scenario {
  return {
    name: "tenants",
    description:
      "one tenant does each heavy thing through every protocol, beside a quiet one; a round is one server with 512 MB",
    rounds: 1,
    async run(context) {
      const tally = emptyTally();
      const { counts, violations } = tally;
      for (; context.wantsMore(tally.rounds); tally.rounds++) {
        const run = await runTenantLoads({ ...context, size, folder: `data-${tally.rounds}` });
        const longestMs = Math.round(run.longestMs);
        tally.acknowledged += run.acknowledged;
        violations.push(...run.violations);
        for (const [name, count] of Object.entries(run.counts)) note(tally, name, count);
        counts[PEAK] = Math.max(counts[PEAK] ?? 0, run.peakMb);
        counts[LONGEST] = Math.max(counts[LONGEST] ?? 0, longestMs);
      }
      return tally;
    },
  };
}
