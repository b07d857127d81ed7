/**
 * Streams of server-sent events (HTML Standard, 9.2), for changes, live queries and tailable cursors.
 *
 * 1. The next step is read only when the reader has taken the events before, so a slow reader has no queue.
 * 2. Each step passes the guards. A failure is the event `failure`, which ends the stream.
 * 3. A stream waits out an election. A node that finds no leader for longer ends it, so that the reader can try another node.
 * 4. `EventSource` gives up for good at any status but 200 (9.2.3). So a refusal that may pass is sent to it as a stream.
 */
import { encodeUtf8 } from "@kvs/codec/internal";
import {
  type CancelSignal,
  CancelSource,
  type HttpBodyStream,
  type HttpRequest,
  type KvsError,
  Semaphore,
  type Slot,
  isKvsError,
  sleep,
} from "@kvs/env/internal";
import {
  type Executor,
  type GatewayUse,
  protocolError,
  retryAfterMsOf,
} from "@kvs/protocol/internal";
import type { Asked, Call } from "./call.ts";
import { withAskedClaims } from "./claims.ts";
import { httpError, statusOf } from "./errors.ts";
import { type Reply, errorMembers, jsonOf } from "./reply.ts";

/** Proxies close a connection that is silent for a minute, and a reader that has gone is noticed only by writing. */
export const HEARTBEAT_MS = 5000;
const OWN_STREAMS_MAX = 100;
/** Proxies would collect the events: nginx without `no`, and those that compress without `no-transform`. */
const HEADERS = {
  "content-type": "text/event-stream",
  "cache-control": "no-store, no-transform",
  "x-accel-buffering": "no",
};
/** How long a reader waits before it connects again. */
const RETRY_MS = 1000;
/** How long a stream waits for a leader, and the pause between its attempts. */
const ELECTION_MS = 10_000;
const ELECTION_PAUSE_MS = 200;
/** Too many requests, unavailable, and timed out. */
const PASSING_STATUSES: ReadonlySet<number> = new Set([429, 503, 504]);

/** What a stream carries. Each method gives the text of whole events. */
export interface Events {
  /** Does not wait for a commit. */
  first(executor: Executor, signal: CancelSignal): Promise<string>;
  /** Waits for at most `HEARTBEAT_MS`, and may give no event. */
  next(executor: Executor, signal: CancelSignal): Promise<string>;
  heartbeat(): string;
}

export class EventStreams {
  readonly #open = new Map<EventStream, Slot>();
  readonly #slots = new Semaphore("httpStreams");

  /** Reads the first step before it answers, so that a missing right or a lost token gets its status. */
  async open(call: Call, events: Events): Promise<Reply> {
    const { caller, exchange } = call.asked;
    const { shareOwner } = exchange;
    const use = await caller.open(call.databaseName);
    const ownCount = [...this.#open.keys()].filter(({ owner }) => owner === caller.owner).length;
    const stream: EventStream = new EventStream(call.asked, use, events, () => {
      this.#open.get(stream)?.release();
      this.#open.delete(stream);
    });
    try {
      if (ownCount >= OWN_STREAMS_MAX || !this.#slots.hasRoom()) {
        const message =
          `too many open event streams (the limit is ${OWN_STREAMS_MAX} per caller on a node, ` +
          `and ${this.#slots.limit} per node); close some`;
        throw httpError("HTTP_TOO_MANY_STREAMS", message);
      }
      const slot = this.#slots.tryTake(shareOwner);
      if (slot === undefined) {
        const message =
          `${shareOwner!} has reached its limit of ${this.#slots.shareOf(shareOwner)} ` +
          "event streams on this node; close some";
        throw httpError("HTTP_TOO_MANY_STREAMS", message);
      }
      this.#open.set(stream, slot);
      await stream.start();
    } catch (error) {
      stream.close();
      throw error;
    }
    return { stream, headers: HEADERS };
  }

  close(): void {
    for (const stream of this.#open.keys()) stream.close();
  }
}

/** Rule 4; `undefined` if the request does not ask for a stream as `EventSource` does, or if the refusal is final. */
export function refusalAsStream(
  { method, headers }: HttpRequest,
  error: KvsError,
): Reply | undefined {
  const isEventSource = method === "GET" && headers.get("accept") === HEADERS["content-type"];
  if (!isEventSource || !PASSING_STATUSES.has(statusOf(error))) return undefined;
  const retryMs = Math.max(RETRY_MS, Math.ceil(retryAfterMsOf(error) ?? 0));
  // By the standard, each stream begins without an id, and an event would make the reader forget its position.
  const id = headers.get("last-event-id");
  const parts = [encodeUtf8(`retry: ${retryMs}\n${id ? `id: ${id}\n` : ""}${failureEvent(error)}`)];
  return { stream: { next: async () => parts.shift(), close: () => undefined }, headers: HEADERS };
}

function failureEvent(error: KvsError): string {
  return `event: failure\ndata: ${jsonOf({ error: errorMembers(error) })}\n\n`;
}

class EventStream implements HttpBodyStream {
  readonly owner: string;
  readonly #asked: Asked;
  readonly #use: GatewayUse;
  readonly #events: Events;
  readonly #closed: () => void;
  readonly #closing = new CancelSource();
  #first: string | undefined;
  /** Since when each step has failed for lack of a leader. */
  #leaderlessSinceMs: number | undefined;

  constructor(asked: Asked, use: GatewayUse, events: Events, closed: () => void) {
    this.owner = asked.caller.owner;
    this.#asked = asked;
    this.#use = {
      executor: withAskedClaims(use.executor, asked.query),
      release: () => use.release(),
    };
    this.#events = events;
    this.#closed = closed;
  }

  async start(): Promise<void> {
    this.#first = `retry: ${RETRY_MS}\n\n${await this.#step("first")}${this.#events.heartbeat()}`;
  }

  async next(): Promise<Uint8Array | undefined> {
    const first = this.#first;
    this.#first = undefined;
    if (first !== undefined) return encodeUtf8(first);
    const { signal } = this.#closing;
    const { clock } = this.#asked.services.environment;
    const beatMs = clock.monotonicMs() + HEARTBEAT_MS;
    try {
      while (!signal.aborted) {
        if (clock.monotonicMs() >= beatMs) return encodeUtf8(this.#events.heartbeat());
        const events = await this.#stepThroughElection();
        if (events !== "") return encodeUtf8(events);
      }
      return undefined;
    } catch (error) {
      if (signal.aborted) return undefined;
      if (!isKvsError(error)) throw error;
      this.close();
      return encodeUtf8(failureEvent(error));
    }
  }

  close(): void {
    if (this.#closing.signal.aborted) return;
    this.#closing.cancel(protocolError("SHUTTING_DOWN", "the stream was closed"));
    this.#use.release();
    this.#closed();
  }

  /** Rule 3. A step that fails leaves the position as it was. After one, the stream begins again as a new one would. */
  async #stepThroughElection(): Promise<string> {
    const { clock } = this.#asked.services.environment;
    try {
      const events = await this.#step(this.#leaderlessSinceMs === undefined ? "next" : "first");
      this.#leaderlessSinceMs = undefined;
      return events;
    } catch (error) {
      if (!isKvsError(error, "NOT_LEADER")) throw error;
      const nowMs = clock.monotonicMs();
      if (nowMs - (this.#leaderlessSinceMs ??= nowMs) >= ELECTION_MS) throw error;
      await sleep(clock, ELECTION_PAUSE_MS);
      return "";
    }
  }

  async #step(which: "first" | "next"): Promise<string> {
    const events = await this.#events[which](this.#use.executor, this.#closing.signal);
    const { refusal } = this.#asked.caller;
    if (refusal !== undefined) throw refusal;
    return events;
  }
}
