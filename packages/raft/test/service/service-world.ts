/** Nodes of a service on simulated hosts. A test calls them directly, and lets time pass with `settle` and `run`. */
import { type Environment } from "@kvs/env";
import { type SimHost, Simulation } from "@kvs/sim";

import { type ServiceOptions } from "../../src/service/options.ts";
import { type ServiceMachine } from "../../src/service/service-machine.ts";
import { type Service } from "../../src/service/service.ts";
import { startService } from "../../src/service/start-service.ts";

export const MEMBERS = { 1: "n1:7000", 2: "n2:7000", 3: "n3:7000" };

/** Appends each command to a list, and returns the list's length. */
export class ListMachine implements ServiceMachine {
  list: unknown[] = [];
  restoreCount = 0;

  apply(command: unknown): unknown {
    return this.list.push(command);
  }

  snapshot(): unknown {
    return this.list;
  }

  restore(list: unknown): unknown {
    this.restoreCount++;
    this.list = list as unknown[];
    return undefined;
  }
}

/** A state on disk, whose disk is `store`. A crash keeps only what the last checkpoint saved. */
export class DiskListMachine extends ListMachine {
  readonly store: { list: unknown[]; checkpoint?: Uint8Array };

  constructor(store: DiskListMachine["store"] = { list: [] }) {
    super();
    this.store = store;
    this.list = [...store.list];
  }

  saveCheckpoint(checkpoint: Uint8Array): void {
    Object.assign(this.store, { list: [...this.list], checkpoint });
  }

  loadCheckpoint(): Uint8Array | undefined {
    return this.store.checkpoint;
  }
}

export interface TestNode extends Service {
  readonly id: number;
  readonly machine: ListMachine;
}

type Options = Partial<ServiceOptions> & { readonly host?: string; readonly path?: string };

export class ServiceWorld {
  readonly simulation = new Simulation({ seed: 1, knobs: { traceLevel: "error" } });
  readonly #hosts = new Map<string, { host: SimHost; environment?: Environment }>();

  /** Starts the three founders, and returns them with the leader first. */
  async found(
    optionsOf: (id: number) => Options = () => ({}),
  ): Promise<[TestNode, TestNode, TestNode]> {
    const nodes = [];
    for (const id of [1, 2, 3]) nodes.push(await this.open(id, optionsOf(id)));
    const leader = await this.settle(nodes[0]!.waitForLeader());
    await this.run(500);
    return [...nodes.splice(leader - 1, 1), ...nodes] as [TestNode, TestNode, TestNode];
  }

  /** Opens a founder, or with `join` a later node. */
  async open(
    id: number,
    { host = `n${id}`, path = "data", ...options }: Options = {},
  ): Promise<TestNode> {
    const environment = await this.environmentOf(host);
    const { machine = new ListMachine() } = options;
    const place = options.join === undefined ? { members: MEMBERS } : { address: `${host}:7000` };
    const opening = startService(environment, path, { self: id, ...place, ...options, machine });
    return Object.assign(await this.settle(opening), { id, machine: machine as ListMachine });
  }

  async environmentOf(name: string): Promise<Environment> {
    if (!this.#hosts.has(name)) {
      const main = (environment: Environment): Promise<never> => {
        this.#hosts.get(name)!.environment = environment;
        return new Promise(() => undefined);
      };
      this.#hosts.set(name, { host: this.simulation.addHost(name, { main }) });
    }
    await this.run(1);
    return this.#hosts.get(name)!.environment!;
  }

  /** Cuts the power of a node's host, and starts the host again without the node. */
  crash({ id }: TestNode): void {
    const { host } = this.#hosts.get(`n${id}`)!;
    host.crash();
    host.restart();
  }

  isolate({ id }: TestNode): void {
    const others = [...this.#hosts.keys()].filter((name) => name !== `n${id}`);
    this.simulation.network.partition([[`n${id}`], others]);
  }

  async run(forMs: number, until?: () => boolean): Promise<void> {
    const untilMs = this.simulation.nowMicros / 1000 + forMs;
    await this.simulation.run({ untilMs, ...(until !== undefined && { until }) });
  }

  async settle<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    const note = (): void => void (isSettled = true);
    promise.then(note, note);
    await this.run(60_000, () => isSettled);
    if (!isSettled) throw new Error("the promise is pending after a simulated minute");
    return await promise;
  }

  /** The list of a node, by a linearizable read. */
  listOf(node: TestNode): Promise<unknown[]> {
    return this.settle(node.read(() => [...node.machine.list]));
  }
}

export function range(count: number, from = 0): number[] {
  return Array.from({ length: count }, (_, at) => from + at);
}
