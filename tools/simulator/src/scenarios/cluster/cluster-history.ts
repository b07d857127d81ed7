import {
  checkLinearizability,
  checkSerializability,
  isForbidden,
  keyValueModel,
  type KeyValueOperation,
  type TimedOperation,
  validateHistory,
} from "@kvs/sim/internal";
import { TimedHistory } from "../timed-history.ts";

/** Operations on one key; more make the search long. */
const OPERATIONS_PER_KEY_MAX = 200;

/** An operation on one key, before, while and after it is answered. */
interface KeyRecord {
  readonly process: number;
  readonly invokedAt: number;
  operation: KeyValueOperation;
  completedAt: number;
  /** Whether it certainly had no effect, and says nothing. */
  isVoid: boolean;
}

/** One open operation on a key. */
export interface OpenKeyCall {
  /** @param answer The operation with all that is known of it now. */
  done(answer: KeyValueOperation): void;
  /** It had no effect. */
  failed(): void;
}

/**
 * What clients did, twice: operations on single keys with versions, conditions and refusals; and, in the
 * neutral form, registers and transactions, which are judged together.
 */
export class ClusterHistory extends TimedHistory {
  readonly #keys: KeyRecord[] = [];
  readonly #counts = new Map<string, number>();

  /** Whether a key may be used once more. */
  hasRoom(key: string): boolean {
    return (this.#counts.get(key) ?? 0) < OPERATIONS_PER_KEY_MAX;
  }

  /** Notes that a client asks something of one key. */
  ask(process: number, operation: KeyValueOperation): OpenKeyCall {
    const { key } = operation;
    this.#counts.set(key, (this.#counts.get(key) ?? 0) + 1);
    // What is asked may happen at any time from now on, or never; a read says nothing until it is answered.
    const isVoid = operation.type === "get";
    const invokedAt = this.nowNs();
    const record: KeyRecord = { process, invokedAt, operation, completedAt: Infinity, isVoid };
    this.#keys.push(record);
    return {
      done: (answer) => {
        record.operation = answer;
        record.completedAt = this.nowNs();
        record.isVoid = false;
      },
      failed: () => {
        record.isVoid = true;
      },
    };
  }

  /** What is wrong with it, if anything. */
  violations(): string[] {
    return [...this.#judgeKeys(), ...this.#judgeTransactions()];
  }

  #judgeKeys(): string[] {
    const operations = this.#keys.filter(({ isVoid }) => !isVoid);
    const timed: readonly TimedOperation<KeyValueOperation>[] = operations;
    const { verdict, violation, unknownKeys } = checkLinearizability(keyValueModel, timed);
    if (verdict === "violation") return [`a key is not linearizable: ${violation!.text}`];
    if (verdict === "linearizable") return [];
    return [`the history of ${unknownKeys.join()} is too long to judge`];
  }

  #judgeTransactions(): string[] {
    validateHistory(this.events, { emptyStart: this.hasRead });
    return checkSerializability(this.events)
      .anomalies.filter((anomaly) => isForbidden(anomaly, "strict-serializable"))
      .map(({ text }) => `transactions are not serializable: ${text}`);
  }
}
