import { decodeUtf8, newestFormat } from "@kvs/codec/internal";
import {
  type Disk,
  type Environment,
  isKvsError,
  readFile,
  throwIfCanceled,
  writeFullyAt,
} from "@kvs/env/internal";
import {
  Store,
  type StoreOptions,
  type Timestamp,
  listKeys,
  makeDirectory,
  removeTree,
  replaceFile,
  restoreCopy,
} from "@kvs/txn/internal";
import { archiveError, damagedObject } from "./archive-error.ts";
import { type LogSegment, encodeRecord, nameOf, numberOf } from "./layout.ts";
import { type StoredObject, parseObject } from "./object-format.ts";
import { type UsableBackup } from "./survey.ts";
import { type TargetClient } from "./target-client.ts";

/** Parts, and log segments, that are downloaded ahead. Most segments are short, and each costs a round trip. */
export const PARTS_AHEAD = 3;
export const SEGMENTS_AHEAD = 16;
/** After an object of this length only one is downloaded ahead, so that a run of the longest segments fits in memory. */
const LONG_OBJECT_BYTES: number = 6 << 20;
/** A restore that is interrupted repeats at most this many segments. */
const SEGMENTS_PER_NOTE = 64;
/** The page cache of the store that is being restored, unless the caller chooses. */
const MEMORY_BYTES_DEFAULT: number = 64 << 20;

/** How far a restore is. A resumed one begins above zero. */
export interface RestoreProgress {
  /** `full-backup` counts bytes, and `log` counts segments. A restore to an earlier moment ends before the total. */
  readonly phase: "full-backup" | "log";
  readonly done: number;
  readonly total: number;
}

/** How to open the store that is being restored. Its `encryption` is used only if the full backup is of an encrypted store. */
export type RestoredStoreOptions = Pick<
  StoreOptions,
  "memoryBytes" | "segmentBytes" | "checkpointLogBytes" | "compression" | "encryption"
>;

export interface ReplayDependencies {
  readonly environment: Environment;
  readonly target: TargetClient;
  /** A folder that belongs to the replay alone. */
  readonly path: string;
  readonly store: RestoredStoreOptions;
  /** Whether downloaded parts stay on the disk until the full backup is restored, for a restore that resumes. */
  readonly keepsParts: boolean;
  readonly onProgress: ((progress: RestoreProgress) => void) | undefined;
  /** Called before each log segment. It throws to end the replay. */
  readonly beforeSegment?: (store: Store) => Promise<void>;
}

/** The file `progress`: the store is a complete restore of this full backup, with all segments before `segment`. */
interface ProgressNote {
  readonly backup: string;
  readonly segment: number;
}

/**
 * A store that is built from a full backup and the log behind it. The batches are applied as on a replica, under their own
 * timestamps and without an engine, so nothing expires and no version changes.
 */
export class Replay {
  readonly #deps: ReplayDependencies;
  readonly #backup: UsableBackup;
  readonly store: Store;
  #segment: number;

  private constructor(
    deps: ReplayDependencies,
    backup: UsableBackup,
    store: Store,
    segment: number,
  ) {
    this.#deps = deps;
    this.#backup = backup;
    this.store = store;
    this.#segment = segment;
  }

  /** The name of the manifest from which an interrupted replay in this folder began. */
  static async begunFrom({ disk }: Environment, path: string): Promise<string | undefined> {
    return (await readNote(disk, path))?.backup;
  }

  /**
   * Restores the full backup, or resumes an earlier replay of it that has not passed `version`.
   *
   * @throws {KvsError} `ARCHIVE_DAMAGED` with the object's name; errors of the target, the keys and the disk.
   */
  static async open(
    deps: ReplayDependencies,
    backup: UsableBackup,
    version: Timestamp,
  ): Promise<Replay> {
    const { environment, path } = deps;
    const { disk } = environment;
    const note = await readNote(disk, path);
    if (note?.backup === backup.name) {
      const store = await openStore(deps);
      if (store.publishedTs <= version) return new Replay(deps, backup, store, note.segment);
      await store.close();
    }
    await makeDirectory(environment, path);
    await forgetProgress(environment, path);
    await removeTree(disk, storePathOf(path));
    await restoreCopy(environment, readParts(deps, backup), storePathOf(path));
    await writeNote(deps, { backup: backup.name, segment: backup.firstSegment });
    await removeTree(disk, `${path}/parts`);
    return new Replay(deps, backup, await openStore(deps), backup.firstSegment);
  }

  /**
   * Applies the commits up to `version`. It may be called again with a later one.
   *
   * @throws {KvsError} as `open`; `ARCHIVE_UNKNOWN_VERSION`.
   */
  async applyUpTo(version: Timestamp): Promise<void> {
    const { target, onProgress, beforeSegment } = this.#deps;
    const { timeline, timelineId, firstSegment, toSegment } = this.#backup;
    if (this.store.publishedTs >= version) return;
    const fetch = (at: number): Promise<StoredObject> =>
      target.requireObject(nameOf("log", timeline, at), timelineId);
    for await (const object of readAhead(fetch, this.#segment, toSegment, SEGMENTS_AHEAD)) {
      await beforeSegment?.(this.store);
      const segment = await target.openSegment(object);
      if (segment === "end")
        throw damagedObject(
          object.name,
          "marks the end of its timeline, but later log segments exist",
        );
      if (!(await this.#apply(object.name, segment, version))) return;
      const done = ++this.#segment - firstSegment;
      onProgress?.({ phase: "log", done, total: toSegment + 1 - firstSegment });
      if (this.store.publishedTs >= version) return;
      if (done % SEGMENTS_PER_NOTE !== 0) continue;
      await this.store.sync();
      await writeNote(this.#deps, { backup: this.#backup.name, segment: this.#segment });
    }
  }

  /** @returns Whether the whole segment is applied. */
  async #apply(name: string, segment: LogSegment, version: Timestamp): Promise<boolean> {
    const { environment, target } = this.#deps;
    const { store } = this;
    const { publishedTs } = store;
    const { commits, previousTs, format } = segment;
    let at = commits.findIndex(({ timestamp }) => timestamp > publishedTs);
    if (at < 0) return true;
    const follows = (commits[at - 1]?.timestamp ?? previousTs) === publishedTs;
    if (!follows) {
      throw damagedObject(name, "does not follow on from the preceding commits");
    }
    const wanted = commits.filter(({ timestamp }) => timestamp <= version);
    if (at >= wanted.length) return false;
    if (format > newestFormat(environment.hooks)) {
      const message =
        `${name} uses data format ${format}, ` +
        "which this version of KVS does not support; upgrade to read it";
      throw archiveError("ARCHIVE_UNKNOWN_VERSION", message, { details: { object: name, format } });
    }
    await store.raiseFormat(format);
    store.replicated.expect(wanted);
    while (at < wanted.length) {
      throwIfCanceled(target.signal);
      const end = store.replicated.applyRun(wanted, at);
      const applying =
        end > at ? undefined : store.replicated.apply(wanted[at]!.batch, wanted[at]!.timestamp);
      if (applying !== undefined) await applying;
      at = Math.max(end, at + 1);
    }
    store.replicated.expect([]);
    return wanted.length === commits.length;
  }
}

/** The directory of a replay's store. */
export function storePathOf(path: string): string {
  return `${path}/store`;
}

/** From here on, a replay in this folder begins with the full backup again. */
export async function forgetProgress({ disk }: Environment, path: string): Promise<void> {
  await removeTree(disk, `${path}/progress`);
  await disk.syncDirectory(path);
}

async function openStore({ environment, path, store }: ReplayDependencies): Promise<Store> {
  const { encryption, ...options } = store;
  // A plain store that is opened with a provider would become an encrypted one.
  const isEncrypted = (await listKeys(environment, storePathOf(path))) !== undefined;
  return Store.open(environment, {
    memoryBytes: MEMORY_BYTES_DEFAULT,
    ...options,
    ...(isEncrypted && encryption !== undefined ? { encryption } : {}),
    path: storePathOf(path),
    isReplicated: true,
    mayBlock: false,
  });
}

async function* readParts(
  deps: ReplayDependencies,
  backup: UsableBackup,
): AsyncGenerator<Uint8Array, void, undefined> {
  const { environment, target, path, keepsParts, onProgress } = deps;
  const { disk } = environment;
  const { timeline, timelineId, id, parts, bytes: total } = backup;
  await disk.makeDirectory(`${path}/parts`);
  const fetch = async (part: number): Promise<StoredObject> => {
    const name = nameOf("parts", timeline, id, part);
    if (!keepsParts) return target.requireObject(name, timelineId);
    // The files are not synced. One that a crash has torn, or one of another backup, fails its checksum.
    const kept = parseIfIntact(name, await readFile(disk, `${path}/parts/${part}`));
    if (kept?.timelineId === timelineId) return kept;
    const object = await target.requireObject(name, timelineId);
    await writeFile(disk, `${path}/parts/${part}`, object.bytes);
    return object;
  };
  let done = 0;
  for await (const object of readAhead(fetch, 0, parts - 1, PARTS_AHEAD)) {
    try {
      yield* target.openBlocks(object);
    } catch (error) {
      await removeTree(disk, `${path}/parts/${numberOf(object.name)}`); // the target may be mended
      throw error;
    }
    done += object.contentBytes;
    onProgress?.({ phase: "full-backup", done, total });
  }
}

/** Gives the objects `from` to `to` in order, with up to `aheadMax` downloads under way. It ends early where `fetch` finds none. */
export async function* readAhead(
  fetch: (at: number) => Promise<StoredObject | undefined>,
  from: number,
  to: number,
  aheadMax: number,
): AsyncGenerator<StoredObject, void, undefined> {
  const pending: Promise<StoredObject | undefined>[] = [];
  let [next, ahead] = [from, 1];
  try {
    while (next <= to || pending.length > 0) {
      while (next <= to && pending.length <= ahead) {
        const fetching = fetch(next++);
        fetching.catch(() => undefined); // it is reported when its turn comes
        pending.push(fetching);
      }
      const object = await pending.shift()!;
      if (object === undefined) return;
      ahead = object.bytes.length > LONG_OBJECT_BYTES ? 1 : Math.min(ahead + 1, aheadMax);
      yield object;
    }
  } finally {
    await Promise.allSettled(pending);
  }
}

function parseIfIntact(name: string, bytes: Uint8Array | undefined): StoredObject | undefined {
  try {
    return bytes && parseObject(name, bytes);
  } catch (error) {
    if (!isKvsError(error, "ARCHIVE_DAMAGED")) throw error;
    return undefined;
  }
}

async function readNote(disk: Disk, path: string): Promise<ProgressNote | undefined> {
  const bytes = await readFile(disk, `${path}/progress`);
  return bytes && (JSON.parse(decodeUtf8(bytes)) as ProgressNote);
}

function writeNote({ environment, path }: ReplayDependencies, note: ProgressNote): Promise<void> {
  return replaceFile(environment, path, `${path}/progress`, encodeRecord(note));
}

async function writeFile(disk: Disk, path: string, bytes: Uint8Array): Promise<void> {
  const file = await disk.open(path, { create: true });
  try {
    await file.truncate(0);
    await writeFullyAt(file, bytes, 0);
  } finally {
    await file.close();
  }
}
