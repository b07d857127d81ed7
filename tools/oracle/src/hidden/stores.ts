import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { connect } from "@kvs/client";
import type { Database, RuledDatabase } from "@kvs/protocol";
import { open } from "@kvs/query";
import { ServerProcess } from "@kvs/server-app/testing";
import { MongoClient } from "mongodb";
import { type Caller, driverCaller, httpCaller, nativeCaller } from "./callers.ts";
import { ADA } from "./draw-rules.ts";

const PASSWORD = "a long password";

/** A store with one caller for each of its protocols. */
export interface Store {
  readonly administrator: Database;
  readonly callers: Readonly<Record<string, Caller>>;
  /** Callers without claims. */
  readonly visitors: Readonly<Record<string, Caller>>;
  /** The administrator's callers. */
  readonly trusted: Readonly<Record<string, Caller>>;
}

export interface StoreOptions {
  readonly folder: string;
  readonly hasShortcuts: boolean;
}

export async function openEmbedded(
  held: AsyncDisposableStack,
  { hasShortcuts }: StoreOptions,
): Promise<Store> {
  const db = held.use(await open(":memory:", { shortcutsOff: hasShortcuts ? [] : ["all"] }));
  return {
    administrator: db,
    callers: { embedded: nativeCaller(db.as({ sub: ADA })) },
    visitors: { embedded: nativeCaller(db.as({})) },
    trusted: { embedded: nativeCaller(db) },
  };
}

export async function startServer(
  held: AsyncDisposableStack,
  { folder, hasShortcuts }: StoreOptions,
): Promise<Store> {
  mkdirSync(folder, { recursive: true });
  const passwordFile = join(folder, "root.password");
  writeFileSync(passwordFile, PASSWORD);
  const flags = [
    "--first-admin=root",
    `--first-admin-password-file=${passwordFile}`,
    "--mongodb-port",
    "0",
    "--mongodb-replica-set",
    "kvs",
    "--visitor-database",
    "app",
    // This load is far above that of one person, and the machine may be busy.
    ...["requests", "bytes", "query-time", "lifetime"].map((name) => `--limit-ruled-${name}=0`),
    ...(hasShortcuts ? [] : ["--shortcuts-off", "all"]),
  ];
  const server = await ServerProcess.start({ dataDir: join(folder, "data"), flags });
  held.defer(async () => void (await server.stop("SIGKILL")));
  const logIn = async (user?: string): ReturnType<typeof connect> =>
    held.use(
      await connect(`kvs://127.0.0.1:${server.port}/app`, {
        timeoutMs: 120_000,
        ...(user && { user, password: PASSWORD }),
      }),
    );
  const administrator = await logIn("root");
  await administrator.users().create(ADA, { password: PASSWORD, roles: ["ruled@app"] });
  const url = `http://127.0.0.1:${server.port}/v1/databases/app`;
  const callersOf = (
    username: string,
    native: RuledDatabase,
    acting: RuledDatabase,
  ): Store["callers"] => {
    const driver = held.use(
      new MongoClient(`mongodb://127.0.0.1:${server.mongodbPort}`, {
        auth: { username, password: PASSWORD },
        forceServerObjectId: true,
        bsonRegExp: true,
      }),
    );
    return {
      native: nativeCaller(native),
      as: nativeCaller(acting),
      http: httpCaller(url, `Basic ${btoa(`${username}:${PASSWORD}`)}`),
      mongodb: driverCaller(driver.db("app")),
    };
  };
  return {
    administrator,
    callers: callersOf(ADA, await logIn(ADA), administrator.as({ sub: ADA })),
    visitors: {
      native: nativeCaller(await logIn()),
      as: nativeCaller(administrator.as({})),
      http: httpCaller(url),
    },
    trusted: callersOf("root", administrator, administrator),
  };
}
