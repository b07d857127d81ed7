import { FRAME_TARGET_BYTES, FrameWriter, type RequestKind } from "@kvs/protocol/internal";
import { type Channel } from "./channel.ts";

/**
 * Buffers requests that are bound to one connection: those of cursors and transactions, and the
 * client's own. The requests of one turn are sent in order, in one frame per connection.
 */
export class PinnedFrames {
  readonly #writers = new Map<Channel, FrameWriter>();
  readonly #deliver: (channel: Channel, frame: Uint8Array) => void;

  constructor(deliver: (channel: Channel, frame: Uint8Array) => void) {
    this.#deliver = deliver;
  }

  /** Begins a request; its fields follow, then `end`, or `abort`. */
  begin(
    channel: Channel,
    kind: RequestKind,
    options: { readonly fields: number; readonly id: number; readonly timeoutMs: number },
  ): FrameWriter {
    let writer = this.#writers.get(channel);
    if (writer === undefined) {
      writer = new FrameWriter();
      this.#writers.set(channel, writer);
    }
    if (writer.isFull) this.#send(channel, writer);
    writer.beginRequest(options.fields, options.id, kind.code, options.timeoutMs);
    return writer;
  }

  abort(channel: Channel): void {
    this.#writers.get(channel)?.abort();
  }

  /** Ends the request that was begun. @returns Its length in bytes. */
  end(channel: Channel): number {
    const writer = this.#writers.get(channel)!;
    writer.end();
    const bytes = writer.sizeBytes - writer.messageFrom;
    if (writer.sizeBytes >= FRAME_TARGET_BYTES) this.#send(channel, writer);
    return bytes;
  }

  /** Sends the requests buffered for this connection. @returns Whether there were any. */
  flushOn(channel: Channel): boolean {
    const writer = this.#writers.get(channel);
    if (writer === undefined || writer.count === 0) return false;
    this.#send(channel, writer);
    return true;
  }

  flush(): void {
    for (const [channel, writer] of this.#writers) this.#send(channel, writer);
  }

  /** Discards the buffer of a lost connection. */
  forget(channel: Channel): void {
    this.#writers.delete(channel);
  }

  #send(channel: Channel, writer: FrameWriter): void {
    if (writer.count === 0) return;
    const frame = writer.take();
    if (channel.isAlive) this.#deliver(channel, frame); // otherwise its requests fail as lost
  }
}
