/**
 * One logged-in connection to one node. `@kvs/client` does not fit here, because it follows hints to the leader and
 * repeats requests. A stream reader must stay with the node that it has chosen, and may contact only configured
 * addresses.
 */
import {
  type ClientTls,
  CompressedConnection,
  type Connection,
  type Environment,
  KvsError,
  RELEASE,
  type Timer,
  ignoreFailure,
  isKvsError,
  scheduleUpkeep,
} from "@kvs/env/internal";
import {
  type Credentials,
  DEFAULT_DATABASE,
  FrameReader,
  FrameWriter,
  NO_REQUEST,
  PROTOCOL_VERSION,
  RequestCode,
  ResponseStatus,
  WIRE_PATH,
  type Welcome,
  helloDocument,
  readError,
  checkServerRelease,
  readWelcome,
} from "@kvs/protocol/internal";

const CONNECT_MS = 3000;
const TICK_MS = 1000;
/**
 * While an answer is due and nothing arrives, the link sends a ping after `PING_TICKS`, and closes after
 * `SILENT_TICKS`.
 */
const PING_TICKS = 2;
const SILENT_TICKS = 6;
/** An unused link closes after this many ticks, which is before the server would close it. */
const UNUSED_TICKS = 30;
const TIMEOUT_MS = 10_000;
/**
 * The server answers every request by its deadline. If the answer is this many ticks late, the request or the answer
 * was lost.
 */
const LATE_TICKS = 5;
/**
 * A tick in which this much arrives does not count towards deadlines. On a slow link, the answer may be queued behind
 * pages.
 */
const BUSY_BYTES: number = 16 << 10;

export interface LinkRequest<T> {
  readonly code: number;
  readonly fields: number;
  readonly write: (frame: FrameWriter) => void;
  readonly read: (reader: FrameReader) => T;
  /** The server's deadline for it. Default: 10,000. */
  readonly timeoutMs?: number | undefined;
}

interface Pending extends PromiseWithResolvers<unknown> {
  readonly read: (reader: FrameReader) => unknown;
  readonly dueTick: number;
}

export class NodeLink {
  /** The round trip of the first HELLO. */
  roundTripMs = 0;
  readonly #environment: Environment;
  readonly #address: string;
  readonly #connection: CompressedConnection;
  readonly #pending = new Map<number, Pending>();
  readonly #frame = new FrameWriter();
  #lastId = 0;
  #isGreeted = false;
  #receivedBytes = 0;
  /**
   * Ticks since the last byte from the server. The link counts ticks, not time, so that a pause of this process does
   * not make the server look silent.
   */
  #silentTicks = 0;
  /** Ticks in which the link was not busy. */
  #tickCount = 0;
  #timer: Timer;
  #failure: KvsError | undefined;

  private constructor(environment: Environment, address: string, connection: Connection) {
    this.#environment = environment;
    this.#address = address;
    const failed = (error: KvsError): void => this.close(error);
    this.#connection = new CompressedConnection(environment, connection, {
      rangesOf: () => [],
      failed,
    });
    this.#connection.start({
      frame: (bytes) => this.#receive(bytes),
      closed: (reason) => failed(lost(`the connection closed: ${reason}`)),
    });
    this.#timer = scheduleUpkeep(environment.clock, TICK_MS, () => this.#tick());
  }

  /** @param address Host and port. @throws {KvsError} as `Network.connect`. */
  static async connect(
    environment: Environment,
    address: string,
    tls: ClientTls | undefined,
  ): Promise<NodeLink> {
    const url = `${tls === undefined ? "ws" : "wss"}://${address}${WIRE_PATH}`;
    const options = { timeoutMs: CONNECT_MS, ...(tls && { tls }) };
    return new NodeLink(environment, address, await environment.network.connect(url, options));
  }

  get isOpen(): boolean {
    return this.#failure === undefined;
  }

  /** Sends one HELLO of a login. @throws {KvsError} what the server refuses it with; as `checkServerRelease`. */
  async hello(client: string, credentials: Credentials | undefined): Promise<Welcome> {
    const { clock } = this.#environment;
    const hello = {
      versions: [PROTOCOL_VERSION],
      database: DEFAULT_DATABASE,
      client,
      release: RELEASE,
      credentials,
    };
    const beganMs = clock.monotonicMs();
    const welcome = await this.ask({
      code: RequestCode.HELLO,
      fields: 1,
      write: (frame) => frame.message(helloDocument({ ...hello, compression: ["fast", "zstd"] })),
      read: (reader) => {
        const found = readWelcome(reader.bytes());
        if (found.compression !== undefined) this.#connection.begin(found.compression);
        return found;
      },
    });
    this.roundTripMs ||= clock.monotonicMs() - beganMs;
    if (welcome.challenge === undefined) checkServerRelease(welcome, this.#address);
    this.#isGreeted = welcome.challenge === undefined;
    return welcome;
  }

  /**
   * Sends a request. All requests of one turn leave in one frame.
   *
   * @throws {KvsError} the server's refusal; `CONNECTION_LOST`.
   */
  ask<T>({ code, fields, write, read, timeoutMs = TIMEOUT_MS }: LinkRequest<T>): Promise<T> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    if (this.#pending.size === 0) this.#silentTicks = 0;
    if (this.#frame.count === 0) this.#environment.clock.defer(() => this.#flush());
    this.#lastId = (this.#lastId % 0xffff_fffe) + 1;
    this.#frame.beginRequest(fields, this.#lastId, code, timeoutMs);
    write(this.#frame);
    this.#frame.end();
    const dueTick = this.#tickCount + timeoutMs / TICK_MS + LATE_TICKS;
    const { promise, resolve, reject } = Promise.withResolvers<unknown>();
    const pending = { promise, resolve, reject, read, dueTick };
    this.#pending.set(this.#lastId, pending);
    if (this.#frame.isFull) this.#flush();
    return pending.promise as Promise<T>;
  }

  close(reason: KvsError = lost("the connection was closed")): void {
    if (this.#failure !== undefined) return;
    this.#failure = reason;
    this.#timer.cancel();
    this.#connection.close("discard");
    for (const pending of this.#pending.values()) pending.reject(reason);
    this.#pending.clear();
  }

  #flush(): void {
    if (this.isOpen && this.#frame.count > 0) this.#connection.send(this.#frame.take());
  }

  #receive(bytes: Uint8Array): void {
    this.#silentTicks = 0;
    try {
      const reader = new FrameReader(bytes);
      while (this.isOpen && reader.next()) {
        const pending = this.#pending.get(reader.id);
        if (reader.code === ResponseStatus.OK) pending?.resolve(pending.read(reader));
        else if (reader.id === NO_REQUEST) this.close(readError(reader));
        else pending?.reject(readError(reader));
        this.#pending.delete(reader.id);
      }
    } catch (error) {
      if (!isKvsError(error)) throw error;
      this.close(error);
    }
  }

  #tick(): void {
    const { receivedBytes } = this.#connection;
    this.#silentTicks = receivedBytes > this.#receivedBytes ? 0 : this.#silentTicks + 1;
    if (receivedBytes - this.#receivedBytes < BUSY_BYTES) this.#tickCount++;
    this.#receivedBytes = receivedBytes;
    for (const { dueTick } of this.#pending.values()) {
      if (this.#tickCount > dueTick) return this.close(lost("a request to the source timed out"));
    }
    const isDue = this.#pending.size > 0;
    if (this.#silentTicks >= (isDue ? SILENT_TICKS : UNUSED_TICKS)) {
      return this.close(lost(`the source has sent nothing for ${this.#silentTicks} s`));
    }
    if (isDue && this.#isGreeted && this.#silentTicks === PING_TICKS) {
      const ping = { code: RequestCode.PING, fields: 0, write: nothing, read: nothing };
      this.ask(ping).catch(ignoreFailure);
    }
    this.#timer = scheduleUpkeep(this.#environment.clock, TICK_MS, () => this.#tick());
  }
}

/** The outcome is unknown, because a request that was sent may have been executed. */
function lost(message: string): KvsError {
  return new KvsError("CONNECTION_LOST", message, { outcome: "unknown" });
}

function nothing(): void {}
