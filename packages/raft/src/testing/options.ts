import { type Random } from "@kvs/env";

import { type ServiceMachine } from "../service/service-machine.ts";

/** Options for `simulateService`. */
export interface SimulateServiceOptions<
  Command = unknown,
  Machine extends ServiceMachine<Command> = ServiceMachine<Command>,
> {
  /** Creates a node's state machine. It is called again after each crash of the node. */
  readonly createMachine: (context: MachineContext) => Machine | PromiseLike<Machine>;
  /**
   * Creates a command from seeded random numbers. Include commands that return part of the state,
   * so that differences between nodes are detected.
   */
  readonly createCommand: (random: Random) => Command;
  /**
   * Returns a machine's whole state as a value, without changing it. By default, the machine's
   * snapshot is used, so any state that `snapshot()` omits is not compared.
   */
  readonly inspect?: ((machine: Machine) => unknown) | undefined;
  /** Releases a machine after a crash, and at the end of each run. It must not save anything. */
  readonly disposeMachine?: ((machine: Machine) => unknown) | undefined;
  /** The first seed. Default: 1. */
  readonly seed?: number | undefined;
  /** The number of seeds to run. Default: 5, or 1 if `seed` is given. */
  readonly seeds?: number | undefined;
  /** The number of commands to apply for each seed, at most 10,000. Default: 100. */
  readonly commands?: number | undefined;
}

/**
 * Identifies the machine to create. A machine that stores its state on disk needs a separate file
 * for each pair of `node` and `seed`.
 */
export interface MachineContext {
  /**
   * The number of the node. 1 to 3 are the nodes of the cluster. 4 and 5 are reference machines,
   * which never crash.
   */
  readonly node: number;
  /** The seed of the current run. */
  readonly seed: number;
}
