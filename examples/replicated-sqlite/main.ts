/** `node main.ts ID` starts one node. Nodes 1 to 3 found the group, and higher ones join it. */
import { mkdirSync } from "node:fs";
import { createServer } from "node:http";
import { isKvsError } from "kvsdb/env";
import { openService } from "kvsdb/raft";
import { Stock } from "./stock.ts";

const self = Number(process.argv[2]);
if (!Number.isInteger(self) || self < 1 || self > 99) {
  console.error("usage: node main.ts ID, with an ID from 1 to 99");
  process.exit(2);
}
const basePort = Number(process.env["BASE_PORT"] ?? 8000);
const addressOf = (id: number): string => `127.0.0.1:${basePort + 100 + id}`;
const members = { 1: addressOf(1), 2: addressOf(2), 3: addressOf(3) };

mkdirSync(`node-${self}`, { recursive: true });
const stock = new Stock(`node-${self}/stock.sqlite`);
const service = await openService(`node-${self}/raft`, {
  self,
  ...(self in members ? { members } : { address: addressOf(self), join: Object.values(members) }),
  machine: stock,
  logger: console,
});
service.on("error", () => process.exit(1));

async function respond(method: string | undefined, url: URL): Promise<[number, unknown]> {
  if (url.pathname === "/status") return [200, service.status()];
  if (url.pathname === "/snapshot" && method === "POST") return [200, await service.snapshot()];
  const item = url.searchParams.get("item");
  if (url.pathname !== "/stock" || !item) return [404, { error: "use /stock?item=NAME" }];
  if (method !== "POST") return [200, { count: await service.read(() => stock.countOf(item)) }];
  // Check a command before it is submitted: every node must be able to apply it.
  const by = url.searchParams.get("by") ?? "";
  if (!/^-?\d{1,9}$/.test(by)) return [400, { error: "by must be an integer" }];
  return [200, { count: await service.submit({ item, by: Number(by) }) }];
}

const server = createServer(async (request, response) => {
  const url = URL.parse(request.url ?? "", "http://localhost") ?? new URL("http://localhost");
  const [status, body] = await respond(request.method, url).catch((error): [number, unknown] => {
    if (!isKvsError(error)) throw error;
    return [
      error.code === "RAFT_REFUSED" ? 409 : 503,
      { error: error.message, outcome: error.outcome },
    ];
  });
  response.writeHead(status, { "content-type": "application/json" });
  response.end(`${JSON.stringify(body ?? {})}\n`);
});
server.listen(basePort + self, "127.0.0.1", () => {
  console.log(`node ${self} listens on http://127.0.0.1:${basePort + self}/`);
});
