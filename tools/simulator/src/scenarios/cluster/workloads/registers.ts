import { pick } from "@kvs/env/internal";
import { type ValueEntry } from "@kvs/protocol";
import { type ClusterClient } from "../cluster-client.ts";
import { type Workload } from "../workload.ts";

/** Registers that are read, written, and written if they hold what was read last. */
export class Registers implements Workload {
  readonly weight = 8;
  /** What a register held when it was read last. */
  readonly #seen = new Map<string, ValueEntry<number> | undefined>();

  async step(client: ClusterClient): Promise<void> {
    const { random, knobs, history } = client;
    const key = pick(random, knobs.registers);
    if (!history.hasRoom(key)) return;
    if (!history.hasRead || random.chance(knobs.readShare)) await this.#read(client, key);
    else if (this.#seen.has(key) && random.chance(0.5)) {
      await client.compareAndSet(key, this.#seen.get(key), history.newValue());
    } else await this.#write(client, key);
  }

  async audit(client: ClusterClient): Promise<string[]> {
    for (const key of client.knobs.registers) await this.#read(client, key);
    return [];
  }

  async #read(client: ClusterClient, key: string): Promise<void> {
    await client.ask({ f: "read", value: [key, null] }, async () => {
      const entry = await client.get(key);
      this.#seen.set(key, entry);
      client.history.hasRead = true;
      return [key, entry?.value ?? null];
    });
  }

  async #write(client: ClusterClient, key: string): Promise<void> {
    const value = client.history.newValue();
    await client.ask({ f: "write", value: [key, value] }, async () => {
      await client.put(key, value);
      return [key, value];
    });
  }
}
