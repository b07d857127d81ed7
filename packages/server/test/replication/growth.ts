import { isKvsError } from "@kvs/env";
import { expect } from "vitest";
import { type ClusterWorld } from "./cluster-world.ts";

/** Puts keys at whoever leads, and knows which were answered. */
export class Writer {
  readonly #world: ClusterWorld;
  #count = 0;

  constructor(world: ClusterWorld) {
    this.#world = world;
  }

  async write(count: number): Promise<void> {
    const { app, leader } = this.#world;
    for (let left = count; left > 0; left--) {
      try {
        await (await app(await leader())).kv.put(`key ${this.#count}`, this.#count);
        this.#count++;
      } catch (error) {
        if (!isKvsError(error)) throw error;
      }
    }
  }

  async check(database: Awaited<ReturnType<ClusterWorld["app"]>>): Promise<void> {
    expect(this.#count).toBeGreaterThan(0);
    for (let at = 0; at < this.#count; at++) expect(await database.kv.get(`key ${at}`)).toBe(at);
  }
}

/** Lets nodes join, one after the other, and waits until each votes, and the change of members is over. */
export async function grow(world: ClusterWorld, ...names: readonly string[]): Promise<void> {
  for (const name of names) {
    await join(world, name);
    await world.until(() => roleOf(world, "n1", name) === "voter");
  }
}

export async function join(world: ClusterWorld, host: string, more: object = {}): Promise<void> {
  const first = await world.leader();
  const { token } = await world.node(first).addNode({});
  await world.join(host, { token, seeds: [first], ...more });
}

export function roleOf({ node }: ClusterWorld, at: string, name: string): string | undefined {
  const found = node(at)
    .status()
    .members.filter((member) => member.name === name);
  return found.at(-1)?.role;
}

export function idsOf({ node }: ClusterWorld, at: string): number[] {
  const ids = node(at)
    .status()
    .members.map(({ id }) => id);
  return ids.toSorted((a, b) => a - b);
}

export function codeOf(error: unknown): string | undefined {
  return isKvsError(error) ? error.code : undefined;
}
