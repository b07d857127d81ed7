/**
 * Changes as server-sent events. One event is a commit, and its `id` is the token from which a stream goes on after it, on
 * any node.
 *
 * 1. A slow reader costs no memory, and falls behind in the log.
 * 2. A commit too large for one step comes in several events. Each but the last has `isPartial`, and an id within the commit.
 * 3. A heartbeat is a comment with an id, so that a quiet stream stays within what the log keeps.
 */
import { type ExtendedJson, decodeExact, decodeKey, memberOf } from "@kvs/codec/internal";
import { type CancelSignal, isKvsError } from "@kvs/env";
import {
  CHANGES_WAIT_MS,
  CURSOR_BATCH_DEFAULT,
  type Executor,
  FOUND_LIMITS,
  type RawChange,
  type RawChanges,
  type WatchRequest,
  readChanges,
} from "@kvs/protocol/internal";
import type { Asked, Call } from "./call.ts";
import type { Events } from "./event-streams.ts";
import { Data, jsonOf } from "./reply.ts";

/** A log in the mode `auto` turns off unless its leader hears of readers. */
const REMIND_MS = 30_000;

type Watched = Extract<WatchRequest, { type: "watch" }>;

export class ChangeEvents implements Events {
  readonly #asked: Asked;
  readonly #form: ExtendedJson;
  #request: Watched;
  #remindedMs: number;

  constructor(call: Call, request: Watched) {
    this.#asked = call.asked;
    this.#form = call.form;
    this.#request = request;
    this.#remindedMs = this.#nowMs();
  }

  async first(executor: Executor, signal: CancelSignal): Promise<string> {
    return this.#step(executor, signal, 0).catch(async (error: unknown) => {
      if (!isKvsError(error, "NOT_LEADER") || !(await this.#startAtLeader())) throw error;
      return this.#step(executor, signal, 0);
    });
  }

  next(executor: Executor, signal: CancelSignal): Promise<string> {
    if (this.#nowMs() - this.#remindedMs >= REMIND_MS) void this.#startAtLeader();
    return this.#step(executor, signal, CHANGES_WAIT_MS);
  }

  async #step(executor: Executor, signal: CancelSignal, waitMs: number): Promise<string> {
    const request = { ...this.#request, waitMs, itemsMax: CURSOR_BATCH_DEFAULT };
    const answer = await readChanges(executor, request, signal);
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

  heartbeat(): string {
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
