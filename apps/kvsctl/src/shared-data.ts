/** Reaches a folder that an application has open as shared, through the process that owns it. */
import { toHex } from "@kvs/codec/internal";
import { type Environment, isKvsError } from "@kvs/env";
import { ExecutorDatabase, type HostedDatabase, checkDatabaseName } from "@kvs/protocol/internal";
import { identifyFile } from "@kvs/query/internal";
import { SharedFolder } from "@kvs/sharing";
import type { StoreOptions } from "@kvs/txn";
import type { DataFolder } from "./data-folder.ts";
import { type Guard, guardedDatabase } from "./guarded-database.ts";

/** A person repeats a click soon, long before so many other writes. */
const ANSWERS_MAX = 1000;

/** @returns `undefined` unless the folder is open as shared. */
export async function joinShared(
  environment: Environment,
  store: Pick<StoreOptions, "path" | "encryption">,
): Promise<DataFolder | undefined> {
  const identify = (): ReturnType<typeof identifyFile> => identifyFile(store.path);
  const shared = await SharedFolder.visit(environment, { store, identify });
  if (shared === undefined) return undefined;
  const { clock, random } = environment;
  const keepAnswers = answerKeeper();
  const open = async (name: string): Promise<HostedDatabase> => {
    checkDatabaseName(name);
    const executor = await shared.executor(name);
    const database = new ExecutorDatabase(name, { clock, random, executor, close: async () => {} });
    return guardedDatabase(environment, database, keepAnswers);
  };
  return { isShared: true, open, close: () => shared.close(), served: { databases: { open } } };
}

interface KeptAnswer {
  readonly version: number;
  readonly answer: Uint8Array | undefined;
}

/**
 * The console sends each write with an `Idempotency-Key`, whose answer a server stores in the commit. That has no form on
 * the wire (`RequestContext.retryable`). Every repetition comes to this process, so it keeps the answers in its memory.
 */
function answerKeeper(): Guard {
  const kept = new Map<string, Promise<KeptAnswer>>();
  const keep = (key: string, answer: Promise<KeptAnswer>): void => {
    kept.set(key, answer);
    if (kept.size > ANSWERS_MAX) kept.delete(kept.keys().next().value!);
  };
  return (request, context, inner) => {
    const { retryable } = context;
    if (request.type !== "commit" || retryable === undefined)
      return inner.execute(request, context);
    const { answer, recall } = retryable;
    const key = toHex(retryable.session);
    if (recall === undefined) {
      const committed = Promise.resolve(inner.execute(request, context));
      const outcome = committed.then((version) => ({ version, answer }));
      keep(key, outcome);
      outcome.catch(
        (error: unknown) => isKvsError(error) && error.outcome === "none" && kept.delete(key),
      );
      return outcome.then(({ version }) => version);
    }
    if (!kept.has(key) && answer !== undefined) keep(key, Promise.resolve({ version: 0, answer }));
    return Promise.resolve(kept.get(key)).then((found) => {
      recall(found?.answer);
      return found?.version ?? 0;
    });
  };
}
