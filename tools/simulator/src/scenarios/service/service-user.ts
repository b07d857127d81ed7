/** The program around one open service: it submits, reads, and administers the group. */
import {
  CancelSource,
  type Environment,
  isKvsError,
  pick,
  type Random,
  sleep,
} from "@kvs/env/internal";
import { type CallOptions, type Service } from "@kvs/raft/node";
import { type RaftHistory } from "../raft/raft-history.ts";
import { type CommandJudge, type Submitter } from "./command-judge.ts";
import { type Command, type JudgedMachine } from "./judged-machine.ts";

/** What the programs on all nodes share. */
export interface ServiceWorld {
  readonly judge: CommandJudge;
  readonly history: RaftHistory;
  readonly nodes: readonly number[];
  readonly removable: Set<number>;
  /** For each node, how many calls to remove it may have had an effect. */
  readonly removals: Map<number, number>;
  /** The nodes whose removal has succeeded. */
  readonly removed: Set<number>;
  /** The mean pause between two calls of a client. */
  readonly thinkMs: number;
  isBusy: boolean;
}

interface UserParts {
  readonly environment: Environment;
  readonly world: ServiceWorld;
  readonly node: number;
  readonly service: Service<Command, number>;
  readonly machine: JudgedMachine;
}

/** The errors that the documentation allows for each kind of call. */
const READ_CODES = ["RAFT_TIMEOUT", "RAFT_STOPPED"];
const SUBMIT_CODES = [...READ_CODES, "RAFT_UNDECIDED", "RAFT_RESULT_LOST"];
const ADMIN_CODES = [
  ...READ_CODES,
  "RAFT_UNDECIDED",
  "RAFT_INVALID_CHANGE",
  "RAFT_INVALID_TRANSFER",
];
/** Failures of the disk stop a node, and reach the calls that it was serving. */
const DISK_CODE = /^(?:DISK|WAL)_/u;
const ABORTED = new Error("the caller has aborted");
const CLIENTS = 2;
const KEYS = ["a", "b", "c", "d", "e", "f", "g", "h"];
const ADMIN_PAUSE_MS = 1000;
const PATIENCE_MS = 400;
/** Bursts end after this many commands, which keeps a seed with few faults short. */
const BURST_COMMANDS_MAX = 500;

export class ServiceUser implements Submitter {
  lastAppliedId = -1;
  readonly service: Service<Command, number>;
  readonly #parts: UserParts;
  readonly #random: Random;
  #isStopped = false;
  #fail: (error: unknown) => void = () => undefined;

  constructor(parts: UserParts) {
    this.#parts = parts;
    this.#random = parts.environment.random;
    this.service = parts.service;
  }

  /** Resolves when the node has left, or is to be closed. Rejects when it has failed. */
  run(): Promise<"left" | "close"> {
    return new Promise<"left" | "close">((resolve, reject) => {
      this.#fail = reject;
      this.service.on("error", reject);
      for (let client = 0; client < CLIENTS; client++) this.#runClient().catch(reject);
      this.#runOperator().then(resolve, reject);
    }).finally(() => (this.#isStopped = true));
  }

  /** Returns whether the command succeeded. */
  async submit(options: CallOptions, key?: string): Promise<boolean> {
    const { judge, history } = this.#parts.world;
    const id = judge.submitted(this);
    const padding = new Uint8Array(this.#random.chance(0.002) ? 300_000 : this.#random.below(100));
    const call =
      key === undefined
        ? undefined
        : history.invoke(history.newProcess(), { f: "write", value: [key, id] });
    try {
      judge.succeeded(id, await this.service.submit({ id, key, padding }, options));
      call?.ok();
      return true;
    } catch (error) {
      const outcome = this.#outcomeOf("submit", error, SUBMIT_CODES);
      judge.ended(id, outcome);
      if (outcome === "none") call?.fail();
      else if (outcome === "unknown") call?.info();
      else call?.ok();
      return false;
    }
  }

  /** Returns the number of commands that the state had, if the read succeeded. */
  async read(options: CallOptions, key?: string): Promise<number | undefined> {
    const { world, node, machine } = this.#parts;
    const { judge, history } = world;
    const { observed } = judge;
    const call =
      key === undefined
        ? undefined
        : history.invoke(history.newProcess(), { f: "read", value: [key, null] });
    try {
      const state = await this.service.read(() => structuredClone(machine.state), options);
      judge.read(node, observed, state);
      call?.ok([key!, state.registers[key!] ?? null]);
      if (call !== undefined) history.hasRead = true;
      return state.count;
    } catch (error) {
      this.#outcomeOf("read", error, READ_CODES);
      call?.fail();
      return undefined;
    }
  }

  /** A call that hangs does not hold up the next ones, or faults would end most of the load. */
  async #runClient(): Promise<void> {
    const { environment, world } = this.#parts;
    while (await this.#pause(world.thinkMs))
      await Promise.race([this.#call().catch(this.#fail), sleep(environment.clock, PATIENCE_MS)]);
  }

  async #call(): Promise<void> {
    const { judge, history } = this.#parts.world;
    const random = this.#random;
    const drawn = pick(random, KEYS);
    const key = history.hasRoom(drawn) ? drawn : undefined;
    if (random.chance(0.4) || !history.hasRead) await this.read(this.#drawLimits(), key);
    else if (random.chance(0.7)) await this.submit(this.#drawLimits(), key);
    else if (judge.appliedCount < BURST_COMMANDS_MAX) await this.#submitBurst();
  }

  /** Several batches are under way at once. The judge alone checks them: they would make the search of a history long. */
  async #submitBurst(): Promise<void> {
    const calls: Promise<boolean>[] = [];
    for (let left = 2 + this.#random.below(8); left > 0; left--) {
      calls.push(this.submit(this.#drawLimits()));
      if (this.#random.chance(0.6))
        await sleep(this.#parts.environment.clock, this.#random.below(8));
    }
    await Promise.all(calls);
  }

  #drawLimits(): CallOptions {
    const timeoutMs = pick(this.#random, [20, 200, 1000, 3000, 10_000]);
    if (this.#random.chance(0.8)) return { timeoutMs };
    const source = new CancelSource();
    const delayMs = pick(this.#random, [0, 1, 10, 300]) * this.#random.nextFloat();
    this.#parts.environment.clock.schedule(delayMs, () => source.cancel(ABORTED));
    return { timeoutMs, signal: source.signal };
  }

  async #runOperator(): Promise<"left" | "close"> {
    const { world, node } = this.#parts;
    const random = this.#random;
    const options = { timeoutMs: 3000 };
    while (await this.#pause(ADMIN_PAUSE_MS)) {
      const draw = random.nextFloat();
      if (draw < 0.08) return "close";
      if (draw < 0.6) await this.#administer("snapshot", this.service.snapshot());
      else if (draw < 0.8) {
        const to = pick(random, [undefined, ...world.nodes]);
        await this.#administer("transfer", this.service.transferLeadership(to, options));
      } else if (world.removable.size > 0) {
        const target = pick(random, [...world.removable]);
        if ((await this.#remove(target)) && target === node) return "left";
      }
    }
    return await new Promise(() => undefined);
  }

  async #remove(target: number): Promise<boolean> {
    const { removable, removals, removed } = this.#parts.world;
    const options = this.#drawLimits();
    // A later call would hide that this one had an effect which it denies.
    if (this.#random.chance(0.5)) removable.delete(target);
    removals.set(target, (removals.get(target) ?? 0) + 1);
    const outcome = await (target === this.#parts.node
      ? this.#administer("leave", this.service.leave(options))
      : this.#administer("remove", this.service.removeMember(target, options)));
    if (outcome === "none") removals.set(target, removals.get(target)! - 1);
    if (outcome === "applied") removed.add(target);
    return outcome === "applied";
  }

  async #administer(name: string, call: Promise<void>): Promise<"none" | "applied" | "unknown"> {
    try {
      await call;
      this.#parts.environment.hooks.probe(`service.${name}`);
      return "applied";
    } catch (error) {
      return this.#outcomeOf(name, error, ADMIN_CODES);
    }
  }

  #outcomeOf(call: string, error: unknown, codes: string[]): "none" | "applied" | "unknown" {
    const { environment, world, node } = this.#parts;
    if (error === ABORTED) return "none";
    if (!isKvsError(error)) throw error;
    environment.hooks.probe(`service.${call}-${error.code}`);
    const isDiskFailure = codes === ADMIN_CODES && DISK_CODE.test(error.code);
    if (!codes.includes(error.code) && !isDiskFailure)
      world.judge.report(`${call} on node ${node} failed unexpectedly: ${error.message}`);
    return error.outcome;
  }

  /** Returns whether the work goes on. */
  async #pause(meanMs: number): Promise<boolean> {
    await sleep(this.#parts.environment.clock, 2 * meanMs * this.#random.nextFloat());
    return this.#parts.world.isBusy && !this.#isStopped;
  }
}
