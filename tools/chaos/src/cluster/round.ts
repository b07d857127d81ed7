/**
 * One fault, in a database of its own:
 *
 *   peace     clients begin, and find nothing
 *   fault     somebody is served in spite of it, if a majority is left
 *   mended    somebody is served again, and clients go on for a while
 *   audit     clients rest; all is read, and everything they were ever told is judged
 */
import { setTimeout as wait } from "node:timers/promises";
import { type Environment, type Random, sleep } from "@kvs/env";
import { type HistoryEvent } from "@kvs/sim";
import {
  type ClientKnobs,
  ClusterClient,
  ClusterHistory,
  ClusterNotes,
  type Workload,
  createWorkloads,
  takeStep,
} from "@kvs/simulator-tool";
import { type Fault } from "./faults.ts";
import { CLIENTS, type Fleet, NODES, PATIENCE_MS, WITNESS } from "./fleet.ts";

const PEACE_MS = 700;
/** How long a fault lasts, and then until somebody is served: some leaders are missed, some come back at once. */
const FAULT_MS_MIN = 200;
const FAULT_MS_MAX = 2000;
const CLIENTS_PER_HOST = 4;
/** Mean pause of a client between two things it does. */
const THINK_MS = 40;
export const KNOBS: ClientKnobs = {
  registers: ["a", "b", "c", "d", "e", "f"].map((name) => `register-${name}`),
  readShare: 0.5,
  pauseMs: 5,
  timeoutMs: 3000,
};

export interface RoundOptions {
  readonly fleet: Fleet;
  readonly fault: Fault;
  /** The name of its database, which nobody used before. */
  readonly database: string;
  readonly random: Random;
  /** Told of each rare state, by name. */
  readonly probe: (state: string) => void;
}

export interface RoundResult {
  /** Things that clients did, and were told that they are done. */
  readonly done: number;
  /** From the moment when all was mended until a new client was served. */
  readonly recoveryMs: number;
  readonly violations: readonly string[];
  readonly events: readonly HistoryEvent[];
}

export class Round {
  readonly #options: RoundOptions;
  readonly #notes: ClusterNotes;
  readonly #history: ClusterHistory;
  readonly #workloads: readonly Workload[];
  #work: Promise<unknown> = Promise.resolve();
  #isBusy = true;
  #recoveryMs = 0;
  #done = 0;

  constructor(options: RoundOptions) {
    this.#options = options;
    this.#notes = new ClusterNotes({
      get nowMicros(): number {
        return nowMicros();
      },
      hooks: { probe: options.probe },
    });
    this.#workloads = createWorkloads(options.database);
    this.#history = new ClusterHistory(nowMicros);
  }

  async play(): Promise<RoundResult> {
    const { fault } = this.#options;
    try {
      await this.#begin();
      await this.#strike();
      await this.#end();
    } catch (error) {
      const facts = error instanceof Error ? error.stack! : String(error);
      this.#notes.broke(`a cluster endures: ${fault.name}`, facts);
    }
    this.#isBusy = false;
    const { events } = this.#history;
    return { done: this.#done, recoveryMs: this.#recoveryMs, violations: this.#judge(), events };
  }

  async #begin(): Promise<void> {
    this.#work = Promise.all(CLIENTS.map((host) => this.#runHost(host)));
    this.#work.catch(() => undefined); // thrown where it is awaited
    await wait(PEACE_MS);
  }

  async #strike(): Promise<void> {
    const { fleet, fault, random } = this.#options;
    const leader = await fleet.findLeader();
    const followers = NODES.filter((name) => name !== leader);
    await fault.strike({ fleet, leader, followers, random });
    await wait(FAULT_MS_MIN + random.below(FAULT_MS_MAX - FAULT_MS_MIN));
    if (fault.isEndured) await this.#serve();
    await fleet.mend();
    const mendedMs = performance.now();
    await this.#serve();
    this.#recoveryMs = Math.round(performance.now() - mendedMs);
    await fault.recover?.(fleet);
  }

  async #end(): Promise<void> {
    await wait(PEACE_MS);
    this.#isBusy = false;
    await this.#work;
    await this.#audit();
  }

  /** One machine: clients that share a connection, until they are to rest. */
  async #runHost(host: string): Promise<void> {
    const { fleet, database, random } = this.#options;
    const environment = fleet.worldOf(host);
    await using connected = await fleet.connect(environment, database, KNOBS.timeoutMs);
    const clients = Array.from({ length: CLIENTS_PER_HOST }, (_, at) =>
      this.#createClient(environment, connected, random.split(`${host}:${at}`)),
    );
    await Promise.all(clients.map((client) => this.#keepBusy(client)));
  }

  async #keepBusy(client: ClusterClient): Promise<void> {
    const { clock } = client.environment;
    while (this.#isBusy) {
      await sleep(clock, THINK_MS * 2 * client.random.nextFloat());
      if (await takeStep(client, this.#workloads)) this.#done++;
    }
  }

  /** Waits until somebody new is served. @throws {KvsError} if nobody is, for very long. */
  async #serve(): Promise<void> {
    const { fleet } = this.#options;
    await using database = await fleet.connect(fleet.worldOf(WITNESS), "witness", PATIENCE_MS);
    await database.kv.put("alive", true);
  }

  async #audit(): Promise<void> {
    const { fleet, database, random } = this.#options;
    const environment = fleet.worldOf(WITNESS);
    await using connected = await fleet.connect(environment, database, PATIENCE_MS);
    const knobs = { ...KNOBS, timeoutMs: PATIENCE_MS };
    const client = this.#createClient(environment, connected, random.split("audit"), knobs);
    for (const workload of this.#workloads) {
      for (const problem of await workload.audit(client))
        this.#notes.broke("all is there", problem);
    }
  }

  #judge(): string[] {
    const { violations } = this.#notes;
    return violations.length > 0 ? violations : this.#history.violations();
  }

  #createClient(
    environment: Environment,
    database: ClusterClient["database"],
    random: Random,
    knobs: ClientKnobs = KNOBS,
  ): ClusterClient {
    const [history, notes] = [this.#history, this.#notes];
    return new ClusterClient({ environment, database, history, notes, knobs, random });
  }
}

export function nowMicros(): number {
  return Math.floor(performance.now() * 1000);
}
