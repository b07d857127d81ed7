/**
 * A `Connection` over the platform's WebSocket, which tells less than a socket does:
 *
 * 1. It has no event for a send buffer that has drained, so a full one is polled.
 * 2. It cannot stop reading. A client never asks for that: it gets only the answers that it waits for.
 * 3. Its `close` event waits for the peer, which may be dead. So a close by this side is reported at once.
 * 4. It hides why it did not open, so that a page cannot explore a network. The error lists the likely causes.
 */
import {
  type Clock,
  type CloseReason,
  type Connection,
  type ConnectionHandlers,
  KvsError,
  SEND_BUFFER_BYTES,
  type Timer,
  assert,
} from "@kvs/env/internal";

/** With `SEND_BUFFER_BYTES` for each look, a connection can send 250 MB a second. */
const POLL_MS = 4;

/** @throws {KvsError} `NET_REFUSED`, with the likely causes in `details.advice`; `NET_TIMEOUT`. */
export function connectWebSocket(
  clock: Clock,
  url: string,
  timeoutMs: number,
): Promise<Connection> {
  return new Promise((resolve, reject) => {
    let socket: WebSocket;
    try {
      socket = new WebSocket(url);
    } catch (cause) {
      reject(notOpened(url, cause)); // some browsers refuse mixed content in this way
      return;
    }
    socket.binaryType = "arraybuffer";
    const timer = clock.schedule(timeoutMs, () => {
      const message = `the connection to ${url} timed out after ${timeoutMs} ms`;
      reject(new KvsError("NET_TIMEOUT", message, { outcome: "none", retryable: true }));
      socket.close();
    });
    // Not every runtime sends `close` after the `error` of an attempt. Once the socket has opened, the rejection does nothing.
    for (const type of ["error", "close"]) {
      socket.addEventListener(type, (event) => {
        timer.cancel();
        reject(notOpened(url, event));
      });
    }
    socket.addEventListener("open", () => {
      timer.cancel();
      resolve(new WebConnection(clock, socket));
    });
  });
}

class WebConnection implements Connection {
  // Only servers ask for these.
  readonly id = 0;
  readonly remote = { host: "", port: 0 };
  readonly path = "";
  readonly identity = undefined;
  readonly isEncrypted: boolean;
  readonly #clock: Clock;
  readonly #socket: WebSocket;
  #handlers: ConnectionHandlers | undefined;
  #poll: Timer | undefined;
  #isClosed = false;

  constructor(clock: Clock, socket: WebSocket) {
    this.isEncrypted = socket.url.startsWith("wss:");
    this.#clock = clock;
    this.#socket = socket;
  }

  get bufferedBytes(): number {
    return this.#socket.bufferedAmount;
  }

  start(handlers: ConnectionHandlers): void {
    this.#handlers = handlers;
    this.#socket.addEventListener("message", ({ data }) => {
      if (typeof data === "string") this.#end("protocol");
      else if (!this.#isClosed) handlers.frame(new Uint8Array(data as ArrayBuffer));
    });
    this.#socket.addEventListener("close", ({ wasClean }) => {
      this.#end(wasClean ? "remote" : "reset");
    });
  }

  send(frame: Uint8Array): boolean {
    if (this.#isClosed || this.#socket.readyState !== WebSocket.OPEN) return false;
    this.#socket.send(frame);
    if (this.#poll === undefined && this.bufferedBytes > SEND_BUFFER_BYTES) this.#pollSoon();
    return this.#poll === undefined;
  }

  pause(): void {
    assert(false, "a client does not pause a WebSocket");
  }

  resume(): void {
    // It is never paused.
  }

  /** What is queued is sent in either mode, as it would be from a buffer of the system. */
  close(): void {
    this.#end("local");
  }

  #pollSoon(): void {
    this.#poll = this.#clock.schedule(POLL_MS, () => {
      this.#poll = undefined;
      if (this.bufferedBytes > SEND_BUFFER_BYTES) this.#pollSoon();
      else this.#handlers!.drained?.();
    });
  }

  #end(reason: CloseReason): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#poll?.cancel();
    this.#socket.close(1000);
    this.#clock.defer(() => this.#handlers!.closed(reason));
  }
}

/** @param cause An error or an event. Outside browsers, it may have a message. */
function notOpened(url: string, cause: unknown): KvsError {
  const { origin } = globalThis as { readonly origin?: string };
  const isEncrypted = url.startsWith("wss:");
  const checks = ["a server is listening at this address"];
  if (origin !== undefined) {
    checks.push(
      `its network.allowed_origins includes ${origin}`,
      "the page's Content-Security-Policy allows the address",
    );
  }
  if (isEncrypted) checks.push("the server uses TLS, with a trusted certificate for this host");
  else if (origin?.startsWith("https:") === true) {
    checks.unshift("the URL begins with kvss://, since an https page blocks mixed content");
  } else checks.push("the server accepts connections without TLS (otherwise use kvss://)");
  const { message = "" } = cause as { readonly message?: string };
  const advice = `${message || "the platform did not report a reason"}. Check that ${checks.join("; that ")}`;
  const options = { outcome: "none", retryable: true, details: { advice } } as const;
  return new KvsError("NET_REFUSED", `cannot connect to ${url}`, options);
}
