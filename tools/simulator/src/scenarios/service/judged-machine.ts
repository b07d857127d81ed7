/** A state machine of registers that shows each step to the judge, in every form that a service accepts. */
import { decodeUtf8, encodeUtf8 } from "@kvs/codec/internal";
import { type Environment, readFile, replaceFile, sleep } from "@kvs/env/internal";
import { type ServiceMachine } from "@kvs/raft/node";
import { type CommandJudge, type Progress } from "./command-judge.ts";

export const SNAPSHOT_FORMS = ["value", "items", "function"] as const;

export interface MachineKnobs {
  readonly isOnDisk: boolean;
  /** Whether `apply` sometimes waits, with half of its change made. */
  readonly isAsynchronous: boolean;
  readonly snapshotForm: (typeof SNAPSHOT_FORMS)[number];
  /** Padding at the start of a snapshot, which makes the service write before it reads the state. */
  readonly paddingBytes: number;
}

export interface Command {
  readonly id: number;
  /** The register that gets the id as its value. */
  readonly key: string | undefined;
  readonly padding: Uint8Array;
}

export interface State extends Progress {
  readonly registers: Record<string, number>;
}

interface MachineParts {
  readonly environment: Environment;
  readonly node: number;
  readonly knobs: MachineKnobs;
  readonly judge: CommandJudge;
}

const STATE_FILE = "state";

export class JudgedMachine implements ServiceMachine<Command, number> {
  state: State = { count: 0, digest: 0, registers: {} };
  saveCheckpoint?: (checkpoint: Uint8Array) => Promise<void>;
  loadCheckpoint?: () => Promise<Uint8Array | undefined>;
  readonly #parts: MachineParts;

  constructor(parts: MachineParts) {
    this.#parts = parts;
    if (!parts.knobs.isOnDisk) return;
    this.saveCheckpoint = (checkpoint) => this.#save(checkpoint);
    this.loadCheckpoint = () => this.#load();
  }

  /** Returns the position of the command. */
  apply({ id, key }: Command): number | Promise<number> {
    const { environment, node, knobs, judge } = this.#parts;
    const finish = (): number => {
      this.state.digest = (Math.imul(this.state.digest, 31) + id + 1) | 0;
      if (key !== undefined) this.state.registers[key] = id;
      judge.applied(node, id, this.state);
      return this.state.count;
    };
    this.state.count++;
    const waits = knobs.isAsynchronous && environment.random.chance(0.2);
    return waits ? this.#pause(3).then(finish) : finish();
  }

  snapshot(): unknown {
    const { snapshotForm, paddingBytes } = this.#parts.knobs;
    const padding = new Uint8Array(paddingBytes);
    if (snapshotForm === "value") return { padding, state: this.state };
    if (snapshotForm === "items") return this.#items(padding, () => this.state);
    const frozen = structuredClone(this.state);
    return () => this.#items(padding, () => frozen);
  }

  async restore(snapshot: unknown): Promise<void> {
    this.#parts.environment.hooks.probe("service.restored");
    this.state.count = -1; // A read must not see this.
    await this.#pause(5);
    if (Symbol.asyncIterator in (snapshot as object)) {
      for await (const item of snapshot as AsyncIterable<Partial<State> | Uint8Array>)
        if (!(item instanceof Uint8Array)) this.state = item as State;
    } else this.state = (snapshot as { state: State }).state;
  }

  async *#items(padding: Uint8Array, read: () => State): AsyncGenerator<unknown, void, undefined> {
    yield padding;
    await this.#pause(30);
    yield read();
  }

  #pause(maxMs: number): Promise<void> {
    const { clock, random } = this.#parts.environment;
    return sleep(clock, maxMs * random.nextFloat());
  }

  #save(checkpoint: Uint8Array): Promise<void> {
    const encoded = Buffer.from(checkpoint).toString("base64");
    const content = JSON.stringify({ state: this.state, checkpoint: encoded });
    return replaceFile(this.#parts.environment, "", STATE_FILE, encodeUtf8(content));
  }

  async #load(): Promise<Uint8Array | undefined> {
    const { disk } = this.#parts.environment;
    // A killed process may have renamed the file without making the new name durable.
    await disk.syncDirectory("");
    const bytes = await readFile(disk, STATE_FILE);
    if (bytes === undefined) return undefined;
    const stored = JSON.parse(decodeUtf8(bytes)) as { state: State; checkpoint: string };
    this.state = stored.state;
    return Buffer.from(stored.checkpoint, "base64");
  }
}
