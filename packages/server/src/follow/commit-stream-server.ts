/**
 * Serves a node's commits to stream readers. Each commit stream is a cursor on the reader's connection. So logins,
 * rights and the audit log apply to it, and it ends with the connection. A *step* is one request for the cursor's next
 * message.
 *
 *   reader                                            source
 *   FOLLOW position ────────────────────────────────▶ is it an ancestor, and are its commits still here?
 *                   ◀──────────────────────────────── head
 *   FOLLOW_NEXT × 64 ───────────────────────────────▶ the steps wait in order
 *                   ◀──────────────────────────────── a page, as soon as there is a commit
 *   FOLLOW_NEXT, for each page that it has applied ─▶
 *
 * 1. A commit reaches the reader after a one-way trip, because a step is already waiting for it. A slow reader stops
 *    sending steps, so it costs the source no more than its open steps.
 * 2. A stream ends when the node begins a timeline or replaces its store. The reader then has to prove again that its
 *    data are an ancestor of the node's.
 * 3. A stream reads only commits that are applied. No write waits for it.
 * 4. A withdrawn node serves no stream and no copy.
 */
import {
  type CancelSignal,
  CancelSource,
  type Environment,
  isKvsError,
  sleep,
  untilTrue,
} from "@kvs/env/internal";
import {
  type Batches,
  type FeedMessage,
  type FollowRequest,
  type NodeClaim,
  type Principal,
  type RequestOf,
  protocolError,
} from "@kvs/protocol/internal";
import { type Store, type Timestamp } from "@kvs/txn";
import { type ReplicaState } from "../replication/replica-state.ts";
import { type History, type Position, isAncestor } from "../timelines/history.ts";
import { type CommitsAfter } from "./commit-source.ts";
import {
  type StreamHead,
  MESSAGE_BYTES,
  PageWriter,
  decodePosition,
  encodeChunk,
  encodeHead,
} from "./stream-messages.ts";

/**
 * An idle stream sends an empty page at this interval. That checks the reader's rights again, and answers its steps
 * before their deadlines.
 */
const IDLE_PAGE_MS = 5000;
/**
 * How long a node that is behind its reader waits to catch up before it refuses. A relay rarely lags its readers by
 * more.
 */
const BEHIND_MS = 1000;
const PAUSE_MS_MAX = 100;
/**
 * The store cannot truncate its log during a hot copy. The copy is given up when that log has grown by more than both
 * this and the size of the data, or by half of the free space.
 */
const COPY_LOG_BYTES: number = 1 << 30;

/** The node whose commits are streamed: a member of the Raft group, or a node that is itself a stream reader. */
export interface StreamOrigin {
  readonly state: Pick<ReplicaState, "store" | "path" | "condition" | "readers">;
  readonly history: History;
  /** The timestamp of the newest commit that `openReader` can deliver, or 0 while the node has no data. */
  readonly newestTs: Timestamp;
  /** True while the node is receiving commits. A reader that is ahead of the node may then wait for it. */
  readonly isAdvancing: boolean;
  /** Set only on a stream reader. See `TimelinesNote.isAheadOfSource`. */
  readonly isAheadOfSource?: boolean;
  /** Is called before each request. Afterwards the node has at least one timeline, unless it has no data. */
  prepare(): Promise<void>;
  /** Waits until the node has all writes that were acknowledged before the call. */
  confirm(isWatched: boolean): Promise<void>;
  /** Calls `listener` when `newestTs` may have grown, until the returned function is called. */
  onCommit(listener: () => void): () => void;
  /** The node tries to keep the commits that the reader has not read, until a while after `signal` is canceled. */
  openReader(signal: CancelSignal, isForCopy: boolean): CommitReader;
  /** Whether another node may make this request. @param secret `undefined` if a certificate has proven the name. */
  admits(name: string, secret: string | undefined, request: FollowRequest["type"]): boolean;
  /** Whether another node may take a copy for its repair, even if it may not follow. */
  admitsRepair(name: string, secret: string | undefined): boolean;
}

/** Returns about `bytes` of the commits that follow a timestamp. The timestamp must not exceed `newestTs`. */
export type CommitReader = (
  timestamp: Timestamp,
  bytes: number,
) => Promise<CommitsAfter | { readonly type: "behind" }>;

/** A copy for a repair is not followed by a stream. So the cluster keeps no log for it. */
type Admission = "reader" | "repair";

type Messages = AsyncGenerator<FeedMessage, void, undefined>;

export class CommitStreamServer {
  readonly #environment: Environment;
  readonly #origin: StreamOrigin;
  readonly #streams = new Set<CancelSource>();
  /** The streams of callers that are no nodes of this cluster. */
  readonly #foreign = new Set<CancelSource>();
  #isClosed = false;

  constructor(environment: Environment, origin: StreamOrigin) {
    this.#environment = environment;
    this.#origin = origin;
    const { condition } = origin.state;
    condition.onChange(() => {
      if (condition.isWithdrawn)
        for (const stream of this.#streams) stream.cancel(condition.refusal());
    });
  }

  /** Whether a standby reads from this node, even one that is too old to introduce itself. */
  get feedsStandby(): boolean {
    return this.#foreign.size > 0;
  }

  async head(request: RequestOf<"followHead">, principal?: Principal): Promise<Uint8Array> {
    this.#admit(request, principal);
    // A reader that names no format is older than the baseline, and stops by itself.
    if (request.newestFormat !== undefined) this.#origin.state.readers.note(request.newestFormat);
    await this.#origin.prepare();
    if (request.isConfirmed) await this.#origin.confirm(request.isWatched);
    return encodeHead(this.#head("head"));
  }

  follow(request: RequestOf<"follow">, principal?: Principal): Batches<FeedMessage> {
    const admission = this.#admit(request, principal);
    const position = request.position && decodePosition(request.position);
    const stream = new CancelSource();
    const pauseMs = Math.min(request.pauseMs, PAUSE_MS_MAX);
    const messages = position
      ? this.#commits(position, pauseMs, stream.signal)
      : this.#copy(stream.signal, admission);
    this.#streams.add(stream);
    if (claimOf(request.node, principal) === undefined) this.#foreign.add(stream);
    return {
      next: async () => {
        const step = await messages.next();
        this.#admit(request, principal);
        if (step.done === true) return { items: [], isEnd: true };
        return { items: [step.value], isEnd: false };
      },
      close: async () => {
        this.#streams.delete(stream);
        this.#foreign.delete(stream);
        stream.cancel(ended());
        messages.return().catch(() => undefined); // it waits for a step that is under way
      },
    };
  }

  /** Ends all streams, and refuses new ones. */
  close(): void {
    this.#isClosed = true;
    for (const stream of this.#streams) stream.cancel(ended());
  }

  /**
   * Refuses a node that may not read the stream. The connection's guards have already checked users and API keys. But
   * without TLS anybody can log in as a node, so a node's claim is checked here.
   */
  #admit(request: FollowRequest, principal: Principal | undefined): Admission {
    const { type, node } = request;
    const { condition } = this.#origin.state;
    if (this.#isClosed) throw ended();
    if (condition.isWithdrawn) throw condition.refusal();
    const claim = claimOf(node, principal);
    if (claim === undefined || this.#origin.admits(claim.name, claim.secret, type)) return "reader";
    const isCopy = request.type === "follow" && request.position === undefined;
    if (isCopy && this.#origin.admitsRepair(claim.name, claim.secret)) return "repair";
    const message =
      `the node ${JSON.stringify(claim.name.slice(0, 200))} is not allowed to replicate from this ` +
      'node; join it as a read replica, or log in as a user with the role "backup"';
    throw protocolError("FORBIDDEN", message);
  }

  #head(type: StreamHead["type"]): StreamHead {
    const { history, newestTs, state, isAheadOfSource } = this.#origin;
    const head = { type, history, newestTs, format: state.store.format };
    return isAheadOfSource === true ? { ...head, isAheadOfSource } : head;
  }

  async *#commits(position: Position, pauseMs: number, signal: CancelSignal): Messages {
    const origin = this.#origin;
    const { clock } = this.#environment;
    await origin.prepare();
    const refusal = await this.#refusalOf(position, signal);
    const { history } = origin;
    const { store } = origin.state;
    if (refusal !== undefined) {
      yield { bytes: encodeHead(this.#head(refusal)) };
      return;
    }
    const read = origin.openReader(signal, false);
    let found = await read(position.timestamp, MESSAGE_BYTES);
    if (found.type === "behind" && !origin.isAdvancing) throw cutOff();
    yield { bytes: encodeHead({ ...this.#head(found.type), history }) };
    const pages = new PageWriter(position.timestamp);
    while (found.type === "commits" && this.#isUnchanged(store, history)) {
      pages.add(found.commits);
      const dueMs = clock.monotonicMs() + pauseMs;
      let sentBytes = 0;
      do {
        const page = pages.take(origin.newestTs, store.format);
        sentBytes += page.bytes.length;
        yield page;
      } while (!pages.isEmpty);
      const waitMs = dueMs - clock.monotonicMs();
      // Gather more commits for the next page. With one page for each turn, the reader's open steps would be used up
      // long before new ones could arrive.
      if (sentBytes < MESSAGE_BYTES && waitMs > 0) await sleep(clock, waitMs, signal);
      await this.#untilAfter(pages.afterTs, IDLE_PAGE_MS, signal);
      found = await read(pages.afterTs, MESSAGE_BYTES);
    }
  }

  async #refusalOf(
    position: Position,
    signal: CancelSignal,
  ): Promise<"gone" | "behind" | "diverged" | undefined> {
    const origin = this.#origin;
    const isRelated = (): boolean => origin.newestTs === 0 || isAncestor(position, origin.history);
    const lackedTs = Math.max(0, position.timestamp - 1);
    if (isRelated()) await this.#untilAfter(lackedTs, BEHIND_MS, signal);
    if (!isRelated()) return "diverged";
    if (origin.newestTs > lackedTs) return position.timestamp === 0 ? "gone" : undefined;
    if (!origin.isAdvancing) throw cutOff();
    return "behind";
  }

  #untilAfter(timestamp: Timestamp, timeoutMs: number, signal: CancelSignal): Promise<boolean> {
    const origin = this.#origin;
    return untilTrue(() => origin.newestTs > timestamp, {
      clock: this.#environment.clock,
      subscribe: (listener) => origin.onCommit(listener),
      timeoutMs,
      signal,
    });
  }

  #isUnchanged(store: Store, history: History): boolean {
    const origin = this.#origin;
    return origin.state.store === store && origin.history.at(-1)?.id === history.at(-1)?.id;
  }

  async *#copy(signal: CancelSignal, admission: Admission): Messages {
    const origin = this.#origin;
    if (admission === "reader") await origin.prepare();
    if (origin.newestTs === 0) throw cutOff();
    if (admission === "reader") origin.openReader(signal, true);
    const { store, path } = origin.state;
    const head = this.#head("copy");
    const { dataBytes, wal } = store.stats();
    const { freeBytes } = await this.#environment.disk.space(path);
    const limitBytes = Math.min(Math.max(COPY_LOG_BYTES, dataBytes), freeBytes / 2);
    yield { bytes: encodeHead({ ...head, totalBytes: dataBytes }) };
    try {
      for await (const chunk of store.hotCopy()) {
        if (store.stats().wal.endLsn - wal.endLsn > limitBytes) throw tooSlow();
        for (let at = 0; at < chunk.length; at += MESSAGE_BYTES) {
          if (signal.aborted || !this.#isUnchanged(store, head.history)) throw ended();
          yield { bytes: encodeChunk(chunk.subarray(at, at + MESSAGE_BYTES)) };
        }
      }
    } catch (error) {
      origin.state.condition.noteDamage(error);
      throw isKvsError(error, "TXN_CLOSED") ? ended() : error;
    }
  }
}

/** Returns the name and secret of the node that asks, or `undefined` if the caller does not claim to be a node. */
function claimOf(
  node: NodeClaim | undefined,
  principal: Principal | undefined,
): { readonly name: string; readonly secret: string | undefined } | undefined {
  if (principal?.type !== "node") return node;
  if (principal.method === "certificate") return { name: principal.name, secret: undefined };
  return node ?? { name: "", secret: "" };
}

function ended(): Error {
  const message =
    "the source node is shutting down or has replaced its data; try again, or use another node";
  return protocolError("SHUTTING_DOWN", message);
}

function cutOff(): Error {
  const message =
    "the source node lacks data that this standby node or read replica needs, and is " +
    "not receiving any; check the source's own replication connection";
  return protocolError("NOT_LEADER", message);
}

function tooSlow(): Error {
  const message =
    "the copy was aborted because the log retained for it on the source's disk grew too " +
    "large; use a faster network link, or free disk space on the source";
  return protocolError("OVERLOADED", message);
}
