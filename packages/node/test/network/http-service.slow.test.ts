import {
  HTTP_BODY_MAX_BYTES,
  type HttpHandler,
  type HttpRequest,
  type TraceFields,
} from "@kvs/env/internal";
import { once } from "node:events";
import { type AddressInfo, connect as connectTcp, createServer } from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { type WsNetwork } from "../../src/network/ws-network.ts";
import { connectTo, loopback, socketTo, testedNetwork } from "../loopback.ts";

const text = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString();

interface Service {
  readonly network: WsNetwork;
  readonly url: string;
  readonly port: number;
  readonly events: TraceFields[];
}

async function serve(http: HttpHandler): Promise<Service> {
  const events: TraceFields[] = [];
  const network = testedNetwork({
    isEnabled: () => true,
    event: (_level, _component, _message, fields) => events.push(fields ?? {}),
  });
  const listener = await network.listen({
    host: "127.0.0.1",
    port: 0,
    connection: (connection) =>
      connection.start({ frame: () => undefined, closed: () => undefined }),
    http,
  });
  onTestFinished(() => listener.close());
  return { network, url: `http://127.0.0.1:${listener.port}`, port: listener.port, events };
}

/** Sends raw bytes and returns all that comes back until the server hangs up. */
async function exchange(port: number, bytes: string): Promise<string> {
  const socket = connectTcp(port, "127.0.0.1");
  let answer = "";
  socket.on("data", (piece) => (answer += String(piece)));
  socket.on("error", () => undefined);
  socket.write(bytes);
  await new Promise<void>((resolve) => void socket.on("close", () => resolve()));
  return answer;
}

test("a request reaches the handler with all its parts, and the answer comes back", async () => {
  const seen: HttpRequest[] = [];
  const { network, url } = await serve((request) => {
    seen.push(request);
    return {
      status: 201,
      headers: new Map([["x-answer", "yes"]]),
      body: new Uint8Array([...request.body].toReversed()),
    };
  });

  const response = await network.request(`${url}/a/b?c=%20d&e`, {
    method: "PUT",
    headers: new Map([["X-Asked", "1"]]),
    body: new Uint8Array([1, 2, 3]),
  });

  expect(response.status).toBe(201);
  expect(response.headers?.get("x-answer")).toBe("yes");
  expect([...response.body!]).toEqual([3, 2, 1]);
  const [request] = seen;
  expect(request).toMatchObject({ method: "PUT", path: "/a/b", query: "c=%20d&e" });
  expect(request!.headers.get("x-asked")).toBe("1");
  expect([...request!.body]).toEqual([1, 2, 3]);
  expect(request!.remote.host).toBe("127.0.0.1");
  expect(request!.identity).toBe(undefined);
});

test("without a handler every request is answered with status 404", async () => {
  const { network, listener } = await loopback();
  const response = await network.request(`http://127.0.0.1:${listener.port}/health`);
  expect(response.status).toBe(404);
});

test("a handler may be asynchronous, and many requests run at once", async () => {
  const { network, url } = await serve(async ({ path }) => {
    await new Promise<void>((resolve) => void setTimeout(resolve, path.length % 7));
    return { status: 200, body: Buffer.from(path) };
  });
  const paths = Array.from({ length: 100 }, (_, at) => `/${"x".repeat(at)}`);
  const answers = await Promise.all(paths.map((path) => network.request(url + path)));
  expect(answers.map(({ body }) => text(body))).toEqual(paths);
});

test("what a handler throws is status 500 and an event without users' values", async () => {
  const { network, url, events } = await serve(({ path }) => {
    if (path === "/status") return { status: 9999 };
    throw new Error("secret");
  });
  expect((await network.request(`${url}/x`)).status).toBe(500);
  expect((await network.request(`${url}/status`)).status).toBe(500);
  await expect
    .poll(() => events)
    .toEqual([
      { method: "GET", path: "/x", error: "Error" },
      { method: "GET", path: "/status", error: "RangeError" },
    ]);
});

test("a body beyond the limit is status 413, declared or not, and the handler never runs", async () => {
  let calls = 0;
  const { network, url } = await serve(() => {
    calls++;
    return { status: 200 };
  });
  const longest = new Uint8Array(HTTP_BODY_MAX_BYTES);
  const longer = new Uint8Array(HTTP_BODY_MAX_BYTES + 1);
  const timeoutMs = 60_000;
  for (let round = 1; round <= 5; round++) {
    const accepted = await network.request(url, { method: "POST", body: longest, timeoutMs });
    expect([accepted.status, calls]).toEqual([200, round]); // none holds what those before it held
  }
  const refused = await network.request(url, { method: "POST", body: longer, timeoutMs });
  expect([refused.status, calls]).toEqual([413, 5]);
});

test("a body without an end is not listened to for ever", async () => {
  const { port } = await serve(() => ({ status: 200 }));
  const socket = connectTcp(port, "127.0.0.1");
  socket.on("error", () => undefined);
  socket.write("POST / HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n");
  const piece = `100000\r\n${"x".repeat(1 << 20)}\r\n`;
  let pieces = 0;
  for (; !socket.destroyed && pieces < 100; pieces++) {
    await new Promise((resolve) => socket.write(piece, resolve));
  }
  expect(pieces).toBeLessThan(100);
});

test("an answer beyond the client's limit is NET_TOO_LARGE", async () => {
  const { network, url } = await serve(() => ({ status: 200, body: new Uint8Array(101) }));
  expect((await network.request(url, { maxBodyBytes: 101 })).body?.length).toBe(101);
  await expect(network.request(url, { maxBodyBytes: 100 })).rejects.toMatchObject({
    code: "NET_TOO_LARGE",
    outcome: "unknown",
  });
});

test("a request without an answer is NET_TIMEOUT with an unknown outcome", async () => {
  let release: (() => void) | undefined;
  const { network, url } = await serve(
    () =>
      new Promise((resolve) => {
        release = () => resolve({ status: 200 });
        vi.advanceTimersByTime(200); // only now: a request that never left has no unknown outcome
      }),
  );
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  await expect(network.request(url, { timeoutMs: 200 })).rejects.toMatchObject({
    code: "NET_TIMEOUT",
    outcome: "unknown",
  });
  release?.();
});

test("a request to nobody was certainly not served", async () => {
  const { network, listener } = await loopback();
  await listener.close();
  const url = `http://127.0.0.1:${listener.port}/`;
  await expect(network.request(url)).rejects.toMatchObject({
    code: "NET_REFUSED",
    outcome: "none",
  });
  await expect(network.request("ftp://127.0.0.1/")).rejects.toMatchObject({
    code: "NET_UNREACHABLE",
  });
});

test("a server that hangs up in the middle leaves the outcome unknown", async () => {
  const { network } = await loopback();
  for (const answer of ["", "HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\nhalf"]) {
    const broken = createServer((socket) => {
      socket.on("error", () => undefined);
      socket.once("data", () => socket.end(answer, () => socket.destroy()));
    }).listen(0, "127.0.0.1");
    await once(broken, "listening");
    const { port } = broken.address() as AddressInfo;
    await expect(network.request(`http://127.0.0.1:${port}/`)).rejects.toMatchObject({
      code: "NET_REFUSED",
      outcome: "unknown",
    });
    broken.close();
  }
});

test("a client that hangs up in the middle costs nothing", async () => {
  const { network, url } = await serve(() => ({ status: 200 }));
  const { port } = new URL(url);
  const half = connectTcp(Number(port), "127.0.0.1");
  half.write("POST / HTTP/1.1\r\nHost: h\r\nContent-Length: 100\r\n\r\nhalf");
  half.destroy();
  expect((await network.request(url)).status).toBe(200);
});

test("a client that ends its direction after its request gets the answer", async () => {
  const { port } = await serve(() => nextTurn().then(() => nextTurn({ status: 200 })));

  const socket = connectTcp(port, "127.0.0.1").end("GET / HTTP/1.1\r\nHost: h\r\n\r\n");

  expect((await socket.toArray()).join("")).toMatch(/^HTTP\/1\.1 200 /);
});

test("requests and connections share the port; who offers another protocol is answered in this one", async () => {
  const server = await loopback({ http: ({ body }) => ({ status: 200, body }) });
  await connectTo(server);
  const response = await server.network.request(`http://127.0.0.1:${server.listener.port}/`, {
    method: "PUT",
    body: Buffer.from("ok"),
  });
  expect(text(response.body)).toBe("ok");
  const upgrade = "Host: h\r\nConnection: Upgrade, close\r\nUpgrade: h2c\r\n";
  const { port } = server.listener;
  expect(await exchange(port, `GET / HTTP/1.1\r\n${upgrade}\r\n`)).toMatch(/^HTTP\/1\.1 200 /);
  const answer = await exchange(port, `PUT / HTTP/1.1\r\n${upgrade}Content-Length: 2\r\n\r\nhi`);
  expect(answer).toMatch(/^HTTP\/1\.1 200 .*\r\n\r\nhi$/s);
});

test("a proxy may send the whole URL", async () => {
  const seen: string[] = [];
  const { port } = await serve(({ path, query }) => {
    seen.push(path, query);
    return { status: 200 };
  });

  for (const target of ["http://db.example/a?b=1", "HTTP://db.example?c", "/x?u=http://y/z"]) {
    await exchange(port, `GET ${target} HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n`);
  }
  expect(seen).toEqual(["/a", "b=1", "/", "c", "/x", "u=http://y/z"]);
});

test("headers may be a reason to refuse a connection, with status 403", async () => {
  const server = await loopback({ acceptsHeaders: (headers) => !headers.has("origin") });
  await connectTo(server);
  const handshake =
    "Host: h\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nOrigin: http://page.example\r\n";
  const answer = await exchange(server.listener.port, `GET /v1 HTTP/1.1\r\n${handshake}\r\n`);
  expect(answer).toMatch(/^HTTP\/1\.1 403 /);
});

test("bytes that are not HTTP are answered with status 400", async () => {
  const { port } = await serve(() => ({ status: 200 }));
  expect(await exchange(port, "no request at all\r\n\r\n")).toMatch(/^HTTP\/1\.1 400/);
});

test("headers beyond the limit are refused with status 431", async () => {
  const { port } = await serve(() => ({ status: 200 }));
  const answer = await exchange(port, `GET / HTTP/1.1\r\nX: ${"y".repeat(100_000)}\r\n\r\n`);
  expect(answer).toMatch(/^HTTP\/1\.1 431/);
});

test("requests that arrive together are all answered, in their order, however many batches they fill", async () => {
  const { port } = await serve(({ path }) => ({ status: 200, body: Buffer.from(`<${path}>`) }));
  const paths = Array.from({ length: 150 }, (_, at) => `/${at}`);
  const requests = paths.map(
    (path) =>
      `GET ${path} HTTP/1.1\r\nHost: x\r\n${path === "/149" ? "Connection: close\r\n" : ""}\r\n`,
  );

  const answers = await exchange(port, requests.join(""));

  expect(answers.match(/(?<=<)[^>]*/g)).toEqual(paths);
});

test("the requests of one socket leave places to those of others", async () => {
  const held = Promise.withResolvers<void>();
  let heldCount = 0;
  const { network, url, port } = await serve(async ({ path }) => {
    if (path === "/held") await (heldCount++, held.promise);
    return { status: 200 };
  });

  (await socketTo(port)).write("GET /held HTTP/1.1\r\nHost: h\r\n\r\n".repeat(1100));
  await vi.waitUntil(() => heldCount >= 768, 120_000);

  const { status } = await network.request(url, { timeoutMs: 120_000 });
  held.resolve();
  expect([status, heldCount]).toEqual([200, 768]);
});

test("a client that only half-closes its socket is probed once, and gets its response", async () => {
  const probed = Promise.withResolvers<void>();
  const { port } = await serve(async ({ signal }) => {
    await probed.promise;
    return { status: signal!.aborted ? 499 : 204 };
  });
  const socket = connectTcp(port, "127.0.0.1").end("GET / HTTP/1.1\r\nHost: h\r\n\r\n");
  let received = "";

  socket.on("data", (piece) => {
    received += String(piece);
    probed.resolve();
  });
  await once(socket, "close");

  expect(received.match(/HTTP\/1.1 \d+/g)).toEqual(["HTTP/1.1 100", "HTTP/1.1 204"]);
});
