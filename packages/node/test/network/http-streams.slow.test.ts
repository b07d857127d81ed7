import { type HttpBodyStream, noTrace } from "@kvs/env/internal";
import { once } from "node:events";
import { type Socket, connect } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { createThreadedNetwork } from "../../src/threads/threaded-network.ts";
import { WsNetwork } from "../../src/network/ws-network.ts";

const REQUEST = "GET / HTTP/1.1\r\nHost: h\r\n\r\n";
/** An exchange may take three times as long. */
const HANDSHAKE_MS = 200;

describe.for([
  ["the main thread", new WsNetwork(noTrace)],
  ["the network thread", createThreadedNetwork(noTrace)],
] as const)("a streamed answer on %s", ([, network]) => {
  async function serve(next: HttpBodyStream["next"], handshakeTimeoutMs = HANDSHAKE_MS) {
    const counts = { opened: 0, closed: 0 };
    const listener = await network.listen({
      host: "127.0.0.1",
      port: 0,
      handshakeTimeoutMs,
      connection: () => undefined,
      http: () => {
        counts.opened++;
        return { status: 200, stream: { next, close: () => void counts.closed++ } };
      },
    });
    onTestFinished(() => listener.close());
    const ask = (text: string): Socket => {
      const socket = connect(listener.port, "127.0.0.1").on("error", () => undefined);
      onTestFinished(() => void socket.destroy());
      socket.write(text);
      return socket;
    };
    return { counts, ask, url: `http://127.0.0.1:${listener.port}` };
  }

  test("stops for a reader that does not read, and is closed when its time is over", async () => {
    let madeBytes = 0;
    const { counts, ask } = await serve(async () => {
      madeBytes += 1 << 16;
      return new Uint8Array(1 << 16);
    });

    ask(REQUEST).pause();
    await vi.waitFor(() => expect(counts.closed).toBe(1), 20_000);

    expect(madeBytes).toBeLessThan(32 << 20); // what the sockets of loopback hold
  });

  test("may wait for its next part for longer than an exchange may take", async () => {
    const parts = [Uint8Array.of(1), Uint8Array.of(2)];
    const { url } = await serve(() =>
      delay(parts.length === 1 ? 4 * HANDSHAKE_MS : 0, parts.shift()),
    );

    expect((await network.request(url)).body).toEqual(Uint8Array.of(1, 2));
  });

  test("keeps nothing of a part that is sent while it waits for the next", async () => {
    setFlagsFromString("--expose-gc");
    const collect = runInNewContext("gc") as () => void;
    const asked = Promise.withResolvers<void>();
    let sent: WeakRef<Uint8Array> | undefined;
    const { ask } = await serve(async () => {
      if (sent === undefined) return (sent = new WeakRef(new Uint8Array(1 << 20))).deref();
      asked.resolve();
      return new Promise(() => undefined);
    }, 60_000);

    ask(REQUEST).resume();
    await asked.promise;

    await vi.waitFor(() => {
      collect();
      expect(sent!.deref() === undefined).toBe(true);
    }, 20_000);
  });

  test("is closed with its socket, also while it waits behind another", async () => {
    const { counts, ask } = await serve(() => delay(5, Uint8Array.of(1)), 10_000);
    const socket = ask(REQUEST.repeat(20));
    await once(socket, "data");
    await vi.waitFor(() => expect(counts.opened).toBe(20), 20_000);

    socket.resetAndDestroy();

    await vi.waitFor(() => expect(counts.closed).toBe(20), 20_000);
  });
});
