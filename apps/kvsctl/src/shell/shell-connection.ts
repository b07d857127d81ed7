/**
 * The database of a shell, on a server or in a folder, whose work Ctrl-C can stop.
 *
 * Each input runs under a signal, which follows it through its callbacks and awaits. Once that signal is set:
 *
 * 1. A folder's queries end, because their requests carry the signal. A server's are killed, found by the connection's name.
 * 2. Every further request of that input fails, so a loop does not go on behind the prompt. Rollbacks still pass.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { setTimeout as sleep } from "node:timers/promises";
import type { ConnectedDatabase } from "@kvs/client";
import { type CancelSignal, eitherSignal } from "@kvs/env/internal";
import { createNodeEnvironment } from "@kvs/node";
import {
  type Batches,
  type Database,
  REQUEST_FORMATS,
  checkDatabaseName,
} from "@kvs/protocol/internal";
import type { DataFolder } from "../data-folder.ts";
import { type Guard, guardedDatabase } from "../guarded-database.ts";
import { type Invocation, connectTo } from "../invocation.ts";
import { openSourceFolder } from "../with-source.ts";
import { killOwnOperations, uniqueClientName } from "../own-operations.ts";
import { shellDatabase } from "./shell-database.ts";

/** A loop that catches every error would never let the prompt run, were its requests refused at once. */
const REFUSAL_MS = 10;
/** The calls that only a connection has. */
const CONNECTED_CALLS = ["cluster", "operations", "tenants", "users", "whoami"] as const;

export class ShellConnection {
  readonly #invocation: Invocation;
  readonly #folder: DataFolder | undefined;
  readonly #clientName = uniqueClientName("shell");
  readonly #input = new AsyncLocalStorage<CancelSignal>();
  /** A database stays open after `use`, because variables may hold its collections. */
  readonly #databases = new Map<string, Database>();
  readonly #connections: ConnectedDatabase[] = [];
  #current!: Database;
  #writeCount = 0;

  private constructor(invocation: Invocation, folder: DataFolder | undefined) {
    this.#invocation = invocation;
    this.#folder = folder;
  }

  static async open(invocation: Invocation, isWritable: boolean): Promise<ShellConnection> {
    const folder = await openSourceFolder(invocation, { isWritable });
    const connection = new ShellConnection(invocation, folder);
    try {
      await connection.use(folder && (invocation.options.folder?.database ?? "default"));
    } catch (error) {
      await connection.close();
      throw error;
    }
    return connection;
  }

  /** What the shell calls `db`. A name that the library does not have is a collection: `db.people`. */
  get database(): Database {
    return this.#current;
  }

  /** Whether a write has yet to be answered. */
  get isWriting(): boolean {
    return this.#writeCount > 0;
  }

  /** @param name `undefined` for that of the URL. */
  async use(name: string | undefined): Promise<void> {
    this.#current = await this.#databaseOf(name);
  }

  /** Runs an input under its signal, whose reason is a `KvsError` with the outcome `none`. */
  run<T>(signal: CancelSignal, body: () => T): T {
    return this.#input.run(signal, body);
  }

  /** Kills what runs on the server. @returns `false` if that could not be done. */
  async kill(): Promise<boolean> {
    const [connection] = this.#connections;
    return connection === undefined || killOwnOperations(connection, this.#clientName);
  }

  async close(): Promise<void> {
    await Promise.all(this.#connections.map((connection) => connection.close()));
    await this.#folder?.close();
  }

  async #databaseOf(name: string | undefined): Promise<Database> {
    if (name !== undefined) checkDatabaseName(name);
    const database =
      this.#databases.get(name ?? "") ??
      shellDatabase(await this.#open(name), (other) => this.#databaseOf(other));
    this.#databases.set(database.name, database);
    return database;
  }

  async #open(name: string | undefined): Promise<Database> {
    const guarded = (database: Database): Database =>
      guardedDatabase(createNodeEnvironment(), database, this.#guard);
    if (this.#folder !== undefined) return guarded(await this.#folder.open(name!));
    const { options } = this.#invocation;
    const url = name === undefined ? options.url : urlOfDatabase(options.url, name);
    const connection = await connectTo({ ...options, url }, { name: this.#clientName });
    this.#connections.push(connection);
    const calls = CONNECTED_CALLS.map((call) => [call, () => connection[call]()]);
    return Object.assign(guarded(connection), Object.fromEntries(calls) as object);
  }

  readonly #guard: Guard = (request, context, inner) => {
    const kill = this.#input.getStore();
    if (kill === undefined || request.type === "rollback") return inner.execute(request, context);
    if (kill.aborted) return refuse(kill);
    const signal = eitherSignal(kill, context.signal);
    const answer: unknown = inner.execute(request, { ...context, signal, kill });
    const stoppable = (value: unknown): unknown => (isBatches(value) ? this.#steps(value) : value);
    if (!(answer instanceof Promise)) return stoppable(answer);
    if (!REQUEST_FORMATS[request.type].kind.isWrite) return answer.then(stoppable);
    this.#writeCount++;
    return answer.finally(() => this.#writeCount--);
  };

  /** A cursor outlives the input that opened it, so each step goes by the signal of the input that asks for it. */
  #steps(batches: Batches<unknown>): Batches<unknown> {
    const close = (): Promise<void> => batches.close();
    const next: Batches<unknown>["next"] = async (itemsMax, bytesMax) => {
      const kill = this.#input.getStore();
      if (kill?.aborted === true) return refuse(kill);
      const stop = (): void => void close();
      kill?.addEventListener("abort", stop);
      try {
        const batch = await batches.next(itemsMax, bytesMax);
        // A closed cursor may report its end, and the caller must not take a part for the whole.
        return kill?.aborted ? await refuse(kill) : batch;
      } finally {
        kill?.removeEventListener("abort", stop);
      }
    };
    return { next, close };
  }
}

async function refuse({ reason }: CancelSignal): Promise<never> {
  await sleep(REFUSAL_MS);
  throw reason;
}

function isBatches(value: unknown): value is Batches<unknown> {
  return typeof (value as Partial<Batches<unknown>> | undefined)?.next === "function";
}

function urlOfDatabase(url: string, name: string): string {
  return url.replace(/(?<=^kvss?:\/\/[^/?]*)(?:\/[^?]*)?(?=\?|$)/, `/${encodeURIComponent(name)}`);
}
