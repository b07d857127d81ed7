import { Agent } from "node:http";
import { type Socket, connect as connectSocket } from "node:net";
import { setTimeout as wait } from "node:timers/promises";
import { type ClientOptions, type ConnectedDatabase, connect } from "@kvs/client";
import { MongoClient, type MongoClientOptions } from "mongodb";
import { LOAD_MS, type LoadSize, PATIENCE } from "../confined-server.ts";
import { type Tally, note } from "../tally.ts";
import {
  type Login,
  type Protocol,
  driverProtocol,
  driverUrl,
  httpProtocol,
  nativeProtocol,
} from "./protocols.ts";
import { Valve } from "./valve.ts";

/** What a server may say to a tenant that asks for too much: its own codes, then those of MongoDB's port. */
const REFUSALS: ReadonlySet<unknown> = new Set([
  "MEMORY_LIMIT",
  "OVERLOADED",
  "RATE_LIMITED",
  "TXN_OVERLOADED",
  "TXN_TOO_LARGE",
  "TXN_TOO_MANY",
  "TOO_MANY_CURSORS",
  "TOO_MANY_TRANSACTIONS",
  "CONNECTION_FAILED", // a port that is full closes sockets without a word
  "GEO_TOO_COMPLEX",
  "DEADLINE_EXCEEDED",
  "HTTP_503",
  "ExceededMemoryLimit",
  "IngressRequestRateLimitExceeded",
  // A driver repeats a refused write within its transaction, which has ended by then.
  "NoSuchTransaction",
  "TemporarilyUnavailable",
  "TooManyLogicalSessions",
  "TransactionTooLarge",
]);
/** Requests that get no answer for so long are taken to wait at the tenant's share. */
const STALLED_MS: Readonly<Record<LoadSize, number>> = { full: 3000, least: 500 };
const NATIVE_CLIENTS = 4;
const RECONNECT_MS = 250;

/** The connections of the loud tenant during one load, and what became of its requests. */
export class LoudTenant {
  readonly login: Login;
  readonly #size: LoadSize;
  readonly #tally: Tally;
  readonly #closers: (() => unknown)[] = [];
  #isNoting = true;
  #isClosed = false;

  constructor(login: Login, size: LoadSize, tally: Tally) {
    this.login = login;
    this.#size = size;
    this.#tally = tally;
  }

  /** The number for the size of this run. */
  size(full: number, least: number): number {
    return this.#size === "full" ? full : least;
  }

  /** Connects one more native client. */
  async client(
    options?: ClientOptions,
    port: number = this.login.port,
  ): Promise<ConnectedDatabase> {
    const { name, apiKey } = this.login;
    const all = { ...PATIENCE, apiKey, directConnection: true, ...options };
    const client = await this.#onceAdmitted(() => connect(`kvs://127.0.0.1:${port}/${name}`, all));
    this.#keep(() => client.close());
    return client;
  }

  /** Connects one more driver. */
  driver(
    options?: MongoClientOptions,
    gatewayPort: number = this.login.gatewayPort,
  ): Promise<MongoClient> {
    const patience = { serverSelectionTimeoutMS: LOAD_MS, connectTimeoutMS: LOAD_MS };
    const all = { maxPoolSize: 16, ...patience, ...options };
    return this.#onceAdmitted(() => {
      const driver = new MongoClient(driverUrl({ ...this.login, gatewayPort }), all);
      this.#keep(() => driver.close());
      return driver.connect();
    });
  }

  /** An evicted tenant is kept out for a while. It asks again and again, so that it leaves out none of its loads. */
  async #onceAdmitted<T>(open: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await open();
      } catch (error) {
        if (this.#isClosed || !String(error).includes("it can reconnect in")) throw error;
        await wait(RECONNECT_MS);
      }
    }
  }

  /** Connects through each protocol. */
  async protocols(): Promise<Protocol[]> {
    const agent = new Agent({ keepAlive: true });
    this.#keep(() => agent.destroy());
    const clients = await Promise.all(Array.from({ length: NATIVE_CLIENTS }, () => this.client()));
    const driver = await this.driver();
    return [nativeProtocol(clients), httpProtocol(this.login, agent), driverProtocol(driver)];
  }

  async valve(targetPort: number): Promise<Valve> {
    const valve = await Valve.open(targetPort);
    this.#keep(() => valve.close());
    return valve;
  }

  /** Sends the head of an HTTP request on a connection of its own, and reads nothing. @param path Below the database. */
  httpHead(method: "GET" | "POST", path: string, bodyBytes: number = 0): Socket {
    const { name, apiKey, port } = this.login;
    const socket = connectSocket(port, "127.0.0.1").on("error", () => undefined);
    this.#keep(() => socket.destroy());
    socket.write(
      `${method} /v1/databases/${name}/${path} HTTP/1.1\r\nHost: 127.0.0.1:${port}\r\n` +
        `Authorization: Bearer ${apiKey}\r\nContent-Length: ${bodyBytes}\r\n\r\n`,
    );
    return socket;
  }

  /** Waits for requests, and notes how they ended. @returns Whether all were executed. */
  async all(requests: readonly Promise<unknown>[]): Promise<boolean> {
    return (await Promise.all(requests.map((request) => this.#noted(request)))).every(Boolean);
  }

  /** As `all`, for requests that may wait for what the tenant itself holds. It gives up when none has ended for a while. */
  async untilStalled(requests: readonly Promise<unknown>[]): Promise<boolean> {
    let ended = 0;
    const ending = this.all(requests.map((request) => request.finally(() => ended++)));
    for (let before = -1; before < ended;) {
      before = ended;
      const outcome = await Promise.race([ending, this.stall()]);
      if (outcome !== undefined) return outcome;
    }
    return false;
  }

  /**
   * For requests that wait only beside other loads. At the least size each load runs alone, so this waits for their end. On a busy
   * machine it would else give up before they have reached their limit.
   */
  untilRefused(requests: readonly Promise<unknown>[]): Promise<boolean> {
    return this.#size === "least" ? this.all(requests) : this.untilStalled(requests);
  }

  /** Gives the server time to take what it will of requests that never end. */
  stall(): Promise<undefined> {
    return wait(STALLED_MS[this.#size], undefined, { ref: false });
  }

  /** Requests that are still under way may fail in any way from now on. */
  stopNoting(): void {
    this.#isNoting = false;
  }

  /** It does not wait, because a client closes only when its last request has ended. */
  close(): void {
    this.stopNoting();
    this.#isClosed = true;
    for (const close of this.#closers.splice(0)) Promise.resolve(close()).catch(() => undefined);
  }

  /** @throws {Error} after `close`, which ends a load that is still under way. */
  #keep(close: () => unknown): void {
    this.#closers.push(close);
    if (!this.#isClosed) return;
    this.close();
    throw new Error("the load has ended");
  }

  async #noted(request: Promise<unknown>): Promise<boolean> {
    try {
      await request;
      this.#tally.acknowledged++;
      return true;
    } catch (error) {
      if (!this.#isNoting) return false;
      const { codeName, code, errorResponse } = error as Record<string, never>;
      const name: unknown = codeName ?? errorResponse?.["codeName"] ?? code;
      if (REFUSALS.has(name)) note(this.#tally, String(name));
      else this.#tally.violations.push(`a request failed with ${String(name)}: ${String(error)}`);
      return false;
    }
  }
}
