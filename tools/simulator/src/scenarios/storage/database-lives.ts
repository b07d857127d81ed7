import {
  type Environment,
  type Random,
  TurnBudget,
  createRandom,
  pick,
  sleep,
  yieldTurn,
} from "@kvs/env/internal";
import { type HostedDatabase, type Transaction } from "@kvs/protocol";
import { checkLengths, openEngine } from "@kvs/query/engine/internal";
import { type SimHost, Simulation } from "@kvs/sim";
import { type Store } from "@kvs/txn";

const STORE = { path: "database", memoryBytes: 16 * 4096, segmentBytes: 64 << 10 };
/** The probe for a row whose lengths of containers a scan has used. */
export const ROW_LENGTHS = "shortcut.row-lengths";
const LIVES = 4;
/** Rows that are there from the start, on far more pages than fit into the cache. */
const FILLED = 400;
const WRITES_MAX = 60;
const EXPIRING = 5;
const HOUR_MS = 3_600_000;
/** What the reading of a clock and the way of a call may add. */
const TOLERANCE_MS = 10;
/** A life takes some seconds. */
const LIMIT_MS = 600_000;

interface Item {
  readonly lines: readonly string[];
  readonly n: number;
}

/** An item whose row records the length of `lines`, which differs from write to write. */
const itemOf = (n: number): Item => ({ lines: ["x".repeat(30 + (n % 50))], n });

/** One way to write, and how to see that it took effect. */
interface Kind {
  write(database: HostedDatabase, at: number, name: string): Promise<unknown>;
  isThere(database: HostedDatabase, at: number, name: string): Promise<boolean>;
}

const items = (database: HostedDatabase) => database.collection<Item>("items");
const isKey = async ({ kv }: HostedDatabase, _at: number, name: string): Promise<boolean> =>
  (await kv.get(name)) !== undefined;

/** `name` is the write's own; `filled-…` and the document of this name are there from the start. */
const KINDS: readonly Kind[] = [
  { write: ({ kv }, at, name) => kv.put(name, at), isThere: isKey },
  { write: ({ kv }, at, name) => kv.put(name, at, { ifVersion: 0 }), isThere: isKey },
  { write: ({ kv }, at, name) => kv.put(name, at, { ttlMs: 1000 * HOUR_MS }), isThere: isKey },
  {
    write: ({ kv }, at, name) =>
      kv.batch([
        { type: "put", key: name, value: at },
        { type: "delete", key: `filled-${name}` },
      ]),
    isThere: isKey,
  },
  {
    write: ({ kv }, _at, name) => kv.delete(`filled-${name}`),
    isThere: async ({ kv }, _at, name) => (await kv.get(`filled-${name}`)) === undefined,
  },
  {
    // The second one has nothing to do, and may say so only when the first is durable.
    write: async ({ kv }, _at, name) => {
      const [first, second] = [kv.delete(`filled-${name}`), kv.delete(`filled-${name}`)];
      await Promise.race([first, second]);
    },
    isThere: async ({ kv }, _at, name) => (await kv.get(`filled-${name}`)) === undefined,
  },
  {
    write: ({ kv }, at) => kv.put("newest", at),
    isThere: async ({ kv }, at) => ((await kv.get<number>("newest")) ?? -1) >= at,
  },
  {
    write: (database, at) => items(database).update("newest", itemOf(at), { upsert: true }),
    isThere: async (database, at) => ((await items(database).get("newest"))?.n ?? -1) >= at,
  },
  {
    write: (database, at, name) => items(database).insert({ _id: `new-${name}`, ...itemOf(at) }),
    isThere: async (database, _at, name) =>
      (await items(database).get(`new-${name}`)) !== undefined,
  },
  {
    write: (database, at, name) => items(database).update(name, itemOf(at)),
    isThere: async (database, at, name) => (await items(database).get(name))?.n === at,
  },
  {
    write: (database, at, name) =>
      items(database).updateOne({ _id: name }, { $push: { lines: name }, $set: { n: at } }),
    isThere: async (database, at, name) => (await items(database).get(name))?.n === at,
  },
  {
    write: (database, _at, name) => items(database).delete(name),
    isThere: async (database, _at, name) => (await items(database).get(name)) === undefined,
  },
  {
    write: (database, at, name) =>
      database.collection<Item>(`of-${name}`).insert({ _id: name, ...itemOf(at) }),
    isThere: async (database, _at, name) =>
      (await database.collection<Item>(`of-${name}`).get(name)) !== undefined,
  },
];
const COMMIT: Kind = {
  write: () => Promise.reject(new Error("a commit has a transaction")),
  isThere: isKey,
};

/** A write that was called for. */
interface Called {
  readonly at: number;
  readonly name: string;
  readonly kind: Kind;
  isAnswered: boolean;
}

/** A value with a time to live, in true time. */
interface Expiring {
  readonly key: string;
  readonly ttlMs: number;
  readonly calledMs: number;
  readonly answeredMs: number;
  /** Of `#lostMs`. */
  readonly lostMs: number;
}

/**
 * A small database through several lives. Its clients do not wait for their writes, and its wall clock
 * jumps by an hour.
 *
 * 1. Of the writes that were called for one after the other, a crash leaves the first ones.
 * 2. A value is there until its time to live is over, and no longer.
 * 3. Each row records the true lengths of its containers, and a scan that uses them finds it.
 */
class DatabaseLives {
  readonly violations: string[] = [];
  readonly #simulation: Simulation;
  readonly #random: Random;
  readonly #host: SimHost;
  #called: Called[] = [];
  #expiring: Expiring[] = [];
  /** When the wall clock leapt ahead last: what was there may have expired by that. */
  #leaptMs = Number.NEGATIVE_INFINITY;
  /** When the last write was answered: a process that is started knows of no later time. */
  #knownMs = 0;
  /** Time that the store cannot know of, where its wall clock had gone back. */
  #lostMs = 0;
  /** How far the store's time is ahead of the wall clock. */
  #leadMs = 0;
  readonly #jumpShare: number;
  #count = 0;

  constructor(random: Random) {
    this.#random = random;
    this.#jumpShare = pick(random, [0, 0.3]);
    this.#simulation = new Simulation({
      seed: random.nextUint32(),
      knobs: { buggify: false },
    });
    this.#host = this.#simulation.addHost("n1");
    this.#host.configureDisk({
      latencyMinMicros: 20,
      latencyMeanMicros: 80,
      inMemory: pick(random, [0, 0.5]),
    });
  }

  async run(): Promise<LivesReport> {
    for (let life = 0; life < LIVES && this.violations.length === 0; life++) {
      let isDone = false;
      const main = async (environment: Environment): Promise<void> => {
        await this.#withDatabase(environment, async (database, store) => {
          await this.#live(environment, database, life);
          await this.#checkLengths(environment, database, store);
        });
        // With nothing in the cache each write waits for other pages.
        await this.#withDatabase(environment, (database) => this.#callAll(environment, database));
        isDone = true;
      };
      if (life === 0) this.#host.start(main);
      else this.#host.restart(main);
      const untilMs = this.#nowMs + LIMIT_MS;
      await this.#simulation.run({ untilMs, until: () => isDone || !this.#host.isAlive });
      if (this.#host.isAlive && !isDone) this.violations.push(`life ${life} does not end`);
      this.#host.kill();
      await this.#simulation.run({ untilMs: this.#nowMs + this.#random.below(2000) });
    }
    const rowsWithLengths = this.#simulation.hooks.probes()[ROW_LENGTHS] ?? 0;
    return { violations: this.violations, rowsWithLengths };
  }

  get #nowMs(): number {
    return this.#simulation.nowMicros / 1000;
  }

  async #withDatabase(
    environment: Environment,
    body: (database: HostedDatabase, store: Store) => Promise<void>,
  ): Promise<void> {
    const opened = await openEngine(environment, STORE);
    if (this.#leadMs > 0) this.#lostMs += this.#nowMs - this.#knownMs;
    await body(opened.engine.database("default"), opened.store);
    await opened.close();
  }

  async #live(environment: Environment, database: HostedDatabase, life: number): Promise<void> {
    await this.#lookAtExpiring(database);
    await this.#lookAtCalled(database);
    if (life === 0) await this.#fill(database);
    for (let step = 0; step < EXPIRING; step++) {
      await this.#putExpiring(database);
      if (this.#random.chance(this.#jumpShare)) this.#jump();
      await sleep(environment.clock, this.#random.below(1000));
      await this.#lookAtExpiring(database);
    }
  }

  async #checkLengths(
    { clock }: Environment,
    database: HostedDatabase,
    store: Store,
  ): Promise<void> {
    const snapshot = store.snapshot();
    this.violations.push(...(await checkLengths({ store, snapshot, turns: TurnBudget.of(clock) })));
    snapshot.close();
    const missed = await items(database).count({ n: { $not: { $gte: -1 } } });
    if (missed > 0) this.violations.push(`a scan misses the field n of ${missed} items`);
  }

  async #fill(database: HostedDatabase): Promise<void> {
    const names = Array.from({ length: FILLED }, (_, at) => nameOf(at));
    const padding = "x".repeat(300);
    await database.kv.batch(
      names.map((name) => ({ type: "put", key: `filled-${name}`, value: padding })),
    );
    await items(database).insertMany(names.map((name) => ({ _id: name, lines: [padding], n: -1 })));
  }

  #jump(): void {
    const isAhead = this.#random.chance(0.5);
    this.#simulation.countFault("clock.jump");
    this.#host.clock.jump(isAhead ? HOUR_MS : -HOUR_MS);
    if (isAhead) this.#leaptMs = this.#nowMs;
    this.#leadMs = isAhead ? Math.max(0, this.#leadMs - HOUR_MS) : this.#leadMs + HOUR_MS;
  }

  async #putExpiring({ kv }: HostedDatabase): Promise<void> {
    const key = `expiring-${this.#count++}`;
    const ttlMs = 1 + this.#random.below(4000);
    const calledMs = this.#nowMs;
    await kv.put(key, ttlMs, { ttlMs });
    const answeredMs = this.#nowMs;
    this.#knownMs = answeredMs;
    this.#expiring.push({ key, ttlMs, calledMs, answeredMs, lostMs: this.#lostMs });
  }

  async #lookAtExpiring(database: HostedDatabase): Promise<void> {
    for (const value of this.#expiring) {
      const { key, ttlMs, calledMs, answeredMs, lostMs } = value;
      const beforeMs = this.#nowMs;
      const isThere = await this.#find(database, key);
      const lateMs = beforeMs - answeredMs - ttlMs - (this.#lostMs - lostMs);
      const earlyMs = calledMs + ttlMs - this.#nowMs;
      if (isThere && lateMs > TOLERANCE_MS) {
        this.violations.push(`a value of ${ttlMs} ms was there ${lateMs} ms after its time`);
      }
      if (!isThere && earlyMs > TOLERANCE_MS && this.#leaptMs < calledMs) {
        this.violations.push(`a value of ${ttlMs} ms was gone ${earlyMs} ms before its time`);
      }
    }
  }

  /** In one way or another. */
  async #find(database: HostedDatabase, key: string): Promise<boolean> {
    const way = this.#random.below(3);
    if (way === 0) return (await database.kv.get(key)) !== undefined;
    if (way === 1) {
      return database.transaction(async (tx) => (await tx.get(key)) !== undefined, {
        readOnly: true,
      });
    }
    for await (const found of database.kv.scan({ prefix: key })) if (found.key === key) return true;
    return false;
  }

  /** Calls for many writes one after the other; perhaps the power fails meanwhile. */
  async #callAll(environment: Environment, database: HostedDatabase): Promise<void> {
    const random = this.#random;
    const count = 1 + random.below(WRITES_MAX);
    const transactions: Transaction[] = [];
    for (let at = 0; at < count / 10; at++) transactions.push(await database.begin());
    this.#called = [];
    if (random.chance(0.7)) {
      this.#simulation.after(random.nextFloat() * 12, () => {
        if (!this.#host.isAlive) return;
        this.#simulation.countFault("process.crash");
        this.#host.crash(random.chance(0.5) ? "worst-case" : undefined);
      });
    }
    const answers: Promise<unknown>[] = [];
    for (let left = count; left > 0; left--) {
      const at = this.#count++;
      const name = nameOf(at % FILLED);
      const transaction = random.chance(0.1) ? transactions.pop() : undefined;
      await transaction?.put(name, at);
      const kind = transaction === undefined ? pick(random, KINDS) : COMMIT;
      const called: Called = { at, name, kind, isAnswered: false };
      this.#called.push(called);
      const answer = transaction?.commit() ?? kind.write(database, at, name);
      answers.push(
        answer.then(() => {
          called.isAnswered = true;
          this.#knownMs = this.#nowMs;
        }),
      );
      if (random.chance(0.3)) await yieldTurn(environment.clock);
    }
    await Promise.all(answers);
    for (const transaction of transactions) await transaction.rollback();
    await this.#lookAtCalled(database);
    await this.#lookAtVersions(database);
  }

  /** Versions tell the order in which writes took effect. */
  async #lookAtVersions({ kv }: HostedDatabase): Promise<void> {
    let newest = 0;
    for (const { at, name, kind } of this.#called) {
      if (kind.isThere !== isKey) continue;
      const { version } = (await kv.getEntry(name))!;
      if (version < newest) this.violations.push(`write ${at} was overtaken by a later one`);
      newest = Math.max(newest, version);
    }
  }

  async #lookAtCalled(database: HostedDatabase): Promise<void> {
    let missing: Called | undefined;
    for (const called of this.#called) {
      const { at, name, kind, isAnswered } = called;
      if (!(await kind.isThere(database, at, name))) {
        missing ??= called;
        if (isAnswered) this.violations.push(`write ${at} was answered, and is lost`);
      } else if (missing !== undefined) {
        this.violations.push(
          `write ${at} is there, but write ${missing.at}, called before, is not`,
        );
      }
    }
  }
}

const nameOf = (at: number): string => String(at).padStart(4, "0");

interface LivesReport {
  readonly violations: readonly string[];
  readonly rowsWithLengths: number;
}

/** @throws nothing: what went wrong is returned. */
export function runDatabaseLives(seed: number): Promise<LivesReport> {
  return new DatabaseLives(createRandom(seed)).run();
}
