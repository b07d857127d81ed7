/**
 * A connection that compresses the ranges of frames which its owner names, and keeps the contract of the one below it.
 * Until `begin` it passes everything through.
 *
 * 1. Frames keep their order: one that needs no pieces waits behind those that do.
 * 2. Pieces are made and restored while the turn has time, and at least one in each turn. While another thread
 *    compresses a piece, those behind it wait.
 * 3. A long frame is announced with its plain length before any of it is allocated or restored.
 * 4. A receiver that reserves memory takes long frames in pieces only. The connection below announces a whole one as
 *    soon as its head is read, possibly before an earlier frame in pieces, and the two could wait for each other.
 * 5. After a bad piece nothing more is delivered.
 */
import { type CompressionMethod } from "./compressors.ts";
import { type Environment } from "./environment.ts";
import {
  type CompressibleRange,
  FrameCutter,
  FrameJoiner,
  badPiece,
  isFramePiece,
} from "./frame-pieces.ts";
import { type KvsError, isKvsError } from "./kvs-error.ts";
import { ManyFields } from "./many-fields.ts";
import {
  type Connection,
  type ConnectionHandlers,
  FRAME_MAX_BYTES,
  LONG_FRAME_BYTES,
  SEND_BUFFER_BYTES,
} from "./network.ts";
import { TurnBudget } from "./turn-budget.ts";

export interface CompressionOptions {
  /**
   * Returns the byte ranges of an outgoing frame that may be compressed, in ascending order. A
   * single range must not contain both a secret and data that someone else has chosen.
   */
  readonly rangesOf: (frame: Uint8Array) => readonly CompressibleRange[];
  /** Called when the peer has sent invalid data. The owner must close the connection. */
  readonly failed: (error: KvsError) => void;
  /**
   * Whether to split every large frame into pieces. This is required if the peer reserves memory
   * for incoming frames. Default: false.
   */
  readonly cutsLongFrames?: boolean;
  /** The maximum size of a decompressed frame. Default: `FRAME_MAX_BYTES`. */
  readonly frameBytesMax?: number;
}

/**
 * Wraps a connection, and compresses the ranges of each frame that `rangesOf` selects. Until
 * `begin` is called, frames pass through unchanged.
 */
export class CompressedConnection extends ManyFields implements Connection {
  readonly #environment: Pick<Environment, "clock" | "compressors">;
  readonly #inner: Connection;
  readonly #options: CompressionOptions;
  readonly #budget: TurnBudget;
  readonly #joiner: FrameJoiner;
  #handlers: ConnectionHandlers | undefined;
  #method: CompressionMethod | undefined;
  /** What is not sent yet. While there is some, `#pump` runs or is due. */
  #queue: (FrameCutter | Uint8Array)[] = [];
  #queuedBytes = 0;
  /** Whether the connection below has asked to stop, and whether this one has. */
  #isInnerFull = false;
  #owesDrained = false;
  #isPaused = false;
  /** Whether reading waits for memory or for the next turn. */
  #isWaiting = false;
  #hasFailed = false;
  #isClosed = false;

  constructor(
    environment: Pick<Environment, "clock" | "compressors">,
    inner: Connection,
    options: CompressionOptions,
  ) {
    super();
    const { frameBytesMax = FRAME_MAX_BYTES } = options;
    this.#environment = environment;
    this.#inner = inner;
    this.#options = options;
    this.#budget = TurnBudget.of(environment.clock);
    this.#joiner = new FrameJoiner(environment.compressors, frameBytesMax);
  }

  get id(): number {
    return this.#inner.id;
  }

  get remote(): Connection["remote"] {
    return this.#inner.remote;
  }

  get path(): string {
    return this.#inner.path;
  }

  get identity(): Connection["identity"] {
    return this.#inner.identity;
  }

  get isEncrypted(): boolean {
    return this.#inner.isEncrypted;
  }

  get isOpen(): boolean {
    return !this.#isClosed && this.#inner.isOpen !== false;
  }

  get bufferedBytes(): number {
    return this.#queuedBytes + this.#inner.bufferedBytes;
  }

  /**
   * Whether any frames have not yet been passed to the underlying connection. They are lost if that
   * connection is closed.
   */
  get isCompressing(): boolean {
    return this.#queue.length > 0;
  }

  get receivedBytes(): number {
    return this.#inner.receivedBytes ?? 0;
  }

  /**
   * Starts compressing outgoing frames with this method, and accepting incoming frames that are
   * compressed with any method.
   */
  begin(method: CompressionMethod): void {
    this.#method = method;
  }

  start(handlers: ConnectionHandlers): void {
    this.#handlers = handlers;
    this.#inner.start({
      frame: (bytes) => this.#receive(bytes),
      closed: (reason) => {
        this.#drop();
        handlers.closed(reason);
      },
      drained: () => {
        this.#isInnerFull = false;
        this.#tellDrained();
      },
      ...(handlers.announced !== undefined && { announced: (bytes) => this.#announced(bytes) }),
    });
  }

  send(frame: Uint8Array): boolean {
    if (this.#isClosed) return false;
    const cutter = this.#method === undefined ? undefined : this.#cutterOf(frame);
    if (cutter === undefined && this.#queue.length === 0) {
      this.#isInnerFull = !this.#inner.send(frame);
    } else {
      this.#queuedBytes += frame.length;
      if (this.#queue.push(cutter ?? frame) === 1) this.#pump();
    }
    const isFull = this.#isInnerFull || this.bufferedBytes > SEND_BUFFER_BYTES;
    this.#owesDrained ||= isFull;
    return !isFull;
  }

  pause(): void {
    this.#isPaused = true;
    this.#inner.pause();
  }

  resume(): void {
    this.#isPaused = false;
    if (!this.#isWaiting) this.#inner.resume();
  }

  keepProcess(isNeeded: boolean): void {
    this.#inner.keepProcess?.(isNeeded);
  }

  close(mode?: "discard"): void {
    this.#isClosed = true;
    if (mode === "discard") this.#drop();
    if (this.#queue.length === 0) this.#inner.close(mode); // else after the last piece
  }

  #drop(): void {
    this.#isClosed = true;
    this.#queue = [];
    this.#queuedBytes = 0;
  }

  #cutterOf(frame: Uint8Array): FrameCutter | undefined {
    const { rangesOf, cutsLongFrames = false } = this.#options;
    const ranges = rangesOf(frame);
    const isCut = ranges.length > 0 || (cutsLongFrames && frame.length > LONG_FRAME_BYTES);
    return isCut ? new FrameCutter(frame, ranges) : undefined;
  }

  #pump(): void {
    this.#budget.isSpent(); // it counts from its first use
    do {
      if (this.#prepareNext()) return;
      this.#sendNext();
    } while (this.#queue.length > 0 && !this.#budget.isSpent());
    if (this.#queue.length > 0) this.#environment.clock.defer(() => this.#pumpOn());
  }

  #pumpOn(): void {
    if (this.#queue.length === 0) return;
    this.#pump();
    if (!this.#isClosed) this.#tellDrained();
    else if (this.#queue.length === 0) this.#inner.close();
  }

  #prepareNext(): boolean {
    const next = this.#queue[0];
    if (!(next instanceof FrameCutter)) return false;
    return next.prepare(this.#environment.compressors, this.#method!, () => this.#pumpOn());
  }

  #sendNext(): void {
    const next = this.#queue[0]!;
    let bytes: Uint8Array;
    if (next instanceof FrameCutter) {
      this.#queuedBytes -= next.remainingBytes;
      bytes = next.next(this.#environment.compressors, this.#method!);
      this.#queuedBytes += next.remainingBytes;
      if (next.remainingBytes === 0) this.#queue.shift();
    } else {
      bytes = next;
      this.#queuedBytes -= next.length;
      this.#queue.shift();
    }
    this.#isInnerFull = !this.#inner.send(bytes);
  }

  #tellDrained(): void {
    if (!this.#owesDrained || this.#isInnerFull || this.#queue.length > 0) return;
    this.#owesDrained = false;
    this.#handlers!.drained?.();
  }

  #announced(frameBytes: number): Promise<void> | undefined {
    if (this.#method === undefined) return this.#handlers!.announced!(frameBytes);
    this.#fail(badPiece("a large frame was not split into pieces"));
    // Nothing of it is read. One promise for all connections would keep each that has waited for it.
    return new Promise(() => undefined);
  }

  #receive(bytes: Uint8Array): void {
    if (this.#isClosed || this.#hasFailed) return;
    const isPiece = this.#method !== undefined && (this.#joiner.isJoining || isFramePiece(bytes));
    if (!isPiece) {
      this.#handlers!.frame(bytes);
      return;
    }
    const isFirst = !this.#joiner.isJoining;
    const frameBytes = this.#checked(() => this.#joiner.frameBytesOf(bytes));
    if (frameBytes === undefined) return;
    const isAnnounced = isFirst && frameBytes > LONG_FRAME_BYTES;
    const reserved = isAnnounced ? this.#handlers!.announced?.(frameBytes) : undefined;
    if (reserved === undefined) this.#restore(bytes);
    else this.#wait((goOn) => void reserved.then(goOn, goOn), bytes);
  }

  #restore(piece: Uint8Array): void {
    if (this.#isClosed) return;
    this.#budget.isSpent(); // it counts from its first use
    const frame = this.#checked(() => this.#joiner.add(piece));
    // One read of a socket may hold a thousand pieces of zeros.
    if (this.#budget.isSpent()) this.#wait((goOn) => this.#environment.clock.defer(goOn));
    if (frame !== undefined) this.#handlers!.frame(frame);
  }

  /**
   * Reads nothing until `until` calls back.
   *
   * @param piece Is restored then. It begins a long frame and so ends none: the owner may have paused meanwhile.
   */
  #wait(until: (goOn: () => void) => void, piece?: Uint8Array): void {
    if (this.#isClosed) return;
    this.#isWaiting = true;
    this.#inner.pause();
    until(() => {
      this.#isWaiting = false;
      if (piece !== undefined) this.#restore(piece);
      if (!this.#isPaused && !this.#isWaiting) this.#inner.resume();
    });
  }

  #checked<T>(read: () => T): T | undefined {
    try {
      return read();
    } catch (error) {
      if (!isKvsError(error)) throw error;
      this.#fail(error);
      return undefined;
    }
  }

  #fail(error: KvsError): void {
    if (this.#hasFailed) return;
    this.#hasFailed = true;
    this.#options.failed(error);
  }
}
