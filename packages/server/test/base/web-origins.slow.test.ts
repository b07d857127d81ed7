import { type Connection } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import { connect } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { WebOrigins, parseOrigin } from "../../src/base/web-origins.ts";
import { Server } from "../../src/server/server.ts";
import { type ServerOptions } from "../../src/server/server-options.ts";
import { EngineDatabases } from "../../src/testing/engine-databases.ts";

const HANDSHAKE = [
  "Connection: keep-alive, Upgrade",
  "Upgrade: websocket",
  "Sec-WebSocket-Version: 13",
  "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==",
];

async function serve(options: Partial<ServerOptions> = {}): Promise<number> {
  const environment = createNodeEnvironment();
  const databases = new EngineDatabases(environment);
  const server = await Server.start(environment, { databases, port: 0, ...options });
  onTestFinished(() => server.close());
  return server.port;
}

/** Sends a request as it is written here, and gives the answer until the server hangs up or the head is over. */
function ask(port: number, first: string, headers: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    let answer = "";
    const socket = connect(port, "127.0.0.1", () => {
      socket.write([first, ...headers, "", ""].join("\r\n"));
    });
    socket.setEncoding("latin1");
    socket.on("error", reject);
    socket.on("close", () => resolve(answer));
    socket.on("data", (piece: string) => {
      answer += piece;
      if (answer.startsWith("HTTP/1.1 101 ")) socket.destroy();
      else socket.end(); // a server that keeps the connection would hang up only after seconds
    });
  });
}

async function statusOf(port: number, first: string, headers: readonly string[]): Promise<number> {
  const answer = await ask(port, first, headers);
  return Number(/^HTTP\/1\.1 (\d+) /.exec(answer)?.[1]);
}

test("a connection or request of a foreign page is refused with 403, whatever it asks for", async () => {
  const port = await serve();
  const own = `127.0.0.1:${port}`;
  const foreign = [
    [`Host: ${own}`, "Origin: https://evil.example"],
    [`Host: ${own}`, "Origin: null"],
    [`Host: ${own}`, "Origin: http://127.0.0.1:3000"],
    [`Host: localhost:${port}`, "Origin: http://localhost:3000"],
    [`Host: evil.example:${port}`, `Origin: http://evil.example:${port}`],
  ];

  for (const headers of foreign) {
    expect(await statusOf(port, "GET /v1 HTTP/1.1", [...headers, ...HANDSHAKE])).toBe(403);
    for (const route of ["GET /health", "HEAD /metrics", "POST /cluster", "GET /none"]) {
      const first = `${route} HTTP/1.1`;
      expect(await statusOf(port, first, [...headers, "Connection: close"])).toBe(403);
    }
  }
});

test("programs and the server's own pages are served, also behind names and proxies", async () => {
  const port = await serve({ login: { mode: "optional" } });
  const served = [
    ["Host: kvs-0.kvs.svc.cluster.local"],
    ["Host: db.example.com", "X-Forwarded-For: 10.0.0.7", "User-Agent: Prometheus/3.0.0"],
    ["Host: db.internal", "Accept-Language: *", "Sec-Fetch-Mode: cors"],
    [`Host: 127.0.0.1:${port}`, `Origin: http://127.0.0.1:${port}`],
    [`Host: [::1]:${port}`, `Origin: http://[::1]:${port}`],
    [`Host: localhost:${port}`, `Origin: http://localhost:${port}`],
  ];

  for (const headers of served) {
    expect(await statusOf(port, "GET /v1 HTTP/1.1", [...headers, ...HANDSHAKE])).toBe(101);
    const asked = await statusOf(port, "GET /health HTTP/1.1", [...headers, "Connection: close"]);
    expect(asked).toBe(200);
  }
});

test("pages of allowed origins may connect, and read what they ask for", async () => {
  const port = await serve({ allowedOrigins: ["https://App.example.com:443/"] });
  const page = [`Host: 127.0.0.1:${port}`, "Origin: https://app.example.com"];
  const other = [`Host: 127.0.0.1:${port}`, "Origin: https://app.example.com:8443"];

  expect(await statusOf(port, "GET /v1 HTTP/1.1", [...page, ...HANDSHAKE])).toBe(101);
  expect(await statusOf(port, "GET /v1 HTTP/1.1", [...other, ...HANDSHAKE])).toBe(403);
  const answer = await ask(port, "GET /health HTTP/1.1", [...page, "Connection: close"]);
  expect(answer).toMatch(
    /^HTTP\/1\.1 200 .*^access-control-allow-origin: https:\/\/app\.example/ms,
  );
});

test("no page may open the connection of a node, even if its origin is allowed", async () => {
  const peers = { isPeerPath: (path: string) => path === "/peer", acceptPeer: closeAtOnce };
  const port = await serve({ allowedOrigins: ["*"], peers });
  const program = [`Host: 127.0.0.1:${port}`, ...HANDSHAKE];
  const page = [...program, "Origin: https://app.example.com"];

  expect(await statusOf(port, "GET /peer HTTP/1.1", program)).toBe(101);
  expect(await statusOf(port, "GET /peer HTTP/1.1", page)).toBe(403);
});

function closeAtOnce(connection: Connection): void {
  connection.start({ frame: () => undefined, closed: () => undefined });
  connection.close();
}

const LOCAL = { host: "127.0.0.1", port: 1 };

test.each<[string, Readonly<Record<string, string>>, boolean]>([
  [
    "an image of another site",
    { "sec-fetch-site": "cross-site", "sec-fetch-mode": "no-cors" },
    false,
  ],
  [
    "a script of another port",
    { "sec-fetch-site": "same-site", "sec-fetch-mode": "no-cors" },
    false,
  ],
  ["a link", { "sec-fetch-site": "cross-site", "sec-fetch-mode": "navigate" }, true],
  ["a typed address", { "sec-fetch-site": "none", "sec-fetch-mode": "navigate" }, true],
  ["a name that was moved here", { host: "evil.example:5000", "accept-language": "en" }, false],
  ["a name that is allowed", { host: "db.example.com", "accept-language": "en" }, true],
  ["an address, typed", { host: "127.0.0.1:5000", "accept-language": "en" }, true],
  ["localhost, typed", { host: "LOCALHOST:5000", "accept-language": "en" }, true],
])("without an Origin, %s", (_what, headers, isServed) => {
  const all = new Map(Object.entries({ host: "127.0.0.1:5000", ...headers }));
  const request = { headers: all, remote: LOCAL };

  expect(new WebOrigins(["http://db.example.com"]).mayAsk(request)).toBe(isServed);
  expect(new WebOrigins(["*"]).mayAsk(request)).toBe(true);
});

test("a name that people type is served on other machines", () => {
  const headers = new Map([
    ["host", "db.internal:5000"],
    ["accept-language", "en"],
  ]);

  expect(new WebOrigins([]).mayAsk({ headers, remote: { host: "10.0.0.7", port: 1 } })).toBe(true);
  expect(
    new WebOrigins([]).mayAsk({ headers, remote: { host: "::ffff:127.0.0.1", port: 1 } }),
  ).toBe(false);
});

test.each([
  ["https://app.example.com", "https://app.example.com"],
  ["HTTP://App.Example.com:80/", "http://app.example.com"],
  ["http://[::1]:3000", "http://[::1]:3000"],
  ["chrome-extension://abcdef", "chrome-extension://abcdef"],
  ["*", "*"],
  ["null", undefined],
  ["app.example.com", undefined],
  ["https://app.example.com/path", undefined],
  ["https://user@app.example.com", undefined],
  ["https://*.example.com", "https://*.example.com"],
])("the origin %s is %s", (text, origin) => {
  expect(parseOrigin(text)).toBe(origin);
  const make = (): WebOrigins => new WebOrigins([text]);
  if (origin === undefined) expect(make).toThrow("BAD_OPTION");
  else expect(make).not.toThrow();
});

test("monitors and proxies get their answer, however they ask", async () => {
  const port = await serve();
  const host = `Host: 127.0.0.1:${port}`;
  const close = [host, "Connection: close"];
  const h2c = [
    host,
    "Connection: Upgrade, HTTP2-Settings",
    "Upgrade: h2c",
    "HTTP2-Settings: AAMAAABkAAQCAAAAAAIAAAAA",
  ];

  for (const path of [
    "/health",
    "/health/",
    "/health?from=lb",
    `http://127.0.0.1:${port}/health`,
  ]) {
    expect(await statusOf(port, `GET ${path} HTTP/1.1`, close)).toBe(200);
    expect(await statusOf(port, `HEAD ${path} HTTP/1.1`, close)).toBe(200);
    expect(await statusOf(port, `GET ${path} HTTP/1.1`, h2c)).toBe(200);
    expect(await statusOf(port, `GET ${path} HTTP/1.0`, [])).toBe(200);
  }
  expect(await statusOf(port, "GET /health HTTP/1.1", [host, "Connection: upgrade, close"])).toBe(
    200,
  );
  expect(await ask(port, "HEAD /health HTTP/1.1", close)).toMatch(
    /content-length: [1-9]\d*\r\n.*\r\n\r\n$/s,
  );
  expect(await ask(port, "GET /metrics HTTP/1.1", h2c)).toMatch(/kvs_connections 0\n/);
  expect(await statusOf(port, "POST /health HTTP/1.1", [...close, "Content-Length: 0"])).toBe(405);
});
