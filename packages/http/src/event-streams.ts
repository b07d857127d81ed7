/**
 * Streams of server-sent events (HTML Standard, 9.2), for changes, live queries and tailable cursors.
 *
 * 1. The next step is read only when the reader has taken the events before, so a slow reader has no queue.
 * 2. Each step passes the guards. A failure is the event `failure`, which ends the stream.
 */
import { encodeUtf8 } from "@kvs/codec";
import { type CancelSignal, CancelSource, type HttpBodyStream, isKvsError } from "@kvs/env";
import { type Executor, type GatewayUse, protocolError } from "@kvs/protocol";
import type { Asked, Call } from "./call.ts";
import { httpError } from "./errors.ts";
import { type Reply, errorMembers, jsonOf } from "./reply.ts";

/** Proxies close a connection that is silent for a minute, and a reader that has gone is noticed only by writing. */
export const HEARTBEAT_MS = 5000;
const OWN_STREAMS_MAX = 100;
const STREAMS_MAX = 1000;
/** `no` tells nginx not to collect the events. */
const HEADERS = { "content-type": "text/event-stream", "x-accel-buffering": "no" };

/** What a stream carries. Each method gives the text of whole events. */
export interface Events {
  /** Does not wait for a commit. */
  first(executor: Executor, signal: CancelSignal): Promise<string>;
  /** Waits for at most `HEARTBEAT_MS`, and may give no event. */
  next(executor: Executor, signal: CancelSignal): Promise<string>;
  heartbeat(): string;
}

export class EventStreams {
  readonly #open = new Set<EventStream>();

  /** Reads the first step before it answers, so that a missing right or a lost token gets its status. */
  async open(call: Call, events: Events): Promise<Reply> {
    const { caller } = call.asked;
    const use = await caller.open(call.databaseName);
    const ownCount = [...this.#open].filter(({ owner }) => owner === caller.owner).length;
    const stream: EventStream = new EventStream(call.asked, use, events, () =>
      this.#open.delete(stream),
    );
    try {
      if (ownCount >= OWN_STREAMS_MAX || this.#open.size >= STREAMS_MAX) {
        const message = `a caller may have ${OWN_STREAMS_MAX} streams on a node, and a node ${STREAMS_MAX}; close some`;
        throw httpError("HTTP_TOO_MANY_STREAMS", message);
      }
      this.#open.add(stream);
      await stream.start();
    } catch (error) {
      stream.close();
      throw error;
    }
    return { stream, headers: HEADERS };
  }

  close(): void {
    for (const stream of this.#open) stream.close();
  }
}

class EventStream implements HttpBodyStream {
  readonly owner: string;
  readonly #asked: Asked;
  readonly #use: GatewayUse;
  readonly #events: Events;
  readonly #closed: () => void;
  readonly #closing = new CancelSource();
  #first: string | undefined;

  constructor(asked: Asked, use: GatewayUse, events: Events, closed: () => void) {
    this.owner = asked.caller.owner;
    this.#asked = asked;
    this.#use = use;
    this.#events = events;
    this.#closed = closed;
  }

  async start(): Promise<void> {
    this.#first = `retry: 1000\n\n${await this.#step("first")}${this.#events.heartbeat()}`;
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
        const events = await this.#step("next");
        if (events !== "") return encodeUtf8(events);
      }
      return undefined;
    } catch (error) {
      if (signal.aborted) return undefined;
      if (!isKvsError(error)) throw error;
      this.close();
      return encodeUtf8(`event: failure\ndata: ${jsonOf({ error: errorMembers(error) })}\n\n`);
    }
  }

  close(): void {
    if (this.#closing.signal.aborted) return;
    this.#closing.cancel(protocolError("SHUTTING_DOWN", "the stream was closed"));
    this.#use.release();
    this.#closed();
  }

  async #step(which: "first" | "next"): Promise<string> {
    const events = await this.#events[which](this.#use.executor, this.#closing.signal);
    const { refusal } = this.#asked.caller;
    if (refusal !== undefined) throw refusal;
    return events;
  }
}
