import { type Environment } from "@kvs/env";
import { type Database, ExecutorDatabase } from "@kvs/protocol";
import { type FolderRequest } from "@kvs/query/engine";
import { type DiskCall, type DiskVerdict, type SimHost, Simulation } from "@kvs/sim";
import { SharedFolder } from "../src/shared-folder.ts";

export const STORE = { path: "data", memoryBytes: 1 << 20, segmentBytes: 64 << 10 };
export const REQUEST: FolderRequest = { store: STORE, identify: () => "folder" };

/** Three processes of one machine. */
export class Machine {
  readonly simulation: Simulation = new Simulation({ seed: 1, knobs: { buggify: false } });
  onDiskCall: ((call: DiskCall, process: string) => DiskVerdict | undefined) | undefined;
  readonly a: SimHost = this.#addProcess("a");
  readonly b: SimHost = this.#addProcess("b", this.a);
  readonly c: SimHost = this.#addProcess("c", this.a);

  get nowMs(): number {
    return this.simulation.nowMicros / 1000;
  }

  #addProcess(name: string, beside?: SimHost): SimHost {
    return this.simulation.addHost(name, {
      onDiskCall: (call) => this.onDiskCall?.(call, name),
      ...(beside && { beside }),
    });
  }

  /** Runs the world until the work has settled. */
  async until<T>(work: Promise<T>): Promise<T> {
    const state = { isSettled: false };
    void Promise.allSettled([work]).then(() => (state.isSettled = true));
    for (let atMs = this.nowMs, endMs = atMs + 600_000; !state.isSettled; atMs += 10) {
      if (atMs > endMs) throw new Error("the work does not end");
      await this.simulation.run({ untilMs: atMs });
    }
    return work;
  }

  open({ environment }: SimHost, request: Partial<FolderRequest> = {}): Promise<Database> {
    return this.until(
      SharedFolder.open(environment, { ...REQUEST, ...request }).then((folder) =>
        databaseOf(environment, folder),
      ),
    );
  }
}

export async function databaseOf(
  { clock, random }: Environment,
  folder: SharedFolder,
): Promise<Database> {
  const executor = await folder.executor("default");
  return new ExecutorDatabase("default", { clock, random, executor, close: () => folder.close() });
}
