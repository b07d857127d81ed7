/**
 * Compares a user's machines with a reference that has applied the same commands without a fault.
 *
 * 1. The state is read only where a service could take a snapshot: never between a change and its
 *    checkpoint, and never while another snapshot is open.
 * 2. Two snapshots of one state may differ. Without `inspect`, only a difference that a correct
 *    machine would not show is reported.
 */
import { unreachable } from "@kvs/env/internal";

import { decodeValue, encodeValue } from "../service/values.ts";
import { describeContent, describeValue, excerptOf } from "./describe-value.ts";
import { type SimulateServiceOptions } from "./options.ts";
import { waitForNextMillisecond, withLaterDate } from "./real-time.ts";
import { type MachineCall } from "./record-calls.ts";
import { type Capture, describeCauses, TestedMachine } from "./tested-machine.ts";

const REFERENCE = 4;
const SECOND_REFERENCE = 5;

const CAUSES = {
  nondeterministic:
    "apply() is nondeterministic. It must not use the clock, random numbers, or anything else " +
    "outside of its own machine; put such values into the command.",
  shared:
    "the machines share their state, for example in a module-level variable. Each call of " +
    "createMachine() must create its own state.",
  initial: "createMachine() must give every node the same initial state.",
  incomplete:
    "the snapshot is incomplete. snapshot() must return the whole state, and restore() must " +
    "load all of it.",
  merged: "restore() merges the snapshot into the old state. It must replace the state.",
  live:
    "the function that snapshot() returns reads the live state. It must read a copy that " +
    "snapshot() has made, because commands are applied meanwhile.",
  unsaved: "saveCheckpoint() does not store the whole state, or createMachine() does not load it.",
  notAtomic:
    "saveCheckpoint() is not atomic with the changes before it. A crash must undo what apply() " +
    "and restore() have changed since the last checkpoint.",
  undisposed: "the machine from before the crash is still open. Close it in `disposeMachine`.",
};

/** A state at one moment, in a snapshot or on disk. */
interface Origin {
  readonly position: number;
  readonly suspects: ReadonlySet<string>;
}

interface Snapshot extends Origin {
  readonly content: Awaited<ReturnType<TestedMachine["beginSnapshot"]>>;
}

export class MachineCheck {
  readonly #options: SimulateServiceOptions;
  readonly #seed: number;
  readonly #commands: readonly Uint8Array[];
  /** What the reference returned and held, by the number of commands that it had applied. */
  readonly #results: string[] = [""];
  readonly #states: Capture[] = [];
  readonly #machines = new Map<number, TestedMachine>();
  readonly #saved = new Map<number, Origin & { readonly checkpoint: Uint8Array }>();
  readonly #snapshots = new Map<number, Snapshot>();
  /** The machines that have an open snapshot, and those with changes after their checkpoint. */
  readonly #snapshotting = new Set<TestedMachine>();
  readonly #unsaved = new Set<TestedMachine>();
  /** False once the snapshots have turned out to contain a time, a node's id or the like. */
  #canCompareStates = true;

  constructor(options: SimulateServiceOptions, seed: number, commands: readonly Uint8Array[]) {
    this.#options = options;
    this.#seed = seed;
    this.#commands = commands;
  }

  /** Applies all commands to two machines, of which the second has a later clock. */
  async runReferences(): Promise<{ readonly isOnDisk: boolean }> {
    const first = await this.#start(REFERENCE);
    const second = await this.#start(SECOND_REFERENCE);
    this.#states.push(await first.readState());
    if (this.#options.inspect === undefined)
      this.#canCompareStates = textOf(this.#states[0]!) === textOf(await second.readState());
    await this.#compareState(second, [CAUSES.initial]);
    for (const command of this.#commands) {
      const checkpoint = encodeValue("a checkpoint", first.position);
      this.#results.push(await first.apply(command));
      await first.save(checkpoint);
      this.#states.push(await first.readState());
      await this.#compareState(second, [CAUSES.shared]);
      this.#compareResult(second, await withLaterDate(() => second.apply(command)));
      await second.save(checkpoint);
      await this.#compareState(second);
    }
    return { isOnDisk: first.isOnDisk };
  }

  async replay(call: MachineCall): Promise<void> {
    const { node } = call;
    const machine = this.#machines.get(node)!;
    switch (call.type) {
      case "start": {
        const started = await this.#start(node);
        return await this.#compareState(started, started.isOnDisk ? undefined : [CAUSES.shared]);
      }
      case "apply":
        this.#compareResult(machine, await machine.apply(this.#commands[machine.position]!));
        return await this.#changed(machine);
      case "save": {
        const { position, suspects } = machine;
        await machine.save(call.checkpoint);
        this.#saved.set(node, { position, suspects, checkpoint: call.checkpoint });
        return this.#unsaved.delete(machine) ? await this.#compareState(machine) : undefined;
      }
      case "begin-snapshot": {
        const { position, suspects } = machine;
        const content = await machine.beginSnapshot();
        if (typeof content === "function") this.#snapshotting.add(machine);
        return void this.#snapshots.set(call.snapshot, { position, suspects, content });
      }
      case "read-snapshot":
        return await this.#readSnapshot(machine, call.snapshot);
      case "restore":
        return await this.#restore(machine, this.#snapshots.get(call.snapshot)!);
      default:
        return unreachable(call, "call of a machine");
    }
  }

  async disposeAll(): Promise<void> {
    for (const machine of this.#machines.values()) await machine.dispose();
  }

  async #start(node: number): Promise<TestedMachine> {
    const old = this.#machines.get(node);
    const saved = this.#saved.get(node);
    const machine = new TestedMachine(this.#options, node);
    if (old?.isOnDisk === true) {
      machine.position = saved?.position ?? 0;
      machine.suspects = new Set([...this.#causesAfterCrash(old), ...(saved?.suspects ?? [])]);
    }
    await old?.dispose();
    this.#machines.set(node, machine);
    const checkpoint = await machine.open({ node, seed: this.#seed });
    if (describeValue(checkpoint) === describeValue(saved?.checkpoint)) return machine;
    throw new Error(
      saved === undefined
        ? `loadCheckpoint() on node ${node} returned a checkpoint before one was saved. ` +
            "createMachine() must use a new file for each `node` and `seed`."
        : `after a crash, loadCheckpoint() on node ${node} did not return the bytes ` +
            `last passed to saveCheckpoint(); it returned ${excerptOf(describeValue(checkpoint))}.`,
    );
  }

  #causesAfterCrash(crashed: TestedMachine): string[] {
    return [
      ...(this.#unsaved.has(crashed) ? [CAUSES.notAtomic] : []),
      CAUSES.unsaved,
      ...(this.#options.disposeMachine === undefined ? [CAUSES.undisposed] : []),
    ];
  }

  async #readSnapshot(machine: TestedMachine, id: number): Promise<void> {
    const { position, suspects, content } = this.#snapshots.get(id)!;
    if (typeof content !== "function") return;
    const late = machine.position > position ? [CAUSES.live] : [];
    const read = await content();
    this.#snapshots.set(id, { position, suspects: new Set([...late, ...suspects]), content: read });
    this.#snapshotting.delete(machine);
  }

  async #restore(machine: TestedMachine, { position, suspects, content }: Snapshot): Promise<void> {
    const merged = machine.position > 0 ? [CAUSES.merged] : [];
    machine.suspects = new Set([CAUSES.incomplete, ...merged, ...suspects, ...machine.suspects]);
    machine.position = position;
    await machine.restore(content as Capture);
    await this.#changed(machine);
  }

  async #changed(machine: TestedMachine): Promise<void> {
    if (machine.isOnDisk) this.#unsaved.add(machine);
    else await this.#compareState(machine);
  }

  #compareResult(machine: TestedMachine, result: string): void {
    const expected = this.#results[machine.position]!;
    if (result !== expected) throw this.#difference("result of", machine, [expected, result]);
  }

  async #compareState(machine: TestedMachine, causes?: readonly string[]): Promise<void> {
    const usesSnapshots = this.#options.inspect === undefined;
    if (!this.#canCompareStates || (usesSnapshots && this.#snapshotting.has(machine))) return;
    const expected = this.#states[machine.position]!;
    const state = await machine.readState();
    const texts = [textOf(expected), textOf(state)] as const;
    if (texts[0] === texts[1]) return;
    if (usesSnapshots) {
      const wasReloaded = machine.suspects.size > 0;
      if (wasReloaded && describeContent(state.items) === describeContent(expected.items)) return;
      await waitForNextMillisecond();
      this.#canCompareStates = textOf(await withLaterDate(() => machine.readState())) === texts[1];
      if (!this.#canCompareStates) return;
    }
    throw this.#difference(`${usesSnapshots ? "snapshot" : "state"} after`, machine, texts, causes);
  }

  #difference(
    what: string,
    { node, position, suspects }: TestedMachine,
    [expected, actual]: readonly [string, string],
    causes: Iterable<string> = suspects.size > 0 ? suspects : [CAUSES.nondeterministic],
  ): Error {
    const command = this.#commands[position - 1];
    const when =
      command === undefined
        ? "the start"
        : `command ${position}, ${excerptOf(describeValue(decodeValue(command)))},`;
    const history = suspects.size > 0 ? "after a restore or restart" : "same commands";
    return new Error(
      [
        `the ${what} ${when} differs between two nodes.`,
        `  node ${REFERENCE} (reference): ${excerptOf(expected, actual)}`,
        `  node ${node} (${history}): ${excerptOf(actual, expected)}`,
        describeCauses(causes),
      ].join("\n"),
    );
  }
}

function textOf({ isStream, items }: Capture): string {
  return describeValue(isStream ? items : items[0]);
}
