import { createRandom } from "@kvs/env";
import { expect, test } from "vitest";
import { seeds } from "../../../tools/toolchain/seeds.ts";

import { DriverWorld } from "./driver-world.ts";

/** Of 400 seeds the slowest took 655 ms. */
const REPLACED_MS = 700;
const TIMEOUT_MS = 300_000;

/**
 * How long three nodes are without a leader that can commit, after theirs fell silent without a word. The machine is
 * busy: event loops stand still for up to 60 ms again and again, and each write takes its time.
 */
async function replaceLeader(seed: number): Promise<number> {
  const knobs = { disk: { latencyMinMicros: 2000, latencyMeanMicros: 15_000 } };
  const world = new DriverWorld({ seed, nodes: 3, knobs });
  const random = createRandom(seed);
  await world.runUntil("a leader", () => world.leader !== undefined);
  await world.run(300 + random.below(50));
  const old = world.leader!;
  const others = [...world.members.values()].filter(({ id }) => id !== old.id);
  const isLed = (): boolean =>
    others.some(({ node: { core } }) => {
      const { leading, commitIndex } = core.state;
      return leading !== undefined && commitIndex >= leading.ownTermStart;
    });
  world.host(old.id).pause(10_000);
  let forMs = 0;
  for (; !isLed(); forMs += 5) {
    for (const { id } of others) if (random.chance(0.1)) world.host(id).pause(random.below(60));
    await world.run(5);
  }
  return forMs;
}

async function slowest(): Promise<number> {
  const times: number[] = [];
  for (const seed of seeds(30)) times.push(await replaceLeader(seed));
  return Math.max(...times);
}

test(
  "a silent leader is replaced within 700 ms, also on a busy machine",
  async () => expect(await slowest()).toBeLessThan(REPLACED_MS),
  TIMEOUT_MS,
);
