import { type ByteStream, type StreamListenOptions } from "@kvs/env";
import { once } from "node:events";
import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { type Certificates, hasOpenssl, makeCertificates } from "../certificates.ts";
import { testedNetwork } from "../loopback.ts";

describe.skipIf(!hasOpenssl)("a port with TLS that serves plain peers, too", () => {
  let made: Certificates;
  beforeAll(() => {
    made = makeCertificates();
  });

  async function echoing(options: Partial<StreamListenOptions> = {}) {
    const stream = (each: ByteStream): void =>
      each.start({ data: (chunk) => void each.write(chunk), closed: () => undefined });
    const tls = { ...made.server, acceptsPlain: true };
    const address = { host: "127.0.0.1", port: 0 };
    const network = testedNetwork();
    const listener = await network.listenStreams({ ...address, tls, stream, ...options });
    const socket = connect({ ...address, port: listener.port, noDelay: true });
    onTestFinished(() => listener.close());
    await once(socket, "connect");
    return { listener, socket };
  }

  test("waits for three bytes if the first may begin a handshake", async () => {
    const { socket } = await echoing();
    const echo = once(socket, "data");

    for (const byte of [22, 3, 0]) {
      socket.write(Uint8Array.of(byte));
      await sleep(5);
    }

    expect(await echo).toEqual([Buffer.of(22, 3, 0)]);
  });

  test("closes and counts a socket that stays silent", async () => {
    const { listener, socket } = await echoing({ handshakeTimeoutMs: 20 });

    await once(socket.resume(), "close");

    await expect.poll(() => listener.silentCount).toBe(1);
  });
});
