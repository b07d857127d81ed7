/**
 * The bytes of a gateway's connection, with the memory and the time that they may take.
 *
 * 1. The stream is paused while a long frame's worth of bytes is unread. Below that it is read even during a command, so
 *    that the end of the connection is noticed.
 * 2. A long message holds memory from its header to `release`, and an answer until the system has taken it.
 * 3. The time for which the server does not read never counts against the client.
 * 4. A connection that ends amid a long message is reset. After an orderly end, MongoDB's driver for Node.js waits for ever to send
 *    the rest: `writeCommand` in its cmap/connection.ts awaits only the events `drain` and `error`.
 */
import { concatBytes } from "@kvs/codec/internal";
import {
  type ByteStream,
  type CancelSignal,
  CancelSource,
  type Environment,
  LONG_FRAME_BYTES,
  ManyFields,
  type Reservation,
} from "@kvs/env/internal";
import { type ServerLimits } from "../base/server-limits.ts";
import {
  FrameReservation,
  reservedBytesFor,
  requestTooLongError,
} from "../connection/frame-reservation.ts";
import { type Owner } from "../limits/owners.ts";

const NOTHING = new Uint8Array(0);
/** An answer is written in pieces, because only whole pieces show that a slow client reads. */
const PIECE_BYTES: number = 256 << 10;

export class MeteredStream extends ManyFields {
  /** Of the current message. */
  takenBytes = 0;
  /** Of the connection's login. */
  owner: Owner | undefined = undefined;
  readonly #environment: Environment;
  readonly #stream: ByteStream;
  readonly #tell: () => void;
  readonly #gone = new CancelSource();
  #unread: Uint8Array = NOTHING;
  #isPaused = false;
  /** When the server hung up. */
  #endedMs: number | undefined;
  /** What the one call that waits is waiting for, and how it is woken. */
  #awaited: "bytes" | "room" | undefined;
  #wake: (() => void) | undefined;
  /** When the client last made enough progress, and the bytes that have come since. */
  #progressMs = 0;
  #progressBytes = 0;
  #reservation: FrameReservation | undefined;
  /** Whether a long message has begun, and its command has not. */
  #isArriving = false;

  /** @param grown Is told how many bytes are unread and unsent, whenever more have come or were written. */
  constructor(environment: Environment, stream: ByteStream, grown: (heldBytes: number) => void) {
    super();
    this.#tell = () => grown(this.#unread.length + stream.bufferedBytes);
    this.#environment = environment;
    this.#stream = stream;
    stream.start({
      data: (chunk) => this.#receive(chunk),
      drained: () => this.#wakeFrom("room"),
      closed: () => this.#stop(),
    });
  }

  /** Set when the connection has closed, or the server has hung up. */
  get signal(): CancelSignal {
    return this.#gone.signal;
  }

  get isEnded(): boolean {
    return this.#endedMs !== undefined;
  }

  /** Whether it holds memory that is freed once the client has finished what it has begun. */
  get hasLongMessage(): boolean {
    return this.#reservation?.missingBytes === 0 && this.#awaited !== "room";
  }

  peek(count: number): Uint8Array | undefined | Promise<Uint8Array | undefined> {
    if (this.#unread.length >= count) return this.#unread;
    if (this.signal.aborted) return undefined;
    if (!this.#isInMessage()) this.#noteProgress();
    return this.#waitFor("bytes").then(() => this.peek(count));
  }

  take(bytesMax: number): Uint8Array {
    const unread = this.#unread;
    const isAll = bytesMax >= unread.length;
    const taken = isAll ? unread : unread.subarray(0, bytesMax);
    this.#unread = isAll ? NOTHING : unread.subarray(bytesMax);
    if (this.takenBytes === 0) this.#noteProgress();
    this.takenBytes += taken.length;
    this.#regulate();
    return taken;
  }

  /** @throws {KvsError} `MEMORY_LIMIT`. */
  reserve(messageBytes: number): Promise<void> | undefined {
    const { memory, clock } = this.#environment;
    this.#isArriving = messageBytes > LONG_FRAME_BYTES;
    if (memory === undefined || !this.#isArriving) return undefined;
    if (messageBytes > memory.limitBytes) throw requestTooLongError(messageBytes, memory);
    const arrive = (taken: Reservation): void => {
      this.#reservation = new FrameReservation(memory, taken, messageBytes, clock.monotonicMs());
      this.#noteProgress();
    };
    // Once the client has gone, no more of the message comes.
    const bytes = reservedBytesFor(messageBytes, memory);
    return memory.take(bytes, this.signal, this.owner?.name).then(arrive, () => undefined);
  }

  /**
   * Waits until a command has the memory that it needs: what a slow message has given up, or else until neither the budget
   * nor the owner's share is exceeded, as they are by answers that nobody reads.
   *
   * @throws {KvsError} `MEMORY_LIMIT`.
   */
  untilMemory(): Promise<unknown> | undefined {
    const { memory } = this.#environment;
    const reservation = this.#reservation;
    this.#isArriving = false;
    if (memory === undefined) return undefined;
    if (reservation === undefined) {
      const owner = this.owner?.answersName;
      if (memory.fits(0, owner)) return undefined;
      return memory.take(0, this.signal, owner).catch(() => undefined);
    }
    reservation.requireFit();
    const { missingBytes } = reservation;
    if (missingBytes === 0) return undefined;
    // The last command of a client that has gone is still executed, unless the server has hung up.
    const overdraw = (): void => {
      if (!this.isEnded) reservation.complete(memory.charge(missingBytes));
    };
    return memory
      .take(missingBytes, this.signal)
      .then((rest) => reservation.complete(rest), overdraw);
  }

  /** Gives back the memory of the current message. */
  release(): void {
    this.#reservation?.release();
    this.#reservation = undefined;
    this.#isArriving = false;
    this.takenBytes = 0;
  }

  send(bytes: Uint8Array): Promise<void> | undefined {
    if (this.signal.aborted) return undefined;
    if (bytes.length > PIECE_BYTES) return this.sendLong([bytes], bytes.length);
    const hasRoom = this.#stream.write(bytes);
    this.#tell();
    return hasRoom || this.isEnded ? undefined : this.#untilRoom();
  }

  /**
   * Sends the parts of one answer, which have `totalBytes` together.
   *
   * @param onSent As for `ByteStream.write`, of all parts.
   */
  async sendLong(
    parts: readonly Uint8Array[],
    totalBytes: number,
    onSent?: () => void,
  ): Promise<void> {
    let leftBytes = totalBytes;
    const unsent = this.#environment.memory?.charge(totalBytes, this.owner?.answersName);
    for (const part of parts) {
      for (let at = 0; at < part.length && !this.signal.aborted; at += PIECE_BYTES) {
        const piece = part.subarray(at, at + PIECE_BYTES);
        leftBytes -= piece.length;
        if (!this.#stream.write(piece, leftBytes === 0 ? onSent : undefined))
          await this.#untilRoom();
      }
    }
    unsent?.release();
  }

  /** Sends what is queued, and closes; but see rule 4. */
  end(): void {
    if (this.isEnded) return;
    this.#endedMs = this.#environment.clock.monotonicMs();
    this.#unread = NOTHING;
    this.#stream.close(this.#isArriving ? "discard" : undefined);
    this.#stop();
  }

  discard(): void {
    this.end();
    this.#stream.close("discard");
  }

  /**
   * Says for what the client has taken too long, if it has. Called a few times a second.
   *
   * @param idleMs How long it may be silent between messages.
   */
  sweep(nowMs: number, limits: ServerLimits, idleMs: number): string | undefined {
    const waitedMs = nowMs - this.#progressMs;
    if (this.#awaited === undefined) return undefined;
    if (this.#awaited === "room") {
      return waitedMs >= limits.slowReaderMs ? "the client to read its response" : undefined;
    }
    if (!this.#isInMessage()) return waitedMs >= idleMs ? "a message from the client" : undefined;
    this.#reservation?.shrinkIfSlow(nowMs);
    return waitedMs >= limits.frameTimeoutMs ? "the rest of a message from the client" : undefined;
  }

  #isInMessage(): boolean {
    return this.takenBytes + this.#unread.length > 0;
  }

  #untilRoom(): Promise<void> {
    this.#noteProgress();
    return this.#waitFor("room");
  }

  #receive(chunk: Uint8Array): void {
    if (this.isEnded) return;
    this.#progressBytes += chunk.length;
    if (!this.#isInMessage() || this.#progressBytes >= LONG_FRAME_BYTES) {
      if (this.#awaited === "bytes") this.#noteProgress();
    }
    this.#unread = this.#unread.length === 0 ? chunk : concatBytes([this.#unread, chunk]);
    this.#tell();
    if (this.#awaited === "bytes") this.#wakeFrom("bytes");
    else this.#regulate();
  }

  #regulate(): void {
    const mustPause = this.#unread.length >= LONG_FRAME_BYTES;
    if (mustPause === this.#isPaused) return;
    this.#isPaused = mustPause;
    if (mustPause) this.#stream.pause();
    else this.#stream.resume();
  }

  #noteProgress(): void {
    this.#progressMs = this.#environment.clock.monotonicMs();
    this.#progressBytes = 0;
  }

  #waitFor(awaited: "bytes" | "room"): Promise<void> {
    this.#awaited = awaited;
    return new Promise((resolve) => (this.#wake = resolve));
  }

  #wakeFrom(awaited: "bytes" | "room" | undefined): void {
    if (awaited !== this.#awaited) return;
    this.#awaited = undefined;
    this.#wake?.();
  }

  #stop(): void {
    this.#gone.cancel();
    this.#wakeFrom(this.#awaited);
  }
}
