/**
 * The bodies of the HTTP requests of one port, while they arrive and while their requests are handled.
 *
 *   short ──its end──────────────────────────────────────────────▶ whole
 *     ├──beyond 64 KB──▶ asking ──allowed──▶ long ──its end───────▲
 *     │                    │ └──refused──▶ dropped ◀──too long, or beyond its owner's share
 *     └────────────────────┴──to make room──▶ evicted
 *
 * 1. Nobody is asked whose a short body is, because that would cost as much as its request. Of those that are still arriving,
 *    the oldest makes room for a new one. Refusing the newest would let a stranger keep everybody out with bodies that never end.
 *    They may use the memory that long bodies leave, because every body of a burst of uploads begins as a short one.
 * 2. A long body is read only once the port's handler has allowed it, and within the share of the owner that it names.
 * 3. A dropped body is read to its end, so that its sender hears the answer. It holds no memory, but what is read is garbage.
 *    Node.js reads up to 2 MB of each socket in a turn, so the dropped bodies take turns: sixty would fill a small server at once.
 * 4. For the same reason, the long bodies together are read only a few megabytes in a turn. Beyond that, each gets one more chunk,
 *    so a body does not wait for the others. Whoever watches the memory of the process can look at it between two turns.
 */
import {
  type BodyAllowance,
  HTTP_BODY_MAX_BYTES,
  type HttpResponse,
  LONG_FRAME_BYTES,
  MemoryBudget,
  type UnreadBody,
} from "@kvs/env/internal";
import type { IncomingMessage } from "node:http";
import { oneEachTurn, setImmediate } from "../real-timers.ts";

/** Bytes of the short bodies that are still arriving, while long ones leave them nothing. */
const UNOWNED_MAX_BYTES = HTTP_BODY_MAX_BYTES;
/** Their number: as many as a port handles requests at once. */
const UNOWNED_MAX = 1024;
/** Each of those counts as at least the longest head of a request. */
const UNOWNED_MIN_BYTES: number = 16 << 10;
/** How much of a dropped body is read before its sender is hung up on. */
const DROPPED_MAX_BYTES = 4 * HTTP_BODY_MAX_BYTES;
/** How much of it is read each time that its turn comes. */
const DROPPED_STEP_BYTES: number = 1 << 20;
/** Rule 4. */
const LONG_TURN_BYTES: number = 4 << 20;

export const NO_BODY: Uint8Array = new Uint8Array(0);

export type ReadBody =
  /** `release` is called once, when the request is answered. */
  | { readonly type: "whole"; readonly bytes: Uint8Array; readonly release?: () => void }
  | { readonly type: "refused"; readonly answer: HttpResponse }
  | { readonly type: "hung-up" }
  | { readonly type: "evicted" }
  | Exclude<UnreadBody, { readonly type: "arriving" }>;

export class RequestBodies {
  readonly #long = new MemoryBudget("httpBodies");
  /** What each counts as, the oldest first. */
  readonly #unowned = new Map<ArrivingBody, number>();
  #unownedBytes = 0;
  /** Rule 3. */
  readonly #nextDropTurn = oneEachTurn();
  /** What this turn has read of long bodies. It is absent until the turn reads one. */
  #turn: { bytes: number; readonly ended: Promise<void> } | undefined;

  /** @param allow Gives the allowance of a long body, or the answer that refuses it. It never fails. */
  async read(
    message: IncomingMessage,
    allow: () => Promise<BodyAllowance | HttpResponse>,
  ): Promise<ReadBody> {
    const reader = new ArrivingBody(message);
    const note = (): void => {
      if (!message.complete) this.#noteUnowned(reader);
    };
    note();
    await reader.readWhile((chunk) => {
      reader.keep(chunk);
      note();
      return reader.seenBytes <= LONG_FRAME_BYTES;
    });
    const isLong = reader.loss === undefined && reader.seenBytes > LONG_FRAME_BYTES;
    const verdict = isLong ? await allow() : undefined;
    this.#forgetUnowned(reader);
    if (reader.loss !== undefined) return { type: reader.loss };
    if (verdict === undefined) return { type: "whole", bytes: reader.takeBytes() };
    if (!("status" in verdict)) return this.#readLong(reader, verdict);
    await reader.dropRest(this.#nextDropTurn);
    return { type: "refused", answer: verdict };
  }

  async #readLong(reader: ArrivingBody, allowance: BodyAllowance): Promise<ReadBody> {
    const { owner } = allowance;
    const bytesMax = Math.min(allowance.bytesMax, HTTP_BODY_MAX_BYTES);
    const held = this.#long.charge(0, owner);
    const holdAll = (): boolean => {
      const { seenBytes } = reader;
      if (seenBytes > bytesMax || !held.tryAdd(seenBytes - held.bytes)) return false;
      this.#evictUnowned();
      return true;
    };
    const release = (): void => held.release();
    let isHeld = holdAll();
    const goesOn = (): boolean => isHeld && reader.isArriving;
    const take = (chunk: Uint8Array): boolean => {
      isHeld = holdAll();
      if (isHeld) reader.keep(chunk);
      return this.#countInTurn(chunk) <= LONG_TURN_BYTES && isHeld;
    };
    while (goesOn()) {
      await reader.readWhile(take);
      if (goesOn()) await this.#turn?.ended;
    }
    if (reader.loss === undefined && held.bytes === reader.seenBytes)
      return { type: "whole", bytes: reader.takeBytes(), release };
    const reason =
      owner === undefined
        ? `the bodies of all HTTP requests in progress exceed the total limit of ${this.#long.limitBytes} bytes`
        : `the HTTP request bodies of ${owner} exceed its limit of ${this.#long.shareOf(owner)} bytes`;
    release();
    await reader.dropRest(this.#nextDropTurn);
    const length = reader.seenBytes;
    return length > bytesMax ? { type: "too-long", length } : { type: "no-room", reason };
  }

  /** Rule 4. @returns What this turn has read of all long bodies. */
  #countInTurn(chunk: Uint8Array): number {
    this.#turn ??= {
      bytes: 0,
      ended: new Promise((end) => void setImmediate(() => end((this.#turn = undefined)))),
    };
    return (this.#turn.bytes += chunk.length);
  }

  /** Rule 1. */
  #noteUnowned(reader: ArrivingBody): void {
    const bytes = Math.max(reader.seenBytes, UNOWNED_MIN_BYTES);
    this.#unownedBytes += bytes - (this.#unowned.get(reader) ?? 0);
    this.#unowned.set(reader, bytes);
    this.#evictUnowned();
  }

  #evictUnowned(): void {
    const bytesMax = UNOWNED_MAX_BYTES + this.#long.limitBytes - this.#long.usedBytes;
    for (const oldest of this.#unowned.keys()) {
      if (this.#unownedBytes <= bytesMax && this.#unowned.size <= UNOWNED_MAX) break;
      this.#forgetUnowned(oldest);
      oldest.lose("evicted");
    }
  }

  #forgetUnowned(reader: ArrivingBody): void {
    this.#unownedBytes -= this.#unowned.get(reader) ?? 0;
    this.#unowned.delete(reader);
  }
}

/**
 * Takes the body of a request that has none (RFC 9112, 6.3), or whose short body has arrived whole. Waiting for its events would
 * take each get and put through the machinery of streams.
 */
export function arrivedBody(message: IncomingMessage): Uint8Array | undefined {
  const { headers } = message;
  if ((headers["content-length"] ?? headers["transfer-encoding"]) === undefined) return NO_BODY;
  if (!message.complete || message.readableLength > LONG_FRAME_BYTES) return undefined;
  // Without a size, `read` returns only the first piece. With the exact size, it would not end the stream.
  const bytes = message.read(message.readableLength + 1) as Uint8Array | null;
  return bytes === null ? NO_BODY : new Uint8Array(bytes);
}

/** Reads one body, in stages. Between them its socket is not read. */
class ArrivingBody {
  /** Of all chunks so far, kept or not. */
  seenBytes = 0;
  /** Why the rest will never come. */
  loss: "hung-up" | "evicted" | undefined;
  readonly #message: IncomingMessage;
  #bytes = NO_BODY;
  #keptBytes = 0;
  #hasEnded = false;
  #goesOn: ((chunk: Uint8Array) => boolean) | undefined;
  #wake: (() => void) | undefined;

  /** Call `readWhile` in the same tick. */
  constructor(message: IncomingMessage) {
    this.#message = message;
    this.loss = message.destroyed ? "hung-up" : undefined;
    message.on("data", (chunk: Uint8Array) => {
      this.seenBytes += chunk.length;
      if (this.loss !== undefined || this.#goesOn!(chunk)) return;
      message.pause();
      this.#wake!();
    });
    message.on("end", () => {
      this.#hasEnded = true;
      this.#wake?.();
    });
    message.on("close", () => {
      if (!this.#hasEnded) this.lose("hung-up");
    });
  }

  get isArriving(): boolean {
    return !this.#hasEnded && this.loss === undefined;
  }

  /** Gives the chunks to `goesOn` until it says no, or the body has ended or is lost. */
  readWhile(goesOn: (chunk: Uint8Array) => boolean): Promise<void> | undefined {
    if (!this.isArriving) return undefined;
    this.#goesOn = goesOn;
    this.#message.resume();
    return new Promise((resolve) => void (this.#wake = resolve));
  }

  /** Copies a chunk. A list of them would take a hundred times their length if the sender made each one byte long. */
  keep(chunk: Uint8Array): void {
    const length = this.#keptBytes + chunk.length;
    if (length > this.#bytes.length) {
      const declaredBytes = Number(this.#message.headers["content-length"] ?? Infinity);
      const grown = new Uint8Array(Math.max(length, Math.min(2 * this.#keptBytes, declaredBytes)));
      grown.set(this.#bytes);
      this.#bytes = grown;
    }
    this.#bytes.set(chunk, this.#keptBytes);
    this.#keptBytes = length;
  }

  /** All that was kept, in a buffer of that length. */
  takeBytes(): Uint8Array {
    const bytes = this.#bytes;
    this.#bytes = NO_BODY;
    return bytes.length === this.#keptBytes ? bytes : bytes.slice(0, this.#keptBytes);
  }

  /** Rule 3. */
  async dropRest(nextTurn: () => Promise<void>): Promise<void> {
    this.#bytes = NO_BODY;
    while (this.isArriving && this.seenBytes <= DROPPED_MAX_BYTES) {
      await nextTurn();
      const bytesMax = Math.min(this.seenBytes + DROPPED_STEP_BYTES, DROPPED_MAX_BYTES);
      await this.readWhile(() => this.seenBytes <= bytesMax);
    }
    if (!this.#hasEnded) this.#message.destroy();
  }

  lose(loss: "hung-up" | "evicted"): void {
    this.loss ??= loss;
    this.#bytes = NO_BODY;
    this.#wake?.();
  }
}
