import { Mutex } from "@kvs/env";
import {
  type Batches,
  type BeginOptions,
  type Claims,
  type DataRequest,
  type Executor,
  PassedTransaction,
  REQUEST_FORMATS,
  type RequestContext,
  type TransactionExecutor,
  notUnderRules,
  ownedAnswer,
  requireUnderRules,
} from "@kvs/protocol/internal";
import type { Transaction } from "@kvs/txn";
import { type RuledExecutor, rethrowPlainly } from "./ruled-executor.ts";

/**
 * The options of a ruled transaction. Only a serializable one notices that a lookup has changed. A pessimistic one could lock
 * a hidden document, and a retry could reserve a range of them. Access must not rest on a commit that can still fail.
 */
export function ruledOptions(options: BeginOptions): BeginOptions {
  if (options.joins !== undefined) throw notUnderRules("a transaction across several databases");
  const plain = { retryOf: undefined, followsCommits: false };
  return { ...options, ...plain, isolation: "serializable", mode: "optimistic" };
}

export interface RuledTransactionParts {
  readonly transaction: Transaction;
  /** Answers the requests about the transaction itself, and those that skip the rules. */
  readonly local: TransactionExecutor;
  /** Answers all others. */
  readonly ruled: RuledExecutor;
  readonly claims: Claims;
}

/** Its calls run one after the other, since each may change what the lookups of the next one find. */
export function ruledTransaction({
  transaction,
  local,
  ruled,
  claims,
}: RuledTransactionParts): TransactionExecutor {
  const calls = new Mutex();
  const inOrder = <T>(call: () => T | Promise<T>): Promise<T> =>
    calls.run(call).catch(rethrowPlainly);
  const execute = (request: DataRequest, given: RequestContext): unknown => {
    const { scope, kind, answer } = REQUEST_FORMATS[request.type];
    const skipsRules = given.skipsRules === true && scope === "data";
    if (!skipsRules) requireUnderRules(request);
    if (scope === "transaction") {
      const run = (): unknown => local.execute(request, { ...given, claims: undefined });
      if (request.type === "commit") {
        transaction.isCommitDue = true;
        return inOrder(() => commitCharged(transaction, given, run));
      }
      return request.type === "rollback" && !transaction.isCommitDue ? run() : inOrder(run);
    }
    const start = (): unknown => {
      if (skipsRules) return ownedAnswer(request, local.execute(request, given));
      const context = { ...given, claims };
      return kind.isWrite ? ruled.write(request, context) : ruled.read(request, context);
    };
    if (answer.type !== "batches") return inOrder(start);
    const batches = start() as Batches<unknown>;
    return {
      next: (itemsMax, bytesMax) => inOrder(() => batches.next(itemsMax, bytesMax)),
      close: () => batches.close(),
    } satisfies Batches<unknown>;
  };
  return new PassedTransaction(local, execute as Executor["execute"]);
}

/** Commits within the caller's write budget. A commit that the budget refuses ends the transaction, like any other. */
async function commitCharged(
  transaction: Transaction,
  { chargeCommit }: RequestContext,
  commit: () => unknown,
): Promise<unknown> {
  if (chargeCommit === undefined || !transaction.isOpen || !transaction.hasWrites) return commit();
  let isAllowed = false;
  try {
    return await chargeCommit(transaction.writtenBytes, async () => {
      isAllowed = true;
      return commit();
    });
  } catch (error) {
    if (!isAllowed) await transaction.rollback();
    throw error;
  }
}
