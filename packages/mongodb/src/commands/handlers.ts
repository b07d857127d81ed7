import { type Environment, type Soon, TurnBudget } from "@kvs/env";
import type { GatewayConnections, GatewayPort } from "@kvs/protocol";
import type { Command, Handler, Reply, Scope } from "../command.ts";
import { Topology } from "../hello.ts";
import { ServerParameters } from "../parameters.ts";
import { applyOps } from "./apply-ops.ts";
import { BucketCommands, orOfBuckets } from "./bucket-commands.ts";
import { bulkWrite } from "./bulk-write.ts";
import { cloneCollectionAsCapped } from "./capped.ts";
import * as catalog from "./catalog.ts";
import { ClusterTimes } from "../sessions/cluster-times.ts";
import { changeStream } from "./change-streams.ts";
import { StreamStarts } from "./stream-starts.ts";
import { compact } from "./compact.ts";
import { Cursors } from "./cursors.ts";
import { type DifferenceListener, reportDifferences } from "./differences.ts";
import { validate } from "./diagnostics.ts";
import { explain, explainPipeline } from "./explain.ts";
import { fileMd5 } from "./file-md5.ts";
import { createIndexes, dropIndexes, listIndexes } from "./indexes.ts";
import { firstStage, membersOf } from "./members.ts";
import { currentOp, killOp, top } from "./operations.ts";
import { PROFILE_COLLECTION, Profiler } from "./profiler.ts";
import { aggregate, count, distinct, find } from "./reads.ts";
import { replSetGetConfig, replSetGetStatus } from "./replica-set.ts";
import * as search from "./search-indexes.ts";
import { buildInfo, getLog, getParameter, listCommands, setParameter } from "./server-facts.ts";
import { ServerStatus } from "./server-status.ts";
import { collStats, dbStats } from "./statistics.ts";
import { usersInfo } from "./users-info.ts";
import { watchingNoView } from "./views.ts";
import { Writes } from "./writes.ts";

/** A command, and what its session has to know of it. */
export interface HandlerEntry {
  readonly handler: Handler;
  /** `none`: it reaches no data. `admin`: it changes collections or indexes. */
  readonly access: "read" | "write" | "admin" | "none";
  /** Whether a driver may send it again under the same `txnNumber`. */
  readonly isRetryable: boolean;
  readonly isAllowedInTransaction: boolean;
}

type Kind = Omit<HandlerEntry, "handler">;

const WRITE: Kind = { access: "write", isRetryable: true, isAllowedInTransaction: true };
const READ: Kind = { access: "read", isRetryable: false, isAllowedInTransaction: true };
const LIST: Kind = { ...READ, isAllowedInTransaction: false };
const ADMIN: Kind = { ...LIST, access: "admin" };
const CREATE: Kind = { ...ADMIN, isAllowedInTransaction: true };
const FACT: Kind = { ...LIST, access: "none" };

/** What any command may have. Sessions read some; the others only advise. */
const GENERAL =
  "$db $clusterTime $readPreference lsid txnNumber autocommit startTransaction readConcern writeConcern " +
  "maxTimeMS comment apiVersion apiStrict apiDeprecationErrors";
const LIST_OF_WRITES = "ordered bypassDocumentValidation bypassEmptyTsReplacement";
const VALIDATOR = "validator validationLevel validationAction changeStreamPreAndPostImages";

/** The further members of each command. One that is not listed here ignores those that it does not read, as in MongoDB. */
const MEMBERS: Readonly<Record<string, string>> = {
  insert: `documents ${LIST_OF_WRITES}`,
  update: `updates let ${LIST_OF_WRITES}`,
  delete: `deletes let ${LIST_OF_WRITES}`,
  bulkWrite: `ops nsInfo errorsOnly cursor let ${LIST_OF_WRITES}`,
  findAndModify:
    "query sort fields update remove new upsert arrayFilters collation hint let bypassDocumentValidation",
  find:
    "filter sort projection skip limit collation hint let batchSize singleBatch noCursorTimeout allowDiskUse " +
    "allowPartialResults oplogReplay tailable awaitData min max returnKey showRecordId",
  count: "query skip limit collation hint fields",
  distinct: "key query collation hint",
  aggregate: "pipeline cursor explain collation hint let allowDiskUse bypassDocumentValidation",
  getMore: "collection batchSize",
  killCursors: "cursors",
  explain: "verbosity",
  create:
    `${VALIDATOR} collation idIndex storageEngine indexOptionDefaults capped size max timeseries viewOn pipeline ` +
    "clusteredIndex expireAfterSeconds encryptedFields",
  collMod:
    `${VALIDATOR} index viewOn pipeline timeseries expireAfterSeconds cappedSize cappedMax dryRun ` +
    "timeseriesBucketsMayHaveMixedSchemaData",
  cloneCollectionAsCapped: "toCollection size",
  compact: "force freeSpaceTargetMB dryRun",
  drop: "",
  dropDatabase: "",
  renameCollection: "to dropTarget",
  listCollections: "filter nameOnly authorizedCollections cursor",
  listDatabases: "filter nameOnly authorizedDatabases",
  createIndexes: "indexes commitQuorum ignoreUnknownIndexOptions",
  listIndexes: "cursor",
  dropIndexes: "index",
  createSearchIndexes: "indexes",
  updateSearchIndex: "id name definition",
  dropSearchIndex: "id name",
  listSearchIndexes: "id name",
  applyOps: "bypassDocumentValidation allowAtomic",
  profile: "slowms sampleRate filter",
  usersInfo: "showCredentials showCustomData showPrivileges showAuthenticationRestrictions filter",
  dbStats: "scale freeStorage",
  collStats: "scale verbose",
};

/** Commands that MongoDB also takes in lower case. */
const ALSO_LOWER: ReadonlySet<string> = new Set(
  "findAndModify buildInfo dbStats collStats".split(" "),
);

/** What handlers learn from their gateway. */
export interface HandlerOptions {
  readonly topology?: () => Topology;
  readonly connections?: () => GatewayConnections | undefined;
  readonly port?: () =>
    | Pick<GatewayPort, "replica" | "noteStream" | "compileFilter" | "progress">
    | undefined;
  /** As in `GatewayConfig`. */
  readonly parameters?: ServerParameters | undefined;
  readonly onDifference?: DifferenceListener | undefined;
  /** The commands that the gateway answers without a handler. */
  readonly otherNames?: readonly string[];
}

/** The commands that reach data or describe the server, and the cursors that they leave open. */
export class Handlers {
  readonly cursors: Cursors;
  readonly status: ServerStatus;
  readonly times: ClusterTimes;
  readonly starts: StreamStarts;
  readonly parameters: ServerParameters;
  readonly progress: NonNullable<GatewayPort["progress"]>;
  readonly #onDifference: DifferenceListener | undefined;
  readonly #profiler: Profiler;
  readonly #entries = new Map<string, HandlerEntry>();

  constructor(environment: Environment, options: HandlerOptions = {}) {
    const { topology = () => new Topology(environment, {}) } = options;
    const { clock } = environment;
    this.parameters = options.parameters ?? new ServerParameters();
    this.#onDifference = options.onDifference;
    const cursors = (this.cursors = new Cursors(environment, this.parameters));
    const writes = new Writes(environment);
    const buckets = new BucketCommands(environment, writes, cursors);
    const turns = TurnBudget.of(clock);
    this.status = new ServerStatus(environment);
    const replica = (): GatewayPort["replica"] => options.port?.()?.replica;
    const noteStream = (isLogOff: boolean): void => options.port?.()?.noteStream(isLogOff);
    this.times = new ClusterTimes({ clock, replica, cluster: () => topology().cluster });
    this.progress = () => options.port?.()?.progress?.();
    this.starts = new StreamStarts(clock, replica);
    const profiler = (this.#profiler = new Profiler(environment, () => options.port?.()));
    this.#add(WRITE, {
      insert: orOfBuckets((command, scope) => writes.insert(command, scope), buckets.insert),
      update: (command, scope) => writes.update(command, scope),
      delete: (command, scope) => writes.delete(command, scope),
      findAndModify: (command, scope) => writes.findAndModify(command, scope),
      bulkWrite: (command, scope) => bulkWrite(command, scope, { writes, cursors, turns }),
    });
    this.#add(READ, {
      find: orOfBuckets((command, scope) => find(command, scope, cursors, profiler), buckets.find),
      distinct,
      aggregate: (command, scope) => {
        if (membersOf(command).flag("explain") === true)
          return explainPipeline(command, scope, turns);
        const stage = firstStage(command, "$changeStream");
        if (stage === undefined) return aggregate(command, scope, { cursors, turns, profiler });
        return changeStream(command, watchingNoView(scope), stage, {
          cursors,
          clock,
          noteStream,
        });
      },
      getMore: (command, scope) => cursors.getMore(command, scope),
      killCursors: (command) => cursors.kill(command),
    });
    this.#add(LIST, {
      count: (command, scope) => count(command, scope, profiler),
      validate,
      explain: (command, scope) => explain(command, scope, turns),
      listCollections: (command, scope) => catalog.listCollections(command, scope, cursors),
      listDatabases: (command, scope) => catalog.listDatabases(command, scope),
      listIndexes: (command, scope) => listIndexes(command, scope, cursors),
      listSearchIndexes: (command, scope) => search.listSearchIndexes(command, scope, cursors),
      filemd5: (command, scope) => fileMd5(command, scope, { hashes: environment.hashes, turns }),
      dbStats: (command, scope) => dbStats(command, scope, turns),
      collStats: (command, scope) => collStats(command, scope, turns),
    });
    this.#addCatalog();
    this.#addFacts(topology, options, turns);
  }

  #addCatalog(): void {
    const { create, collMod, renameCollection } = catalog;
    const drop: Handler = (command, scope) =>
      membersOf(command).value(command.name) === PROFILE_COLLECTION
        ? this.#profiler.drop(command, scope)
        : catalog.drop(command, scope);
    const dropDatabase: Handler = async (command, scope) => {
      const { database } = command;
      const reply = await this.cursors.dropping(database, () =>
        catalog.dropDatabase(command, scope),
      );
      this.#profiler.forget(database);
      return reply;
    };
    this.#add(ADMIN, { collMod, drop, dropDatabase, renameCollection });
    this.#add(ADMIN, { dropIndexes, compact, cloneCollectionAsCapped });
    const { createSearchIndexes, updateSearchIndex, dropSearchIndex } = search;
    this.#add(ADMIN, { createSearchIndexes, updateSearchIndex, dropSearchIndex });
    this.#add(CREATE, { create, createIndexes });
    const ofCreate = new Set(["create", ...MEMBERS["create"]!.split(" ")]);
    this.#add(ADMIN, { applyOps: (command, scope) => applyOps(command, scope, ofCreate) });
  }

  #addFacts(topology: () => Topology, options: HandlerOptions, turns: TurnBudget): void {
    const { cursors, parameters } = this;
    const { otherNames = [] } = options;
    const general = GENERAL.split(" ");
    if (options.parameters !== undefined)
      this.#add(FACT, { setParameter: (command) => setParameter(command, parameters, general) });
    this.#add(FACT, {
      ping: () => ({}),
      buildInfo,
      getParameter: (command) =>
        getParameter(command, parameters, options.parameters !== undefined),
      getLog,
      usersInfo: (command, scope) => usersInfo(command, scope, turns),
      listCommands: () => listCommands([...this.names, ...otherNames]),
      currentOp: (command, scope) => currentOp(command, scope, general),
      killOp,
      profile: (command, scope) => this.#profiler.command(command, scope),
      top,
      replSetGetStatus: (command, scope) => replSetGetStatus(command, scope, topology()),
      replSetGetConfig: (command, scope) => replSetGetConfig(command, scope, topology()),
      serverStatus: (command) =>
        this.status.answer(command, {
          topology: topology(),
          connections: options.connections?.(),
          cursors: {
            timedOut: BigInt(cursors.timedOutCount),
            open: { total: BigInt(cursors.count) },
          },
        }),
    });
  }

  get names(): readonly string[] {
    return [...this.#entries.keys()];
  }

  find(name: string): HandlerEntry | undefined {
    return this.#entries.get(name);
  }

  /** Whether `maxTimeMS` says how long the command waits for changes, and is no limit. */
  awaitsChanges(command: Command): boolean {
    return command.name === "getMore" && this.cursors.isStream(command);
  }

  /** Ends all cursors. */
  close(): Promise<void> {
    return this.cursors.close();
  }

  #add(kind: Kind, handlers: Readonly<Record<string, Handler>>): void {
    for (const [name, run] of Object.entries(handlers)) {
      const spellings = ALSO_LOWER.has(name) ? [name, name.toLowerCase()] : [name];
      const own = MEMBERS[name];
      const known = new Set([...spellings, ...`${GENERAL} ${own}`.trim().split(" ")]);
      const checked = (command: Command, scope: Scope): Soon<Reply> => {
        membersOf(command).only(known);
        const reporting =
          this.#onDifference && reportDifferences(command, scope, this.#onDifference);
        return reporting?.then(() => run(command, scope)) ?? run(command, scope);
      };
      const handler = own === undefined ? run : checked;
      const entry = {
        ...kind,
        handler: kind === FACT ? handler : this.#profiler.recording(handler),
      };
      for (const spelling of spellings) this.#entries.set(spelling, entry);
    }
  }
}
