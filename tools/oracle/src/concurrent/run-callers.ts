/** Lets many callers work on one server at once, through MongoDB's driver, and notes all that can be compared. */
import { isDeepStrictEqual } from "node:util";
import { createRandom } from "@kvs/env";
import { type ChangeStream, type Db, type Document, MongoClient } from "mongodb";
import { WORKLOADS, type Workload } from "./workloads.ts";

export interface RunOptions {
  readonly seed: number;
  /** Names of `WORKLOADS`. Each caller mixes their operations. */
  readonly workloads: readonly string[];
  readonly callerCount: number;
  /** For each caller. */
  readonly operationCount: number;
}

export interface Outcome {
  /** How often the server has answered with each error, also where the driver tried again. */
  readonly errors: ReadonlyMap<string, number>;
  /** Operations that failed, invariants that were broken, and errors that no workload expects. */
  readonly problems: readonly string[];
  /** By collection, in the order of their ids. */
  readonly documents: ReadonlyMap<string, readonly Document[]>;
  /** The number of events of a change stream, by collection and type. */
  readonly events: ReadonlyMap<string, number>;
}

/** A document in this collection ends the change stream. */
const LAST = "last";

/** Works in a database that it makes and drops. */
export async function runCallers(uri: string, options: RunOptions): Promise<Outcome> {
  await using client = new MongoClient(uri, { monitorCommands: true });
  const db = client.db(`callers${options.seed}`);
  const workloads = options.workloads.map((name) => WORKLOADS[name]!());
  const problems = new Set<string>();
  const noteProblem = (error: unknown): void => void problems.add(String(error));

  const replica = new Replica(workloads.flatMap(({ collections }) => collections));
  const stream = db.watch();
  await stream.tryNext(); // it is open before the first write
  const following = replica.follow(stream).catch(noteProblem);
  for (const workload of workloads) await workload.prepare(db, options.callerCount);

  const errors = countErrors(client);
  const operations = workloads.flatMap((workload) => workload.operations);
  const work = async (number: number): Promise<void> => {
    const random = createRandom(options.seed * options.callerCount + number);
    for (let at = 0; at < options.operationCount; at++) {
      const operation = operations[random.below(operations.length)]!;
      await operation({ client, db, number, random }).catch(noteProblem);
    }
  };
  await Promise.all(Array.from({ length: options.callerCount }, (_, number) => work(number)));

  await db.collection(LAST).insertOne({});
  await following;
  for (const workload of workloads) await workload.check?.(db).catch(noteProblem);
  const documents = await documentsOf(db);
  await db.dropDatabase();
  const all = [
    ...problems,
    ...unexpected(errors, workloads),
    ...replica.differencesFrom(documents),
  ];
  return { errors, problems: all, documents, events: replica.events };
}

/** How the documents and the events of KVS differ from MongoDB's. */
export function compareOutcomes(ofKvs: Outcome, ofMongodb: Outcome): string[] {
  const differing = (part: "documents" | "events"): string[] =>
    [...new Set([...ofKvs[part].keys(), ...ofMongodb[part].keys()])].filter(
      (name) => !isDeepStrictEqual(ofKvs[part].get(name), ofMongodb[part].get(name)),
    );
  return [
    ...differing("documents").map((name) => `the documents of ${name} differ`),
    ...differing("events").map((name) => {
      const [kvs = 0, mongodb = 0] = [ofKvs.events.get(name), ofMongodb.events.get(name)];
      return `${name}: ${kvs} events, and ${mongodb} on MongoDB`;
    }),
  ];
}

/** Names an error by its code and its command, or `in a transaction` for any command of one. */
function countErrors(client: MongoClient): ReadonlyMap<string, number> {
  const errors = new Map<string, number>();
  const places = new Map<number, string>();
  const note = (requestId: number, codes: readonly unknown[]): void => {
    for (const code of codes) increment(errors, `${places.get(requestId)}: ${String(code)}`);
    places.delete(requestId);
  };
  client.on("commandStarted", ({ requestId, commandName, command }) => {
    places.set(requestId, command["autocommit"] === false ? "in a transaction" : commandName);
  });
  client.on("commandFailed", ({ requestId, failure }) => {
    note(requestId, ["code" in failure ? failure.code : failure.name]);
  });
  client.on("commandSucceeded", ({ requestId, reply }) => {
    const { writeErrors = [] } = reply as { readonly writeErrors?: readonly { code: number }[] };
    note(
      requestId,
      writeErrors.map(({ code }) => code),
    );
  });
  return errors;
}

function unexpected(errors: ReadonlyMap<string, number>, workloads: readonly Workload[]): string[] {
  const expected = new Set(workloads.flatMap((workload) => workload.errors));
  const others = [...errors].filter(([name]) => !expected.has(name));
  return others.map(([name, count]) => `${count} times the error ${name}`);
}

async function documentsOf(db: Db): Promise<Map<string, Document[]>> {
  const documents = new Map<string, Document[]>();
  for (const { name } of await db.listCollections().toArray()) {
    if (name !== LAST) documents.set(name, await db.collection(name).find().sort("_id").toArray());
  }
  return documents;
}

/** Some collections as a reader builds them from the events alone. An event that is lost, doubled or out of order shows here. */
class Replica {
  readonly events: Map<string, number> = new Map();
  readonly #collections: ReadonlyMap<string, Map<unknown, Document>>;

  constructor(names: readonly string[]) {
    this.#collections = new Map(names.map((name) => [name, new Map()]));
  }

  /** Returns at the event of `LAST`. @throws {Error} at an event that does not follow from those before it. */
  async follow(stream: ChangeStream): Promise<void> {
    for await (const event of stream as AsyncIterable<Document>) {
      const name: string = event["ns"].coll;
      if (name === LAST) return;
      const documents = this.#collections.get(name);
      if (documents === undefined) continue;
      const [type, id] = [String(event["operationType"]), event["documentKey"]._id as unknown];
      if (documents.has(id) === (type === "insert")) {
        throw new Error(`the event ${type} of ${name} ${String(id)} is out of order`);
      }
      increment(this.events, `${name} ${type}`);
      const changed = event["fullDocument"] ?? event["updateDescription"]?.updatedFields;
      if (type === "delete") documents.delete(id);
      else documents.set(id, { ...documents.get(id), ...changed });
    }
  }

  differencesFrom(documents: Outcome["documents"]): string[] {
    return [...this.#collections].flatMap(([name, built]) => {
      const stored = new Map(documents.get(name)?.map((each) => [each["_id"], each]));
      return isDeepStrictEqual(built, stored) ? [] : [`the events of ${name} give other documents`];
    });
  }
}

function increment(counts: Map<string, number>, name: string): void {
  counts.set(name, (counts.get(name) ?? 0) + 1);
}
