/**
 * Makes two transfers from the first server to the second, and waits to be killed: one has stopped before its home's commit, and
 * the other after it. Each writes the key that is named after the request at which it stops.
 */
import { type DataRequest, type ExecutorDatabase, type Executor } from "@kvs/protocol";
import { connect, transactionAcross } from "../../src/index.ts";

const PATIENCE = { timeoutMs: 300_000, connectTimeoutMs: 300_000 };

async function transferUntil(stopAt: string): Promise<void> {
  const databases = await Promise.all(process.argv.slice(2).map((url) => connect(url, PATIENCE)));
  const stopped = Promise.withResolvers<void>();
  const stopping = <E extends Executor>(executor: E): E => {
    const execute = executor.execute.bind(executor);
    const unlessStopped = (request: DataRequest, context: object): unknown =>
      request.type === stopAt ? new Promise(() => stopped.resolve()) : execute(request, context);
    return Object.assign(executor, { execute: unlessStopped });
  };
  for (const { executor } of databases as unknown as ExecutorDatabase[]) {
    const begin = executor.begin.bind(executor);
    stopping(executor).begin = async (options) => stopping(await begin(options));
  }
  const transferring = transactionAcross(databases, async ([from, to]) => {
    await from!.put(stopAt, -1);
    await to!.put(stopAt, 1);
  });
  await Promise.race([stopped.promise, transferring]);
}

process.on("message", () => undefined); // keeps the process alive
await Promise.all([transferUntil("commit"), transferUntil("applyDecision")]);
process.send!("stopped");
