import { expect } from "vitest";
import { hostsBut } from "./driver-chaos.ts";
import { DriverWorld, type WorldOptions } from "./driver-world.ts";

export async function started(options: Partial<WorldOptions> = {}): Promise<DriverWorld> {
  const world = new DriverWorld({ seed: 1, nodes: 3, ...options });
  await world.runUntil("a leader", () => world.leader !== undefined);
  return world;
}

export function others(world: DriverWorld): string[] {
  return hostsBut(world.leader!.id, world.hosts.length);
}

export function expectSound(world: DriverWorld): void {
  world.checkHistory();
  expect(world.violations, world.describe()).toEqual([]);
}
