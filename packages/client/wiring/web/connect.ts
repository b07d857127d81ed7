import {
  type Environment,
  type Network,
  noTestHooks,
  noTrace,
  sharedLastId,
} from "@kvs/env/internal";
import { rejectWithCallerStack } from "@kvs/protocol/internal";
import { type WebClientOptions, type WebDatabase, connectWeb } from "../../src/web-database.ts";
import { WebClock } from "./web-clock.ts";
import { connectWebSocket } from "./web-connection.ts";
import { webHashes, webRandom } from "./web-crypto.ts";

/**
 * Connects to a server or a cluster over the platform's WebSocket. For a web page, the server's
 * `network.allowed_origins` must include the page's origin.
 *
 * @param url The hosts and the database, as in `kvss://host:port/database`.
 * @throws {KvsError} `CONNECTION_FAILED` if no host responds. Other codes describe other problems.
 *
 * @example
 * ```ts
 * const db = await connect("kvss://db.example.com:443/app", { jwt: () => session.token() });
 * await db.kv.put("greeting", { text: "hello" });
 * await db.close();
 * ```
 */
export function connect(url: string, options: WebClientOptions = {}): Promise<WebDatabase> {
  const clock = new WebClock();
  // A client uses no disk and no ciphers, listens nowhere, and here compresses nothing.
  const environment = {
    clock,
    random: webRandom,
    lastId: sharedLastId(globalThis),
    network: {
      connect: (to, { timeoutMs = 5000 } = {}) => connectWebSocket(clock, to, timeoutMs),
    } as Network,
    hashes: webHashes,
    trace: noTrace,
    hooks: noTestHooks,
  } as Partial<Environment> as Environment;
  return connectWeb(environment, url, options).catch(rejectWithCallerStack);
}
