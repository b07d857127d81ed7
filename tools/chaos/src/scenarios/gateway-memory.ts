/** The loads of `memory.ts`, for the gateway of MongoDB's drivers. */
import { KvsError } from "@kvs/env";
import type { Document } from "bson";
import { type LoadSize } from "../confined-server.ts";
import { type Scenario } from "../scenario.ts";
import { WireClient, compressed, messageOf } from "../wire-client.ts";
import { type Load, type LoadedServer, inTurn, scenarioOf } from "./memory.ts";

const MIB: number = 1 << 20;
/** The gateway's names for the refusals that a load may meet. */
const REFUSALS: ReadonlyMap<unknown, string> = new Map([
  ["ExceededMemoryLimit", "MEMORY_LIMIT"],
  ["TemporarilyUnavailable", "OVERLOADED"],
  ["TransactionTooLarge", "TXN_TOO_LARGE"],
]);

const LOADS: readonly Load[] = [
  {
    name: "memory-gateway-messages",
    description: "twelve inserts of 45 MB at once, then six of 15 MB",
    run: async (server) => {
      await sendAll(server, insertOf("long", 3, 15 * MIB), server.size({ full: 12, least: 8 }));
      await sendAll(server, insertOf("long", 15, MIB), server.size({ full: 6, least: 1 }));
    },
  },
  {
    name: "memory-gateway-compressed",
    description: "30 inserts at once that expand to 45 MB each, then six that expand to 15 MB",
    run: async (server) => {
      const longest = compressed(insertOf("packed", 3, 15 * MIB));
      await sendAll(server, longest, server.size({ full: 30, least: 6 }));
      const fitting = compressed(insertOf("packed", 15, MIB));
      await sendAll(server, fitting, server.size({ full: 6, least: 1 }));
    },
  },
  {
    name: "memory-gateway-batches",
    description:
      "40 finds at once whose first batch has 16 MB, then as many of a document of 15 MB",
    run: async (server) => {
      const count = server.size({ full: 40, least: 30 });
      await sendAll(server, insertOf("many", 16, MIB), 1);
      await sendAll(server, messageOf({ find: "many", singleBatch: true }), count);
      await sendAll(server, insertOf("one", 1, 15 * MIB), 1);
      await sendAll(server, messageOf({ find: "one" }), server.size({ full: count, least: 1 }));
    },
  },
  {
    name: "memory-gateway-cursors",
    description: "1,100 cursors that have read 200 kB ahead, then 300 that have read 2 MB ahead",
    run: async (server) => {
      await holdCursors(server, 200_000, server.size({ full: 1100, least: 1 }));
      await holdCursors(server, 2 * MIB, server.size({ full: 300, least: 150 }));
    },
  },
];

/** At the least size, all loads share one server. */
export function gatewayMemoryScenarios(size: LoadSize): Scenario[] {
  const loads = size === "full" ? LOADS : [{ ...inTurn(LOADS), name: "memory-gateway" }];
  return loads.map((load) => scenarioOf({ ...load, flags: ["--mongodb-port", "0"] }, size));
}

function insertOf(collection: string, length: number, bytes: number): Buffer {
  const document = { text: "x".repeat(bytes) };
  return messageOf(
    { insert: collection },
    Array.from({ length }, () => document),
  );
}

/** Sends a message on each of so many connections at once, while one more asks for something small. */
async function sendAll(server: LoadedServer, message: Buffer, length: number): Promise<void> {
  const connecting = Array.from({ length: length + 1 }, () => connect(server));
  const [other, ...clients] = await Promise.all(connecting);
  const all = server.all(clients.map((client) => client.send(message).then(requireOk)));
  requireOk(await other!.send(messageOf({ find: "absent" })));
  await all;
  for (const { socket } of [other!, ...clients]) socket.destroy();
}

/** Opens cursors without reading them, and kills them once all are open or refused. */
async function holdCursors(server: LoadedServer, bytes: number, count: number): Promise<void> {
  const find = `ahead-${bytes}`;
  await sendAll(server, insertOf(find, 3, bytes), 1);
  const client = await connect(server);
  const cursors: unknown[] = [];
  const open = async (): Promise<void> => {
    const { cursor } = requireOk(await client.send(messageOf({ find, batchSize: 0 })));
    cursors.push((cursor as Document)["id"]);
  };
  for (let at = 0; at < count; at++) await server.all([open()]);
  if (cursors.length === 0) server.violation("no cursor could be opened");
  await sendAll(server, insertOf(find, 8, MIB), 1); // the server still has room to work
  requireOk(await client.send(messageOf({ killCursors: find, cursors })));
}

async function connect(server: LoadedServer): Promise<WireClient> {
  const client = await WireClient.connect(server.gatewayPort!);
  server.holds(client.socket);
  return client;
}

function requireOk(answer: Document): Document {
  const [failure = answer] = (answer["writeErrors"] ?? []) as Document[];
  if (answer["ok"] === 1 && failure === answer) return answer;
  const { codeName, code, errmsg } = failure;
  throw new KvsError(REFUSALS.get(codeName) ?? `MONGODB_${code}`, errmsg, { outcome: "none" });
}
