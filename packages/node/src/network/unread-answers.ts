/**
 * Bounds the answers of one port that the system has not taken yet. One socket can bring hundreds of requests at once, and some
 * need no login, so a peer that reads nothing could fill the memory with their answers. A streamed answer is not counted here,
 * because its handler counts it.
 *
 * A socket is closed if it holds more than half of the bound. If all together exceed the bound, the socket is closed that has
 * had unread answers for the longest.
 */
import type { ServerResponse } from "node:http";
import { type Socket } from "node:net";

const UNREAD_MAX_BYTES: number = 64 << 20;
/** What the objects of a request and of its answer take. A shorter answer that is alone on its socket is not counted. */
const ANSWER_MIN_BYTES: number = 4 << 10;
/** A server that bounds its memory streams longer answers. Any other handler may send one of any length. */
const ANSWER_MAX_BYTES: number = 256 << 10;

interface Reader {
  bytes: number;
  readonly forget: () => void;
}

export class UnreadAnswers {
  /** The one that has had unread answers for the longest comes first. */
  readonly #readers = new Map<Socket, Reader>();
  #bytes = 0;

  /** Call it after the answer was written. It may close sockets, that of the answer too. */
  note(response: ServerResponse): void {
    const isQueued = response.socket === null;
    if (!isQueued && response.writableLength <= ANSWER_MIN_BYTES) return;
    const { socket } = response.req;
    if (socket.destroyed) return;
    const bytes = Math.min(Math.max(response.writableLength, ANSWER_MIN_BYTES), ANSWER_MAX_BYTES);
    const reader = this.#readers.get(socket) ?? this.#add(socket);
    reader.bytes += bytes;
    this.#bytes += bytes;
    response.once("finish", () => {
      if (this.#readers.get(socket) !== reader) return;
      reader.bytes -= bytes;
      this.#bytes -= bytes;
      if (reader.bytes === 0) reader.forget();
    });
    if (reader.bytes > UNREAD_MAX_BYTES / 2) this.#close(socket);
    while (this.#bytes > UNREAD_MAX_BYTES) this.#close(this.#readers.keys().next().value!);
  }

  /** An answer that waits behind another is not told when its socket closes. */
  #add(socket: Socket): Reader {
    const forget = (): void => {
      socket.off("close", forget);
      this.#readers.delete(socket);
      this.#bytes -= reader.bytes;
    };
    const reader: Reader = { bytes: 0, forget };
    socket.on("close", forget);
    this.#readers.set(socket, reader);
    return reader;
  }

  #close(socket: Socket): void {
    this.#readers.get(socket)!.forget();
    socket.destroy();
  }
}
