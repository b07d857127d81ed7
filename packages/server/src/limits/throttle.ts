/**
 * The rates of one connection, which it shares with the others of its caller and of its address.
 *
 * 1. A request that its client can repeat is refused. A request of a transaction or a cursor waits on the server, since
 *    a refusal would leave a gap between those before and after it.
 * 2. The first request that must wait is paid for at once, and passes when its time has come, whatever others have
 *    taken meanwhile. Connections therefore take turns, and none starves.
 * 3. If the client repeats in order, all later requests are refused until that first one is back. A write that was
 *    already on its way would otherwise overtake it.
 * 4. Nothing is paid or promised for a request whose deadline comes before its turn.
 *
 *   open ──(refuses a request, and pays for it)──▶ promised ──(it is back, or overdue)──▶ open
 *
 * Not reading the connection would keep the order without the client's help, but heartbeats and rollbacks would wait too.
 * Promising a time to every refused request would let one burst book a user's turns for seconds. Rates hold for each node,
 * because a count for the whole cluster would cost a message between nodes for each request.
 */
import { CancelSource, type Clock, sleep } from "@kvs/env";
import { CURSOR_BATCH_BYTES, type CallerLimits, type RequestKind } from "@kvs/protocol/internal";
import { type Usage } from "../base/usage.ts";
import { type Meter } from "../tenants/meters.ts";
import { type Owner } from "./owners.ts";
import { type Excess, type Refusals, type Scope } from "./refusals.ts";

/** A promised request that is so late is given up, unless the order of writes depends on it. */
const LATE_MS = 1000;
/** A waiting request needs this much of its time to be executed. */
const WORK_MS = 100;
/** A step of a cursor takes this part of a second's bytes, so that the wait after it stays short. */
const STEP_SHARE = 0.25;
/** What a ruled caller still pays of a request that is refunded. It could otherwise poll without pause or limit. */
const RULED_POLL_COST = 0.1;

/** A caller, an address or a tenant: what it has used, and what it may. Every limit is filled in; 0 is none. */
export interface Share {
  readonly scope: Scope;
  readonly usage: Usage;
  limits: Required<CallerLimits>;
}

export interface ThrottleDependencies {
  readonly clock: Clock;
  readonly refusals: Refusals;
  readonly shares: readonly Share[];
  /** Brings the limits of the shares up to date, and returns the memory of a query; 0 is no limit. */
  readonly reload: () => number;
  /** Whether the client repeats refused requests under their ids, in the order of their refusals. */
  readonly repeatsInOrder: boolean;
  readonly isRuled?: boolean;
  readonly meter?: Meter | undefined;
  readonly owner?: Owner | undefined;
}

/** A request as the limits see it. */
export interface Asked {
  readonly id: number;
  readonly kind: RequestKind;
  readonly bytes: number;
  readonly deadlineMs: number;
}

/** A refused request that is paid for. */
interface Turn {
  readonly id: number;
  readonly excess: Excess;
  readonly dueMs: number;
  readonly deadlineMs: number;
  /** When the connection stops waiting for it. */
  untilMs: number;
}

export class Throttle {
  /** Whether there is a rate or a meter. If not, nothing but `refresh` needs to be called. */
  isActive = false;
  /** The memory of one query; `undefined` is no limit. */
  queryMemoryBytes: number | undefined;
  /** The most bytes in one step of a cursor. */
  stepBytes: number = CURSOR_BATCH_BYTES;
  /** Of a tenant. Each protocol counts in it the requests that have passed, and their answers. */
  readonly meter: Meter | undefined;
  /** Whose shares of the node's pools the connection uses. */
  readonly owner: Owner | undefined;
  readonly #deps: ThrottleDependencies;
  readonly #ended = new CancelSource();
  #turn: Turn | undefined;
  #hasOpenedSession = false;

  constructor(deps: ThrottleDependencies) {
    this.#deps = deps;
    this.meter = deps.meter;
    this.owner = deps.owner;
    this.refresh();
  }

  /** Reads the limits anew. Call it before each frame. */
  refresh(): void {
    const memoryBytes = this.#deps.reload();
    this.queryMemoryBytes = memoryBytes === 0 ? undefined : memoryBytes;
    this.isActive = this.#turn !== undefined || this.meter !== undefined;
    this.stepBytes = CURSOR_BATCH_BYTES;
    for (const { limits } of this.#deps.shares) {
      const { requestsPerSecond, bytesPerSecond } = limits;
      if (requestsPerSecond > 0 || bytesPerSecond > 0) this.isActive = true;
      if (bytesPerSecond === 0) continue;
      this.stepBytes = Math.min(this.stepBytes, Math.ceil(bytesPerSecond * STEP_SHARE));
    }
  }

  /** Pays for a request that its client can repeat. @throws {KvsError} `RATE_LIMITED`. */
  admit(asked: Asked, nowMs: number): void {
    const { refusals } = this.#deps;
    if (this.#turn !== undefined && nowMs >= this.#turn.untilMs) this.#turn = undefined;
    const turn = this.#turn;
    const excess = excessOf(this.#deps.shares, nowMs);
    if (turn?.id === asked.id && (nowMs >= turn.dueMs || excess === undefined)) {
      this.#turn = undefined;
      return;
    }
    if (turn !== undefined) this.#keepOrder(turn, asked, nowMs);
    if (excess === undefined) {
      pay(this.#deps.shares, 1, asked.bytes, nowMs);
      return;
    }
    if (turn === undefined) this.#promise(asked, excess, nowMs);
    throw refusals.refuse(excess);
  }

  /** @throws {KvsError} `RATE_LIMITED` if the request is the promised one, or must not pass it. */
  #keepOrder(turn: Turn, { id, kind }: Asked, nowMs: number): void {
    const { refusals, repeatsInOrder } = this.#deps;
    if (!repeatsInOrder && id !== turn.id) return;
    if (repeatsInOrder && kind.isWrite) turn.untilMs = turn.deadlineMs;
    throw refusals.refuse({ ...turn.excess, waitMs: Math.max(0, turn.dueMs - nowMs) });
  }

  #promise({ id, kind, bytes, deadlineMs }: Asked, excess: Excess, nowMs: number): void {
    const dueMs = nowMs + excess.waitMs;
    if (dueMs + WORK_MS >= deadlineMs) return;
    pay(this.#deps.shares, 1, bytes, nowMs);
    const isOrdered = this.#deps.repeatsInOrder && kind.isWrite;
    const untilMs = isOrdered ? deadlineMs : Math.min(deadlineMs, dueMs + LATE_MS);
    this.#turn = { id, excess, dueMs, deadlineMs, untilMs };
  }

  /**
   * Pays for a request of a transaction or a cursor. Returns what it has to wait for, which fails with `RATE_LIMITED` if
   * its deadline comes first.
   *
   * @param advice What that error says of the transaction or the cursor.
   */
  wait(
    { bytes, deadlineMs }: Pick<Asked, "bytes" | "deadlineMs">,
    advice: string,
  ): Promise<void> | undefined {
    const { clock, refusals, shares } = this.#deps;
    const nowMs = clock.monotonicMs();
    const excess = excessOf(shares, nowMs);
    if (excess !== undefined && nowMs + excess.waitMs + WORK_MS >= deadlineMs) {
      return Promise.reject(refusals.refuse(excess, advice));
    }
    pay(shares, 1, bytes, nowMs);
    if (excess === undefined) return undefined;
    refusals.delayed.add();
    return sleep(clock, Math.ceil(excess.waitMs), this.#ended.signal);
  }

  /**
   * Pays for a new session. Writes and commits wait for it, and clients do not expect a refusal, so the first one of a
   * connection always passes.
   *
   * @throws {KvsError} `RATE_LIMITED`.
   */
  admitSession(nowMs: number): void {
    const { refusals, shares } = this.#deps;
    const excess = this.#hasOpenedSession ? excessOf(shares, nowMs) : undefined;
    if (excess !== undefined) throw refusals.refuse(excess);
    this.#hasOpenedSession = true;
    pay(shares, 1, 0, nowMs);
  }

  /**
   * Pays for a request that its client repeats in another form, so that no turn can be promised to it.
   *
   * @throws {KvsError} `RATE_LIMITED`.
   */
  admitNow({ bytes }: Asked, nowMs: number): void {
    const { refusals, shares } = this.#deps;
    const excess = this.#turn?.excess ?? excessOf(shares, nowMs);
    if (excess !== undefined) throw refusals.refuse(excess);
    pay(shares, 1, bytes, nowMs);
  }

  /** Pays for bytes that are not refused: an answer, or a request that is never limited. */
  payBytes(bytes: number): void {
    pay(this.#deps.shares, 0, bytes, this.#deps.clock.monotonicMs());
  }

  /**
   * Takes back the payment for a poll that has only brought differences, or none. Otherwise other callers' writes would use
   * up the rate of everybody who follows them. Its bytes stay paid for.
   */
  refundRequest(): void {
    const cost = this.#deps.isRuled === true ? RULED_POLL_COST : 0;
    pay(this.#deps.shares, cost - 1, 0, this.#deps.clock.monotonicMs());
  }

  /** The connection is over: what waits fails. */
  abandon(): void {
    this.#ended.cancel();
  }
}

/** The rate that keeps the next request waiting for the longest; `undefined` if it may pass. */
export function excessOf(shares: readonly Share[], nowMs: number): Excess | undefined {
  let longest: Excess | undefined;
  for (const { scope, usage, limits } of shares) {
    const { requestsPerSecond, bytesPerSecond } = limits;
    const requestsMs = usage.requests.waitMs(requestsPerSecond, nowMs);
    const bytesMs = usage.bytes.waitMs(bytesPerSecond, nowMs);
    const waitMs = Math.max(requestsMs, bytesMs);
    if (waitMs <= (longest?.waitMs ?? 0)) continue;
    longest =
      requestsMs >= bytesMs
        ? { scope, limit: "requests", max: requestsPerSecond, waitMs }
        : { scope, limit: "bytes", max: bytesPerSecond, waitMs };
  }
  return longest;
}

/** Takes tokens of each share, whether it has them or not. */
export function pay(
  shares: readonly Share[],
  requests: number,
  bytes: number,
  nowMs: number,
): void {
  for (const { usage, limits } of shares) {
    usage.requests.take(requests, limits.requestsPerSecond, nowMs);
    usage.bytes.take(bytes, limits.bytesPerSecond, nowMs);
  }
}
