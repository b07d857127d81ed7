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
 * The forms of answers that hold keys, values and documents. A form that administration uses too is left out, and so are
 * the steps of a copy, whose pages hold every database and the accounts.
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
  /** The client has sent a bad piece. */
  readonly failed: (error: KvsError) => void;
}

/** The compression of one client's connection: each long answer with data, alone. Errors and all others stay plain. */
export class AnswerCompression {
  /** Stands in for the connection that was given. */
  readonly connection: CompressedConnection;
  readonly #method: CompressionMethod;
  #isOn = false;
  /** Of the frame that is being written. */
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

  /** The server's method, if the client has offered it. */
  choose(offered: readonly string[] = []): CompressionMethod | undefined {
    return offered.includes(this.#method) ? this.#method : undefined;
  }

  /** Call it when the frame with the welcome is complete: the client reads that one before it knows the method. */
  begin(): void {
    this.#isOn = true;
    this.connection.begin(this.#method);
  }

  /**
   * @param form Has written the answer that `writer` has just ended, or its items.
   * @param fed The message for a follower with which that answer ends. It names its own ranges.
   */
  noteAnswer({ messageFrom, sizeBytes }: FrameWriter, form: object, fed?: FeedMessage): void {
    if (fed?.ranges !== undefined && this.#isOn) {
      const at = sizeBytes - fed.bytes.length;
      for (const [from, to] of fed.ranges) this.#ranges.push([at + from, at + to]);
    }
    const isLong = sizeBytes - messageFrom >= COMPRESSED_BYTES_MIN;
    if (isLong && this.#isOn && DATA_ANSWERS.has(form)) this.#ranges.push([messageFrom, sizeBytes]);
  }

  /** The answers since the last call are in this frame. */
  noteFrame(frame: Uint8Array): void {
    if (this.#ranges.length === 0) return;
    this.#unsent.push({ frame, ranges: this.#ranges });
    this.#ranges = [];
  }
}
