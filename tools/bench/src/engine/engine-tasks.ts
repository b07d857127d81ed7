import { rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { type Random, assert, createRandom } from "@kvs/env/internal";
import { Store, type StoreOptions, storePaths } from "@kvs/txn/internal";
import { cpuMicrosOf } from "../cpu.ts";
import { runCallers, runCallersUntil } from "../load.ts";
import { type LoopDelay, LoopDelayWatch } from "../loop-delay.ts";
import { type Sample } from "../sample.ts";
import { storeEnvironment } from "../shortcuts-off.ts";
import { type EmbeddedStore } from "../stores/embedded-store.ts";
import { toEmbedded } from "../stores/kvs-store.ts";
import { openLmdbWith } from "../stores/lmdb-store.ts";
import { fill } from "../stores/loaded-store.ts";
import { keyOf, randomValues } from "../stores/sample-pairs.ts";
import { type Contender, type Prepared, type RunContext, createContext } from "../suite.ts";
import { untilQuiet } from "../until-quiet.ts";
import { WriteCounter, countingDisk } from "./counting-disk.ts";

const STORE = "kvs";
const COPY = "copy";
/** Puts between two looks at how long the log is. */
const LOOK_EVERY = 64;
/** How long writing goes on after a checkpoint became due, before the process is killed. */
const KILL_DELAY_MS = 100;
/** Entries of a range that is read. */
const SCAN_ENTRIES = 100;

export interface Opened {
  readonly elapsedMs: number;
  readonly cpuMicros: number;
}

/** Which pairs a store holds: keys are numbers from 0 on. */
export interface Shape {
  readonly keys: number;
  readonly valueBytes: number;
}

export interface PutParameters extends Shape {
  readonly callers: number;
  /** Enough puts. */
  readonly puts?: number;
  /** Enough checkpoints. */
  readonly checkpoints?: number;
  /** Enough log since the latest checkpoint. */
  readonly logBytes?: number;
}

/** What puts came to. */
export interface PutResult {
  readonly sample: Sample;
  readonly puts: number;
  readonly loopDelay: LoopDelay;
  /** Log since the latest checkpoint began. */
  readonly logBytes: number;
  /** Length of the page file. */
  readonly pageFileBytes: number;
}

export interface KillParameters extends Shape {
  readonly callers: number;
  /** Log after which a checkpoint is due. */
  readonly dueBytes: number;
}

export interface CopyParameters extends Shape {
  readonly callers: number;
  /** How long puts run alone, before and after. */
  readonly aloneMs: number;
}

export interface CopyResult {
  readonly copyBytes: number;
  readonly copyMs: number;
  /** Puts per second without a copy under way, and with. */
  readonly aloneRate: number;
  readonly copyRate: number;
}

export interface MixParameters extends Shape {
  readonly callers: number;
  readonly milliseconds: number;
}

/** A contender of one of `IN_PROCESS_MEASURES`. */
export interface SideRequest {
  readonly index: number;
  /** `undefined`: ours. */
  readonly peer: string | undefined;
  readonly isWarmUp: boolean;
}

/**
 * One store in a folder, and what can be asked of it from outside: what a benchmark does in a
 * process of its own, so that it can be killed, and its memory and its event loop are its own.
 */
export class EngineTasks {
  readonly #folder: string;
  readonly #random: Random = createRandom(process.pid);
  #written: WriteCounter | undefined;
  #store: Store | undefined;
  /** That store, or a peer's. */
  #embedded: EmbeddedStore | undefined;
  #prepared: Prepared | undefined;

  constructor(folder: string) {
    this.#folder = folder;
  }

  /** Opens the store; recovers it, if its process was killed. */
  async open(options: Omit<StoreOptions, "path">): Promise<Opened> {
    assert(this.#embedded === undefined, "a process has one store");
    const host = storeEnvironment(this.#folder);
    const disk = this.#written === undefined ? host.disk : countingDisk(host.disk, this.#written);
    const environment = { ...host, disk };
    const cpuBefore = cpuMicrosOf();
    const startMs = performance.now();
    this.#store = await Store.open(environment, { path: STORE, ...options });
    const elapsedMs = performance.now() - startMs;
    this.#embedded = toEmbedded(this.#store);
    return { elapsedMs, cpuMicros: cpuMicrosOf() - cpuBefore };
  }

  /** Opens LMDB in its place, for `fill`, `putCount` and `close`, as its manual advises for data larger than memory. */
  async openLmdb(): Promise<void> {
    assert(this.#embedded === undefined, "a process has one store");
    this.#embedded = await openLmdbWith(this.#folder, { noReadAhead: true });
  }

  /** Loads every pair into the empty store. */
  async fill({ keys, valueBytes }: Shape): Promise<void> {
    await fill(this.#anyOpened, keys, randomValues(valueBytes));
  }

  async checkpoint(): Promise<void> {
    await this.#opened.checkpoint();
  }

  /** Call it before `open`, for `writtenBytes`. It slows every call of a file, which a peer would not pay. */
  async countWrites(): Promise<void> {
    this.#written = new WriteCounter();
  }

  /** Bytes written to files since the store was opened. */
  async writtenBytes(): Promise<number> {
    assert(this.#written !== undefined, "writes are counted");
    return this.#written.bytes;
  }

  /** Puts so many random keys, durably. */
  putCount(
    parameters: Shape & { readonly callers: number; readonly puts: number },
  ): Promise<Sample> {
    return runCallers(parameters.callers, parameters.puts, this.#putter(parameters));
  }

  /** Puts random keys, durably, until it is enough. */
  async put(parameters: PutParameters): Promise<PutResult> {
    const store = this.#opened;
    const { callers, puts = Infinity, checkpoints = Infinity, logBytes = Infinity } = parameters;
    const lastCheckpoint = store.stats().checkpointCount + checkpoints;
    let count = 0;
    let isOver = false;
    const isEnough = (started: number): boolean => {
      count = started;
      if (started % LOOK_EVERY === 0) {
        const stats = store.stats();
        isOver ||= stats.checkpointCount >= lastCheckpoint || stats.logBytes >= logBytes;
      }
      return isOver || started >= puts;
    };
    const put = this.#putter(parameters);
    const watch = new LoopDelayWatch();
    const sample = await runCallersUntil(callers, isEnough, put);
    return {
      sample,
      puts: count,
      loopDelay: watch.stop(),
      logBytes: store.stats().logBytes,
      pageFileBytes: statSync(join(this.#folder, storePaths(STORE).pages)).size,
    };
  }

  /**
   * Puts random keys until the log is so long that a checkpoint is due, and a little longer; then the
   * process is killed, with the checkpoint under way and the log at its longest.
   */
  async putUntilKilled({ dueBytes, ...puts }: KillParameters): Promise<never> {
    await this.put({ ...puts, logBytes: dueBytes });
    void this.put(puts);
    await pause(KILL_DELAY_MS);
    process.kill(process.pid, "SIGKILL");
    return new Promise<never>(() => undefined);
  }

  /** On random keys, for some time: half gets, four tenths puts, a tenth ranges. */
  async mix(parameters: MixParameters): Promise<Sample> {
    const store = this.#opened;
    const { callers, milliseconds, keys } = parameters;
    const random = this.#random;
    const put = this.#putter(parameters);
    const randomKey = (): Uint8Array => keyOf(random.below(keys));
    const operation = async (): Promise<unknown> => {
      const choice = random.below(10);
      if (choice < 5) return store.get(randomKey());
      if (choice < 9) return put();
      let found = 0;
      for await (const _ of store.scan({ gte: randomKey(), limit: SCAN_ENTRIES })) found++;
      return found;
    };
    const endMs = performance.now() + milliseconds;
    return runCallersUntil(callers, () => performance.now() >= endMs, operation);
  }

  /** Copies the store into a file while puts go on; before and after that, puts alone. */
  async copyUnderLoad(parameters: CopyParameters): Promise<CopyResult> {
    const store = this.#opened;
    const { callers, aloneMs } = parameters;
    const put = this.#putter(parameters);
    let puts = 0;
    let isOver = false;
    const isEnough = (started: number): boolean => {
      puts = started;
      return isOver;
    };
    const running = runCallersUntil(callers, isEnough, put);
    const rateDuring = async (work: () => Promise<unknown>): Promise<[number, number]> => {
      const [putsBefore, startMs] = [puts, performance.now()];
      await work();
      const elapsedMs = performance.now() - startMs;
      return [((puts - putsBefore) / elapsedMs) * 1000, elapsedMs];
    };
    const alone = (): Promise<void> => pause(aloneMs);
    let copyBytes = 0;
    await pause(aloneMs / 4);
    const [rateBefore] = await rateDuring(alone);
    const [copyRate, copyMs] = await rateDuring(async () => {
      copyBytes = await store.copyTo(COPY);
    });
    const [rateAfter] = await rateDuring(alone);
    isOver = true;
    await running;
    rmSync(join(this.#folder, COPY));
    return { copyBytes, copyMs, aloneRate: (rateBefore + rateAfter) / 2, copyRate };
  }

  async close(): Promise<void> {
    await this.#anyOpened.close();
    this.#store = undefined;
    this.#embedded = undefined;
  }

  /** As `Contender.prepare`, with this process's folder as that of the run. */
  async prepareSide(request: SideRequest): Promise<Prepared> {
    this.#prepared = await (await sideOf(request)).prepare?.(this.#contextOf(request));
    return this.#prepared ?? { type: "ready" };
  }

  async runSide(request: SideRequest): Promise<Sample> {
    if (request.isWarmUp) globalThis.gc?.(); // as in runner.ts
    return (await sideOf(request)).run(this.#contextOf(request));
  }

  async disposeSide(): Promise<void> {
    if (this.#prepared?.type === "ready") await this.#prepared.dispose?.();
  }

  /** Waits until no thread of this process is at work. */
  rest(): Promise<void> {
    return untilQuiet();
  }

  #contextOf({ isWarmUp }: SideRequest): RunContext {
    return createContext({ isQuick: false, isWarmUp, folder: this.#folder });
  }

  get #anyOpened(): EmbeddedStore {
    assert(this.#embedded !== undefined, "the store was opened");
    return this.#embedded;
  }

  get #opened(): Store {
    assert(this.#store !== undefined, "the store was opened");
    return this.#store;
  }

  #putter({ keys, valueBytes }: Shape): () => Promise<unknown> {
    const store = this.#anyOpened;
    const random = this.#random;
    const values = randomValues(valueBytes);
    let next = 0;
    return () => {
      const value = values[next++ % values.length]!;
      return store.put(keyOf(random.below(keys)), value);
    };
  }
}

async function sideOf({ index, peer }: SideRequest): Promise<Contender> {
  const { IN_PROCESS_MEASURES } = await import("../measures/in-process.ts"); // only here: it takes memory
  const measure = IN_PROCESS_MEASURES[index]!;
  return peer === undefined ? measure : measure.peers!.find(({ name }) => name === peer)!;
}
