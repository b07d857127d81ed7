/**
 * The quarantine and the repair of one node: a member, a read replica or a standby node.
 *
 *   quarantine ──▶ pause applying ──▶ restore a copy beside the store ──▶ `node.json` names it ──▶ keep the old files ──▶ apply
 *
 * 1. A copy is used only if it continues the node's timelines, and has every commit that the node has applied. The node
 *    pauses, because under writes it would overtake every copy.
 * 2. Only the store changes. A member keeps its Raft log, vote and session table, and skips the commands that the copy has.
 * 3. A crash leaves the old store or the new one, and the quarantine. It may cost the evidence.
 */
import {
  type CancelSignal,
  CancelSource,
  type Environment,
  KvsError,
  formatSize,
  ignoreFailure,
  isKvsError,
  orCanceled,
  sleep,
  throwIfCanceled,
  withoutCode,
} from "@kvs/env/internal";
import { protocolError } from "@kvs/protocol/internal";
import { serverError } from "../base/server-error.ts";
import { type ReplicaState } from "../replication/replica-state.ts";
import { type TimelinesNote } from "../timelines/timelines-file.ts";
import { type CommitSource, type SourceCopy } from "./commit-source.ts";
import { NodeSource } from "./node-source.ts";
import { type CopyProgress, attempt } from "./puller.ts";

/** A source may not have applied the repair's row yet, or the newest commit of this node. So each is asked a few times. */
const ROUNDS = 3;
const ROUND_PAUSE_MS = 500;
/** The least room for the log of the new store, and for `node.json`. */
const MARGIN_BYTES: number = 4 << 20;

export interface RepairOrder {
  /** Host and port of nodes that agree with the majority, the best first. Default: the sources that the node follows. */
  readonly sources?: readonly string[] | undefined;
  /** The secret in the cluster's row `repair`. It is needed for `sources`, unless the node logs in by its certificate. */
  readonly secret?: string | undefined;
  readonly signal?: CancelSignal | undefined;
  /** Is called when a copy begins, and after each of its chunks. */
  readonly onProgress?:
    | ((progress: CopyProgress & { readonly source: string }) => void)
    | undefined;
}

export interface RepairResult {
  /** The folder with the old store; `undefined` if it could not be kept. */
  readonly evidencePath: string | undefined;
}

/** What a repair needs from a kind of node. */
export interface RepairedNode {
  readonly state: ReplicaState;
  usualSources(): readonly CommitSource[];
  /** Whether a copy has the timelines of the node's data. */
  isRelated(copy: SourceCopy): boolean;
  /** The file `history` of the new store. Default: that of the old store. */
  noteFor?(copy: SourceCopy): TimelinesNote;
  /** Runs `body` while nothing else changes the store. The node cancels `stop` if it cannot wait for the end. */
  whilePaused<T>(body: () => Promise<T>, stop: CancelSource): Promise<T>;
}

export class NodeIntegrity {
  readonly #environment: Environment;
  readonly #name: () => string;
  readonly #node: RepairedNode;
  #repair: { readonly stop: CancelSource; readonly result: Promise<RepairResult> } | undefined;
  #isClosed = false;

  /** @param environment The one in which this node connects to other nodes. */
  constructor(environment: Environment, name: () => string, node: RepairedNode) {
    this.#environment = environment;
    this.#name = name;
    this.#node = node;
  }

  get isQuarantined(): boolean {
    return this.#node.state.condition.isQuarantined;
  }

  /** Whether damage keeps the node from applying commits. It then serves as little as a quarantined node. */
  get isStalled(): boolean {
    return this.#node.state.condition.isStalled;
  }

  /** Why the node serves no data; `undefined` if it does. */
  get whyWithdrawn(): string | undefined {
    return this.#node.state.condition.whyWithdrawn;
  }

  /** The first damage that the node has met by itself since it opened its present store. */
  get damage(): KvsError | undefined {
    return this.#node.state.condition.damage;
  }

  /**
   * Stops serving data within this call. It resolves when that is durable, or the disk has refused it for now.
   *
   * @param reason Every client may read it, so it must name no key or collection. The first reason stays.
   * @throws {KvsError} `BAD_OPTION` on a single server; `SHUTTING_DOWN`.
   */
  async quarantine(reason: string): Promise<void> {
    if (this.#isClosed) throw closing();
    await this.#node.state.condition.quarantine(reason);
  }

  /** Ends the quarantine. @throws {KvsError} `REPAIR_FAILED` during a repair; `SHUTTING_DOWN`. */
  async release(): Promise<void> {
    if (this.#isClosed) throw closing();
    if (this.#repair !== undefined)
      throw failed("this node is being repaired; release it from quarantine after the repair");
    await this.#node.state.condition.release();
  }

  /**
   * Quarantines the node, and replaces its store by a copy. The node stays quarantined, whatever the outcome. A call
   * during a repair gets the result of that repair, and its own order is ignored.
   *
   * @throws {KvsError} `REPAIR_FAILED`, `DISK_FULL`; as `quarantine`; the reason of the signal.
   */
  async repair(order: RepairOrder): Promise<RepairResult> {
    if (this.#repair !== undefined) return this.#repair.result;
    const { signal } = order;
    throwIfCanceled(signal);
    const stop = new CancelSource();
    const cancel = (): void => stop.cancel(signal!.reason);
    signal?.addEventListener("abort", cancel);
    const result = this.quarantine("it is being repaired")
      .then(() => this.#node.whilePaused(() => this.#copyFromAny(order, stop.signal), stop))
      .finally(() => {
        signal?.removeEventListener("abort", cancel);
        this.#repair = undefined;
      });
    this.#repair = { stop, result };
    return result;
  }

  /** The node calls it before it closes its store. It cancels a repair, and waits for its end. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#repair?.stop.cancel(closing());
    await Promise.allSettled([Promise.resolve(this.#repair?.result)]);
    await this.#node.state.condition.save();
  }

  async #copyFromAny(order: RepairOrder, signal: CancelSignal): Promise<RepairResult> {
    const environment = this.#environment;
    const login = { node: this.#name(), secret: order.secret ?? "" };
    const named = order.sources?.map((address) => new NodeSource(environment, { address, login }));
    const causes = new Map<string, string>();
    try {
      for (let round = 0; round < ROUNDS; round++) {
        if (round > 0) await sleep(environment.clock, ROUND_PAUSE_MS, signal);
        for (const source of named ?? this.#node.usualSources()) {
          throwIfCanceled(signal);
          const outcome = await attempt(signal, (own) => this.#copy(source, order, own));
          if (!isKvsError(outcome)) return outcome;
          throwIfCanceled(signal);
          if (outcome.details["neededBytes"] !== undefined) throw outcome;
          causes.set(source.name, `${source.name}: ${withoutCode(outcome)}`);
        }
      }
    } finally {
      for (const source of named ?? []) await source.close();
    }
    const listed = [...causes.values()].join("; ") || "no source is available";
    throw failed(
      `this node could not get a usable copy of the data (${listed}); fix the cause, and retry the repair`,
    );
  }

  async #copy(
    source: CommitSource,
    { onProgress }: RepairOrder,
    signal: CancelSignal,
  ): Promise<RepairResult> {
    const { state } = this.#node;
    const before = state.store;
    const copy = await orCanceled(source.copy(signal), signal);
    if (!this.#node.isRelated(copy)) throw failed("the source's data has a different history");
    if ((copy.newestTs ?? Infinity) < before.publishedTs) throw older();
    const { totalBytes } = copy;
    await this.#requireRoom((totalBytes ?? before.stats().dataBytes) + MARGIN_BYTES);
    const chunks = counted(copy.chunks, (copiedBytes) => {
      onProgress?.({ source: source.name, copiedBytes, totalBytes });
      throwIfCanceled(signal);
    });
    const options = { timelinesNote: this.#node.noteFor?.(copy), keepsEvidence: true };
    const evidencePath = await state.replace(chunks, options).catch(async (error: unknown) => {
      await state.removeUnfinished().catch(ignoreFailure);
      throw error;
    });
    if (state.store === before) throw older();
    const fields = { source: source.name, evidence: evidencePath ?? "" };
    this.#environment.trace.event(
      "info",
      "server.repair",
      "this node's store was replaced with a copy from another node",
      fields,
    );
    return { evidencePath };
  }

  async #requireRoom(neededBytes: number): Promise<void> {
    const { path } = this.#node.state;
    const { freeBytes } = await this.#environment.disk.space(path);
    if (freeBytes >= neededBytes) return;
    const message =
      `the repair needs about ${formatSize(neededBytes)} in addition to the old data, but ` +
      `the disk that holds "${path}" has only ${formatSize(freeBytes)} free; ` +
      "free some space (for example, delete an old evidence-N folder), or replace the node";
    throw new KvsError("DISK_FULL", message, {
      outcome: "none",
      details: { path, neededBytes, freeBytes },
    });
  }
}

async function* counted(
  chunks: AsyncIterable<Uint8Array>,
  tell: (copiedBytes: number) => void,
): AsyncIterable<Uint8Array> {
  let copiedBytes = 0;
  tell(copiedBytes);
  for await (const chunk of chunks) {
    copiedBytes += chunk.length;
    tell(copiedBytes);
    yield chunk;
  }
}

function failed(message: string): KvsError {
  return serverError("REPAIR_FAILED", message);
}

function older(): KvsError {
  return failed("the source's copy is older than this node's data");
}

function closing(): KvsError {
  return protocolError("SHUTTING_DOWN", "this node is shutting down; try again after it restarts");
}
