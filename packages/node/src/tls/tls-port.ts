/**
 * TLS on the port of a server. The first bytes of a socket tell what its peer speaks:
 *
 *   accepted ──22, a TLS handshake──▶ handshake ──▶ server
 *       └──────another byte──▶ server if plain peers are served, else closed (with status 426, for HTTP)
 *
 * After its first bytes a socket is read by native code alone, as that of an `https.Server` is.
 */
import { type ServerTls } from "@kvs/env";
import { type Server as NetServer, type Socket } from "node:net";
import { type Server, createServer } from "node:tls";
import { keepChains } from "./peer-identity.ts";
import { serverTlsOptions } from "./tls-options.ts";

/** The content type of a handshake record (RFC 8446, 5.1). No HTTP request begins with it. */
const HANDSHAKE_RECORD = 22;
/**
 * A plain message that begins with its length may begin with 22, too. So where plain peers are served, the record's
 * version must follow: 3, then 1 to 3. As the lowest bytes of a length these mean more than 64 KiB, which no greeting has.
 */
const RECORD_HEAD_BYTES = 3;
const ONLY_TLS = "this port requires TLS: use kvss:// or https://\n";
const ONLY_TLS_ANSWER: string =
  "HTTP/1.1 426 Upgrade Required\r\nConnection: close\r\nContent-Type: text/plain\r\n" +
  `Content-Length: ${ONLY_TLS.length}\r\n\r\n${ONLY_TLS}`;

export interface TlsPortOptions {
  readonly tls: ServerTls;
  /** From accepting a socket until its handshake is done. */
  readonly handshakeTimeoutMs: number;
  /** A socket was closed because that time was over. */
  readonly timedOut: () => void;
  /** Whether the server speaks HTTP. Default: false. */
  readonly isHttp?: boolean;
}

/** Stands between the sockets that a server accepts and its `connection` listeners of that moment. */
export class TlsPort {
  readonly #options: TlsPortOptions;
  readonly #serve: (socket: Socket) => void;
  /** Sockets that the server has not got, by their peer's address, with their deadlines. */
  readonly #opening = new Map<string, { readonly socket: Socket; timer: NodeJS.Timeout }>();
  #secure: Server;
  #acceptsPlain: boolean;

  /** @throws {Error} if the certificates are unusable. */
  constructor(server: NetServer, options: TlsPortOptions) {
    this.#options = options;
    this.#secure = this.#makeSecure(options.tls);
    this.#acceptsPlain = options.tls.acceptsPlain === true;
    const listeners = server.listeners("connection") as ((socket: Socket) => void)[];
    this.#serve = (socket) => {
      this.#forget(addressOf(socket));
      for (const listener of listeners) listener.call(server, socket);
    };
    server.removeAllListeners("connection");
    server.on("connection", (socket: Socket) => this.#accept(socket));
  }

  /** Later sockets get these settings. @throws {Error} if they are unusable; nothing has changed then. */
  renew(tls: ServerTls): void {
    this.#secure = this.#makeSecure(tls);
    this.#acceptsPlain = tls.acceptsPlain === true;
  }

  /** Destroys the sockets that the server has not got. */
  close(): void {
    for (const { socket } of this.#opening.values()) socket.destroy();
  }

  #makeSecure(tls: ServerTls): Server {
    const { handshakeTimeoutMs: handshakeTimeout, isHttp } = this.#options;
    const protocols = isHttp === true && { ALPNProtocols: ["http/1.1"] };
    const options = { ...serverTlsOptions(tls), handshakeTimeout, ...protocols };
    const secure = createServer(options, (socket) => this.#serve(socket));
    if (options.requestCert === true) keepChains(secure);
    return secure.on("tlsClientError", (_error, socket) => socket.destroy());
  }

  #accept(socket: Socket): void {
    socket.on("error", () => socket.destroy());
    if (socket.destroyed || socket.remotePort === undefined) return void socket.destroy();
    const address = addressOf(socket);
    const timer = setTimeout(() => {
      this.#options.timedOut();
      socket.destroy();
    }, this.#options.handshakeTimeoutMs);
    this.#opening.set(address, { socket, timer });
    socket.once("close", () => {
      if (this.#opening.get(address)?.socket === socket) this.#forget(address);
    });
    socket.once("readable", () => this.#sort(socket));
  }

  #sort(socket: Socket, before?: Buffer): void {
    const read = socket.read(socket.readableLength) as Buffer | null;
    if (read === null) return void socket.destroy();
    const first = before === undefined ? read : Buffer.concat([before, read]);
    const isInDoubt = first[0] === HANDSHAKE_RECORD && this.#acceptsPlain;
    if (isInDoubt && first.length < RECORD_HEAD_BYTES) {
      socket.once("readable", () => this.#sort(socket, first));
    } else if (isInDoubt ? hasRecordVersion(first) : first[0] === HANDSHAKE_RECORD) {
      socket.unshift(first);
      socket.allowHalfOpen = false; // the TLS socket takes it over, and would outlive its peer
      this.#secure.emit("connection", socket);
    } else if (this.#acceptsPlain) {
      socket.unshift(first);
      this.#serve(socket);
      socket.resume();
    } else if (this.#options.isHttp === true) {
      socket.resume().end(ONLY_TLS_ANSWER); // closing with unread bytes would reset it, and lose the answer
    } else socket.destroy();
  }

  #forget(address: string): void {
    clearTimeout(this.#opening.get(address)?.timer);
    this.#opening.delete(address);
  }
}

function hasRecordVersion(first: Buffer): boolean {
  return first[1] === 3 && first[2]! >= 1 && first[2]! <= 3;
}

/** The same for a TLS socket and for the socket below it, which Node.js does not give out. */
export function addressOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}
