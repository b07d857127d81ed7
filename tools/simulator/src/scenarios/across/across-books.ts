import { type Random, isKvsError, pick } from "@kvs/env/internal";
import { type Database, type Transaction, transactionAcross } from "@kvs/protocol";

/** Some stores by their names, whose balances under the key of the group add up to 0. */
export interface Group {
  readonly name: string;
  readonly stores: ReadonlyMap<string, Database>;
}

interface Transfer {
  readonly stores: readonly string[];
  outcome: "done" | "none" | "unknown";
}

const OPTIONS = { deadlineMs: 3000 };

/**
 * The transactions of the scenario `across`, and what must hold for them:
 *
 * 1. A transfer has left one mark in each of its stores, or none in any. Its caller was not told the opposite.
 * 2. The balances of a group add up to 0: at the end, and for every transaction that reads them all and commits.
 * 3. A transaction reads the numbers of all stores, and writes the next number into one of them. So it only reads the others,
 *    and would skew unless it is serializable. No two get the same number, and a later one gets a higher number.
 */
export class AcrossBooks {
  readonly violations: string[] = [];
  /** Transactions whose caller has heard that they are committed. */
  doneCount = 0;
  readonly #transfers = new Map<string, Transfer>();
  readonly #numbers = new Map<string, Set<number>>();
  /** By store, as `read` has found them. */
  readonly #marks = new Map<string, Map<string, number>>();
  readonly #sums = new Map<string, number>();

  /** Runs one transaction. @throws {KvsError} what it fails with. */
  async call(random: Random, group: Group): Promise<void> {
    await (random.chance(0.7) ? this.#transfer(random, group) : this.#takeNumber(random, group));
    this.doneCount++;
  }

  async #transfer(random: Random, { name, stores }: Group): Promise<void> {
    const names = shuffled(random, [...stores.keys()]).slice(0, 2 + random.below(2));
    const id = `${name}-${this.#transfers.size}`;
    const transfer: Transfer = { stores: names, outcome: "unknown" };
    this.#transfers.set(id, transfer);
    const amount = 1 + random.below(9);
    const move = async (transactions: Transaction[]): Promise<void> => {
      // The order of the list chooses the home. The order of the writes avoids deadlocks.
      for (const store of names.toSorted()) {
        const tx = transactions[names.indexOf(store)]!;
        const change = store === names[0] ? -amount * (names.length - 1) : amount;
        const key = ["balance", name];
        await tx.put(key, ((await tx.getForUpdate<number>(key)) ?? 0) + change);
        tx.atCommit.put(["mark", id], ((await tx.get<number>(["mark", id])) ?? 0) + 1);
      }
    };
    try {
      const mode = pick(random, ["pessimistic", "optimistic"] as const);
      const databases = names.map((each) => stores.get(each)!);
      await transactionAcross(databases, move, { ...OPTIONS, mode });
      transfer.outcome = "done";
    } catch (error) {
      if (isKvsError(error) && error.outcome !== "unknown")
        transfer.outcome = error.outcome === "none" ? "none" : "done";
      throw error;
    }
  }

  async #takeNumber(random: Random, { name, stores }: Group): Promise<void> {
    const taken = this.#numbers.get(name) ?? new Set<number>();
    this.#numbers.set(name, taken);
    const highest = Math.max(0, ...taken);
    const take = async (transactions: Transaction[]): Promise<[number, number]> => {
      let [sum, last] = [0, 0];
      for (const tx of transactions) {
        sum += (await tx.get<number>(["balance", name])) ?? 0;
        last = Math.max(last, (await tx.get<number>(["number", name])) ?? 0);
      }
      await pick(random, transactions).put(["number", name], last + 1);
      return [sum, last + 1];
    };
    const databases = shuffled(random, [...stores.values()]);
    const [sum, number] = await transactionAcross(databases, take, OPTIONS);
    this.expect(sum === 0, `a transaction has seen the balances of ${name} add up to ${sum}`);
    this.expect(!taken.has(number), `two transactions of ${name} got the number ${number}`);
    this.expect(number > highest, `${name} gave the number ${number} after ${highest}`);
    taken.add(number);
  }

  /** Reads a store at the end, once. */
  async read(store: string, database: Database): Promise<void> {
    const marks = new Map<string, number>();
    this.#marks.set(store, marks);
    for await (const { key, value } of database.kv.scan<number>()) {
      const [kind, name] = key as [string, string];
      if (kind === "mark") marks.set(name, value);
      if (kind === "balance") this.#sums.set(name, (this.#sums.get(name) ?? 0) + value);
    }
  }

  /** Call it when all stores were read. */
  judge(): void {
    for (const [name, sum] of this.#sums)
      this.expect(sum === 0, `money was made or lost: the balances of ${name} add up to ${sum}`);
    for (const [id, { stores, outcome }] of this.#transfers) {
      const marks = stores.map((store) => this.#marks.get(store)!.get(id) ?? 0);
      const isRight = marks.every((times) => times === 0)
        ? outcome !== "done"
        : marks.every((times) => times === 1) && outcome !== "none";
      this.expect(
        isRight,
        `transfer ${id} over ${stores.join()} was ${outcome}, and has the marks ${marks.join()}`,
      );
    }
  }

  expect(holds: boolean, violation: string): void {
    if (!holds) this.violations.push(violation);
  }
}

export function shuffled<T>(random: Random, items: readonly T[]): T[] {
  const rest = [...items];
  return items.map(() => rest.splice(random.below(rest.length), 1)[0]!);
}
