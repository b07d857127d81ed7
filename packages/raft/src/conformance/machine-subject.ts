import { type Random } from "@kvs/env";

import { type Results, type StateMachine } from "../driver/state-machine.ts";

/** The state machine under test, with the storage of one replica. */
export interface StateMachineSubject {
  /**
   * Opens the state machine, which is empty at first. It is called again after `close`. A durable
   * machine must then have the state at its `durablePoint`, and an in-memory machine must be empty.
   */
  open(): Promise<StateMachine<Results>>;
  /** Closes the state machine that `open` returned. */
  close(): Promise<void>;
  /** Returns the machine's whole state as a string. Equal strings must mean equal states. */
  describe(machine: StateMachine<Results>): string | Promise<string>;
}

/** Creates the state machines and commands for the conformance tests of one implementation. */
export interface StateMachineSubjects {
  /** Creates a subject with its own storage, separate from that of all other subjects. */
  create(): StateMachineSubject;
  /** Returns a valid command for this state machine. The command should vary with `random`. */
  command(random: Random): Uint8Array;
}
