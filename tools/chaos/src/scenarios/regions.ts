/**
 * Three regions that are 80 ms apart each way, with a machine of clients in each:
 *
 *   eu, preferred   n1          ap   a relay ──▶ a replica
 *   us              n2, n3
 *
 * A round cuts one region off under the checked workload of the scenario `cluster`, and mends the links again.
 */
import { randomBytes } from "node:crypto";
import { setTimeout as wait } from "node:timers/promises";
import { type Fault } from "../cluster/faults.ts";
import {
  Fleet,
  NODES,
  PATIENCE_MS,
  PREFERRED_REGION,
  type Region,
  WITNESS,
  regionOf,
} from "../cluster/fleet.ts";
import { type Scenario } from "../scenario.ts";
import { emptyTally } from "../tally.ts";
import { playRounds } from "./cluster.ts";

const POLL_MS = 100;
/** Far more than the heartbeats and reports of the time that it takes. Random bytes cannot be compressed. */
const MARKED_BYTES = 500_000;

/** What must hold while a region is cut off. Without `us` there is no majority, so nothing need happen. */
const WHILE_CUT: Readonly<Record<Region, (fleet: Fleet) => Promise<void>>> = {
  async eu(fleet) {
    await untilLedFrom(fleet, "us");
    await untilReplicated(fleet, "while eu is cut off");
  },
  us: () => Promise.resolve(),
  async ap(fleet) {
    await until("the replicas know that they lag", async () => !(await fleet.areReplicasCurrent()));
  },
};

export const regions: Scenario = regionsWith(["eu", "us", "ap"]);

/** The same with some of the regions being cut off. */
export function regionsWith(cut: readonly Region[]): Scenario {
  return {
    name: "regions",
    description: "voters, a relay and a replica in three distant regions; a round cuts one off",
    rounds: cut.length,
    run: async (context) => {
      const tally = emptyTally();
      const { sandbox, mutants } = context;
      const fleet = await Fleet.found(sandbox, { mutants, hasLeases: false, hasRegions: true });
      try {
        await untilLedFrom(fleet, PREFERRED_REGION);
        await playRounds(fleet, cut.map(cutOff), context, tally);
      } finally {
        fleet.close();
      }
      return tally;
    },
  };
}

function cutOff(region: Region): Fault {
  return {
    name: `${region} cut off`,
    isEndured: region !== "us",
    async strike({ fleet }) {
      fleet.cut(region);
      await WHILE_CUT[region](fleet);
    },
    async recover(fleet) {
      await untilLedFrom(fleet, PREFERRED_REGION);
      await untilOneCrossing(fleet);
    },
  };
}

function untilLedFrom(fleet: Fleet, region: Region): Promise<void> {
  return until(
    `the leader is in ${region}`,
    async () => regionOf(await fleet.findLeader()) === region,
  );
}

/** Writes a value, and waits until both replicas have applied it. */
async function untilReplicated(fleet: Fleet, value: string | Uint8Array): Promise<void> {
  await using database = await fleet.connect(fleet.worldOf(WITNESS), "witness", PATIENCE_MS);
  const { version } = await database.kv.put("replicated", value);
  await until("both replicas have a new write", async () => {
    const versions = await Promise.all(fleet.replicas.map((name) => fleet.versionOf(name)));
    return versions.every((each) => each >= version);
  });
}

/** The links into the replicas' region carry a write once. While the replicas change their sources, it may cross twice. */
async function untilOneCrossing(fleet: Fleet): Promise<void> {
  const ways = NODES.flatMap((from) => fleet.replicas.map((to) => [from, to] as const));
  const crossed = (): number => ways.reduce((sum, way) => sum + fleet.wires.sentBytes(...way), 0);
  await until("a write crosses to the replicas' region once", async () => {
    const before = crossed();
    await untilReplicated(fleet, randomBytes(MARKED_BYTES));
    return Math.floor((crossed() - before) / MARKED_BYTES) === 1;
  });
}

async function until(what: string, isReached: () => Promise<boolean>): Promise<void> {
  const endMs = performance.now() + PATIENCE_MS;
  while (!(await isReached())) {
    if (performance.now() > endMs) throw new Error(`not true after ${PATIENCE_MS} ms: ${what}`);
    await wait(POLL_MS);
  }
}
