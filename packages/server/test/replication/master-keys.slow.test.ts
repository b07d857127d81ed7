import { type KeyProvider, KvsError } from "@kvs/env";
import { type TraceLine } from "@kvs/sim";
import { expect, test } from "vitest";
import { type ClusterWorld, withNodes } from "./cluster-world.ts";

const NAMES = ["n1", "n2", "n3"];

/** A key service for all nodes. Its "wrapped" keys are plain, behind their context. */
class KeyService implements KeyProvider {
  readonly name = "the service";
  versions = ["v1"];
  failure: KvsError | undefined;
  refusals = 0;

  wrap: KeyProvider["wrap"] = (dataKey, context) => {
    const masterKeyName = `${this.versions.at(-1)} ${context!.storeId} ${context!.keyId}`;
    return this.#answer({ masterKeyName, bytes: dataKey.slice() });
  };

  unwrap: KeyProvider["unwrap"] = ({ masterKeyName, bytes }, context) => {
    const names = this.versions.map((each) => `${each} ${context!.storeId} ${context!.keyId}`);
    expect(names).toContain(masterKeyName);
    return this.#answer(bytes.slice());
  };

  #answer<T>(value: T): Promise<T> {
    if (this.failure === undefined) return Promise.resolve(value);
    this.refusals++;
    return Promise.reject(this.failure);
  }
}

async function write(world: ClusterWorld, from: number, count: number): Promise<void> {
  const { kv } = await world.app(await world.leader());
  for (let at = from; at < from + count; at++) await kv.put(["row", at], at);
}

async function expectRows(world: ClusterWorld, name: string, count: number): Promise<void> {
  const values: unknown[] = [];
  const { kv } = await world.app(name);
  for await (const { value } of kv.scan({ prefix: ["row"] })) values.push(value);
  expect(values).toEqual(Array.from({ length: count }, (_, at) => at));
}

test("a cluster keeps its answered writes while its nodes wrap their keys anew and lose power", async () => {
  const provider = new KeyService();
  await withNodes({ store: { encryption: { provider } } }, async (world) => {
    await write(world, 0, 10);
    provider.versions.push("v2");

    for (const [at, name] of NAMES.entries()) {
      await Promise.all([world.node(name).store.rewrapKeys(), write(world, 10 * (at + 1), 5)]);
      world.crash(name);
      await write(world, 10 * (at + 1) + 5, 5);
      await world.restart(name);
      await world.sleep(1000); // virtual time: it hears from the leader
    }

    for (const name of NAMES) {
      await expectRows(world, name, 40);
      expect(world.node(name).store.keys()[0]!.masterKeyName).toMatch(/^v2 [\da-f]{16} 1$/);
    }
  });
});

test.each([
  ["KEY_UNAVAILABLE", true],
  ["KEY_UNKNOWN_MASTER", false],
])(
  "at %s a node waits with a snapshot and says why, while others serve",
  async (code, retryable) => {
    const provider = new KeyService();
    const raft = { snapshotEntries: 10, keptEntries: 1 };
    const store = { encryption: { provider }, checkpointIntervalMs: 100 };
    const logged: unknown[] = [];
    const onTrace = ({ fields }: TraceLine): void => void logged.push(fields["error"]);
    await withNodes({ store, raft, onTrace }, async (world) => {
      const leader = await world.leader();
      const behind = NAMES.find((name) => name !== leader)!;
      world.kill(behind);
      await write(world, 0, 30);
      await world.sleep(5000);
      await write(world, 30, 20);
      await world.restart(behind);
      provider.failure = new KvsError(code, "the service is sealed", {
        outcome: "none",
        retryable,
      });

      await world.until(() => provider.refusals > 0);
      await write(world, 50, 5);
      await world.sleep(5000);
      expect(provider.refusals).toBeLessThan(10);
      await expectRows(world, leader, 55);
      provider.failure = undefined;

      await world.until(() => world.node(behind).statePath.includes("state-"));
      await expectRows(world, behind, 55);
    });
    expect(logged).toContain(`${code}: the service is sealed`);
  },
);
