import { isKvsError, shuffle } from "@kvs/env/internal";
import { type Client } from "../client.ts";
import { type WitnessedTransaction } from "../witnessed-transaction.ts";
import { type Workload } from "../workload.ts";

const SIZE_MAX = 10;
/** Longer than a circle may stand. */
const WAIT_MS = 600_000;

/** Circles of waits, each ended in the call that closes it, by the youngest alone. */
export class DeadlockCircles implements Workload {
  readonly weight = 0.7;
  #isBusy = false;

  async step(client: Client): Promise<void> {
    if (this.#isBusy) return;
    this.#isBusy = true;
    try {
      await this.#run(client, 2 + client.random.below(SIZE_MAX - 1));
    } finally {
      this.#isBusy = false; // of a process that dies here another object knows
    }
  }

  async #run(client: Client, size: number): Promise<void> {
    const { random, notes } = client;
    const options = { mode: "pessimistic", timeoutMs: WAIT_MS, lockTimeoutMs: WAIT_MS } as const;
    const members: WitnessedTransaction[] = [];
    for (let at = 0; at < size; at++) members.push(client.begin(options, notes.next()));
    shuffle(random, members);
    for (const [at, tx] of members.entries()) await tx.put(circleKey(at), "");
    const { deadlocks } = client.live.transactions.stats();
    const waits = members.map((tx, at) => ({
      tx,
      wait: () => tx.put(circleKey((at + 1) % size), ""),
    }));
    shuffle(random, waits);
    const ends = waits.map(({ tx, wait }) => endOf(tx, wait()));
    // From here on, in the same turn: the circle is closed, and somebody has left it.
    const gone = members.filter((tx) => !tx.transaction.isOpen);
    const youngest = members.reduce((a, b) => (b.transaction.age > a.transaction.age ? b : a));
    const isRight = gone.length === 1 && gone[0] === youngest;
    notes.require(isRight, `deadlock: of a circle of ${size} left ${describe(gone, youngest)}`);
    const found = client.live.transactions.stats().deadlocks - deadlocks;
    notes.require(found === 1, `deadlock: a circle of ${size} was found ${found} times`);
    const codes = await Promise.all(ends);
    const wrong = codes.filter((code, at) => {
      if (waits[at]!.tx === youngest) return code !== "TXN_DEADLOCK";
      return !isSurvivorsEnd(code);
    });
    notes.require(wrong.length === 0, `deadlock: a circle of ${size} ended with ${wrong.join()}`);
    notes.count(`deadlocks of ${size}`);
  }
}

/** Whether a member other than the youngest may end so: a disk may refuse its commit, or have poisoned the store. */
export function isSurvivorsEnd(code: string): boolean {
  return !code.startsWith("TXN_") || code === "TXN_POISONED";
}

/** Commits as soon as the wait is over. */
async function endOf(tx: WitnessedTransaction, wait: Promise<unknown>): Promise<string> {
  try {
    await wait;
    await tx.commit();
    return "committed";
  } catch (error) {
    await tx.rollback();
    if (!isKvsError(error) || error.outcome !== "none") throw error;
    return error.code;
  }
}

function describe(gone: readonly WitnessedTransaction[], youngest: WitnessedTransaction): string {
  if (gone.length === 0) return "nobody";
  const names = gone.map((tx) => tx.transaction.id).join();
  return `${names}, and the youngest is ${youngest.transaction.id}`;
}

function circleKey(at: number): string {
  return `q/${at}`;
}
