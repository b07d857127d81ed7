import { type Span } from "@kvs/env";
import {
  type FrameWriter,
  type ReadOptions,
  RequestCode,
  type RequestKind,
  requestKind,
  stalenessOf,
} from "@kvs/protocol/internal";
import { type ClientSettings } from "./client-options.ts";
import type { Dispatcher } from "./dispatcher.ts";
import { type ResponseReader } from "./pending-request.ts";
import { type RequestFrames } from "./request-frames.ts";
import { type ChannelPath, type RequestPath } from "./request-path.ts";

const RELAXED = requestKind(RequestCode.RELAXED)!;

/** Routes reads to the leader, or to any node whose data are fresh enough. */
export class ReadPaths {
  readonly #dispatcher: Dispatcher;
  readonly #lane: RequestFrames;
  readonly #settings: ClientSettings;
  /** The most recently used path. */
  #anyNode: AnyNodePath | undefined;

  /** @param lane The lane for reads that any node may serve. */
  constructor(dispatcher: Dispatcher, lane: RequestFrames, settings: ClientSettings) {
    this.#dispatcher = dispatcher;
    this.#lane = lane;
    this.#settings = settings;
  }

  /** @throws {KvsError} `BAD_OPTION`. */
  get(options?: ReadOptions | null): RequestPath {
    const { consistency, maxStalenessMs, spreadReads } = this.#settings;
    const level = options?.consistency ?? consistency;
    const allowed = stalenessOf({
      consistency: level,
      maxStalenessMs: options?.maxStalenessMs ?? maxStalenessMs,
    });
    // A standby serves a plain read from stale data, so "linearizable" must be explicit there.
    const stalenessMs = level === "linearizable" && this.#dispatcher.isOnStandby ? 0 : allowed;
    const isForLeader = stalenessMs === undefined && !spreadReads;
    if (isForLeader || !this.#dispatcher.hasSessions) return this.#dispatcher;
    if (this.#anyNode === undefined || this.#anyNode.stalenessMs !== stalenessMs) {
      this.#anyNode = new AnyNodePath(this.#dispatcher, this.#lane, stalenessMs);
    }
    return this.#anyNode;
  }
}

/** The path for reads that any node may serve. member-channels.ts chooses the node. */
class AnyNodePath implements RequestPath {
  readonly ids = undefined;
  readonly isRepeatable = true;
  readonly pinned: ChannelPath;
  /** The allowed staleness in milliseconds; `undefined` for linearizable reads. */
  readonly stalenessMs: number | undefined;
  readonly #dispatcher: Dispatcher;
  readonly #lane: RequestFrames;

  constructor(dispatcher: Dispatcher, lane: RequestFrames, stalenessMs: number | undefined) {
    this.pinned = dispatcher;
    this.#dispatcher = dispatcher;
    this.#lane = lane;
    this.stalenessMs = stalenessMs;
  }

  begin(kind: RequestKind, fields: number): FrameWriter {
    const { stalenessMs } = this;
    if (stalenessMs === undefined) return this.#begin(kind, fields);
    const frame = this.#begin(RELAXED, fields + 3);
    frame.uintIfAny(stalenessMs === Infinity ? undefined : stalenessMs);
    frame.uint(this.#dispatcher.seenVersion);
    frame.uint(kind.code);
    return frame;
  }

  abort(error: unknown): boolean {
    return this.#lane.abort(error);
  }

  submit<T>(kind: RequestKind, read: ResponseReader<T>, span?: Span): Promise<T> {
    return this.#dispatcher.submitIn(this.#lane, kind, read, span);
  }

  #begin(kind: RequestKind, fields: number): FrameWriter {
    return this.#dispatcher.beginIn(this.#lane, kind, { fields, isNumbered: false });
  }
}
