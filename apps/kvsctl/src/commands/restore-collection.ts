/**
 * Brings one collection from a backup into a running server or a folder.
 *
 * 1. The whole store is restored into a scratch folder, because the log's batches are not sorted by collection.
 * 2. The documents go into a staging collection, in the order of their ids or of their insertion, and each batch in one commit. The number of
 *    documents there therefore says where an interrupted copy continues.
 * 3. Indexes, validator, schema and rules follow the documents, since stored documents may break rules that were set later.
 * 4. A rename, which replaces nothing, gives the collection its name. Programs never see a part of it.
 */
import { hash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import {
  type ReadOptions,
  type RestoredBackup,
  readRestoreWindow,
  restoreBackup,
} from "@kvs/archive";
import { decodeDocument, isoOf, toJson } from "@kvs/codec/internal";
import { type Environment, closestName, isKvsError } from "@kvs/env/internal";
import { createNodeEnvironment, renameFile } from "@kvs/node";
import { type Database, checkCollectionName, checkDatabaseName } from "@kvs/protocol/internal";
import { DatabaseEngine, engineDependenciesOf } from "@kvs/query/engine/internal";
import { Store, storePaths } from "@kvs/txn/internal";
import {
  type Described,
  copyIndex,
  copyRules,
  createEmpty,
  dump,
  insertEncoded,
  readCatalog,
} from "../collection-copy.ts";
import { CommandFailure, type Invocation, callersPath } from "../invocation.ts";
import { withSource } from "../with-source.ts";
import type { Moment } from "../time-argument.ts";
import { type Progress, withTarget } from "./backups.ts";
import {
  type RestoreFlags,
  advisingOnInterrupt,
  asOf,
  noteDoubts,
  resumeAdvice,
  restoringStore,
} from "./restore.ts";

const MEMORY_BYTES: number = 64 << 20;
const NOTE_FILE = "restore.json";

/** What the steps of one run share. */
export interface Job {
  readonly environment: Environment;
  readonly source: ReadOptions;
  readonly progress: Progress;
  readonly flags: RestoreFlags;
  readonly scratch: string;
}

/** A collection of the restored store, and where it goes. */
interface Copy {
  readonly old: Database;
  readonly described: Described;
  readonly live: Database;
  readonly staging: string;
}

/** The file `restore.json` in the scratch folder. It says of which moment the folder is, since the same words may mean another one later. */
interface Note {
  /** What was typed for the moment and the timeline. */
  readonly typed: string;
  readonly at?: Moment["at"] | undefined;
  /** Present when the store in the scratch folder is complete. */
  readonly restored?: RestoredBackup;
}

export function restoreCollection(
  invocation: Invocation,
  name: string,
  flags: RestoreFlags,
): Promise<void> {
  const { output } = invocation;
  const into = flags.into ?? name;
  for (const each of [name, into]) checkCollectionName(each);
  if (flags.database !== undefined) checkDatabaseName(flags.database);
  return withTarget(output, flags, (source, progress) =>
    withSource(invocation, async (live) => {
      await requireFreeName(live, into);
      const database = flags.database ?? live.name;
      const id = shortHash([source.target.url, database, name, live.name, into]);
      await requireRights(live, `restoring-${id}`, into);
      const scratch = join(callersPath(flags.scratchDir ?? "."), `kvs-restore-${id}`);
      const job = { environment: createNodeEnvironment(), source, progress, flags, scratch };
      const counts = await withScratch(job, async () => {
        const restored = await restoreStore(job);
        noteDoubts(progress, restored);
        const staging = `restoring-${shortHash([id, restored.timeline, restored.version])}`;
        const copied = await withRestored(job, restored, database, async (old) => {
          const described = await describe(old, name, restored);
          const { viewOn } = described.options;
          if (viewOn !== undefined) {
            if (!(await createEmpty(live, into, described))) await requireFreeName(live, into);
            return { documents: 0, indexes: [], viewOn };
          }
          const result = await copyCollection(progress, { old, described, live, staging });
          await requireFreeName(live, into, staging);
          await live.renameCollection(staging, into);
          return { ...result, viewOn: undefined };
        });
        return { ...copied, restored };
      });
      progress.clear();
      const { documents, indexes, viewOn, restored } = counts;
      const { version, timeMs, timeline } = restored;
      if (output.isJson)
        return output.value({
          collection: into,
          documents,
          indexes,
          ...(viewOn !== undefined && { viewOn }),
          version,
          timeMs,
          timeline,
        });
      await output.say(
        `restored ${database}.${name} into the collection ${into}, ${asOf(restored)}`,
      );
      await output.say(
        viewOn === undefined
          ? `  documents: ${documents}; indexes: ${indexes.join(", ")}`
          : `  it is a view, so it shows the current contents of ${viewOn}`,
      );
    }),
  );
}

async function requireFreeName(live: Database, into: string, staging?: string): Promise<void> {
  if ((await live.collections(into)).length === 0) return;
  const advice =
    staging === undefined
      ? "choose a new name with --into"
      : `the restored collection is ${staging}`;
  throw new CommandFailure(
    `${live.name} already has a collection ${into}, and a restore never overwrites a collection; ${advice}`,
  );
}

/** Tries the last step first, on a name that no collection has, so that a refusal does not come after hours of unpacking. */
async function requireRights(live: Database, absent: string, into: string): Promise<void> {
  await live.renameCollection(absent, into).catch((error: unknown) => {
    if (!isKvsError(error, "COLLECTION_NOT_FOUND")) throw error;
  });
}

/** The scratch folder stays only after a failure from which the same command can resume. */
export async function withScratch<T>(job: Job, body: () => Promise<T>): Promise<T> {
  const { scratch, progress, flags } = job;
  await refuseOtherMoment(job);
  await mkdir(scratch, { recursive: true, mode: 0o700 }).catch((error: NodeJS.ErrnoException) => {
    throw new CommandFailure(
      `cannot create ${scratch} (${error.code}); choose another directory with --scratch-dir`,
    );
  });
  const lock = await createNodeEnvironment().disk.lock(join(scratch, "lock"));
  let isKept = false;
  const advice = (): string => resumeAdvice(flags, scratch, readNote(scratch)?.restored);
  try {
    return await advisingOnInterrupt(progress, advice, body);
  } catch (error) {
    isKept = isKvsError(error) && !/^(?:ARCHIVE|KEY)_/.test(error.code);
    if (isKept) progress.note(`kvsctl: ${advice()}`);
    throw error;
  } finally {
    await lock.release();
    if (!isKept) await rm(scratch, { recursive: true, force: true, maxRetries: 5 });
  }
}

/**
 * Refuses words that an interrupted restore has also had, and that mean a later moment by now. Either moment may be the one that
 * is wanted: the earlier attempt may have been given up days ago, and the later moment may lie after the accident.
 */
async function refuseOtherMoment({ environment, source, flags, scratch }: Job): Promise<void> {
  const note = readNote(scratch);
  if (note?.typed !== typedOf(flags)) return;
  const refuse = (moment: string, cause: string, at: string | number): never => {
    const advice = `pass --at ${at} to resume it, or remove that directory to start over`;
    throw new CommandFailure(
      `${scratch} contains an interrupted restore ${moment}, but ${cause}; ${advice}`,
    );
  };
  const { at, restored } = note;
  if (flags.at?.isRelative === true && at !== undefined && "timeMs" in at) {
    const time = isoOf(at.timeMs);
    refuse(`to ${time}`, `"${flags.at.typed}" now refers to a later time`, time);
  }
  // A store that is not complete yet goes on to the commit that is the newest now.
  if (flags.at !== undefined || restored === undefined) return;
  const { ranges } = await readRestoreWindow(environment, source);
  const newest = ranges.findLast(({ timeline }) => timeline === (flags.timeline ?? timeline));
  if (newest?.toVersion !== restored.version || newest.timeline !== restored.timeline)
    refuse(asOf(restored), "that is not the newest commit of the backup", restored.version);
}

function typedOf({ at, timeline }: RestoreFlags): string {
  return `${at?.typed ?? "newest"} in ${timeline ?? "any"}`;
}

/** It is synchronous because the handler of Ctrl-C calls it. */
function readNote(scratch: string): Note | undefined {
  const path = join(scratch, NOTE_FILE);
  return existsSync(path) ? (JSON.parse(readFileSync(path, "utf8")) as Note) : undefined;
}

/** Whether the flags name the moment of a note, in its words or as the time or version that `refuseOtherMoment` advises. */
function isOfMoment(note: Note, flags: RestoreFlags): boolean {
  if (note.typed === typedOf(flags) && flags.at?.isRelative !== true) return true;
  if (flags.at === undefined || !note.typed.endsWith(` in ${flags.timeline ?? "any"}`))
    return false;
  const { at } = flags.at;
  return (
    isDeepStrictEqual(at, note.at) || ("version" in at && at.version === note.restored?.version)
  );
}

export async function restoreStore({
  environment,
  source,
  progress,
  flags,
  scratch,
}: Job): Promise<RestoredBackup> {
  const [path, notePath] = [join(scratch, "store"), join(scratch, NOTE_FILE)];
  const save = async (note: Note): Promise<void> => {
    await writeFile(`${notePath}.new`, JSON.stringify(note), { flush: true });
    await renameFile(`${notePath}.new`, notePath);
  };
  let note = readNote(scratch);
  if (note !== undefined && isOfMoment(note, flags))
    progress.note(`resuming the restore in ${scratch}`);
  else {
    await rm(notePath, { force: true });
    await rm(path, { recursive: true, force: true });
    note = { typed: typedOf(flags), at: flags.at?.at };
    await save(note);
  }
  if (note.restored !== undefined) return note.restored;
  // A store without its note was finished just before an interruption, and its version is not known.
  if ((await environment.disk.stat(storePaths(path).pages)) !== undefined)
    await rm(path, { recursive: true });
  const options = {
    ...source,
    path,
    at: note.at,
    timeline: flags.timeline,
    store: restoringStore(),
    onProgress: progress.ofRestore,
  };
  const restored = await restoreBackup(environment, options);
  await save({ ...note, restored });
  return restored;
}

/** Opens the restored store for reading. An engine that may write would remove the documents that have expired since. */
export async function withRestored<T>(
  { environment, source: { keyProvider: provider }, scratch }: Job,
  { isEncrypted }: RestoredBackup,
  database: string,
  body: (old: Database) => Promise<T>,
): Promise<T> {
  const path = join(scratch, "store");
  const encryption = isEncrypted && provider !== undefined ? { encryption: { provider } } : {};
  const store = await Store.open(environment, { path, memoryBytes: MEMORY_BYTES, ...encryption });
  try {
    const dependencies = await engineDependenciesOf(environment, store, path);
    const engine = await DatabaseEngine.open(environment, { ...dependencies, isReadOnly: true });
    return await body(engine.database(database)).finally(() => engine.close());
  } finally {
    await store.close();
  }
}

async function describe(old: Database, name: string, restored: RestoredBackup): Promise<Described> {
  const all = await readCatalog(old);
  const found = all.find((each) => each.name === name);
  if (found !== undefined) return found;
  const closest = closestName(
    name,
    all.map((each) => each.name),
  );
  const databases = (await old.databases()).filter((each) => each !== "_cluster");
  const others = databases.filter((each) => each !== old.name);
  // `backup log` prints both names with a dot between them.
  const prefix = databases.find((each) => name.startsWith(`${each}.`));
  const hints = [
    ...(prefix === undefined
      ? []
      : [`did you mean --database ${prefix} --collection ${name.slice(prefix.length + 1)}?`]),
    ...(closest === undefined ? [] : [`did you mean ${closest}?`]),
    "if the collection was dropped before that time, kvsctl backup log shows which --at to use",
    ...(others.length === 0
      ? []
      : [`or select another database with --database: ${others.slice(0, 10).join(", ")}`]),
  ];
  throw new CommandFailure(
    [`${old.name} has no collection ${name} ${asOf(restored)}`, ...hints].join("\n  "),
  );
}

async function copyCollection(
  progress: Progress,
  copy: Copy,
): Promise<{ readonly documents: number; readonly indexes: string[] }> {
  const { old, described, live, staging } = copy;
  if ((await live.collections(staging)).length === 0) await createEmpty(live, staging, described);
  const to = live.collection(staging);
  const documents = await old.collection(described.name).count();
  // An index or a retention shows that all documents were copied, although it may have let some of them expire since.
  const [staged] = await live.collections(staging);
  const isCopied =
    (await to.indexes()).length > 1 || staged!.options.expireAfterSeconds !== undefined;
  if (!isCopied) await copyDocuments(progress, copy, documents);
  if (described.options.expireAfterSeconds !== undefined)
    progress.note(
      "kvsctl: the time series will delete the restored points that have already expired",
    );
  for (const index of described.indexes) {
    const { name, expireAfterSeconds } = index;
    progress.show(`building the index ${name}`);
    await copyIndex(live, staging, described, index);
    if (expireAfterSeconds === undefined) continue;
    progress.note(
      `kvsctl: the index ${name} will delete the restored documents that have already expired`,
    );
  }
  await copyRules(live, staging, await withoutOutdatedRules(progress, copy));
  return { documents, indexes: (await to.indexes()).map(({ name }) => name) };
}

/** If the rules of the original were narrowed since the backup, a copy with the old ones would show the same documents again. */
async function withoutOutdatedRules(
  progress: Progress,
  { old, described, live }: Copy,
): Promise<Described> {
  const { rules, declared: _declared, ...closed } = described;
  if (rules === undefined) return described;
  const text = toJson(decodeDocument(rules)); // plain, as a description has them
  // The original is not in this database, whose ruled callers and lookups are others, too.
  if (old.name !== live.name) {
    progress.note(
      `kvsctl: the rules were written for the database ${old.name}, ` +
        `so the copy in ${live.name} has no rules; the rules in the backup are ${text}`,
    );
    return closed;
  }
  const [original] = await live.collections(described.name);
  if (original === undefined || toJson(original.rules ?? null) === text) {
    progress.note(
      "kvsctl: the access rules are restored too, so users who are allowed by those rules can use the collection",
    );
    return described;
  }
  progress.note(
    `kvsctl: the rules of ${described.name} have changed, so the copy has no rules; the rules in the backup are ${text}`,
  );
  return closed;
}

/** Skips the documents that an interrupted run has stored. */
async function copyDocuments(
  progress: Progress,
  { old, described, live, staging }: Copy,
  total: number,
): Promise<void> {
  const stored = await live.collection(staging).count();
  let read = 0;
  await dump(old, { part: "documents", collection: described.name }, (items) => {
    progress.show(`documents: ${Math.max(stored, read)} of ${total}`);
    const documents = items.slice(Math.max(0, stored - read));
    read += items.length;
    return insertEncoded(live, staging, documents);
  });
  if ((await live.collection(staging).count()) === total) return;
  throw new CommandFailure(
    `another client changed the staging collection ${staging}; drop it, and run the command again`,
  );
}

export function shortHash(parts: readonly unknown[]): string {
  return hash("sha256", JSON.stringify(parts)).slice(0, 10);
}
