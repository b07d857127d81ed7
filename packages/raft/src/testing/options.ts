import { type Random } from "@kvs/env";

import { type ServiceMachine } from "../service/service-machine.ts";

export interface SimulateServiceOptions<
  Command = unknown,
  Machine extends ServiceMachine<Command> = ServiceMachine<Command>,
> {
  /** Makes the machine of a node. It is called again after each crash of the node. */
  readonly createMachine: (context: MachineContext) => Machine | PromiseLike<Machine>;
  /** Makes a command from seeded random numbers. Include commands whose results show the state. */
  readonly createCommand: (random: Random) => Command;
  /**
   * Returns a machine's whole state as a value, without changing it. Default: its snapshot, which
   * cannot show what `snapshot()` omits.
   */
  readonly inspect?: ((machine: Machine) => unknown) | undefined;
  /** Releases a machine after a crash, and at the end of a seed. It must not save anything. */
  readonly disposeMachine?: ((machine: Machine) => unknown) | undefined;
  /** The first seed. Default: 1. */
  readonly seed?: number | undefined;
  /** How many seeds run. Default: 5, or 1 if `seed` is given. */
  readonly seeds?: number | undefined;
  /** How many commands each seed applies. Default: 100. */
  readonly commands?: number | undefined;
}

/** A machine on disk needs a file of its own for each pair of these numbers. */
export interface MachineContext {
  /** 1 to 3 are the nodes of the cluster. 4 and 5 are reference machines, which never crash. */
  readonly node: number;
  readonly seed: number;
}
