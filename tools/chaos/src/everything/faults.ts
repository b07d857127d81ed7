import { randomBytes } from "node:crypto";
import { setTimeout as wait } from "node:timers/promises";
import { type Random, pick } from "@kvs/env/internal";
import { versionOfMoment } from "@kvs/protocol/internal";
import { type Tally, note } from "../tally.ts";
import { type Load } from "./load.ts";
import { type Machine, type Program } from "./machine.ts";
import { type Sites } from "./sites.ts";
import { until } from "./until.ts";

/** A clock jumps by so many times the length of the fault. Versions never go back, so they stay ahead for that long. */
const JUMP_FACTOR = 5;
const FILLER_BYTES: number = 512 << 10;
const FULL = /DISK_FULL|disk is full/;
const SLOW_SYNCS_MS = [150, 600];
/** A leader whose syncs take this long hands over to another voter. */
const HUNG_SYNC_MS = 3000;
const SLOW_READS_MS = [2, 20];

/** Something that happens while clients work. It also mends what it has broken. */
export interface Fault {
  readonly name: string;
  /** @returns A few words on what it did. */
  play(stage: Stage): Promise<string>;
}

export interface Stage {
  readonly sites: Sites;
  readonly load: Load;
  readonly random: Random;
  readonly tally: Tally;
  /** How long the fault lasts. */
  readonly holdMs: number;
}

/** The faults after which each site has the role that it had. */
export const FAULTS: readonly Fault[] = [
  { name: "kill", play: kill },
  { name: "pause", play: pause },
  { name: "cut link", play: cutLinks },
  { name: "clock jump", play: jumpClock },
  { name: "full disk", play: fillDisk },
  { name: "slow disk", play: slowDisks },
  { name: "slow reads", play: slowReads },
];

/** Follows docs/operating/upgrade.md: one node at a time, followers first and the leader last. */
export function rollingUpgrade(program: Program): Fault {
  return {
    name: "rolling upgrade",
    async play({ sites, holdMs }) {
      const leader = await sites.findLeader();
      const order = [...sites.machines.filter((each) => each !== leader).toReversed(), leader];
      for (const machine of order) {
        await machine.stop("SIGTERM");
        machine.program = program;
        await sites.start(machine);
        await sites.untilWhole();
        await wait(holdMs / 2);
      }
      return namesOf(order);
    },
  };
}

async function kill(stage: Stage): Promise<string> {
  const { sites, random, holdMs } = stage;
  const victims = random.chance(0.25)
    ? pick(random, [sites.primary, sites.machines])
    : [await drawVictim(stage)];
  await Promise.all(victims.map((victim) => victim.stop("SIGKILL")));
  await wait(holdMs);
  await sites.start(...victims);
  return namesOf(victims);
}

async function pause(stage: Stage): Promise<string> {
  const victim = await drawVictim(stage);
  victim.signal("SIGSTOP");
  await wait(stage.holdMs);
  victim.signal("SIGCONT");
  return victim.name;
}

async function cutLinks(stage: Stage): Promise<string> {
  const {
    sites: { wires, machines },
    random,
    holdMs,
  } = stage;
  const { name } = await drawVictim(stage);
  const direction = pick(random, ["from", "to", "from and to"]);
  for (const other of machines) {
    if (direction !== "to") wires.silence(name, other.name);
    if (direction !== "from") wires.silence(other.name, name);
  }
  await wait(holdMs);
  if (random.chance(0.5)) wires.reset();
  wires.mend();
  return `${direction} ${name}`;
}

/** A clock jumps ahead, then behind the true time, and then to the true time. */
async function jumpClock(stage: Stage): Promise<string> {
  const { sites, holdMs } = stage;
  const victim = await drawVictim(stage);
  const jumpMs = JUMP_FACTOR * holdMs;
  await victim.distort({ clockOffsetMs: jumpMs });
  await using operator = await sites.connect();
  await until("a leader's versions follow its wrong clock", async () => {
    const wanted = versionOfMoment(new Date(Date.now() + jumpMs / 2));
    const { version } = await operator.kv.put("mark", true);
    return version > wanted || (await sites.findLeader()) !== victim;
  });
  for (const clockOffsetMs of [-jumpMs, 0]) {
    await wait(holdMs / 2);
    await victim.distort({ clockOffsetMs });
  }
  return `${victim.name} by ±${jumpMs} ms`;
}

/** A server has reserved space, and frees more. So long values are written, and all space is taken, until it has noticed. */
async function fillDisk(stage: Stage): Promise<string> {
  const { sites, load, holdMs } = stage;
  const victim = await drawVictim(stage);
  const complaints = victim.countLogged(FULL);
  load.hasBeenFull = true;
  await using filler = await sites.connect("filler", { timeoutMs: 2000 });
  let key = 0;
  await until(`${victim.name} logs that its disk is full`, async () => {
    victim.disk.takeAllSpace();
    if (victim.countLogged(FULL) > complaints) return true;
    await filler.kv.put(key++, randomBytes(FILLER_BYTES));
    return false;
  });
  await wait(holdMs);
  victim.disk.giveAllSpaceBack();
  await until("the filler is dropped", async () => (await filler.dropDatabase(), true));
  return victim.name;
}

/** One disk is slow or hangs, or all disks are slow. The fault's time starts when the voters among them have noticed. */
async function slowDisks(stage: Stage): Promise<string> {
  const { sites, random, holdMs } = stage;
  const isEverywhere = random.chance(0.3);
  const victims = isEverywhere ? sites.machines : [await drawVictim(stage)];
  const delayMs = pick(random, isEverywhere ? SLOW_SYNCS_MS : [...SLOW_SYNCS_MS, HUNG_SYNC_MS]);
  await Promise.all(victims.map((victim) => victim.delaySyncs(delayMs)));
  for (const voter of victims.filter((victim) => sites.primary.includes(victim)))
    await sites.untilHealth(voter, "has a slow disk", ({ checks }) => checks.disk_speed === "warn");
  await wait(holdMs);
  await Promise.all(victims.map((victim) => victim.delaySyncs(0)));
  return `${namesOf(victims)} by ${delayMs} ms`;
}

/** One node or all read slowly, as from a network volume. The fault lasts until each of them has had to read. */
async function slowReads(stage: Stage): Promise<string> {
  const { sites, random, tally, holdMs } = stage;
  const victims = random.chance(0.5) ? sites.machines : [await drawVictim(stage)];
  const readDelayMs = pick(random, SLOW_READS_MS);
  await Promise.all(
    victims.map(async (victim) => {
      const before = await victim.distort({ readDelayMs });
      const count = await until(`${victim.name} reads from its disk`, async () => {
        await wait(holdMs);
        const { delayedReads } = await victim.distort({ readDelayMs });
        return delayedReads > before.delayedReads && delayedReads - before.delayedReads;
      });
      await victim.distort({});
      note(tally, "delayed reads", count);
    }),
  );
  return `${namesOf(victims)} by ${readDelayMs} ms`;
}

/** The leader in half of the cases, and else any other node. */
async function drawVictim({ sites, random }: Stage): Promise<Machine> {
  const leader = await sites.findLeader();
  const others = sites.machines.filter((machine) => machine !== leader);
  return random.chance(0.5) ? leader : pick(random, others);
}

export function namesOf(machines: readonly Machine[]): string {
  return machines.map(({ name }) => name).join(", ");
}
