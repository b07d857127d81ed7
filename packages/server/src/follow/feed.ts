/**
 * Serves a node's commits to its followers. A stream is a cursor on the follower's connection, so logins, rights and the audit
 * log apply to it, and it ends with the connection.
 *
 *   follower                                          feed
 *   FOLLOW position ────────────────────────────────▶ is it an ancestor, and are its commits still here?
 *                   ◀──────────────────────────────── head
 *   FOLLOW_NEXT × 64 ───────────────────────────────▶ the steps wait in order
 *                   ◀──────────────────────────────── a page, as soon as there is a commit
 *   FOLLOW_NEXT, for each page that it has applied ─▶
 *
 * 1. A commit takes one trip of the link, because a step is already waiting for it. A slow follower stops asking, so it
 *    costs the source no more than its open steps.
 * 2. A stream ends when the node's history or store changes. The follower then proves its ancestry again.
 * 3. The feed only reads what is applied. No write waits for it.
 */
import {
  type CancelSignal,
  CancelSource,
  type Environment,
  isKvsError,
  sleep,
  untilTrue,
} from "@kvs/env";
import {
  type Batches,
  type FeedMessage,
  type FollowRequest,
  type NodeClaim,
  type Principal,
  type RequestOf,
  protocolError,
} from "@kvs/protocol";
import { type Store, type Timestamp } from "@kvs/txn";
import { type ReplicaState } from "../replication/replica-state.ts";
import { type History, type Position, isAncestor } from "../timelines/history.ts";
import { type CommitsAfter } from "./commit-source.ts";
import {
  type FeedHead,
  MESSAGE_BYTES,
  PageWriter,
  decodePosition,
  encodeChunk,
  encodeHead,
} from "./feed-messages.ts";

/** An idle stream sends an empty page so often. Its rights are checked then, and its steps stay within their deadlines. */
const IDLE_PAGE_MS = 5000;
/** How long a node that is behind a follower tries to reach it. A relay and its followers are rarely further apart. */
const BEHIND_MS = 1000;
const PAUSE_MS_MAX = 100;
/** A hot copy keeps the store's log. It is given up when that outgrows both this and the data, or half of the free space. */
const COPY_LOG_BYTES: number = 1 << 30;

/** The node whose commits are fed: a member of the Raft group, or a follower. */
export interface FeedOrigin {
  readonly state: Pick<ReplicaState, "store" | "path">;
  readonly history: History;
  /** The newest commit that a reader can give; 0 while the node has no data. */
  readonly newestTs: Timestamp;
  /** Whether the node is receiving what it lacks, so that a follower may wait for it. */
  readonly isAdvancing: boolean;
  /** Of a follower: as `HistoryNote.isAheadOfSource`. */
  readonly isAheadOfSource?: boolean;
  /** Called for each request. Afterwards `history` is not empty, unless the node has no data. */
  prepare(): Promise<void>;
  /** Waits until the node has all writes that were acknowledged before the call. */
  confirm(isWatched: boolean): Promise<void>;
  /** Calls `listener` when `newestTs` may have grown, until the returned function is called. */
  onCommit(listener: () => void): () => void;
  /** The node tries to keep the commits that the reader has not read, until a while after `signal` is canceled. */
  openReader(signal: CancelSignal, isForCopy: boolean): CommitReader;
  /** @param secret `undefined` if a certificate has proven the name. */
  admits(name: string, secret: string | undefined, request: FollowRequest["type"]): boolean;
}

/** Gives commits of about this length that follow a timestamp, which is at most `newestTs`. */
export type CommitReader = (
  timestamp: Timestamp,
  bytes: number,
) => Promise<CommitsAfter | { readonly type: "behind" }>;

type Messages = AsyncGenerator<FeedMessage, void, undefined>;

export class Feed {
  readonly #environment: Environment;
  readonly #origin: FeedOrigin;
  readonly #streams = new Set<CancelSource>();
  #isClosed = false;

  constructor(environment: Environment, origin: FeedOrigin) {
    this.#environment = environment;
    this.#origin = origin;
  }

  async head(request: RequestOf<"followHead">, principal?: Principal): Promise<Uint8Array> {
    this.#admit(request, principal);
    await this.#origin.prepare();
    if (request.isConfirmed) await this.#origin.confirm(request.isWatched);
    return encodeHead(this.#head("head"));
  }

  follow(request: RequestOf<"follow">, principal?: Principal): Batches<FeedMessage> {
    this.#admit(request, principal);
    const position = request.position && decodePosition(request.position);
    const stream = new CancelSource();
    const pauseMs = Math.min(request.pauseMs, PAUSE_MS_MAX);
    const messages = position
      ? this.#commits(position, pauseMs, stream.signal)
      : this.#copy(stream.signal);
    this.#streams.add(stream);
    return {
      next: async () => {
        const step = await messages.next();
        this.#admit(request, principal);
        if (step.done === true) return { items: [], isEnd: true };
        return { items: [step.value], isEnd: false };
      },
      close: async () => {
        this.#streams.delete(stream);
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

  /** The guards have checked users and keys. Anybody may log in as a node without TLS, so nodes are checked here. */
  #admit({ type, node }: FollowRequest, principal: Principal | undefined): void {
    if (this.#isClosed) throw ended();
    const claim = claimOf(node, principal);
    if (claim === undefined || this.#origin.admits(claim.name, claim.secret, type)) return;
    const message =
      `the node ${JSON.stringify(claim.name.slice(0, 200))} may not follow this one; ` +
      "let it join as a read replica, or log in as a user with the role backup";
    throw protocolError("FORBIDDEN", message);
  }

  #head(type: FeedHead["type"]): FeedHead {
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
      // Without the pause, a page for each turn would use up the follower's steps long before it can send new ones.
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

  async *#copy(signal: CancelSignal): Messages {
    const origin = this.#origin;
    await origin.prepare();
    if (origin.newestTs === 0) throw cutOff();
    origin.openReader(signal, true);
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
      throw isKvsError(error, "TXN_CLOSED") ? ended() : error;
    }
  }
}

/** The node that asks; `undefined` for a user, a key or an anonymous client that claims to be none. */
function claimOf(
  node: NodeClaim | undefined,
  principal: Principal | undefined,
): { readonly name: string; readonly secret: string | undefined } | undefined {
  if (principal?.type !== "node") return node;
  if (principal.method === "certificate") return { name: principal.name, secret: undefined };
  return node ?? { name: "", secret: "" };
}

function ended(): Error {
  const message = "the source is closing, or has replaced its data; ask again, there or elsewhere";
  return protocolError("SHUTTING_DOWN", message);
}

function cutOff(): Error {
  const message =
    "the source lacks data that the follower needs, and is not receiving any; check its own connection";
  return protocolError("NOT_LEADER", message);
}

function tooSlow(): Error {
  const message =
    "the copy was given up because the log that it keeps on the source's disk grew too long; " +
    "use a faster link, or free some space there";
  return protocolError("OVERLOADED", message);
}
