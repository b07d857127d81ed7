/**
 * Writes the data of one fixture with the stored forms from format 3 on: `node make-later-data.ts NAME FOLDER`. It is apart from
 * `make-data.ts`, because the first two releases lack what it imports.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { openTarget } from "@kvs/archive";
import { connect } from "@kvs/client";
import { createNodeEnvironment } from "@kvs/node";
import {
  type DataRequest,
  type Database,
  type Executor,
  type ExecutorDatabase,
  type HostedDatabase,
  transactionAcross,
} from "@kvs/protocol";
import { open } from "@kvs/query";
import { openEngine } from "@kvs/query/engine/internal";
import { type SiteNode } from "@kvs/server/internal";
import { FORMS, type Form, type FormAnswers, readForms, writeForm } from "./later-forms.ts";
import { SMALL_FILES, crash, freePort } from "./make-data.ts";
import { SITE_LOGIN, isArchived, isFollowing, primaryOf, startSite } from "./site.ts";

/** `manifest.json` beside the data. */
export interface LaterManifest {
  /** Milliseconds since 1970. */
  readonly createdMs: number;
  /** The format that the store itself reported after each step. So a step that stores nothing new adds no format. */
  readonly formats: readonly number[];
  readonly answers: FormAnswers;
}

/** A program opens one database of its folder. */
export const EMBEDDED_FORMS: readonly Form[] = FORMS.filter(({ database }) => !database);
export const TENANT_PASSWORD = "battery staple";
export const TENANT_QUOTAS = { connections: 9, storageBytes: 1_000_000_000 } as const;
export const PATIENCE = { timeoutMs: 240_000, connectTimeoutMs: 240_000 } as const;

export const LATER_DATA_MAKERS: Readonly<Record<string, (folder: string) => Promise<void>>> = {
  /**
   * A program with a continuous backup in `backup` died in a transaction across its stores `data` and `till`: one has committed
   * the decision, and the other is prepared.
   */
  async across(folder) {
    const path = join(folder, "data");
    const backedUp = { ...SMALL_FILES, backupTo: join(folder, "backup") };
    const formats: number[] = [];
    const step = async (options: object, act: (database: Database) => unknown): Promise<void> => {
      const database = await open(path, options);
      await act(database);
      await database.continuousBackup?.flush();
      await database.close();
      const opened = await openEngine(createNodeEnvironment(), { ...SMALL_FILES, path });
      formats.push(opened.store.format);
      await opened.close();
    };
    const write = async (options: object, from: number, to: number): Promise<void> => {
      for (const form of within(EMBEDDED_FORMS, from, to))
        await step(options, (database) => writeForm(only(database), form));
    };

    await write(SMALL_FILES, 3, 5);
    await step(backedUp, (database) => database.kv.put("backed up", true));
    await write(backedUp, 6, 15);
    const till = await open(join(folder, "till"), SMALL_FILES);
    await step(backedUp, (database) => transfer([database, till], "complete"));

    const database = await open(path, backedUp);
    writeManifest(folder, formats, await readForms(only(database), EMBEDDED_FORMS));
    await transferUntilDecided([database, till], "interrupted");
    await database.continuousBackup!.flush();
    crash();
  },

  /** A server in `primary` with tenants, its continuous backup in `backup`, and its `standby`, which lacks the last commit. */
  async sites(folder) {
    const environment = createNodeEnvironment();
    const port = await freePort();
    const options = { path: join(folder, "primary"), port };
    const formats: number[] = [];
    let primary: SiteNode = await startSite(environment, options);
    const openDatabase = (name: string): Promise<HostedDatabase> => primaryOf(primary).open(name);
    const noteFormat = (): number => formats.push(primaryOf(primary).store.format);
    const write = async (from: number, to: number): Promise<void> => {
      for (const form of within(FORMS, from, to))
        await writeForm(openDatabase, form).then(noteFormat);
    };
    const url = `kvs://127.0.0.1:${port}/default`;
    const first = await connect(url, PATIENCE);
    const { user, password } = SITE_LOGIN;
    await first.users().create(user, { password, roles: ["admin"] });
    await first.close();

    await write(3, 6);
    await primary.close();
    const backupTarget = openTarget(join(folder, "backup"));
    primary = await startSite(environment, { ...options, backupTarget });
    await until(() => isArchived(primary)).then(noteFormat);
    const place = { path: join(folder, "standby"), port: await freePort() };
    const standby = await startSite(environment, { ...place, primaryPort: port });
    await until(() => isFollowing(standby, primary)).then(noteFormat);
    await write(9, 14);
    await makeTenants(url).then(noteFormat);

    const { kv } = await openDatabase("default");
    await kv.put("the standby", "runs");
    await until(() => isFollowing(standby, primary));
    await standby.close();
    await kv.put("the standby", "has stopped");
    await until(() => isArchived(primary));
    writeManifest(folder, formats, await readForms(openDatabase, FORMS));
    await primary.close();
    backupTarget.close();
  },
};

if (import.meta.main) await LATER_DATA_MAKERS[process.argv[2]!]!(process.argv[3]!);

/** Opens the one database of a program, whatever the name. */
export function only(database: Database): () => Promise<HostedDatabase> {
  return () => Promise.resolve(database as HostedDatabase);
}

/** Writes -1 under a key of the first database, and 1 under that key of the second. */
export function transfer(databases: readonly [Database, Database], key: string): Promise<void> {
  return transactionAcross(databases, async ([from, to]) => {
    await from.put(key, -1);
    await to.put(key, 1);
  });
}

/** Begins a transfer that goes no further once its home has committed. */
function transferUntilDecided(
  databases: readonly [Database, Database],
  key: string,
): Promise<void> {
  const decided = Promise.withResolvers<void>();
  const stopping = <E extends Executor>(executor: E): E => {
    const execute = executor.execute.bind(executor);
    const unlessDecided = (request: DataRequest, context: object): unknown =>
      request.type === "applyDecision"
        ? new Promise(() => decided.resolve())
        : execute(request, context);
    return Object.assign(executor, { execute: unlessDecided });
  };
  for (const { executor } of databases as unknown as ExecutorDatabase[]) stopping(executor);
  return Promise.race([decided.promise, transfer(databases, key)]);
}

/** The tenant `acme` has quotas and data, and `idle` is suspended. */
async function makeTenants(url: string): Promise<void> {
  await using root = await connect(url, { ...PATIENCE, ...SITE_LOGIN });
  const password = TENANT_PASSWORD;
  await root.tenants().create("acme", { password, quotas: TENANT_QUOTAS });
  await root.tenants().create("idle", { password });
  await root.tenants().suspend("idle");
  const own = url.replace(/default$/, "acme");
  await using acme = await connect(own, { ...PATIENCE, user: "acme", password });
  await acme.kv.put("of", "acme");
}

function within(forms: readonly Form[], from: number, to: number): Form[] {
  return forms.filter(({ format }) => format >= from && format <= to);
}

async function until(isReached: () => boolean): Promise<void> {
  while (!isReached()) await wait(20);
}

function writeManifest(folder: string, formats: readonly number[], answers: FormAnswers): void {
  const manifest: LaterManifest = { createdMs: Date.now(), formats, answers };
  writeFileSync(join(folder, "manifest.json"), JSON.stringify(manifest));
}
