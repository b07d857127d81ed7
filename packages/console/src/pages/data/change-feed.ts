/** Follows the changes of a database or a collection. It goes on from its last token after a pause, a lost connection or a failover. */
import { type DocumentValue } from "@kvs/codec";
import { isApiError } from "../../api/api-error.ts";
import { type Api } from "../../api/api.ts";
import { exactAnswer } from "../../api/documents.ts";
import { pause } from "../../api/use-load.ts";
import { type Change, changesOf } from "../../values/changes.ts";
import { shorten } from "../../values/shorten.ts";

export const ENTRIES_MAX = 200;
/** Of one changed value. */
const FIELDS_MAX = 50;
const RETRY_MS = 1000;
/** The server sends a heartbeat every five seconds. A connection that a network has dropped says nothing at all. */
const SILENCE_MS_MAX = 20_000;

interface ServerChange {
  readonly type: string;
  readonly collection?: string;
  readonly to?: string;
  readonly key?: DocumentValue;
  readonly id?: DocumentValue;
  readonly value?: DocumentValue;
  readonly previous?: DocumentValue;
}

export interface FeedEntry extends Pick<ServerChange, "type" | "collection" | "to"> {
  /** From 1. */
  readonly number: number;
  readonly receivedAtMs: number;
  /** The key, or the id of the document. */
  readonly subject: DocumentValue | undefined;
  /** The new value, or the one that was deleted. */
  readonly value: DocumentValue | undefined;
  /** Absent unless a value has replaced another. */
  readonly changes: readonly Change[] | undefined;
}

export class ChangeFeed {
  /** The newest first. */
  entries: readonly FeedEntry[] = [];
  /** Also of those that were dropped. */
  count = 0;
  state: "connecting" | "live" | "reconnecting" | "failed" = "connecting";
  error: unknown;
  /** Whether the server had dropped changes before they were read. */
  hasGap = false;
  #token: string | undefined;
  readonly #api: Pick<Api, "events">;
  readonly #path: string;
  readonly #onChange: () => void;

  constructor(api: Pick<Api, "events">, path: string, onChange: () => void) {
    this.#api = api;
    this.#path = path;
    this.#onChange = onChange;
  }

  /** Until the signal is set, or the server refuses for good. */
  async follow(signal: AbortSignal): Promise<void> {
    this.#enter("connecting", undefined);
    do {
      const error: unknown = await this.#read(signal).catch((thrown: unknown) => thrown);
      if (signal.aborted) return;
      if (isApiError(error, "HISTORY_LOST") && this.#token !== undefined)
        [this.#token, this.hasGap] = [undefined, true];
      else if (!mayPass(error)) return this.#enter("failed", error);
      this.#enter("reconnecting", undefined);
    } while (await pause(RETRY_MS, signal));
  }

  async #read(stop: AbortSignal): Promise<void> {
    const { query = {}, read } = exactAnswer<{ changes: ServerChange[] }>();
    const silence = new AbortController();
    const watch = (): ReturnType<typeof setTimeout> =>
      setTimeout(() => silence.abort(), SILENCE_MS_MAX);
    let timer = watch();
    const signal = AbortSignal.any([stop, silence.signal]);
    try {
      for await (const event of this.#api.events(this.#path, {
        query: { ...query, from: this.#token },
        signal,
      })) {
        if (stop.aborted) return;
        clearTimeout(timer);
        timer = watch();
        this.#token = event.id ?? this.#token;
        if (event.type === "message") this.#add(read!(event.data).changes);
        this.#enter("live", undefined);
      }
    } catch (error) {
      if (!silence.signal.aborted) throw error;
    } finally {
      clearTimeout(timer);
    }
  }

  #add(changes: readonly ServerChange[]): void {
    this.count += changes.length;
    const added = changes
      .slice(-ENTRIES_MAX)
      .toReversed()
      .map((change, at) => entryOf(change, this.count - at));
    this.entries = [...added, ...this.entries].slice(0, ENTRIES_MAX);
  }

  #enter(state: ChangeFeed["state"], error: unknown): void {
    [this.state, this.error] = [state, error];
    this.#onChange();
  }
}

/** @param error `undefined` if the stream has ended without one. */
function mayPass(error: unknown): boolean {
  return (
    error === undefined ||
    (isApiError(error) && (error.retryable || error.code === "SHUTTING_DOWN"))
  );
}

function entryOf({ key, id, value, previous, ...rest }: ServerChange, number: number): FeedEntry {
  const changes =
    value === undefined || previous === undefined ? undefined : changesOf(previous, value);
  return {
    ...structuredClone(rest),
    number,
    receivedAtMs: Date.now(),
    subject: short(key === undefined ? id : key),
    value: short(value === undefined ? previous : value),
    changes: changes
      ?.slice(0, FIELDS_MAX)
      .map((each) => ({ ...each, before: short(each.before), after: short(each.after) })),
  };
}

function short(value: DocumentValue | undefined): DocumentValue | undefined {
  return value === undefined ? undefined : shorten(value).value;
}
