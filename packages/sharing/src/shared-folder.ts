/**
 * One process's part in a folder that several have open.
 *
 * The process that holds the lock `shared/lock` is the owner. It opens the store, and serves the wire protocol on a local
 * socket (owner.ts). Every other process is a client. Whenever a client needs a connection, it first tries the lock:
 *
 *   try the lock ──free──▶ open the store, listen, write the note ──▶ owner, until it closes
 *     ▲      └────held───▶ read the note, connect ──▶ joined
 *     └───(nobody answers, or the connection is lost)───┘
 *
 * 1. The locks alone decide. A process never takes over from an owner that is merely slow or stopped.
 * 2. The store has its own lock as always. Whoever gets the first lock and not the second therefore knows that the folder
 *    is open without `shared`.
 * 3. The client repeats what was under way, with the numbers of its writes, also if its own process is the next owner.
 * 4. The owner's own calls go straight to the engine (shared-executor.ts).
 * 5. An owner whose store fails gives the folder up, so that the next one recovers it. Its own calls fail from then on.
 * 6. Only a process's own calls keep it alive: the socket and the timers of its store do not.
 */
import { type LocalClient, connectLocal } from "@kvs/client/local/internal";
import {
  type Connection,
  type Environment,
  type FileLock,
  KvsError,
  isKvsError,
  quote,
  scheduleUpkeep,
  withoutCode,
} from "@kvs/env/internal";
import { type DatabaseExecutor, badArgument, handleClosed } from "@kvs/protocol/internal";
import { type FolderRequest, type FolderStore } from "@kvs/query/engine";
import { makeDirectory, refuseForeignData } from "@kvs/txn/internal";
import { type Purpose, greetOwner } from "./local-connection.ts";
import { type OwnerNote, SECRET_CONTEXT, readNote, sharedPaths } from "./owner-note.ts";
import { Owner, SERVER_ADDRESS, commonSettings } from "./owner.ts";
import { RemoteBackup, readBackupAnswer } from "./remote-backup.ts";
import { OwnCalls, SharedExecutor } from "./shared-executor.ts";

/** Calls fail after this long without an owner that answers. */
const PATIENCE_MS = 30_000;
/** The two locks of a killed process are not freed at the same instant. */
const STORE_LOCK_MS = 1000;
/** The pause between two attempts is a tenth of the time waited so far, within these bounds. */
const PAUSE_MS_MIN = 10;
const PAUSE_MS_MAX = 500;

const CLIENT_OPTIONS = {
  name: "shared folder",
  // An embedded call has no deadline. This one only keeps a repetition within the hour for which receipts are stored.
  timeoutMs: 1_800_000,
  requestsMax: 2 ** 24,
  compression: false,
} as const;

export class SharedFolder implements FolderStore {
  readonly backup: RemoteBackup | undefined;
  readonly #environment: Environment;
  readonly #request: FolderRequest;
  readonly #mayOwn: boolean;
  readonly #calls: OwnCalls;
  readonly #executors = new Map<string, Promise<DatabaseExecutor>>();
  readonly #clients: LocalClient[] = [];
  /** The newest connection of each client, by its database. */
  readonly #connections = new Map<string, Connection>();
  #owner: Owner | undefined;
  #seeking: Promise<OwnerNote | undefined> | undefined;
  /** Spares a key service a call for each connection. */
  #unwrapped: { readonly address: string; readonly secret: Uint8Array } | undefined;
  /** Why no more calls are answered. */
  #end: KvsError | undefined;

  private constructor(environment: Environment, request: FolderRequest, mayOwn: boolean) {
    this.#environment = environment;
    this.#request = request;
    this.#mayOwn = mayOwn;
    this.#calls = new OwnCalls(environment.clock);
    this.backup =
      request.backup &&
      new RemoteBackup({
        clock: environment.clock,
        own: () => this.#owner?.opened.backup,
        ask: (question) =>
          this.#withOwner(async (note) => readBackupAnswer(await this.#connect(note, question))),
        hold: (work) => this.#calls.hold(work),
      });
  }

  /**
   * Joins the owner of a folder, or becomes it.
   *
   * @throws {KvsError} as `openEngine`; `DISK_LOCKED` if the folder is open without `shared`, or its owner does not answer;
   *   `BAD_OPTION` if the owner has another `backupTo`, `history` or `encryption`; `NET_DENIED`.
   */
  static async open(environment: Environment, request: FolderRequest): Promise<SharedFolder> {
    await refuseForeignData(environment, request.store.path);
    await makeDirectory(environment, sharedPaths(request.store.path).directory);
    return new SharedFolder(environment, request, true).#enter();
  }

  /**
   * Joins the owner of a folder, and never takes over: a tool does not know the application's options.
   *
   * @returns `undefined` if no process has the folder open as shared.
   * @throws {KvsError} as `open`.
   */
  static async visit(
    environment: Environment,
    request: FolderRequest,
  ): Promise<SharedFolder | undefined> {
    const folder = new SharedFolder(environment, request, false);
    if ((await environment.disk.stat(sharedPaths(request.store.path).lock)) === undefined)
      return undefined;
    const lock = await folder.#tryLock();
    await lock?.release();
    return lock === undefined ? folder.#enter() : undefined;
  }

  executor(database: string): Promise<DatabaseExecutor> {
    let executor = this.#executors.get(database);
    if (executor === undefined) {
      executor = this.#calls.hold(this.#openExecutor(database));
      this.#executors.set(database, executor);
      executor.catch(() => this.#executors.delete(database));
    }
    return executor;
  }

  /** Requests that still wait fail. If this process is the owner, another one takes over. */
  close(): Promise<void> {
    this.#end = handleClosed();
    return this.#calls.hold(this.#leave()).finally(() => this.#calls.close());
  }

  async #leave(): Promise<void> {
    this.backup?.stop();
    for (const connection of this.#connections.values()) connection.close("discard");
    await this.#seeking?.catch(() => undefined);
    const closing = this.#clients.splice(0).map((client) => client.close());
    await Promise.all([this.#owner?.close(), ...closing]);
  }

  async #enter(): Promise<this> {
    const check = async (note: OwnerNote): Promise<void> => {
      if (this.#owner !== undefined) return;
      (await this.#connect(note)).close("discard");
      if (!this.#mayOwn) return;
      for (const [name, value] of Object.entries(commonSettings(this.#environment, this.#request)))
        if (note.settings[name] !== value) throw this.#otherSetting(name);
    };
    const entered = this.#withOwner(check, failsOpen).then(() => this.backup?.start());
    await this.#calls.hold(entered).finally(() => this.#calls.close());
    return this;
  }

  async #openExecutor(database: string): Promise<DatabaseExecutor> {
    const local = (): DatabaseExecutor | undefined =>
      this.#owner?.opened.engine.database(database).executor;
    const end = (): KvsError | undefined => this.#end;
    const dial = async (): Promise<Connection> => {
      const connection = await this.#withOwner((note) => this.#connect(note));
      this.#connections.set(database, connection);
      if (this.#end !== undefined) connection.close("discard");
      return connection;
    };
    const target = { database, address: `${SERVER_ADDRESS.host}:${SERVER_ADDRESS.port}`, dial };
    while (this.#owner === undefined) {
      try {
        const client = await connectLocal(this.#environment, target, CLIENT_OPTIONS);
        this.#clients.push(client);
        return new SharedExecutor({ local, remote: client.executor, end, calls: this.#calls });
      } catch (error) {
        if (!isKvsError(error) || !error.retryable) throw error; // else the owner has left during the handshake
      }
    }
    return new SharedExecutor({ local, remote: undefined, end, calls: this.#calls });
  }

  /** Repeats `use` with the note of the current owner until it succeeds. @throws {KvsError} that is not retryable. */
  async #withOwner<T>(
    use: (note: OwnerNote) => Promise<T>,
    isFinal?: (error: KvsError, waitedMs: number) => boolean,
  ): Promise<T> {
    const { clock } = this.#environment;
    const startMs = clock.monotonicMs();
    for (let attempts = 1; ; attempts++) {
      if (this.#end !== undefined) throw this.#end;
      let cause: KvsError | undefined;
      try {
        const note = await (this.#seeking ??= this.#seek().finally(
          () => (this.#seeking = undefined),
        ));
        if (note !== undefined) return await use(note);
      } catch (error) {
        if (!isKvsError(error) || isFinal?.(error, clock.monotonicMs() - startMs) === true)
          throw error;
        cause = error;
      }
      const waitedMs = clock.monotonicMs() - startMs;
      // The time may have passed while this process itself was stopped, so one attempt proves nothing.
      if (waitedMs >= PATIENCE_MS && attempts > 2) throw this.#noOwner(cause);
      const pauseMs = Math.min(Math.max(waitedMs / 10, PAUSE_MS_MIN), PAUSE_MS_MAX);
      await new Promise<void>((resolve) => void scheduleUpkeep(clock, pauseMs, resolve));
    }
  }

  /** Takes the folder over if it is free. @returns The note of its owner, or of an earlier one. */
  async #seek(): Promise<OwnerNote | undefined> {
    if (this.#owner !== undefined) return this.#owner.note;
    const { store, identify } = this.#request;
    const lock = this.#mayOwn ? await this.#tryLock() : undefined;
    if (lock !== undefined) return this.#own(lock);
    const note = await readNote(this.#environment.disk, store.path);
    return note?.folder === identify() ? note : undefined;
  }

  async #tryLock(): Promise<FileLock | undefined> {
    try {
      return await this.#environment.disk.lock(sharedPaths(this.#request.store.path).lock);
    } catch (error) {
      if (isKvsError(error, "DISK_LOCKED")) return undefined;
      throw error;
    }
  }

  async #own(lock: FileLock): Promise<OwnerNote> {
    const { store } = this.#request;
    let failure: KvsError | undefined;
    const onFailure = (error: unknown): void => {
      failure = this.#failed(error);
      if (this.#owner === undefined) return;
      this.#end ??= failure;
      this.#environment.clock.defer(() => void this.#stepDown());
      store.onFailure?.(error);
    };
    try {
      const request = { ...this.#request, store: { ...store, onFailure } };
      const owner = await Owner.start(this.#environment, request, lock);
      if (failure !== undefined) await owner.close().finally(() => Promise.reject(failure));
      this.#owner = owner;
      return owner.note;
    } catch (error) {
      await lock.release();
      throw isKvsError(error, "DISK_LOCKED") ? this.#notShared(error) : error;
    }
  }

  /** Rule 5. `close` reports how it ended. */
  #stepDown(): Promise<void> {
    return this.#calls.hold(this.#leave()).catch(() => undefined);
  }

  async #connect(note: OwnerNote, purpose?: Purpose): Promise<Connection> {
    const { directory } = sharedPaths(this.#request.store.path);
    const stream = await this.#environment.network.connectLocal!(note.address, directory);
    return greetOwner(this.#environment, stream, () => this.#secretOf(note), purpose);
  }

  async #secretOf({ address, secret: bytes, masterKeyName }: OwnerNote): Promise<Uint8Array> {
    const { path, encryption } = this.#request.store;
    if (masterKeyName === undefined) {
      if (encryption !== undefined) throw this.#otherSetting("encryption");
      return bytes;
    }
    if (this.#unwrapped?.address === address) return this.#unwrapped.secret;
    if (encryption !== undefined) {
      const secret = await encryption.provider.unwrap({ masterKeyName, bytes }, SECRET_CONTEXT);
      this.#unwrapped = { address, secret };
      return secret;
    }
    const message = `the store in ${quote(path)} is encrypted; pass its key provider to every call of open`;
    throw new KvsError("TXN_KEYS_REQUIRED", message, { outcome: "none", details: { path } });
  }

  #otherSetting(name: string): KvsError {
    const message =
      `${quote(this.#request.store.path)} is open in another process with a different value of "${name}"; ` +
      "use the same value in all processes, and stop them all to change it";
    return badArgument(name, message);
  }

  #notShared({ details }: KvsError): KvsError {
    const who =
      details["owner"] === undefined ? "another process or thread" : `process ${details["owner"]}`;
    const message =
      `${quote(this.#request.store.path)} is locked by ${who}, which did not open it as shared; ` +
      "close it there, or open it with {shared: true} there, too. If that is a server, use connect";
    return new KvsError("DISK_LOCKED", message, { outcome: "none", details });
  }

  #failed(cause: unknown): KvsError {
    const message = `the store in ${quote(this.#request.store.path)} has failed in this process; close the database, and open it again`;
    return new KvsError("TXN_POISONED", message, { outcome: "none", cause });
  }

  #noOwner(cause: KvsError | undefined): KvsError {
    const { path } = this.#request.store;
    const options = { outcome: "none", cause, details: { path } } as const;
    if (cause !== undefined && !isUnanswered(cause))
      return new KvsError(cause.code, withoutCode(cause), options);
    const message =
      `timed out after ${PATIENCE_MS / 1000} s waiting for the process that owns ${quote(path)}; ` +
      "it may be stopped, blocked, " +
      "in a debugger, or in a container that cannot share a socket with this process";
    return new KvsError("DISK_LOCKED", message, options);
  }
}

/** An `open` waits only for what passes by itself. A takeover has nobody to tell, and goes on trying. */
function failsOpen(error: KvsError, waitedMs: number): boolean {
  return error.code === "DISK_LOCKED" ? waitedMs >= STORE_LOCK_MS : !isUnanswered(error);
}

/** Whether the note has led to nobody, as it does between two owners. */
function isUnanswered({ code, retryable }: KvsError): boolean {
  return retryable && code.startsWith("NET_");
}
