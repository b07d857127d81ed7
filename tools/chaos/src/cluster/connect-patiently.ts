import { setTimeout as wait } from "node:timers/promises";
import { type ClientOptions, type ConnectedDatabase, connectWith } from "@kvs/client/internal";
import { type Environment, isKvsError } from "@kvs/env";

/** All that a healthy cluster does is done by then, however busy the machine is. */
export const PATIENCE_MS = 90_000;
const CONNECT_TIMEOUT_MS = 2000;
const PAUSE_MS = 50;

/**
 * Connects a client, however many tries it takes.
 *
 * @throws {KvsError} The last refusal, if nobody answers for very long.
 */
export async function connectPatiently(
  environment: Environment,
  url: string,
  options?: ClientOptions,
): Promise<ConnectedDatabase> {
  const endMs = performance.now() + PATIENCE_MS;
  for (;;) {
    try {
      return await connectWith(environment, url, {
        ...options,
        connectTimeoutMs: CONNECT_TIMEOUT_MS,
      });
    } catch (error) {
      if (!isKvsError(error) || performance.now() > endMs) throw error;
      await wait(PAUSE_MS);
    }
  }
}
