import { type ChildProcess } from "node:child_process";
import { Redis } from "ioredis";
import { ensureProgram } from "../debian.ts";
import { freePorts } from "@kvs/server-app/testing";
import { endChild, startChild } from "./child-process.ts";

/** Redis with every write synced before it is answered, and one client that gathers requests. */
export class RedisServer {
  readonly client: Redis;
  /** Its version and durability, for the note of a row. */
  readonly note: string;
  readonly #process: ChildProcess;

  private constructor(process: ChildProcess, client: Redis, note: string) {
    this.#process = process;
    this.client = client;
    this.note = note;
  }

  /** @returns Why there is none, if the program is missing and cannot be installed. */
  static async start(dataFolder: string): Promise<RedisServer | string> {
    const missing = ensureProgram("redis-server", "redis-server");
    if (missing !== undefined) return missing;
    const [port] = (await freePorts(1)) as [number];
    const settings = {
      bind: "127.0.0.1",
      port: String(port),
      dir: dataFolder,
      save: "",
      appendonly: "yes",
      appendfsync: "always",
    };
    const parameters = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, value]);
    const server = startChild("redis-server", parameters, { stdio: "ignore" });
    const client = new Redis({ host: "127.0.0.1", port, enableAutoPipelining: true });
    client.on("error", () => undefined); // it tries again until the server listens
    const version = /redis_version:(\S+)/.exec(await client.info("server"))?.[1];
    const note = `Redis ${version ?? "of unknown version"}, appendfsync ${settings.appendfsync}`;
    return new RedisServer(server, client, note);
  }

  get pid(): number {
    return this.#process.pid!;
  }

  async stop(): Promise<void> {
    this.client.disconnect();
    await endChild(this.#process);
  }
}
