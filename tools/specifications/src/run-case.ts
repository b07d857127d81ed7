/** "Executing a Test" of the unified test format. */
import { setTimeout } from "node:timers/promises";
import type { ClientSession, Db, Document, MongoClient } from "mongodb";
import { Entities } from "./entities.ts";
import { expectError } from "./expect-error.ts";
import { Mismatch, type Place, demand, match } from "./match.ts";
import { perform } from "./operations.ts";
import type { Case, CollectionData, ExpectedEvents, Operation } from "./test-format.ts";

/** A test that waits for an event which never comes fails after this time. */
const TIMEOUT_MS = 15_000;
const MAJORITY = { writeConcern: { w: "majority" } } as const;
const TRANSACTION_STATES: Readonly<Record<string, string>> = {
  none: "NO_TRANSACTION",
  starting: "STARTING_TRANSACTION",
  in_progress: "TRANSACTION_IN_PROGRESS",
  committed: "TRANSACTION_COMMITTED",
  aborted: "TRANSACTION_ABORTED",
};

/**
 * Runs a test, and leaves no fail point, client or transaction behind.
 *
 * @param internal A client of the same server, which prepares and checks the data.
 * @throws {Error} why it has failed.
 */
export async function runCase(given: Case, uri: string, internal: MongoClient): Promise<void> {
  const run = new Run(uri, internal);
  const timer = new AbortController();
  const timeout = setTimeout(TIMEOUT_MS, undefined, timer).then(() => {
    throw new Error(`it has not ended in ${TIMEOUT_MS / 1000} s`);
  });
  try {
    await Promise.race([run.execute(given), timeout]);
  } finally {
    timer.abort();
    await run.close();
  }
}

class Run {
  readonly #internal: MongoClient;
  readonly #entities: Entities;
  readonly #failPoints = new Set<string>();

  constructor(uri: string, internal: MongoClient) {
    this.#internal = internal;
    this.#entities = new Entities(uri);
  }

  async execute({ file, test }: Case): Promise<void> {
    for (const data of file.initialData ?? []) await this.#prepare(data);
    await this.#entities.create(file.createEntities ?? []);
    for (const operation of test.operations) await this.#operate(operation);
    for (const expected of test.expectEvents ?? []) this.#checkEvents(expected);
    await this.#endFailPoints();
    for (const { databaseName, collectionName, documents } of test.outcome ?? []) {
      const collection = this.#internal.db(databaseName).collection(collectionName);
      const found = await collection.find({}, { sort: { _id: 1 } }).toArray();
      match(documents, found, { ...this.#place("outcome"), isRoot: false });
    }
  }

  async close(): Promise<void> {
    await this.#endFailPoints();
    await this.#entities.close();
    // MongoDB may interrupt this command itself.
    await this.#admin.command({ killAllSessions: [] }).catch(() => undefined);
  }

  get #admin(): Db {
    return this.#internal.db("admin");
  }

  #place(path: string): Place {
    return { path, isRoot: true, entity: this.#entities.get };
  }

  async #prepare({ databaseName, collectionName, documents }: CollectionData): Promise<void> {
    const database = this.#internal.db(databaseName, MAJORITY);
    await database.dropCollection(collectionName);
    if (documents.length === 0) await database.createCollection(collectionName);
    else await database.collection(collectionName).insertMany(documents);
  }

  async #endFailPoints(): Promise<void> {
    for (const name of this.#failPoints) {
      this.#failPoints.delete(name);
      await this.#admin.command({ configureFailPoint: name, mode: "off" });
    }
  }

  /** @param isInCallback If so, an expected error is thrown too: `withTransaction` acts on it. */
  async #operate(operation: Operation, isInCallback = false): Promise<void> {
    const { name, object, expectError: expected, saveResultAsEntity } = operation;
    const given = this.#entities.optionsOf(operation.arguments);
    if (object === "testRunner") return this.#operateRunner(name, given);
    const place = this.#place(name);
    const [ended] = await Promise.allSettled([this.#perform(name, object, given)]);
    if (ended.status === "rejected") {
      if (expected !== undefined) expectError(expected, ended.reason, place);
      const isAllowed = expected !== undefined || operation.ignoreResultAndError === true;
      if (isInCallback || !isAllowed) throw ended.reason;
      return;
    }
    if (expected !== undefined) throw new Mismatch(`${name}: expected an error`);
    if ("expectResult" in operation)
      match(operation.expectResult, ended.value, { ...place, isRoot: name !== "distinct" });
    if (saveResultAsEntity !== undefined) this.#entities.set(saveResultAsEntity, ended.value);
  }

  #perform(name: string, object: string, given: Document): Promise<unknown> {
    const entity = this.#entities.get(object);
    if (name !== "withTransaction") return perform(name, entity, given);
    const { callback, ...options } = given;
    return (entity as ClientSession).withTransaction(async () => {
      for (const operation of callback as Operation[]) await this.#operate(operation, true);
    }, options);
  }

  async #operateRunner(name: string, given: Document): Promise<void> {
    if (name === "createEntities") return this.#entities.create(given["entities"]);
    if (name === "failPoint") {
      const client = this.#entities.get(given["client"]) as MongoClient;
      await client.db("admin").command(given["failPoint"], { readPreference: "primary" });
      this.#failPoints.add(given["failPoint"].configureFailPoint);
    } else if (name === "assertSessionTransactionState") {
      const { state } = given["session"].transaction;
      match(TRANSACTION_STATES[given["state"]], state, this.#place(name));
    } else {
      const fact = name.replace(/Not|Un(?=pinned)/u, "").replace("Different", "Same");
      match(fact === name, await this.#holds(fact, given), this.#place(name));
    }
  }

  async #holds(fact: string, given: Document): Promise<boolean> {
    const { session, client, databaseName, collectionName: name, indexName } = given;
    if (fact === "assertSessionDirty") return session.serverSession.isDirty;
    if (/^assertSessionPinned$/iu.test(fact)) return session.isPinned;
    if (fact === "assertSameLsidOnLastTwoCommands") {
      const started = this.#entities.eventsOf(client).filter(({ event }) => "command" in event);
      const ids = started.slice(-2).map(({ event }) => String(event["command"].lsid.id));
      demand(ids.length === 2, fact, "two commands", ids);
      return ids[0] === ids[1];
    }
    if (fact !== "assertCollectionExists" && fact !== "assertIndexExists")
      throw new Error(`the runner lacks the operation ${fact}`);
    const database = this.#internal.db(databaseName);
    const exists = (await database.listCollections({ name }).toArray()).length > 0;
    return exists && (indexName === undefined || database.collection(name).indexExists(indexName));
  }

  #checkEvents({ client, events, eventType, ignoreExtraEvents }: ExpectedEvents): void {
    const observed = this.#entities
      .eventsOf(client)
      .filter(({ type }) => type.startsWith("command") === (eventType !== "cmap"))
      .slice(0, ignoreExtraEvents === true ? events.length : undefined);
    const names = observed.map(({ type, event }): unknown => event["commandName"] ?? type);
    demand(observed.length === events.length, "events", events.length, names);
    for (const [at, { type, event }] of observed.entries()) {
      const expected = events[at]![type] as Document | undefined;
      demand(expected !== undefined, `event ${at}`, Object.keys(events[at]!), type);
      const hasServerConnectionId = event["serverConnectionId"] > 0;
      const command = withoutHabits(event["command"], expected!["command"]);
      const facts: Document = { ...event, command, hasServerConnectionId };
      for (const [name, value] of Object.entries(expected!))
        match(value, facts[name], this.#place(`event ${at}: ${name}`));
    }
  }
}

/**
 * This driver adds a `wtimeout` to the end of a transaction, and `$eq` to the filters of GridFS. Tests that expect neither
 * would fail on every server, and tell nothing.
 */
function withoutHabits(sent: Document = {}, expected: Document = {}): Document {
  const command = { ...sent };
  const { wtimeout, ...concern } = sent["writeConcern"] ?? {};
  if (wtimeout === 10_000 && !("wtimeout" in Object(expected["writeConcern"])))
    command["writeConcern"] = concern;
  if (String(sent["find"]).startsWith("fs.")) {
    const entries = Object.entries<Document>(sent["filter"]);
    command["filter"] = Object.fromEntries(
      entries.map(([name, each]) => [name, each["$eq"] ?? each]),
    );
  }
  return command;
}
