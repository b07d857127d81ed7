import { pick } from "@kvs/env/internal";
import type { Document } from "bson";
import { expect, test } from "vitest";
import { seeds } from "../../../../tools/toolchain/seeds.ts";
import { type Cluster, NODES, type Session, withCluster } from "./cluster.ts";

const SEEDS = seeds(1);
const ACCOUNTS = [0, 1, 2];
const FAULTS = 4;
/** A driver's `socketTimeoutMS`. */
const PATIENCE_MS = 700;

test.each(SEEDS)("failovers and lost answers lose and double nothing (seed %i)", (seed) =>
  withCluster({ seed }, async (cluster) => {
    const faults = new Faults(cluster);
    const bank = seed % 2 === 0 ? "bank" : "app"; // every other seed has transactions over two databases
    const callers = ["a", "b", "c"].map((name) => new Caller(cluster, faults, name, bank));
    const documents = ACCOUNTS.map((_id) => ({ _id, balance: 0 }));
    await callers[0]!.write({ insert: "accounts", documents, $db: bank });

    await Promise.all(callers.map((caller) => caller.run()));

    const balances = ACCOUNTS.map((id) => callers.reduce((sum, each) => sum + each.moved[id]!, 0));
    const accounts = await callers[0]!.find("accounts", bank);
    expect(accounts.map((account) => account["balance"])).toEqual(balances);
    const counters = await callers[0]!.find("counters");
    expect(counters).toEqual(callers.map(({ name, rounds: n }) => ({ _id: name, n, moves: n })));
    const rounds = callers.reduce((sum, each) => sum + each.rounds, 0);
    expect(await callers[0]!.find("log")).toHaveLength(rounds);
  }),
);

test("a new leader finishes a long list that the old one has begun", () =>
  withCluster({}, async (cluster) => {
    const old = await cluster.primary();
    const count = async (node: string): Promise<number> =>
      (await cluster.ask(node, { count: "log" }))!["n"];
    // Without an `_id`, a document that is inserted again is no duplicate.
    const documents = Array.from({ length: 2002 }, (_, at) =>
      [0, 1, 2000].includes(at) ? { _id: 1 } : {},
    );
    const list = { insert: "log", documents, ordered: false, ...cluster.session().write(1) };
    void cluster.ask(old, list);
    while ((await count(old)) === 0);
    cluster.simulation.host(old).crash();
    const primary = await cluster.primary(old);
    // The first message of a connection is short, so this also prepares two of them.
    const [begun] = await Promise.all([count(primary), count(primary)]);
    expect([999, 1999]).toContain(begun);

    const copies = await Promise.all([1, 2].map(() => cluster.ask(primary, list)));

    const answer = { n: 2000, writeErrors: [1, 2000].map((index) => ({ index })) };
    expect(copies).toMatchObject([answer, answer]);
    expect(await count(primary)).toBe(2000);
  }));

/** Breaks one node at a time. */
class Faults {
  count = 0;
  readonly #cluster: Cluster;
  #isBusy = false;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  strike(node: string): void {
    if (this.#isBusy) return;
    this.#isBusy = true;
    this.count++;
    const { simulation, environment } = this.#cluster;
    const { network } = simulation;
    const host = simulation.host(node);
    const others = NODES.filter((name) => name !== node);
    const forMs = 300 + environment.random.below(300);
    const restart = (): unknown => simulation.after(forMs, () => host.restart());
    pick(environment.random, [
      () => (host.crash(), restart()),
      () => (host.kill(), restart()),
      () => host.pause(forMs),
      // Clients still reach it, and it believes for a while that it leads.
      () => network.healAfter(network.partition([[node], others]), forMs),
      () => others.map((other) => network.healAfter(network.cut(other, node), forMs)),
    ])();
    simulation.after(forMs + 100, () => (this.#isBusy = false));
  }
}

/** An application with one session. It repeats by the labels, as a driver with `timeoutMS` does. */
class Caller {
  readonly name: string;
  rounds = 0;
  /** What its acknowledged transactions have added to each account. */
  readonly moved = ACCOUNTS.map(() => 0);
  readonly #cluster: Cluster;
  readonly #faults: Faults;
  readonly #session: Session;
  /** The database of the accounts. */
  readonly #bank: string;
  #number = 0;
  #primary: string | undefined;
  #operationTime: unknown;

  constructor(cluster: Cluster, faults: Faults, name: string, bank: string) {
    this.name = name;
    this.#bank = bank;
    this.#cluster = cluster;
    this.#faults = faults;
    this.#session = cluster.session();
  }

  async run(): Promise<void> {
    const { name } = this;
    const update = { $inc: { n: 1 } };
    while (this.#faults.count < FAULTS) {
      const round = ++this.rounds;
      const counter = { query: { _id: name }, update, upsert: true, new: true };
      expect(await this.write({ findAndModify: "counters", ...counter })).toMatchObject({
        value: { n: round },
      });
      expect(await this.#readAnywhere()).toMatchObject([{ n: round }]);
      const entries = [{ name }, { name, isSpare: true }];
      expect(await this.write({ insert: "log", documents: entries })).toMatchObject({ n: 2 });
      const updates = [{ q: { name, round }, u: update, upsert: true }];
      expect(await this.write({ update: "rounds", updates })).toMatchObject({ n: 1, nModified: 0 });
      const deletes = [{ q: entries[1], limit: 1 }];
      expect(await this.write({ delete: "log", deletes })).toMatchObject({ n: 1 });
      while (!(await this.#transfer(round))) await this.#cluster.sleep(10);
      await this.#cluster.sleep(this.#cluster.environment.random.below(300));
    }
  }

  async write(command: Document): Promise<Document> {
    const numbered = { ...command, ...this.#session.write(++this.#number) };
    for (;;) {
      const reply = await this.#send(numbered);
      if (reply === undefined || hasLabel(reply, "RetryableWriteError")) continue;
      expect(reply).toMatchObject({ ok: 1 });
      this.#operationTime = reply["operationTime"];
      return reply;
    }
  }

  async find(collection: string, $db = "app"): Promise<Document[]> {
    for (;;) {
      const reply = await this.#send({ find: collection, sort: { _id: 1 }, $db });
      if (reply?.["ok"] === 1) return reply["cursor"].firstBatch;
    }
  }

  async #readAnywhere(): Promise<Document[]> {
    for (;;) {
      const read = {
        find: "counters",
        filter: { _id: this.name },
        $readPreference: { mode: "nearest" },
        readConcern: { afterClusterTime: this.#operationTime },
      };
      const node = pick(this.#cluster.environment.random, NODES);
      const reply = await this.#cluster.ask(node, read, PATIENCE_MS);
      if (reply?.["ok"] === 1) return reply["cursor"].firstBatch;
    }
  }

  /** One try of `withTransaction`. @returns Whether it is committed. */
  async #transfer(round: number): Promise<boolean> {
    const [session, number] = [this.#session, ++this.#number];
    const from = this.#cluster.environment.random.below(ACCOUNTS.length);
    const to = (from + 1) % ACCOUNTS.length;
    const add = (_id: number, balance: number) => ({ q: { _id }, u: { $inc: { balance } } });
    const counter = { query: { _id: this.name }, update: { $inc: { moves: 1 } }, new: true };
    for (const statement of [
      { findAndModify: "counters", ...counter, ...session.start(number) },
      {
        update: "accounts",
        $db: this.#bank,
        updates: [add(from, -round), add(to, round)],
        ...session.within(number),
      },
    ]) {
      const reply = await this.#send(statement, 0.05);
      if (reply === undefined || hasLabel(reply, "TransientTransactionError")) {
        await this.#send(session.abort(number));
        return false;
      }
      expect(reply).toMatchObject("updates" in statement ? { n: 2 } : { value: { moves: round } });
    }
    for (;;) {
      const reply = await this.#send(session.commit(number), 0.4);
      if (reply === undefined || hasLabel(reply, "RetryableWriteError")) continue;
      if (hasLabel(reply, "UnknownTransactionCommitResult")) continue;
      if (hasLabel(reply, "TransientTransactionError")) return false;
      expect(reply).toMatchObject({ ok: 1 });
      this.moved[from]! -= round;
      this.moved[to]! += round;
      return true;
    }
  }

  /** @param lossChance That the answer is given up while the command is under way. The node then often fails, too. */
  async #send(command: Document, lossChance = 0.15): Promise<Document | undefined> {
    const cluster = this.#cluster;
    const { random } = cluster.environment;
    const node = (this.#primary ??= await cluster.primary());
    const isLost = random.chance(lossChance);
    const reply = await cluster.ask(node, command, isLost ? random.nextFloat() * 8 : PATIENCE_MS);
    if (isLost && random.chance("commitTransaction" in command ? 0.6 : 0.15))
      this.#faults.strike(node);
    if (isLost || reply?.["ok"] !== 1) this.#primary = undefined;
    return isLost ? undefined : reply;
  }
}

function hasLabel(reply: Document, label: string): boolean {
  return (reply["errorLabels"] as string[] | undefined)?.includes(label) === true;
}
