/**
 * The last resort of a process that is about to run out of memory: the owner that holds most loses all that it has open on this node.
 *
 * Each pool gives an owner only a share, but the pools together are larger than a small process, because hardly any server fills
 * them all. One owner can: with a large filter, thousands of connections, open transactions, cursors and unread answers at once.
 *
 * 1. An owner that holds little is never chosen, because its loss would not help.
 * 2. What an owner has lost takes a moment to come free. Meanwhile no other owner is chosen, and the evicted one cannot connect.
 *    Its clients would else be back within a few turns and send their uploads again, while their old sockets still hold memory.
 * 3. A server with one account or none has no owners, and evicts nobody.
 * 4. An eviction comes at the end of the turn in which the memory was found exhausted. A timer would be too late: each turn of
 *    such a server can read 30 MB more. For the same reason the owner's uploads over HTTP are cut at once.
 * 5. Clients reconnect and repeat their load, and all owners wait while the memory is nearly full. So each further eviction
 *    locks the owner out for longer, until it has gone without one for a while.
 * 6. A subject that holds at least half of its group's memory is evicted alone.
 */
import { type Environment, belongsToOwner, groupOfOwner } from "@kvs/env/internal";
import { type Principal, protocolError } from "@kvs/protocol/internal";
import { type Counter, type Metrics } from "../base/metrics.ts";
import { type OperationRegistry } from "../operations/operation-registry.ts";
import { type Holding, type Owners } from "./owners.ts";
import { type Refusals } from "./refusals.ts";

/** Rule 1, as a part of the memory of requests. */
const HELD_PART_MIN = 1 / 8;
/** Rule 2. */
const SETTLING_MS = 5000;
/** Rule 5: the length of an owner's first lockout, of its second, and so on. The last one repeats. */
const LOCKOUTS_MS: readonly number[] = [SETTLING_MS, 20_000, 80_000, 300_000];
/** An owner's evictions are forgotten this long after its lockout has ended. */
const FORGIVEN_AFTER_MS = 600_000;

interface Lockout {
  /** The owner's lockouts since it was last forgiven, including this one. */
  readonly count: number;
  /** When it ends, on the monotonic clock. */
  readonly untilMs: number;
}

export interface EvictionDependencies {
  readonly environment: Environment;
  readonly owners: Owners;
  readonly operations: OperationRegistry;
  readonly metrics: Metrics;
  /** As `Listener.cutHttpOf`. The sockets of HTTP belong to no caller. */
  readonly cutHttpOf: (owner: string) => void;
}

export class Eviction {
  readonly #deps: EvictionDependencies;
  readonly #count: Counter;
  #last: { readonly owner: string; readonly atMs: number } | undefined;
  /** By owner. Rule 2 allows one new entry in `SETTLING_MS`, so there are fewer than 200. */
  readonly #lockouts = new Map<string, Lockout>();
  #isDue = false;
  /** What closes the sockets of the callers that an eviction has ended. They have until the next sweep or eviction to read why. */
  readonly #cuts: (() => void)[] = [];

  constructor(deps: EvictionDependencies) {
    this.#deps = deps;
    this.#count = deps.metrics.counter("kvs_memory_evictions_total");
    const { memory, clock } = deps.environment;
    deps.metrics.gauge(
      "kvs_memory_lockouts",
      () =>
        [...this.#lockouts.values()].filter(({ untilMs }) => untilMs > clock.monotonicMs()).length,
    );
    if (memory !== undefined) memory.onExhausted = this.#onExhausted;
  }

  /** Closes the sockets of evicted callers, and forgets old evictions. Called a few times a second. */
  sweep(): void {
    for (const cut of this.#cuts.splice(0)) cut();
    const nowMs = this.#deps.environment.clock.monotonicMs();
    for (const [owner, { untilMs }] of this.#lockouts) {
      if (nowMs >= untilMs + FORGIVEN_AFTER_MS) this.#lockouts.delete(owner);
    }
  }

  /** Rules 2 and 5. @throws {KvsError} `RATE_LIMITED`, after which clients wait by themselves, if a new caller's owner is kept out. */
  requireAdmitted(principal: Principal, refusals: Refusals): void {
    if (this.#lockouts.size === 0) return;
    const label = this.#deps.owners.labelOf(principal);
    for (let owner = label; owner !== undefined; owner = groupOfOwner(owner))
      this.#requireNoLockout(owner, principal, refusals);
  }

  #requireNoLockout(owner: string, principal: Principal, refusals: Refusals): void {
    const { environment, owners } = this.#deps;
    const lockout = this.#lockouts.get(owner);
    if (lockout === undefined) return;
    const retryAfterMs = Math.ceil(lockout.untilMs - environment.clock.monotonicMs());
    if (retryAfterMs <= 0) return;
    const message = describeEviction(owner, lockout.count, retryAfterMs);
    const scope = owners.isOfTenant(principal) ? "tenant" : "caller";
    const details = { retryAfterMs, scope, limit: "connections", max: 0 } as const;
    refusals.count(details);
    throw protocolError("RATE_LIMITED", message, { details });
  }

  close(): void {
    const { memory } = this.#deps.environment;
    if (memory?.onExhausted === this.#onExhausted) memory.onExhausted = undefined;
  }

  readonly #onExhausted = (): void => {
    const { memory, clock } = this.#deps.environment;
    if (!this.#isDue) clock.defer(() => this.#evictLargest(HELD_PART_MIN * memory!.limitBytes));
    this.#isDue = true;
  };

  #evictLargest(heldBytesMin: number): void {
    const { environment, owners } = this.#deps;
    this.#isDue = false;
    this.sweep();
    const group = owners.largest();
    if (group === undefined || group.bytes < heldBytesMin) return;
    const subject = owners.largest(group.owner);
    const largest = subject !== undefined && subject.bytes >= group.bytes / 2 ? subject : group;
    const nowMs = environment.clock.monotonicMs();
    const last = this.#last;
    if (last !== undefined && last.owner !== largest.owner && nowMs - last.atMs < SETTLING_MS)
      return;
    this.#last = { owner: largest.owner, atMs: nowMs };
    this.#evict(largest, nowMs);
  }

  /** An eviction during a lockout is not counted: the owner has had no chance to repeat its load. */
  #lockOut(owner: string, nowMs: number): { readonly count: number; readonly lockoutMs: number } {
    const previous = this.#lockouts.get(owner) ?? { count: 0, untilMs: nowMs };
    const remainingMs = Math.ceil(previous.untilMs - nowMs);
    const isLockedOut = remainingMs > 0;
    const count = isLockedOut ? previous.count : previous.count + 1;
    const lockoutMs = isLockedOut
      ? Math.max(remainingMs, SETTLING_MS)
      : (LOCKOUTS_MS[count - 1] ?? LOCKOUTS_MS.at(-1)!);
    this.#lockouts.set(owner, { count, untilMs: nowMs + lockoutMs });
    return { count, lockoutMs };
  }

  #evict({ owner, bytes }: Holding, nowMs: number): void {
    const { environment, owners, operations } = this.#deps;
    const { count, lockoutMs } = this.#lockOut(owner, nowMs);
    const message =
      "the process is about to run out of memory; disconnecting the tenant or account that uses the most";
    environment.trace.event("warn", "server.memory", message, {
      owner,
      held_bytes: bytes,
      lockout_ms: lockoutMs,
      lockout_count: count,
    });
    this.#count.add();
    const cause = describeEviction(owner, count, lockoutMs);
    // A build holds little, and killing it would drop its index.
    const own = [...operations.snapshot().keys()].filter(
      ({ asker, type }) =>
        belongsToOwner(owners.labelOf(asker.principal), owner) && type !== "indexBuild",
    );
    operations.killFor(own, ({ id }) =>
      protocolError("OPERATION_KILLED", cause, { details: { operation: id } }),
    );
    const goodbye = protocolError("OVERLOADED", cause);
    for (const { caller } of operations.connections()) {
      if (!belongsToOwner(owners.labelOf(caller.principal), owner)) continue;
      caller.end(goodbye);
      this.#cuts.push(() => caller.discard?.());
    }
    // A request that was under way can begin its long answer after this turn, so the sweep cuts once more.
    const cutHttp = (): void => this.#deps.cutHttpOf(owner);
    cutHttp();
    this.#cuts.push(cutHttp);
  }
}

function describeEviction(owner: string, count: number, remainingMs: number): string {
  const reason = count > 1 ? `this has happened ${count} times in a row, so ` : "";
  return (
    `the server was about to run out of memory, and ${owner} was using the most, so its connections, ` +
    `cursors and transactions were closed; ${reason}it can reconnect in ${remainingMs} ms; ` +
    "keep fewer of them open at once, or give the server more memory"
  );
}
