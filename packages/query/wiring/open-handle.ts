import { type Environment, applicationTracer } from "@kvs/env/internal";
import { type DatabaseExecutor, ExecutorDatabase, TracedExecutor } from "@kvs/protocol/internal";

/** The database that `open` returns. Its calls join the application's trace. */
export function openHandle(
  { clock, random }: Environment,
  database: string,
  inner: DatabaseExecutor,
  close: () => Promise<void>,
): ExecutorDatabase {
  const tracer = applicationTracer(clock, globalThis);
  const executor = new TracedExecutor(inner, { tracer, database, kind: "client" });
  return new ExecutorDatabase(database, { clock, random, executor, close });
}
