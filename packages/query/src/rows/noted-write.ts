import {
  type BatchWriter,
  type CommitPipe,
  type Evaluate,
  type Evaluated,
  type Mutation,
} from "@kvs/txn";

/**
 * A write outside a transaction while the change log is on. Its batch is sorted by key and has no notes, so this pipe
 * gives the log the documents as they were evaluated, as a transaction does by its `history`.
 */
export class NotedWrite implements CommitPipe {
  /** Takes the place of the write's own. */
  readonly evaluate: Evaluate;
  readonly #pipe: CommitPipe;
  /** Of the last evaluation, if that has passed `mutationsFor`. There each document occurs once. */
  #mutations: readonly Mutation[] | undefined;

  constructor(evaluate: Evaluate, pipe: CommitPipe) {
    const keep = (evaluated: Evaluated): Evaluated => {
      this.#mutations = "mutations" in evaluated ? evaluated.mutations : undefined;
      return evaluated;
    };
    this.evaluate = () => {
      const evaluating = evaluate();
      return evaluating instanceof Promise ? evaluating.then(keep) : keep(evaluating);
    };
    this.#pipe = pipe;
  }

  propose(
    batch: Uint8Array,
    origin?: object,
    writer?: BatchWriter,
  ): ReturnType<CommitPipe["propose"]> {
    const mutations = this.#mutations;
    if (mutations === undefined) return this.#pipe.propose(batch, origin, writer);
    return this.#pipe.propose(batch, origin, {
      onPlaced: () => writer?.onPlaced(),
      link: writer?.link,
      history: () => mutations,
    });
  }
}
