/**
 * One login on a gateway's connection: its share of the limits, and the databases that it has opened.
 *
 * 1. Each database gets guards of its own. They live as long as anybody holds them, so a cursor or a transaction that
 *    outlives the connection still ends when its rights are revoked.
 * 2. The connection itself holds only the databases that it has used lately: the server keeps only so many open.
 */
import { type KvsError } from "@kvs/env";
import {
  type DatabaseExecutor,
  type Executor,
  type GatewayCommand,
  type GatewayOperation,
  type GatewayUse,
  PassedTransaction,
  type Principal,
  TRANSACTION_TIMEOUT_MS,
  hostedExecutor,
} from "@kvs/protocol/internal";
import { type Caller, guarded } from "../base/guard.ts";
import { type DatabaseLease } from "../connection/open-databases.ts";
import { type Throttle } from "../limits/throttle.ts";
import { type GatewayDependencies } from "./gateway-dependencies.ts";

/** Databases that a connection keeps between its commands. */
const KEPT_MAX = 4;
/** How long it keeps one that it does not use. */
const KEPT_MS = 1000;

type Who = Pick<Caller, "principal" | "client" | "origin" | "end" | "discard">;

export class GatewayLogin {
  readonly principal: Principal;
  readonly owner: string;
  /** Absent where no limit of a caller or an address can apply. */
  readonly throttle: Throttle | undefined;
  readonly #host: GatewayDependencies;
  readonly #own: HeldCaller;
  /** By name, the oldest first. */
  readonly #kept = new Map<string, KeptDatabase>();

  /** @throws {KvsError} `RATE_LIMITED` if the account or the address has all the connections that it may. */
  constructor(host: GatewayDependencies, who: Who) {
    this.#host = host;
    this.principal = who.principal;
    this.owner = String(host.access.ownerOf(who.principal) ?? 0);
    this.#own = new HeldCaller(who, "");
    try {
      this.throttle = host.limiter?.enter(this.#own, false);
    } catch (error) {
      this.#own.release();
      throw error;
    }
    host.operations.connect(this.#own);
  }

  /** As `GatewayClient.track`. */
  track(command: GatewayCommand, beganMs: number): GatewayOperation {
    const subject = { type: "command", command } as const;
    const { database } = command;
    return this.#host.operations.begin({
      type: "request",
      asker: this.#own,
      database,
      subject,
      beganMs,
    });
  }

  /** A database that the connection has used lately. */
  find(database: string): GatewayUse | undefined {
    const kept = this.#kept.get(database);
    if (kept === undefined) return undefined;
    kept.usedMs = undefined;
    return useOf(kept);
  }

  /** @throws {KvsError} `FORBIDDEN`, `UNAUTHENTICATED`; as `AccountView.catchUp`. */
  admit(database: string): Promise<void> | undefined {
    return this.#host.access.admit(new HeldCaller(this.#own, database));
  }

  /** Puts guards in front of a database, and takes over its lease. @throws {KvsError} what a guard refuses the caller with. */
  open(database: string, lease: DatabaseLease): GatewayUse {
    const { cluster, guards } = this.#host;
    const caller = new HeldCaller(this.#own, database);
    try {
      const inner = guarded(cluster.inFrontOf(hostedExecutor(lease.database)), guards, caller);
      const kept: KeptDatabase = { caller, executor: this.#withContext(inner), usedMs: undefined };
      const use = useOf(kept);
      if (this.#own.isHeld && !this.#kept.has(database)) this.#keep(kept);
      return use;
    } finally {
      caller.onEnd(() => lease.release());
      caller.release();
    }
  }

  /** Lets go of the databases that were not used lately; without a time, of all. */
  sweep(nowMs?: number): void {
    for (const kept of this.#kept.values()) {
      if (nowMs === undefined || nowMs - (kept.usedMs ??= nowMs) >= KEPT_MS) this.#drop(kept);
    }
  }

  close(): void {
    this.sweep();
    this.throttle?.abandon();
    this.#own.release();
  }

  #keep(kept: KeptDatabase): void {
    const [oldest] = this.#kept.values();
    if (this.#kept.size >= KEPT_MAX) this.#drop(oldest!);
    kept.caller.hold();
    this.#kept.set(kept.caller.database, kept);
  }

  #drop({ caller }: KeptDatabase): void {
    this.#kept.delete(caller.database);
    caller.release();
  }

  #withContext(inner: DatabaseExecutor): DatabaseExecutor {
    const { principal, throttle } = this;
    const { transactionTimeoutMsMax } = this.#host.limits;
    const passTo =
      (executor: Executor, transaction?: string): Executor["execute"] =>
      (request, context) => {
        const memoryBytes = throttle?.queryMemoryBytes;
        return executor.execute(request, { ...context, principal, memoryBytes, transaction });
      };
    return {
      execute: passTo(inner),
      async begin({ timeoutMs: wanted = TRANSACTION_TIMEOUT_MS, ...options }) {
        const timeoutMs = Math.min(wanted, transactionTimeoutMsMax);
        const transaction = await inner.begin({ ...options, timeoutMs });
        return new PassedTransaction(transaction, passTo(transaction, transaction.id));
      },
    };
  }
}

interface KeptDatabase {
  readonly caller: HeldCaller;
  readonly executor: DatabaseExecutor;
  /** The first sweep after its last use. */
  usedMs: number | undefined;
}

function useOf({ caller, executor }: KeptDatabase): GatewayUse {
  caller.hold();
  return { executor, release: () => caller.release() };
}

/** A caller that ends with the last of its holders. Whoever makes it is the first. */
class HeldCaller implements Caller {
  readonly principal: Principal;
  readonly client: string;
  readonly origin: Caller["origin"];
  readonly database: string;
  readonly end: (error: KvsError) => void;
  readonly discard: Caller["discard"];
  readonly #releases: (() => void)[] = [];
  #holders = 1;

  constructor(who: Who, database: string) {
    this.principal = who.principal;
    this.client = who.client;
    this.origin = who.origin;
    this.database = database;
    this.end = who.end;
    this.discard = who.discard;
  }

  get isHeld(): boolean {
    return this.#holders > 0;
  }

  onEnd(release: () => void): void {
    if (this.isHeld) this.#releases.push(release);
    else release();
  }

  hold(): void {
    this.#holders++;
  }

  release(): void {
    if (--this.#holders === 0) for (const release of this.#releases.splice(0)) release();
  }
}
