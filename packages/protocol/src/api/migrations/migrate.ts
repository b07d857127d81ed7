/**
 * Brings a database to a definition. The number of a definition's migrations is its revision.
 *
 *   read ─▶ lease ─▶ read ─▶ prepare ─▶ migrations ─▶ verify, build ─▶ enforce ─▶ finish ─▶ record as completed
 *     └───────────────┴─▶ nothing to do
 *
 * 1. A program whose revision is completed only reads. So does an older one.
 * 2. The previous schemas and rules hold until the migrations and the checks have succeeded (rollout.ts).
 * 3. The lease fences documents, the record and the catalog (fenced-handle.ts).
 * 4. Every stage can be repeated. After a lost lease or an unknown outcome, all begins again under a new lease: a commit that
 *    was under way then comes before the new read of the record, or fails.
 */
import {
  AssertionFailure,
  type CancelSignal,
  ignoreFailure,
  isKvsError,
  quote,
} from "@kvs/env/internal";
import { badArgument, describeGiven } from "../../base/arguments.ts";
import { KnownOptions } from "../../base/known-options.ts";
import { ERROR_TEXT_MAX } from "../../base/limits.ts";
import { protocolError } from "../../base/protocol-error.ts";
import type { CollectionDescription } from "../../requests/catalog-requests.ts";
import { type AnyDatabase, type ExecutorDatabase, handleOver } from "../database.ts";
import {
  type CollectionDeclaration,
  type DatabaseDefinition,
  declarationsOf,
} from "../typed/definition.ts";
import { checkedTtlMs, isOutage } from "../leases/holding.ts";
import { describeChange, matchesDigests } from "./declaration-digests.ts";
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
import { type MigrationPlan, planCollections } from "./migration-plan.ts";
import {
  Rollout,
  type RolloutOptions,
  hasLayout,
  liftDeclaration,
  listCollections,
} from "./rollout.ts";
import type { Lease } from "../leases/lease.ts";
import { checkFlag } from "../collections/write-options.ts";

/** A dry run of `migrate`, which changes nothing, and returns what `migrate` would do. */
export function migrate(
  database: AnyDatabase,
  definition: DatabaseDefinition,
  options: MigrateOptions & { readonly dryRun: true },
): Promise<MigrationPlan>;
/**
 * Stores the schemas, rules and indexes of a definition, and runs the migrations that the database has not seen. Among processes that
 * call it at once, one does the work and the others wait: docs/migrations.md.
 *
 * @throws {KvsError} `MIGRATION_FAILED`, `MIGRATION_MISMATCH`, `BAD_OPTION`, `FORBIDDEN`; the signal's reason.
 */
export function migrate(
  database: AnyDatabase,
  definition: DatabaseDefinition,
  options?: MigrateOptions,
): Promise<MigrateResult>;
export async function migrate(
  database: AnyDatabase,
  definition: DatabaseDefinition,
  options?: MigrateOptions,
): Promise<MigrateResult> {
  const migrator = new Migrator(database, definition, OPTIONS.read(options));
  return options?.dryRun === true ? migrator.plan() : migrator.run();
}

export interface MigrateOptions {
  /** Changes nothing, and returns a `MigrationPlan`. Default: false. */
  readonly dryRun?: boolean | undefined;
  /**
   * Accepts an edited definition without a new migration, and still checks the documents. Do not use
   * it in production, where an older program would put its own schemas back. Default: false.
   */
  readonly development?: boolean | undefined;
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
    const fenced = fencedHandle(plain, lease);
    for (const name of names) await liftDeclaration(fenced, name);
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
  dryRun: true,
  development: true,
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

/** One call of `migrate`. */
class Migrator {
  /** The caller's handle, which gives up its leases when it is closed. */
  readonly #handle: Pick<ExecutorDatabase, "lease">;
  readonly #database: ExecutorDatabase;
  readonly #collections: readonly CollectionDeclaration[];
  readonly #migrations: readonly Migration[];
  readonly #options: MigrateOptions;
  readonly #applied: string[] = [];
  readonly #previous: RolloutOptions["previous"] = new Map();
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
    checkFlag("dryRun", options.dryRun);
    checkFlag("development", options.development);
  }

  async plan(): Promise<MigrationPlan> {
    const record = await readRecord(this.#database);
    const nothing = { revision: record.revision, applied: [], pending: [], collections: [] };
    if (await this.#isApplied(record)) return nothing;
    const pending = this.#begun(record)
      .migrations!.slice(0, this.#migrations.length)
      .flatMap(({ name, state }) => (state === "done" ? [] : name));
    const collections = await planCollections(this.#database, this.#collections);
    return { ...nothing, pending, collections };
  }

  async run(): Promise<MigrateResult> {
    const { ttlMs, signal } = this.#options;
    let record = await readRecord(this.#database);
    for (let isDone = await this.#isApplied(record); !isDone;) {
      const lease = await this.#handle.lease(MIGRATIONS, { ttlMs, signal });
      this.#attempts++;
      try {
        const { clock } = this.#database.environment;
        const writer = new RecordWriter(await readRecord(this.#database), lease, clock, signal);
        if (!(await this.#isApplied(writer.record))) await this.#attempt(lease, writer);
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
    const { development = false } = this.#options;
    if (development && changedSince(record.collections, this.#collections).length > 0) return false;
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

  async #attempt(lease: Lease, writer: RecordWriter): Promise<void> {
    const database = fencedHandle(this.#database, lease, this.#options.signal);
    const rollout = new Rollout(database, writer, {
      revision: this.#migrations.length,
      isBreaking: this.#migrations.slice(writer.record.completed).some(({ breaking }) => breaking),
      isDevelopment: this.#options.development === true,
      previous: this.#previous,
    });
    const before = progressOf(writer.record);
    if (writer.record.state === "none") await this.#requireUndeclared(writer);
    await writer.commit(() => this.#begun(writer.record));
    try {
      await this.#apply(database, writer, rollout);
    } catch (error) {
      this.#wasInterrupted = true;
      if (progressOf(writer.record) !== before) this.#attempts = 0;
      const { signal } = this.#options;
      const isStopped = signal?.aborted === true && isSameError(error, signal.reason);
      if (!isStopped && (error instanceof AssertionFailure || this.#mayRepeat(error))) throw error;
      const state = await rollout.revert(fencedHandle(this.#database, lease)).then(
        () => "and the previous schemas stay in force",
        (refusal: unknown) => {
          ignoreFailure(refusal);
          return "and the new schemas may be in force";
        },
      );
      if (isStopped) throw signal.reason;
      const cause = error instanceof Error ? error.message : describeGiven(error);
      const text = `${this.#stage.place}: ${cause}`.slice(0, ERROR_TEXT_MAX).toWellFormed();
      await writer.noteFailure(text).catch((refusal: unknown) => {
        // A process that was frozen may have failed only at its successor's work, such as a newer declaration.
        if (isKvsError(refusal, "LEASE_LOST") && this.#mayRepeat(refusal)) throw refusal;
        ignoreFailure(refusal);
      });
      const message = `migrate failed ${text}. Committed work is kept, ${state}; fix the cause, and call migrate again to resume`;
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
      if (recorded !== undefined && hasCommitted(recorded)) {
        // Since a failure, the older program has appended documents of the old shape.
        return { ...(record.state === "failed" ? withoutEndOfWalk(recorded) : recorded), breaking };
      }
      return { name, state: "pending", breaking, documentCount: 0, updatedAtMs, steps: [] };
    });
    const migrations = [...own, ...record.migrations.slice(revision).filter(hasCommitted)];
    const changed = changedSince(record.collections ?? [], this.#collections).map(
      ({ name }) => name,
    );
    const written = [...new Set([...record.written, ...changed])];
    return { state: "started", revision, migrations, written, error: undefined };
  }

  async #apply(database: ExecutorDatabase, writer: RecordWriter, rollout: Rollout): Promise<void> {
    const revision = this.#migrations.length;
    const forEach = async (
      work: (collection: CollectionDeclaration, found?: CollectionDescription) => Promise<unknown>,
    ): Promise<void> => {
      const all = await listCollections(database);
      for (const collection of this.#collections) {
        this.#stage = { place: `at the collection ${quote(collection.name)}` };
        writer.requireHeld();
        await work(collection, all.get(collection.name));
      }
    };
    // A migration may rename a collection to a missing name. But an insert would create one without its layout.
    await forEach(
      async (collection, found) =>
        (found !== undefined || hasLayout(collection)) && rollout.prepare(collection, found),
    );
    for (const [at, migration] of this.#migrations.entries()) {
      if (writer.record.migrations[at]!.state === "done") continue;
      const steps = new MigrationSteps(database, writer, at);
      this.#stage = steps;
      await steps.run(migration);
      this.#applied.push(migration.name);
    }
    const collections: CheckedCollection[] = [];
    await forEach((collection, found) => rollout.prepare(collection, found));
    await forEach((collection) => rollout.verify(collection));
    await forEach((collection) => rollout.build(collection));
    await forEach(async (collection) => collections.push(await rollout.enforce(collection)));
    await forEach((collection) => rollout.finish(collection));
    await writer.commit(() => ({ state: "done", completed: revision, collections, written: [] }));
  }
}

/** Identity would not do: if one `KvsError` fails several calls, all but the first throw a copy. */
function isSameError(error: unknown, other: unknown): boolean {
  return (
    error === other || (isKvsError(error) && isKvsError(other) && error.message === other.message)
  );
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
        `add one such as { name: ${quote(`change ${name}`)} }, or pass { development: true } to migrate ` +
        "while you develop. If you did not change the definition, look for " +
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
  return handleOver(database as ExecutorDatabase, executor, database as ExecutorDatabase);
}
