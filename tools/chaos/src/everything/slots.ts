import { crc32, encodeDocument } from "@kvs/codec";
import { findDifference } from "@kvs/simulator-tool";
import { type Sites } from "./sites.ts";
import { until } from "./until.ts";

/** The data of a round stay for so many rounds. That bounds the data of a run. */
const SLOTS = 4;

/** The databases of one round. */
export interface Slot {
  readonly recorded: string;
  readonly tenants: readonly string[];
}

/**
 * Gives each round empty databases, in place of those of an earlier round. What a round has left must stay unchanged until then,
 * whatever faults come. The databases of round 0, which the earlier release has written, stay to the end.
 */
export class Slots {
  readonly #sites: Sites;
  /** By database: a checksum of each key and document. */
  readonly #kept = new Map<string, ReadonlyMap<string, number>>();

  constructor(sites: Sites) {
    this.#sites = sites;
  }

  static of(round: number): Slot {
    const number = round === 0 ? 0 : 1 + (round % SLOTS);
    return { recorded: `recorded-${number}`, tenants: [`tenant-${number}`, `twin-${number}`] };
  }

  /** Empties the databases, and makes the tenants anew. @returns What had changed in them. */
  async renew({ recorded, tenants }: Slot): Promise<string[]> {
    const changes = await this.findChanges([recorded, ...tenants]);
    const { password } = this.#sites;
    await using operator = await this.#sites.connect(recorded);
    await operator.dropDatabase();
    for (const name of tenants) {
      await operator.tenants().drop(name);
      await operator.tenants().create(name, { password, quotas: { storageBytes: 2 ** 30 } });
    }
    return changes;
  }

  async remember({ recorded, tenants }: Slot): Promise<void> {
    for (const name of [recorded, ...tenants]) this.#kept.set(name, await this.#read(name));
  }

  async findChanges(names: readonly string[] = [...this.#kept.keys()]): Promise<string[]> {
    const changes: string[] = [];
    for (const name of names) {
      const before = this.#kept.get(name);
      const key = before && findDifference(before, await this.#read(name));
      if (key !== undefined) changes.push(`${key} of ${name} has changed since its round`);
    }
    return changes;
  }

  async #read(name: string): Promise<Map<string, number>> {
    await using database = await this.#sites.connect(name);
    return await until(`${name} can be read`, async () => {
      const sums = new Map<string, number>();
      for await (const { key, value, version } of database.kv.scan())
        sums.set(JSON.stringify(key), checksumOf({ value, version }));
      for (const { name: collection, options } of await database.collections()) {
        if (options.viewOn !== undefined) continue;
        for await (const document of database.collection(collection).find({}))
          sums.set(`${collection}/${document._id}/${checksumOf(document)}`, 1);
      }
      return sums;
    });
  }
}

function checksumOf(value: object): number {
  return crc32(encodeDocument(value as never));
}
