import { pick, type Random, shuffle } from "@kvs/env/internal";
import { type NetworkFault } from "@kvs/sim";
import { type RaftFleet } from "./raft-fleet.ts";

/** Mean time between two troubles of a kind, in ticks. */
const INTERVAL_TICKS = 80;
/** A driver makes up for so many ticks that it missed; after more it knows that it stood still. */
const MISSED_TICKS_MAX = 8;
const HOUR_MS = 3_600_000;

/**
 * What leaders meet in use, aimed at whoever leads: chance alone finds these seldom.
 *
 * - `stutter`: event loops stand still for some ticks, and make up for them afterwards
 * - `desert`: the leader loses its followers one after the other, each just after its event loop stood still
 * - `one-way`: the leader goes on sending and hears nobody, or the other way round, while clients write
 * - `sleep`: the leader's machine sleeps: its monotonic clock stands, and others go on without it
 * - `hour`: a wall clock is set an hour forward or back
 */
export const LEADER_TROUBLES = ["stutter", "desert", "one-way", "sleep", "hour"] as const;

export type LeaderTroubleKind = (typeof LEADER_TROUBLES)[number];

export class LeaderTrouble {
  readonly #fleet: RaftFleet;
  readonly #random: Random;
  readonly #faults: NetworkFault[] = [];
  #isOver = false;

  constructor(fleet: RaftFleet, random: Random) {
    this.#fleet = fleet;
    this.#random = random;
  }

  start(): void {
    for (const kind of this.#fleet.knobs.leaderTroubles) this.#next(kind);
  }

  /** Ends what is under way, too. */
  stop(): void {
    this.#isOver = true;
    for (const fault of this.#faults.splice(0)) fault.heal();
  }

  #next(kind: LeaderTroubleKind): void {
    const interval = kind === "stutter" ? INTERVAL_TICKS / 8 : INTERVAL_TICKS;
    this.#after(interval * (0.3 + 1.4 * this.#random.nextFloat()), () => {
      const leader = this.#leader();
      if (leader !== undefined) {
        this.#fleet.judge.probe(`trouble-${kind}`);
        this.#begin(kind, leader);
      }
      this.#next(kind);
    });
  }

  #begin(kind: LeaderTroubleKind, leader: number): void {
    const fleet = this.#fleet;
    const { tickMs } = fleet.knobs;
    const random = this.#random;
    if (kind === "stutter") {
      const forTicks = 1.5 * MISSED_TICKS_MAX * random.nextFloat();
      fleet.host(pick(random, fleet.numbers)).pause(forTicks * tickMs);
    } else if (kind === "desert") this.#desert(leader);
    else if (kind === "one-way") this.#cutOneWay(leader);
    else if (kind === "sleep") {
      fleet.host(leader).pause(tickMs * (10 + random.below(150)), { clock: "stops" });
    } else fleet.host(pick(random, fleet.numbers)).clock.jump(pick(random, [-HOUR_MS, HOUR_MS]));
  }

  #desert(leader: number): void {
    const fleet = this.#fleet;
    const { tickMs } = fleet.knobs;
    const followers = shuffle(
      this.#random,
      fleet.numbers.filter((number) => number !== leader),
    );
    let atTicks = 0;
    for (const follower of followers) {
      const standsTicks = MISSED_TICKS_MAX - this.#random.nextFloat();
      this.#after(atTicks, () => fleet.host(follower).pause(standsTicks * tickMs));
      // It answers what came meanwhile, and is heard no more.
      this.#after(atTicks + standsTicks + 0.3, () => {
        this.#cut([
          [leader, follower],
          [follower, leader],
        ]);
      });
      atTicks += this.#random.below(40);
    }
  }

  #cutOneWay(leader: number): void {
    const isDeaf = this.#random.chance(0.5);
    const others = this.#fleet.numbers.filter((number) => number !== leader);
    this.#cut(others.map((other) => (isDeaf ? [other, leader] : [leader, other])));
  }

  #cut(cuts: readonly (readonly [number, number])[]): void {
    const { simulation } = this.#fleet;
    const fault = simulation.network.cutAll(cuts.map(([from, to]) => [`n${from}`, `n${to}`]));
    this.#faults.push(fault);
    this.#after(60 + this.#random.below(200), () => fault.heal());
  }

  #after(ticks: number, action: () => void): void {
    const { simulation, knobs } = this.#fleet;
    simulation.after(ticks * knobs.tickMs, () => {
      if (!this.#isOver) action();
    });
  }

  /** The host of whoever leads the latest term. */
  #leader(): number | undefined {
    const members = [...this.#fleet.judge.members.values()];
    const leaders = members.filter(({ node }) => node.role === "leader");
    return leaders.toSorted((left, right) => right.node.core.term - left.node.core.term)[0]?.host;
  }
}
