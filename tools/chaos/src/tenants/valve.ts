import { once } from "node:events";
import { type AddressInfo, type Server, type Socket, connect, createServer } from "node:net";

/** A TCP proxy on this machine, which lets real clients log in and then makes them slow senders or slow readers. */
export class Valve {
  readonly #server: Server;
  readonly #links: { readonly client: Socket; readonly server: Socket; leftBytes: number }[] = [];

  private constructor(targetPort: number) {
    this.#server = createServer((client) => this.#link(client, connect(targetPort, "127.0.0.1")));
  }

  static async open(targetPort: number): Promise<Valve> {
    const valve = new Valve(targetPort);
    await once(valve.#server.listen(0, "127.0.0.1"), "listening");
    return valve;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  /** Each present connection passes about so many more bytes to the server, and then none. */
  stopSendingAfter(bytes: number): void {
    for (const link of this.#links) link.leftBytes = bytes;
  }

  /** The present connections take no more answers from the server. */
  stopReading(): void {
    for (const { client, server } of this.#links) server.unpipe(client).pause();
  }

  close(): void {
    this.#server.close();
    for (const { client, server } of this.#links) for (const end of [client, server]) end.destroy();
  }

  #link(client: Socket, server: Socket): void {
    const link = { client, server, leftBytes: Infinity };
    this.#links.push(link);
    client.on("data", (chunk: Buffer) => {
      server.write(chunk);
      if ((link.leftBytes -= chunk.length) <= 0) client.pause();
    });
    server.pipe(client);
    client.on("error", () => undefined).on("close", () => server.destroy());
    server.on("error", () => undefined).on("close", () => client.destroy());
  }
}
