import type { Environment } from "@kvs/env";
import {
  type AnswerTo,
  type DataRequest,
  type Database,
  type DatabaseExecutor,
  type Executor,
  ExecutorDatabase,
  type RequestContext,
} from "@kvs/protocol";

/** Passes a request on to `inner`, or refuses it. */
export type Guard = (request: DataRequest, context: RequestContext, inner: Executor) => unknown;

/** The same database, whose requests pass a guard, also those within transactions. Closing it closes `database`. */
export function guardedDatabase(
  { clock, random }: Pick<Environment, "clock" | "random">,
  database: Database,
  guard: Guard,
): ExecutorDatabase {
  const { executor: inner } = database as ExecutorDatabase; // every database of KVS is one
  const through =
    (target: Executor): Executor["execute"] =>
    <R extends DataRequest>(request: R, context: RequestContext) =>
      guard(request, context, target) as AnswerTo<R>;
  const executor: DatabaseExecutor = {
    execute: through(inner),
    async begin(options) {
      const transaction = await inner.begin(options);
      return {
        get id() {
          return transaction.id;
        },
        get isOpen() {
          return transaction.isOpen;
        },
        get isAwaited() {
          return transaction.isAwaited;
        },
        execute: through(transaction),
      };
    },
  };
  const close = (): Promise<void> => database.close();
  return new ExecutorDatabase(database.name, { clock, random, executor, close });
}
