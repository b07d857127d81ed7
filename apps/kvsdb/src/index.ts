/**
 * What `import … from "kvsdb"` gives. The database and the client are loaded when they are asked for: either
 * of them costs a few tenths of a second of a start.
 */
import { type ClientOptions, type ConnectedDatabase } from "@kvs/client";
import {
  Binary,
  Decimal128,
  Double,
  Long,
  MaxKey,
  MinKey,
  ObjectId,
  RegularExpression,
  Timestamp,
  UUID,
} from "@kvs/codec";
import { type KeyProvider, KvsError } from "@kvs/env";
import { MongoMemoryReplSet, MongoMemoryServer } from "@kvs/memory-server-app";
import type * as Protocol from "@kvs/protocol";
import type * as Query from "@kvs/query";
import { type EmbeddedDatabase, type KeySource, type OpenOptions } from "@kvs/query";
import { recogniseAcrossCopies } from "./across-copies.ts";
import { type KvsErrorCode } from "./error-code.ts";

recogniseAcrossCopies({
  Binary,
  Decimal128,
  Double,
  Long,
  MaxKey,
  MinKey,
  ObjectId,
  RegularExpression,
  Timestamp,
  UUID,
});

/**
 * Opens a database in this process. If you open the same folder several times, the handles share
 * one store, which stays open until the last handle is closed.
 *
 * @param path A folder dedicated to the database. It is created if necessary. It may begin with
 *   `~/` or be a `file:` URL. Pass `":memory:"` to keep all data in memory, without saving it to
 *   disk.
 * @throws {KvsError} `DISK_LOCKED` if another process or thread has the folder open, unless both
 *   set `shared` or `readOnly`; `BAD_OPTION` if this process has it open with different settings;
 *   `TXN_KEYS_REQUIRED` if it is encrypted and you passed no key provider; `PAGER_UNKNOWN_VERSION`
 *   or `WAL_UNSUPPORTED` if a newer version wrote it; corruption and disk errors.
 *
 * @example
 * ```ts
 * const db = await open("./data");
 * await db.collection("people").insert({ name: "Ada" });
 * await db.close();
 * ```
 */
export async function open(
  path: string | { readonly href: string },
  options?: OpenOptions,
): Promise<EmbeddedDatabase> {
  const query = await import("@kvs/query");
  return query.openWith(openShared, path, options);
}

const openShared: Parameters<typeof Query.openWith>[0] = async (environment, request) => {
  const { SharedFolder } = await import("@kvs/sharing");
  return SharedFolder.open(environment, request);
};

/**
 * Connects to a server or a cluster, and reconnects automatically.
 *
 * @param url The hosts and the database, as in `kvs://a:5000,b:5000/shop`. The port defaults to
 *   5000, and the database to `default`. Use `kvss://` for TLS.
 * @throws {KvsError} `BAD_URL`, `BAD_DATABASE_NAME`; `CONNECTION_FAILED` if no host responds.
 *
 * @example
 * ```ts
 * const db = await connect("kvs://127.0.0.1:5000/default");
 * await db.kv.put("greeting", { text: "hello" });
 * await db.close();
 * ```
 */
export async function connect(url: string, options?: ClientOptions): Promise<ConnectedDatabase> {
  const client = await import("@kvs/client");
  const connecting = client.connect(url, options);
  return process.versions["bun"] === undefined ? connecting : connecting.catch(adviseOnBun);
}

/**
 * Defines an application's collections, queues and migrations. Pass the definition to `db.with` to
 * get a typed handle, and to `migrate` to store it.
 *
 * @example
 * ```ts
 * const app = defineDatabase({
 *   collections: { orders: { schema: Order, indexes: [{ key: { number: 1 } }] } },
 * });
 * await handle.with(app).collection("orders").insert({ number: 1 });
 * ```
 */
export const defineDatabase: typeof Protocol.defineDatabase = (definition) => definition as never;

/** The `node:http` of Bun 1.3 takes the answer that opens a WebSocket for a refusal. */
function adviseOnBun(error: unknown): never {
  if (!(error instanceof KvsError) || error.details["reported"] !== "NET_REJECTED") throw error;
  const message =
    'the Node.js client could not connect in Bun; import connect from "kvsdb/web" instead';
  throw new KvsError("CONNECTION_FAILED", message, { outcome: "none", cause: error });
}

/**
 * Runs `body` with a transaction in each database, and commits all of them or none. The databases
 * may be any mix of embedded stores, servers and clusters. After a conflict, `body` runs again, as
 * in `db.transaction`.
 *
 * @throws {KvsError} The errors of `db.transaction`; `TXN_IN_DOUBT` if a database stops responding
 *   during the commit.
 *
 * @example
 * ```ts
 * await transactionAcross([orders, stock], async ([order, parts]) => {
 *   await order.put(["order", 7], "placed");
 *   await parts.put("bolts", 93);
 * });
 * ```
 */
export async function transactionAcross<const Databases extends readonly Protocol.AnyDatabase[], R>(
  databases: Databases,
  body: (transactions: Protocol.TransactionsOf<Databases>) => Promise<R>,
  options?: Protocol.AcrossOptions,
): Promise<R> {
  return (await loadProtocol()).transactionAcross(databases, body, options);
}

/**
 * Finishes the transactions that `transactionAcross` left prepared in these databases when its
 * process died. If any participant is embedded, call it at startup with all the databases that your
 * transactions span. It is safe to call at any time.
 */
export async function resolveAcross(
  databases: readonly Protocol.AnyDatabase[],
): Promise<Protocol.AcrossResolution> {
  return (await loadProtocol()).resolveAcross(databases);
}

/** A dry run of `migrate`, which changes nothing, and returns what `migrate` would do. */
export function migrate(
  database: Protocol.AnyDatabase,
  definition: Protocol.DatabaseDefinition,
  options: Protocol.MigrateOptions & { readonly dryRun: true },
): Promise<Protocol.MigrationPlan>;
/**
 * Stores the schemas and indexes of a definition, and runs its new migrations. Call it at every
 * startup. If several processes call it at once, one does the work and the others wait.
 *
 * @throws {KvsError} `MIGRATION_FAILED`, `MIGRATION_MISMATCH`.
 *
 * @example
 * ```ts
 * await migrate(handle, app);
 * const db = handle.with(app);
 * ```
 */
export function migrate(
  database: Protocol.AnyDatabase,
  definition: Protocol.DatabaseDefinition,
  options?: Protocol.MigrateOptions,
): Promise<Protocol.MigrateResult>;
export async function migrate(
  database: Protocol.AnyDatabase,
  definition: Protocol.DatabaseDefinition,
  options?: Protocol.MigrateOptions,
): Promise<Protocol.MigrateResult> {
  return (await loadProtocol()).migrate(database, definition, options);
}

/** Returns the progress of a database's migrations, and the error if one has failed. */
export async function migrationStatus(
  database: Protocol.AnyDatabase,
): Promise<Protocol.MigrationStatus> {
  return (await loadProtocol()).migrationStatus(database);
}

/**
 * Removes the marks by which `migrate` protects collections from other schema changes, and returns
 * the names of those collections. `migrate` then accepts the last completed revision again, even if
 * its definition has changed.
 */
export async function undeclare(database: Protocol.AnyDatabase): Promise<string[]> {
  return (await loadProtocol()).undeclare(database);
}

async function loadProtocol(): Promise<typeof Protocol> {
  return await import("@kvs/protocol");
}

/**
 * Returns a provider that reads master keys from a text file. Each line has a name and 32 bytes in
 * base64, with the newest key last. `kvsctl encryption-key create` prints such a line.
 *
 * @example
 * ```ts
 * const db = await open("./data", { encryption: { provider: fileKeyProvider("./master.keys") } });
 * ```
 */
export function fileKeyProvider(path: string): KeyProvider {
  return lazily(`the key file ${path}`, (query) => query.fileKeyProvider(path));
}

/**
 * Returns a provider that gets master keys from a file, a variable, a command, HashiCorp Vault or
 * AWS KMS. Pass it to `open` as `encryption.provider`. An invalid source fails only when the
 * database is opened.
 *
 * @param other A second source, for switching from one source to another. It decrypts the data keys
 *   that `source` cannot decrypt, and is never used to encrypt new ones.
 */
export function keyProvider(source: KeySource, other?: KeySource): KeyProvider {
  return lazily("the key source", (query) => query.keyProvider(source, other));
}

function lazily(name: string, make: (query: typeof Query) => KeyProvider): KeyProvider {
  const load = async (): Promise<KeyProvider> => make(await import("@kvs/query"));
  return {
    name,
    wrap: async (dataKey, context) => (await load()).wrap(dataKey, context),
    unwrap: async (wrapped, context) => (await load()).unwrap(wrapped, context),
  };
}

export {
  Binary,
  Decimal128,
  Double,
  Long,
  MaxKey,
  MinKey,
  ObjectId,
  RegularExpression,
  Timestamp,
  UUID,
};

// Installed under the name `mongodb-memory-server`, this package has to export what that one does. That one is CommonJS, so
// a default import gives the class under TypeScript or Babel, and the whole module under Node.js: this class serves as both.
Object.assign(MongoMemoryServer, {
  MongoMemoryReplSet,
  MongoMemoryServer,
  default: MongoMemoryServer,
});
// oxlint-disable-next-line import/no-default-export
export { MongoMemoryReplSet, MongoMemoryServer, MongoMemoryServer as default };
export type {
  AutomaticAuth,
  Cleanup,
  CreateUser,
  DisposeOptions,
  InstanceOpts,
  MongoMemoryReplSetOpts,
  MongoMemoryServerOpts,
  ReplSetOpts,
  InstanceInfo,
  ReplSetState,
  ServerState,
} from "@kvs/memory-server-app";

export { type ErrorDetails, KvsError, type Outcome } from "@kvs/env";
export { type KvsErrorCode };
export { isKvsError } from "./is-kvs-error.ts";
export {
  decodeUserKey as decodeKey,
  encodeKeyPrefix,
  encodeUserKey as encodeKey,
} from "@kvs/codec/internal";
export { type KeyContext, type KeyProvider, type WrappedKey } from "@kvs/env";
export {
  type AddNodeOptions,
  type ClientEvent,
  type ClientOptions,
  type TlsOptions,
  type Cluster,
  type ConnectedDatabase,
  type CredentialOptions,
} from "@kvs/client";
export {
  type BackupOptions,
  type BackupStatus,
  type ContinuousBackup,
  type EmbeddedDatabase,
  type KeySource,
  type OpenOptions,
} from "@kvs/query";
export type { RecoveryProgress, Timestamp as CommitTimestamp } from "@kvs/txn";
export type { FullSegment } from "@kvs/wal";
export {
  type Access,
  type CatchUpProgress,
  type ConnectionList,
  type Founder,
  type FoundingRecord,
  type Invitation,
  type JoinToken,
  type LockWaitDescription,
  type LossUnit,
  type MemberRole,
  type NodeRecord,
  type NodeRole,
  type NodeTiming,
  type OperationList,
  type Principal,
  type PromotionResult,
  type ReadReplicaStatus,
  type SlowQueryList,
  type StandbyStatus,
  type Survival,
  type TopList,
  type Usage,
  type UsageKind,
  type AcrossOptions,
  type AcrossResolution,
  type ApiKeyChange,
  type ApiKeyDescription,
  type CallerLimits,
  type CollectionUsage,
  type ConnectionDescription,
  type Grant,
  type OperationDescription,
  type Operations,
  type SlowQuery,
  type NewApiKey,
  type NewUser,
  type RoleDescription,
  type NewTenant,
  type TenantCredentials,
  type TenantDescription,
  type TenantQuotas,
  type TenantState,
  type TenantUsage,
  type Tenants,
  type UserChange,
  type UserDescription,
  type Users,
  type IndexAdvice,
  type ClusterMember,
  type ClusterStatus,
  type DataCopy,
  type CollectionPlan,
  type MigrateOptions,
  type MigrationPlan,
  type MigrateResult,
  type MigrationProgress,
  type MigrationStatus,
  type TransactionsOf,
} from "@kvs/protocol";
export type * from "./database-api.ts";
