import {
  type Environment,
  type KvsError,
  type Outcome,
  assert,
  sleep,
  throwIfCanceled,
} from "@kvs/env/internal";
import {
  type ListOptions,
  type ListedObject,
  type ObjectStore,
  type TargetCallOptions,
  assertObjectName,
  objectExists,
  objectMissing,
  targetError,
} from "../object-store.ts";

/** What goes wrong in a `MemoryObjectStore`. Each fault is off unless it is named. */
export interface ObjectStoreFaults {
  /** A request and its answer each travel for a drawn time up to this. */
  readonly delayMs?: number;
  /** Every request fails at once with `TARGET_UNREACHABLE`. */
  readonly isDown?: boolean;
  /** Every request fails with `TARGET_DENIED`. */
  readonly isRefusing?: boolean;
  /** A `create` that would take the sum of all objects above this fails with `TARGET_FULL`. */
  readonly capacityBytes?: number;
  /** The probability that a request is lost, or that a read or a listing breaks off after a chunk or a page. */
  readonly lostRequests?: number;
  /** The probability that a `create` or `delete` takes effect and its answer is lost. */
  readonly lostAnswers?: number;
  /** The probability that a `create` or `delete` fails for its caller, and still takes effect up to five seconds later. */
  readonly lateRequests?: number;
  /** The probability that a read delivers a flipped bit. The stored object stays intact; `damage` changes that one. */
  readonly damagedReads?: number;
}

const LATE_MS = 5000;
const CHUNK_BYTES = 64 * 1024;
/** Far fewer names than in a page of a real service, so that small tests meet changes between two pages. */
const PAGE_NAMES = 50;

/**
 * An `ObjectStore` in memory, whose faults follow from the environment's seed.
 *
 * @example
 * const store = new MemoryObjectStore(environment);
 * store.faults = { delayMs: 200, lostAnswers: 0.1 };
 * const ofAnotherHost = new MemoryObjectStore(otherEnvironment, store.objects);
 */
export class MemoryObjectStore implements ObjectStore {
  readonly url: string = "memory://backups";
  /** What is stored. Tests may read and change it. */
  readonly objects: Map<string, Uint8Array>;
  /** How many requests of each kind were made, failed ones included. Each page of a listing is one. */
  readonly requests: Record<"create" | "read" | "list" | "delete", number> = {
    create: 0,
    read: 0,
    list: 0,
    delete: 0,
  };
  /** May be replaced at any time. */
  faults: ObjectStoreFaults = {};
  readonly #clock: Environment["clock"];
  readonly #random: Environment["random"];

  /** @param objects Those of another store, to give several hosts one target, each with its own clock and faults. */
  constructor(
    { clock, random }: Pick<Environment, "clock" | "random">,
    objects: Map<string, Uint8Array> = new Map(),
  ) {
    this.#clock = clock;
    this.#random = random.split("object store");
    this.objects = objects;
  }

  async create(name: string, bytes: Uint8Array, options: TargetCallOptions = {}): Promise<void> {
    assertObjectName(name);
    this.requests.create++;
    const copy = new Uint8Array(bytes);
    await this.#change(options, () => {
      if (this.objects.has(name)) return objectExists(this.url, name);
      if (!this.#hasRoom(copy.length))
        return targetError("TARGET_FULL", this.url, "is full", "none");
      this.objects.set(name, copy);
      return undefined;
    });
  }

  async *read(name: string, options: TargetCallOptions = {}): AsyncGenerator<Uint8Array> {
    assertObjectName(name);
    this.requests.read++;
    await this.#send(options, "none");
    const stored = this.objects.get(name);
    await this.#travel(options);
    if (stored === undefined) throw objectMissing(this.url, name);
    const bytes = this.#happens(this.faults.damagedReads) ? this.#withFlippedBit(stored) : stored;
    for (let offset = 0; offset < bytes.length; offset += CHUNK_BYTES) {
      if (offset > 0) await this.#send(options, "none");
      yield bytes.slice(offset, offset + CHUNK_BYTES);
    }
  }

  async *list(prefix: string, options: ListOptions = {}): AsyncGenerator<ListedObject> {
    for (let after = options.after ?? ""; ;) {
      this.requests.list++;
      await this.#send(options, "none");
      const page = [...this.objects.keys()]
        .filter((name) => name.startsWith(prefix) && name > after)
        .toSorted()
        .slice(0, PAGE_NAMES)
        .map((name) => ({ name, bytes: this.objects.get(name)!.length }));
      await this.#travel(options);
      yield* page;
      if (page.length < PAGE_NAMES) return;
      after = page.at(-1)!.name;
    }
  }

  async delete(name: string, options: TargetCallOptions = {}): Promise<void> {
    assertObjectName(name);
    this.requests.delete++;
    await this.#change(options, () => void this.objects.delete(name));
  }

  close(): void {}

  /** Damages a stored object for good: flips a drawn bit, or cuts the object off at a drawn length. */
  damage(name: string, how: "flip" | "truncate" = "flip"): void {
    const stored = this.objects.get(name);
    assert(stored !== undefined && stored.length > 0, "only an object with bytes can be damaged");
    const damaged =
      how === "flip"
        ? this.#withFlippedBit(stored)
        : stored.slice(0, this.#random.below(stored.length));
    this.objects.set(name, damaged);
  }

  /** @param apply Makes the change, or returns the service's refusal. */
  async #change(options: TargetCallOptions, apply: () => KvsError | undefined): Promise<void> {
    await this.#send(options, "unknown");
    if (this.#happens(this.faults.lateRequests)) {
      this.#clock.schedule(this.#random.below(LATE_MS), apply);
      throw this.#noAnswer("unknown");
    }
    const refusal = apply();
    await this.#travel(options);
    if (this.#happens(this.faults.lostAnswers)) throw this.#noAnswer("unknown");
    if (refusal !== undefined) throw refusal;
  }

  /** Resolves when the service has accepted a request. */
  async #send(options: TargetCallOptions, outcomeIfLost: Outcome): Promise<void> {
    await this.#travel(options);
    const { isDown = false, isRefusing = false, lostRequests } = this.faults;
    if (isDown) throw targetError("TARGET_UNREACHABLE", this.url, "cannot be reached", "none");
    if (isRefusing)
      throw targetError("TARGET_DENIED", this.url, "rejected the credentials", "none");
    if (this.#happens(lostRequests)) throw this.#noAnswer(outcomeIfLost);
  }

  async #travel({ signal }: TargetCallOptions): Promise<void> {
    throwIfCanceled(signal);
    const { delayMs = 0 } = this.faults;
    if (delayMs > 0) await sleep(this.#clock, this.#random.nextFloat() * delayMs, signal);
  }

  #hasRoom(bytes: number): boolean {
    if (this.faults.capacityBytes === undefined) return true;
    let total = bytes;
    for (const { length } of this.objects.values()) total += length;
    return total <= this.faults.capacityBytes;
  }

  #happens(probability = 0): boolean {
    return probability > 0 && this.#random.chance(probability);
  }

  #noAnswer(outcome: Outcome): KvsError {
    return targetError("TARGET_UNREACHABLE", this.url, "did not respond", outcome);
  }

  #withFlippedBit(bytes: Uint8Array): Uint8Array {
    const copy = bytes.slice();
    if (copy.length > 0) copy[this.#random.below(copy.length)]! ^= 1 << this.#random.below(8);
    return copy;
  }
}
