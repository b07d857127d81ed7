/**
 * Opens the folder of `--data-dir` for every data command.
 *
 * A store recovers when it is opened, and a server's newest writes may be in the cluster's log alone. For a command that only
 * reads, both are replayed on a disk that keeps its changes in memory, so the files stay as they are. The folder's lock is the
 * real one.
 *
 * If an application has the folder open as shared, its process answers instead.
 */
import { type Environment, KvsError, isKvsError } from "@kvs/env";
import { createNodeEnvironment, withoutLinks } from "@kvs/node/internal";
import {
  type Database,
  type HostedDatabase,
  REQUEST_FORMATS,
  checkDatabaseName,
} from "@kvs/protocol/internal";
import { openEngine } from "@kvs/query/internal";
import {
  ReplicatedNode,
  type ServerOptions,
  type StoppedNode,
  findStoppedNode,
} from "@kvs/server/internal";
import { CLUSTER_DATABASE, CopyOnWriteDisk } from "@kvs/server/backup/internal";
import { type Store, type StoreOptions, listKeys } from "@kvs/txn/internal";
import { encryptionOf, keysOf } from "./commands/encryption.ts";
import { describeUse, refuseRootInOthersFolder, requireData } from "./commands/stopped-data.ts";
import { type Guard, guardedDatabase } from "./guarded-database.ts";
import { CommandFailure, type FolderFlags, callersPath } from "./invocation.ts";
import { joinShared } from "./shared-data.ts";

/** Page cache of a store that a command opens for itself. */
const MEMORY_BYTES: number = 64 << 20;
/** The only member of a single server's cluster while a command has its folder open. It never listens. */
const ALONE = { name: "kvsctl", host: "127.0.0.1", port: 1 };

export interface DataFolder {
  /** Whether a running application executes the requests. */
  readonly isShared: boolean;
  /** The store, unless the folder is shared. */
  readonly store?: Store;
  /** Nobody needs to close the database. */
  open(name: string): Promise<Database>;
  close(): Promise<void>;
  /** The options of a `Server` for a folder that is writable. */
  readonly served: Pick<ServerOptions, "databases" | "clusterControl" | "nodeId">;
}

export interface FolderAccess {
  /** Whether the data of one node of several, a standby or a read replica will do, which may lack the newest writes. */
  readonly mayBeStale: boolean;
  readonly isWritable?: boolean | undefined;
  /** Whether a single server's store is opened without its Raft log, whose replay would fail at a damaged page. */
  readonly isStoreOnly?: boolean;
  /** As `Environment.slowQueryMs`. */
  readonly slowQueryMs?: number;
  /** What to do if a running server has the folder open. */
  readonly wayToServer?: string;
}

/** @throws {CommandFailure} if the folder is missing, in use, encrypted and without its keys, or may lack the newest writes. */
export async function openFolder(flags: FolderFlags, access: FolderAccess): Promise<DataFolder> {
  const real = { ...createNodeEnvironment(), slowQueryMs: access.slowQueryMs };
  const isWritable = access.isWritable === true;
  const found = await inspectFolder(real, flags, isWritable);
  const environment = isWritable ? real : { ...real, disk: new CopyOnWriteDisk(real.disk) };
  const folder =
    (await joinShared(real, found.options)) ??
    (await openHere(environment, flags.dataDir, found, access).catch((error: unknown) => {
      if (!isKvsError(error, "DISK_LOCKED")) throw error;
      const otherWay =
        found.node.log === undefined
          ? "let it open the directory with {shared: true}"
          : (access.wayToServer ?? "omit --data-dir to connect to it");
      const message = `${describeUse(flags.dataDir, found.node, error)}; stop it first, or ${otherWay}`;
      throw new CommandFailure(message, { cause: error });
    }));
  const open = async (name: string): Promise<Database> => {
    if (!isWritable) return guardedDatabase(real, await folder.open(name), refuseWrites);
    if (name !== CLUSTER_DATABASE) return folder.open(name);
    throw new CommandFailure(
      `the database name ${name} is reserved for the cluster; choose another name`,
    );
  };
  return { ...folder, open };
}

interface FoundFolder {
  readonly node: StoppedNode;
  /** The folder's real path, and the master keys if it needs them. */
  readonly options: Pick<StoreOptions, "path" | "encryption">;
}

/**
 * Checks that a folder has data, and that the flags name its keys. A command that writes may also
 * start a database in an empty directory.
 */
async function inspectFolder(
  environment: Environment,
  flags: FolderFlags,
  isWritable: boolean,
): Promise<FoundFolder> {
  const { dataDir } = flags;
  const path = withoutLinks(callersPath(dataDir));
  const found = await environment.disk.stat(path);
  if (found?.type !== "directory") {
    const isAbsent = found === undefined;
    const problem = isAbsent ? `the directory ${dataDir} does not exist` : `${dataDir} is a file`;
    const otherWay = isAbsent && isWritable ? ", or create it to start a new database" : "";
    throw new CommandFailure(`${problem}; specify the data directory with --data-dir${otherWay}`);
  }
  if (isWritable) refuseRootInOthersFolder(flags);
  const node = await findStoppedNode(environment, path);
  const keys = encryptionOf(flags);
  if (isWritable && (await environment.disk.list(path)).length === 0)
    return { node, options: { path, ...keys } };
  await requireData(environment, node.store.path, flags);
  if (keys.encryption === undefined) await keysOf(environment, node.store.path, flags); // names the flags if it needs keys
  else if ((await listKeys(environment, node.store.path)) === undefined) {
    // A store that is opened with keys encrypts its data, which would lock the application out.
    process.stderr.write(`kvsctl: ${dataDir} is not encrypted, so it is opened without the keys\n`);
    return { node, options: { path } };
  }
  return { node, options: { path, ...keys } };
}

/** Opens the store in this process, as its server or its application would. */
async function openHere(
  environment: Environment,
  dataDir: string,
  { node: stopped, options }: FoundFolder,
  access: FolderAccess,
): Promise<DataFolder> {
  const { log, memberCount, follower } = stopped;
  refuseStale(dataDir, stopped, access);
  const store = { ...options, memoryBytes: MEMORY_BYTES };
  const isSingleServer = log !== undefined && memberCount === 1 && follower === undefined;
  if (isSingleServer && access.isStoreOnly !== true) {
    const cluster = { nodeName: ALONE.name, nodes: [ALONE] };
    const node = await ReplicatedNode.open(environment, { cluster, store });
    return {
      isShared: false,
      store: node.store,
      open: (name) => node.open(name),
      close: () => node.close(),
      served: { databases: node, clusterControl: node, nodeId: node.name },
    };
  }
  const opened = await openEngine(environment, { ...store, ...stopped.store });
  const { engine } = opened;
  const open = (name: string): Promise<HostedDatabase> => {
    checkDatabaseName(name);
    return Promise.resolve(engine.database(name));
  };
  const openGuarded = async (name: string): Promise<HostedDatabase> =>
    guardedDatabase(environment, await open(name), hideOwn);
  const databases = {
    open: openGuarded,
    lockWaits: () => engine.lockWaits(),
    replica: engine.replica,
  };
  return {
    isShared: false,
    store: opened.store,
    open: openGuarded,
    close: () => opened.close(),
    served: { databases },
  };
}

/** The data of a node whose cluster has others may lack the newest writes. They are only read, and only on request. */
function refuseStale(
  dataDir: string,
  { follower, memberCount }: StoppedNode,
  { mayBeStale, isWritable = false }: FolderAccess,
): void {
  if (follower === undefined && memberCount <= 1) return;
  if (mayBeStale && !isWritable) return;
  const node = follower === undefined ? `one of ${memberCount} cluster nodes` : `a ${follower}`;
  const problem = `${dataDir} belongs to ${node}, and may lack the newest writes`;
  const way = isWritable ? "" : ", or read this node's data with --consistency local";
  throw new CommandFailure(`${problem}; connect to the running cluster${way}`);
}

/** A server does not list the database in which a cluster keeps its members and accounts. */
const hideOwn: Guard = (request, context, inner) => {
  if (request.type !== "databases") return inner.execute(request, context);
  const listed = Promise.resolve(inner.execute(request, context));
  return listed.then((names) => names.filter((name) => name !== CLUSTER_DATABASE));
};

/** A write would seem to succeed, and be gone when the command ends. A transaction that has only read may commit. */
const refuseWrites: Guard = (request, context, inner) => {
  if (!REQUEST_FORMATS[request.type].kind.isWrite || request.type === "commit")
    return inner.execute(request, context);
  const message = "--data-dir is read-only here; to change the data, use kvsctl shell --write";
  throw new KvsError("TXN_READ_ONLY", message, { outcome: "none" });
};
