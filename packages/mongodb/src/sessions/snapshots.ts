/**
 * Reads with the read concern `snapshot`, outside a transaction. The first one begins a transaction that only reads, and
 * answers with a time that names it. A driver sends that as `atClusterTime` with the further reads of its session.
 *
 * 1. Drivers never say that they are done with one. It ends after `LIFETIME_MS`, or earlier to make room if no command
 *    or cursor uses it. When all places are taken, the owner who has the most gives one up.
 * 2. A time that names none is `SnapshotTooOld`. No read is answered from another moment.
 * 3. A snapshot serves only the owner that began it.
 * 4. Each counts among the few transactions that a ruled caller may have. So an unused one also ends when its owner needs that place.
 */
import { Timestamp } from "@kvs/codec";
import { type Environment, Mutex, type Timer, isKvsError, scheduleUpkeep } from "@kvs/env/internal";
import {
  type BeginOptions,
  type DatabaseExecutor,
  type TransactionExecutor,
  VERSIONS_PER_MS,
  clusterTimeOf,
} from "@kvs/protocol/internal";
import type { Command, Handler, Reply } from "../command.ts";
import { mongoError } from "../commands/errors.ts";
import { TransactionDependencies } from "./transaction-parts.ts";

/** MongoDB's `minSnapshotHistoryWindowInSeconds`. */
export const LIFETIME_MS = 300_000;
/** Within their millisecond, its times lie from here on. Commits count from 0, and two million a second would get here. */
export const FIRST_OWN_TICK: number = VERSIONS_PER_MS / 2;
/** Each is one of the store's 10,000 transactions, and pins old versions. One owner cannot take all. */
const OPEN_MAX = 2000;
const OWNER_OPEN_MAX = 500;
const OPTIONS = { isolation: "snapshot", readOnly: true, timeoutMs: LIFETIME_MS } as const;

interface Snapshot {
  readonly name: string;
  readonly owner: string;
  readonly time: Timestamp;
  readonly deps: TransactionDependencies;
  /** Held while `parts` changes. */
  readonly changes: Mutex;
  readonly lifetime: Timer;
  /** Commands and cursors. */
  users: number;
}

export class Snapshots {
  readonly #environment: Environment;
  /** By name, the one that was used longest ago first. */
  readonly #open = new Map<string, Snapshot>();

  constructor(environment: Environment) {
    this.#environment = environment;
  }

  /** @param at The `atClusterTime` of the command. */
  async read(command: Command, at: Timestamp | undefined, handler: Handler): Promise<Reply> {
    const snapshot = at === undefined ? this.#begin(command.owner) : this.#find(command.owner, at);
    const keep = (): (() => void) => {
      snapshot.users++;
      return () => void snapshot.users--;
    };
    const release = keep();
    try {
      const executor = await snapshot.changes.run(() => {
        if (this.#open.get(snapshot.name) !== snapshot) throw tooOld();
        return snapshot.deps.in(this.yieldingTo(command), command.database);
      });
      const context = { signal: command.signal, kill: command.kill };
      const reply = await handler(command, { executor, context, isInTransaction: true, keep });
      return withClusterTime(reply, snapshot.time);
    } catch (error) {
      if (at === undefined) await this.#end(snapshot); // nobody learns its time
      throw error;
    } finally {
      release();
    }
  }

  /** The same command, whose transactions begin under rule 4. */
  yieldingTo(command: Command): Command {
    if (command.caller.isRuled !== true) return command;
    const open: Command["open"] = async (database) => {
      const use = await command.open(database);
      const executor: DatabaseExecutor = {
        execute: (request, context) => use.executor.execute(request, context),
        begin: (options) => this.#beginEvicting(command.owner, use.executor, options),
      };
      return { executor, release: () => use.release() };
    };
    return { ...command, open };
  }

  async #beginEvicting(
    owner: string,
    database: DatabaseExecutor,
    options: BeginOptions,
  ): Promise<TransactionExecutor> {
    for (;;) {
      try {
        return await database.begin(options);
      } catch (error) {
        if (!isKvsError(error, "TOO_MANY_TRANSACTIONS")) throw error;
        const unused = [...this.#open.values()].find(
          (each) => each.owner === owner && each.users === 0,
        );
        if (unused === undefined) throw error;
        await this.#end(unused);
      }
    }
  }

  async close(): Promise<void> {
    await Promise.all([...this.#open.values()].map((snapshot) => this.#end(snapshot)));
  }

  #find(owner: string, time: Timestamp): Snapshot {
    const snapshot = this.#open.get(nameOf(owner, time));
    if (snapshot === undefined || snapshot.deps.hasEnded) throw tooOld();
    this.#open.delete(snapshot.name);
    this.#open.set(snapshot.name, snapshot);
    return snapshot;
  }

  #begin(owner: string): Snapshot {
    const { clock, random } = this.#environment;
    this.#makeRoom(owner);
    const { t, i } = clusterTimeOf(clock.wallMs());
    let time: Timestamp;
    // At random within its millisecond, so that another leader is unlikely to give out the same one.
    do time = new Timestamp(t, i + FIRST_OWN_TICK + random.below(VERSIONS_PER_MS - FIRST_OWN_TICK));
    while (this.#open.has(nameOf(owner, time)));
    const snapshot: Snapshot = {
      name: nameOf(owner, time),
      owner,
      time,
      deps: new TransactionDependencies(OPTIONS),
      changes: new Mutex(),
      lifetime: scheduleUpkeep(clock, LIFETIME_MS, () => void this.#end(snapshot)),
      users: 0,
    };
    this.#open.set(snapshot.name, snapshot);
    return snapshot;
  }

  #makeRoom(owner: string): void {
    if (this.#open.size < OWNER_OPEN_MAX) return;
    const byOwner = Map.groupBy(this.#open.values(), (each) => each.owner);
    const owned = byOwner.get(owner) ?? [];
    if (this.#open.size < OPEN_MAX && owned.length < OWNER_OPEN_MAX) return;
    const larger = [...byOwner.values()].filter(({ length }) => length > owned.length);
    const givers = [...larger.toSorted((left, right) => right.length - left.length), owned];
    const unused = givers.flat().find(({ users }) => users === 0);
    if (unused === undefined)
      throw mongoError(
        "TemporarilyUnavailable",
        "too many snapshots are open; close their cursors, or wait",
      );
    void this.#end(unused);
  }

  #end(snapshot: Snapshot): Promise<void> {
    if (this.#open.get(snapshot.name) === snapshot) this.#open.delete(snapshot.name);
    snapshot.lifetime.cancel();
    return snapshot.changes.run(() => snapshot.deps.release());
  }
}

/** The answer of a snapshot read, which names its moment. */
export function withClusterTime(reply: Reply, atClusterTime: Timestamp): Reply {
  const { cursor } = reply;
  return {
    ...reply,
    ...(cursor === undefined ? { atClusterTime } : { cursor: { ...cursor, atClusterTime } }),
  };
}

function nameOf(owner: string, { t, i }: Timestamp): string {
  return `${owner} ${t} ${i}`;
}

function tooOld(): Error {
  const message =
    "this node has no snapshot for the requested atClusterTime: it keeps only the snapshots " +
    `that it has served, for at most ${LIFETIME_MS / 1000} s; start a new session`;
  return mongoError("SnapshotTooOld", message);
}
