/**
 * MongoDB's profiler: the command `profile`, and `system.profile`, which has one document for each command of a database.
 *
 * 1. Levels and documents are in the memory of one node, as their subject is the work of that node.
 * 2. What is slow is the node's threshold of slow queries, so `slowms` is shared by all databases, as in MongoDB.
 * 3. A database without a level costs a command one look-up.
 * 4. A document has the values of its command. A reader who may not read the whole database gets it without them.
 * 5. A filter sees a document as the account that set it does. Otherwise an account could learn a value that it may not read,
 *    by guessing it in a filter. A filter has values too, so only a reader of the whole database is shown it.
 */
import {
  type DocumentObject,
  type DocumentValue,
  decodeExact,
  encodeDocument,
  isDocument,
  toDate,
} from "@kvs/codec/internal";
import { type Environment, isKvsError } from "@kvs/env";
import {
  type Aggregation,
  type GatewayPort,
  type ObservedQuery,
  type PlanDescription,
  type QueryObserver,
  type RequestOf,
  aggregateRequest,
} from "@kvs/protocol/internal";
import type { Command, Handler, Reply, Scope } from "../command.ts";
import { memberOf } from "../hello.ts";
import { errorReply, mongoError, unsupported } from "./errors.ts";
import { membersOf, numberIn } from "./members.ts";
import { opOf, shortMembers } from "./operations.ts";
import { stagesGiving, withoutUndefined } from "./query.ts";

export const PROFILE_COLLECTION = "system.profile";

/** MongoDB's default, which applies while the node has no threshold. */
const SLOW_MS = 100;
/** Of the documents of one database, as in MongoDB. The oldest ones make room. */
const DATABASE_BYTES_MAX: number = 1 << 20;
const DATABASES_MAX = 64;
/** No command has as many. */
const MEMBERS_MAX = 24;
const TEXT_CHARACTERS_MAX = 500;
/** These belong to the session, or hold the documents of an insert or the values of other databases. */
const LEFT_OUT: ReadonlySet<string> = new Set(
  "lsid $clusterTime documents ops applyOps".split(" "),
);
/** These commands write to any database. The right to read their own does not cover their variables and errors. */
const OF_OTHER_DATABASES: ReadonlySet<string> = new Set(["bulkWrite", "applyOps"]);

interface Entry {
  readonly figures: DocumentObject;
  /** The members that have values of users, encoded: `command` and `errMsg`. */
  readonly values: Uint8Array;
  readonly bytes: number;
}

interface Filter {
  readonly given: DocumentValue;
  readonly matches: (document: DocumentObject) => boolean;
  /** Rule 5. */
  readonly seesValues: boolean;
}

/** What a command `profile` changes. */
interface Settings extends Record<"level" | "slowms" | "sampleRate", number | undefined> {
  /** A document, or `"unset"`. */
  readonly filter: DocumentValue | undefined;
}

type Port = Pick<GatewayPort, "replica" | "compileFilter">;

interface Profile {
  level: number;
  /** At level 1 it decides in place of the threshold and the sample rate. */
  filter: Filter | undefined;
  /** The oldest first. */
  readonly entries: Entry[];
  bytes: number;
}

export class Profiler {
  readonly #environment: Environment;
  readonly #port: () => Port | undefined;
  /** By database. */
  readonly #profiles = new Map<string, Profile>();
  #sampleRate = 1;

  constructor(environment: Environment, port: () => Port | undefined) {
    this.#environment = environment;
    this.#port = port;
  }

  /** The command `profile`. It answers with the settings from before it. A level other than 0, 1 and 2 only asks. */
  async command(command: Command, { executor, context }: Scope): Promise<Reply> {
    const { database } = command;
    const { level, slowms, sampleRate, filter } = settingsIn(command);
    const { thresholdMs } = await executor.execute({ type: "slowQueries" }, context);
    const change = this.#changeOfFilter(command, filter);
    const before = this.#describe(command, thresholdMs, change !== undefined);
    if ((level ?? slowms ?? sampleRate ?? change) === undefined) return before;
    // Every change asks for this, because the request checks the right and is audited.
    const wanted = slowms ?? thresholdMs ?? (level === 1 ? SLOW_MS : undefined);
    await executor.execute({ type: "setSlowQueryThreshold", thresholdMs: wanted }, context);
    this.#set(database, { ...change, ...(level !== undefined && { level }) });
    this.#sampleRate = sampleRate ?? this.#sampleRate;
    return before;
  }

  /** Wraps a handler, so that its commands are recorded where a level asks for that. */
  recording(handler: Handler): Handler {
    return (command, scope) => {
      const profile = this.#profiles.get(command.database);
      if (profile === undefined || profile.level === 0) return handler(command, scope);
      return this.#record(profile, command, scope, handler);
    };
  }

  /** `drop` of `system.profile`, which is how MongoDB's users empty it. */
  async drop(command: Command, { executor, context }: Scope): Promise<Reply> {
    const { thresholdMs } = await executor.execute({ type: "slowQueries" }, context);
    await executor.execute({ type: "setSlowQueryThreshold", thresholdMs }, context);
    const profile = this.#profiles.get(command.database);
    if ((profile?.level ?? 0) > 0)
      throw mongoError(
        "IllegalOperation",
        `set the profiling level to 0 before you drop ${PROFILE_COLLECTION}`,
      );
    this.forget(command.database);
    this.#set(command.database, { filter: profile?.filter });
    return { nIndexesWas: 0, ns: `${command.database}.${PROFILE_COLLECTION}` };
  }

  /** Ends the level and the filter of a database, and removes its documents. */
  forget(database: string): void {
    this.#profiles.delete(database);
  }

  /** The request for a pipeline over `system.profile`. */
  async request(
    command: Command,
    { executor, context, isInTransaction }: Scope,
    { hint, pipeline, ...options }: Aggregation,
  ): Promise<RequestOf<"aggregate">> {
    if (isInTransaction)
      throw mongoError(
        "OperationNotSupportedInTransaction",
        `${PROFILE_COLLECTION} cannot be read in a transaction`,
      );
    await executor.execute({ type: "slowQueries" }, context); // demands the right
    const showsValues = maySeeValues(command);
    const entries = this.#profiles.get(command.database)?.entries ?? [];
    const documents = entries.map((entry) => documentOf(entry, showsValues));
    if (numberIn(memberOf(hint, "$natural") ?? null) === -1) documents.reverse();
    const stages = [...stagesGiving(documents), ...pipeline];
    const request = aggregateRequest("", { ...options, pipeline: stages });
    if (request.type === "aggregate") return { ...request, isOverAnswer: true };
    throw mongoError(
      "CommandNotSupported",
      `${PROFILE_COLLECTION} cannot be written by $out or $merge`,
    );
  }

  #describe(command: Command, thresholdMs: number | undefined, changesFilter: boolean): Reply {
    const { level = 0, filter } = this.#profiles.get(command.database) ?? {};
    const hasNote = changesFilter || filter !== undefined;
    return {
      was: level,
      slowms: thresholdMs ?? SLOW_MS,
      sampleRate: this.#sampleRate,
      filter: maySeeValues(command) ? filter?.given : undefined,
      note: hasNote ? "slowms and sampleRate are ignored while a filter is set" : undefined,
    };
  }

  /** `undefined` if the filter stays as it is. @throws {KvsError} `QUERY_…`. */
  #changeOfFilter(
    command: Command,
    given: Settings["filter"],
  ): Pick<Profile, "filter"> | undefined {
    if (given === undefined) return undefined;
    if (given === "unset")
      return this.#profiles.get(command.database)?.filter && { filter: undefined };
    const matches = this.#port()?.compileFilter?.(given);
    if (matches === undefined) throw unsupported("a filter for the profiler on this server");
    return { filter: { given, matches, seesValues: maySeeValues(command) } };
  }

  #set(database: string, change: Partial<Pick<Profile, "level" | "filter">>): void {
    const profile = this.#profiles.get(database);
    const { level = 0, filter } = change;
    if (profile !== undefined) Object.assign(profile, change);
    else if (level === 0 && filter === undefined) return;
    else if (this.#profiles.size < DATABASES_MAX)
      this.#profiles.set(database, { level, filter, entries: [], bytes: 0 });
    else
      throw unsupported(
        `profiling more than ${DATABASES_MAX} databases`,
        'stop profiling one of them: set its level to 0 and its filter to "unset", ' +
          `and drop its ${PROFILE_COLLECTION}`,
      );
  }

  async #record(profile: Profile, command: Command, scope: Scope, run: Handler): Promise<Reply> {
    const { clock, random } = this.#environment;
    const queries = new QueryTotals();
    const beganMs = clock.monotonicMs();
    const note = (reply: Reply): void => {
      const millis = Math.round(clock.monotonicMs() - beganMs);
      const isSlow = millis >= (this.#port()?.replica?.slowQueryMs ?? Infinity);
      const { level, filter } = profile;
      if (level === 1 && filter === undefined && !(isSlow && random.chance(this.#sampleRate)))
        return;
      const ts = toDate(Math.floor(clock.wallMs()));
      const entry = entryOf(command, reply, { ...queries.figures(), millis, ts });
      if (level === 2 || filter === undefined || passes(entry, filter)) append(profile, entry);
    };
    try {
      const reply = await run(command, { ...scope, context: { ...scope.context, queries } });
      note(reply);
      return reply;
    } catch (error) {
      if (isKvsError(error)) note(errorReply(error));
      throw error;
    }
  }
}

/** Sums up what the queries of one command have examined so far. A join may run millions of them. */
class QueryTotals implements QueryObserver {
  readonly #running = new Set<ObservedQuery>();
  #plan: PlanDescription | undefined;
  #keysExamined = 0;
  #docsExamined = 0;

  begin(query: ObservedQuery): void {
    this.#plan ??= query.describePlan();
    this.#running.add(query);
  }

  end(query: ObservedQuery): void {
    if (!this.#running.delete(query)) return;
    this.#keysExamined += query.examined.keysExamined;
    this.#docsExamined += query.examined.documentsExamined;
  }

  /** Call it once. The query of an open cursor goes on, and is not counted further. */
  figures(): DocumentObject {
    for (const query of this.#running) this.end(query);
    const plan = this.#plan;
    if (plan === undefined) return {};
    return {
      keysExamined: this.#keysExamined,
      docsExamined: this.#docsExamined,
      ...(plan.sortsDocuments && { hasSortStage: true }),
      planSummary: summaryOf(plan),
    };
  }
}

function summaryOf({ type, reads }: PlanDescription): string {
  if (type === "scan") return "COLLSCAN";
  return [...new Set(reads.map(({ index }) => `IXSCAN ${index}`))].join(", ");
}

/** @throws {KvsError} MongoDB's errors for members of a wrong type or value. */
function settingsIn(command: Command): Settings {
  const members = membersOf(command);
  const level = members.integer(command.name, -Infinity) ?? members.missing(command.name);
  const slowms = members.integer("slowms", -Infinity);
  const rate = members.value("sampleRate");
  const filter = members.value("filter");
  if (filter !== undefined && filter !== "unset" && !isDocument(filter))
    throw mongoError("BadValue", 'profile.filter must be a document, or "unset"');
  return {
    level: level >= 0 && level <= 2 ? level : undefined,
    // People give a negative time to mean every command.
    slowms: slowms === undefined ? undefined : Math.max(0, slowms),
    sampleRate: rate === undefined ? undefined : sampleRateOf(numberIn(rate)),
    filter,
  };
}

function sampleRateOf(rate: number | undefined): number {
  if (rate === undefined) throw mongoError("TypeMismatch", "profile.sampleRate must be a number");
  if (rate >= 0 && rate <= 1) return rate;
  throw mongoError("BadValue", `profile.sampleRate must be from 0 to 1, but got ${rate}`);
}

function entryOf(command: Command, reply: Reply, measured: DocumentObject): Entry {
  const { name, database, body, caller } = command;
  const names = body.names.filter((each) => !LEFT_OUT.has(each)).slice(0, MEMBERS_MAX);
  const members = shortMembers(body, names);
  const collection = collectionIn(name, members);
  const user = caller.principal?.name ?? "";
  const figures = withoutUndefined({
    op: opOf(name),
    ns: `${database}.${collection ?? "$cmd"}`,
    command: { [name]: collection ?? 1, $db: database },
    ...countsOf(name, reply),
    ...measured,
    client: caller.remote?.host,
    appName: caller.appName,
    allUsers: user === "" ? [] : [{ user, db: "admin" }],
    user: user === "" ? "" : `${user}@admin`,
  });
  const errMsg = (reply["errmsg"] as string | undefined)?.slice(0, TEXT_CHARACTERS_MAX);
  const own = withoutUndefined({ command: members, errMsg: errMsg?.toWellFormed() });
  const values = encodeDocument(mayNameOtherDatabases(name, members) ? {} : own);
  return { figures, values, bytes: values.length + encodeDocument(figures).length };
}

/** An explained command that `shortMembers` has left out may be a `bulkWrite`. */
function mayNameOtherDatabases(name: string, members: DocumentObject): boolean {
  return OF_OTHER_DATABASES.has(name) || (name === "explain" && !(name in members));
}

/** The collection that a command names. The operand of `filemd5` is the id of a file, which is a user's value. */
function collectionIn(name: string, members: DocumentObject): string | undefined {
  const operand = members[name === "getMore" ? "collection" : name];
  return name !== "filemd5" && typeof operand === "string" ? operand : undefined;
}

/** What a reply says of the documents that its command has returned or written, or of its failure. */
function countsOf(name: string, reply: Reply): DocumentObject {
  const { ok, code, codeName, n, nModified, upserted, cursor } = reply as DocumentObject;
  if (ok === 0) return { ok, errName: codeName, errCode: code };
  if (name === "insert") return { ninserted: n };
  if (name === "delete") return { ndeleted: n };
  if (name === "update") {
    const nUpserted = Array.isArray(upserted) ? upserted.length : 0;
    return { nMatched: Number(n) - nUpserted, nModified, nUpserted };
  }
  if (cursor === undefined) return {};
  const { firstBatch, nextBatch, id } = cursor as DocumentObject;
  const nreturned = ((firstBatch ?? nextBatch) as readonly unknown[] | undefined)?.length;
  return { nreturned, ...(Number(id) === 0 && { cursorExhausted: true }) };
}

function maySeeValues({ caller, database }: Command): boolean {
  return caller.mayFindIn?.(database) === true;
}

function documentOf({ figures, values }: Entry, hasValues: boolean): DocumentObject {
  return hasValues ? { ...figures, ...(decodeExact(values) as DocumentObject) } : figures;
}

/** A filter whose `$expr` fails does not match, as in MongoDB. Its error is not that of the command, which has taken effect. */
function passes(entry: Entry, { matches, seesValues }: Filter): boolean {
  try {
    return matches(documentOf(entry, seesValues));
  } catch (error) {
    if (isKvsError(error)) return false;
    throw error;
  }
}

function append(profile: Profile, entry: Entry): void {
  profile.entries.push(entry);
  profile.bytes += entry.bytes;
  while (profile.bytes > DATABASE_BYTES_MAX) profile.bytes -= profile.entries.shift()!.bytes;
}
