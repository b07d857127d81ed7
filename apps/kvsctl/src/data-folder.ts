/**
 * Opens the folder of `--data-dir` for the commands that read.
 *
 * A store recovers when it is opened, and a server's newest writes may be in the cluster's log alone. Both are replayed
 * on a disk that keeps its changes in memory, so the files stay as they are. The folder's lock is the real one.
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
import { type ServerOptions, type StoppedNode, findStoppedNode } from "@kvs/server/internal";
import { CLUSTER_DATABASE, CopyOnWriteDisk } from "@kvs/server/backup/internal";
import { encryptionOf, keysOf } from "./commands/encryption.ts";
import { MEMORY_BYTES, openAlone, requireData } from "./commands/stopped-data.ts";
import { type Guard, guardedDatabase } from "./guarded-database.ts";
import { CommandFailure, type FolderFlags, callersPath } from "./invocation.ts";
import { joinShared } from "./shared-data.ts";

export interface DataFolder {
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
  const folder =
    (await joinShared(real, flags)) ??
    (await openOn(
      access.isWritable === true ? real : { ...real, disk: new CopyOnWriteDisk(real.disk) },
      flags,
      access,
    ).catch((error: unknown) => {
      if (!isKvsError(error, "DISK_LOCKED")) throw error;
      const { owner } = error.details;
      const who = owner === undefined ? "a server or an application" : `process ${owner}`;
      const advice =
        `stop that process first, or if it is a server, ${access.wayToServer ?? "omit --data-dir to connect to it"}. ` +
        "An application does not need to stop if it opens the directory with {shared: true}";
      throw new CommandFailure(`${flags.dataDir} is in use by ${who}; ${advice}`, { cause: error });
    }));
  if (access.isWritable === true) return folder;
  const open = async (name: string): Promise<Database> =>
    guardedDatabase(real, await folder.open(name), refuseWrites);
  return { ...folder, open };
}

async function openOn(
  environment: Environment,
  flags: FolderFlags,
  access: FolderAccess,
): Promise<DataFolder> {
  const { dataDir } = flags;
  const path = withoutLinks(callersPath(dataDir));
  const found = await environment.disk.stat(path);
  if (found?.type !== "directory") {
    const problem =
      found === undefined ? `the directory ${dataDir} does not exist` : `${dataDir} is a file`;
    throw new CommandFailure(`${problem}; specify the data directory with --data-dir`);
  }
  const stopped = await findStoppedNode(environment, path);
  const { store, log, memberCount, follower } = stopped;
  await requireData(environment, store.path, flags);
  const encryption = encryptionOf(flags);
  if (encryption.encryption === undefined) await keysOf(environment, store.path, flags); // names the flags if it needs keys
  refuseStale(dataDir, stopped, access);
  const isSingleServer = log !== undefined && memberCount === 1 && follower === undefined;
  if (isSingleServer && access.isStoreOnly !== true) {
    const node = await openAlone(environment, { ...flags, dataDir: path });
    const served = { databases: node, clusterControl: node, nodeId: node.name };
    return { open: (name) => node.open(name), close: () => node.close(), served };
  }
  const options = { ...store, ...encryption, memoryBytes: MEMORY_BYTES };
  const opened = await openEngine(environment, options);
  const { engine } = opened;
  const open = (name: string): Promise<HostedDatabase> => {
    checkDatabaseName(name);
    return Promise.resolve(engine.database(name));
  };
  const databases = { open, lockWaits: () => engine.lockWaits(), replica: engine.replica };
  return {
    open: async (name) => guardedDatabase(environment, await open(name), hideOwn),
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
