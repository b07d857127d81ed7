/**
 * One end of the channel between the main thread and the network thread. It carries calls and the bytes of connections.
 *
 *   message   [items, bytes]
 *   items     id, length, receivedBytes, writtenBytes   the next `length` of `bytes` belong to connection `id`
 *             { name, parameters, question? }           a call; with `question` it is answered
 *             { question, answer }
 *
 * 1. Items arrive in the order in which they were given, and those of one turn in one message. A message costs each
 *    side about as much as a call of a socket, so the gain grows with the frames that share one.
 * 2. A message has at most `MESSAGE_BYTES`, or one longer frame alone. A frame that is kept holds no more memory than that.
 * 3. Messages that come during a turn wait for its end. Node.js would deliver up to 1,000 in a row, with no timer between.
 *    The main thread reads at once all that had come before: Raft defers its ticks so that heartbeats are read first.
 * 4. The network thread blocks while more than `BACKLOG_BYTES` of its messages are unread, as the sockets would stand
 *    still on a busy main thread. The main thread never blocks, so the two cannot wait for each other.
 */
import { LONG_FRAME_BYTES } from "@kvs/env/internal";
import type { MessagePort, Worker } from "node:worker_threads";

const MESSAGE_BYTES: number = LONG_FRAME_BYTES;
/** More than the main thread works off in a turn. */
const BACKLOG_BYTES: number = 8 << 20;
/** What an item counts in the backlog. */
const ITEM_BYTES = 64;

/** How far a connection has come, from its start. The main thread knows nothing new, and sends zeros. */
export type Progress = readonly [receivedBytes: number, writtenBytes: number];

/** Functions whose parameters and results can be cloned. */
type Calls<T> = { readonly [Name in keyof T]: (...parameters: never[]) => unknown };

type Item =
  | number
  | { readonly name: string; readonly parameters: unknown[]; readonly question?: number }
  | { readonly question: number; readonly answer: unknown };
type Message = readonly [items: readonly Item[], bytes: ArrayBuffer];

export interface ChannelEnd<Own> {
  readonly thread: "main" | "network";
  /** One number that both ends share: the unread bytes of the network thread's messages. */
  readonly backlog: Int32Array;
  readonly port: MessagePort | Worker;
  /** What the other end may call. */
  readonly calls: Own;
  /** Receives what the other end gave to `send`. */
  readonly receive: (id: number, bytes: Uint8Array, progress: Progress) => void;
}

export class ThreadChannel<Own extends Calls<Own>, Other extends Calls<Other>> {
  readonly #end: ChannelEnd<Own>;
  readonly #bytes = new Uint8Array(MESSAGE_BYTES);
  readonly #questions = new Map<number, (answer: never) => void>();
  #questionCount = 0;
  #items: Item[] = [];
  #byteCount = 0;
  /** Messages that wait for the end of this turn; `undefined` until its first has come. */
  #waiting: Message[] | undefined;
  /** What is still unread of the backlog with which this turn began. */
  #dueBytes = 0;

  constructor(end: ChannelEnd<Own>) {
    this.#end = end;
    end.port.on("message", (message: Message) => this.#arrive(message));
    end.port.on("messageerror", (error: Error) => {
      throw error; // without that message, the other end would wait for ever
    });
  }

  /** The main thread copies the bytes, which it may send to others, too. The network thread gives long ones away. */
  send(id: number, bytes: Uint8Array, progress: Progress = [0, 0]): void {
    const { length } = bytes;
    if (this.#byteCount + length > MESSAGE_BYTES) this.flush();
    if (length > MESSAGE_BYTES) {
      const isOwn = this.#end.thread === "network" && length === bytes.buffer.byteLength;
      const buffer = (isOwn ? bytes : new Uint8Array(bytes)).buffer as ArrayBuffer;
      this.#post([[id, length, ...progress], buffer], [buffer]);
      return;
    }
    this.#bytes.set(bytes, this.#byteCount);
    this.#byteCount += length;
    this.#add(id);
    this.#items.push(length, progress[0], progress[1]);
  }

  tell<Name extends keyof Other & string>(
    name: Name,
    ...parameters: Parameters<Other[Name]>
  ): void {
    this.#add({ name, parameters });
  }

  ask<Name extends keyof Other & string>(
    name: Name,
    ...parameters: Parameters<Other[Name]>
  ): Promise<Awaited<ReturnType<Other[Name]>>> {
    const question = this.#questionCount++;
    this.#add({ name, parameters, question });
    return new Promise((resolve) => void this.#questions.set(question, resolve));
  }

  /** Sends at once what was gathered. */
  readonly flush = (): void => {
    if (this.#items.length === 0) return;
    const message: Message = [this.#items, this.#bytes.buffer.slice(0, this.#byteCount)];
    this.#items = [];
    this.#byteCount = 0;
    this.#post(message, []);
  };

  #post(message: Message, moved: ArrayBuffer[]): void {
    const { thread, backlog, port } = this.#end;
    if (thread === "network") {
      for (let bytes; (bytes = Atomics.load(backlog, 0)) > BACKLOG_BYTES;)
        Atomics.wait(backlog, 0, bytes);
      Atomics.add(backlog, 0, bytesOf(message));
    }
    port.postMessage(message, moved);
  }

  #add(item: Item): void {
    if (this.#items.push(item) > 1) return;
    // Answers leave before the rest of the main thread's turn. The network thread first reads all its sockets.
    if (this.#end.thread === "main") process.nextTick(this.flush);
    else setImmediate(this.flush);
  }

  #arrive(message: Message): void {
    const waiting = this.#waiting ?? this.#beginTurn(message);
    if (this.#dueBytes <= 0) waiting.push(message);
    else {
      this.#dueBytes -= bytesOf(message);
      this.#read(message);
    }
  }

  #beginTurn(first: Message): Message[] {
    const { thread, backlog } = this.#end;
    const waiting: Message[] = [];
    this.#waiting = waiting;
    this.#dueBytes = thread === "main" ? Atomics.load(backlog, 0) : bytesOf(first);
    setImmediate(() => {
      this.#waiting = undefined;
      for (const each of waiting) this.#read(each);
    });
    return waiting;
  }

  #read(message: Message): void {
    const { thread, backlog, receive } = this.#end;
    if (thread === "main" && Atomics.sub(backlog, 0, bytesOf(message)) > BACKLOG_BYTES) {
      Atomics.notify(backlog, 0);
    }
    const [items, buffer] = message;
    let offset = 0;
    for (let at = 0; at < items.length; at++) {
      const item = items[at]!;
      if (typeof item === "number") {
        const length = items[++at] as number;
        const progress = [items[++at], items[++at]] as [number, number];
        receive(item, new Uint8Array(buffer, offset, length), progress);
        offset += length;
      } else if ("name" in item) this.#call(item.name, item.parameters, item.question);
      else {
        this.#questions.get(item.question)!(item.answer as never);
        this.#questions.delete(item.question);
      }
    }
  }

  #call(name: string, parameters: unknown[], question: number | undefined): void {
    const result = this.#end.calls[name as keyof Own](...(parameters as never[]));
    if (question === undefined) return;
    void Promise.resolve(result).then((answer) => this.#add({ question, answer }));
  }
}

function bytesOf([items, buffer]: Message): number {
  return buffer.byteLength + items.length * ITEM_BYTES;
}
