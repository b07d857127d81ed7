/** The server parameters of MongoDB that tests read with `getParameter`, and change with `setParameter`. */
import type { DocumentValue } from "@kvs/codec";
import { quote } from "@kvs/env/internal";
import { mongoError } from "./commands/errors.ts";
import { numberIn } from "./commands/members.ts";

const DEFAULTS = {
  /** Of cursors without a session. */
  cursorTimeoutMillis: 600_000,
  transactionLifetimeLimitSeconds: 60,
  /** The gateway only keeps these two. Whoever passes the parameters to it also gives them to the engine. */
  ttlMonitorEnabled: true as boolean,
  ttlMonitorSleepSecs: 1,
  /** No effect: it bounds the wait for a lock on a collection, and KVS has no such locks. */
  maxTransactionLockRequestTimeoutMillis: 5,
  /** No effect: they concern the log and the diagnostic files of `mongod`. */
  logLevel: 0,
  quiet: false as boolean,
  diagnosticDataCollectionEnabled: false as boolean,
};

type Name = keyof typeof DEFAULTS;

/** The least value of a number, where that is not 1. */
const LEAST: Partial<Record<Name, number>> = {
  logLevel: 0,
  maxTransactionLockRequestTimeoutMillis: -1,
};
const FLAGS: ReadonlyMap<DocumentValue, boolean> = new Map<DocumentValue, boolean>([
  ...[true, "true", 1].map((value) => [value, true] as const),
  ...[false, "false", 0].map((value) => [value, false] as const),
]);
/** MongoDB keeps most of them in 32 bits. It is also the longest delay of a timer. */
const NUMBER_MAX: number = 2 ** 31 - 1;

export interface ParameterValues {
  readonly cursorTimeoutMillis: number;
  readonly transactionLifetimeLimitSeconds: number;
  readonly ttlMonitorEnabled: boolean;
  readonly ttlMonitorSleepSecs: number;
}

/** One set of parameters, which several gateways may share. */
export class ServerParameters {
  readonly #values = { ...DEFAULTS };

  get values(): ParameterValues {
    return this.#values;
  }

  get transactionLifetimeMs(): number {
    return Math.min(1000 * this.#values.transactionLifetimeLimitSeconds, NUMBER_MAX);
  }

  has(name: string): boolean {
    return Object.hasOwn(DEFAULTS, name);
  }

  /**
   * Sets all of them, or none. A text is read as on the command line of `mongod`.
   *
   * @returns What the first one was before.
   * @throws {KvsError} `InvalidOptions` for an unknown name, `BadValue`.
   */
  set(changes: ReadonlyMap<string, DocumentValue>): DocumentValue {
    const checked = Array.from(changes, ([name, value]) => {
      if (this.has(name)) return [name as Name, checkedValue(name as Name, value)] as const;
      const message =
        `KVS cannot set the parameter ${quote(name)}; ` +
        `the supported parameters are ${Object.keys(DEFAULTS).join(", ")}`;
      throw mongoError("InvalidOptions", message);
    });
    if (checked.length === 0) throw mongoError("InvalidOptions", "no option found to set");
    const was = this.#values[checked[0]![0]];
    Object.assign(this.#values, Object.fromEntries(checked));
    return was;
  }
}

function checkedValue(name: Name, value: DocumentValue): number | boolean {
  const number = typeof value === "string" && value !== "" ? Number(value) : numberIn(value);
  if (typeof DEFAULTS[name] === "boolean") {
    const flag = FLAGS.get(number === undefined || Number.isNaN(number) ? value : number);
    if (flag === undefined) throw mongoError("BadValue", `${name} must be true or false`);
    return flag;
  }
  const least = LEAST[name] ?? 1;
  if (number !== undefined && number >= least) return Math.min(Math.trunc(number), NUMBER_MAX);
  throw mongoError("BadValue", `${name} must be a number of at least ${least}`);
}
