import {
  ChangeStream,
  ClientSession,
  type Db,
  type Document,
  GridFSBucket,
  MongoClient,
  type MongoClientOptions,
  ReadPreference,
} from "mongodb";

/** After a failure the driver looks at the server again at once. While it streams, it would wait up to 10 s for news. */
export const QUICK_RECOVERY: MongoClientOptions = {
  serverMonitoringMode: "poll",
  minHeartbeatFrequencyMS: 5,
};
/** The driver shows nothing of these commands and their answers. */
const SENSITIVE =
  /^(?:authenticate|saslStart|saslContinue|getnonce|(?:create|update)User|copydb.*)$/u;

export interface Observed {
  /** As tests name it, such as `commandStartedEvent`. */
  readonly type: string;
  readonly event: Document;
}

/** The clients, databases, collections, sessions and saved results of one test, by their names. */
export class Entities {
  readonly #uri: string;
  readonly #named = new Map<string, unknown>();
  readonly #observed = new Map<string, Observed[]>();

  constructor(uri: string) {
    this.#uri = uri;
  }

  readonly get = (name: string): unknown => {
    if (this.#named.has(name)) return this.#named.get(name);
    throw new Error(`there is no entity ${name}`);
  };

  set(name: string, value: unknown): void {
    this.#named.set(name, value);
  }

  /** What a client has told of so far. */
  eventsOf(client: string): readonly Observed[] {
    return this.#observed.get(client)!;
  }

  async create(descriptions: readonly Document[]): Promise<void> {
    for (const [type, given] of descriptions.flatMap((each) => Object.entries<Document>(each))) {
      this.set(
        given["id"],
        type === "client" ? await this.#connect(given) : this.#make(type, given),
      );
    }
  }

  /** Options in the driver's form, with entities in place of their names. */
  optionsOf(given: Document = {}): Document {
    const options = { ...given };
    const { session, snapshotTime, readPreference, returnDocument } = given;
    if (session !== undefined) options["session"] = this.get(session);
    if (snapshotTime !== undefined) options["snapshotTime"] = this.get(snapshotTime);
    if (returnDocument !== undefined) options["returnDocument"] = returnDocument.toLowerCase();
    if (readPreference !== undefined)
      options["readPreference"] = ReadPreference.fromOptions({ readPreference });
    return options;
  }

  async close(): Promise<void> {
    for (const entity of [...this.#named.values()].toReversed()) {
      if (entity instanceof ClientSession) await entity.endSession();
      if (entity instanceof ChangeStream || entity instanceof MongoClient) await entity.close();
    }
  }

  #make(type: string, given: Document): unknown {
    const parent = this.get(given["client"] ?? given["database"]);
    const options = this.optionsOf(given[`${type}Options`]);
    if (type === "database") return (parent as MongoClient).db(given["databaseName"], options);
    if (type === "collection") return (parent as Db).collection(given["collectionName"], options);
    if (type === "bucket") return new GridFSBucket(parent as Db, options);
    if (type !== "session") throw new Error(`the runner lacks entities of the type ${type}`);
    options["defaultTransactionOptions"] = this.optionsOf(options["defaultTransactionOptions"]);
    const session = (parent as MongoClient).startSession(options);
    this.set(`${given["id"] as string}.lsid`, session.id);
    return session;
  }

  async #connect(given: Document): Promise<MongoClient> {
    const client = new MongoClient(this.#uri, {
      ...QUICK_RECOVERY,
      monitorCommands: true,
      ...(given["uriOptions"] as MongoClientOptions | undefined),
    });
    this.set(given["id"], client);
    await client.connect();
    const observed: Observed[] = [];
    this.#observed.set(given["id"], observed);
    const ignored = ["configureFailPoint", ...(given["ignoreCommandMonitoringEvents"] ?? [])];
    for (const type of (given["observeEvents"] ?? []) as string[]) {
      client.on(type.replace(/Event$/u, ""), (event: Document) => {
        const isHidden = given["observeSensitiveCommands"] !== true && isSensitive(event);
        if (!isHidden && !ignored.includes(event["commandName"])) observed.push({ type, event });
      });
    }
    return client;
  }
}

function isSensitive({ commandName = "", command, reply }: Document): boolean {
  const shown = (command ?? reply) as Document | undefined;
  return SENSITIVE.test(commandName) || (shown !== undefined && Object.keys(shown).length === 0);
}
