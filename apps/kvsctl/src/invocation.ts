import { dirname, resolve } from "node:path";
import type { ReadNotes } from "@kvs/codec/internal";
import type { ClientOptions, ConnectedDatabase, CredentialOptions } from "@kvs/client";
import { assert, closestName, isKvsError } from "@kvs/env/internal";
import type { Consistency, Database } from "@kvs/protocol";
import type { OfflineFlags } from "./commands/encryption.ts";
import { Output } from "./output.ts";
import type { Moment } from "./time-argument.ts";

/** Options that every command has. */
export interface GlobalOptions {
  readonly url: string;
  /** The client's option `tls` for a URL. */
  readonly tls?: (url: string) => Promise<ClientOptions["tls"]>;
  /** Its credentials for a URL. A person may be asked for them. */
  readonly credentials?: (url: string) => Promise<CredentialOptions>;
  readonly json: boolean;
  /** Milliseconds. */
  readonly timeout: number;
  /** Of reads. Without it they are linearizable, except on a standby, which then answers from its own data. */
  readonly consistency: Consistency | undefined;
  /** Of a command that reads the past. */
  readonly at?: Moment | undefined;
  /** The folder options of a data command. With a `dataDir`, it uses that folder and no server. */
  readonly folder?: Partial<FolderFlags> | undefined;
}

export interface FolderFlags extends OfflineFlags {
  readonly database?: string;
  /** Whether the command is declared as `writing`. */
  readonly isWritable?: boolean;
}

/** As a shell reports a program that Ctrl-C ended. */
export const EXIT_INTERRUPTED = 130;

/** How a walk or a copy ends whose server, or the way to it, is gone: it can be begun again. */
export const CUT_OFF_CODES = ["CONNECTION_LOST", "CURSOR_EXPIRED", "SHUTTING_DOWN"] as const;

/** What a command works with. */
export interface Invocation {
  readonly options: GlobalOptions;
  readonly output: Output;
}

export function newInvocation(options: GlobalOptions): Invocation {
  return { options, output: new Output(options.json) };
}

export type ConnectOptions = Pick<ClientOptions, "directConnection" | "name">;

/** Runs `body` with a connection, and closes it. Data commands call `withSource` instead. */
export async function withDatabase<T>(
  invocation: Invocation,
  body: (database: ConnectedDatabase) => Promise<T>,
  more: ConnectOptions = {},
): Promise<T> {
  const database = await connectTo(invocation.options, more);
  try {
    return await body(database);
  } finally {
    await database.close();
  }
}

export async function connectTo(
  options: GlobalOptions,
  more: ConnectOptions,
): Promise<ConnectedDatabase> {
  const { url, timeout, consistency, folder } = options;
  assert(folder?.dataDir === undefined, "a command that was given a folder uses no server");
  const { connect } = await import("@kvs/client"); // a third of the start, and not for all commands
  return connect(url, {
    ...(await options.credentials?.(url)),
    timeoutMs: timeout,
    name: "kvsctl",
    tls: await options.tls?.(url),
    ...(consistency !== undefined && { consistency }),
    ...more,
  });
}

/** The URL of one node. Only the hosts change: the scheme says whether to encrypt. */
export function urlOfNode(url: string, address: string): string {
  return url.replace(/(?<=^kvss?:\/\/(?:[^/]*@)?)[^/@?]*(?=[/?]|$)/, () => address);
}

/** The URL of another database of the same server. */
export function withUrlDatabase(url: string, database: string): string {
  return url.replace(/^(kvss?:\/\/[^/?]*)[^?]*/, (_all, server) => `${server}/${database}`);
}

/** The same command, about another database than that of its URL. */
export function inDatabase({ options, output }: Invocation, database: string): Invocation {
  return { options: { ...options, url: withUrlDatabase(options.url, database) }, output };
}

/** Tells on standard error that there is no such collection, and which one may have been meant. */
export async function noteIfMissing(database: Database, collection: string): Promise<void> {
  const message = await missingCollection(database, collection);
  if (message !== undefined) process.stderr.write(`kvsctl: ${message}\n`);
}

/** That there is no such collection, and which one may have been meant; `undefined` if there is one. */
export async function missingCollection(
  database: Database,
  collection: string,
): Promise<string | undefined> {
  const stats = await database.stats().catch((error: unknown) => {
    if (!isKvsError(error, "FORBIDDEN")) throw error; // else a role allows the command, and not the list
  });
  if (stats === undefined) return undefined;
  const { collections } = stats;
  if (collections.includes(collection)) return undefined;
  const closest = closestName(collection, collections);
  const hint = closest === undefined ? "" : `; did you mean ${closest}?`;
  return `there is no collection ${collection}${hint}`;
}

/** Tells on standard error what of a command line's JSON is not kept. */
export function noteLosses({ losses }: ReadNotes): void {
  for (const text of losses) process.stderr.write(`kvsctl: ${text}\n`);
}

/** Counts what is not kept, such as digits: a file may be full of it, and one record tells about all. */
export class Losses {
  #first: string | undefined;
  #count = 0;

  push(text: string): void {
    this.#first ??= text;
    this.#count++;
  }

  report(): void {
    if (this.#first === undefined) return;
    const others = this.#count === 1 ? "" : `; ${this.#count} warnings in total`;
    process.stderr.write(`${this.#first}${others}\n`);
  }
}

/**
 * A file of the caller's. Package managers run a script in the folder of its package.json, and tell
 * in `INIT_CWD` where they were called.
 */
export function callersPath(path: string): string {
  const script = process.env["npm_package_json"];
  const wasMoved = script === undefined || dirname(script) === process.cwd();
  const folder = wasMoved ? (process.env["INIT_CWD"] ?? process.cwd()) : process.cwd();
  return resolve(folder, path);
}

/** What a person is told of a file that cannot be read. */
export function unreadable(file: string, error: unknown): CommandFailure {
  const { code } = error as NodeJS.ErrnoException;
  const reasons: Readonly<Record<string, string>> = {
    ENOENT: `the file ${file} does not exist`,
    EISDIR: `${file} cannot be read: it is a directory`,
    EACCES: `${file} cannot be read: permission denied`,
  };
  const message = reasons[code ?? ""] ?? `${file} cannot be read: ${code ?? String(error)}`;
  return new CommandFailure(message, { cause: error });
}

/**
 * Refuses JSON where a collection is named: the words were swapped.
 *
 * @throws {CommandFailure}
 */
export function requireName(collection: string): void {
  if (!/^\s*[{[]/.test(collection)) return;
  throw new CommandFailure(
    `expected a collection name, but got ${collection}; the name must come before the JSON`,
  );
}

/** Ends a command with exit code 1 and this message, which is all that is printed. */
export class CommandFailure extends Error {
  override readonly name = "CommandFailure";
}
