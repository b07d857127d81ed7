import {
  type DataRequest,
  type Database,
  type DatabaseExecutor,
  type Executor,
  ExecutorDatabase,
  PassedTransaction,
  type RequestType,
} from "@kvs/protocol/internal";

/** A database whose requests of one type pass `intercept`, which may send them or not. */
export function intercepted(
  database: Database,
  type: RequestType,
  intercept: (send: () => Promise<unknown>, request: DataRequest) => Promise<unknown>,
): Database {
  const { executor: inner, environment } = database as ExecutorDatabase;
  const around = (target: Executor): Executor["execute"] =>
    ((request, context) =>
      request.type === type
        ? intercept(async () => target.execute(request, context), request)
        : target.execute(request, context)) as Executor["execute"];
  const executor: DatabaseExecutor = {
    execute: around(inner),
    async begin(options) {
      const transaction = await inner.begin(options);
      return new PassedTransaction(transaction, around(transaction));
    },
  };
  return new ExecutorDatabase(database.name, { ...environment, executor, close: async () => {} });
}

/** How many decisions the store keeps, apart from those that it is about to remove. */
export async function decisionCount(database: Database): Promise<number> {
  const { executor } = database as ExecutorDatabase;
  return (await executor.execute({ type: "listDecisions", after: undefined }, {})).length;
}
