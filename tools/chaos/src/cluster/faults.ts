import { setTimeout as wait } from "node:timers/promises";
import { type Random, pick } from "@kvs/env/internal";
import { CLIENTS, type Fleet, NODES, type NodeName } from "./fleet.ts";

/** How often in a row all connections break, and the longest pause between. */
const RESETS = 5;
const RESET_PAUSE_MS = 400;

/** Something that happens to a cluster. Whatever it leaves broken is mended by others. */
export interface Fault {
  readonly name: string;
  /** Whether a cluster that keeps its promises serves clients before it is mended. */
  readonly isEndured: boolean;
  strike(target: Target): Promise<void> | void;
  /** Waits, while the clients go on, for what must follow the mending. @throws {Error} if it does not come. */
  recover?(fleet: Fleet): Promise<void>;
}

export interface Target {
  readonly fleet: Fleet;
  /** Who led a moment ago. */
  readonly leader: NodeName;
  readonly followers: readonly NodeName[];
  readonly random: Random;
}

/** Every fault, each of which a run makes in turn. */
export const FAULTS: readonly Fault[] = [
  fault("leader killed", ({ fleet, leader }) => fleet.kill(leader)),
  fault("follower killed", ({ fleet, followers, random }) => fleet.kill(pick(random, followers))),
  fault("leader stands still", ({ fleet, leader }) => fleet.pause(leader)),
  fault("follower stands still", ({ fleet, followers, random }) =>
    fleet.pause(pick(random, followers)),
  ),
  fault("leader alone", ({ fleet, leader, followers }) => {
    silence(fleet, [leader], followers);
    silence(fleet, followers, [leader]);
  }),
  fault("leader not heard", ({ fleet, leader, followers }) => {
    silence(fleet, [leader], followers);
  }),
  fault("leader hears nobody", ({ fleet, leader, followers }) => {
    silence(fleet, followers, [leader]);
  }),
  fault("clients cut off from the leader", ({ fleet, leader }) => {
    silence(fleet, CLIENTS, [leader]);
    silence(fleet, [leader], CLIENTS);
  }),
  fault("leader's answers lost", ({ fleet, leader }) => silence(fleet, [leader], CLIENTS)),
  fault("connections reset", async ({ fleet, random }) => {
    for (let times = 0; times < RESETS; times++) {
      fleet.wires.reset();
      await wait(random.below(RESET_PAUSE_MS));
    }
  }),
  fault("slow network", ({ fleet, random }) => fleet.wires.delay(5 + random.below(40))),
  fault("rolling restart", async ({ fleet, leader, followers }) => {
    for (const name of [...followers, leader]) {
      await fleet.stop(name);
      await fleet.start(name);
    }
  }),
  {
    name: "all killed",
    isEndured: false,
    strike: async ({ fleet }) => void (await Promise.all(NODES.map((name) => fleet.kill(name)))),
  },
];

function fault(name: string, strike: Fault["strike"]): Fault {
  return { name, isEndured: true, strike };
}

/** Nothing that some send reaches the others. */
function silence(fleet: Fleet, from: readonly string[], to: readonly string[]): void {
  for (const one of from) for (const other of to) fleet.wires.silence(one, other);
}
