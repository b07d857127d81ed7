/** One instance of a user's machine. It is called as a service calls it, with copies of all values. */
import { checkMachine } from "../service/options.ts";
import { isRefusal, messageOf } from "../service/service-error.ts";
import { type ServiceMachine } from "../service/service-machine.ts";
import { isStream } from "../service/snapshot-stream.ts";
import { copyOf, decodeValue } from "../service/values.ts";
import { describeValue, excerptOf } from "./describe-value.ts";
import { type MachineContext, type SimulateServiceOptions } from "./options.ts";

/** A snapshot, or the result of `inspect`. Unless it is a stream, it has one item. */
export interface Capture {
  readonly isStream: boolean;
  readonly items: readonly unknown[];
}

export class TestedMachine {
  readonly node: number;
  /** How many commands the state has. */
  position = 0;
  /** What may have damaged the state so far, as explanations for the user. */
  suspects: ReadonlySet<string> = new Set();
  readonly #options: SimulateServiceOptions;
  #machine: ServiceMachine | undefined;

  constructor(options: SimulateServiceOptions, node: number) {
    this.#options = options;
    this.node = node;
  }

  get isOnDisk(): boolean {
    return this.#machine!.saveCheckpoint !== undefined;
  }

  /** Creates the machine, and returns its checkpoint if it has one. */
  async open(context: MachineContext): Promise<unknown> {
    await this.#guard("createMachine()", async () => {
      const machine = await this.#options.createMachine(context);
      checkMachine(machine);
      this.#machine = machine;
    });
    const checkpoint = await this.#guard("loadCheckpoint()", () =>
      this.#machine!.loadCheckpoint?.(),
    );
    return checkpoint ?? undefined;
  }

  /** Returns the description of the result. */
  async apply(command: Uint8Array): Promise<string> {
    this.position++;
    const what = `apply(${excerptOf(describeValue(decodeValue(command)))})`;
    const result = await this.#guard(what, async () => {
      try {
        return await this.#machine!.apply(decodeValue(command));
      } catch (error) {
        if (!isRefusal(error)) throw error;
        return { refusal: error.message, details: error.details };
      }
    });
    const copy = await this.#guard(`copying the result of ${what}`, () => copyOf("it", result));
    return describeValue(copy);
  }

  async save(checkpoint: Uint8Array): Promise<void> {
    await this.#guard("saveCheckpoint()", () =>
      this.#machine!.saveCheckpoint?.(checkpoint.slice()),
    );
  }

  /** Returns a function if the machine does, which may be called after further commands. */
  beginSnapshot(): Promise<Capture | (() => Promise<Capture>)> {
    return this.#guard("snapshot()", async () => {
      const returned = this.#machine!.snapshot();
      // Without a pause, a generator still starts within `withLaterDate`.
      const state = isStream(returned) ? returned : await returned;
      if (typeof state !== "function") return await capture(state);
      return () =>
        this.#guard("the function returned by snapshot()", async () => capture(await state()));
    });
  }

  async restore({ isStream: hasItems, items }: Capture): Promise<void> {
    let readCount = 0;
    async function* stream(): AsyncGenerator<unknown, void, undefined> {
      while (readCount < items.length) yield copyOf("an item", items[readCount++], "item");
    }
    await this.#guard("restore()", async () => {
      await this.#machine!.restore(hasItems ? stream() : copyOf("the snapshot", items[0], "state"));
      if (hasItems && readCount < items.length)
        throw new Error("it returned before it had read all items of the snapshot");
    });
  }

  async readState(): Promise<Capture> {
    const { inspect } = this.#options;
    if (inspect !== undefined) {
      const read = async (): Promise<unknown> =>
        copyOf("its result", await inspect(this.#machine!));
      return { isStream: false, items: [await this.#guard("inspect()", read)] };
    }
    const snapshot = await this.beginSnapshot();
    return typeof snapshot === "function" ? await snapshot() : snapshot;
  }

  async dispose(): Promise<void> {
    const machine = this.#machine;
    this.#machine = undefined;
    if (machine !== undefined)
      await this.#guard("disposeMachine()", () => this.#options.disposeMachine?.(machine));
  }

  async #guard<T>(what: string, call: () => T): Promise<Awaited<T>> {
    try {
      return await call();
    } catch (cause) {
      const lines = [
        `${what} failed on node ${this.node}, at command ${this.position}: ${messageOf(cause)}`,
      ];
      if (this.suspects.size > 0) lines.push(describeCauses(this.suspects));
      else if (what.startsWith("apply"))
        lines.push("To refuse a command, throw a refusal(): any other exception stops the node.");
      throw new Error(lines.join("\n"), { cause });
    }
  }
}

export function describeCauses(causes: Iterable<string>): string {
  return `Likely cause: ${[...causes].join("\nOr: ")}`;
}

async function capture(state: unknown): Promise<Capture> {
  if (!isStream(state)) return { isStream: false, items: [copyOf("the snapshot", state, "state")] };
  const items: unknown[] = [];
  for await (const item of state) items.push(copyOf("the snapshot", item, "item"));
  return { isStream: true, items };
}
