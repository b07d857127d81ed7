/**
 * Writes what each `Ready` asks for to the `GroupLog`, in order, and makes it durable (duties 2 and
 * 3 of core/ready.ts). One sync serves all that were written meanwhile.
 *
 * A full disk is waited for: the core sees a disk that hangs, and gives leadership away (core/slow-disk.ts). Any other
 * failure of a sync is final.
 */
import { type Span, isKvsError, sleep } from "@kvs/env";

import { countOf, weightOf } from "../core/entry.ts";
import { type Ready } from "../core/ready.ts";
import { type GroupLog } from "../store/group-log.ts";
import type { NodeHost } from "./node-host.ts";
import type { Snapshots } from "./snapshots.ts";

/** Between two attempts to write to a full disk. */
const RETRY_MS = 100;

/** Whose log it is, and who is told. */
export interface FlusherOwner {
  readonly host: Pick<NodeHost, "clock" | "memory">;
  readonly options: { readonly log: GroupLog };
  /** Nobody could lead in its place while its disk hangs. */
  readonly isSoleVoter: boolean;
  /** Readys are durable, in order. */
  durable(readys: readonly Ready[]): void;
  /** The log failed: nobody knows what of it is durable. */
  fail(error: unknown): void;
}

const NONE: readonly Ready[] = [];

export class LogFlusher {
  readonly #owner: FlusherOwner;
  readonly #snapshots: Pick<Snapshots, "receive"> | undefined;
  #written: readonly Ready[] = NONE;
  /** The spans of the traced commands among those. */
  #parents: Span[] | undefined;
  /** Entries that are written and not durable. */
  #unsyncedBytes = 0;
  /** Whether what was synced last was one entry at most. */
  #wasAlone = false;
  #isRunning = false;
  #isStopped = false;

  /** @param snapshots Where chunks of snapshots go. Absent on witnesses. */
  constructor(owner: FlusherOwner, snapshots?: Pick<Snapshots, "receive">) {
    this.#owner = owner;
    this.#snapshots = snapshots;
  }

  /**
   * Writes at once; the owner is told in a later turn.
   *
   * @param parents The spans of its commands that are traced. Each gets a child for the sync that they all share.
   */
  add(ready: Ready, parents?: readonly Span[]): void {
    const { host, options } = this.#owner;
    try {
      if (ready.number !== 0) options.log.write(ready);
    } catch (error) {
      this.#owner.fail(error);
      return;
    }
    const bytes = weightOf(ready.entries);
    this.#unsyncedBytes += bytes;
    host.memory.written(bytes);
    this.#written = [...this.#written, ready];
    if (parents !== undefined) this.#parents = [...(this.#parents ?? []), ...parents];
    if (!this.#isRunning) void this.#run();
  }

  get isIdle(): boolean {
    return !this.#isRunning && this.#written.length === 0;
  }

  stop(): void {
    this.#isStopped = true;
    this.#synced(this.#unsyncedBytes);
  }

  #synced(bytes: number): void {
    this.#unsyncedBytes -= bytes;
    this.#owner.host.memory.synced(bytes);
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    try {
      while (this.#written.length > 0 && !this.#isStopped) {
        const readys = this.#written;
        const bytes = this.#unsyncedBytes;
        const parents = this.#parents;
        this.#written = NONE;
        this.#parents = undefined;
        const spans = parents && beginSyncSpans(parents, readys);
        await this.#store(readys);
        if (spans !== undefined) for (const span of spans) span.end();
        if (this.#isStopped) return;
        this.#synced(bytes);
        this.#owner.durable(readys);
      }
    } catch (error) {
      this.#owner.fail(error);
    } finally {
      this.#isRunning = false;
    }
  }

  async #store(readys: readonly Ready[]): Promise<void> {
    for (const { receivedChunks } of readys) {
      for (const chunk of receivedChunks) {
        await this.#untilRoom(() => this.#snapshots?.receive(chunk) ?? Promise.resolve());
      }
    }
    const isAlone = readys.length === 1 && isOneEntry(readys[0]!);
    const mayBlock = isAlone && this.#wasAlone && this.#owner.isSoleVoter;
    this.#wasAlone = isAlone;
    await this.#untilRoom(() => this.#owner.options.log.sync(mayBlock));
  }

  async #untilRoom(body: () => Promise<void>): Promise<void> {
    for (;;) {
      try {
        await body();
        return;
      } catch (error) {
        if (!isKvsError(error) || !error.retryable || this.#isStopped) throw error;
        await sleep(this.#owner.host.clock, RETRY_MS);
      }
    }
  }
}

function beginSyncSpans(parents: readonly Span[], readys: readonly Ready[]): Span[] {
  const batches = readys.flatMap(({ entries }) => entries);
  const attributes = { "kvs.sync.entries": batches.reduce((sum, each) => sum + countOf(each), 0) };
  return parents.flatMap((parent) => parent.child("kvs.sync", attributes) ?? []);
}

function isOneEntry({ entries }: Ready): boolean {
  return entries.length === 1 && countOf(entries[0]!) === 1;
}
