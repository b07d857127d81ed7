/**
 * Writes one fixture with the forms of format 25, or of a cluster that is still waiting for that format:
 * `node make-format-25-data.ts NAME FOLDER`. Only release 573ad778 can write them.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as wait } from "node:timers/promises";
import { connect } from "@kvs/client";
import { createNodeEnvironment } from "@kvs/node";
import { type Database, migrate } from "@kvs/protocol";
import { openEngine } from "@kvs/query/engine/internal";
import { type Service, openService } from "@kvs/raft/node";
import { type ClusterNode } from "@kvs/server";
import { z } from "zod";
import { type DatabaseContent, fill, readContent, toPlain } from "./content.ts";
import { SMALL_FILES, crash, freePort, startNode } from "./make-data.ts";
import { PATIENCE } from "./make-later-data.ts";

/** The content of `manifest.json` in the fixture `shop`. */
export interface ShopManifest {
  readonly createdMs: number;
  readonly formats: readonly number[];
  /** The result of `readShop`. */
  readonly content: unknown;
  /** The sealed token after the first page of `BY_TOTAL`. */
  readonly token: string;
  /** A version at which the dropped collection `drafts` had its documents. */
  readonly draftsVersion: number;
  /** The highest `_version` that `prices` had before a rename replaced it. */
  readonly replacedVersion: number;
}

/** The content of `manifest.json` in the fixture `waiting`. */
export interface WaitingManifest {
  readonly createdMs: number;
  readonly nodes: readonly ClusterNode[];
  readonly formats: readonly number[];
  readonly content: DatabaseContent;
}

export const BY_TOTAL = { sort: { total: -1 }, limit: 2 } as const;
export const DRAFT_COUNT = 200;

export const FORMAT_25_DATA_MAKERS: Readonly<Record<string, (folder: string) => Promise<void>>> = {
  /** A program that keeps history crashed. Half of each form is in its pages, and half only in its log. */
  async shop(folder) {
    const options = { ...SMALL_FILES, path: join(folder, "data"), historyMs: 3_600_000 };
    const { engine, store } = await openEngine(createNodeEnvironment(), options);
    const database = engine.database("default");
    const customer = z.object({ name: z.string(), plan: z.string().default("free") });
    await migrate(database, { collections: { customers: { schema: customer } } });
    await addOrders(database, 0);
    const drafts = Array.from({ length: DRAFT_COUNT }, (_, n) => ({ _id: `${n}`, n }));
    await database.collection("drafts").insertMany(drafts);
    const draftsVersion = store.publishedTs;
    await database.collection("drafts").drop();
    await database.checkpoint();

    await addOrders(database, 10);
    await database.collection("orders").delete("order 0");
    const replacedVersion = await replacePrices(database);
    const reports = database.queue("reports");
    await reports.schedule("new year", { cron: "0 0 1 1 *", timeZone: "Asia/Tokyo", data: 1 });
    await reports.add(2, { key: "limited", attempts: 3, timeoutMs: 5000 });
    const { next: token } = await database.collection("orders").find(BY_TOTAL).page();
    const manifest: ShopManifest = {
      createdMs: Date.now(),
      formats: [store.format],
      content: await readShop(database),
      token: token!,
      draftsVersion,
      replacedVersion,
    };
    writeFileSync(join(folder, "manifest.json"), JSON.stringify(manifest));
    crash();
  },

  /** Three nodes stayed on format 24, because n3 knew no other. A dropped collection waits to be freed. */
  async waiting(folder) {
    const real = createNodeEnvironment();
    const older = { ...real, hooks: { ...real.hooks, furtherFormats: -1 } };
    const ports = [await freePort(), await freePort(), await freePort()];
    const nodes = ports.map((port, at) => ({ name: `n${at + 1}`, host: "127.0.0.1", port }));
    const running = await Promise.all(
      nodes.map(({ name }) => {
        const environment = name === "n3" ? older : real;
        return startNode({ name, nodes, path: join(folder, "data", name), environment });
      }),
    );

    const client = await connect(`kvs://127.0.0.1:${ports[0]}/default`, PATIENCE);
    await fill(client);
    await client.collection("drafts").insert({ _id: "dropped" });
    await client.collection("drafts").drop();
    const content = await readContent(client);
    await client.close();

    const commitIndex = Math.max(...running.map(({ node }) => node.status().commitIndex));
    while (running.some(({ node }) => node.status().appliedIndex < commitIndex)) await wait(20);
    const formats = running.map(({ node }) => node.store.format);
    const manifest: WaitingManifest = { createdMs: Date.now(), nodes, formats, content };
    writeFileSync(join(folder, "manifest.json"), JSON.stringify(manifest));
    await Promise.all(running.map((each) => each.close()));
  },

  /** The only node of a service crashed, with the commands a and b in a snapshot, and c after it. */
  async service(folder) {
    const state = { tickets: [] };
    const service = await openTickets(join(folder, "data"), state);
    for (const name of ["a", "b"]) await service.submit(name);
    await service.snapshot();
    await service.submit("c");
    crash();
  },
};

if (import.meta.main) await FORMAT_25_DATA_MAKERS[process.argv[2]!]!(process.argv[3]!);

/** Returns the documents, their counts and sizes, the jobs and the schedules, as plain JSON. */
export async function readShop(database: Database): Promise<unknown> {
  const orders = database.collection("orders");
  const reports = database.queue("reports");
  return toPlain({
    // The filter reads a field behind the containers, which a scan skips by their lengths.
    large: await orders.find({ filter: { total: { $gte: 5 } }, sort: "total" }).toArray(),
    count: await orders.count(),
    price: await database.collection("prices").getDocument("tea"),
    schedules: await reports.schedules(),
    job: await reports.get("limited"),
  });
}

/** A ticket that is frozen, and that the state lists twice. A snapshot keeps both facts in its notes. */
export interface Ticket {
  readonly name: string;
}

/** Opens the only node of a service that lists tickets in `state`, and waits until it leads. */
export async function openTickets(
  path: string,
  state: { tickets: Ticket[] },
): Promise<Service<string, number>> {
  const machine = {
    apply(name: string): number {
      const ticket = Object.freeze({ name });
      return state.tickets.push(ticket, ticket);
    },
    snapshot: (): Ticket[] => state.tickets,
    restore(saved: Ticket[]): void {
      state.tickets = saved;
    },
  };
  const members = { 1: `127.0.0.1:${await freePort()}` };
  const service = await openService(path, { self: 1, members, machine });
  await service.waitForLeader({ timeoutMs: PATIENCE.timeoutMs });
  return service;
}

async function addOrders(database: Database, first: number): Promise<void> {
  const orders = Array.from({ length: 10 }, (_, at) => ({
    _id: `order ${first + at}`,
    lines: Array.from({ length: at + 1 }, (_line, n) => ({ product: `product ${n}`, count: n })),
    address: { street: "a street with a long name", zip: 10_000 + at },
    total: first + at,
  }));
  await database.collection("orders").insertMany(orders);
}

/** Renames a new collection to `prices`. @returns The highest `_version` that the name had before. */
async function replacePrices(database: Database): Promise<number> {
  const prices = database.collection("prices");
  await prices.insert({ _id: "tea", cents: 100 });
  for (const cents of [110, 120]) await prices.update("tea", { $set: { cents } });
  const { _version } = (await prices.getDocument("tea"))!;
  await database.collection("new prices").insert({ _id: "tea", cents: 150 });
  await database.renameCollection("new prices", "prices", { dropTarget: true });
  return _version;
}
