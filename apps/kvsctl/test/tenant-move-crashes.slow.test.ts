/**
 * A tenant moves among simulated clusters. At each step of a move, the step's answer is held back while a subset of
 * the command, the old cluster and the new cluster loses power. In the end one cluster serves the tenant, with all its writes.
 *
 * Each step takes its turn with a few subsets, and with all of them in the deep run.
 */
import { type ConnectedDatabase, connectWith } from "@kvs/client/internal";
import { type Environment, isKvsError, sleep } from "@kvs/env";
import { type DataRequest, type Database } from "@kvs/protocol";
import { ReplicatedNode, Server } from "@kvs/server";
import { Simulation, subsetsInTurn } from "@kvs/sim/internal";
import { expect, test } from "vitest";
import { repeats } from "../../../tools/toolchain/seeds.ts";
import { CommandFailure } from "../src/invocation.ts";
import { moveTenant } from "../src/tenants/move-tenant.ts";
import { hooked } from "./hooked-database.ts";

const ROOT = { user: "root", password: "root's password" };
const SHOP = { user: "shop", password: "shop's password" };
const PARTIES = ["command", "old", "new"] as const;
/** The steps of tenant-moves.ts, and between them the requests that read and write the copy. */
const STEPS = [
  "begin",
  "receive",
  "dump",
  "insert",
  "pause",
  "changeCollection",
  "leave",
  "activate",
];

test("a move ends in one cluster with all writes, whichever parties lose power at whichever step", () =>
  withClusters({ clusters: ["a", "b"], nodeCount: 3 }, async (world) => {
    for (const step of STEPS) {
      for (const victims of subsetsInTurn(PARTIES, STEPS, step, repeats)) {
        const [from, to] = [world.home, world.after(world.home)];
        const clusters = victims.flatMap(
          (party) => ({ command: [], old: [from], new: [to] })[party],
        );
        const isKilled = victims.includes("command");
        const stopWriter = await world.startWriter();

        // A command that lives outlasts the loss of the leaders.
        const outcome = await world.move(to, step, async () => {
          if (isKilled) world.killCommand();
          await world.cutPower(await Promise.all(clusters.map((cluster) => world.leader(cluster))));
        });
        expect(outcome, `${victims.join()} at ${step}`).toBe(isKilled ? "killed" : "moved");
        if (isKilled) {
          expect((await world.serving()).length).toBeLessThanOrEqual(1);
          // The repetition meets a power cut of all nodes of those clusters.
          const cutAll = () => world.cutPower(clusters.flatMap((cluster) => world.hosts(cluster)));
          expect(await world.move(to, "begin", cutAll), `${victims.join()} after ${step}`).toBe(
            "moved",
          );
        }

        await stopWriter();
        await world.expectHome(to);
      }
    }
  }));

test("a move that was killed at any step, and is repeated to two clusters, activates the tenant in one", () =>
  withClusters({ clusters: ["a", "b", "c"], nodeCount: 1 }, async (world) => {
    for (const step of STEPS) {
      const first = world.after(world.home);
      const second = world.after(first);
      const stopWriter = await world.startWriter();
      await world.move(first, step, async () => world.killCommand());

      const outcomes = [await world.move(second), await world.move(first)];

      const hasLeft = STEPS.indexOf(step) >= STEPS.indexOf("leave");
      expect(outcomes, step).toEqual(
        hasLeft ? ["not activated", "moved"] : ["moved", "not activated"],
      );
      await stopWriter();
      await world.expectHome(hasLeft ? first : second);
    }
  }));

interface Layout {
  readonly clusters: readonly string[];
  /** Of each cluster. */
  readonly nodeCount: number;
}

async function withClusters(
  layout: Layout,
  body: (world: Clusters) => Promise<void>,
): Promise<void> {
  const simulation = new Simulation({ seed: 1 });
  let isDone = false;
  simulation.addHost("command", { main: () => Promise.resolve() });
  simulation.addHost("program", {
    main: async (environment) => {
      const world = new Clusters(simulation, environment, layout);
      await world.begin();
      await body(world);
      isDone = true;
    },
  });
  await simulation.run({ until: () => isDone, untilMs: 3_600_000 });
  if (!isDone) throw new Error("the body did not end within a virtual hour");
}

class Clusters {
  /** The cluster that had the tenant when the last move was over. */
  home = "a";
  readonly #simulation: Simulation;
  readonly #environment: Environment;
  readonly #clusters: readonly string[];
  readonly #nodeCount: number;
  readonly #nodes = new Map<string, ReplicatedNode>();
  readonly #acknowledged: number[] = [];
  readonly #uncertain = new Set<unknown>();
  #lastId = 0;
  #onKilled: (() => void) | undefined;

  constructor(simulation: Simulation, environment: Environment, { clusters, nodeCount }: Layout) {
    this.#simulation = simulation;
    this.#environment = environment;
    this.#clusters = clusters;
    this.#nodeCount = nodeCount;
  }

  async begin(): Promise<void> {
    for (const cluster of this.#clusters) {
      for (const host of this.hosts(cluster))
        this.#simulation.addHost(host, {
          main: (environment) => this.#serve(environment, cluster, host),
        });
    }
    for (const cluster of this.#clusters) {
      await this.leader(cluster);
      await using first = await this.#connect(cluster, {}, "default");
      await first.users().create(ROOT.user, { password: ROOT.password, roles: ["admin"] });
    }
    await using root = await this.#connect(this.home, ROOT);
    await root.tenants().create(SHOP.user, { password: SHOP.password });
    await root.createCollection("orders", { validator: { n: 1 } });
  }

  hosts(cluster: string): string[] {
    return Array.from({ length: this.#nodeCount }, (_, at) => `${cluster}${at + 1}`);
  }

  after(cluster: string): string {
    return this.#clusters[(this.#clusters.indexOf(cluster) + 1) % this.#clusters.length]!;
  }

  async leader(cluster: string): Promise<string> {
    for (; ; await this.#sleep(10)) {
      const leader = this.hosts(cluster).find((host) => this.#nodes.get(host)?.accounts.isLeading);
      if (leader !== undefined) return leader;
    }
  }

  /** The hosts start again a moment later. */
  async cutPower(hosts: readonly string[]): Promise<void> {
    for (const host of hosts) {
      this.#nodes.delete(host);
      this.#simulation.host(host).crash();
    }
    await this.#sleep(100);
    for (const host of hosts) this.#simulation.host(host).restart();
  }

  killCommand(): void {
    this.#simulation.host("command").crash();
    this.#onKilled?.();
  }

  /** Runs the command. The first request of `step` is executed, and its answer waits for `fail`. It throws if there is none. */
  async move(to: string, step?: string, fail?: () => Promise<void>): Promise<string> {
    const ended = Promise.withResolvers<string>();
    let failed: Promise<void> | undefined;
    const onRequest = (request: DataRequest): void => {
      if ((request.type === "moveTenant" ? request.step.action : request.type) === step)
        failed ??= this.#withoutAnswers(fail!);
    };
    this.#onKilled = () => ended.resolve("killed");
    const host = this.#simulation.host("command");
    host.kill();
    host.restart(async (environment) => {
      const connect = async (cluster: string, login: object, name?: string): Promise<Database> =>
        hooked(environment, await this.#connect(cluster, login, name, environment), onRequest);
      const outcome = await moveTenant({
        environment,
        name: SHOP.user,
        source: await connect(this.home, ROOT),
        target: await connect(to, ROOT, "default"),
        connectAs: (user, password) => connect(to, { user, password }),
        address: `kvs://${this.hosts(to).join()}`,
        pauseMsMax: 1500,
        show: () => undefined,
      }).then(() => "moved", describe);
      ended.resolve(outcome);
    });
    const outcome = await ended.promise;
    expect(failed !== undefined, `the move reaches ${step}: ${outcome}`).toBe(step !== undefined);
    await failed;
    return outcome;
  }

  /** Writes to the old cluster until the returned function is called. */
  async startWriter(): Promise<() => Promise<void>> {
    const db = await this.#connect(this.home, SHOP);
    await this.#write(db);
    const state = { isStopped: false };
    const writing = (async () => {
      while (!state.isStopped) {
        await this.#write(db).catch(
          (error: unknown) => isKvsError(error, "CONNECTION_LOST") || ignoreRefusal(error),
        );
        await this.#sleep(100);
      }
    })();
    return () => ((state.isStopped = true), writing.then(() => db.close()));
  }

  /** The clusters that take a write of the tenant. */
  async serving(): Promise<string[]> {
    const serving: string[] = [];
    for (const cluster of this.#clusters) {
      await this.leader(cluster);
      try {
        await using db = await this.#connect(cluster, SHOP);
        await this.#write(db);
        serving.push(cluster);
      } catch (error) {
        ignoreRefusal(error);
      }
    }
    return serving;
  }

  /** Checks that only this cluster serves the tenant, with its rules and all writes, and drops the copies in the others. */
  async expectHome(home: string): Promise<void> {
    expect(await this.serving()).toEqual([home]);
    await using db = await this.#connect(home, SHOP);
    const ids = await db.collection("orders").distinct("_id");
    expect(ids.filter((id) => !this.#uncertain.has(id))).toEqual(
      this.#acknowledged.toSorted((a, b) => a - b),
    );
    await expect(db.collection("orders").insert({ n: 2 })).rejects.toThrow(/SCHEMA|VALID/);
    this.home = home;
    for (const cluster of this.#clusters.filter((each) => each !== home)) {
      await using root = await this.#connect(cluster, ROOT, "default");
      if ((await root.tenants().list()).length > 0) await root.tenants().drop(SHOP.user);
    }
  }

  async #write(db: Database): Promise<void> {
    const id = ++this.#lastId;
    try {
      await db.collection<{ _id: number; n: number }, number>("orders").insert({ _id: id, n: 1 });
      this.#acknowledged.push(id);
    } catch (error) {
      if (isKvsError(error) && error.outcome === "unknown") this.#uncertain.add(id);
      throw error;
    }
  }

  async #withoutAnswers(fail: () => Promise<void>): Promise<void> {
    const { network } = this.#simulation;
    const cuts = this.#clusters
      .flatMap((cluster) => this.hosts(cluster))
      .map((host) => network.cut(host, "command"));
    await this.#sleep(200);
    await fail();
    for (const cut of cuts) cut.heal();
  }

  #connect(
    cluster: string,
    login: object,
    name = SHOP.user,
    environment = this.#environment,
  ): Promise<ConnectedDatabase> {
    const url = `kvs://${this.hosts(cluster).join()}/${name}`;
    return connectWith(environment, url, { allowPlainCredentials: true, ...login });
  }

  #sleep(ms: number): Promise<void> {
    return sleep(this.#environment.clock, ms);
  }

  async #serve(environment: Environment, cluster: string, host: string): Promise<void> {
    const nodes = this.hosts(cluster).map((name) => ({ name, host: name, port: 5000 }));
    const node = await ReplicatedNode.open(environment, {
      cluster: { nodeName: host, nodes },
      store: { path: "data", memoryBytes: 1 << 20, segmentBytes: 64 << 10 },
      onFailure: (error) => {
        throw error;
      },
    });
    const parts = { databases: node, clusterControl: node, peers: node, nodeId: host };
    await Server.start(environment, { ...parts, host, insecure: true });
    this.#nodes.set(host, node);
  }
}

function describe(error: unknown): string {
  const isNotActivated =
    error instanceof CommandFailure && error.message.includes("could not be activated");
  return isNotActivated ? "not activated" : String(error);
}

/** Any other failure may hide a cluster that would have taken the write. */
function ignoreRefusal(error: unknown): void {
  if (!isKvsError(error, "TENANT_READ_ONLY", "TENANT_MOVED", "TENANT_SUSPENDED", "UNAUTHENTICATED"))
    throw error;
}
