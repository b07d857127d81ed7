/**
 * A connection between two processes of a shared folder: frames on a local stream.
 *
 *   frame   = length (4, little-endian) bytes
 *   joiner  → nonce (17) HMAC(secret, 1 nonce)        the first byte of the nonce is the purpose
 *   owner   → HMAC(secret, 2 nonce)
 *
 * After these two frames, the wire protocol follows, or an answer about the backup. Each side has proved that it knows the
 * secret in the folder's note, which is new for each owner.
 * Until then a peer can send only a short frame, and gets nothing but the proof.
 */
import { concatBytes } from "@kvs/codec/internal";
import {
  type ByteStream,
  type Clock,
  type CloseReason,
  type Connection,
  type ConnectionHandlers,
  type Environment,
  FRAME_MAX_BYTES,
  KvsError,
  LONG_FRAME_BYTES,
  ManyFields,
  hashesOf,
  scheduleUpkeep,
} from "@kvs/env/internal";
import { WIRE_PATH } from "@kvs/protocol/internal";

const LENGTH_BYTES = 4;
const NONCE_BYTES = 17;
const FIRST_FRAME_BYTES_MAX = 64;
const JOINER: Uint8Array = Uint8Array.of(1);
const OWNER: Uint8Array = Uint8Array.of(2);
/** The peer's event loop may be busy. Whoever gives up tries again. */
const PROOF_TIMEOUT_MS = 5000;

/** By their numbers in the nonce. */
const PURPOSES = ["wire", "status", "flush", "take"] as const;
export type Purpose = (typeof PURPOSES)[number];

/**
 * The joiner's side. Call it in the turn in which the stream was handed out.
 *
 * @param secretOf Asked only now, when somebody is known to listen, because it may call a key service.
 * @throws {KvsError} `NET_REFUSED` (retryable); what `secretOf` throws.
 */
export async function greetOwner(
  environment: Environment,
  stream: ByteStream,
  secretOf: () => Promise<Uint8Array>,
  purpose: Purpose = "wire",
): Promise<Connection> {
  const hashes = hashesOf(environment);
  const connection = new LocalConnection(environment.clock, stream);
  try {
    const secret = await secretOf();
    const nonce = environment.random.fill(new Uint8Array(NONCE_BYTES));
    nonce[0] = PURPOSES.indexOf(purpose);
    connection.send(concatBytes([nonce, hashes.hmacSha256(secret, JOINER, nonce)]));
    const proof = await connection.firstFrame;
    if (proof && hashes.areEqual(proof, hashes.hmacSha256(secret, OWNER, nonce))) return connection;
    const message =
      "the process listening on the socket did not prove that it owns the shared folder";
    throw new KvsError("NET_REFUSED", message, { outcome: "none", retryable: true });
  } catch (error) {
    connection.close("discard");
    throw error;
  }
}

/** The owner's side. @returns `undefined` if the peer does not know the secret. */
export async function greetJoiner(
  environment: Environment,
  stream: ByteStream,
  secret: Uint8Array,
): Promise<{ readonly connection: Connection; readonly purpose: Purpose } | undefined> {
  const hashes = hashesOf(environment);
  const connection = new LocalConnection(environment.clock, stream);
  const frame = (await connection.firstFrame) ?? new Uint8Array(0);
  const nonce = frame.subarray(0, NONCE_BYTES);
  const purpose = PURPOSES[nonce[0] ?? 0];
  const isProven = hashes.areEqual(
    frame.subarray(NONCE_BYTES),
    hashes.hmacSha256(secret, JOINER, nonce),
  );
  if (!isProven || purpose === undefined) {
    connection.close("discard");
    return undefined;
  }
  connection.send(hashes.hmacSha256(secret, OWNER, nonce));
  return { connection, purpose };
}

/** It does not announce long frames, since an embedded store has no budget of memory for requests. */
class LocalConnection extends ManyFields implements Connection {
  readonly id: number;
  readonly remote = { host: "127.0.0.1", port: 0 };
  readonly path: string = WIRE_PATH;
  readonly identity = undefined;
  readonly isEncrypted = false;
  /** The peer's proof, which `start` does not deliver; `undefined` if none comes. */
  readonly firstFrame: Promise<Uint8Array | undefined>;
  receivedBytes = 0;
  readonly #clock: Clock;
  readonly #stream: ByteStream;
  #takeFirst: ((frame: Uint8Array | undefined) => void) | undefined;
  #handlers: ConnectionHandlers | undefined;
  /** What is being read, a length or a frame, and how much of it has come. */
  readonly #length = new Uint8Array(LENGTH_BYTES);
  #target: Uint8Array = this.#length;
  #filled = 0;
  #inbox: Uint8Array[] = [];
  #isPaused = true;
  #isClosedHere = false;
  #reason: CloseReason | undefined;
  #state: "open" | "gone" | "closed" = "open";

  constructor(clock: Clock, stream: ByteStream) {
    super();
    this.id = stream.id;
    this.#clock = clock;
    this.#stream = stream;
    const { promise, resolve } = Promise.withResolvers<Uint8Array | undefined>();
    const timer = scheduleUpkeep(clock, PROOF_TIMEOUT_MS, () => this.#takeFirst?.(undefined));
    this.firstFrame = promise;
    this.#takeFirst = (frame) => {
      this.#takeFirst = undefined;
      timer.cancel();
      resolve(frame);
    };
    stream.start({
      data: (chunk) => this.#receive(chunk),
      drained: () => this.#handlers?.drained?.(),
      closed: (reason) => {
        this.#reason ??= reason;
        this.#state = "gone";
        this.#takeFirst?.(undefined);
        this.#deliver();
      },
    });
  }

  get isOpen(): boolean {
    return this.#state === "open" && !this.#isClosedHere;
  }

  get bufferedBytes(): number {
    return this.#stream.bufferedBytes;
  }

  start(handlers: ConnectionHandlers): void {
    this.#handlers = handlers;
    this.resume();
  }

  send(frame: Uint8Array): boolean {
    const isLong = frame.length > LONG_FRAME_BYTES; // a short one is copied, which saves a system call
    const head = new Uint8Array(LENGTH_BYTES + (isLong ? 0 : frame.length));
    for (let at = 0; at < LENGTH_BYTES; at++) head[at] = frame.length >>> (8 * at);
    if (!isLong) head.set(frame, LENGTH_BYTES);
    const hasRoom = this.#stream.write(head);
    return isLong ? this.#stream.write(frame) : hasRoom;
  }

  pause(): void {
    this.#isPaused = true;
    this.#stream.pause();
  }

  resume(): void {
    this.#isPaused = false;
    this.#stream.resume();
    if (this.#inbox.length > 0 || this.#state === "gone") this.#clock.defer(() => this.#deliver());
  }

  close(mode?: "discard"): void {
    this.#isClosedHere = true;
    this.#inbox = [];
    if (this.#state === "open") this.#stream.close(mode);
    else this.#clock.defer(() => this.#deliver());
  }

  #receive(chunk: Uint8Array): void {
    this.receivedBytes += chunk.length;
    for (let at = 0; at < chunk.length && !this.#isClosedHere;) {
      const target = this.#target;
      const end = Math.min(chunk.length, at + target.length - this.#filled);
      target.set(chunk.subarray(at, end), this.#filled);
      this.#filled += end - at;
      at = end;
      if (this.#filled < target.length) break;
      this.#filled = 0;
      this.#target = this.#length;
      if (target === this.#length)
        this.#expect(target.reduceRight((sum, byte) => sum * 256 + byte));
      else if (this.#takeFirst === undefined) this.#inbox.push(target);
      else this.#takeFirst(target);
    }
    this.#deliver();
  }

  #expect(frameBytes: number): void {
    const bytesMax = this.#takeFirst === undefined ? FRAME_MAX_BYTES : FIRST_FRAME_BYTES_MAX;
    if (frameBytes > 0 && frameBytes <= bytesMax) this.#target = new Uint8Array(frameBytes);
    else {
      this.#reason = frameBytes === 0 ? "protocol" : "frame-too-large";
      this.close("discard");
    }
  }

  #deliver(): void {
    const handlers = this.#handlers;
    if (handlers === undefined) return;
    while (this.#inbox.length > 0 && !this.#isPaused) handlers.frame(this.#inbox.shift()!);
    if (this.#state !== "gone" || this.#inbox.length > 0) return;
    this.#state = "closed";
    handlers.closed(this.#reason!);
  }
}
