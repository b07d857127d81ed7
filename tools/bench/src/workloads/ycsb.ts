/** YCSB's core workloads, with the defaults of its `CoreWorkload` and the shares of its files `workloada` to `workloadf`. */
import { type Random, assert, createRandom, pick, unreachable } from "@kvs/env/internal";
import { runCallers } from "../load.ts";
import { type Sample } from "../sample.ts";
import { type RunContext } from "../suite.ts";
import { between, hashOf, latest, scrambledZipfian, textOf } from "./distributions.ts";
import { AFTER_IDS, type Collection, type System, load } from "./system.ts";

type Operation = "read" | "update" | "insert" | "scan" | "read-modify-write";

export interface YcsbWorkload {
  /** `usual` has the share `usualShare` of the operations, and `other` has the rest. */
  readonly usual: Operation;
  readonly usualShare: number;
  readonly other: Operation;
  readonly distribution: "zipfian" | "latest";
}

export const YCSB_WORKLOADS: Readonly<Record<"a" | "b" | "c" | "d" | "e" | "f", YcsbWorkload>> = {
  a: { usual: "read", usualShare: 0.5, other: "update", distribution: "zipfian" },
  b: { usual: "read", usualShare: 0.95, other: "update", distribution: "zipfian" },
  c: { usual: "read", usualShare: 1, other: "read", distribution: "zipfian" },
  d: { usual: "read", usualShare: 0.95, other: "insert", distribution: "latest" },
  e: { usual: "scan", usualShare: 0.95, other: "insert", distribution: "zipfian" },
  f: { usual: "read", usualShare: 0.5, other: "read-modify-write", distribution: "zipfian" },
};

type YcsbRecord = { readonly _id: string } & Readonly<Record<string, string>>;

const USERS: Collection<YcsbRecord> = { name: "usertable" };
const FIELDS = Array.from({ length: 10 }, (_, number) => `field${number}`);
const FIELD_BYTES = 100;
const SCAN_LENGTH_MAX = 100;
const CALLERS = 64;
/** The operations of a sample. A scan returns 50 records on average, so fewer of them take as long. */
const OPERATIONS = 30_000;
const SCAN_OPERATIONS = 5000;
/** Where records are inserted, a tenth more numbers than were loaded can be drawn, so that new records are read too. */
const SPACE_WITH_INSERTS = 1.1;

/** The records in one system, on which the workloads run one after the other. */
export class Ycsb {
  readonly #system: System;
  readonly #loaded: number;
  /** All records below this number are acknowledged. Only these are asked for. */
  #count: number;
  #nextNumber: number;
  /** Acknowledged records above `#count`, which wait for an earlier insert. */
  readonly #early = new Set<number>();

  private constructor(system: System, records: number) {
    this.#system = system;
    this.#loaded = this.#count = this.#nextNumber = records;
  }

  static async load(system: System, records: number): Promise<Ycsb> {
    await load(system, USERS, recordsBelow(records));
    return new Ycsb(system, records);
  }

  /** Returns what takes one sample. Each sample goes on with the random numbers where the last one ended. */
  sampler(workload: YcsbWorkload): (context: RunContext) => Promise<Sample> {
    const { usual, usualShare, other, distribution } = workload;
    const random = createRandom(1).split(JSON.stringify(workload));
    const space = Math.round(this.#loaded * (other === "insert" ? SPACE_WITH_INSERTS : 1));
    const choose = distribution === "latest" ? latest(random) : scrambledZipfian(random, space);
    const operate = (): Promise<void> => {
      const operation = random.chance(usualShare) ? usual : other;
      if (operation === "insert") return this.#insert(random);
      return this.#access(operation, keyOf(choose(this.#count)), random);
    };
    const operations = usual === "scan" ? SCAN_OPERATIONS : OPERATIONS;
    return (context) => {
      const count = context.isQuick ? CALLERS : context.operations(operations);
      return runCallers(CALLERS, count, operate, this.#system.pid);
    };
  }

  #access(operation: Exclude<Operation, "insert">, key: string, random: Random): Promise<void> {
    switch (operation) {
      case "read":
        return this.#read(key);
      case "update":
        return this.#update(key, random);
      case "scan":
        return this.#scan(key, between(random, 1, SCAN_LENGTH_MAX));
      case "read-modify-write":
        // YCSB makes two calls, with no transaction around them.
        return this.#read(key).then(() => this.#update(key, random));
      default:
        return unreachable(operation);
    }
  }

  async #read(key: string): Promise<void> {
    const record = await this.#system.get(USERS, key);
    assert(record?._id === key && isWhole(record), "a read finds the whole record");
  }

  async #update(id: string, random: Random): Promise<void> {
    const set = { [pick(random, FIELDS)]: textOf(random, FIELD_BYTES) };
    assert(await this.#system.update(USERS, { id, set }), "an update finds its record");
  }

  async #scan(from: string, limit: number): Promise<void> {
    const found = await this.#system.range(USERS, { from, to: AFTER_IDS, limit });
    assert(found[0]?._id === from && found.length <= limit, "a scan begins at its key");
    assert(
      found.every((record, at) => at === 0 || record._id > found[at - 1]!._id),
      "a scan is in the order of keys",
    );
    assert(isWhole(found.at(-1)!), "a scan returns whole records");
  }

  async #insert(random: Random): Promise<void> {
    const number = this.#nextNumber++;
    await this.#system.insert(USERS, [recordOf(number, random)]);
    this.#early.add(number);
    while (this.#early.delete(this.#count)) this.#count++;
  }
}

/** Keys are hashed, so records are inserted at random places. */
export function keyOf(number: number): string {
  return `user${hashOf(number)}`;
}

function* recordsBelow(count: number): Generator<YcsbRecord> {
  const random = createRandom(1);
  for (let number = 0; number < count; number++) yield recordOf(number, random);
}

function recordOf(number: number, random: Random): YcsbRecord {
  const record: { _id: string } & Record<string, string> = { _id: keyOf(number) };
  for (const field of FIELDS) record[field] = textOf(random, FIELD_BYTES);
  return record;
}

function isWhole(record: YcsbRecord): boolean {
  return FIELDS.every((field) => record[field]?.length === FIELD_BYTES);
}
