import { EventEmitter, once } from "node:events";
import { MongoMemoryServer } from "./mongo-memory-server.ts";
import type {
  Cleanup,
  InstanceOpts,
  MongoMemoryReplSetOpts,
  OwnOpts,
  ReplSetOpts,
} from "./options.ts";
import { badOption, requireState } from "./settings.ts";

/** The lifecycle state of a `MongoMemoryReplSet`. */
export type ReplSetState = "stopped" | "init" | "running";

/**
 * A replica set for MongoDB drivers, whose members share one copy of the data.
 *
 * @example
 * ```ts
 * await using set = await MongoMemoryReplSet.create({ replSet: { count: 3 } });
 * const client = await MongoClient.connect(set.getUri());
 * ```
 */
export class MongoMemoryReplSet extends EventEmitter<{ stateChange: [ReplSetState] }> {
  /** The members. The list is empty before the first start and after `cleanup`. */
  servers: MongoMemoryServer[] = [];
  instanceOpts: InstanceOpts[];
  replSetOpts: ReplSetOpts;
  binaryOpts: object;
  readonly #own: OwnOpts;
  #state: ReplSetState = "stopped";

  /** Creates a replica set without starting it. */
  constructor(opts: MongoMemoryReplSetOpts = {}) {
    super();
    this.instanceOpts = opts.instanceOpts ?? [];
    this.replSetOpts = { name: "testset", count: 1, dbName: "", ip: "127.0.0.1", ...opts.replSet };
    this.binaryOpts = { ...opts.binary };
    this.#own = { seed: opts.seed, ownProcess: opts.ownProcess };
    if (this.replSetOpts.count! < 1) throw badOption("replSet.count must be at least 1");
  }

  /**
   * Creates a replica set and starts it.
   *
   * @throws The errors of `start`.
   */
  static async create(opts?: MongoMemoryReplSetOpts): Promise<MongoMemoryReplSet> {
    const set = new this(opts);
    await set.start();
    return set;
  }

  /** The current state. Each change is emitted as a `stateChange` event. */
  get state(): ReplSetState {
    return this.#state;
  }

  /**
   * Starts all members.
   *
   * @throws The errors of `MongoMemoryServer.start`.
   */
  async start(): Promise<void> {
    requireState("start", this.#state, "stopped");
    const kept = this.servers.filter(({ instanceInfo }) => instanceInfo !== undefined);
    const isRestart = kept.length > 0;
    this.servers = isRestart ? kept : [this.#makeServer()];
    this.#enter("init");
    try {
      for (const server of this.servers) await server.start(isRestart);
      await this.#addMembers(this.instanceOpts);
    } catch (error) {
      await this.#stopAll({ doCleanup: !isRestart });
      this.#enter("stopped");
      throw error;
    }
    this.#enter("running");
  }

  /**
   * Waits for a start that is in progress.
   *
   * @throws `MEMORY_SERVER_STATE` if the set was not started, or if its start fails.
   */
  async waitUntilRunning(): Promise<void> {
    if (this.#state === "init") await once(this, "stateChange");
    requireState("waitUntilRunning", this.#state, "running");
  }

  /**
   * Returns the `mongodb://` connection string, with all members and the name of the set.
   *
   * @param otherDb The database to name in the string. Default: none.
   * @param otherIp The host to name in the string. Default: `127.0.0.1`.
   * @throws `MEMORY_SERVER_STATE` if the set is not running.
   */
  getUri(otherDb?: string, otherIp?: string): string {
    requireState("getUri", this.#state, "running");
    const members = this.servers.flatMap(({ instanceInfo }) => instanceInfo ?? []);
    const hosts = members.map(({ port }) => `${otherIp || "127.0.0.1"}:${port}`).join(",");
    return `mongodb://${hosts}/${otherDb ?? ""}?replicaSet=${members[0]!.replSet}`;
  }

  /** Starts another replica set with a copy of this set's data. See `MongoMemoryServer.fork`. */
  async fork(): Promise<MongoMemoryReplSet> {
    requireState("fork", this.#state, "running");
    const { replSetOpts: replSet, instanceOpts } = this;
    const fork = new MongoMemoryReplSet({ ...this.#own, replSet, instanceOpts });
    fork.servers = [await this.#runningServer().fork()];
    await fork.#addMembers([]);
    fork.#enter("running");
    return fork;
  }

  /** Restores the data that the set began with. See `MongoMemoryServer.reset`. */
  async reset(): Promise<void> {
    requireState("reset", this.#state, "running");
    await this.#runningServer().reset();
  }

  /**
   * Stops all members, and by default discards their in-memory data.
   *
   * @returns `false` if there was nothing to stop.
   */
  async stop(cleanup?: Cleanup): Promise<boolean> {
    if (this.#state === "init") await once(this, "stateChange");
    const hasStopped = await this.#stopAll(cleanup);
    if (this.#state !== "stopped") this.#enter("stopped");
    return hasStopped;
  }

  /** Discards a stopped set's in-memory data. With `force`, it also deletes the data folder. */
  async cleanup(cleanup?: Cleanup): Promise<void> {
    requireState("cleanup", this.#state, "stopped");
    await this.stop(cleanup);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const { dispose } = this.replSetOpts;
    if (dispose?.enabled !== false) await this.stop(dispose?.cleanup);
  }

  /** As in `mongodb-memory-server`, each of `instanceOpts` makes a member, and `count` is the least number of them. */
  async #addMembers(options: readonly InstanceOpts[]): Promise<void> {
    const count = Math.max(this.replSetOpts.count ?? 1, this.instanceOpts.length);
    while (this.servers.length < count)
      this.servers.push(await this.servers[0]!.startMember(options[this.servers.length]));
  }

  /** All members stop before any cleans up, because that may remove the folder that they share. */
  async #stopAll(cleanup: Cleanup | undefined): Promise<boolean> {
    const stopped: boolean[] = [];
    for (const server of this.servers) stopped.push(await server.stop({ doCleanup: false }));
    for (const server of this.servers) await server.stop(cleanup);
    if (this.servers.every(({ state }) => state === "new")) this.servers = [];
    return stopped.includes(true);
  }

  /** A test may have stopped some members. If it has stopped all, the first one refuses the call. */
  #runningServer(): MongoMemoryServer {
    return this.servers.find(({ state }) => state === "running") ?? this.servers[0]!;
  }

  #makeServer(): MongoMemoryServer {
    const { name = "testset", auth, args = [], dbName, ip, storageEngine } = this.replSetOpts;
    const [own = {}] = this.instanceOpts;
    const joined = { replSet: name, args: [...args, ...(own.args ?? [])] };
    const instance = { dbName, ip, storageEngine, ...own, ...joined };
    return new MongoMemoryServer({ ...this.#own, auth, instance });
  }

  #enter(state: ReplSetState): void {
    this.#state = state;
    this.emit("stateChange", state);
  }
}
