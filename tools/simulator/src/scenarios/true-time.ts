import { type FaultPlan, SIM_EPOCH_MS, type Simulation } from "@kvs/sim/internal";

/** Clocks that are this close to the true time differ from each other by less than a lead's tolerance. */
const RIGHT_WITHIN_MS = 1400;

/** The true time, and how wrong the databases' wall clocks are at that time. */
export interface TimeReading {
  readonly trueMs: number;
  readonly errorMsMin: number;
  readonly errorMsMax: number;
  /** Grows whenever a wall clock is set. */
  readonly jumps: number;
}

/** Tells the checks what no process of a simulation can know. */
export class TrueTime {
  readonly #simulation: () => Simulation;
  readonly #isDatabase: (host: string) => boolean;
  #mayBeWrong: boolean;

  constructor(
    simulation: () => Simulation,
    plan: FaultPlan,
    isDatabase: (host: string) => boolean,
  ) {
    const jumps = plan.clock.intervals["clock.jump"] ?? plan.process.intervals["process.suspend"];
    this.#mayBeWrong = jumps !== undefined || plan.clock.offsetMaxMs > 0;
    this.#simulation = simulation;
    this.#isDatabase = isDatabase;
  }

  read(): TimeReading {
    const { hosts, nowMicros } = this.#simulation();
    const trueMs = SIM_EPOCH_MS + nowMicros / 1000;
    const clocks = hosts.filter(({ name }) => this.#isDatabase(name)).map(({ clock }) => clock);
    const errors = clocks.map((clock) => clock.wallMs(nowMicros) - trueMs);
    const jumps = clocks.reduce((sum, clock) => sum + clock.jumps, 0);
    return { trueMs, errorMsMin: Math.min(...errors), errorMsMax: Math.max(...errors), jumps };
  }

  /** Whether a version may have another date than the time in it, now or during a read that begins now. */
  readonly mayHaveLead = (): boolean => {
    const { errorMsMin, errorMsMax, jumps } = this.read();
    return (this.#mayBeWrong ||= jumps > 0 || Math.max(-errorMsMin, errorMsMax) > RIGHT_WITHIN_MS);
  };
}
