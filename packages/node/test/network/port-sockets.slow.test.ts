import { once } from "node:events";
import { type Socket, connect } from "node:net";
import { expect, test, vi } from "vitest";
import { connectTo, frameOf, loopback, socketTo, socketsTo } from "../loopback.ts";

const GET = "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n";

/** The first line of the next answer; `closed` if none comes. */
async function ask(socket: Socket, request = GET): Promise<string> {
  socket.write(request);
  return new Promise((resolve) => {
    socket.once("data", (answer) => resolve(String(answer).split("\r\n")[0]!));
    socket.once("close", () => resolve("closed"));
    if (socket.destroyed) resolve("closed");
  });
}

test("a caller that opens more sockets than a port has loses its oldest, and others are served", async () => {
  const [asked, slow] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const server = await loopback({
    connectionsMax: 1,
    handshakeTimeoutMs: 600_000,
    http: async ({ path }) => {
      if (path === "/slow") await (asked.resolve(), slow.promise);
      return { status: 200 };
    },
  });
  const { port } = server.listener;
  const { connection } = await connectTo(server);
  const waiting = ask(await socketTo(port), GET.replace("/", "/slow"));
  await asked.promise;

  const [oldest] = await socketsTo(port, 1, "GET / HTTP/1.1\r\n");
  // A full port drops new sockets while 64 others await their admission. An answer shows that those before it are admitted.
  for (let count = 0; count < 1100; count += 20) {
    await socketsTo(port, 20, "GET / HTTP/1.1\r\n");
    expect(await ask(await socketTo(port))).toBe("HTTP/1.1 200 OK");
  }

  expect(await ask(oldest!, "")).toBe("closed");
  slow.resolve();
  expect(await waiting).toBe("HTTP/1.1 200 OK");
  connection.send(frameOf(1));
  await server.served[0]!.until(({ frames }) => frames.length === 1);
});

/** Only Linux has a second address of loopback from the start. */
test.runIf(process.platform === "linux")(
  "at a full port, an address with few sockets keeps an idle one that is older than all others",
  async () => {
    const { listener } = await loopback({
      connectionsMax: 1,
      handshakeTimeoutMs: 600_000,
      idleTimeoutMs: 600_000,
      http: () => ({ status: 200 }),
    });
    const quiet = connect({ port: listener.port, host: "127.0.0.1", localAddress: "127.0.0.2" });
    await ask(quiet.on("error", () => undefined));

    const [oldest] = await socketsTo(listener.port, 1030, "GET / HTTP/1.1\r\n");

    expect([await ask(quiet), await ask(oldest!, "")]).toEqual(["HTTP/1.1 200 OK", "closed"]);
    quiet.destroy();
  },
);

test("an idle socket gives its admission back, and needs it again for its next request", async () => {
  let [heldCount, isAdmitted] = [0, true];
  const { listener } = await loopback({
    handshakeTimeoutMs: 1000,
    idleTimeoutMs: 600_000,
    admitSocket: () => (isAdmitted ? (heldCount++, () => void heldCount--) : undefined),
    http: () => ({ status: 200 + heldCount }),
  });
  const untilReleased = () => vi.waitUntil(() => heldCount === 0, 120_000);
  const socket = await socketTo(listener.port);
  await ask(socket);

  await untilReleased();
  const again = await ask(socket);
  await untilReleased();
  isAdmitted = false;
  const closed = once(socket, "close");

  expect([again, await ask(socket)]).toEqual(["HTTP/1.1 201 Created", "closed"]);
  await closed;
  expect(heldCount).toBe(0);
});
