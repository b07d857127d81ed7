import { type Environment, type Random, isKvsError, sleep } from "@kvs/env";
import { type Participant, TwoPhaseCommit, simpleCommitLog } from "@kvs/txn/internal";
import { Client } from "./client.ts";
import { checkInDoubt, checkLocks, decideAll } from "./in-doubt.ts";
import { LiveStore } from "./live-store.ts";
import { type RunNotes } from "./run-notes.ts";
import { type StoreWitness } from "./store-witness.ts";
import { type TransactionKnobs } from "./transaction-knobs.ts";
import { type Workload } from "./workload.ts";
import { type TwoStores } from "./workloads/two-stores.ts";

/** Time in which everything that nobody uses any more has to be over. */
const QUIET_MS = 30_000;
const TWO_STORES_SHARE = 0.06;
/** Of these transactions, how many are followed by a crash. */
const CRASH_SHARE = 0.04;

export interface LifeDependencies {
  readonly environment: Environment;
  readonly random: Random;
  readonly knobs: TransactionKnobs;
  readonly notes: RunNotes;
  readonly witnesses: readonly StoreWitness[];
  /** Those of each store. */
  readonly workloads: readonly (readonly Workload[])[];
  readonly twoStores: TwoStores;
  /** Has the power fail after so many disk calls. */
  readonly crashAfter: (calls: number) => void;
  /** Whether it only decides what is in doubt, and looks at all of it. */
  readonly isLast: boolean;
}

/** One opening of all stores, until they are closed in good order. */
export class TransactionsLife {
  readonly #deps: LifeDependencies;
  readonly #ended = new Set<string>();
  readonly #live: LiveStore[] = [];
  /** The same stores, as the coordinator reaches them. */
  readonly #participants: Participant[] = [];
  #left: number;

  constructor(deps: LifeDependencies) {
    this.#deps = deps;
    this.#left = deps.isLast ? 0 : deps.knobs.transactionsPerLife;
  }

  async run(): Promise<void> {
    const { environment, knobs, notes, witnesses, isLast } = this.#deps;
    for (const witness of witnesses) {
      this.#live.push(await LiveStore.open({ environment, witness, knobs, notes }));
    }
    const together = this.#coordinator();
    for (const at of this.#live.keys()) await this.#begin(at);
    await together.resume();
    await together.settled();
    for (const at of this.#live.keys()) await decideAll(this.#client(at, "decider"), together);
    await this.#work(together);
    await together.settled();
    if (isLast) {
      for (const at of this.#live.keys()) await decideAll(this.#client(at, "closer"), together);
    }
    await this.#requireQuiet();
    if (isLast) await this.#checkAll();
    for (const live of this.#live) await live.close();
    for (const { witness } of this.#live) witness.processDied();
  }

  /** Looks at what a store holds, and puts there what is missing for its workloads. */
  async #begin(at: number): Promise<void> {
    const { witness, store } = this.#live[at]!;
    const found = await witness.audit(store);
    checkInDoubt(this.#client(at, "opener"), true);
    await checkLocks(this.#client(at, "opener"));
    if (this.#deps.isLast) return;
    if (found.size === 0) await this.#client(at, "first").attempt((tx) => tx.get("r/0"));
    for (const workload of this.#deps.workloads[at]!) {
      await workload.prepare?.(this.#client(at, "setter"), found);
    }
  }

  #coordinator(): TwoPhaseCommit {
    const { clock, random } = this.#deps.environment;
    const [first] = this.#live;
    const { farMs } = this.#deps.knobs;
    const chance = this.#deps.random.split("coordinator");
    const far = (): Promise<void> => sleep(clock, farMs * chance.nextFloat());
    const participants = this.#live.map((one) => farAway(one, far));
    this.#participants.push(...participants);
    return new TwoPhaseCommit({
      clock,
      random,
      name: "coordinator",
      source: first!.store,
      log: simpleCommitLog(clock, first!.store, async ({ batch }) => {
        await far();
        return first!.store.propose(batch);
      }),
      tree: first!.decisionsTree,
      participant: (name) => participants.find((one) => one.name === name)!,
    });
  }

  #client(at: number, name: string): Client {
    const { environment, knobs, notes } = this.#deps;
    const random = this.#deps.random.split(`${name}-${at}`);
    const live = this.#live[at]!;
    return new Client({ environment, random, live, knobs, notes, ended: this.#ended });
  }

  async #work(together: TwoPhaseCommit): Promise<void> {
    const { knobs } = this.#deps;
    const clients: Promise<void>[] = [];
    for (let at = 0; at < knobs.clients; at++) {
      const place = at % this.#live.length;
      const client = this.#client(place, `client-${at}`);
      clients.push(this.#serve(client, this.#deps.workloads[place]!, together));
    }
    await Promise.all(clients);
  }

  async #serve(
    client: Client,
    workloads: readonly Workload[],
    together: TwoPhaseCommit,
  ): Promise<void> {
    const { random, notes } = client;
    const total = workloads.reduce((sum, { weight }) => sum + weight, 0);
    while (this.#left > 0 && !notes.hasEnough) {
      this.#left--;
      await client.pause();
      if (this.#live.length > 1 && random.chance(TWO_STORES_SHARE)) {
        const { twoStores, crashAfter } = this.#deps;
        if (random.chance(CRASH_SHARE)) crashAfter(1 + random.below(30));
        await twoStores.step(client, { stores: this.#live, reached: this.#participants, together });
        continue;
      }
      let place = random.nextFloat() * total;
      const chosen = workloads.find(({ weight }) => (place -= weight) < 0) ?? workloads[0]!;
      await chosen.step(client);
    }
  }

  /** Nobody does anything any more: forgotten transactions are aborted, and all locks are free. */
  async #requireQuiet(): Promise<void> {
    const { environment, notes } = this.#deps;
    const { clock } = environment;
    const untilMs = clock.monotonicMs() + QUIET_MS;
    const open = (): number =>
      this.#live.reduce((sum, { transactions }) => sum + transactions.stats().open, 0);
    while (open() > 0 && clock.monotonicMs() < untilMs) await sleep(clock, 250);
    for (const { name, transactions, witness } of this.#live) {
      const stats = transactions.stats();
      const inDoubt = transactions.prepared.inDoubt();
      const kept = inDoubt.reduce((sum, { keyCount }) => sum + keyCount, 0);
      const isQuiet = stats.open === 0 && stats.waits === 0 && stats.locks === kept;
      const text = `store ${name}: nobody uses it, and ${stats.open} transactions are open, ${stats.locks} keys locked, ${kept} of them in doubt, ${stats.waits} waits`;
      notes.require(isQuiet, text);
      if (stats.open === 0 && witness.openCount > 0) notes.count("forgotten transactions gone");
    }
  }

  async #checkAll(): Promise<void> {
    const { notes, twoStores, workloads } = this.#deps;
    const accounts: (string | undefined)[] = [];
    for (const [at, live] of this.#live.entries()) {
      checkInDoubt(this.#client(at, "last"), false);
      const found = await live.witness.audit(live.store);
      for (const workload of workloads[at]!) {
        for (const text of workload.check?.(found) ?? []) notes.violation(`${live.name}: ${text}`);
      }
      accounts.push(found.get("x/account")?.text);
    }
    twoStores.check(notes, accounts);
  }
}

/** A store as one reaches it that has a way to go. */
function farAway(store: LiveStore, far: () => Promise<void>): Participant {
  return {
    name: store.name,
    prepare: (globalId, coordinator) => store.prepare(globalId, coordinator),
    commit: async (globalId) => {
      await far();
      return store.commit(globalId);
    },
    rollback: async (globalId) => {
      await far();
      return store.rollback(globalId);
    },
    forget: (globalId) => store.forget(globalId),
  };
}

/** Errors with which a process may end because of its disk. */
export function isDiskFailure(error: unknown): boolean {
  return isKvsError(error) && DISK_CODES.includes(error.code);
}

const DISK_CODES: readonly string[] = [
  "DISK_FULL",
  "DISK_IO",
  "DISK_SYNC_FAILED",
  "DISK_TOO_MANY_FILES",
  "PAGER_WRITE_FAILED",
  "PAGER_NO_HEADER",
  "TXN_POISONED",
  "WAL_DAMAGED",
  "WAL_DISK_FULL",
  "WAL_SYNC_FAILED",
];
