/**
 * The guard of a connection whose account is bound to a tenant. Its rights have already refused what concerns others.
 *
 * 1. At the quota of storage it refuses the requests that may add data. A long write gets the quota to ask between its parts, and
 *    an answer that is stored gets the tenant as its owner.
 * 2. It takes the figures of the whole store out of answers.
 * 3. It hides the past of an earlier tenant of the same name, which history and change log may still hold.
 * 4. It lets a tenant have only a part of the transactions that a store can hold open.
 * 5. It names the tenant as the owner of each request and each step of a cursor, so that long work takes turns by tenant.
 */
import { type KvsError, isKvsError, quote } from "@kvs/env/internal";
import {
  type Batches,
  type BeginOptions,
  type DataRequest,
  type DatabaseExecutor,
  type DatabaseStats,
  type Executor,
  OpenBatches,
  PassedTransaction,
  REQUEST_FORMATS,
  type RequestContext,
  type TransactionExecutor,
  protocolError,
  type PolledQuery,
  isWatch,
} from "@kvs/protocol/internal";
import { type Accounts } from "../accounts/account-view.ts";
import { useOf } from "../accounts/tenancy.ts";
import { type TenantRecord } from "../accounts/tenant-rows.ts";
import { GrowthQuota, mayGrowMuch, quotaExceeded } from "./growth-quota.ts";
import { type Meter } from "./meters.ts";
import { type StorageSurvey } from "./storage-survey.ts";
import { type TurnSharing, withTurnOwner } from "./turn-sharing.ts";

/** Rule 4: a tenth. */
const TRANSACTIONS_MAX = 1000;

export interface TenantGuardDependencies {
  readonly accounts: Accounts;
  readonly survey: StorageSurvey;
  /** As it was at the login. Its quotas may change. */
  readonly tenant: TenantRecord;
  readonly meter: Meter;
  readonly turns: TurnSharing;
}

export class TenantGuard implements DatabaseExecutor {
  readonly #inner: DatabaseExecutor;
  readonly #deps: TenantGuardDependencies;

  constructor(inner: DatabaseExecutor, deps: TenantGuardDependencies) {
    this.#inner = inner;
    this.#deps = deps;
  }

  execute(request: DataRequest, context: RequestContext): never {
    return this.#pass(this.#inner, request, context) as never;
  }

  async begin(options: BeginOptions): Promise<TransactionExecutor> {
    const { meter } = this.#deps;
    const isFull = (): boolean =>
      meter.transactions.size + meter.beginningCount >= TRANSACTIONS_MAX;
    if (isFull()) meter.forgetEndedTransactions();
    if (isFull()) {
      const message =
        `this tenant has reached its limit of ${TRANSACTIONS_MAX} open transactions; ` +
        "commit or roll back some of them";
      throw protocolError("TOO_MANY_TRANSACTIONS", message);
    }
    meter.beginningCount++;
    let transaction: TransactionExecutor;
    try {
      transaction = await this.#inner.begin(options);
    } finally {
      meter.beginningCount--;
    }
    meter.transactions.add(transaction);
    const execute = (request: DataRequest, context: RequestContext): unknown => {
      if (REQUEST_FORMATS[request.type].endsTransaction === true)
        meter.transactions.delete(transaction);
      return this.#pass(transaction, request, context);
    };
    return new PassedTransaction(transaction, execute as Executor["execute"]);
  }

  /** Rule 5. */
  readonly #takeTurn = (): void => {
    this.#deps.turns.workFor(this.#deps.meter);
    this.#takeSubjectTurn?.();
  };

  /** Present if the caller is one of the tenant's subjects. All its requests bring the same one. */
  #takeSubjectTurn: (() => void) | undefined;

  #beginTurn({ memoryQuota }: RequestContext): void {
    this.#takeSubjectTurn = memoryQuota?.takeTurn;
    this.#takeTurn();
  }

  readonly #noteWrite = (): void => this.#deps.survey.noteWrite(this.#deps.tenant.name);

  readonly #admitMoment = (version: number): void => {
    const { tenant } = this.#deps;
    if (version <= tenant.afterVersion) throw beforeTenant(tenant);
  };

  #pass(executor: Executor, request: DataRequest, given: RequestContext): unknown {
    const context = given.at === undefined ? given : { ...given, admitMoment: this.#admitMoment };
    this.#beginTurn(context);
    const { kind, isOneValue, answer: format } = REQUEST_FORMATS[request.type];
    if (CONCERNS_STORE.has(request.type)) return this.#narrowed(executor, request, context);
    const isWrite = kind.isWrite || request.type === "awaitIndex";
    if (isWrite) this.#requireStorage(request, context);
    if (mayStoreMore(request)) return this.#charged(executor, request, context);
    const isShort = isWrite || isOneValue === true;
    const answer = executor.execute(
      request,
      isShort ? context : { ...context, onResume: this.#takeTurn },
    );
    if (format.type === "batches")
      return withTurnOwner(new OpenBatches(answer as Batches<unknown>), this.#takeTurn);
    if (isWrite && answer instanceof Promise) answer.then(this.#noteWrite, this.#noteWrite);
    return answer;
  }

  /** Executes a request that may store more than it carries. */
  #charged(executor: Executor, request: DataRequest, context: RequestContext): unknown {
    const { accounts, tenant } = this.#deps;
    const storageQuota =
      mayGrowMuch(request) && accounts.isLeading ? new GrowthQuota(this.#deps) : undefined;
    const answer = executor.execute(request, { ...context, storageQuota, answerOwner: tenant.id });
    const noteWrite =
      storageQuota === undefined ? this.#noteWrite : () => storageQuota.tellSurvey();
    if (answer instanceof Promise) answer.then(noteWrite, noteWrite);
    return answer;
  }

  /** @throws {KvsError} `QUOTA_EXCEEDED`. */
  #requireStorage(request: DataRequest, { write }: RequestContext): void {
    const { accounts, survey, tenant } = this.#deps;
    const max = accounts.tenants.get(tenant.name)?.quotas.storageBytes;
    // Another node sends the client to the leader, whose figures are newer.
    if (max === undefined || !accounts.isLeading) return;
    const storageBytes = this.#storageBytes;
    if (storageBytes < max || useOf(request) !== "belowQuota") return;
    survey.noteWrite(tenant.name); // data may have expired since
    // The first copy of a repeated write may have been allowed.
    const outcome = write?.isRepeated === true ? "unknown" : "none";
    throw quotaExceeded(tenant, storageBytes, max, outcome);
  }

  get #storageBytes(): number {
    const { accounts, tenant } = this.#deps;
    return accounts.usage.ofTenants.get(tenant.name)?.storageBytes ?? 0;
  }

  /** Rules 2 and 3. */
  async #narrowed(
    executor: Executor,
    request: DataRequest,
    context: RequestContext,
  ): Promise<unknown> {
    const { name, afterVersion } = this.#deps.tenant;
    if (request.type === "databases") return [name];
    if (request.type === "stats")
      return ownStats(await executor.execute(request, context), this.#storageBytes);
    if (request.type === "changeRetention")
      return { ...(await executor.execute(request, context)), bytes: 0 };
    if (isWatch(request)) return executor.execute(request, { ...context, afterVersion });
    const recent = <Q extends PolledQuery>(query: Q): Q =>
      query.since !== undefined && query.since.version <= afterVersion
        ? { ...query, since: undefined }
        : query;
    if (request.type === "live") return executor.execute(recent(request), context);
    if (request.type === "liveAll")
      return executor.execute({ ...request, queries: request.queries.map(recent) }, context);
    try {
      return await executor.execute(request, context);
    } catch (error) {
      if (isKvsError(error, "FORBIDDEN")) return false; // a refusal would tell that another account has this operation
      throw error;
    }
  }
}

/** A `modify`, an `increment` or a `commit` may store its answer. */
function mayStoreMore(request: DataRequest): boolean {
  const { type } = request;
  return type === "modify" || type === "increment" || type === "commit" || mayGrowMuch(request);
}

const CONCERNS_STORE: ReadonlySet<string> = new Set([
  "databases",
  "stats",
  "changeRetention",
  "watch",
  "watchKeys",
  "live",
  "liveAll",
  "killOperation",
]);

/** It names each member, so that a new figure of the store stays out. */
function ownStats(stats: DatabaseStats, storageBytes: number): DatabaseStats {
  const { name, collections, version, history } = stats;
  const counts = { open: 0, locks: 0, waits: 0, committed: 0, rolledBack: 0, conflicts: 0 };
  return {
    name,
    collections,
    version,
    diskBytes: storageBytes,
    memoryBytes: 0,
    logBytes: 0,
    openCursors: 0,
    transactions: { ...counts, oldestMs: 0, deadlocks: 0, inDoubt: 0, inDoubtOldestMs: 0 },
    ...(history && {
      history: {
        windowMs: history.windowMs,
        oldestVersion: history.oldestVersion,
        oldestMs: history.oldestMs,
      },
    }),
  };
}

function beforeTenant({ name, afterVersion, createdAtMs }: TenantRecord): KvsError {
  const message = `the tenant ${quote(name)} did not exist at the requested time; read at a later time`;
  const details = { oldestVersion: afterVersion + 1, oldestMs: createdAtMs };
  return protocolError("MOMENT_TOO_OLD", message, { details });
}
