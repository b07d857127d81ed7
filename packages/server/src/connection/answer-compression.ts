import {
  COMPRESSED_BYTES_MIN,
  CompressedConnection,
  type CompressibleRange,
  type CompressionMethod,
  type Connection,
  type Environment,
  type KvsError,
} from "@kvs/env/internal";
import { type FeedMessage, type FrameWriter, REQUEST_FORMATS } from "@kvs/protocol/internal";

/**
 * The response formats that hold keys, values and documents. A format that administration also uses
 * is left out. So are the steps of a copy, whose pages hold every database and the accounts.
 */
const DATA_ANSWERS: ReadonlySet<object> = (() => {
  const formats = Object.values(REQUEST_FORMATS);
  const answers = new Set<object>(formats.map(({ answer }) => answer));
  for (const { scope, answer } of formats) {
    if (scope !== "data" && scope !== "transaction") answers.delete(answer);
  }
  return answers;
})();

const NO_RANGES: readonly CompressibleRange[] = [];

export interface AnswerCompressionOptions {
  readonly method: CompressionMethod;
  readonly frameBytesMax: number;
  /** Called if the client has sent data that cannot be decompressed. */
  readonly failed: (error: KvsError) => void;
}

/** Compresses each long response with data separately. Errors and other responses stay plain. */
export class AnswerCompression {
  /** Wraps the connection that was given. All frames must be sent through it. */
  readonly connection: CompressedConnection;
  readonly #method: CompressionMethod;
  #isOn = false;
  /** The byte ranges to compress in the frame that is being written. */
  #ranges: CompressibleRange[] = [];
  /** The frames with ranges that are not sent yet, in order. The outbox bounds them. */
  readonly #unsent: { readonly frame: Uint8Array; readonly ranges: CompressibleRange[] }[] = [];

  constructor(environment: Environment, inner: Connection, options: AnswerCompressionOptions) {
    const { method, frameBytesMax, failed } = options;
    const rangesOf = (frame: Uint8Array): readonly CompressibleRange[] =>
      this.#unsent[0]?.frame === frame ? this.#unsent.shift()!.ranges : NO_RANGES;
    this.#method = method;
    this.connection = new CompressedConnection(environment, inner, {
      rangesOf,
      failed,
      frameBytesMax,
    });
  }

  /** Returns the server's method, if the client has offered it. */
  choose(offered: readonly string[] = []): CompressionMethod | undefined {
    return offered.includes(this.#method) ? this.#method : undefined;
  }

  /** Call it after flushing the welcome, from which the client first learns the method. */
  begin(): void {
    this.#isOn = true;
    this.connection.begin(this.#method);
  }

  /**
   * Marks what may be compressed in the response that has just been written to the frame.
   *
   * @param form The format of the response, or of its items.
   * @param feed The message of the commit stream that ends the response. It lists its own ranges.
   */
  noteAnswer({ messageFrom, sizeBytes }: FrameWriter, form: object, feed?: FeedMessage): void {
    if (feed?.ranges !== undefined && this.#isOn) {
      const at = sizeBytes - feed.bytes.length;
      for (const [from, to] of feed.ranges) this.#ranges.push([at + from, at + to]);
    }
    const isLong = sizeBytes - messageFrom >= COMPRESSED_BYTES_MIN;
    if (isLong && this.#isOn && DATA_ANSWERS.has(form)) this.#ranges.push([messageFrom, sizeBytes]);
  }

  /** Assigns the ranges that were marked since the last call to this finished frame. */
  noteFrame(frame: Uint8Array): void {
    if (this.#ranges.length === 0) return;
    this.#unsent.push({ frame, ranges: this.#ranges });
    this.#ranges = [];
  }
}
