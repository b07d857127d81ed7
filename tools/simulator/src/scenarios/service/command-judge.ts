/**
 * Compares what callers were told with what the state machines did.
 *
 * The first node that applies a command gives it its position in the log of commands. Then:
 *
 * 1. All nodes apply the same command at a position, to the same state.
 * 2. No command has two positions.
 * 3. A command that succeeded, or failed with the outcome "applied", has a position. One that
 *    failed with the outcome "none" never gets one.
 * 4. The positions of one process's commands are in the order of their calls.
 * 5. A call takes effect after everything that any call had observed before it began. Positions
 *    are a total order, so this is linearizability.
 */
import { type Outcome } from "@kvs/env";

/** How many commands a state has, and a hash of their ids in order. */
export interface Progress {
  count: number;
  digest: number;
}

/** One life of a service, from its start to its close or crash. */
export interface Submitter {
  lastAppliedId: number;
}

interface CommandRecord {
  readonly submitter: Submitter;
  /** The highest position that a call had observed when this command was submitted. */
  readonly observed: number;
  position?: number;
  isRefused?: boolean;
}

/** Later violations are usually consequences of the first. */
const VIOLATIONS_MAX = 5;

export class CommandJudge {
  readonly violations: string[] = [];
  /** The highest position that a finished call has observed. */
  observed = 0;
  /** By id. Ids are given in the order of the calls. */
  readonly #commands: CommandRecord[] = [];
  /** By position. Position 0 is the empty state. */
  readonly #log = [{ id: -1, digest: 0 }];

  get appliedCount(): number {
    return this.#log.length - 1;
  }

  report(violation: string): void {
    if (this.violations.length < VIOLATIONS_MAX) this.violations.push(violation);
  }

  /** Returns the id of a command that is submitted now. */
  submitted(submitter: Submitter): number {
    return this.#commands.push({ submitter, observed: this.observed }) - 1;
  }

  /** A node has applied a command, which gave it the state `progress`. */
  applied(node: number, id: number, progress: Progress): void {
    const { count: position, digest } = progress;
    if (position !== this.#log.length) return this.#checkState(node, progress);
    this.#log.push({ id, digest });
    const command = this.#commands[id]!;
    if (command.position !== undefined)
      this.report(`command ${id} was applied twice, at ${command.position} and ${position}`);
    else if (id < command.submitter.lastAppliedId)
      this.report(`command ${id} was applied after a later command of its process`);
    if (command.isRefused === true) this.#reportRefused(id);
    command.position = position;
    command.submitter.lastAppliedId = id;
  }

  /** @param result What `submit` resolved with. */
  succeeded(id: number, result: unknown): void {
    const { position } = this.#commands[id]!;
    if (result !== position)
      this.report(`command ${id} has position ${position}, but returned ${String(result)}`);
    this.ended(id, "applied");
  }

  ended(id: number, outcome: Outcome): void {
    const command = this.#commands[id]!;
    const { position, observed } = command;
    if (outcome === "unknown") return;
    if (outcome === "none") {
      command.isRefused = true;
      if (position !== undefined) this.#reportRefused(id);
    } else if (position === undefined) this.report(`command ${id} was acknowledged, not applied`);
    else if (position <= observed)
      this.report(`command ${id} has position ${position}, but ${observed} was seen before it`);
    else this.observed = Math.max(this.observed, position);
  }

  /** @param observed The value of `observed` when the read began. */
  read(node: number, observed: number, progress: Progress): void {
    if (progress.count < observed)
      this.report(
        `a read on node ${node} is stale: it saw ${progress.count} of ${observed} commands`,
      );
    this.#checkState(node, progress);
    this.observed = Math.max(this.observed, progress.count);
  }

  #checkState(node: number, { count, digest }: Progress): void {
    if (this.#log[count]?.digest !== digest)
      this.report(`node ${node} has another state than its peers after ${count} commands`);
  }

  #reportRefused(id: number): void {
    this.report(`command ${id} failed with the outcome "none", but was applied`);
  }
}
