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

export type ServerState = "new" | "starting" | "running" | "stopped";

export interface InstanceInfo {
  readonly port: number;
  readonly ip: string;
  readonly dbName: string;
  /** `:memory:` unless a folder was given. */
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

/** A server for MongoDB's drivers, in a thread of this process or in a process of its own. */
export class MongoMemoryServer extends EventEmitter<{ stateChange: [ServerState] }> {
  opts: MongoMemoryServerOpts;
  /** With the defaults filled in; `undefined` unless logins are enabled. */
  readonly auth: Required<AutomaticAuth> | undefined;
  #state: ServerState = "new";
  #info: InstanceInfo | undefined;
  /** Where its data are, until `cleanup`. */
  #place: { readonly host: Host; readonly key: number } | undefined;
  #folder: string | undefined;
  #starting: Promise<void> | undefined;
  #stopping: Promise<unknown> | undefined;

  constructor(opts: MongoMemoryServerOpts = {}) {
    super();
    this.opts = { ...opts };
    this.auth = opts.auth?.enable === true ? { ...DEFAULT_AUTH, ...opts.auth } : undefined;
  }

  /** A server that runs. @throws as `start`. */
  static async create(opts?: MongoMemoryServerOpts): Promise<MongoMemoryServer> {
    const server = new MongoMemoryServer(opts);
    await server.start();
    return server;
  }

  get state(): ServerState {
    return this.#state;
  }

  /** `undefined` before the first start, and after `cleanup`. */
  get instanceInfo(): InstanceInfo | undefined {
    return this.#info;
  }

  /**
   * @param forceSamePort Fail if the port is taken, and do not choose another.
   * @throws `MEMORY_SERVER_STATE`, `BAD_OPTION`, `NET_ADDRESS_IN_USE`, `DISK_LOCKED`: the error's `code`.
   */
  async start(forceSamePort?: boolean): Promise<void> {
    requireState("start", this.#state, "new", "stopped");
    const isPortFixed = forceSamePort ?? this.opts.instance?.portGeneration === false;
    await (this.#starting = this.#start(isPortFixed, undefined));
  }

  /** Starts it unless it runs. */
  async ensureInstance(): Promise<InstanceInfo> {
    if (this.#state === "starting") await this.#starting;
    else if (this.#state !== "running") await this.start();
    return this.#info!;
  }

  /** @throws `MEMORY_SERVER_STATE` unless it runs. */
  getUri(otherDb?: string, otherIp?: string): string {
    requireState("getUri", this.#state, "running");
    return `mongodb://${otherIp || "127.0.0.1"}:${this.#info!.port}/${otherDb ?? ""}`;
  }

  /**
   * Another server, on a port of its own, that begins with a copy of these data. The two share memory until they write.
   *
   * @throws `MEMORY_SERVER_STATE`; `BAD_OPTION` with `dbPath` or `auth`.
   */
  async fork(): Promise<MongoMemoryServer> {
    requireState("fork", this.#state, "running");
    return this.#startAnother("fork", { ...this.opts.instance, port: 0 });
  }

  /** For `MongoMemoryReplSet`: another member of this running server's set, on a port of its own and with the same data. */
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
   * Goes back to the data that it began with: those of the moment of `fork`, or none. Clients stay connected.
   *
   * @throws as `fork`.
   */
  async reset(): Promise<void> {
    requireState("reset", this.#state, "running");
    await this.#place!.host.call({ type: "reset", key: this.#place!.key });
  }

  /** @returns false if there was nothing to stop. */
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

  /** Drops the data in memory of a stopped server, and with `force` its folder. */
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
