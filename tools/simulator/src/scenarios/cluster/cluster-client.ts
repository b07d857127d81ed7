import { assert, type Environment, isKvsError, type Random, sleep } from "@kvs/env/internal";
import { type Database, type Transaction, type ValueEntry } from "@kvs/protocol";
import { type HistoryCall, type KeyValueOperation, type MicroOperation } from "@kvs/sim/internal";
import { type ClusterHistory } from "./cluster-history.ts";
import { type ClusterKnobs } from "./cluster-knobs.ts";
import { type ClusterNotes } from "./cluster-notes.ts";

type Change = Exclude<KeyValueOperation, { type: "get" }>;

/** The name of a second database, whose collections have the names of those in the first. */
export const OTHER_DATABASE = "other";

/** How clients behave. */
export type ClientKnobs = Pick<ClusterKnobs, "registers" | "readShare" | "pauseMs" | "timeoutMs">;

export interface ClientDependencies {
  readonly environment: Environment;
  readonly database: Database;
  /** Opens `OTHER_DATABASE` of the same store. Only runs that use two databases call it. */
  readonly openOther?: () => Promise<Database>;
  /** Whether the login is a tenant's, which may ask nothing that concerns the whole server. Default: false. */
  readonly isTenant?: boolean;
  readonly history: ClusterHistory;
  readonly notes: ClusterNotes;
  readonly knobs: ClientKnobs;
  readonly random: Random;
}

/**
 * One who does one thing after the other with a database, and takes down what was asked and answered. What
 * fails is taken down, and thrown.
 */
export class ClusterClient {
  readonly environment: Environment;
  readonly database: ClientDependencies["database"];
  readonly history: ClusterHistory;
  readonly notes: ClusterNotes;
  readonly knobs: ClientKnobs;
  readonly random: Random;
  readonly isTenant: boolean;
  readonly #deps: ClientDependencies;
  #process: number;
  #other: ClusterClient | undefined;

  constructor(deps: ClientDependencies) {
    this.#deps = deps;
    this.environment = deps.environment;
    this.database = deps.database;
    this.history = deps.history;
    this.notes = deps.notes;
    this.knobs = deps.knobs;
    this.random = deps.random;
    this.isTenant = deps.isTenant ?? false;
    this.#process = deps.history.newProcess();
  }

  /** The same client in the other of the two databases. */
  async inOtherDatabase(): Promise<ClusterClient> {
    if (this.#other === undefined) {
      const { openOther } = this.#deps;
      assert(openOther !== undefined, "a run that uses two databases can open the second");
      this.#other = new ClusterClient({ ...this.#deps, database: await openOther() });
      this.#other.#other = this;
    }
    return this.#other;
  }

  async get(key: string): Promise<ValueEntry<number> | undefined> {
    return this.askKey({ type: "get", key, value: undefined }, async () => {
      const entry = await this.database.kv.getEntry<number>(key);
      const answer = { type: "get", key, value: entry?.value, version: entry?.version } as const;
      return { result: entry, answer };
    });
  }

  /** @returns Whether the condition held. */
  async put(key: string, value: number, ifVersion?: number): Promise<boolean> {
    const asked = { type: "put", key, value, ifVersion } as const;
    return this.change(asked, async () => {
      const options = ifVersion === undefined ? {} : { ifVersion };
      const { version } = await this.database.kv.put(key, value, options);
      this.notes.acknowledged(key, version);
      return { ...asked, version };
    });
  }

  /** @returns Whether the condition held. */
  async delete(key: string, ifVersion?: number): Promise<boolean> {
    const asked = { type: "delete", key, ifVersion } as const;
    this.notes.removable.add(key);
    return this.change(asked, async () => {
      const options = ifVersion === undefined ? {} : { ifVersion };
      const existed = await this.database.kv.delete(key, options);
      return { ...asked, existed };
    });
  }

  /**
   * Changes one key, and takes it down.
   *
   * @returns Whether the condition held.
   */
  async change(asked: Change, call: () => Promise<Change>): Promise<boolean> {
    return this.askKey(asked, async () => {
      try {
        return { result: true, answer: await call() };
      } catch (error) {
        const isRefusal = isKvsError(error, "VERSION_MISMATCH", "DUPLICATE_ID");
        if (!isRefusal || asked.ifVersion === undefined) throw error;
        return { result: false, answer: { ...asked, isRefused: true } };
      }
    });
  }

  /** Asks something of one key, and takes it down. */
  async askKey<T>(
    asked: KeyValueOperation,
    call: () => Promise<{ readonly result: T; readonly answer: KeyValueOperation }>,
  ): Promise<T> {
    const open = this.history.ask(this.#process, asked);
    try {
      const { result, answer } = await call();
      open.done(answer);
      return result;
    } catch (error) {
      if (hadNoEffect(error)) open.failed();
      throw error;
    }
  }

  /**
   * Asks something, and takes it down in the neutral history.
   *
   * @param call Returns the answer; `undefined` if it did not happen.
   */
  async ask(
    asked: HistoryCall,
    call: () => Promise<HistoryCall["value"] | undefined>,
  ): Promise<void> {
    const open = this.history.invoke(this.#process, asked);
    try {
      const answer = await call();
      if (answer === undefined) open.fail();
      else open.ok(answer);
    } catch (error) {
      if (asked.f === "read" || hadNoEffect(error)) open.fail();
      else {
        open.info();
        this.#process = this.history.newProcess();
      }
      throw error;
    }
  }

  /**
   * Writes if the key holds what was seen there.
   *
   * @param seen `undefined`: that it was absent.
   * @returns Whether it did.
   */
  async compareAndSet(
    key: string,
    seen: ValueEntry<number> | undefined,
    value: number,
  ): Promise<boolean> {
    let isDone = false;
    const answer = [key, [seen?.value ?? null, value]] as const;
    await this.ask({ f: "cas", value: answer }, async () => {
      isDone = await this.put(key, value, seen?.version ?? 0);
      return isDone ? answer : undefined;
    });
    return isDone;
  }

  /**
   * Runs steps in a transaction, however many tries it takes, and takes them down.
   *
   * @param body Returns the steps with what was read.
   */
  async transact(
    asked: readonly MicroOperation[],
    body: (tx: Transaction) => Promise<readonly MicroOperation[]>,
    options: { readonly readOnly?: boolean } = {},
  ): Promise<void> {
    const retrying = { deadlineMs: this.knobs.timeoutMs, ...options };
    await this.ask({ f: "txn", value: asked }, () => this.database.transaction(body, retrying));
  }

  async pause(): Promise<void> {
    if (this.random.chance(0.5)) return;
    await sleep(this.environment.clock, this.random.nextFloat() * this.knobs.pauseMs);
  }
}

/** Whether an error says that certainly nothing happened. */
export function hadNoEffect(error: unknown): boolean {
  return isKvsError(error) && error.outcome === "none";
}
