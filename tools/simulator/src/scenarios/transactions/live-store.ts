import { type Environment, isKvsError } from "@kvs/env";
import { type Participant, Store, Transactions } from "@kvs/txn";
import { type RunNotes } from "./run-notes.ts";
import { type StoreWitness } from "./store-witness.ts";
import { type TransactionKnobs } from "./transaction-knobs.ts";
import { type WitnessedTransaction } from "./witnessed-transaction.ts";

/** The trees beside the one of the clients. */
const PREPARED_TREE = "prepared";
const DECISIONS_TREE = "decisions";

export interface LiveStoreDependencies {
  readonly environment: Environment;
  readonly witness: StoreWitness;
  readonly knobs: TransactionKnobs;
  readonly notes: RunNotes;
}

/** A store in one life of the process, with its transactions; it takes part in two-phase commits. */
export class LiveStore implements Participant {
  readonly name: string;
  readonly witness: StoreWitness;
  readonly store: Store;
  readonly transactions: Transactions;
  readonly decisionsTree: number;
  /** Transactions that are to be prepared, by global id. */
  readonly deps: Map<string, WitnessedTransaction> = new Map<string, WitnessedTransaction>();
  readonly #notes: RunNotes;

  private constructor(
    { witness, notes }: LiveStoreDependencies,
    store: Store,
    transactions: Transactions,
  ) {
    this.name = witness.name;
    this.witness = witness;
    this.store = store;
    this.transactions = transactions;
    this.decisionsTree = store.trees().get(DECISIONS_TREE)!;
    this.#notes = notes;
  }

  static async open(deps: LiveStoreDependencies): Promise<LiveStore> {
    const { environment, witness, knobs } = deps;
    const { windowKeysMax, snapshotAgeMsMax, readsNewest } = knobs;
    const store = await Store.open(environment, { ...knobs.store, path: witness.name });
    await store.openTree(DECISIONS_TREE);
    const transactions = await Transactions.open(environment, {
      source: store,
      log: store.commitLog,
      preparedTree: await store.openTree(PREPARED_TREE),
      snapshotAgeMsMax,
      readsNewest,
      ...(windowKeysMax === undefined ? {} : { windowKeysMax }),
    });
    return new LiveStore(deps, store, transactions);
  }

  async prepare(globalId: string, coordinator: string): Promise<void> {
    const part = this.deps.get(globalId)!;
    part.askForCommit();
    part.record.phase = "prepared";
    const { prepared } = this.witness;
    const fresh = { record: part.record, isPrepared: false, decision: undefined };
    const note = prepared.get(globalId) ?? fresh;
    prepared.set(globalId, note);
    try {
      await this.transactions.prepared.prepare(part.transaction, globalId, coordinator);
      note.isPrepared = true;
    } catch (error) {
      if (isKvsError(error) && error.outcome === "none") {
        await part.transaction.rollback();
        this.witness.failed(part.record);
      }
      throw error;
    }
  }

  async commit(globalId: string): Promise<void> {
    const note = this.witness.prepared.get(globalId);
    if (note !== undefined) note.decision ??= "commit";
    const outcome = await this.transactions.prepared.commit(globalId);
    if (outcome.outcome !== "committed" || note === undefined) return;
    if (note.record.phase !== "ended") this.witness.committed(note.record, outcome.version);
  }

  async rollback(globalId: string): Promise<void> {
    await this.deps.get(globalId)?.rollback();
    const note = this.witness.prepared.get(globalId);
    if (note !== undefined) note.decision ??= "rollback";
    await this.transactions.prepared.rollback(globalId);
    if (note !== undefined && note.record.phase !== "ended") this.witness.failed(note.record);
  }

  async forget(globalId: string): Promise<void> {
    await this.transactions.prepared.forget(globalId);
    this.#notes.count("decisions forgotten");
  }

  async close(): Promise<void> {
    this.transactions.close();
    await this.store.close();
  }
}
