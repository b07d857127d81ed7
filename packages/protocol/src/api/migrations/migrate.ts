/**
 * Brings a database to a definition. The number of a definition's migrations is its revision.
 *
 *   read ─▶ lease ─▶ read ─▶ declare as migrating ─▶ migrations ─▶ check, build indexes ─▶ declare ─▶ record as completed
 *     └───────────────┴─▶ nothing to do
 *
 * 1. A program whose revision is completed only reads. So does an older one.
 * 2. Schemas come before the migrations, so that no document of the old shape appears behind a walk. Rules come after them.
 * 3. The lease fences documents, the record and the catalog (fenced-handle.ts).
 * 4. Every stage can be repeated. After a lost lease or an unknown outcome, all begins again under a new lease: a commit that
 *    was under way then comes before the new read of the record, or fails.
 */
import { type DocumentValue, toJson } from "@kvs/codec/internal";
import {
  AssertionFailure,
  type CancelSignal,
  KvsError,
  ignoreFailure,
  isKvsError,
  quote,
} from "@kvs/env/internal";
import { badArgument, describeGiven } from "../../base/arguments.ts";
import { KnownOptions } from "../../base/known-options.ts";
import { ERROR_TEXT_MAX } from "../../base/limits.ts";
import { protocolError } from "../../base/protocol-error.ts";
import { PLAIN } from "../../executors/executor.ts";
import {
  type CollectionChanges,
  type CollectionDescription,
  encodeCatalogOptions,
} from "../../requests/catalog-requests.ts";
import { type Declaration, checkAgainst, decodeRules } from "../../requests/schema-rules.ts";
import { createMissingIndexes } from "../collections/collection-setup.ts";
import { type AnyDatabase, type ExecutorDatabase, handleOver } from "../database.ts";
import {
  type CollectionDeclaration,
  type DatabaseDefinition,
  declarationsOf,
} from "../typed/definition.ts";
import { checkedTtlMs, isOutage } from "../leases/holding.ts";
import { describeChange, digestsOf, matchesDigests } from "./declaration-digests.ts";
import { fencedHandle } from "./fenced-handle.ts";
import {
  type CheckedCollection,
  MIGRATIONS,
  type MigrationRecord,
  type MigrationStatus,
  RecordWriter,
  type RecordedMigration,
  mismatch,
  readRecord,
} from "./migration-record.ts";
import { MigrationSteps } from "./migration-steps.ts";
import type { Migration } from "./migration.ts";
import { checkFlag } from "../collections/write-options.ts";

/**
 * Stores the schemas, rules and indexes of a definition, and runs the migrations that the database has not seen. Among processes that
 * call it at once, one does the work and the others wait: docs/migrations.md.
 *
 * @throws {KvsError} `MIGRATION_FAILED`, `MIGRATION_MISMATCH`, `BAD_OPTION`, `FORBIDDEN`; the signal's reason.
 */
export async function migrate(
  database: AnyDatabase,
  definition: DatabaseDefinition,
  options?: MigrateOptions,
): Promise<MigrateResult> {
  return new Migrator(database, definition, OPTIONS.read(options)).run();
}

export interface MigrateOptions {
  /**
   * The lifetime of the migration's lease. If the process dies, another can take over after 1.5
   * times this long. Default: 10,000.
   */
  readonly ttlMs?: number | undefined;
  /**
   * Stops waiting for the lease, or stops before the next transaction or collection. A later call
   * resumes the work.
   */
  readonly signal?: CancelSignal | undefined;
}

export interface MigrateResult {
  /**
   * The database's revision. It is higher than the definition's if a newer program has already
   * migrated the database.
   */
  readonly revision: number;
  /** The names of the migrations that this call has finished. */
  readonly applied: readonly string[];
}

/** Reads how far the migrations of a database have come. */
export async function migrationStatus(database: AnyDatabase): Promise<MigrationStatus> {
  const { state, revision, error, migrations } = await readRecord(
    untyped("migrationStatus", database),
  );
  const shown = migrations.map(({ steps: _steps, walk: _walk, ...progress }) => progress);
  return { state, revision, ...(error !== undefined && { error }), migrations: shown };
}

/**
 * Lifts the declarations of all collections, and goes back to the last completed revision. Schemas, rules, documents and the progress
 * of migrations stay. The next `migrate` of that revision or a later one declares its collections, even if they have changed.
 *
 * @returns The names of the collections that were declared.
 */
export async function undeclare(database: AnyDatabase): Promise<string[]> {
  const plain = untyped("undeclare", database);
  const lease = await (database as ExecutorDatabase).lease(MIGRATIONS);
  try {
    const writer = new RecordWriter(await readRecord(plain), lease, plain.environment.clock);
    const names = [...(await listCollections(plain)).values()]
      .filter(({ declared }) => declared)
      .map(({ name }) => name);
    const { executor } = fencedHandle(plain, lease);
    for (const collection of names) {
      await executor.execute(
        {
          type: "declare",
          collection,
          declared: undefined,
          rules: undefined,
          validator: undefined,
        },
        PLAIN,
      );
    }
    await writer.commit(() => ({
      state: "none",
      revision: writer.record.completed ?? 0,
      migrations: writer.record.migrations.map(withoutEndOfWalk),
      collections: undefined,
      error: undefined,
    }));
    return names;
  } finally {
    await lease.release();
  }
}

const OPTIONS: KnownOptions<MigrateOptions> = new KnownOptions("migrate", {
  ttlMs: true,
  signal: true,
});
const MIGRATION: KnownOptions<Migration> = new KnownOptions("a migration", {
  name: true,
  breaking: true,
  run: true,
});
/** Attempts in a row that an outage may end without any progress. Acquiring the lease waits for the end of each outage. */
const ATTEMPTS_MAX = 5;
const NAME_CHARACTERS_MAX = 200;
/** A stored `max` cannot be removed. As in MongoDB, the highest one stands for none. */
const CAPPED_COUNT_MAX = 2 ** 31 - 1;

/** One call of `migrate`. */
class Migrator {
  /** The caller's handle, which gives up its leases when it is closed. */
  readonly #handle: Pick<ExecutorDatabase, "lease">;
  readonly #database: ExecutorDatabase;
  readonly #collections: readonly CollectionDeclaration[];
  readonly #migrations: readonly Migration[];
  readonly #options: MigrateOptions;
  readonly #applied: string[] = [];
  /** What is running, for the message of a failure. */
  #stage: { readonly place: string } = { place: "at its start" };
  #attempts = 0;
  /** A migration that writes through a handle without the fence may then have dropped an index of the successor. */
  #wasInterrupted = false;

  constructor(database: AnyDatabase, definition: DatabaseDefinition, options: MigrateOptions) {
    this.#database = untyped("migrate", database);
    this.#handle = database as ExecutorDatabase;
    this.#collections = declarationsOf(definition);
    this.#migrations = checkedMigrations(definition.migrations ?? []);
    this.#options = { ...options, ttlMs: checkedTtlMs(options.ttlMs) };
  }

  async run(): Promise<MigrateResult> {
    let record = await readRecord(this.#database);
    for (let isDone = await this.#isApplied(record); !isDone;) {
      const lease = await this.#handle.lease(MIGRATIONS, this.#options);
      this.#attempts++;
      try {
        const { clock } = this.#database.environment;
        const writer = new RecordWriter(
          await readRecord(this.#database),
          lease,
          clock,
          this.#options.signal,
        );
        if (!(await this.#isApplied(writer.record)))
          await this.#attempt(fencedHandle(this.#database, lease, this.#options.signal), writer);
        [record, isDone] = [writer.record, true];
      } catch (error) {
        if (!this.#mayRepeat(error)) throw error;
      } finally {
        await lease.release();
      }
    }
    return { revision: record.revision, applied: this.#applied };
  }

  /** Rule 4. */
  #mayRepeat(error: unknown): boolean {
    return this.#attempts < ATTEMPTS_MAX && (isKvsError(error, "LEASE_LOST") || isOutage(error));
  }

  /** Rule 1. @throws {KvsError} `MIGRATION_MISMATCH`. */
  async #isApplied(record: MigrationRecord): Promise<boolean> {
    const revision = this.#migrations.length;
    requireSameHistory(record, this.#migrations);
    if (record.completed === undefined || record.completed < revision) return false;
    if (record.revision > revision) return true;
    if (record.collections === undefined) return false;
    await requireUnchanged(this.#database, record.collections, this.#collections);
    if (this.#wasInterrupted) return false;
    // A drop takes the declaration with it, and a restore may bring an older one.
    const found = await listCollections(this.#database);
    return (
      record.state === "done" &&
      this.#collections.every(({ name }) => {
        const declared = found.get(name)?.declared;
        return declared !== undefined && declared.revision >= revision && !declared.isMigrating;
      })
    );
  }

  async #attempt(database: ExecutorDatabase, writer: RecordWriter): Promise<void> {
    const before = progressOf(writer.record);
    if (writer.record.state === "none") await this.#requireUndeclared(writer);
    await writer.commit(() => this.#begun(writer.record));
    try {
      await this.#apply(database, writer);
    } catch (error) {
      this.#wasInterrupted = true;
      if (progressOf(writer.record) !== before) this.#attempts = 0;
      const { signal } = this.#options;
      if (signal?.aborted === true && isSameError(error, signal.reason)) throw signal.reason;
      if (error instanceof AssertionFailure || this.#mayRepeat(error)) throw error;
      const cause = error instanceof Error ? error.message : describeGiven(error);
      const text = `${this.#stage.place}: ${cause}`.slice(0, ERROR_TEXT_MAX).toWellFormed();
      await writer.noteFailure(text).catch((refusal: unknown) => {
        // A process that was frozen may have failed only at its successor's work, such as a newer declaration.
        if (isKvsError(refusal, "LEASE_LOST") && this.#mayRepeat(refusal)) throw refusal;
        ignoreFailure(refusal);
      });
      const message = `migrate failed ${text}. Committed work is kept; fix the cause, and call migrate again to resume`;
      throw protocolError("MIGRATION_FAILED", message, { outcome: "applied", cause: error });
    }
  }

  /** Without its record, every migration would run again on the migrated documents. */
  async #requireUndeclared(writer: RecordWriter): Promise<void> {
    const found = await listCollections(this.#database);
    const migrated = this.#collections.find(
      ({ name }) => (found.get(name)?.declared?.revision ?? 0) > 0,
    );
    if (migrated === undefined) return;
    await writer.confirmHeld(); // a successor may have migrated since the record was read
    throw mismatch(
      `${quote(migrated.name)} was migrated, but ${MIGRATIONS} has no record of it; restore ${MIGRATIONS}, ` +
        "or run kvsctl migration undeclare so that all migrations run again",
    );
  }

  #begun(record: MigrationRecord): Partial<MigrationRecord> {
    const revision = this.#migrations.length;
    if (record.revision > revision) {
      throw mismatch(
        `a newer version of the application has started migrating to revision ${record.revision}, ` +
          `and this version's revision ${revision} was never completed; ` +
          "let the newer version finish, or run kvsctl migration undeclare",
      );
    }
    const updatedAtMs = this.#database.environment.clock.wallMs();
    const own = this.#migrations.map(({ name, breaking = false }, at): RecordedMigration => {
      const recorded = record.migrations[at];
      if (recorded !== undefined && hasCommitted(recorded)) return { ...recorded, breaking };
      return { name, state: "pending", breaking, documentCount: 0, updatedAtMs, steps: [] };
    });
    const migrations = [...own, ...record.migrations.slice(revision).filter(hasCommitted)];
    const changed = changedSince(record.collections ?? [], this.#collections).map(
      ({ name }) => name,
    );
    const written = [...new Set([...record.written, ...changed])];
    return { state: "started", revision, migrations, written, error: undefined };
  }

  async #apply(database: ExecutorDatabase, writer: RecordWriter): Promise<void> {
    const revision = this.#migrations.length;
    const forEach = async (
      work: (collection: CollectionDeclaration, exists: boolean) => Promise<unknown>,
    ): Promise<void> => {
      const found = await listCollections(database);
      for (const collection of this.#collections) {
        this.#stage = { place: `at the collection ${quote(collection.name)}` };
        writer.requireHeld();
        await work(collection, found.has(collection.name));
      }
    };
    const prepare = async (collection: CollectionDeclaration, exists: boolean): Promise<void> => {
      if (!exists && hasLayout(collection))
        await database.createCollection(collection.name, collection.options);
      await declare(database, collection, { revision, isMigrating: true });
    };
    // A migration may rename a collection to a missing name. But an insert would create one without its layout.
    await forEach(
      async (collection, exists) =>
        (exists || hasLayout(collection)) && prepare(collection, exists),
    );
    for (const [at, migration] of this.#migrations.entries()) {
      if (writer.record.migrations[at]!.state === "done") continue;
      const steps = new MigrationSteps(database, writer, at);
      this.#stage = steps;
      await steps.run(migration);
      this.#applied.push(migration.name);
    }
    const collections: CheckedCollection[] = [];
    await forEach(prepare);
    await forEach(async (collection) =>
      collections.push(await complete(database, collection, writer.record)),
    );
    await forEach((collection) => declare(database, collection, { revision }));
    await writer.commit(() => ({ state: "done", completed: revision, collections, written: [] }));
  }
}

/** Identity would not do: if one `KvsError` fails several calls, all but the first throw a copy. */
function isSameError(error: unknown, other: unknown): boolean {
  return (
    error === other || (isKvsError(error) && isKvsError(other) && error.message === other.message)
  );
}

async function declare(
  database: ExecutorDatabase,
  { name, rules, documentRules, options }: CollectionDeclaration,
  stage: Declaration,
): Promise<void> {
  const declared: Declaration = { ...stage, ...(documentRules && { hasRules: true }) };
  const { validator: filter, validationLevel, validationAction } = options;
  const validator = encodeCatalogOptions({ validator: filter, validationLevel, validationAction });
  await database.executor.execute(
    { type: "declare", collection: name, declared, rules, validator, documentRules },
    PLAIN,
  );
}

/** Gives a collection its limits and indexes, and checks its documents unless they are known to fit. */
async function complete(
  database: ExecutorDatabase,
  collection: CollectionDeclaration,
  record: MigrationRecord,
): Promise<CheckedCollection> {
  const { name, indexes } = collection;
  const found = (await listCollections(database, name)).get(name);
  if (found === undefined)
    throw protocolError(
      "COLLECTION_MOVED",
      `${quote(name)} was dropped or renamed during the migration; try again`,
    );
  const { capped, collation, timeseries } = found.options;
  if (hasLayout(collection) || (capped ?? collation ?? timeseries) !== undefined)
    await applyLayout(database, collection, found);
  const { id } = found;
  const isSame = record.collections?.some(
    (each) => each.id === id && matchesDigests(collection, each),
  );
  if (isSame !== true || record.written.includes(name)) await requireValid(database, collection);
  await createMissingIndexes(database.collection(name), indexes);
  return { name, id, ...digestsOf(collection) };
}

/** @throws {KvsError} `COLLECTION_EXISTS` if an option differs that never changes, such as the collation. */
async function applyLayout(
  database: ExecutorDatabase,
  { name, options: given }: CollectionDeclaration,
  found: CollectionDescription,
): Promise<void> {
  const options = {
    ...(given.capped === true && found.options.max !== undefined && { max: CAPPED_COUNT_MAX }),
    ...given,
  };
  const { capped, size, max, timeseries, expireAfterSeconds = "off" } = options;
  if (capped === true) await database.changeCollection(name, { size, max } as CollectionChanges);
  if (timeseries !== undefined) await database.changeCollection(name, { expireAfterSeconds });
  await database.createCollection(name, options);
}

async function requireValid(
  { executor }: ExecutorDatabase,
  { name, rules }: CollectionDeclaration,
): Promise<void> {
  if (rules === undefined) return;
  const { validationLevel, validationAction } = decodeRules(rules.bytes);
  if (validationLevel !== "strict" || validationAction !== "error") return;
  const {
    invalidCount,
    checkedCount,
    violations: [first],
  } = await checkAgainst<DocumentValue>(executor, name, rules);
  if (first === undefined) return;
  const message =
    `${invalidCount} of ${checkedCount} documents violate the ` +
    `schema, for example ${toJson(first.id)}: ${first.message}; ` +
    "add a migration that fixes them, or relax the schema";
  throw new KvsError("SCHEMA_VIOLATION", message, { outcome: "none" });
}

/** Whether it has options that must be there from its creation on. */
function hasLayout({ options }: CollectionDeclaration): boolean {
  return Object.entries(options).some(
    ([name, value]) => value !== undefined && !name.startsWith("validat"),
  );
}

async function listCollections(
  { executor }: ExecutorDatabase,
  name?: string,
): Promise<Map<string, CollectionDescription>> {
  const all = await executor.execute(
    { type: "collections", name },
    { consistency: { consistency: "linearizable" } },
  );
  return new Map(all.map((each) => [each.name, each]));
}

function withoutEndOfWalk({ walk, ...migration }: RecordedMigration): RecordedMigration {
  return { ...migration, walk: walk && { after: walk.after } };
}

function hasCommitted({ state, steps }: RecordedMigration): boolean {
  return state === "done" || steps.length > 0;
}

/** Changes with each commit of a step. */
function progressOf({ migrations }: MigrationRecord): string {
  return migrations
    .filter(hasCommitted)
    .map(({ steps, documentCount }) => [steps.length, documentCount])
    .join();
}

function requireSameHistory(record: MigrationRecord, migrations: readonly Migration[]): void {
  for (const [at, recorded] of record.migrations.entries()) {
    const [own, name] = [migrations[at], quote(recorded.name)];
    const hasBegun =
      hasCommitted(recorded) || (at < record.revision && recorded.state !== "pending");
    if (own === undefined && recorded.breaking && hasBegun)
      throw mismatch(
        `the database has the breaking migration ${name}, ` +
          "which is missing from this definition; run a newer version of the application",
      );
    if (own === undefined || own.name === recorded.name || !hasCommitted(recorded)) continue;
    throw mismatch(
      `migration ${at + 1} is ${name} in the database, but ${quote(own.name)} in the definition; ` +
        "do not rename or reorder migrations that have run, and add new ones at the end",
    );
  }
}

function changedSince(
  recorded: readonly CheckedCollection[],
  collections: readonly CollectionDeclaration[],
): CollectionDeclaration[] {
  return collections.filter(
    (collection) =>
      !recorded.some((each) => each.name === collection.name && matchesDigests(collection, each)),
  );
}

async function requireUnchanged(
  { executor }: ExecutorDatabase,
  recorded: readonly CheckedCollection[],
  collections: readonly CollectionDeclaration[],
): Promise<void> {
  for (const collection of changedSince(recorded, collections)) {
    const { name } = collection;
    const digests = recorded.find((each) => each.name === name);
    const change = digests && (await describeChange(executor, collection, digests));
    if (digests !== undefined && change === undefined) continue;
    throw mismatch(
      `the collection ${quote(name)} ${change === undefined ? "is new" : `has changed: ${change}`}. ` +
        "The definition has no new migration, so KVS cannot tell which definition is newer; " +
        `add one such as { name: ${quote(`change ${name}`)} }. If you did not change the definition, look for ` +
        "a value that is computed at each start, such as a limit from new Date()",
    );
  }
}

function checkedMigrations(migrations: readonly Migration[]): readonly Migration[] {
  if (!Array.isArray(migrations))
    throw badArgument(
      "migrations",
      `"migrations" must be an array of {name, run}, but got ${describeGiven(migrations)}`,
    );
  const names = new Set<string>();
  for (const migration of migrations as readonly Migration[]) {
    const { name, breaking, run } = MIGRATION.read(migration);
    if (typeof name !== "string" || name === "" || name.length > NAME_CHARACTERS_MAX)
      throw badArgument(
        "name",
        `a migration name must be a string of 1 to ${NAME_CHARACTERS_MAX} characters, but got ${describeGiven(name)}`,
      );
    if (names.has(name))
      throw badArgument(
        "name",
        `two migrations have the name ${quote(name)}; rename the later one`,
      );
    if (run !== undefined && typeof run !== "function")
      throw badArgument(
        "run",
        `"run" of the migration ${quote(name)} must be a function, but got ${describeGiven(run)}`,
      );
    checkFlag("breaking", breaking);
    names.add(name);
  }
  return migrations;
}

/** A handle on the same executor that applies no definition, and whose `close` leaves the database open. */
function untyped(call: string, database: AnyDatabase): ExecutorDatabase {
  // A bundler may give each route its own copy of this package, so `instanceof` would not do.
  const { environment, executor } = (database ?? {}) as Partial<ExecutorDatabase>;
  if (environment === undefined || executor === undefined) {
    const message =
      `the first argument of ${call} must be a database from kvsdb's await ` +
      `open(…) or await connect(…), but got ${describeGiven(database)}`;
    throw badArgument("database", message);
  }
  return handleOver(database as ExecutorDatabase, executor);
}
