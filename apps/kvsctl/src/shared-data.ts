/** Reaches a folder that an application has open as shared, through the process that owns it. */
import { toHex } from "@kvs/codec/internal";
import { type Environment, isKvsError } from "@kvs/env";
import { withoutLinks } from "@kvs/node/internal";
import { ExecutorDatabase, type HostedDatabase, checkDatabaseName } from "@kvs/protocol/internal";
import { identifyFile } from "@kvs/query/internal";
import { SharedFolder } from "@kvs/sharing";
import { KEY_FLAGS, encryptionOf } from "./commands/encryption.ts";
import type { DataFolder } from "./data-folder.ts";
import { type Guard, guardedDatabase } from "./guarded-database.ts";
import { CommandFailure, type FolderFlags, callersPath } from "./invocation.ts";

/** A person repeats a click soon, long before so many other writes. */
const ANSWERS_MAX = 1000;

/** @returns `undefined` unless the folder is open as shared. @throws {CommandFailure} without the keys of encrypted data. */
export async function joinShared(
  environment: Environment,
  flags: FolderFlags,
): Promise<DataFolder | undefined> {
  const path = withoutLinks(callersPath(flags.dataDir));
  if ((await environment.disk.stat(path))?.type !== "directory") return undefined;
  const request = { store: { path, ...encryptionOf(flags) }, identify: () => identifyFile(path) };
  const shared = await SharedFolder.visit(environment, request).catch((error: unknown) => {
    if (!isKvsError(error, "TXN_KEYS_REQUIRED")) throw error;
    const message = `${flags.dataDir} is encrypted; specify its master keys with ${KEY_FLAGS}`;
    throw new CommandFailure(message, { cause: error });
  });
  if (shared === undefined) return undefined;
  const { clock, random } = environment;
  const keepAnswers = answerKeeper();
  const open = async (name: string): Promise<HostedDatabase> => {
    checkDatabaseName(name);
    const executor = await shared.executor(name);
    const database = new ExecutorDatabase(name, { clock, random, executor, close: async () => {} });
    return guardedDatabase(environment, database, keepAnswers);
  };
  return { open, close: () => shared.close(), served: { databases: { open } } };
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
