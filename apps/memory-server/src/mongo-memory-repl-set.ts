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

export type ReplSetState = "stopped" | "init" | "running";

/** A replica set whose members share one copy of the data. Each change of state is emitted as `stateChange`. */
export class MongoMemoryReplSet extends EventEmitter<{ stateChange: [ReplSetState] }> {
  /** Empty before the first start, and after `cleanup`. */
  servers: MongoMemoryServer[] = [];
  instanceOpts: InstanceOpts[];
  replSetOpts: ReplSetOpts;
  binaryOpts: object;
  readonly #own: OwnOpts;
  #state: ReplSetState = "stopped";

  constructor(opts: MongoMemoryReplSetOpts = {}) {
    super();
    this.instanceOpts = opts.instanceOpts ?? [];
    this.replSetOpts = { name: "testset", count: 1, dbName: "", ip: "127.0.0.1", ...opts.replSet };
    this.binaryOpts = { ...opts.binary };
    this.#own = { seed: opts.seed, ownProcess: opts.ownProcess };
    if (this.replSetOpts.count! < 1) throw badOption("replSet.count must be at least 1");
  }

  /** A set that runs. @throws as `start`. */
  static async create(opts?: MongoMemoryReplSetOpts): Promise<MongoMemoryReplSet> {
    const set = new this(opts);
    await set.start();
    return set;
  }

  get state(): ReplSetState {
    return this.#state;
  }

  /** @throws as `MongoMemoryServer.start`. */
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

  /** @throws `MEMORY_SERVER_STATE` if it was not started, or if its start fails. */
  async waitUntilRunning(): Promise<void> {
    if (this.#state === "init") await once(this, "stateChange");
    requireState("waitUntilRunning", this.#state, "running");
  }

  /** @throws `MEMORY_SERVER_STATE` unless it runs. */
  getUri(otherDb?: string, otherIp?: string): string {
    requireState("getUri", this.#state, "running");
    const members = this.servers.flatMap(({ instanceInfo }) => instanceInfo ?? []);
    const hosts = members.map(({ port }) => `${otherIp || "127.0.0.1"}:${port}`).join(",");
    return `mongodb://${hosts}/${otherDb ?? ""}?replicaSet=${members[0]!.replSet}`;
  }

  /** As `MongoMemoryServer.fork`. */
  async fork(): Promise<MongoMemoryReplSet> {
    requireState("fork", this.#state, "running");
    const { replSetOpts: replSet, instanceOpts } = this;
    const fork = new MongoMemoryReplSet({ ...this.#own, replSet, instanceOpts });
    fork.servers = [await this.#runningServer().fork()];
    await fork.#addMembers([]);
    fork.#enter("running");
    return fork;
  }

  /** As `MongoMemoryServer.reset`. */
  async reset(): Promise<void> {
    requireState("reset", this.#state, "running");
    await this.#runningServer().reset();
  }

  /** @returns false if there was nothing to stop. */
  async stop(cleanup?: Cleanup): Promise<boolean> {
    if (this.#state === "init") await once(this, "stateChange");
    const hasStopped = await this.#stopAll(cleanup);
    if (this.#state !== "stopped") this.#enter("stopped");
    return hasStopped;
  }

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
