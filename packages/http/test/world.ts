import { type Environment, MemoryDisk } from "@kvs/env";
import { createNodeEnvironment } from "@kvs/node";
import { ReplicatedNode, Server, type ServerOptions } from "@kvs/server";
import { Ajv2020 } from "ajv/dist/2020.js";
import { request as httpRequest } from "node:http";
import { text as readText } from "node:stream/consumers";
import { expect } from "vitest";
import { createHttpGateway, openApiDocument } from "../src/index.ts";
import { Router } from "../src/router.ts";
import { ROUTES } from "../src/routes/routes.ts";

export const SMALL_STORE = { path: "data", memoryBytes: 4 << 20, segmentBytes: 1 << 20 };
export const PASSWORD = "a long password";
export const ROOT = basic("root");
export const WITH_ROOT = { login: { firstAdministrator: { name: "root", password: PASSWORD } } };

export type Headers = Readonly<Record<string, string>>;

export interface Answer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly text: string;
  // oxlint-disable-next-line typescript/no-explicit-any -- tests read answers as a user's program does
  readonly body: any;
}

/** A server with its data in memory, on loopback. */
export interface World extends AsyncDisposable {
  readonly environment: Environment;
  readonly server: Server;
  readonly node: ReplicatedNode;
  readonly url: string;
  /** The names of the routes that have answered with success. */
  readonly served: Set<string>;
  /**
   * Sends a request such as `PUT /databases/a/keys/b`, and checks its answer against the OpenAPI document.
   *
   * @param body A text is sent as it is.
   */
  ask(this: void, line: string, body?: unknown, headers?: Headers): Promise<Answer>;
  close(): Promise<void>;
}

export function basic(name: string, password = PASSWORD): Headers {
  return { authorization: `Basic ${Buffer.from(`${name}:${password}`).toString("base64")}` };
}

export async function startWorld(
  options: Partial<ServerOptions> = {},
  more: Partial<Environment> = {},
): Promise<World> {
  const environment = { ...createNodeEnvironment(), disk: new MemoryDisk(), ...more };
  const cluster = { nodeName: "n1", nodes: [{ name: "n1", host: "127.0.0.1", port: 1 }] };
  const node = await ReplicatedNode.open(environment, { cluster, store: SMALL_STORE });
  const httpGateway = () => createHttpGateway(environment);
  const own = { databases: node, clusterControl: node, nodeId: node.name, port: 0, httpGateway };
  const server = await Server.start(environment, { ...own, ...options });
  node.listensAt(`127.0.0.1:${server.port}`);
  const served = new Set<string>();
  const ask: World["ask"] = async (line, body, headers = {}) => {
    const [method, path] = line.split(" ") as [string, string];
    const text = typeof body === "string" || body === undefined ? body : JSON.stringify(body);
    const answer = await send({ port: server.port, method, path: `/v1${path}`, headers }, text);
    const name = checkAgainstDocument(method, path, answer);
    if (name !== undefined && answer.status < 300) served.add(name);
    return answer;
  };
  const close = (): Promise<void> => server.close().then(() => node.close());
  const url = `http://127.0.0.1:${server.port}/v1`;
  return { environment, server, node, url, served, ask, close, [Symbol.asyncDispose]: close };
}

/** `fetch` would add the headers of a browser, and refuses to set some. */
function send(
  options: { port: number; method: string; path: string; headers: Headers },
  body = "",
): Promise<Answer> {
  const headers = { ...options.headers, "content-length": Buffer.byteLength(body) };
  return new Promise((resolve, reject) => {
    const request = httpRequest({ host: "127.0.0.1", ...options, headers }, (response) => {
      const isJson = response.headers["content-type"] === "application/json";
      readText(response).then((text) => {
        const parsed: unknown = isJson && text !== "" ? JSON.parse(text) : undefined;
        return resolve({
          status: response.statusCode!,
          headers: response.headers,
          text,
          body: parsed,
        });
      }, reject);
    });
    request.on("error", reject).end(body);
  });
}

const ajv = new Ajv2020({ strict: false }).addSchema(openApiDocument(), "api");
const router = new Router(ROUTES);

export function expectToFit(pointer: string, value: unknown): void {
  const validate = ajv.getSchema(`api#${pointer}`)!;
  expect(validate(value) ? [] : validate.errors, pointer).toEqual([]);
}

function checkAgainstDocument(
  method: string,
  path: string,
  { status, body }: Answer,
): string | undefined {
  if (status >= 400) {
    if (body !== undefined) expectToFit("/components/schemas/Error", body);
    return undefined;
  }
  const route = router.match(`/v1${path.split("?")[0]!}`)?.routes.get(method);
  if (route === undefined) return undefined;
  expect(Object.keys(route.answers)).toContain(String(status));
  expect(body === undefined).toBe(route.answers[status] === undefined);
  const operation = `/paths/${encodeURI(`/v1${route.path}`.replaceAll("/", "~1"))}/${method.toLowerCase()}`;
  if (body !== undefined)
    expectToFit(`${operation}/responses/${status}/content/application~1json/schema`, body);
  return route.name;
}

/** The status and the code of an answer. */
export function outcomeOf({ status, body }: Pick<Answer, "status" | "body">): string {
  return `${status} ${body?.error?.code ?? ""}`.trim();
}

export interface ServerEvent {
  readonly id?: string;
  readonly event?: string;
  readonly data: Answer["body"];
}

/** Opens a stream. The result gives its events that have data. */
export async function openEvents(
  url: string,
  headers: Headers = {},
): Promise<AsyncGenerator<ServerEvent, undefined>> {
  const response = await fetch(url, { headers });
  expect([response.status, response.headers.get("content-type")]).toEqual([
    200,
    "text/event-stream",
  ]);
  return eventsOf(response.body!.pipeThrough(new TextDecoderStream()));
}

async function* eventsOf(parts: AsyncIterable<string>): AsyncGenerator<ServerEvent, undefined> {
  let rest = "";
  for await (const part of parts) {
    const blocks = (rest + part).split("\n\n");
    rest = blocks.pop()!;
    for (const block of blocks) {
      const fields = Object.fromEntries(block.split("\n").map((line) => line.split(/: (.*)/s)));
      if (fields["data"] !== undefined) yield { ...fields, data: JSON.parse(fields["data"]) };
    }
  }
}
