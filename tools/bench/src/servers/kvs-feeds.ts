/** The samples with change feeds. etcd-feeds.go does the same on etcd. */
import { setTimeout as sleep } from "node:timers/promises";
import { connect } from "@kvs/client";
import { type Database } from "@kvs/protocol";
import { runCallers } from "../load.ts";
import { percentileOf } from "../statistics.ts";
import { RowFailure } from "../suite.ts";

/** A change that has not arrived by then is lost. */
const DELIVERY_TIMEOUT_MS = 60_000;

/** Feed `f` watches key `f % keys`, and put `p` writes the value `p` to key `p % keys`. */
export interface FeedLayout {
  /** A multiple of `keys`. */
  readonly feeds: number;
  readonly keys: number;
  /** The feeds share these. The writers have one more. */
  readonly connections: number;
  /** The number of puts of watched keys. */
  readonly operations: number;
  /** The wait after the feeds have opened, and the wait for repeated changes at the end. */
  readonly settleMs: number;
}

export type FeedLoad = FeedLayout &
  (
    | { readonly operation: "feed-rate"; readonly callers: number }
    | { readonly operation: "feed-lag"; readonly pauseMs: number }
  );

/** Open feeds of KVS's client, with default settings. Each must get each change of its key once. */
export class KvsFeeds implements AsyncDisposable {
  readonly #layout: FeedLayout;
  readonly #perKey: number;
  /** For each put, and each feed of its key. */
  readonly #arrivals: Uint8Array;
  readonly #undo = new AsyncDisposableStack();
  readonly #failure = Promise.withResolvers<never>();
  #delivered = 0;
  #expected: { readonly count: number; readonly resolve: (atMs: number) => void } | undefined;

  private constructor(layout: FeedLayout) {
    this.#layout = layout;
    this.#perKey = layout.feeds / layout.keys;
    this.#arrivals = new Uint8Array(layout.operations * this.#perKey);
    this.#failure.promise.catch(() => undefined); // the next wait throws it
  }

  static async open(url: string, layout: FeedLayout): Promise<KvsFeeds> {
    const feeds = new KvsFeeds(layout);
    try {
      const readers = await Promise.all(
        Array.from({ length: layout.connections }, async () => feeds.#undo.use(await connect(url))),
      );
      await Promise.all(
        Array.from({ length: layout.feeds }, (_, feed) =>
          feeds.#watch(readers[feed % readers.length]!, feed),
        ),
      );
      await feeds.settle();
      return feeds;
    } catch (error) {
      await feeds[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Puts at full speed. @returns Changes delivered per second, from the first put to the last arrival. */
  async measureRate(writer: Database, callers: number): Promise<number> {
    const deliveries = this.#arrivals.length;
    const lastArrival = this.#expect(deliveries);
    const startMs = performance.now();
    await runCallers(callers, this.#layout.operations, (index) => this.#put(writer, index));
    return (1000 * deliveries) / ((await this.#awaitDelivery(lastArrival)) - startMs);
  }

  /** Puts one change at a time. @returns The median time from sending a put until its last feed has it. */
  async measureLagMs(writer: Database, pauseMs: number): Promise<number> {
    const lagsMs: number[] = [];
    for (let index = 0; index < this.#layout.operations; index++) {
      const lastArrival = this.#expect((index + 1) * this.#perKey);
      const startMs = performance.now();
      await this.#put(writer, index);
      lagsMs.push((await this.#awaitDelivery(lastArrival)) - startMs);
      await sleep(pauseMs);
    }
    return percentileOf(lagsMs, 50);
  }

  /** Waits for `settleMs`. @throws RowFailure if a feed has failed, or has got a wrong change. */
  settle(): Promise<void> {
    return Promise.race([this.#failure.promise, sleep(this.#layout.settleMs)]);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#undo.disposeAsync();
  }

  async #watch(reader: Database, feed: number): Promise<void> {
    const commits = this.#undo.use(reader.kv.watch<string>({ key: this.#keyOf(feed) }));
    await commits.token();
    const follow = async (): Promise<void> => {
      for await (const { changes } of commits) {
        for (const change of changes)
          this.#receive(feed, change.type === "put" ? Number(change.value) : NaN);
      }
    };
    follow().catch((cause: unknown) => {
      this.#failure.reject(new RowFailure(`feed ${feed} failed: ${String(cause)}`, { cause }));
    });
  }

  #receive(feed: number, index: number): void {
    const { keys } = this.#layout;
    const slot = index * this.#perKey + Math.floor(feed / keys);
    if (index % keys !== feed % keys || this.#arrivals[slot] !== 0) {
      throw new Error(`it must get each change of its key once, but got change ${index}`);
    }
    this.#arrivals[slot] = 1;
    if (++this.#delivered === this.#expected?.count) this.#expected.resolve(performance.now());
  }

  /** @returns The moment at which this many changes have been delivered in all. */
  #expect(count: number): Promise<number> {
    return new Promise((resolve) => {
      this.#expected = { count, resolve };
    });
  }

  async #awaitDelivery(lastArrival: Promise<number>): Promise<number> {
    const timer = setTimeout(() => {
      const counts = `${this.#expected!.count} changes must arrive, but ${this.#delivered} did`;
      this.#failure.reject(new RowFailure(counts));
    }, DELIVERY_TIMEOUT_MS);
    return Promise.race([this.#failure.promise, lastArrival]).finally(() => clearTimeout(timer));
  }

  #put(writer: Database, index: number): Promise<unknown> {
    return writer.kv.put(this.#keyOf(index), String(index));
  }

  #keyOf(index: number): string {
    return `watched-${index % this.#layout.keys}`;
  }
}
