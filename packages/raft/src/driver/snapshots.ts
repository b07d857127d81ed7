/**
 * Duties 4 and 7: snapshots of the state. Makes them for peers that lag and for the log to be cut, and takes
 * in those that arrive.
 *
 *   own       state machine ──snapshot()──▶ draft ──save──▶ peers read chunks; the log may be cut up to it
 *   arriving  chunks ──▶ draft ──checksum, save──▶ state machine ──restore()──▶ the core goes on
 *
 * 1. Snapshots pass through in chunks: what they take of memory does not depend on their length.
 * 2. Entries are applied while a snapshot is written; only `snapshot()` itself and `restore()` have the state to
 *    themselves.
 * 3. One snapshot is written at a time, and none while one is installed: the state it shows is about to go.
 * 4. While a snapshot is being made the log keeps what follows it (`floor`), or it would lead nowhere.
 *
 * The sender stores a snapshot before it sends it, because two streams of the same state can differ. Sent directly, each
 * broken connection would start a new copy, and each peer would need its own. Both sides therefore need free space as large as
 * the state, and a receiver that restarts begins again.
 */
import {
  Mutex,
  assert,
  badArgument,
  isBytes,
  isKvsError,
  requireBytes,
  sleep,
} from "@kvs/env/internal";

import { type LogIndex } from "../core/ids.ts";
import { type LogPoint } from "../core/log.ts";
import { type SnapshotMetadata } from "../core/message.ts";
import { type ReceivedChunk } from "../core/ready.ts";
import { isSameSnapshot } from "../core/snapshot.ts";
import type { Applier } from "./applier.ts";
import type { NodeHost } from "./node-host.ts";
import {
  chunksOf,
  type DraftName,
  type SnapshotDraft,
  type SnapshotStore,
  type StoredSnapshot,
} from "./snapshot-store.ts";
import { type Results, type SnapshotStream, type StateMachine } from "./state-machine.ts";

/** Written at a time: others get a turn in between. */
const CHUNK_BYTES: number = 1 << 20;
/** Between two attempts on a full disk. */
export const RETRY_MS = 100;

export interface SnapshotDependencies {
  readonly host: Pick<NodeHost, "clock" | "budget">;
  readonly machine: StateMachine<Results>;
  readonly applier: Applier;
  readonly store: SnapshotStore;
}

/** A snapshot of the own state that is being written. */
interface Making {
  /** The last entry that it shows for certain; Infinity before it is known. */
  index: LogIndex;
  isAborted: boolean;
  readonly ended: Promise<unknown>;
}

/** A snapshot that arrives. */
interface Arriving {
  readonly snapshot: SnapshotMetadata;
  readonly draft: SnapshotDraft;
}

export class Snapshots {
  readonly #deps: SnapshotDependencies;
  #savedIndex: LogIndex;
  /** The size of the last snapshot that was made or installed since the start. */
  savedBytes = 0;
  /** What peers may ask chunks of. */
  #snapshot: StoredSnapshot | undefined;
  #making: Making | undefined;
  #arriving: Arriving | undefined;
  #isInstalling = false;
  /** Held while a snapshot is removed, or the file of a new one is made. */
  readonly #files = new Mutex();
  #isClosed = false;
  /** On a full disk: when the next snapshot may be tried. */
  #retryMs = 0;

  constructor(deps: SnapshotDependencies, savedIndex: LogIndex) {
    this.#deps = deps;
    this.#savedIndex = savedIndex;
  }

  /** The index of the last durable snapshot, from which a state in memory restarts. */
  get savedIndex(): LogIndex {
    return this.#savedIndex;
  }

  /** Whether nothing is under way, and no peer may ask for a snapshot. */
  get isIdle(): boolean {
    return !this.#isAtWork && this.#snapshot === undefined;
  }

  get #isAtWork(): boolean {
    const isBegun = this.#making !== undefined || this.#arriving !== undefined;
    return isBegun || this.#files.isHeld || this.#isInstalling;
  }

  /** The last entry whose effect survives a crash: the log may be cut up to it. */
  get durableIndex(): LogIndex {
    const { machine } = this.#deps;
    if (machine.durablePoint === undefined) return this.#savedIndex;
    return machine.durablePoint()?.index ?? 0;
  }

  /** The log is cut no further than this, for a snapshot that is being made. */
  get floor(): LogIndex {
    return this.#making?.index ?? Infinity;
  }

  /**
   * Makes a snapshot of the state as it is now. Resolves with `undefined` if one is being made or installed, and
   * if the disk is full: whoever needs it asks again.
   */
  async make(): Promise<StoredSnapshot | undefined> {
    const { clock } = this.#deps.host;
    if (this.#making !== undefined || this.#isInstalling || this.#isClosed) return undefined;
    if (clock.monotonicMs() < this.#retryMs) return undefined;
    const { promise: ended, resolve: end } = Promise.withResolvers<undefined>();
    const making: Making = { index: Infinity, isAborted: false, ended };
    this.#making = making;
    try {
      return await this.#make(making);
    } catch (error) {
      if (making.isAborted) return undefined; // the state was closed or replaced under it
      if (!isKvsError(error) || !error.retryable) throw error;
      this.#retryMs = clock.monotonicMs() + RETRY_MS;
      return undefined;
    } finally {
      this.#making = undefined;
      end(undefined);
    }
  }

  /** A chunk of the snapshot that was made last, if it is still that one. */
  async read(index: LogIndex, offset: number, length: number): Promise<Uint8Array | undefined> {
    if (this.#snapshot?.point.index !== index) return undefined;
    return await this.#snapshot.read(offset, length);
  }

  /** Writes a chunk that arrived. One that is there already, after a failure half way, stays. */
  async receive({ snapshot, offset, data }: ReceivedChunk): Promise<void> {
    let arriving = this.#arriving;
    if (arriving === undefined || !isSameSnapshot(arriving.snapshot, snapshot)) {
      await arriving?.draft.discard();
      this.#arriving = undefined;
      arriving = await this.#files.run(async () => {
        this.#arriving = { snapshot, draft: await this.#deps.store.draft("received") };
        return this.#arriving;
      });
    }
    const { draft } = arriving;
    if (offset + data.length <= draft.sizeBytes) return;
    assert(offset <= draft.sizeBytes, "the chunks of a snapshot follow each other");
    await draft.append(data.subarray(draft.sizeBytes - offset));
  }

  /** Makes a snapshot that arrived the state of this replica. Returns whether it is a good one. */
  async install(snapshot: SnapshotMetadata): Promise<boolean> {
    this.#isInstalling = true;
    try {
      await this.#abort();
      const draft = this.#arriving?.draft ?? (await this.#draft("received"));
      this.#arriving = undefined;
      const isWhole =
        draft.sizeBytes === snapshot.sizeBytes && draft.checksum === snapshot.checksum;
      if (!isWhole) {
        await draft.discard();
        return false;
      }
      const { index, term, configuration } = snapshot;
      const point = { index, term, configuration };
      await this.#deps.applier.exclusively(() => this.#install(point, draft));
      return true;
    } finally {
      this.#isInstalling = false;
    }
  }

  /**
   * Nobody needs a snapshot of an entry before `index`: the log begins there, or all peers have it. A state in
   * memory starts from it all the same. Returns whether there was one.
   */
  async forget(index: LogIndex): Promise<boolean> {
    const { machine, store } = this.#deps;
    if (this.#isAtWork) return false;
    if (this.#snapshot === undefined || this.#snapshot.point.index >= index) return false;
    this.#snapshot = undefined;
    if (machine.durablePoint !== undefined) await this.#files.run(() => store.clear());
    return true;
  }

  /** The state was found to be wrong, so no peer may get a snapshot that was made of it. */
  async disown(): Promise<void> {
    await this.#abort();
    if (!(await this.forget(Infinity))) this.#snapshot = undefined;
  }

  /** Aborts what is under way. What is left of it on the disk goes at the next start. */
  async close(): Promise<void> {
    this.#isClosed = true;
    const arriving = this.#arriving;
    this.#arriving = undefined;
    await this.#abort();
    await arriving?.draft.discard().catch(() => undefined);
  }

  /** Begins a snapshot, on the disk. */
  #draft(name: DraftName): Promise<SnapshotDraft> {
    return this.#files.run(() => this.#deps.store.draft(name));
  }

  async #abort(): Promise<void> {
    const making = this.#making;
    if (making === undefined) return;
    making.isAborted = true;
    await making.ended;
  }

  async #make(making: Making): Promise<StoredSnapshot | undefined> {
    const { machine, applier } = this.#deps;
    const draft = await this.#draft("made");
    try {
      const { point, snapshot } = await applier.exclusively((reached) => {
        making.index = reached.index;
        return Promise.resolve({ point: reached, snapshot: checkStream(machine.snapshot()) });
      });
      for await (const chunk of snapshot) {
        if (making.isAborted) break;
        requireBytes("each chunk of snapshot()", chunk);
        await this.#append(draft, chunk);
      }
      if (!making.isAborted && point.index > 0) {
        this.#snapshot = await draft.save(point);
        this.#savedIndex = point.index;
        this.savedBytes = draft.sizeBytes;
        return this.#snapshot;
      }
    } catch (error) {
      await draft.discard().catch(() => undefined); // why it failed says more
      throw error;
    }
    await draft.discard();
    return undefined;
  }

  async #append(draft: SnapshotDraft, chunk: Uint8Array): Promise<void> {
    for (let at = 0; at < chunk.length; at += CHUNK_BYTES) {
      await draft.append(chunk.subarray(at, at + CHUNK_BYTES));
      await this.#deps.host.budget.wait();
    }
  }

  async #install(point: LogPoint, draft: SnapshotDraft): Promise<void> {
    const { machine, applier, store } = this.#deps;
    const snapshot = await this.#untilRoom(() => draft.save(point));
    await this.#untilRoom(async () => {
      await machine.restore(chunksOf(snapshot), point);
    });
    const isStateDurable = machine.durablePoint !== undefined;
    this.#snapshot = isStateDurable ? undefined : snapshot;
    this.#savedIndex = point.index;
    this.savedBytes = snapshot.sizeBytes;
    applier.replaced(point);
    // The file holds the data as the sender stores it, which may be without this node's encryption.
    if (isStateDurable) await this.#files.run(() => store.clear());
  }

  /** A full disk is waited for, as everywhere. */
  async #untilRoom<T>(body: () => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await body();
      } catch (error) {
        if (!isKvsError(error) || !error.retryable || this.#isClosed) throw error;
        await sleep(this.#deps.host.clock, RETRY_MS);
      }
    }
  }
}

/** A lone Buffer or string is iterable too, but not by chunks. */
function checkStream(stream: unknown): SnapshotStream {
  if (isBytes(stream)) return [stream];
  const isObject = typeof stream === "object" && stream !== null;
  if (isObject && (Symbol.iterator in stream || Symbol.asyncIterator in stream))
    return stream as SnapshotStream;
  throw badArgument("the result of snapshot()", "an iterable of Uint8Arrays", stream);
}
