/**
 * Tests a user's state machine. Each seed has three steps:
 *
 * 1. Two reference machines apply all commands, and must agree.
 * 2. A simulated cluster runs under faults, and records the calls that its nodes make to their machines.
 * 3. The user's machines get those calls, and must agree with the reference after each one.
 *
 * The user's code runs outside of the simulation. It may therefore await real I/O, and a seed gives
 * the same calls even if the machine is not deterministic.
 */
import { badArgument, createRandom, requireFunction, requireInteger } from "@kvs/env/internal";

import { requireKnown } from "../service/options.ts";
import { messageOf } from "../service/service-error.ts";
import { type ServiceMachine } from "../service/service-machine.ts";
import { encodeValue } from "../service/values.ts";
import { MachineCheck } from "./machine-check.ts";
import { type SimulateServiceOptions } from "./options.ts";
import { recordCalls } from "./record-calls.ts";

const OPTION_NAMES: readonly (keyof SimulateServiceOptions)[] = [
  "createMachine",
  "createCommand",
  "inspect",
  "disposeMachine",
  "seed",
  "seeds",
  "commands",
];
const SEEDS = 5;
const COMMANDS = 100;
/** The reference state after each command is kept in memory. */
const COMMANDS_MAX = 10_000;

/**
 * Tests a state machine on a simulated cluster of three nodes, with seeded crashes, partitions and
 * snapshots. It finds a nondeterministic `apply`, an incomplete `snapshot` or `restore`, and a
 * `saveCheckpoint` that leaves changes outside of its transaction.
 *
 * @throws {Error} for the first difference between two machines. The message has the command, the
 *   values, the likely cause and the seed, which is also in the property `seed`.
 * @throws {KvsError} `BAD_ARGUMENT`.
 *
 * @example
 * ```ts
 * await simulateService({
 *   createMachine: () => new Counter(),
 *   createCommand: (random) => ({ add: random.below(10) }),
 * });
 * ```
 */
export async function simulateService<Command, Machine extends ServiceMachine<Command>>(
  options: SimulateServiceOptions<Command, Machine>,
): Promise<void> {
  requireKnown("options", options, OPTION_NAMES);
  const { createCommand, inspect, disposeMachine } = options;
  const { seed: first = 1, commands: count = COMMANDS } = options;
  const { seeds = options.seed === undefined ? SEEDS : 1 } = options;
  requireFunction("createMachine", options.createMachine);
  requireFunction("createCommand", createCommand);
  if (inspect !== undefined) requireFunction("inspect", inspect);
  if (disposeMachine !== undefined) requireFunction("disposeMachine", disposeMachine);
  requireInteger("seed", first, 0);
  requireInteger("seeds", seeds, 1);
  requireInteger("commands", count, 1, COMMANDS_MAX);
  for (let seed = first; seed < first + seeds; seed++) {
    const random = createRandom(seed).split("commands");
    const commands = Array.from({ length: count }, () => encodeCommand(createCommand(random)));
    await runSeed(options as unknown as SimulateServiceOptions, seed, commands);
  }
}

function encodeCommand(command: unknown): Uint8Array {
  const name = "the result of createCommand()";
  if (command === undefined) throw badArgument(name, "a value", command);
  return encodeValue(name, command);
}

async function runSeed(
  options: SimulateServiceOptions,
  seed: number,
  commands: readonly Uint8Array[],
): Promise<void> {
  const check = new MachineCheck(options, seed, commands);
  try {
    const { isOnDisk } = await check.runReferences();
    const calls = await recordCalls({ seed, commandCount: commands.length, isOnDisk });
    for (const call of calls) await check.replay(call);
    await check.disposeAll();
  } catch (error) {
    // The first failure says more than a failure to clean up after it.
    await check.disposeAll().catch(() => undefined);
    const repeat = `To repeat this run, pass \`seed: ${seed}\` to simulateService.`;
    const message = `Seed ${seed}: ${messageOf(error)}\n${repeat}`;
    const cause = error instanceof Error ? error.cause : undefined;
    throw Object.assign(new Error(message, cause === undefined ? {} : { cause }), { seed });
  }
}
