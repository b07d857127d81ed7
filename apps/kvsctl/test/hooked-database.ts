import { type Environment } from "@kvs/env";
import {
  type DataRequest,
  type Database,
  ExecutorDatabase,
  type HostedDatabase,
  type RequestContext,
  hostedExecutor,
} from "@kvs/protocol/internal";

/** Runs before a request. The request waits for the promise, if the hook returns one. */
export type Hook = (request: DataRequest) => unknown;

/** The database, which calls the hook before it sends each request. */
export function hooked({ clock, random }: Environment, database: Database, hook: Hook): Database {
  const inner = hostedExecutor(database as HostedDatabase);
  const execute = async (request: DataRequest, context: RequestContext): Promise<unknown> => {
    await hook(request);
    return inner.execute(request, context);
  };
  const executor = { execute: execute as never, begin: inner.begin.bind(inner) };
  const close = (): Promise<void> => database.close();
  return new ExecutorDatabase(database.name, { clock, random, executor, close });
}
