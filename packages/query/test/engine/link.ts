import { type CancelSignal, KvsError, type KvsErrorOptions, sleep } from "@kvs/env";
import {
  type DataRequest,
  type Database,
  ExecutorDatabase,
  type Executor,
  type HostedDatabase,
  type RequestContext,
} from "@kvs/protocol";
import { newStorage, withDatabase } from "../fixture.ts";

/** Decides what happens to a request. `send` passes it to the database, and returns the answer. */
export type Fault = (request: DataRequest, send: () => unknown, context: RequestContext) => unknown;

/** Stands for the connection of a client: it records requests, and can fail or delay them. */
export class Link {
  /** A further handle on the database, whose requests pass through this link. */
  readonly database: Database;
  readonly requests: DataRequest[] = [];
  fault: Fault | undefined;

  constructor(database: Database) {
    const { name, environment, executor: inner } = database as ExecutorDatabase;
    const through = (executor: Executor): Executor["execute"] =>
      ((request: DataRequest, context: RequestContext) => {
        const send = (): unknown => executor.execute(request, context);
        this.requests.push(request);
        return this.fault === undefined ? send() : this.fault(request, send, context);
      }) as Executor["execute"];
    this.database = new ExecutorDatabase(name, {
      clock: environment.clock,
      random: environment.random,
      close: async () => {},
      executor: {
        execute: through(inner),
        async begin(options) {
          const tx = await inner.begin(options);
          return {
            id: tx.id,
            execute: through(tx),
            get isOpen() {
              return tx.isOpen;
            },
            get isAwaited() {
              return tx.isAwaited;
            },
          };
        },
      },
    });
  }

  /** Fails the next `count` requests of a type, before they reach the database. */
  refuse(type: DataRequest["type"], error: unknown, count = Infinity): void {
    let left = count;
    this.fault = (request, send) =>
      request.type === type && left-- > 0 ? Promise.reject(error) : send();
  }

  /** Applies a fault to the next request of a type. */
  once(type: DataRequest["type"], fault: (send: () => unknown) => unknown): void {
    this.fault = (request, send) => {
      if (request.type !== type) return send();
      this.fault = undefined;
      return fault(send);
    };
  }

  countOf(type: DataRequest["type"]): number {
    return this.requests.filter((request) => request.type === type).length;
  }
}

export function errorOf(code: string, options?: Partial<KvsErrorOptions>): KvsError {
  return new KvsError(code, "the link has failed", { outcome: "none", ...options });
}

export interface Linked {
  /** The handle that no fault affects. */
  readonly database: HostedDatabase;
  readonly link: Link;
  /** Waits in virtual time. */
  readonly pause: (ms: number) => Promise<void>;
  /** The virtual wall clock. */
  readonly nowMs: () => number;
}

/** Runs a body with a new database and a link to it. */
export function withLink(body: (linked: Linked) => Promise<void>): Promise<void> {
  return withDatabase(newStorage(), (database, { environment: { clock } }) =>
    body({
      database,
      link: new Link(database),
      pause: (ms) => sleep(clock, ms),
      nowMs: () => clock.wallMs(),
    }),
  );
}

/** Returns an object that shows at any time whether a promise has settled, and with what. */
export function track<T>(promise: Promise<T>): { state: string; value?: T; error?: unknown } {
  const tracked = { state: "pending" };
  promise.then(
    (value) => Object.assign(tracked, { state: "resolved", value }),
    (error: unknown) => Object.assign(tracked, { state: "rejected", error }),
  );
  return tracked;
}

/** A signal that is never aborted. It shows the listeners that a call has left on it. */
export function watchedSignal(): CancelSignal & { readonly listeners: ReadonlySet<unknown> } {
  const listeners = new Set<unknown>();
  return {
    aborted: false,
    reason: undefined,
    listeners,
    addEventListener: (_type, listener) => void listeners.add(listener),
    removeEventListener: (_type, listener) => void listeners.delete(listener),
  };
}
