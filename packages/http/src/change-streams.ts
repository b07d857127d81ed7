/**
 * Changes as server-sent events (HTML Standard, 9.2). One event is a commit, and its `id` is the token from which a stream
 * goes on after it, on any node.
 *
 * 1. The log is read only when the reader has taken the events before. A slow reader costs no memory, and falls behind in the log.
 * 2. A commit too large for one step comes in several events. Each but the last has `isPartial`, and an id within the commit.
 * 3. A heartbeat is a comment with an id, so that a quiet stream stays within what the log keeps.
 * 4. Each step passes the guards. A failure is the event `failure`, which ends the stream.
 */
import { type ExtendedJson, decodeExact, decodeKey, encodeUtf8, memberOf } from "@kvs/codec";
import { CancelSource, type HttpBodyStream, isKvsError } from "@kvs/env";
import {
  CHANGES_WAIT_MS,
  CURSOR_BATCH_DEFAULT,
  FOUND_LIMITS,
  type GatewayUse,
  type RawChange,
  type RawChanges,
  type WatchRequest,
  protocolError,
  readChanges,
} from "@kvs/protocol";
import type { Asked, Call } from "./call.ts";
import { httpError } from "./errors.ts";
import { Data, type Reply, errorMembers, jsonOf } from "./reply.ts";

/** Proxies close a connection that is silent for a minute, and a reader that has gone is noticed only by writing. */
const HEARTBEAT_MS = 5000;
/** A log in the mode `auto` turns off unless its leader hears of readers. */
const REMIND_MS = 30_000;
const OWN_STREAMS_MAX = 100;
const STREAMS_MAX = 1000;
/** `no` tells nginx not to collect the events. */
const HEADERS = { "content-type": "text/event-stream", "x-accel-buffering": "no" };

type Watched = Extract<WatchRequest, { type: "watch" }>;

export class ChangeStreams {
  readonly #open = new Set<ChangeStream>();

  /** Reads the first step before it answers, so that a missing right or a lost token gets its status. */
  async open(call: Call, request: Watched): Promise<Reply> {
    const { caller } = call.asked;
    const use = await caller.open(call.databaseName);
    const ownCount = [...this.#open].filter(({ owner }) => owner === caller.owner).length;
    const stream: ChangeStream = new ChangeStream(call, use, request, () =>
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

class ChangeStream implements HttpBodyStream {
  readonly owner: string;
  readonly #asked: Asked;
  readonly #form: ExtendedJson;
  readonly #use: GatewayUse;
  readonly #closed: () => void;
  readonly #closing = new CancelSource();
  #request: Watched;
  #first: string | undefined;
  #remindedMs: number;

  constructor(call: Call, use: GatewayUse, request: Watched, closed: () => void) {
    this.owner = call.asked.caller.owner;
    this.#asked = call.asked;
    this.#form = call.form;
    this.#use = use;
    this.#request = request;
    this.#closed = closed;
    this.#remindedMs = this.#nowMs();
  }

  async start(): Promise<void> {
    const events = await this.#step(0).catch(async (error: unknown) => {
      if (!isKvsError(error, "NOT_LEADER") || !(await this.#startAtLeader())) throw error;
      return this.#step(0);
    });
    this.#first = `retry: 1000\n\n${events}${this.#heartbeat()}`;
  }

  async next(): Promise<Uint8Array | undefined> {
    const first = this.#first;
    this.#first = undefined;
    if (first !== undefined) return encodeUtf8(first);
    const { signal } = this.#closing;
    const beatMs = this.#nowMs() + HEARTBEAT_MS;
    try {
      while (!signal.aborted) {
        if (this.#nowMs() >= beatMs) return encodeUtf8(this.#heartbeat());
        if (this.#nowMs() - this.#remindedMs >= REMIND_MS) void this.#startAtLeader();
        const events = await this.#step(CHANGES_WAIT_MS);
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

  async #step(waitMs: number): Promise<string> {
    const request = { ...this.#request, waitMs, itemsMax: CURSOR_BATCH_DEFAULT };
    const answer = await readChanges(this.#use.executor, request, this.#closing.signal);
    const { refusal } = this.#asked.caller;
    if (refusal !== undefined) throw refusal;
    this.#request = { ...request, from: answer.token };
    return eventsOf(answer, this.#form);
  }

  /** Only the leader can turn the log on. @returns Whether this is another node, and the leader has answered. */
  async #startAtLeader(): Promise<boolean> {
    const { exchange } = this.#asked;
    const { otherLeader, request } = exchange;
    this.#remindedMs = this.#nowMs();
    if (otherLeader === undefined) return false;
    const start = { method: "POST", path: request.path, query: "", body: new Uint8Array(0) };
    return (await exchange.forward(otherLeader, start).catch(() => undefined)) !== undefined;
  }

  #heartbeat(): string {
    return `: heartbeat\nid: ${this.#request.from!}\n\n`;
  }

  #nowMs(): number {
    return this.#asked.services.environment.clock.monotonicMs();
  }
}

function eventsOf(answer: RawChanges, form: ExtendedJson): string {
  let events = "";
  let changes: object[] = [];
  for (const [at, change] of answer.changes.entries()) {
    changes.push(changeOf(change, form));
    const next = answer.changes[at + 1];
    if (next?.token === change.token) continue;
    const { version } = change;
    const isPartial = next === undefined && answer.isPartial && answer.version === version;
    const token = isPartial ? answer.token : change.token;
    const commit = { token, version, changes, isPartial: isPartial || undefined };
    events += `id: ${token}\ndata: ${jsonOf(commit)}\n\n`;
    changes = [];
  }
  return events;
}

/** As the changes of `watch` in the library. */
function changeOf({ type, collection, to, key, ...raw }: RawChange, form: ExtendedJson): object {
  const [value, previous] = [raw.value, raw.previous].map(
    (bytes) => bytes && decodeExact(bytes, FOUND_LIMITS),
  );
  const document = key === undefined ? (value ?? previous) : undefined;
  const data = (each: unknown): Data | undefined =>
    each === undefined ? each : new Data(each, form);
  return {
    type,
    collection,
    to,
    key: key && decodeKey(key),
    id: data(document && memberOf(document as never, "_id")),
    value: data(value),
    previous: data(previous),
  };
}
