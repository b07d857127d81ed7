/**
 *   new ──start──▶ starting ──▶ running ──stop──▶ stopped ──cleanup──▶ new
 *                     └──a failure──────────────────▲ └──start──▶ starting, with the same data
 *
 * `stop` includes `cleanup` unless it is told otherwise. Each change is emitted as `stateChange`.
 */
import { EventEmitter } from "node:events";
import { rmSync } from "node:fs";
import { Host } from "./host.ts";
import type { AutomaticAuth, Cleanup, InstanceOpts, MongoMemoryServerOpts } from "./options.ts";
import { requireState, settingsOf } from "./settings.ts";
import type { Origin } from "./answer-calls.ts";

/** The lifecycle state of a `MongoMemoryServer`. */
export type ServerState = "new" | "starting" | "running" | "stopped";

/** The address and storage of a server that has been started. */
export interface InstanceInfo {
  readonly port: number;
  readonly ip: string;
  readonly dbName: string;
  /** The data folder, or `:memory:` if none was given. */
  readonly dbPath: string;
  readonly storageEngine: string;
  readonly replSet: string | undefined;
}

const DEFAULT_AUTH: Required<AutomaticAuth> = {
  enable: true,
  force: false,
  customRootName: "mongodb-memory-server-root",
  customRootPwd: "rootuser",
  extraUsers: [],
  keyfileContent: "",
};

/**
 * A server for MongoDB drivers, which runs in a thread of this process or in a child process.
 *
 * @example
 * ```ts
 * const server = await MongoMemoryServer.create();
 * const client = await MongoClient.connect(server.getUri());
 * await client.close();
 * await server.stop();
 * ```
 */
export class MongoMemoryServer extends EventEmitter<{ stateChange: [ServerState] }> {
  /** The options that the server starts with. */
  opts: MongoMemoryServerOpts;
  /** The authentication options with their defaults, or `undefined` if authentication is off. */
  readonly auth: Required<AutomaticAuth> | undefined;
  #state: ServerState = "new";
  #info: InstanceInfo | undefined;
  /** Where its data are, until `cleanup`. */
  #place: { readonly host: Host; readonly key: number } | undefined;
  #folder: string | undefined;
  #starting: Promise<void> | undefined;
  #stopping: Promise<unknown> | undefined;

  /** Creates a server without starting it. */
  constructor(opts: MongoMemoryServerOpts = {}) {
    super();
    this.opts = { ...opts };
    this.auth = opts.auth?.enable === true ? { ...DEFAULT_AUTH, ...opts.auth } : undefined;
  }

  /**
   * Creates a server and starts it.
   *
   * @throws The errors of `start`.
   */
  static async create(opts?: MongoMemoryServerOpts): Promise<MongoMemoryServer> {
    const server = new MongoMemoryServer(opts);
    await server.start();
    return server;
  }

  /** The current state. Each change is emitted as a `stateChange` event. */
  get state(): ServerState {
    return this.#state;
  }

  /**
   * The server's address and storage. It is `undefined` before the first start and after `cleanup`.
   */
  get instanceInfo(): InstanceInfo | undefined {
    return this.#info;
  }

  /**
   * Starts a new or stopped server. A server that was stopped without cleanup keeps its data.
   *
   * @param forceSamePort Fails if the port is in use, instead of choosing another port.
   * @throws An error whose `code` is `MEMORY_SERVER_STATE`, `BAD_OPTION`, `NET_ADDRESS_IN_USE` or
   *   `DISK_LOCKED`.
   */
  async start(forceSamePort?: boolean): Promise<void> {
    requireState("start", this.#state, "new", "stopped");
    const isPortFixed = forceSamePort ?? this.opts.instance?.portGeneration === false;
    await (this.#starting = this.#start(isPortFixed, undefined));
  }

  /** Starts the server if it is not running, and returns its `instanceInfo`. */
  async ensureInstance(): Promise<InstanceInfo> {
    if (this.#state === "starting") await this.#starting;
    else if (this.#state !== "running") await this.start();
    return this.#info!;
  }

  /**
   * Returns the `mongodb://` connection string.
   *
   * @param otherDb The database to name in the string. Default: none.
   * @param otherIp The host to name in the string. Default: `127.0.0.1`.
   * @throws `MEMORY_SERVER_STATE` if the server is not running.
   */
  getUri(otherDb?: string, otherIp?: string): string {
    requireState("getUri", this.#state, "running");
    return `mongodb://${otherIp || "127.0.0.1"}:${this.#info!.port}/${otherDb ?? ""}`;
  }

  /**
   * Starts another server on its own port, with a copy of this server's data. The two servers share
   * memory until they write.
   *
   * @throws `MEMORY_SERVER_STATE` if this server is not running; `BAD_OPTION` if it uses `dbPath`
   *   or `auth`.
   *
   * @example
   * ```ts
   * await using copy = await server.fork();
   * const client = await MongoClient.connect(copy.getUri());
   * ```
   */
  async fork(): Promise<MongoMemoryServer> {
    requireState("fork", this.#state, "running");
    return this.#startAnother("fork", { ...this.opts.instance, port: 0 });
  }

  /**
   * Starts another member of this running server's replica set, on its own port and with the same
   * data. It is meant for `MongoMemoryReplSet`.
   */
  startMember(own: InstanceOpts = {}): Promise<MongoMemoryServer> {
    const { port = 0, portGeneration } = own;
    return this.#startAnother("member", { ...this.opts.instance, port, portGeneration });
  }

  async #startAnother(type: Origin["type"], instance: InstanceOpts): Promise<MongoMemoryServer> {
    const { host, key } = this.#place!;
    const another = new MongoMemoryServer({ ...this.opts, instance });
    another.#place = { host, key: host.add() };
    await another.#start(instance.portGeneration === false, { type, key });
    return another;
  }

  /**
   * Restores the data that the server began with: the data at the time of `fork`, or none if the
   * server is not a fork. Clients stay connected.
   *
   * @throws The errors of `fork`.
   */
  async reset(): Promise<void> {
    requireState("reset", this.#state, "running");
    await this.#place!.host.call({ type: "reset", key: this.#place!.key });
  }

  /**
   * Stops the server, and by default calls `cleanup`. Pass `{ doCleanup: false }` to keep the data
   * for the next `start`.
   *
   * @returns `false` if there was nothing to stop.
   */
  async stop(cleanup: Cleanup = { doCleanup: true }): Promise<boolean> {
    if (this.#state === "starting") await this.#starting?.catch(() => undefined);
    if (this.#place === undefined) return false;
    if (this.#state === "running") {
      const { host, key } = this.#place;
      this.#stopping ??= host.call({ type: "stop", key }).finally(() => {
        this.#stopping = undefined;
        this.#enter("stopped");
      });
      await this.#stopping;
    }
    // Versions before 10 took a boolean.
    const wanted = typeof cleanup === "boolean" ? { doCleanup: cleanup } : cleanup;
    if (this.#state === "stopped") await this.cleanup(wanted);
    return true;
  }

  /** Discards a stopped server's in-memory data. With `force`, it also deletes the data folder. */
  async cleanup({ doCleanup, force }: Cleanup = { doCleanup: true }): Promise<void> {
    requireState("cleanup", this.#state, "stopped");
    if (doCleanup !== true) return;
    const folder = this.#folder;
    const removed = this.#remove();
    this.#enter("new");
    await removed;
    if (force === true && folder !== undefined) rmSync(folder, { recursive: true, force: true });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.opts.dispose?.enabled !== false) await this.stop(this.opts.dispose?.cleanup);
  }

  async #start(isPortFixed: boolean, origin: Origin | undefined): Promise<void> {
    this.#enter("starting");
    try {
      const settings = settingsOf(this.opts, this.auth);
      const { instance = {} } = this.opts;
      const { host, key } = (this.#place ??= newPlace(this.opts));
      const wanted = { port: this.#info?.port ?? instance.port ?? 0, isPortFixed };
      const port = await host.call({ type: "start", key, settings, origin, ...wanted });
      const { host: ip, folder, setName: replSet } = settings;
      const { dbName = "", storageEngine = "wiredTiger" } = instance;
      this.#info = { port, ip, dbName, dbPath: folder ?? ":memory:", storageEngine, replSet };
      this.#folder = folder;
    } catch (error) {
      if (this.#info === undefined) await this.#remove();
      this.#enter("stopped");
      throw error;
    }
    this.#enter("running");
  }

  async #remove(): Promise<void> {
    const place = this.#place;
    this.#place = this.#info = this.#folder = undefined;
    await place?.host.remove(place.key);
  }

  #enter(state: ServerState): void {
    this.#state = state;
    this.emit("stateChange", state);
  }
}

function newPlace({ ownProcess }: MongoMemoryServerOpts): {
  readonly host: Host;
  readonly key: number;
} {
  const host = new Host(ownProcess === true);
  return { host, key: host.add() };
}
