/**
 * Keeps one connection to the rights of its principal, as they are at each moment.
 *
 *   request ──rights?──▶ database ──(waits for a leader, a page, a lock)──▶ answer ──rights?──▶ client
 *
 * 1. An answer that was waited for is checked again. The data may have become newer meanwhile, and the accounts are never
 *    older than the data: so nothing of a version after a revocation is shown under the rights from before it.
 * 2. The same holds for each step of a cursor or a copy.
 * 3. A transaction is rolled back once a right is lost with which it has written.
 * 4. Writes that have begun are counted, so that the change that revokes their right can wait for their end.
 * 5. A node that does not lead catches up before it refuses: the right may have been granted just now.
 * 6. What the ordinary rights do not allow goes to a second guard, if the caller has the access `ruled`. All that passes that
 *    guard has the caller's claims. A request or a transaction stays with its guard, so one that has begun without rules ends
 *    when only `ruled` is left.
 * 7. A transaction that may come to need the rules begins at the second guard. Each of its requests is decided as it would be
 *    outside. One that the ordinary rights allow passes both guards and skips the rules, so rules 1 to 4 hold for those rights.
 * 8. A change of the rights ends the wait of each feed, so that rule 1 refuses it at once.
 */
import { toHex } from "@kvs/codec/internal";
import {
  CancelSource,
  type Clock,
  FreshSet,
  type KvsError,
  eitherSignal,
  isKvsError,
} from "@kvs/env/internal";
import {
  type AnswerTo,
  type Batches,
  type BeginOptions,
  type DataRequest,
  type DatabaseExecutor,
  type Executor,
  OpenBatches,
  PassedTransaction,
  type Principal,
  REQUEST_FORMATS,
  type RequestContext,
  type RequestOf,
  type TransactionExecutor,
  isWatch,
  ownedAnswer,
} from "@kvs/protocol/internal";
import { type Accounts } from "../accounts/account-view.ts";
import {
  type Need,
  type Reached,
  type Rights,
  reachedBy,
  rightsKeyOf,
} from "../accounts/rights.ts";
import { type Caller } from "../base/guard.ts";
import {
  forbidden,
  loggedOut,
  noRightIn,
  shownAnswer,
  shownError,
  withOutcome,
} from "./refusals.ts";

export interface RightsGuardDependencies {
  readonly clock: Clock;
  readonly accounts: Accounts | undefined;
  /** As `NumberedWrite.owner`. */
  readonly owner: number | undefined;
  /** `undefined` if the principal is void. */
  readonly rightsOf: (principal: Principal) => Rights | undefined;
  /** Makes the executor that gives requests the claims of the caller. */
  readonly ruled: () => DatabaseExecutor;
  /** Takes the end of the writes that began under earlier rights. */
  readonly outlasting: (writes: Promise<void>) => void;
}

type Guarded = Pick<Caller, "principal" | "database" | "end" | "onEnd">;

/** How long a connection that has made itself void stays, so that the answer to that request can leave. */
const LAST_ANSWER_MS = 1000;
/** Kinds of writes that are remembered of a transaction. With more, any change of the caller's rights ends it. */
const WRITTEN_MAX = 256;
const PRUNE_TRANSACTIONS = 64;
/** The operations that the access `ruled` allows in a transaction. */
const RULED_READS = ["fetch", "find", "count", "distinct"] as const;
const RULED_OPERATIONS = [...RULED_READS, "insert", "update", "remove", "modify"] as const;

/** The writes whose responses show stored data. */
const SHOWING_WRITES: ReadonlySet<string> = new Set(["modify", "claimJobs", "increment"]);

/** The writes that began under one version of a connection's rights, and have not ended. */
interface WritesUnderWay {
  count: number;
  ended?: () => void;
}

/** What is known of an open transaction. */
interface Watched {
  readonly transaction: TransactionExecutor;
  /** What its writes have reached, by `rightsKeyOf`. */
  readonly written: Map<string, readonly Reached[]>;
  /** Why it was rolled back. */
  refusal?: KvsError;
}

export class RightsGuard implements DatabaseExecutor {
  /** That of the caller, with the stamp of a password that was set on this connection. */
  principal: Principal;
  readonly #caller: Guarded;
  readonly #inner: DatabaseExecutor;
  readonly #deps: RightsGuardDependencies;
  readonly #accounts: Pick<Accounts, "revision" | "isLeading" | "isComplete">;
  #revision: number;
  /** `undefined` once the principal is void, which is for good. */
  #rights: Rights | undefined;
  #writes: WritesUnderWay = { count: 0 };
  readonly #transactions = new FreshSet<Watched>();
  /** Rule 6. */
  #ruled: RightsGuard | undefined;
  /** Rule 8. */
  #rightsChange = new CancelSource();
  #pruneAt = PRUNE_TRANSACTIONS;
  /** Changes of the accounts that this connection waits for. */
  readonly #changes = new Set<RequestOf<"changeAccounts">>();

  /** @throws {KvsError} `UNAUTHENTICATED` if the principal is void. */
  constructor(inner: DatabaseExecutor, caller: Guarded, deps: RightsGuardDependencies) {
    this.#caller = caller;
    this.principal = caller.principal;
    this.#inner = inner;
    this.#deps = deps;
    this.#accounts = deps.accounts ?? { revision: 0, isLeading: true, isComplete: true };
    this.#revision = this.#accounts.revision;
    this.#rights = deps.rightsOf(caller.principal);
    if (this.#rights === undefined) throw loggedOut(caller.principal);
  }

  execute<R extends DataRequest>(
    request: R,
    context: RequestContext,
  ): AnswerTo<R> | Promise<AnswerTo<R>> {
    if (this.#needsRules(request, context)) return this.#ruledGuard().execute(request, context);
    const refusal = this.#refusalOf(request);
    const mayBeBehind = context.consistency !== undefined || request.type === "stats";
    if (refusal !== undefined || (mayBeBehind && !this.#accounts.isComplete)) {
      return this.#reconsider(request, context) as AnswerTo<R>;
    }
    return this.#pass(this.#inner, request, context) as AnswerTo<R>;
  }

  async begin(options: BeginOptions): Promise<TransactionExecutor> {
    const isRuled = this.#mayNeedRules(options);
    if (isRuled && !this.#rights!.hasAny) return this.#ruledGuard().begin(options);
    // On another node the database refuses, and names the leader.
    const before = this.#accounts.isLeading ? this.#refusalOfTransactions() : undefined;
    if (before !== undefined) throw before;
    const transaction = await (isRuled ? this.#ruledGuard() : this.#inner).begin(options);
    const watched: Watched = { transaction, written: new Map() };
    this.#watch(watched);
    this.#check(watched);
    if (watched.refusal !== undefined) throw watched.refusal;
    const execute = (request: DataRequest, context: RequestContext): unknown =>
      isRuled
        ? this.#withinRuled(watched, request, context)
        : this.#within(watched, request, context);
    return new PassedTransaction(transaction, execute as Executor["execute"]);
  }

  /** Works the rights out again if the accounts have changed, and ends what they no longer allow. */
  refresh(): void {
    if (this.#revision === this.#accounts.revision) return;
    this.#revision = this.#accounts.revision;
    if (this.#rights === undefined) return;
    this.#adoptOwnPassword();
    const rights = this.#deps.rightsOf(this.principal);
    if (rights === this.#rights) return;
    this.#rights = rights;
    this.#ruled?.refresh();
    this.#rightsChange.cancel();
    this.#rightsChange = new CancelSource();
    const writes = this.#writes;
    this.#writes = { count: 0 };
    if (writes.count > 0) this.#deps.outlasting(new Promise((ended) => (writes.ended = ended)));
    for (const watched of this.#transactions) this.#check(watched);
    if (rights === undefined && this.#changes.size === 0) this.#end();
    const halt = rights?.tenancy?.halt();
    if (halt !== undefined) this.#caller.end(halt);
  }

  /** Claims that the caller has chosen itself need the ordinary rights. */
  #needsRules(request: DataRequest, { claims }: RequestContext): boolean {
    if (this.#revision !== this.#accounts.revision) this.refresh();
    if (this.#rights?.underRules === undefined || claims !== undefined) return false;
    return this.#rights.missingFor(request) !== undefined;
  }

  /** Whether a transaction may get a request that only the access `ruled` allows. */
  #mayNeedRules({ claims, readOnly }: BeginOptions): boolean {
    this.refresh();
    const rights = this.#rights;
    if (rights?.underRules === undefined || claims !== undefined) return false;
    return (readOnly === true ? RULED_READS : RULED_OPERATIONS).some(
      (each) => !rights.allows(each),
    );
  }

  /** The first guard alone follows the principal, and ends the connection. */
  #ruledGuard(): RightsGuard {
    if (this.#ruled !== undefined) return this.#ruled;
    const { principal, database } = this.#caller;
    const caller = { principal, database, end: nothing, onEnd: nothing };
    const rightsOf = (): Rights | undefined => {
      this.refresh();
      return this.#rights?.underRules ?? this.#rights;
    };
    return (this.#ruled = new RightsGuard(this.#deps.ruled(), caller, { ...this.#deps, rightsOf }));
  }

  #end(): void {
    this.#caller.end(loggedOut(this.principal));
  }

  #refusalOf(request: DataRequest): KvsError | undefined {
    if (this.#revision !== this.#accounts.revision) this.refresh();
    if (this.#rights === undefined) return loggedOut(this.principal);
    const refusal = this.#rights.tenancy?.refusalOf(request);
    if (refusal !== undefined) return refusal;
    return this.#forbidden(this.#rights.missingFor(request));
  }

  #forbidden(missing: Need | undefined): KvsError | undefined {
    return missing && forbidden(this.#caller, missing);
  }

  /** Decides with accounts that are as new as the leader's. */
  #reconsider(request: DataRequest, context: RequestContext): unknown {
    const decide = (): unknown => {
      if (this.#needsRules(request, context)) return this.#ruledGuard().execute(request, context);
      const refusal = this.#refusalOf(request);
      if (refusal === undefined) return this.#pass(this.#inner, request, context);
      // The first copy of a repeated write may have been allowed.
      throw context.write?.isRepeated === true ? withOutcome(refusal, "unknown") : refusal;
    };
    if (this.#accounts.isLeading || this.#rights === undefined) return decide();
    // The bytes of a synchronous answer are views, which would not outlast the promise.
    const linearizable = (): unknown => ownedAnswer(request, decide());
    return this.#deps.accounts!.catchUp().then(linearizable);
  }

  /** Executes a request that is allowed now. */
  #pass(executor: Executor, request: DataRequest, context: RequestContext): unknown {
    const { kind, answer: format } = REQUEST_FORMATS[request.type];
    if (kind.isWrite) return this.#write(executor, request, context);
    const answer = executor.execute(request, isWatch(request) ? this.#watching(context) : context);
    if (format.type === "batches") return this.#checkedSteps(request, answer as Batches<unknown>);
    if (answer instanceof Promise) return this.#checkedLater(request, answer);
    return request.type === "get" ? answer : shownAnswer(this.#rights!, request, answer);
  }

  #watching(context: RequestContext): RequestContext {
    return { ...context, signal: eitherSignal(this.#rightsChange.signal, context.signal) };
  }

  #checkedLater(request: DataRequest, answer: Promise<unknown>): Promise<unknown> {
    return answer.then(
      (value) => {
        const refusal = this.#refusalOf(request);
        if (refusal !== undefined) throw refusal;
        return shownAnswer(this.#rights!, request, value);
      },
      (error: unknown) => this.#fail(request, error),
    );
  }

  #checkedSteps(request: DataRequest, opening: Batches<unknown>): Batches<unknown> {
    const batches = new OpenBatches(opening);
    const requireRight = (): void => {
      const refusal = this.#refusalOf(request);
      if (refusal !== undefined) throw refusal;
    };
    return {
      next: async (itemsMax, bytesMax) => {
        requireRight();
        const step = batches.next(itemsMax, bytesMax);
        const batch = await step.catch((error: unknown) => this.#fail(request, error));
        requireRight();
        return batch;
      },
      close: () => batches.close(),
    };
  }

  #write(executor: Executor, request: DataRequest, given: RequestContext): unknown {
    const context = this.#owned(given);
    if (request.type === "changeAccounts") return this.#changeAccounts(request, context);
    const done = executor.execute(request, context);
    // These wait for the writes that are counted here.
    if (request.type === "changeTenant" || request.type === "moveTenant") return done;
    if (request.type === "put" && !(done instanceof Promise)) return done; // noted in a transaction
    const answer = Promise.resolve<unknown>(done);
    const writes = this.#writes;
    writes.count++;
    return answer.then(
      (value) => {
        if (--writes.count === 0) writes.ended?.();
        // The answers of other writes show no data, and their callers need to know that they took effect.
        if (!SHOWING_WRITES.has(request.type)) return value;
        const refusal = this.#refusalOf(request);
        if (refusal !== undefined) throw withOutcome(refusal, "unknown");
        return shownAnswer(this.#rights!, request, value);
      },
      (error: unknown) => {
        if (--writes.count === 0) writes.ended?.();
        return this.#fail(request, error, context.write?.isRepeated);
      },
    );
  }

  /** The context with what its session has to know of its owner. */
  #owned(context: RequestContext): RequestContext {
    const { owner } = this.#deps;
    if (context.retryable !== undefined && !this.#rights!.writesAnywhere)
      return { ...context, retryable: { ...context.retryable, isReadOnly: true } };
    if (owner === undefined || context.write === undefined) return context;
    const { session, sequence, floor, isRepeated } = context.write;
    return { ...context, write: { session, sequence, floor, isRepeated, owner } };
  }

  /** Errors may name what is stored, so they are checked like answers. */
  #fail(request: DataRequest, error: unknown, isRepeated = false): never {
    if (!isKvsError(error)) throw error;
    const refusal = this.#refusalOf(request);
    // The client does not try again after a refusal, so it cannot learn what became of the first copy.
    const outcome = isRepeated && error.outcome === "none" ? "unknown" : error.outcome;
    if (refusal !== undefined) throw withOutcome(refusal, outcome);
    throw shownError(this.#rights!, request, error);
  }

  /** Not counted among the writes: it waits for them. */
  async #changeAccounts(
    request: RequestOf<"changeAccounts">,
    context: RequestContext,
  ): Promise<unknown> {
    this.#changes.add(request);
    try {
      return await this.#inner.execute(request, context);
    } finally {
      this.refresh();
      this.#changes.delete(request);
      if (this.#rights === undefined && this.#changes.size === 0) {
        const timer = this.#deps.clock.schedule(LAST_ANSWER_MS, () => this.#end());
        this.#caller.onEnd(() => timer.cancel());
      }
    }
  }

  /** A new password voids the user's connections, except for the one that has set it. */
  #adoptOwnPassword(): void {
    const { type, name } = this.principal;
    const user = type === "user" ? this.#deps.accounts?.user(name) : undefined;
    if (user?.scram === undefined) return;
    for (const { change } of this.#changes) {
      const { storedKey } = change.verifier ?? {};
      if (change.name !== user.name || storedKey === undefined) continue;
      if (toHex(storedKey) !== toHex(user.scram.storedKey)) continue;
      this.principal = { ...this.principal, stamp: user.stamp };
    }
  }

  /** Rule 7. */
  #withinRuled(watched: Watched, request: DataRequest, context: RequestContext): unknown {
    if (this.#needsRules(request, context) && watched.refusal === undefined)
      return watched.transaction.execute(request, context);
    return this.#within(watched, request, { ...context, skipsRules: true });
  }

  #within(watched: Watched, request: DataRequest, context: RequestContext): unknown {
    const { transaction, written } = watched;
    const { type } = request;
    if (type === "rollback") {
      this.#transactions.delete(watched);
      return transaction.execute(request, context);
    }
    const refusal = this.#refusalOf(request);
    const { access, endsTransaction: isEnd } = REQUEST_FORMATS[type];
    if (isEnd && refusal !== undefined) this.#rollBack(watched, refusal);
    if (watched.refusal !== undefined) throw watched.refusal;
    if (refusal !== undefined) throw refusal;
    if (isEnd) this.#transactions.delete(watched);
    else if (access !== "read" && written.size < WRITTEN_MAX) {
      const key = rightsKeyOf(request);
      if (!written.has(key)) written.set(key, reachedBy(request));
    }
    return this.#pass(transaction, request, context);
  }

  #refusalOfTransactions(): KvsError | undefined {
    this.refresh();
    if (this.#rights === undefined) return loggedOut(this.principal);
    const halt = this.#rights.tenancy?.halt();
    if (halt !== undefined) return halt;
    const mayUse = this.#rights.hasAny && this.principal.type !== "node";
    return mayUse ? undefined : noRightIn(this.#caller);
  }

  /** Rolls a transaction back unless the rights still cover all that it has written. */
  #check(watched: Watched): void {
    const { written } = watched;
    let refusal = this.#refusalOfTransactions();
    if (written.size > 0) refusal ??= this.#rights!.tenancy?.refusalOfWrites();
    for (const reached of written.values())
      refusal ??= this.#forbidden(this.#rights!.missingAmong(reached));
    if (written.size >= WRITTEN_MAX) refusal ??= forbidden(this.#caller, { operation: "batch" });
    if (refusal !== undefined) this.#rollBack(watched, refusal);
  }

  #rollBack(watched: Watched, refusal: KvsError): void {
    watched.refusal ??= refusal;
    this.#transactions.delete(watched);
    const ended = Promise.resolve(watched.transaction.execute({ type: "rollback" }, {}));
    ended.catch(() => undefined); // what failed has ended, too
  }

  /** Transactions also end by timeouts and conflicts, of which the guard is not told. */
  #watch(watched: Watched): void {
    this.#transactions.add(watched);
    if (this.#transactions.size < this.#pruneAt) return;
    for (const each of this.#transactions) {
      if (!each.transaction.isOpen) this.#transactions.delete(each);
    }
    this.#pruneAt = Math.max(PRUNE_TRANSACTIONS, 2 * this.#transactions.size);
  }
}

function nothing(): void {}
