/**
 * One transaction over several stores: two-phase commit without a coordinator of its own. One participant, the *home*,
 * never prepares. Its ordinary commit includes a row that says "committed", and so is the decision.
 *
 *   1  begin, enlist      all       each says on which timeline it is
 *   2  recordDecision     home      writes the row in its open transaction, and so locks it; the body runs meanwhile
 *   3  prepare            others    with the home's timeline as their coordinator
 *   4  commit             home      the decision
 *   5  applyDecision      others    and when all have answered, `forgetDecision` removes the row
 *   6  askDecision        home      only if the client has died or lost an answer: resolve-across.ts
 *
 * Invariants:
 *
 * 1. The row is locked before anything is prepared. Whoever gets that lock later finds the home's transaction ended, so a
 *    missing row means "aborted" for good. An abort therefore stores nothing, and leaves nothing to clean up.
 * 2. That holds only while the home is on the timeline of step 1. After a restore or promotion, a missing row proves nothing.
 * 3. The row is removed only after every participant has committed.
 * 4. The body runs again only after the home's transaction has ended without a commit.
 * 5. At the moment of step 4, every other participant holds its locks and guards what it has read, also one that has only
 *    read. The transaction is serialized at that moment.
 *
 * Source: Samaras et al., "Two-Phase Commit Optimizations in a Commercial Distributed Environment" (1995): presumed abort
 * with a last agent.
 */
import { toHex } from "@kvs/codec/internal";
import {
  type Clock,
  KvsError,
  type Random,
  isKvsError,
  scheduleUpkeep,
  sleep,
  throwIfCanceled,
  withoutCode,
} from "@kvs/env/internal";
import { badArgument, describeGiven } from "../../base/arguments.ts";
import type { AnyDatabase, Database, ExecutorDatabase } from "../database.ts";
import { type Executor, PLAIN } from "../../executors/executor.ts";
import { PassedTransaction } from "../../executors/passed-transaction.ts";
import { protocolError } from "../../base/protocol-error.ts";
import {
  type AcrossKey,
  type AcrossOutcome,
  type Enlistment,
  PARTICIPANTS_MAX,
  acrossCoordinator,
  acrossGlobalId,
} from "../../requests/across-requests.ts";
import type { RequestOf } from "../../requests/requests.ts";
import { PendingCalls } from "./pending-calls.ts";
import {
  type AcrossParty,
  checkDatabases,
  partyOf,
  preparedParts,
  resolveParts,
} from "./resolve-across.ts";
import { runTransaction } from "./run-transaction.ts";
import type { ExecutorTransaction, Transaction } from "./transaction.ts";
import { transactionAsOf } from "../typed/with-definition.ts";
import type {
  Isolation,
  RetryOptions,
  TransactionOptions,
} from "../../data/transaction-options.ts";

/** How long the client tries to learn a decision, and to deliver it. Several elections fit in. */
const DELIVERY_MS = 30_000;
const DELIVERY_PAUSE_MS = 200;
/** Attempts that fail for so long may be blocked by what an earlier run of the program has left prepared. */
const BLOCKED_MS = 1000;
/** Between the questions for an embedded participant after the client has given up. */
const LATER_MS = 5000;

/** The transactions that `transactionAcross` passes to its body, one for each database. */
export type TransactionsOf<Databases extends readonly AnyDatabase[]> = {
  -readonly [Index in keyof Databases]: Parameters<
    Parameters<Databases[Index]["transaction"]>[0]
  >[0];
};

/** The options of `transaction`, which apply in each database. */
export type AcrossOptions = Omit<RetryOptions, "readOnly">;

/**
 * Runs a body with a transaction in each database, and commits all of them or none. It retries as `Database.transaction` does.
 * When it resolves, every database shows the writes. See docs/transactions-across.md.
 *
 * @throws {KvsError} as `Database.transaction`; `TXN_IN_DOUBT`.
 */
export async function transactionAcross<const Databases extends readonly AnyDatabase[], R>(
  databases: Databases,
  body: (transactions: TransactionsOf<Databases>) => Promise<R>,
  options?: AcrossOptions,
): Promise<R> {
  const all = checkDatabases("transactionAcross", databases);
  checkArguments(all, body, options);
  const run = (transactions: Transaction[]): Promise<R> =>
    body(transactions.map((tx, at) => transactionAsOf(all[at]!, tx)) as TransactionsOf<Databases>);
  const { clock, random } = all[0]!.environment;
  let lookedMs = clock.monotonicMs();
  let previous: Attempt | undefined;
  const loginEnds = all.map(({ environment }) => environment.loginEnd?.());
  const begin = async (given: Isolation | TransactionOptions): Promise<Attempt> => {
    if (previous !== undefined && clock.monotonicMs() - lookedMs >= BLOCKED_MS) {
      await previous.resolveEmbedded();
      lookedMs = clock.monotonicMs();
    }
    for (const loginEnd of loginEnds) throwIfCanceled(loginEnd);
    return (previous = new Attempt({ clock, random }, await enlistAll(all, given)));
  };
  return runTransaction({ clock, random, begin }, (attempt) => attempt.run(run), options);
}

function checkArguments(all: readonly Database[], body: unknown, options?: RetryOptions): void {
  if (new Set(all).size > PARTICIPANTS_MAX)
    throw badArgument("databases", `a transaction can span at most ${PARTICIPANTS_MAX} databases`);
  if (typeof body !== "function") {
    const expected =
      "the second argument of transactionAcross must be a function, such as async ([ta, tb]) => { … }";
    throw badArgument("body", `${expected}, but got ${describeGiven(body)}`);
  }
  if (options?.readOnly === true) {
    const message =
      "transactionAcross does not support readOnly, because stores have no common snapshot; " +
      "remove the option, and the commit will check that the reads were consistent";
    throw badArgument("readOnly", message);
  }
}

/** A database with its open transaction. */
interface Participant extends Enlistment {
  readonly database: string;
  readonly party: AcrossParty;
  readonly transaction: ExecutorTransaction;
}

/** Step 1. It returns a participant for each database, and the same one for a database that was given twice. */
async function enlistAll(
  databases: readonly ExecutorDatabase[],
  options: Isolation | TransactionOptions,
): Promise<Participant[]> {
  const begun: ExecutorTransaction[] = [];
  const enlist = async (database: ExecutorDatabase): Promise<Participant> => {
    const party = partyOf(database, databases.indexOf(database));
    const transaction = await database.begin(options);
    begun.push(transaction);
    try {
      const enlistment = await transaction.executor.execute({ type: "enlist" }, PLAIN);
      return { ...enlistment, database: database.name, party, transaction };
    } catch (error) {
      throw beforeDecision(error);
    }
  };
  let participants: Participant[] = [];
  try {
    const handles = [...new Set(databases)];
    const enlisted = await allOrFirstError(handles.map(enlist));
    participants = databases.map((each) => firstOfSame(enlisted, enlisted[handles.indexOf(each)]!));
    return participants;
  } finally {
    const unused = begun.filter((each) => !participants.some((one) => one.transaction === each));
    if (unused.length > 0) await Promise.allSettled(unused.map((each) => each.rollback()));
  }
}

/** Two transactions in one database would wait for each other's locks, so its handles share the first. */
function firstOfSame(all: readonly Participant[], one: Participant): Participant {
  const ofStore = all.filter(({ timeline }) => timeline === one.timeline);
  const copy = ofStore.find(({ engine }) => engine !== one.engine);
  if (copy === undefined) return ofStore.find(({ database }) => database === one.database)!;
  const message =
    `${one.party.name} and ${copy.party.name} are copies of the same files, so they could not be told apart ` +
    "after a crash; make a copy with kvsctl backup create and kvsctl backup restore";
  // Two handles of one store look the same while its leader or its owner changes.
  throw new KvsError("BAD_OPTION", message, { outcome: "none", retryable: true });
}

/** One attempt, from step 2 on. To `runTransaction` it is one transaction. */
class Attempt {
  /** That of the home's transaction. */
  readonly id: string;
  /** What the body gets. */
  readonly #transactions: ExecutorTransaction[];
  readonly #clock: Clock;
  readonly #key: AcrossKey;
  readonly #home: Participant;
  readonly #others: readonly Participant[];
  readonly #recorded: Promise<unknown>;

  constructor(
    { clock, random }: { readonly clock: Clock; readonly random: Random },
    participants: readonly Participant[],
  ) {
    const distinct = [...new Set(participants)];
    // A server cannot ask an embedded store.
    const home = distinct.find(({ isServer }) => isServer) ?? distinct[0]!;
    const digits = toHex(random.fill(new Uint8Array(32)));
    const views = distinct.map(({ transaction }) => withoutCommit(transaction));
    this.id = home.transaction.id;
    this.#transactions = participants.map((each) => views[distinct.indexOf(each)]!);
    this.#clock = clock;
    this.#key = { id: digits.slice(0, 32), secret: digits.slice(32) };
    this.#home = home;
    this.#others = distinct.filter((each) => each !== home);
    this.#recorded = this.#record();
    this.#recorded.catch(() => undefined); // `run` or `commit` reports it
  }

  /**
   * Step 2. It comes before the body's first savepoint, so `rollbackTo` cannot take it back. A home without other participants
   * needs it too: the commit of a transaction without writes would not check its reads against what others have prepared.
   */
  async #record(): Promise<void> {
    const participants = this.#others.map(({ timeline }) => timeline);
    const request = { type: "recordDecision", ...this.#key, participants } as const;
    await this.#home.transaction.executor.execute(request, PLAIN);
  }

  /** A failure of step 2 may end the home's transaction. The body learns only that it has ended, which is not retried. */
  async run<R>(body: (transactions: Transaction[]) => Promise<R>): Promise<R> {
    try {
      const views = [...new Set(this.#transactions)];
      const calls = new PendingCalls();
      for (const view of views) view.trackCalls(calls);
      const result = await body(this.#transactions);
      await calls.finish();
      // One after the other, since no database sees a deadlock across several.
      for (const view of views) await view.finishWrites();
      return result;
    } catch (error) {
      if (!isKvsError(error, "TXN_ENDED")) throw error;
      throw await this.#recorded.then(() => error, beforeDecision);
    }
  }

  sendSingly(): void {
    const begun = [this.#home, ...this.#others].map(({ transaction }) => transaction);
    for (const each of [...this.#transactions, ...begun]) each.sendSingly();
  }

  /** Ends an attempt that has prepared nothing. */
  async rollback(): Promise<void> {
    const all = [this.#home, ...this.#others];
    await Promise.allSettled(all.map(({ transaction }) => transaction.rollback()));
  }

  /** Steps 3 to 5. */
  async commit(): Promise<void> {
    await this.#prepare();
    try {
      await this.#home.transaction.commit();
    } catch (error) {
      if (!isKvsError(error)) throw error;
      if (error.outcome !== "none") await this.#requireCommitted(error);
      else throw await this.#abort(error, this.#others);
    }
    const outcomes = await this.#apply(true, this.#others);
    const late = outcomes.findIndex((outcome) => outcome !== "committed");
    if (late !== -1) throw this.#notApplied(this.#others[late]!, outcomes[late]!);
    // If this request is lost, the home delivers the decision again, and then removes it.
    this.#home.party.ask({ type: "forgetDecision", ...this.#key }).catch(() => undefined);
  }

  async #prepare(): Promise<void> {
    const mayBePrepared: Participant[] = [];
    const prepare = async (other: Participant, participant: number): Promise<void> => {
      const part = { ...this.#key, participant, home: this.#home.timeline };
      const coordinator = acrossCoordinator({ ...part, timeline: other.timeline });
      try {
        await other.transaction.prepare(acrossGlobalId(part.id, participant), { coordinator });
      } catch (error) {
        if (!isKvsError(error) || error.outcome !== "none") mayBePrepared.push(other);
        throw error;
      }
      mayBePrepared.push(other);
    };
    try {
      await this.#recorded; // invariant 1
      await allOrFirstError(this.#others.map(prepare));
    } catch (error) {
      await this.rollback();
      throw await this.#abort(beforeDecision(error), mayBePrepared);
    }
  }

  /** Rolls back what is prepared, and returns the error. A participant that does not answer asks the home later. */
  async #abort(error: unknown, prepared: readonly Participant[]): Promise<unknown> {
    await this.#apply(false, prepared);
    return error;
  }

  /** Finds out what became of a commit whose outcome is unknown. It returns only if the home has committed. */
  async #requireCommitted(cause: KvsError): Promise<void> {
    const { party, timeline } = this.#home;
    const decision = await this.#insist(party, { type: "askDecision", ...this.#key, timeline });
    if (decision === "committed") return;
    if (decision === "aborted") {
      // The row is also missing if all participants have committed meanwhile, and the home has removed it.
      // A participant that has lost its commit since, to a restore or promotion, would deny it, and so is not believed.
      const outcomes = await this.#apply(false, this.#others, true);
      if (outcomes.includes("committed")) return;
      if (outcomes.includes("aborted")) throw beforeDecision(cause);
    }
    this.#resolveLater();
    const message =
      `it is unknown whether transaction across-${this.#key.id} was committed, ` +
      `because its home store ${party.name} did not confirm it: ` +
      `${withoutCode(cause)}. All databases will reach the same outcome; read the data before you retry`;
    throw protocolError("TXN_IN_DOUBT", message, { outcome: "unknown", cause });
  }

  #apply(
    isCommit: boolean,
    to: readonly Participant[],
    isOnSameTimeline = false,
  ): Promise<(AcrossOutcome | KvsError)[]> {
    return Promise.all(
      to.map((other) => {
        const participant = this.#others.indexOf(other);
        const timeline = isOnSameTimeline ? other.timeline : undefined;
        const apply = { ...this.#key, participant, isCommit, timeline };
        return this.#insist(other.party, { type: "applyDecision", ...apply });
      }),
    );
  }

  /** Repeats a request, which is harmless, while the store may still answer. It returns the last error in place of an answer. */
  async #insist(
    party: AcrossParty,
    request: RequestOf<"askDecision" | "applyDecision">,
  ): Promise<AcrossOutcome | KvsError> {
    const endMs = this.#clock.monotonicMs() + DELIVERY_MS;
    for (;;) {
      try {
        return await party.ask(request);
      } catch (error) {
        if (!isKvsError(error)) throw error;
        if (!isTransient(error) || this.#clock.monotonicMs() >= endMs) return error;
      }
      await sleep(this.#clock, DELIVERY_PAUSE_MS);
    }
  }

  #notApplied(other: Participant, outcome: AcrossOutcome | KvsError): KvsError {
    const globalId = acrossGlobalId(this.#key.id, this.#others.indexOf(other));
    const why =
      typeof outcome === "object"
        ? `has not confirmed it: ${withoutCode(outcome)}. That database will commit when ` +
          "it can reach the transaction's home store, or when you call resolveAcross"
        : "lost its part of the transaction in a restore, a promotion or a manual rollback; repair the data there";
    const message = `transaction ${globalId} is committed and must not be retried, but ${other.party.name} ${why}`;
    const cause = typeof outcome === "object" ? outcome : undefined;
    const options = { outcome: "applied", details: { globalId }, cause } as const;
    return protocolError("TXN_IN_DOUBT", message, options);
  }

  /** Goes on asking for the embedded participants, until they have the decision or are closed. It keeps no process alive. */
  #resolveLater(): void {
    scheduleUpkeep(this.#clock, LATER_MS, () => {
      void this.resolveEmbedded().then((left) => {
        if (left.some((globalId) => globalId.includes(this.#key.id))) this.#resolveLater();
      });
    });
  }

  /**
   * An embedded store has no peers to ask, so it is given the databases of this transaction.
   *
   * @returns The ids that stay in doubt.
   */
  async resolveEmbedded(): Promise<string[]> {
    const left: string[] = [];
    const all = [this.#home, ...this.#others];
    const homes = all.map(({ party }) => party);
    for (const { party, isServer } of all) {
      // A store that cannot list them is closed, or fails the next attempt with a better error.
      const parts = isServer ? [] : await preparedParts(party).catch(() => []);
      const { inDoubt } = await resolveParts(party, parts, homes);
      left.push(...inDoubt.map(({ globalId }) => globalId));
    }
    return left;
  }
}

/** A commit by the body would decide the whole transaction, or leave a part of it out. */
function withoutCommit({
  executor,
  constructor,
  declarations,
}: ExecutorTransaction): ExecutorTransaction {
  const execute: Executor["execute"] = (request, context) => {
    if (request.type !== "commit" && request.type !== "prepare")
      return executor.execute(request, context);
    const message = `the body of transactionAcross must not call ${request.type}; return to commit, or throw to roll back`;
    throw protocolError("BAD_OPTION", message);
  };
  // The database may be of another copy of this package, which knows only its own encoded requests.
  return new (constructor as typeof ExecutorTransaction)(
    new PassedTransaction(executor, execute),
    new Set(),
    declarations,
  );
}

/** Whatever a failed step has done, it is without effect unless the home commits. The attempt may then be repeated. */
function beforeDecision(error: unknown): unknown {
  if (!isKvsError(error) || error.outcome === "none") return error;
  const { code, details } = error;
  const message = `the transaction was rolled back in all databases because of this error: ${withoutCode(error)}`;
  const retryable = isTransient(error) && code !== "DEADLINE_EXCEEDED";
  return new KvsError(code, message, { outcome: "none", retryable, details, cause: error });
}

function isTransient({ code, retryable }: KvsError): boolean {
  return retryable || /^(?:CONNECTION_|NOT_LEADER|DEADLINE_EXCEEDED|SESSION_EXPIRED)/.test(code);
}

/** As `Promise.all`, but it waits for all before it throws. It prefers an error that a retry would not mend. */
async function allOrFirstError<T>(promises: readonly Promise<T>[]): Promise<T[]> {
  const results = await Promise.allSettled(promises);
  const errors = results.flatMap((each): unknown[] => ("reason" in each ? [each.reason] : []));
  if (errors.length > 0)
    throw errors.find((error) => !isKvsError(error) || !isTransient(error)) ?? errors[0];
  return results.map((each) => (each as PromiseFulfilledResult<T>).value);
}
