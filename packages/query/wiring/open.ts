import { totalmem } from "node:os";
import { type Environment, MemoryBudget, MemoryDisk, poolSize } from "@kvs/env/internal";
import { canonicalPath, createNodeEnvironment, withoutLinks } from "@kvs/node/internal";
import { groupMemoryBytes } from "@kvs/node/control-group/internal";
import {
  badArgument,
  checkDatabaseName,
  hostedExecutor,
  rejectWithCallerStack,
} from "@kvs/protocol/internal";
import { type EmbeddedDatabase, refuseUnsetTarget } from "../src/engine/open/backup-options.ts";
import { type FolderOpener, openAlone } from "../src/engine/open/folder-store.ts";
import {
  type OpenOptions,
  chooseCacheBytes,
  openDatabase,
  readOpenOptions,
  shortcutsOffOf,
} from "../src/engine/open/open-database.ts";
import { type FileUrl, folderOf } from "./folder-path.ts";
import { openHandle } from "./open-handle.ts";
import { openInThread } from "./shared-store.ts";

/** The path that means: keep everything in memory. */
const IN_MEMORY = ":memory:";

/**
 * Opens a database in this process. All opens of a folder share its store, until the last of them is closed.
 *
 * @param path A directory of its own, made if absent: a path, which may begin with `~`, or a file URL. Or `:memory:`, to keep
 *   everything in memory and lose it at the end.
 * @throws {KvsError} `DISK_LOCKED` if another process or thread has it open; `PAGER_UNKNOWN_VERSION` or
 *   `WAL_UNSUPPORTED` if a newer version wrote it; `BAD_OPTION`, also for what is no folder, such as the URL
 *   of a server; errors that tell of damage; errors of the disk.
 *
 * @example
 * ```ts
 * const db = await open("./data");
 * await db.collection("people").insert({ name: "Ada" });
 * await db.close();
 * ```
 */
export function open(path: string | FileUrl, options?: OpenOptions): Promise<EmbeddedDatabase> {
  return openWith(refuseSharing, path, options);
}

/** As `open`. @param openShared Opens the folder if the option `shared` is set. That takes a server and a client. */
export async function openWith(
  openShared: FolderOpener,
  path: string | FileUrl,
  options?: OpenOptions,
): Promise<EmbeddedDatabase> {
  const given = readOpenOptions(options);
  const environment: Environment = {
    ...createNodeEnvironment(),
    sortMemory: SORT_MEMORY,
    whenLost,
    canonicalPath,
    shortcutsOff: shortcutsOffOf(given),
  };
  if (path !== IN_MEMORY) {
    const folder = withoutLinks(folderOf(path));
    if (given.database !== undefined) checkDatabaseName(given.database);
    const defaults = { memoryBytes: chooseCacheBytes(LIMIT_BYTES) };
    const openStore = given.shared === true ? openShared : openAlone;
    const opener: FolderOpener = async (world, request) => {
      await refuseUnsetTarget(world, folder, options ?? {});
      return openStore(world, request);
    };
    return openInThread(environment, folder, given, { defaults, opener }).catch(
      rejectWithCallerStack,
    );
  }
  if (given.readOnly === true)
    throw badArgument(
      "readOnly",
      '"readOnly" requires a folder, and cannot be used with ":memory:"',
    );
  const inMemory: Environment = { ...environment, disk: new MemoryDisk() };
  const database = await openDatabase(inMemory, "memory", { ...SMALL_LOG, ...given });
  return openHandle(inMemory, database.name, hostedExecutor(database), () => database.close());
}

function refuseSharing(): never {
  throw badArgument("shared", '"shared" is only supported by open() from the package "kvsdb"');
}

/** In memory the log only costs space. */
const SMALL_LOG = { segmentBytes: 1 << 20, checkpointLogBytes: 4 << 20 };

/** Of the machine, or of the control group that the process is in. */
const SORT_SHARE = 1 / 6;

const LIMIT_BYTES: number = groupMemoryBytes() ?? totalmem();
/**
 * What sorts of all databases in this process hold together; one has half of it. A sort of 700,000 documents takes 500 to
 * 530 MB of resident memory with 64 MB here, 128 MB of them the page cache, and 670 MB with 256 MB, for V8 lets the heap grow to
 * several times what is in use.
 */
const SORT_MEMORY: MemoryBudget = new MemoryBudget(
  "embeddedSorts",
  Math.min(poolSize("embeddedSorts"), Math.floor(LIMIT_BYTES * SORT_SHARE)),
);

const lost: FinalizationRegistry<() => void> = new FinalizationRegistry((release) => release());

function whenLost(owner: object, release: () => void): void {
  lost.register(owner, release);
}
