/** A cluster of three server processes with TLS, its own authority and an administrator, for the rigs of tenants. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type ConnectedDatabase, connect } from "@kvs/client";
import { ServerProcess, freePorts } from "@kvs/server-app/testing";
import { onTestFinished } from "vitest";
import { TestAuthority } from "./tls-world.ts";

export const WAIT_MS = 240_000;
export const ROOT = { user: "root", password: "first" } as const;
const NAMES = ["n1", "n2", "n3"];

export class TlsService {
  readonly nodes: Map<string, ServerProcess> = new Map();
  authority!: TestAuthority;
  root!: ConnectedDatabase;
  readonly #folder: string;
  readonly #flags: readonly string[];
  #addresses: string[] = [];

  constructor(folder: string, flags: readonly string[] = []) {
    this.#folder = folder;
    this.#flags = flags;
  }

  get hosts(): string {
    return this.#addresses.join();
  }

  /** What a client needs beside its login. */
  get options(): object {
    const tls = { authority: this.authority.certificate };
    return { timeoutMs: WAIT_MS, connectTimeoutMs: WAIT_MS, tls };
  }

  async start(): Promise<void> {
    mkdirSync(this.#folder);
    this.authority = await TestAuthority.make();
    this.#addresses = (await freePorts(NAMES.length)).map((port) => `127.0.0.1:${port}`);
    await Promise.all(NAMES.map((name) => this.startMember(name)));
    await using first = await connect(`kvss://${this.hosts}`, this.options);
    await first.users().create(ROOT.user, { password: ROOT.password, roles: ["admin"] });
    this.root = await connect(`kvss://${this.hosts}`, { ...this.options, ...ROOT });
  }

  /** A connection that ends with the test. */
  async open(database: string, login: object = ROOT): Promise<ConnectedDatabase> {
    const db = await connect(`kvss://${this.hosts}/${database}`, { ...this.options, ...login });
    onTestFinished(() => db.close());
    return db;
  }

  startMember(name: string): Promise<ServerProcess> {
    const members = NAMES.map((each, at) => `${each}=${this.#addresses[at]}`).join();
    const port = this.#addresses[NAMES.indexOf(name)]!.split(":")[1]!;
    return this.#startNode(name, ["--cluster-nodes", members, "--node-name", name, "--port", port]);
  }

  async startReplica(name: string): Promise<ServerProcess> {
    const { token } = await this.root.cluster().addNode();
    const [port] = await freePorts(1);
    const joining = ["--join", this.hosts, "--join-token", token, "--port", `${port}`];
    return this.#startNode(name, ["--read-replica", "--node-id", name, ...joining]);
  }

  async leader(): Promise<string> {
    await this.root.kv.put("leader", true);
    const { members } = await this.root.cluster().getClusterStatus();
    return members.find(({ isLeader }) => isLeader)!.name;
  }

  /** Kills the leader, and starts it again once another node leads. */
  async failOver(): Promise<void> {
    const name = await this.leader();
    await this.nodes.get(name)!.stop("SIGKILL");
    await this.leader();
    await this.startMember(name);
  }

  async stop(): Promise<void> {
    await this.root?.close();
    await Promise.all(Array.from(this.nodes.values(), (node) => node.stop("SIGKILL")));
  }

  async #startNode(name: string, own: readonly string[]): Promise<ServerProcess> {
    const texts = { ...(await this.authority.node(name)), authority: this.authority.certificate };
    const flags = [...own, ...this.#flags, "--network-encryption", "required", "--memory", "128MB"];
    for (const [kind, text] of Object.entries(texts)) {
      const file = join(this.#folder, `${name}-${kind}.pem`);
      writeFileSync(file, text);
      flags.push(`--tls-${kind}-file`, file);
    }
    const spawned = (node: ServerProcess): void => void this.nodes.set(name, node);
    return ServerProcess.start({ dataDir: join(this.#folder, name), flags, spawned });
  }
}
