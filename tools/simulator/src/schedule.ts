import { type Scenario } from "./scenario.ts";

/** One seed of one scenario, from the moment when it was handed out. */
export interface Turn {
  readonly scenario: Scenario;
  readonly seed: number;
  readonly startMs: number;
}

interface Share {
  started: number;
  /** The time that its finished seeds took. */
  spentMs: number;
}

/**
 * Hands out seeds so that all scenarios get about the same time: the next seed belongs to the
 * scenario that has had the least. Each scenario counts up from the same first seed.
 */
export class Schedule {
  readonly #firstSeed: number;
  readonly #seedsMax: number;
  readonly #shares: ReadonlyMap<Scenario, Share>;
  readonly #running = new Set<Turn>();

  /** @param seedsMax How many seeds each scenario gets at most. */
  constructor(scenarios: readonly Scenario[], firstSeed: number, seedsMax: number) {
    this.#firstSeed = firstSeed;
    this.#seedsMax = seedsMax;
    // The seed decides which scenario begins, so that short searches do not all omit the same ones.
    const first = firstSeed % scenarios.length;
    const inTurn = [...scenarios.slice(first), ...scenarios.slice(0, first)];
    this.#shares = new Map(inTurn.map((scenario) => [scenario, { started: 0, spentMs: 0 }]));
  }

  /** The seeds that have been started and not finished. */
  get running(): readonly Turn[] {
    return [...this.#running];
  }

  /** Starts the next seed. Returns `undefined` once every scenario has had all its seeds. */
  start(nowMs: number): Turn | undefined {
    const [next] = [...this.#shares]
      .filter(([, { started }]) => started < this.#seedsMax)
      .map(([scenario, share]) => ({ scenario, share, usedMs: this.usedMs(scenario, nowMs) }))
      .toSorted(
        (one, other) => one.usedMs - other.usedMs || one.share.started - other.share.started,
      );
    if (next === undefined) return undefined;
    const { scenario, share } = next;
    const turn = { scenario, seed: this.#firstSeed + share.started++, startMs: nowMs };
    this.#running.add(turn);
    return turn;
  }

  finish(turn: Turn, nowMs: number): void {
    this.#running.delete(turn);
    this.#shares.get(turn.scenario)!.spentMs += nowMs - turn.startMs;
  }

  /** The time that a scenario has had, including its running seeds. */
  usedMs(scenario: Scenario, nowMs: number): number {
    return this.running
      .filter((turn) => turn.scenario === scenario)
      .reduce((sum, { startMs }) => sum + nowMs - startMs, this.#shares.get(scenario)!.spentMs);
  }

  /** Whether every scenario has had all its seeds. */
  get isExhausted(): boolean {
    return [...this.#shares.values()].every(({ started }) => started >= this.#seedsMax);
  }
}
