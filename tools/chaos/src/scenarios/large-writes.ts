/** Work on data that are many times as large as the memory of their server. These scenarios run only when named. */
import { randomBytes } from "node:crypto";
import { type Document, Long, UUID } from "bson";
import { type Scenario } from "../scenario.ts";
import { WireClient, messageOf } from "../wire-client.ts";
import { type Load, type LoadedServer, scenarioOf } from "./memory.ts";

const PAGE_COUNT = 20_000;
const PAGE_BYTES = 100_000;
/** Drivers cut a list of inserts at 16 MB. */
const PAGES_PER_INSERT = 160;
const LISTS_PER_INSERT = 25;
/** Together 5 GB. */
const VERIFIED_COUNT = 250_000;
const VERIFIED_BYTES = 20_000;
const VERIFIED_PER_INSERT = 200;
const HOUR_MS = 3_600_000;

const LOADS: readonly Load[] = [
  {
    name: "large-writes",
    description: "bulkWrite, $out and $merge on 2 GB",
    limitMs: HOUR_MS,
    run: async (server) => {
      const driver = await Driver.connect(server);
      const text = "x".repeat(PAGE_BYTES);
      for (let from = 0; from < PAGE_COUNT; from += PAGES_PER_INSERT) {
        const pages = Array.from({ length: PAGES_PER_INSERT }, (_, at) => ({
          _id: from + at,
          text,
        }));
        await driver.write({ insert: "pages" }, pages);
      }
      const updates = Array.from({ length: PAGE_COUNT }, (_, _id) => ({
        q: { _id },
        u: { $inc: { n: 1 } },
      }));
      await driver.write({ update: "pages", updates });
      await driver.ask({ createIndexes: "copy", indexes: [{ key: { n: 1 }, name: "n" }] });
      await driver.ask({ aggregate: "pages", pipeline: [{ $out: "copy" }], cursor: {} });
      await driver.expectCount("copy", { n: 1 }, PAGE_COUNT);
      const raise = { $set: { n: { $add: ["$n", 1] } } };
      await driver.ask({ aggregate: "pages", pipeline: [raise, { $merge: "copy" }], cursor: {} });
      await driver.expectCount("copy", { n: 2 }, PAGE_COUNT);
    },
  },
  {
    name: "large-indexes",
    description: "an insertMany of 100 documents, each with 50,000 indexed numbers",
    limitMs: HOUR_MS,
    run: async (server) => {
      const driver = await Driver.connect(server);
      await driver.ask({ createIndexes: "lists", indexes: [{ key: { numbers: 1 }, name: "n" }] });
      const numbers = Array.from({ length: 50_000 }, (_, at) => at);
      const lists = Array.from({ length: LISTS_PER_INSERT }, () => ({ numbers }));
      for (let count = 0; count < 100; count += LISTS_PER_INSERT)
        await driver.write({ insert: "lists" }, lists);
      await driver.expectCount("lists", { numbers: 49_999 }, 100);
    },
  },
  {
    name: "large-verify",
    description: "a verification of 5 GB of documents with an index",
    limitMs: HOUR_MS,
    run: async (server) => {
      const client = await server.client();
      const files = client.collection<object, number>("files");
      await files.createIndex({ folder: 1 });
      const content = new Uint8Array(randomBytes(VERIFIED_BYTES)); // compression does not shorten it
      for (let from = 0; from < VERIFIED_COUNT; from += VERIFIED_PER_INSERT) {
        const ids = Array.from({ length: VERIFIED_PER_INSERT }, (_, at) => from + at);
        await server.all([
          files.insertMany(ids.map((_id) => ({ _id, folder: _id % 97, content }))),
        ]);
      }
      const { verdict, copies } = await client.verify();
      // Each document has a row of its own, and one in the index.
      if (verdict !== "ok" || copies[0]!.rowsRead < 2 * VERIFIED_COUNT)
        server.violation(`the verdict is ${verdict}: ${JSON.stringify(copies)}`);
    },
  },
];

export const largeWriteScenarios: readonly Scenario[] = LOADS.map((load) =>
  scenarioOf({ ...load, flags: ["--mongodb-port", "0"] }, "full"),
);

/** One connection with one session. No command of it may be refused. */
class Driver {
  readonly #server: LoadedServer;
  readonly #client: WireClient;
  readonly #lsid = { id: new UUID() };
  #number = 0;

  private constructor(server: LoadedServer, client: WireClient) {
    this.#server = server;
    this.#client = client;
  }

  static async connect(server: LoadedServer): Promise<Driver> {
    const client = await WireClient.connect(server.gatewayPort!);
    server.holds(client.socket);
    return new Driver(server, client);
  }

  /** A retryable write. */
  async write(command: Document, documents?: readonly Document[]): Promise<void> {
    const txnNumber = Long.fromNumber(++this.#number);
    await this.ask({ ...command, lsid: this.#lsid, txnNumber }, documents);
  }

  async ask(command: Document, documents?: readonly Document[]): Promise<Document> {
    const answering = this.#client.send(messageOf(command, documents));
    await this.#server.all([answering]);
    const answer = await answering;
    const [failure = answer] = (answer["writeErrors"] ?? []) as Document[];
    if (answer["ok"] === 1 && failure === answer) return answer;
    throw new Error(`${Object.keys(command)[0]}: ${failure["errmsg"]}`);
  }

  async expectCount(collection: string, query: Document, wanted: number): Promise<void> {
    const { n } = await this.ask({ count: collection, query });
    if (Number(n) === wanted) return;
    this.#server.violation(
      `${collection} has ${n} of ${wanted} documents ${JSON.stringify(query)}`,
    );
  }
}
