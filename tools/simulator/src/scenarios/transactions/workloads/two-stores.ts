import { isKvsError } from "@kvs/env";
import { type Participant, type TwoPhaseCommit } from "@kvs/txn";
import { type Client } from "../client.ts";
import { type LiveStore } from "../live-store.ts";
import { type RunNotes } from "../run-notes.ts";
import { type PreparedNote } from "../store-witness.ts";
import { readTag } from "../tagged-value.ts";
import { type WitnessedTransaction } from "../witnessed-transaction.ts";

const BALANCE = 50;
const ACCOUNT_KEY = "x/account";

/** A transaction of two stores, and what is known of each part. */
interface Together {
  readonly globalId: string;
  readonly parts: readonly PreparedNote[];
  /** What the client was told: `info` if nothing, or that nobody knows. */
  answer: "ok" | "fail" | "info";
}

/** Stores, what reaches them from the coordinator, in the same order, and the coordinator. */
interface BothStores {
  readonly stores: readonly LiveStore[];
  readonly reached: readonly Participant[];
  readonly together: TwoPhaseCommit;
}

/** What is about to be committed. */
interface Prepared {
  readonly globalId: string;
  readonly inOrder: readonly LiveStore[];
  readonly participants: readonly Participant[];
  readonly together: TwoPhaseCommit;
  readonly transactions: readonly WitnessedTransaction[];
}

/** Transactions that two stores take part in: both keep their part, or neither does. */
export class TwoStores {
  readonly #all: Together[] = [];

  /** Moves money from one store to the other. */
  async step(client: Client, { stores, reached, together }: BothStores): Promise<void> {
    const { notes, random } = client;
    const globalId = `two/${notes.next()}`;
    const isForward = random.chance(0.5);
    const inOrder = isForward ? stores : stores.toReversed();
    const participants = isForward ? reached : reached.toReversed();
    const transactions: WitnessedTransaction[] = [];
    try {
      for (const [at, store] of inOrder.entries()) {
        const tx = client.at(store).begin({ timeoutMs: 600_000 }, notes.next());
        transactions.push(tx);
        await change(client, tx, at === 0 ? -1 : 1);
        await tx.put(`g/${globalId}`, "");
        store.deps.set(globalId, tx);
      }
      await this.#commit(client, { globalId, inOrder, participants, together, transactions });
    } catch (error) {
      for (const tx of transactions) await tx.rollback();
      if (transactions.length > 0) client.noteFailure(error, transactions[0]!);
    } finally {
      for (const store of stores) store.deps.delete(globalId);
    }
  }

  /** Everything is decided: what one store has of a transaction, the other has as well. */
  check(notes: RunNotes, accounts: readonly (string | undefined)[]): void {
    for (const { globalId, parts, answer } of this.#all) {
      const fates = parts.map(({ record }) => record.outcome ?? "open").join();
      const wanted = answer === "info" ? ["ok,ok", "fail,fail"] : [`${answer},${answer}`];
      const text = `two-phase: ${globalId} ended with ${fates} in its stores, and was told ${answer}`;
      notes.require(wanted.includes(fates), text);
    }
    const balances = accounts.map((text) =>
      text === undefined ? BALANCE : Number(readTag(text).meaning),
    );
    const sum = balances.reduce((total, balance) => total + balance, 0);
    const total = BALANCE * accounts.length;
    notes.require(sum === total, `two-phase: ${sum} in both stores, not ${total}`);
  }

  async #commit(
    client: Client,
    { globalId, inOrder, participants, together, transactions }: Prepared,
  ): Promise<void> {
    const { notes } = client;
    const parts = transactions.map(({ record }, at): PreparedNote => {
      const note = { record, isPrepared: false, decision: undefined };
      inOrder[at]!.witness.prepared.set(globalId, note);
      return note;
    });
    const one: Together = { globalId, parts, answer: "info" };
    this.#all.push(one);
    try {
      await together.run(globalId, participants);
      one.answer = "ok";
      notes.count("committed in two stores");
      const isVisible = parts.every(({ record }) => record.outcome === "ok");
      notes.require(isVisible, `two-phase: ${globalId} was answered before both stores show it`);
    } catch (error) {
      const isCertain = isKvsError(error) && error.outcome === "none";
      if (!isCertain) throw error;
      one.answer = "fail";
      throw error;
    }
  }
}

async function change(client: Client, tx: WitnessedTransaction, amount: number): Promise<void> {
  const mayLose = tx.record.isolation === "read-committed";
  const value = mayLose ? await tx.getForUpdate(ACCOUNT_KEY) : await tx.get(ACCOUNT_KEY);
  await client.pause();
  const balance = value === undefined ? BALANCE : Number(value.meaning);
  await tx.put(ACCOUNT_KEY, String(balance + amount));
}
