import type { DocumentObject } from "@kvs/codec";
import type { Database } from "../database.ts";
import type { Transaction } from "../transactions/transaction.ts";

/** One change to the stored data, which `migrate` runs once. See docs/migrations.md. */
export interface Migration {
  /**
   * The migration's name, which must be unique within its definition. The database records it, so
   * do not change it.
   */
  readonly name: string;
  /**
   * If true, once this migration has started, `migrate` fails in versions of the application that
   * do not have it, and the database enforces the new schemas on their writes. Default: false.
   */
  readonly breaking?: boolean;
  /**
   * Changes the data through `step`. Omit it if only schemas and indexes change.
   *
   * After a crash, `run` is called again and the committed steps are skipped, so it must take the
   * same steps in the same order each time.
   */
  readonly run?: (step: MigrationStep) => Promise<unknown>;
}

/**
 * The steps that a migration can take. Each step takes effect once. Await it before you start the
 * next.
 *
 * Writes skip schemas and validators, except in `alter`. The handles are untyped, because a
 * definition describes only the state after its last migration.
 */
export interface MigrationStep {
  /** Runs `body` in one serializable transaction. After a conflict, `body` runs again. */
  transaction(body: (tx: Transaction) => Promise<unknown>): Promise<void>;
  /**
   * Rewrites the documents of a collection in id order, with one transaction for each batch.
   *
   * @param change Returns update operators, a replacement with its `_id`, or `undefined` to leave
   *   the document unchanged. After a conflict, it is called again with the newer document.
   *
   * @example
   * ```ts
   * await step.walk<{ name: string }>("users", ({ name }) => ({
   *   $set: { login: name.toLowerCase() },
   * }));
   * ```
   */
  walk<T extends object = DocumentObject>(
    collection: string,
    change: DocumentRewrite<T>,
    options?: WalkOptions,
  ): Promise<void>;
  /**
   * Runs calls that cannot be part of a transaction, such as `dropIndex`. The step is recorded
   * after `body` has finished, so `body` runs again if the process dies in between. Its writes are
   * validated.
   */
  alter(body: (database: Database) => Promise<unknown>): Promise<void>;
}

export type DocumentRewrite<T> = (
  document: T,
  tx: Transaction,
) => object | void | Promise<object | void>;

export interface WalkOptions {
  /**
   * The maximum number of documents in one transaction, from 1 to 10,000. A batch also ends at 1
   * MiB, or after a second. Default: 500.
   */
  readonly batchSize?: number;
  /**
   * Preserves stored types, as `exact` does in reads. Without this option, a number in a
   * replacement document keeps its stored type only if its value is unchanged. Default: false.
   */
  readonly exact?: boolean;
}
