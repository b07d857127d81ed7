/**
 * One transaction of the store, as each of its databases shows it. Rights and the audit log are kept by database, so each
 * part stands behind guards of its own, and each is asked to commit: see `BeginOptions.joins`.
 */
import { isKvsError } from "@kvs/env";
import type { BeginOptions, RetryableWrite, TransactionExecutor } from "@kvs/protocol";
import type { Command, DatabaseUse } from "../command.ts";
import { mongoError, unsupported } from "../commands/errors.ts";

/** Each stays open until the transaction ends, and a server keeps only so many open. */
const DATABASES_MAX = 16;

export class TransactionDependencies {
  readonly #options: BeginOptions;
  readonly #uses = new Map<string, DatabaseUse>();
  /** Those that were neither committed nor rolled back. */
  readonly #parts = new Map<string, TransactionExecutor>();
  #first: TransactionExecutor | undefined;

  constructor(options: BeginOptions) {
    this.#options = options;
  }

  /** That of the store's transaction, once it has begun. */
  get id(): string | undefined {
    return this.#first?.id;
  }

  /** Whether it has begun, and is over. */
  get hasEnded(): boolean {
    return this.#first?.isOpen === false;
  }

  /** The transaction in a database. Calls do not overlap. */
  async in(command: Command, database: string): Promise<TransactionExecutor> {
    const known = this.#parts.get(database);
    if (known !== undefined) return known;
    if (!this.#uses.has(database)) {
      if (this.#uses.size === DATABASES_MAX)
        throw mongoError(
          "TransactionTooLarge",
          `a transaction can use at most ${DATABASES_MAX} databases`,
        );
      this.#uses.set(database, await command.open(database));
    }
    const { executor } = this.#uses.get(database)!;
    const joins = this.#first?.id;
    let part: TransactionExecutor;
    try {
      part = await executor.begin(
        joins === undefined ? this.#options : { ...this.#options, joins },
      );
    } catch (error) {
      throw isKvsError(error, "TXN_ENDED") && this.#first?.isOpen === true ? apart() : error;
    }
    this.#first ??= part;
    if (part.id === this.#first.id) return this.#parts.set(database, part).get(database)!;
    await rollBack(part);
    throw apart();
  }

  /**
   * @returns The version of the commit; 0 if the transaction has used no database.
   * @throws {KvsError} with the outcome `none` only if nothing was committed.
   */
  async commit(retryable: RetryableWrite): Promise<number> {
    let version = 0;
    const errors: unknown[] = [];
    const commits = Array.from(this.#parts, async ([database, part], at) => {
      try {
        version = await part.execute({ type: "commit" }, at === 0 ? { retryable } : {});
      } catch (error) {
        errors.push(error);
      }
      this.#parts.delete(database);
      if (part.isOpen) await rollBack(part); // it was refused, and the others wait for it
    });
    await Promise.all(commits);
    if (errors.length === 0) return version;
    const uncertain = errors.find((error) => !isKvsError(error) || error.outcome !== "none");
    // The parts that waited learn first, and only that it has ended. The cause may be that another copy was committed.
    throw uncertain ?? errors.find((error) => !isKvsError(error, "TXN_ENDED")) ?? errors[0];
  }

  /** Takes effect in this turn. */
  async rollBack(): Promise<void> {
    const parts = [...this.#parts.values()];
    this.#parts.clear();
    await Promise.all(parts.map(rollBack));
  }

  /** Rolls back what is left, and gives the databases back. */
  async release(): Promise<void> {
    await this.rollBack();
    for (const use of this.#uses.values()) use.release();
    this.#uses.clear();
  }
}

async function rollBack(part: TransactionExecutor): Promise<void> {
  try {
    await part.execute({ type: "rollback" }, {});
  } catch (error) {
    if (!isKvsError(error)) throw error; // what failed has ended, too
  }
}

/** Only a program that gives a server its own databases can keep them in several stores. */
function apart(): Error {
  return unsupported("transactions across databases in different stores");
}
