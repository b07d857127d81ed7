/**
 * An application inside the cluster's network, with a client of each protocol. `node load-main.ts ACCESS` takes one
 * command in each line of its input, and answers with a line of JSON.
 *
 *     write    starts a writer and a reader for each protocol
 *     count    gives the `Progress`
 *     stop     ends the writers and readers, and gives the `Progress`
 *     read     gives the ids of all documents, as each protocol sees them
 */
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import { connect } from "@kvs/client";
import { MongoClient } from "mongodb";

export interface Access {
  readonly url: string;
  readonly mongodbUrl: string;
  readonly authority: string;
}

export type Protocol = "kvs" | "mongodb";

export interface Progress {
  /** The ids of the acknowledged writes. */
  readonly written: Record<Protocol, string[]>;
  readonly errors: string[];
}

const PAUSE_MS = 200;
/** A machine that is busy must cause no error. */
const TIMEOUT_MS = 120_000;

const progress: Progress = { written: { kvs: [], mongodb: [] }, errors: [] };
const { url, mongodbUrl, authority } = JSON.parse(process.argv[2]!) as Access;
const database = await connect(url, { tls: { authority }, timeoutMs: TIMEOUT_MS });
const driver = await MongoClient.connect(mongodbUrl, {
  ca: authority,
  serverSelectionTimeoutMS: TIMEOUT_MS,
  // A node whose first answer was slow would otherwise count as distant for minutes.
  localThresholdMS: TIMEOUT_MS,
});
const own = database.collection<{ _id: string }>("orders");
const theirs = driver.db().collection<{ _id: string }>("orders");

const loops: Promise<void>[] = [];
const state = { isWriting: false };

const COMMANDS: Readonly<Record<string, () => unknown>> = {
  write() {
    state.isWriting = true;
    loop("kvs write", () => write("kvs", (_id) => own.insertOne({ _id })));
    loop("mongodb write", () => write("mongodb", (_id) => theirs.insertOne({ _id })));
    loop("kvs read", () => own.find({ limit: 1 }, { consistency: "local" }).toArray());
    loop("mongodb read", () => theirs.findOne({}, { readPreference: "secondaryPreferred" }));
  },
  count: () => progress,
  async stop() {
    state.isWriting = false;
    await Promise.all(loops);
    return progress;
  },
  read: async () => ({
    kvs: (await own.find().toArray()).map(({ _id }) => _id),
    mongodb: (await theirs.find().toArray()).map(({ _id }) => _id),
  }),
};

for await (const line of createInterface({ input: process.stdin })) {
  console.log(JSON.stringify((await COMMANDS[line]!()) ?? {}));
}
process.exit(0);

async function write(protocol: Protocol, insert: (id: string) => Promise<unknown>): Promise<void> {
  const id = crypto.randomUUID();
  await insert(id);
  progress.written[protocol].push(id);
}

function loop(name: string, step: () => Promise<unknown>): void {
  async function run(): Promise<void> {
    while (state.isWriting) {
      try {
        await step();
      } catch (error) {
        progress.errors.push(`${new Date().toISOString()} ${name}: ${String(error)}`);
      }
      await setTimeout(PAUSE_MS);
    }
  }
  loops.push(run());
}
