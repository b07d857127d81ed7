import { compareBytes, concatBytes } from "@kvs/codec/internal";
import {
  type ByteStream,
  type Listener,
  SEND_BUFFER_BYTES,
  SEND_BUFFER_MAX_BYTES,
  type StreamConnectOptions,
  type StreamListenOptions,
  isKvsError,
  sleep,
} from "@kvs/env/internal";
import { check, checkFails, checkSoon } from "./check.ts";
import { type NetworkCase, type NetworkSubject, numberedFrame } from "./network-case.ts";

/** The promises of `ByteStream`. */
export function streamCases(): NetworkCase[] {
  return [...flowCases(), ...endCases(), ...admissionCases(), ...tlsCases()];
}

function flowCases(): NetworkCase[] {
  return [
    streamCase("bytes arrive unaltered and in order, both ways", async (port) => {
      const [client, server] = await port.pair();
      const writes = [1, 2, 1000, 65_537, 3, 300_000].map((bytes, at) => numberedFrame(at, bytes));
      for (const bytes of writes) {
        client.stream.write(bytes);
        server.stream.write(bytes);
      }
      await server.checkGets(concatBytes(writes));
      await client.checkGets(concatBytes(writes));
      check(!server.stream.isEncrypted && !server.stream.identity, "a plain peer is nobody");
    }),
    streamCase("a buffer may be overwritten once onSent is called", async (port) =>
      checkReuse(port, ...(await port.pair())),
    ),
    streamCase("a pause holds the writer back, and drained lets it go on", async (port) => {
      const [client, server] = await port.pair();
      server.stream.pause();
      const piece = numberedFrame(0, 256 << 10);
      let writtenBytes = piece.length;
      while (client.stream.write(piece)) writtenBytes += piece.length;
      check(client.stream.bufferedBytes > SEND_BUFFER_BYTES, "write says stop at the bound");
      await sleep(port.subject.clock, 20);
      check(server.receivedBytes === 0, "nothing is delivered during a pause");
      server.stream.resume();
      check(server.receivedBytes === 0, "nothing is delivered inside resume");
      await port.soon("all arrives", () => server.receivedBytes === writtenBytes);
      await port.soon("drained is called", () => client.drainedCount === 1);
      check(client.stream.bufferedBytes === 0, "nothing is buffered any more");
    }),
    streamCase("a stream whose peer does not read overflows", async (port) => {
      const [client, server] = await port.pair();
      server.stream.pause();
      const piece = new Uint8Array(1 << 20);
      for (let bytes = 0; bytes < 2 * SEND_BUFFER_MAX_BYTES; bytes += piece.length) {
        client.stream.write(piece);
      }
      await client.checkCloses("overflow");
    }),
  ];
}

function endCases(): NetworkCase[] {
  return [
    streamCase("close sends what is queued, also to a peer that pauses", async (port) => {
      const [client, server] = await port.pair();
      server.stream.pause();
      client.stream.write(numberedFrame(1, 5000));
      client.stream.close();
      check(client.closed.length === 0, "closed is not called inside close");
      await sleep(port.subject.clock, 20);
      server.stream.resume();
      await server.checkCloses("remote");
      await server.checkGets(numberedFrame(1, 5000));
      await client.checkCloses("local");
    }),
    streamCase("discard ends both sides", async (port) => {
      const [client, server] = await port.pair();
      server.stream.close("discard");
      await server.checkCloses("local");
      await client.checkCloses("remote", "reset");
    }),
    streamCase(
      "a listener closes its streams, paused ones too, and frees its port",
      async (port) => {
        const [client, server] = await port.pair();
        server.stream.pause();
        client.stream.write(numberedFrame(1, 10));
        client.stream.close();
        await sleep(port.subject.clock, 20);
        const taken = port.listener!.port;
        const again = new Port(port.subject);
        await checkFails({ code: "NET_ADDRESS_IN_USE" }, () => again.listen({ port: taken }));
        await port.listener!.close();
        await server.checkCloses("local", "remote");
        check(server.receivedBytes === 0, "nothing is delivered after close");
        await checkFails({ code: "NET_REFUSED" }, () => port.connect());
      },
    ),
  ];
}

function admissionCases(): NetworkCase[] {
  return [
    streamCase("a stream beyond connectionsMax is refused, until another closes", async (port) => {
      await port.listen({ connectionsMax: 1 });
      const [, server] = await port.pair();
      await port.checkRefuses();
      server.stream.close("discard");
      await server.checkCloses("local");
      await port.pair();
    }),
    streamCase("admitSocket decides about each stream, and hears of its end", async (port) => {
      let openCount = 0;
      const release = (): void => void openCount--;
      await port.listen({ admitSocket: () => (openCount++ === 0 ? release : undefined) });
      const [client] = await port.pair();
      await port.checkRefuses();
      client.stream.close();
      await port.soon("the admitted socket is released", () => openCount === 1);
    }),
  ];
}

function tlsCases(): NetworkCase[] {
  const cases = [
    streamCase("with TLS both sides know whom they talk to", async (port) => {
      const tls = port.subject.tls!;
      await port.listen({ tls: tls.server });
      const [client, server] = await port.pair({ tls: tls.client });
      check(client.stream.identity?.commonName === tls.serverName, "the client knows the server");
      check(server.stream.identity?.commonName === tls.clientName, "the server knows the client");
      check(client.stream.isEncrypted && server.stream.isEncrypted, "both sides are encrypted");
      const [, { stream }] = await port.pair({ tls: tls.stranger });
      check(stream.identity === undefined, "a stranger is nobody");
      check(stream.certificateProblem !== undefined, "the server knows why");
      const misnamed = { ...tls.client, serverName: "other.example" };
      await checkFails({ code: "NET_TLS" }, () => port.connect({ tls: misnamed }));
      await port.checkRefuses();
    }),
    streamCase("with TLS a buffer may be overwritten once onSent is called", async (port) => {
      const tls = port.subject.tls!;
      await port.listen({ tls: tls.server });
      await checkReuse(port, ...(await port.pair({ tls: tls.client })));
    }),
    streamCase("renewTls changes whom a port accepts, and open streams go on", async (port) => {
      const tls = port.subject.tls!;
      await checkFails({ code: "NET_TLS" }, () =>
        port.listen({ tls: { certificate: "", key: "" } }),
      );
      await port.listen({ tls: { ...tls.server, acceptsPlain: true } });
      // The first byte of a TLS handshake, and of a message that begins with the length 790.
      const [client, server] = await port.pair({}, Uint8Array.of(22, 3, 0, 0));
      check(!server.stream.isEncrypted, "a plain peer is served as it is");
      port.listener!.renewTls!({ ...tls.server, requireClientCertificate: true });
      await port.checkRefuses();
      await port.checkRefuses({ tls: tls.stranger });
      await port.pair({ tls: tls.client });
      server.stream.write(numberedFrame(2, 100));
      await client.checkGets(numberedFrame(2, 100));
    }),
  ];
  return cases.map(({ name, run }) => ({ name, run, needsTls: true }));
}

/** Writes more than the system's buffers take to a client that does not read at first. */
async function checkReuse(port: Port, client: End, server: End): Promise<void> {
  const first = numberedFrame(1, 6 << 20);
  const second = numberedFrame(2, 1000);
  const expected = concatBytes([first, second]);
  let sentCount = 0;
  client.stream.pause();
  server.stream.write(first);
  server.stream.write(second, () => {
    first.fill(0);
    second.fill(0);
    sentCount++;
  });
  await sleep(port.subject.clock, 20);
  client.stream.resume();
  await client.checkGets(expected);
  await port.soon("onSent is called once", () => sentCount === 1);
}

function streamCase(name: string, body: (port: Port) => Promise<void>): NetworkCase {
  return {
    name: `streams: ${name}`,
    run: async (subject) => {
      const port = new Port(subject);
      await body(port);
      await port.finish();
    },
  };
}

type ClientOptions = Pick<StreamConnectOptions, "tls">;

/** A listener, and both ends of all streams to it. */
class Port {
  readonly subject: NetworkSubject;
  listener: Listener | undefined;
  readonly #served: End[] = [];
  readonly #clients: End[] = [];

  constructor(subject: NetworkSubject) {
    this.subject = subject;
  }

  async listen(options: Partial<StreamListenOptions> = {}): Promise<void> {
    const { server, host } = this.subject;
    const stream = (each: ByteStream): void => void this.#served.push(new End(this, each));
    this.listener = await server.listenStreams!({ host, port: 0, stream, ...options });
  }

  async connect(options: ClientOptions = {}): Promise<End> {
    const { client, host } = this.subject;
    const stream = await client.connectStream!({ host, port: this.listener!.port, ...options });
    this.#clients.push(new End(this, stream));
    return this.#clients.at(-1)!;
  }

  /** Both ends of a new stream, after the server has got a greeting. */
  async pair(options?: ClientOptions, greeting = numberedFrame(0, 4)): Promise<[End, End]> {
    if (this.listener === undefined) await this.listen();
    const count = this.#served.length;
    const client = await this.connect(options);
    client.stream.write(greeting);
    await this.soon("the server gets the stream", () => this.#served.length > count);
    await this.#served[count]!.checkGets(greeting);
    return [client, this.#served[count]!];
  }

  /** A refused stream fails to open, or closes without a byte. */
  async checkRefuses(options?: ClientOptions): Promise<void> {
    const count = this.#served.length;
    const client = await this.connect(options).catch((error: unknown) => {
      check(isKvsError(error, "NET_REFUSED", "NET_TLS"), `it is refused: ${String(error)}`);
    });
    client?.stream.write(numberedFrame(0, 4));
    await client?.checkCloses("remote", "reset");
    check((client?.receivedBytes ?? 0) === 0, "a refused stream gets no byte");
    check(this.#served.length === count, "a refused stream is not handed out");
  }

  soon(promise: string, condition: () => boolean): Promise<void> {
    return checkSoon(this.subject.clock, promise, condition);
  }

  async finish(): Promise<void> {
    for (const { stream } of this.#clients) stream.close("discard");
    await this.listener!.close();
    const ends = [...this.#clients, ...this.#served];
    await this.soon("all streams close", () => ends.every(({ closed }) => closed.length > 0));
    for (const { closed, isDisordered, stream } of ends) {
      check(closed.length === 1 && !isDisordered, "closed is called once, and last");
      check(!stream.write(new Uint8Array(1)), "a closed stream takes no bytes");
    }
  }
}

/** One end of a stream, with all it was told. */
class End {
  readonly stream: ByteStream;
  readonly closed: string[] = [];
  /** Since the last `checkGets`. */
  receivedBytes = 0;
  drainedCount = 0;
  isDisordered = false;
  readonly #port: Port;
  readonly #chunks: Uint8Array[] = [];

  constructor(port: Port, stream: ByteStream) {
    this.#port = port;
    this.stream = stream;
    stream.start({
      data: (chunk) => {
        this.isDisordered ||= this.closed.length > 0 || chunk.length === 0;
        this.#chunks.push(chunk);
        this.receivedBytes += chunk.length;
      },
      closed: (reason) => this.closed.push(reason),
      drained: () => void this.drainedCount++,
    });
  }

  async checkGets(expected: Uint8Array): Promise<void> {
    await this.#port.soon("the bytes arrive", () => this.receivedBytes >= expected.length);
    check(compareBytes(concatBytes(this.#chunks.splice(0)), expected) === 0, "they are unaltered");
    this.receivedBytes = 0;
  }

  async checkCloses(...reasons: readonly string[]): Promise<void> {
    await this.#port.soon("the stream closes", () => this.closed.length > 0);
    check(reasons.includes(this.closed[0]!), `closed because of ${this.closed[0]}`);
  }
}
