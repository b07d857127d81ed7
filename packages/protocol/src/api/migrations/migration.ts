import type { DocumentObject } from "@kvs/codec";
import type { Database } from "../database.ts";
import type { Transaction } from "../transactions/transaction.ts";

/** One change of the stored data, which `migrate` runs once: docs/migrations.md. */
export interface Migration {
  /** Unique within its definition. It is recorded in the database, so it never changes. */
  readonly name: string;
  /** Once it has begun, `migrate` fails in programs that lack it. Default: false. */
  readonly breaking?: boolean;
  /**
   * After a crash it is called again, and the steps that were committed are skipped. So it must take the same steps in the
   * same order each time. Leave it out if only schemas and indexes change.
   */
  readonly run?: (step: MigrationStep) => Promise<unknown>;
}

/**
 * The steps of a migration. Each takes effect once; await it before the next. Their writes skip schemas and validators, and
 * their handles have no types, because a definition describes only the state after its last migration.
 */
export interface MigrationStep {
  /** Runs a body in one serializable transaction. As in `Database.transaction`, a conflict repeats the body. */
  transaction(body: (tx: Transaction) => Promise<unknown>): Promise<void>;
  /**
   * Visits the documents of a collection in the order of their ids, with one transaction for each batch.
   *
   * ```ts
   * await step.walk<{ name: string }>("users", ({ name }) => ({ $set: { login: name.toLowerCase() } }));
   * ```
   *
   * @param change Returns update operators, a replacement with its `_id`, or `undefined` to leave the document as it is. After
   *   a conflict it is called again, with the newer document.
   */
  walk<T extends object = DocumentObject>(
    collection: string,
    change: DocumentRewrite<T>,
    options?: WalkOptions,
  ): Promise<void>;
  /**
   * Does what no transaction can, such as `dropIndex`. The step is recorded after its body, so a kill in between repeats the
   * body. Its writes are validated.
   */
  alter(body: (database: Database) => Promise<unknown>): Promise<void>;
}

export type DocumentRewrite<T> = (
  document: T,
  tx: Transaction,
) => object | void | Promise<object | void>;

export interface WalkOptions {
  /** The most documents of one transaction, 1 to 10,000. A batch also ends at 1 MiB, or after a second. Default: 500. */
  readonly batchSize?: number;
  /** As that of a read. Without it, a replacement keeps the types only of the numbers that stay as they are. Default: false. */
  readonly exact?: boolean;
}
