import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { type ClientOptions, type ConnectedDatabase, connect } from "@kvs/client";
import { type HealthReport } from "@kvs/server";
import { freePorts } from "@kvs/server-app/testing";
import { builtFile } from "../built-package.ts";
import { PATIENCE_MS } from "../cluster/fleet.ts";
import { Wires } from "../cluster/wires.ts";
import { type Sandbox } from "../sandbox.ts";
import { Machine, type Program } from "./machine.ts";
import { until } from "./until.ts";

const NAMES = ["e1", "e2", "e3", "w1", "r1"];
/** The others have a network thread. Leadership moves, so the faults meet leaders and followers of both kinds. */
const WITHOUT_NETWORK_THREAD = "e2";
const ADMIN = "root";
const HEALTH_TIMEOUT_MS = 5000;
const CHANGE_LOG_BYTES: number = 32 << 20;
/** Caches, logs and windows are so small that they are full within minutes. Whatever grows after that is a leak. */
const FLAGS = [
  "--total-memory=512MB",
  "--memory=4MB",
  "--log-entries=1000",
  "--checkpoint-interval=5s",
  "--history=30s",
  "--log-slow-query=0",
];

/**
 * Two sites that can exchange their roles, with logins. Links between nodes go through `wires`, and clients connect directly.
 *
 *   east: e1, e2, e3 ◀─▶ west: w1        the primary ─▶ the read replica r1, and the folder of the backup
 */
export class Sites {
  readonly wires: Wires;
  readonly machines: readonly Machine[];
  readonly replica: Machine;
  readonly folder: string;
  readonly backupFolder: string;
  /** All accounts have this password. */
  readonly password: string = randomUUID();
  primary: readonly Machine[];
  standby: readonly Machine[];
  readonly #sandbox: Sandbox;
  readonly #passwordFile: string;
  /** Absent until the primary has been founded. */
  #monitorKey: string | undefined;

  private constructor(sandbox: Sandbox, wires: Wires, machines: readonly Machine[]) {
    this.wires = wires;
    this.machines = machines;
    this.primary = machines.slice(0, 3);
    this.standby = machines.slice(3, 4);
    this.replica = machines[4]!;
    this.folder = sandbox.folder;
    this.backupFolder = sandbox.makeFolder("backup");
    this.#sandbox = sandbox;
    this.#passwordFile = join(sandbox.folder, "password");
    writeFileSync(this.#passwordFile, this.password);
  }

  /** Starts all nodes. The sandbox ends them. */
  static async found(
    sandbox: Sandbox,
    program: Program,
    onViolation: (text: string) => void,
  ): Promise<Sites> {
    const wires = await Wires.open(NAMES, NAMES);
    sandbox.later(() => wires.close());
    const ports = await freePorts(NAMES.length);
    const machines = NAMES.map((name, at) => {
      const detours = wires.detoursOf(name);
      const proxyPorts = Object.fromEntries(
        ports.map((port, to) => [port, detours[Wires.addressOf(NAMES[to]!)] ?? port]),
      );
      wires.lead(name, ports[at]);
      return new Machine(sandbox, {
        name,
        port: ports[at]!,
        proxyPorts,
        program,
        hasNetworkThread: name !== WITHOUT_NETWORK_THREAD,
        onViolation,
      });
    });
    const sites = new Sites(sandbox, wires, machines);
    await sites.#setUp();
    return sites;
  }

  async #setUp(): Promise<void> {
    await this.start(...this.primary);
    await until(
      "the first administrator exists",
      async () => (await this.kvsctl(["whoami"]), true),
    );
    await using operator = await this.connect();
    const users = operator.users();
    await users.setRole("fencer", [{ access: "admin", operations: ["fence"] }]);
    await users.create("standby", { password: this.password, roles: ["backup", "fencer"] });
    this.#monitorKey = await users.createApiKey("monitor", { roles: ["monitor"] });
    await operator.setChangeRetention({ mode: "on", maxBytes: CHANGE_LOG_BYTES });
    await Promise.all([this.start(...this.standby), this.joinReplica()]);
    await this.untilWhole();
  }

  async start(...machines: readonly Machine[]): Promise<void> {
    await Promise.all(machines.map((machine) => machine.start(this.#flagsOf(machine))));
  }

  /** Starts the read replica with a new token of the present primary. */
  async joinReplica(): Promise<void> {
    await using operator = await this.connect();
    const { token } = await operator.cluster().addNode({ name: this.replica.name });
    await this.replica.start([...this.#flagsOf(this.replica), `--join-token=${token}`]);
  }

  #flagsOf(machine: Machine): string[] {
    const { primary, standby } = this;
    if (machine === this.replica) return [...FLAGS, "--read-replica", `--join=${hostsOf(primary)}`];
    const [own, other] = primary.includes(machine) ? [primary, standby] : [standby, primary];
    // An empty node with `--standby-of` would become a standby, so the founders get that flag when they restart.
    const role =
      this.#monitorKey === undefined
        ? [`--first-admin=${ADMIN}`, `--first-admin-password-file=${this.#passwordFile}`]
        : [
            `--standby-of=kvs://standby@${hostsOf(other)}`,
            `--standby-secret-file=${this.#passwordFile}`,
          ];
    const founders = own.map(({ name, address }) => `${name}=${address}`).join();
    const backup = [`--backup-to=${this.backupFolder}`, "--backup-schedule=5m"];
    return [...FLAGS, ...role, ...backup, `--cluster-nodes=${founders}`];
  }

  /** Nothing passes between one of some nodes and one of the others, until the wires are mended. */
  cut(some: readonly Machine[], others: readonly Machine[]): void {
    for (const { name } of some) {
      for (const other of others) {
        this.wires.silence(name, other.name);
        this.wires.silence(other.name, name);
      }
    }
  }

  /** Connects a client that follows a switch of sites. By default it is the administrator's. */
  connect(database = "operator", options: ClientOptions = {}): Promise<ConnectedDatabase> {
    const url = `${urlOf([...this.primary, ...this.standby])}/${database}`;
    const all = { user: ADMIN, password: this.password, timeoutMs: PATIENCE_MS, ...options };
    return until(`${all.user} can connect`, () => connect(url, all));
  }

  /** Runs today's `kvsctl` as the administrator of a site. @returns What it prints with `--json`. */
  async kvsctl(
    words: readonly string[],
    site: readonly Machine[] = this.primary,
  ): Promise<unknown> {
    const env = {
      KVS_URL: urlOf(site),
      KVS_USER: ADMIN,
      KVS_PASSWORD: this.password,
      TMPDIR: this.folder,
    };
    const parameters = [builtFile("kvsctl.js"), ...words, "--json"];
    const running = promisify(execFile)(process.execPath, parameters, { env, cwd: this.folder });
    const { stdout } = await running.finally(
      this.#sandbox.later(() => running.child.kill("SIGKILL")),
    );
    return JSON.parse(stdout);
  }

  async healthOf({ address }: Machine): Promise<HealthReport> {
    const response = await fetch(`http://${address}/health`, {
      headers: { authorization: `Bearer ${this.#monitorKey}` },
      signal: AbortSignal.timeout(HEALTH_TIMEOUT_MS),
    });
    return (await response.json()) as HealthReport;
  }

  /** Waits until the health of a node passes a test. A failure shows the last report. */
  untilHealth(
    machine: Machine,
    what: string,
    test: (health: HealthReport) => boolean,
  ): Promise<HealthReport> {
    return until(`${machine.name} ${what}`, async () => {
      const health = await this.healthOf(machine);
      if (test(health)) return health;
      throw new Error(JSON.stringify(health));
    });
  }

  findLeader(): Promise<Machine> {
    return until("the primary has one leader", async () => {
      const reports = await Promise.all(this.primary.map((machine) => this.healthOf(machine)));
      const leaders = this.primary.filter((_, at) => reports[at]!.role === "leader");
      return leaders.length === 1 && leaders[0];
    });
  }

  /** Makes a write, and waits until every node has it. @returns Its version. */
  async untilWhole(): Promise<number> {
    await using operator = await this.connect();
    const { version } = await until("a write succeeds", () => operator.kv.put("mark", true));
    let wantedIndex: number | undefined;
    await until("all voters catch up", async () => {
      const { members, commitIndex } = await operator.cluster().getClusterStatus();
      wantedIndex ??= commitIndex;
      if (members.every(({ matchIndex = 0 }) => matchIndex >= wantedIndex!)) return true;
      throw new Error(JSON.stringify(members));
    });
    for (const machine of [...this.standby, this.replica]) {
      await this.untilHealth(
        machine,
        "catches up",
        ({ follower }) => follower?.state === "following" && follower.version >= version,
      );
    }
    return version;
  }
}

export function urlOf(site: readonly Machine[]): string {
  return `kvs://${hostsOf(site)}`;
}

function hostsOf(site: readonly Machine[]): string {
  return site.map(({ address }) => address).join();
}
