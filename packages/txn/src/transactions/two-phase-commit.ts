import { ByteReader, ByteWriter, decodeUtf8, encodeUtf8 } from "@kvs/codec/internal";
import {
  type Clock,
  KvsError,
  type Random,
  aString,
  backoffDelayMs,
  isKvsError,
  objectWith,
  requireArray,
  requireFunction,
  requireObject,
  sleep,
  withoutCode,
} from "@kvs/env/internal";
import { type CommitLog, appendAndWait } from "../store/commit-log.ts";
import { type Mutation, encodeBatch } from "../base/batch-format.ts";
import { type TransactionSource } from "./transaction-context.ts";

/** Pause before a participant that did not answer is told again. */
const RETRY = { firstMs: 20, maxMs: 2000 };

/** A participant in a two-phase commit: a store, or a session with a store. */
export interface Participant {
  /** The name by which the coordinator finds this participant again after a restart. */
  readonly name: string;
  /**
   * Durably prepares this participant's part of the transaction, so that it is certain to be able
   * to commit.
   */
  prepare(globalId: string, coordinator: string): Promise<void>;
  /**
   * Commits the prepared transaction. The coordinator retries `commit` and `rollback` until it gets
   * a response, so both must be idempotent.
   */
  commit(globalId: string): Promise<unknown>;
  rollback(globalId: string): Promise<unknown>;
  /**
   * Tells the participant that it may discard the outcome of this id, because the coordinator will
   * not ask for it again.
   */
  forget(globalId: string): Promise<void>;
}

/** A participant that lacks a name or a call could prepare, and would then never learn the decision. */
const aParticipant = objectWith({
  name: aString,
  prepare: requireFunction,
  commit: requireFunction,
  rollback: requireFunction,
  forget: requireFunction,
});

export interface TwoPhaseCommitDependencies {
  readonly clock: Clock;
  readonly random: Random;
  /**
   * The coordinator's name, which tells an operator which coordinator must commit or roll back a
   * prepared transaction.
   */
  readonly name: string;
  /**
   * The store from which the coordinator reads its commit decisions, which are stored in the tree
   * `tree`.
   */
  readonly source: TransactionSource;
  readonly log: CommitLog;
  readonly tree: number;
  /** Returns the participant with this name, to resume a commit after a restart. */
  readonly participant: (name: string) => Participant;
}

/**
 * Whether the coordinator has committed a transaction, has rolled it back, or has yet to choose.
 */
export type Decision = "committed" | "rolled-back" | "undecided";

/**
 * Commits a transaction that spans several stores, in all of them or none.
 *
 * 1. Every participant prepares. If one cannot, all roll back, and nothing is recorded.
 * 2. Once all have prepared, the coordinator records its decision to commit in its own store. The
 *    transaction is committed when that record is durable, even if no participant knows yet.
 * 3. The coordinator sends the decision until every participant has acknowledged it, and only then
 *    deletes the record.
 *
 * An id without a record was therefore either rolled back, or already committed by every
 * participant, so a participant that is still prepared can roll back (presumed abort). Until the
 * decision is made, `decision` returns `"undecided"`.
 *
 * Source: Mohan, Lindsay & Obermarck, "Transaction Management in the R* Distributed Database
 * Management System" (1986), presumed abort.
 */
export class TwoPhaseCommit {
  readonly #deps: TwoPhaseCommitDependencies;
  readonly #active = new Set<string>();
  readonly #telling = new Set<Promise<void>>();
  #isStopped = false;

  constructor(deps: TwoPhaseCommitDependencies) {
    requireObject("log", deps.log); // otherwise `run` would fail with its participants prepared
    this.#deps = deps;
  }

  /**
   * Commits the transaction with this id in all participants, and resolves once it is visible in
   * each. If a participant becomes unreachable after it has prepared, the call is delayed, but the
   * transaction still commits.
   *
   * @param globalId An id that has never been used.
   * @throws {KvsError} In one of these cases:
   *   - A participant could not prepare. All participants roll back, and the call throws that
   *     participant's error.
   *   - The coordinator's commit record may or may not be durable. The error's `outcome` is
   *     `"unknown"`.
   *   - The transaction is committed, but one participant was rolled back manually. The code is
   *     `TXN_PREPARED_DECIDED`, and the `outcome` is `"unknown"`.
   */
  async run(globalId: string, participants: readonly Participant[]): Promise<void> {
    aString("globalId", globalId);
    requireArray("participants", participants);
    for (const participant of participants) aParticipant("participant", participant);
    this.#active.add(globalId);
    const prepared = await Promise.allSettled(
      participants.map((participant) => participant.prepare(globalId, this.#deps.name)),
    );
    const failed = prepared.find((result) => result.status === "rejected");
    if (failed !== undefined) {
      this.#active.delete(globalId);
      void this.#tell(globalId, participants, "rollback");
      throw failed.reason;
    }
    await this.#decide(globalId, participants);
    this.#active.delete(globalId);
    await this.#tell(globalId, participants, "commit");
  }

  /**
   * Returns whether the transaction with this id was committed, was rolled back, or is still in
   * progress. It is meant for a participant that has prepared, but has not learned the outcome.
   */
  async decision(globalId: string): Promise<Decision> {
    aString("globalId", globalId);
    if (this.#active.has(globalId)) return "undecided";
    const { source, tree } = this.#deps;
    const found = await source.read(encodeUtf8(globalId), { tree });
    return found === undefined ? "rolled-back" : "committed";
  }

  /**
   * Resumes the commits that the coordinator had recorded before a restart. Call it before `run`
   * and `decision`.
   */
  async resume(): Promise<void> {
    const { source, tree, participant } = this.#deps;
    for await (const batch of source.scanBatches({ tree })) {
      for (let index = 0; index < batch.count; index++) {
        const names = decodeNames(batch.value(index));
        const globalId = decodeUtf8(batch.key(index));
        void this.#tell(globalId, names.map(participant), "commit");
      }
    }
  }

  /**
   * Waits until every participant has been told to commit or roll back its transactions, or until
   * `stop` is called.
   */
  async settled(): Promise<void> {
    while (this.#telling.size > 0) await Promise.all(this.#telling);
  }

  /**
   * Stops sending commit and rollback requests to participants. After a restart, `resume` finishes
   * the recorded commits.
   */
  stop(): void {
    this.#isStopped = true;
  }

  async #decide(globalId: string, participants: readonly Participant[]): Promise<void> {
    const { log, tree } = this.#deps;
    const value = encodeNames(participants.map(({ name }) => name));
    const written = appendAndWait(
      log,
      batchOf({ type: "put", tree, key: encodeUtf8(globalId), value }),
    );
    try {
      await written;
    } catch (error) {
      if (!isKvsError(error) || error.outcome === "none") {
        this.#active.delete(globalId);
        void this.#tell(globalId, participants, "rollback");
        throw error;
      }
      const { code, details } = error; // it stays undecided until the next `resume`
      throw new KvsError(code, withoutCode(error), { outcome: "unknown", details, cause: error });
    }
  }

  /**
   * @returns When all have answered what they were told; that it is forgotten comes later.
   * @throws {KvsError} `TXN_PREPARED_DECIDED`: then it is not forgotten.
   */
  #tell(
    globalId: string,
    participants: readonly Participant[],
    what: "commit" | "rollback",
  ): Promise<unknown> {
    const told = this.#tellAll(globalId, participants, what);
    const forgotten = told.then(() => this.#forget(globalId, participants, what));
    const telling = forgotten
      .catch((error: unknown) => {
        if (!isKvsError(error, "TXN_PREPARED_DECIDED")) throw error; // `run` has told that one
      })
      .finally(() => this.#telling.delete(telling));
    this.#telling.add(telling);
    return told;
  }

  async #tellAll(
    globalId: string,
    participants: readonly Participant[],
    what: "commit" | "rollback",
  ): Promise<void> {
    const answers = await Promise.allSettled(
      participants.map((one) => this.#repeat(() => one[what](globalId))),
    );
    const at = answers.findIndex(({ status }) => status === "rejected");
    if (at >= 0) throw decidedByHand(globalId, participants[at]!.name, what);
  }

  async #forget(
    globalId: string,
    participants: readonly Participant[],
    what: "commit" | "rollback",
  ): Promise<void> {
    if (this.#isStopped) return;
    if (what === "commit") {
      const { log, tree } = this.#deps;
      await this.#repeat(() =>
        appendAndWait(log, batchOf({ type: "delete", tree, key: encodeUtf8(globalId) })),
      );
    }
    if (this.#isStopped) return;
    await Promise.all(participants.map((one) => this.#repeat(() => one.forget(globalId))));
  }

  /** Calls until it answers, or what it answers is final. @throws {KvsError} `TXN_PREPARED_DECIDED`. */
  async #repeat(call: () => Promise<unknown>): Promise<void> {
    const { clock, random } = this.#deps;
    for (let tries = 1; !this.#isStopped; tries++) {
      try {
        await call();
        return;
      } catch (error) {
        if (isKvsError(error, "TXN_UNKNOWN_PREPARED")) return; // it has forgotten, or never knew
        if (isKvsError(error, "TXN_PREPARED_DECIDED")) throw error; // by hand, and for good
        await sleep(clock, backoffDelayMs(RETRY, tries) * (0.5 + random.nextFloat()));
      }
    }
  }
}

function decidedByHand(globalId: string, participant: string, what: string): KvsError {
  const message =
    `transaction ${JSON.stringify(globalId)}: the coordinator's decision was ${what}, ` +
    `but someone manually did the opposite at ${participant}; ` +
    "inspect and repair the transaction's changes there";
  const details = { globalId, participant };
  return new KvsError("TXN_PREPARED_DECIDED", message, { outcome: "unknown", details });
}

function batchOf(mutation: Mutation): Uint8Array {
  const writer = new ByteWriter();
  encodeBatch(writer, [mutation]);
  return writer.toBytes();
}

function encodeNames(names: readonly string[]): Uint8Array {
  const writer = new ByteWriter();
  writer.varint(names.length);
  for (const name of names) writer.varBytes(encodeUtf8(name));
  return writer.toBytes();
}

function decodeNames(bytes: Uint8Array): string[] {
  const reader = new ByteReader(bytes);
  return Array.from({ length: reader.varint() }, () => decodeUtf8(reader.varBytes()));
}
