import { setTimeout as wait } from "node:timers/promises";
import { type ClientOptions, type ConnectedDatabase } from "@kvs/client";
import { type Random } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import {
  ClusterClient,
  ClusterHistory,
  ClusterNotes,
  HotKeys,
  HotTransactions,
  Model,
  type Workload,
  createWorkloads,
  keepsFewChanges,
  takeStep,
} from "@kvs/simulator-tool";
import { KNOBS, nowMicros } from "../cluster/round.ts";
import { type Tally, note } from "../tally.ts";
import { Drops } from "./drops.ts";
import { Joins } from "./joins.ts";
import { Schedules } from "./schedules.ts";
import { type Slot } from "./slots.ts";
import { type Sites } from "./sites.ts";
import { until } from "./until.ts";

/** Shorter than the longer faults, so that some outcomes stay unknown. */
const TIMEOUT_MS = 5000;
const CLIENTS_PER_CONNECTION = 3;
/** The mean pause of a client between two steps. */
const THINK_MS = 100;
/** The same for clients whose steps are bursts of calls. With shorter pauses they alone would keep two cores busy. */
const BURST_THINK_MS = 1000;
const STEPS_MIN = 5;
/** A busy machine may cause an election during an audit. */
const AUDIT_TRIES = 5;

interface LoadOptions {
  readonly sites: Sites;
  readonly slot: Slot;
  readonly random: Random;
  readonly tally: Tally;
  /** False while a node runs an earlier release, which lacks features and corrections that the model expects. */
  readonly hasModel: boolean;
}

/** What differs between the clients of a round. */
type OwnDependencies = Omit<
  ConstructorParameters<typeof ClusterClient>[0],
  "environment" | "notes" | "knobs" | "random"
>;

/** Clients that share their workloads. */
interface Group {
  /** The name under which their steps are counted. */
  readonly name: string;
  readonly clients: readonly ClusterClient[];
  readonly workloads: readonly Workload[];
  /** Default: `THINK_MS`. */
  readonly thinkMs?: number;
}

/**
 * The clients of one round. Two tenants run the model. The administrator runs the workloads whose history is recorded, because
 * those prepare transactions, which no tenant may. The administrator also runs hot rows, joins, schedules and drops.
 */
export class Load implements AsyncDisposable {
  readonly history: ClusterHistory = new ClusterHistory(nowMicros);
  /** Set by the fault that fills a disk, after which the change log may give up commits. */
  hasBeenFull = false;
  /** Set by a promotion. The new primary has no sessions, so it cannot repeat an answer that was lost. */
  hasSwitched = false;
  readonly #options: LoadOptions;
  readonly #environment = createNodeEnvironment();
  readonly #notes: ClusterNotes;
  readonly #groups: Group[] = [];
  readonly #connections: ConnectedDatabase[] = [];
  #work: Promise<unknown> = Promise.resolve();
  #isBusy = false;

  constructor(options: LoadOptions) {
    this.#options = options;
    const probe = (state: string): void => {
      if (/^cluster\.(told|left)/.test(state)) note(options.tally, state.replace("cluster.", ""));
    };
    this.#notes = new ClusterNotes(
      {
        get nowMicros(): number {
          return nowMicros();
        },
        hooks: { probe },
      },
      ({ code, outcome }) =>
        (this.hasSwitched && code === "SESSION_EXPIRED" && outcome === "unknown") ||
        // A node of the earlier release refuses the requests that are new, such as increments.
        (!options.hasModel && code === "PROTOCOL_UNKNOWN_CODE" && outcome === "none"),
    );
  }

  async connect(): Promise<void> {
    const { slot, random, tally, hasModel } = this.#options;
    const { history } = this;
    const direct = await this.#connect(slot.recorded, {});
    const spread = await this.#connect(slot.recorded, { spreadReads: true });
    this.#groups.push({
      name: "steps of histories",
      clients: [direct, spread].flatMap((database) => this.#clientsOf({ database, history })),
      workloads: createWorkloads(`round-${tally.rounds}`, true),
    });
    if (!hasModel) return;
    const features = {
      "hot keys": new HotKeys(),
      "hot transactions": new HotTransactions(),
      joins: new Joins(),
      schedules: new Schedules(),
      drops: new Drops(),
    };
    // Their steps differ much in length, so in one group the slowest would displace the others.
    for (const [name, workload] of Object.entries(features)) {
      const clients = [direct, spread].map((database) => this.#clientOf({ database, history }));
      this.#groups.push({
        name: `steps of ${name}`,
        clients,
        workloads: [workload],
        thinkMs: BURST_THINK_MS,
      });
    }
    const [own, twin] = await Promise.all(
      slot.tenants.map((user) => this.#connect(user, { user })),
    );
    // With some seeds the model would shorten the change log, which no tenant may.
    let seed = random.nextUint32();
    while (keepsFewChanges(seed)) seed++;
    const hasBeenFull = (): boolean => this.hasBeenFull;
    const openOther = (): Promise<ConnectedDatabase> => Promise.resolve(twin!);
    this.#groups.push({
      name: "steps of the model",
      clients: this.#clientsOf({ database: own!, openOther, history, isTenant: true }),
      workloads: [
        new Model({
          focus: "model",
          seed,
          isEmbedded: false,
          hasBeenFull,
          mayHaveLead: () => true,
        }),
      ],
    });
  }

  /** Lets the clients work until they are to rest. */
  resume(): void {
    this.#isBusy = true;
    this.#work = Promise.all(
      this.#groups.flatMap((group) => group.clients.map((client) => this.#keepBusy(group, client))),
    );
  }

  /** Waits for some time, and until each group has taken a few more steps, however slow the machine is. */
  async watch(ms: number): Promise<void> {
    const stepsOf = ({ name }: Group): number => this.#options.tally.counts[name] ?? 0;
    const wanted = this.#groups.map((group) => stepsOf(group) + STEPS_MIN);
    await wait(ms);
    await until("clients are served", () => {
      const starved = this.#groups.filter((group, at) => stepsOf(group) < wanted[at]!);
      if (starved.length === 0 || this.#notes.violations.length > 0) return Promise.resolve(true);
      throw new Error(`too few ${starved.map(({ name }) => name).join(", ")}`);
    });
  }

  /** Waits until every client has ended its step. */
  async rest(): Promise<void> {
    this.#isBusy = false;
    await this.#work;
  }

  /** Reads everything while the clients rest, and judges all that they were told. @returns What is wrong. */
  async audit(): Promise<string[]> {
    for (const { clients, workloads } of this.#groups)
      for (const workload of workloads) await this.#audit(workload, clients[0]!);
    return [...this.#notes.violations, ...this.history.violations()];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isBusy = false;
    await Promise.all(this.#connections.map((connection) => connection.close()));
  }

  async #audit(workload: Workload, client: ClusterClient): Promise<void> {
    for (let tries = 1; tries <= AUDIT_TRIES; tries++) {
      try {
        for (const problem of await workload.audit(client))
          this.#notes.broke("all is there", problem);
        return;
      } catch (error) {
        this.#notes.refused(error);
        note(this.#options.tally, "repeated audits");
        if (tries === AUDIT_TRIES) this.#notes.broke("a healthy cluster answers", String(error));
      }
    }
  }

  async #keepBusy(
    { name, workloads, thinkMs = THINK_MS }: Group,
    client: ClusterClient,
  ): Promise<void> {
    const { tally } = this.#options;
    try {
      while (this.#isBusy) {
        await wait(thinkMs * 2 * client.random.nextFloat());
        if (!(await takeStep(client, workloads))) continue;
        tally.acknowledged++;
        note(tally, name);
      }
    } catch (error) {
      this.#notes.broke(
        "a step fails only with a coded error",
        (error as Error).stack ?? String(error),
      );
    }
  }

  async #connect(name: string, options: ClientOptions): Promise<ConnectedDatabase> {
    const database = await this.#options.sites.connect(name, { ...options, timeoutMs: TIMEOUT_MS });
    this.#connections.push(database);
    return database;
  }

  #clientsOf(own: OwnDependencies): ClusterClient[] {
    return Array.from({ length: CLIENTS_PER_CONNECTION }, () => this.#clientOf(own));
  }

  #clientOf(own: OwnDependencies): ClusterClient {
    const { random } = this.#options;
    return new ClusterClient({
      environment: this.#environment,
      notes: this.#notes,
      knobs: KNOBS,
      ...own,
      random: random.split(`client-${random.nextUint32()}`),
    });
  }
}
