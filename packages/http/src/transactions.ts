import { KvsError, type Outcome, type Random } from "@kvs/env";
import {
  type GatewayUse,
  type HttpCaller,
  type TransactionExecutor,
  type TransactionOptions,
  protocolError,
} from "@kvs/protocol/internal";
import type { Asked, Call } from "./call.ts";
import { withAskedClaims } from "./claims.ts";
import { type Held, Holdings } from "./holdings.ts";

/** Of one account. The database bounds those of all together. */
const TRANSACTIONS_MAX = 100;
/** How long a transaction that has ended between two requests can still tell its caller why. */
const ENDED_MS = 60_000;

interface OpenTransaction extends Held {
  readonly database: string;
  readonly executor: TransactionExecutor;
}

/** The transactions that span several requests. The database rolls back one that is idle for its `timeoutMs`. */
export class Transactions {
  readonly held: Holdings<OpenTransaction>;

  constructor(random: Random) {
    this.held = new Holdings(random);
  }

  /** @returns Its id. @throws {KvsError} `TOO_MANY_TRANSACTIONS`, and as `Database.begin`. */
  async begin(call: Call, options: TransactionOptions): Promise<string> {
    const { caller, exchange } = call.asked;
    const database = call.databaseName;
    const use = await caller.open(database);
    let executor: TransactionExecutor | undefined;
    try {
      executor = await withAskedClaims(use.executor, call.asked.query).begin(options);
      this.#requireRoom(caller); // now, because others may have begun meanwhile
    } catch (error) {
      await end(executor, use);
      throw error;
    }
    let endedAtMs: number | undefined;
    const isOver = (nowMs: number): boolean =>
      !executor.isOpen && nowMs >= (endedAtMs ??= nowMs) + ENDED_MS;
    const release = (): Promise<void> => end(executor, use);
    return this.held.add({ caller, database, executor, isOver, release }, exchange.nodeName);
  }

  /** @throws {KvsError} `TXN_ENDED`. */
  find({ caller, parameters }: Asked, id: string, outcome: Outcome = "none"): TransactionExecutor {
    const found = this.held.find(caller, id);
    if (found === undefined || found.database !== parameters.get("database")) {
      throw transactionGone(outcome);
    }
    return found.executor;
  }

  /** After a request of a transaction. If that has ended, the answer has said so. */
  forgetIfEnded(caller: HttpCaller, id: string): void {
    if (this.held.find(caller, id)?.executor.isOpen !== false) return;
    void this.held.take(caller, id)!.release();
  }

  #requireRoom(caller: HttpCaller): void {
    const hasRoom = (): boolean => this.held.idsOf(caller).length < TRANSACTIONS_MAX;
    if (hasRoom()) return;
    for (const id of this.held.idsOf(caller)) this.forgetIfEnded(caller, id);
    if (hasRoom()) return;
    const message = `the caller has reached its limit of ${TRANSACTIONS_MAX} open transactions; commit or roll back some`;
    throw protocolError("TOO_MANY_TRANSACTIONS", message);
  }
}

async function end(executor: TransactionExecutor | undefined, use: GatewayUse): Promise<void> {
  if (executor !== undefined) await rollBack(executor);
  use.release();
}

/** Does nothing to a transaction that has ended. */
export async function rollBack(executor: TransactionExecutor): Promise<void> {
  try {
    if (executor.isOpen) await executor.execute({ type: "rollback" }, {});
  } catch (error) {
    if (!(error instanceof KvsError)) throw error; // what has failed has ended, too
  }
}

export function transactionGone(outcome: Outcome): KvsError {
  const advice =
    outcome === "none"
      ? "begin a new transaction"
      : "read the data to check whether it was committed, and send commits with an Idempotency-Key";
  const message = `transaction not found for this caller and database: it has ended, timed out, or lost its leader; ${advice}`;
  return new KvsError("TXN_ENDED", message, { outcome });
}
