import { once } from "node:events";
import { type RequestListener, createServer } from "node:http";
import { type AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { Api, type ApiOptions, path } from "../src/api/api.ts";
import { readEvents } from "../src/api/server-events.ts";

async function apiOf(answer: RequestListener, options: Partial<ApiOptions> = {}): Promise<Api> {
  const server = createServer(answer);
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  return new Api({
    base: `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`,
    ...options,
  });
}

test("names in a path cannot lead to another route", () => {
  expect(path`/users/${"a/../b?c#d"}`).toBe("/users/a%2F..%2Fb%3Fc%23d");
  expect(() => path`/users/${".."}`).toThrow("cannot be used in a URL");
});

test("only a final 401 logs out", async () => {
  const ended: string[] = [];
  const api = await apiOf(
    ({ url }, response) => {
      const error = { code: "UNAUTHENTICATED", message: url, retryable: url === "/v1/behind" };
      response.writeHead(url === "/v1/busy" ? 503 : 401).end(JSON.stringify({ error }));
    },
    { onLoggedOut: ({ message }) => void ended.push(message) },
  );

  await Promise.allSettled(["/behind", "/busy", "/final"].map((to) => api.get(to)));

  expect(ended).toEqual(["/v1/final"]);
});

test("a proxy's page and a lost answer are errors with plain words", async () => {
  const api = await apiOf(({ url, socket }, response) =>
    url === "/v1/lost" ? socket.destroy() : response.writeHead(502).end("<html>Bad Gateway"),
  );

  await expect(api.get("/proxy")).rejects.toMatchObject({
    code: "NOT_API",
    message: "the server responded with status 502",
    outcome: "none",
  });
  await expect(api.put("/proxy")).rejects.toMatchObject({ code: "NOT_API", outcome: "unknown" });
  await expect(api.put("/lost")).rejects.toMatchObject({ code: "UNREACHABLE", outcome: "unknown" });
});

test("a reader that stops early closes its cursor", async () => {
  const asked: string[] = [];
  const api = await apiOf(({ method, url }, response) => {
    asked.push(`${method} ${url}`);
    response.end(JSON.stringify({ items: [asked.length], cursor: `c${asked.length}` }));
  });

  for await (const { items } of api.pages("GET", "/keys")) if (items[0] === 2) break;

  await expect
    .poll(() => asked)
    .toEqual(["GET /v1/keys", "POST /v1/cursors/c1", "DELETE /v1/cursors/c2"]);
});

test.each([1, 7, 1000])("events are read from parts of %i characters", async (length) => {
  const text =
    'retry: 1000\n\n: heartbeat\nid: a\n\nid: b\ndata: {"n":1}\n\nevent: failure\ndata: {}\n\ndata: cut';
  async function* parts(): AsyncGenerator<string> {
    for (let at = 0; at < text.length; at += length) yield text.slice(at, at + length);
  }

  const events = [];
  for await (const event of readEvents(parts())) events.push(event);

  expect(events).toEqual([
    { type: "heartbeat", id: "a", data: "" },
    { type: "message", id: "b", data: '{"n":1}' },
    { type: "failure", id: undefined, data: "{}" },
  ]);
});
