/**
 * The network thread: it runs the ordinary listeners, and relays their connections to `ThreadedNetwork`.
 *
 * 1. A connection is paused while the weight of its undelivered frames is beyond `OWN_WEIGHT`. It may go on to
 *    `LENT_WEIGHT` while less than `SHARED_WEIGHT` is lent to all together. So neither a pause nor a busy main thread
 *    needs a message to stop a peer.
 * 2. Each socket waits for the main thread's admission, unread. A main thread that stands still gets no new work.
 * 3. A report for each write would wake the main thread each time. It hears of a connection's progress with each of its
 *    frames, after `REPORTED_BYTES` were sent, and otherwise every `REPORT_MS`.
 */
import {
  type ByteStream,
  type CloseReason,
  type Connection,
  type HttpRequest,
  type HttpResponse,
  type ListenOptions,
  type Listener,
  type ServerTls,
  isKvsError,
} from "@kvs/env";
import { parentPort, workerData } from "node:worker_threads";
import { AcceptBatches } from "../network/accept-batches.ts";
import { type ListenerContext } from "../network/open-port.ts";
import { StreamListener } from "../network/stream-listener.ts";
import {
  type Failure,
  type MainCalls,
  OWN_WEIGHT,
  type PortSettings,
  type WorkerCalls,
  weightOf,
} from "./thread-calls.ts";
import { type Progress, ThreadChannel } from "./thread-channel.ts";
import { listenOn } from "../network/ws-listener.ts";

/** With turns of 5 ms on the main thread, one connection can bring 200 MB a second. */
const LENT_WEIGHT: number = 1 << 20;
const SHARED_WEIGHT: number = 8 << 20;
/** Far below `SEND_BUFFER_BYTES`, so that a sender that was told to stop is always reported to. */
const REPORTED_BYTES: number = 64 << 10;
/** The server looks at its connections less often. */
const REPORT_MS = 100;

type Channel = ThreadChannel<WorkerCalls, MainCalls>;

class NetworkWorker implements WorkerCalls {
  readonly #channel: Channel = new ThreadChannel<WorkerCalls, MainCalls>({
    thread: "network",
    backlog: workerData as Int32Array,
    port: parentPort!,
    calls: this,
    receive: (id, bytes) => this.#relays.get(id)?.send(bytes),
  });
  readonly #batches = new AcceptBatches(undefined);
  readonly #listeners = new Map<number, { readonly listener: Listener; silentCount: number }>();
  readonly #relays = new Map<number, Relay>();
  /** What the connections have beyond their own weight. */
  readonly #shared = { weight: 0 };
  #idCount = 0;

  start(): void {
    setInterval(() => this.#report(), REPORT_MS);
    this.#channel.tell("started");
  }

  async listen(number: number, settings: PortSettings): Promise<number | Failure> {
    const relay = (source: Connection | ByteStream): void => this.#relay(number, source);
    const options = settings as Omit<ListenOptions, "connection">;
    const context = this.#contextOf(number, settings);
    try {
      const listener = await (settings.type === "streams"
        ? StreamListener.open({ ...options, stream: relay }, context)
        : listenOn({ ...options, ...this.#httpOf(number, settings), connection: relay }, context));
      this.#listeners.set(number, { listener, silentCount: 0 });
      return listener.port;
    } catch (error) {
      if (!isKvsError(error)) return error as Error;
      const { code, message, retryable, outcome, details } = error;
      return { code, message, retryable, outcome, details };
    }
  }

  renewTls(number: number, tls: ServerTls): void {
    this.#listeners.get(number)?.listener.renewTls!(tls);
  }

  cutHttpOf(number: number, owner: string): void {
    this.#listeners.get(number)?.listener.cutHttpOf?.(owner);
  }

  async closeListener(number: number): Promise<void> {
    await this.#listeners.get(number)!.listener.close();
    this.#listeners.delete(number);
  }

  delivered(id: number, weight: number): void {
    const relay = this.#relays.get(id);
    relay?.weigh(-weight);
    if (relay?.isDone === true) this.#relays.delete(id);
  }

  reserved(id: number): void {
    this.#relays.get(id)?.reserved();
  }

  close(id: number, mode: "discard" | undefined): void {
    this.#relays.get(id)?.close(mode);
  }

  #httpOf(number: number, { hasHttp }: PortSettings): Pick<ListenOptions, "http"> {
    return hasHttp ? { http: (request) => this.#answer(number, request) } : {};
  }

  async #answer(number: number, request: HttpRequest): Promise<HttpResponse> {
    const { signal } = request;
    const id = ++this.#idCount;
    const cancel = (): void => this.#channel.tell("cancelHttp", id);
    signal?.addEventListener("abort", cancel);
    const response = await this.#channel.ask("http", number, id, { ...request, signal: undefined });
    signal?.removeEventListener("abort", cancel);
    const { streamNumber } = response;
    if (streamNumber === undefined) return response;
    const next = async (): Promise<Uint8Array | undefined> => {
      const part = await this.#channel.ask("nextPart", streamNumber);
      if (part === "failed") throw new Error("the response stream failed");
      return part;
    };
    const close = (): void => this.#channel.tell("closeStream", streamNumber);
    return { ...response, stream: { next, close } };
  }

  #contextOf(number: number, { checksRequests }: PortSettings): ListenerContext {
    const channel = this.#channel;
    const admit = async (host: string): Promise<(() => void) | undefined> => {
      const socket = ++this.#idCount;
      const isAdmitted = await channel.ask("admit", number, socket, host);
      return isAdmitted ? () => channel.tell("release", socket) : undefined;
    };
    return {
      trace: { isEnabled: () => true, event: (...event) => channel.tell("trace", ...event) },
      nextId: () => ++this.#idCount,
      batches: this.#batches,
      gate: {
        admit,
        checksRequests,
        refusalOf: (arrival) => channel.ask("refusalOf", number, arrival),
        handshake: (arrival, headers) => channel.ask("handshake", number, arrival, headers),
      },
    };
  }

  #relay(number: number, source: Connection | ByteStream): void {
    const { id, remote, identity, isEncrypted } = source;
    const isStream = "write" in source;
    const path = isStream ? "" : source.path;
    const certificateProblem = isStream ? source.certificateProblem : undefined;
    const isProxied = !isStream && source.isProxied === true;
    const peer = { remote, path, identity, isEncrypted, isProxied, certificateProblem };
    this.#channel.tell("opened", number, id, peer);
    this.#relays.set(id, new Relay(this.#channel, source, this.#shared));
  }

  #report(): void {
    for (const relay of this.#relays.values()) relay.report();
    for (const [number, open] of this.#listeners) {
      const { silentCount = 0 } = open.listener;
      if (silentCount !== open.silentCount) this.#channel.tell("silent", number, silentCount);
      open.silentCount = silentCount;
    }
  }
}

/** The network thread's end of one connection or stream. */
class Relay {
  readonly #channel: Channel;
  readonly #source: Connection | ByteStream;
  readonly #shared: { weight: number };
  /** Lets the long frames be read that were announced, in their order. */
  readonly #reservations: (() => void)[] = [];
  /** Of the frames that the main thread has not delivered, as far as it has said so. */
  #weight = 0;
  #isPaused = false;
  #isClosed = false;
  #sentBytes = 0;
  #isReportDue = false;
  /** What the main thread knows. */
  #told: Progress = [0, 0];

  constructor(channel: Channel, source: Connection | ByteStream, shared: { weight: number }) {
    this.#channel = channel;
    this.#source = source;
    this.#shared = shared;
    const receive = (bytes: Uint8Array): void => this.#receive(bytes);
    const announced = (frameBytes: number): Promise<void> => {
      channel.tell("announced", source.id, frameBytes);
      return new Promise((resolve) => void this.#reservations.push(resolve));
    };
    const closed = (reason: CloseReason): void => {
      this.#isClosed = true;
      channel.tell("closed", source.id, reason);
    };
    const handlers = { frame: receive, data: receive, announced, closed };
    source.start({ ...handlers, drained: () => this.report() });
  }

  /** Whether it has closed and holds no weight. The main thread gives back the rest after `closed`, be it none. */
  get isDone(): boolean {
    return this.#isClosed && this.#weight === 0;
  }

  send(bytes: Uint8Array): void {
    this.#sentBytes += bytes.length;
    if ("write" in this.#source) this.#source.write(bytes);
    else this.#source.send(bytes);
    if (this.#isReportDue || this.#sentBytes - this.#told[1] < REPORTED_BYTES) return;
    this.#isReportDue = true;
    setImmediate(() => this.report()); // once the socket has had the bytes
  }

  /** Adds to the weight, and pauses or resumes the connection. */
  weigh(more: number): void {
    const before = this.#weight;
    this.#weight += more;
    this.#shared.weight += Math.max(this.#weight, OWN_WEIGHT) - Math.max(before, OWN_WEIGHT);
    const mustPause =
      this.#weight > (this.#shared.weight > SHARED_WEIGHT ? OWN_WEIGHT : LENT_WEIGHT);
    if (mustPause === this.#isPaused) return;
    this.#isPaused = mustPause;
    if (mustPause) this.#source.pause();
    else this.#source.resume();
  }

  reserved(): void {
    this.#reservations.shift()!();
  }

  close(mode: "discard" | undefined): void {
    this.#source.close(mode);
  }

  report(): void {
    this.#isReportDue = false;
    const progress = this.#progress;
    if (progress[0] === this.#told[0] && progress[1] === this.#told[1]) return;
    this.#told = progress;
    this.#channel.tell("progress", this.#source.id, progress);
  }

  get #progress(): Progress {
    const source = this.#source;
    return ["write" in source ? 0 : source.receivedBytes!, this.#sentBytes - source.bufferedBytes];
  }

  #receive(bytes: Uint8Array): void {
    this.weigh(weightOf(bytes)); // first: a long frame is empty once it is sent
    this.#told = this.#progress;
    this.#channel.send(this.#source.id, bytes, this.#told);
  }
}

new NetworkWorker().start();
