import { decodeUtf8, encodeBase64, encodeDocument, encodeUtf8 } from "@kvs/codec/internal";
import { type Environment, type HttpRequest, hashesOf } from "@kvs/env/internal";
import { type Principal } from "@kvs/protocol";
import { Simulation } from "@kvs/sim";
import { expect, test } from "vitest";
import { type HttpCall, NODE_CALLS, type Outgoing } from "../../src/calls/node-calls.ts";
import { send } from "../../src/calls/send.ts";

/** Makes a call in a simulation. @returns The request as it has arrived, and the environment of its sender. */
async function arrivalOf<Message>(call: HttpCall<Message>, outgoing: Outgoing<Message>) {
  const simulation = new Simulation({ seed: 1 });
  let arrival: { request: HttpRequest; environment: Environment } | undefined;
  simulation.addHost("n1", {
    main: async (environment) => {
      const http = (request: HttpRequest) => {
        arrival = { request, environment };
        return { status: 200 };
      };
      await environment.network.listen({
        host: "n1",
        port: 5000,
        connection: () => undefined,
        http,
      });
      await send(environment, call, "n1:5000", outgoing);
    },
  });
  await simulation.run({ until: () => arrival !== undefined, untilMs: 10_000 });
  return arrival!;
}

test("a question for the status has its message as the query", async () => {
  const { request } = await arrivalOf(NODE_CALLS.status, { message: "locate=2" });

  expect(request).toMatchObject({ method: "GET", path: "/cluster", query: "locate=2" });
});

test("a question about a forwarded write is a document", async () => {
  const message = { id: "a", isKilled: true };

  const { request } = await arrivalOf(NODE_CALLS.forwardedWrite, { message });

  expect(request).toMatchObject({ method: "POST", path: "/cluster/write" });
  expect([...request.body]).toEqual([...encodeDocument(message)]);
});

test("a message to a node of the site is JSON", async () => {
  const role = { clusterId: 1, nodeId: 2, members: [], site: { epoch: 0, departures: [] } };
  const message = { from: { name: "b2", role }, request: { type: "state" } } as const;

  const { request } = await arrivalOf(NODE_CALLS.site, { message });

  expect(request).toMatchObject({ method: "POST", path: "/cluster/site" });
  expect(decodeUtf8(request.body)).toBe(JSON.stringify(message));
});

test("a report of usage follows its signature", async () => {
  const message = { node: "n2", process: "p", sequence: 1, tenants: [] };
  const [key, encoded] = [new Uint8Array(32).fill(7), encodeDocument(message)];

  const { request, environment } = await arrivalOf(NODE_CALLS.usage, { message, key });

  const signature = hashesOf(environment).hmacSha256(key, encodeUtf8("usage "), encoded);
  expect(request).toMatchObject({ method: "POST", path: "/cluster/usage" });
  expect([...request.body]).toEqual([...signature, ...encoded]);
});

test("a forwarded request is the client's, with its caller in a header", async () => {
  const message: Principal = {
    type: "user",
    name: "root",
    method: "password",
    connection: 0,
    address: "192.0.2.1",
  };
  const relayed = {
    method: "PUT",
    target: "/v1/a?b=c",
    headers: new Map([["if-match", "1"]]),
    body: encodeUtf8("text"),
    handshakeTimeoutMs: 10_000,
  };

  const { request } = await arrivalOf(NODE_CALLS.forwardedRequest, { message, relayed });

  expect(request).toMatchObject({ method: "PUT", path: "/v1/a", query: "b=c" });
  expect(decodeUtf8(request.body)).toBe("text");
  expect(Object.fromEntries(request.headers)).toMatchObject({
    "if-match": "1",
    "kvs-forwarded": encodeBase64(encodeDocument({ ...message })),
  });
});
