/** The two forms in which changes are told: those of `watch`, and the events of MongoDB's change streams. */
import {
  DOCUMENT_MAX_BYTES,
  MemberNames,
  MemberWalk,
  type Turns,
  UUID,
  compareBytes,
  decodeExact,
  encodeDocument,
  firstValue,
  toDate,
  toPlain,
  joinMembers,
} from "@kvs/codec/internal";
import { type Soon } from "@kvs/env/internal";
import {
  type RawChange,
  type RequestOf,
  type StreamOptions,
  type WatchQuery,
  type WatchRequest,
  checkCollectionName,
  clusterTimeOfVersion,
  notUnderRules,
  protocolError,
} from "@kvs/protocol/internal";
import { dateOfVersion } from "@kvs/txn/internal";
import { decodeAggregation, contextOf } from "../../execution/aggregate/aggregate.ts";
import { type PipelineRun, resultTooLarge } from "../../execution/aggregate/pipeline-run.ts";
import { checkStageName, compilePipeline } from "../../execution/aggregate/pipeline.ts";
import {
  type GivenStage,
  type PipelineContext,
  givenStages,
  planWithin,
} from "../../execution/aggregate/stage.ts";
import { type DocumentRows } from "../../execution/document-rows.ts";
import { type RowStore } from "../../rows/row-store.ts";
import { decodeValueRow, keyOfRow, sequenceOf, storedDocument } from "../../rows/rows.ts";
import { isSeriesKey } from "../../indexes/series/series-rows.ts";
import { planForSource } from "../../indexes/series/sorted-meta.ts";
import { type DocumentSource } from "../../plans/collection-view.ts";
import { membersOf } from "../../language/bson-bytes.ts";
import { errorAt } from "../../language/expression/operator.ts";
import { type DispatchedPlan } from "../live/query-dispatch.ts";
import {
  type Topic,
  collectionTopic,
  databaseTopic,
  filterTopic,
  keysTopic,
} from "./feed-dispatch.ts";
import { type Place } from "./log-reader.ts";
import {
  type LoggedChange,
  type Position,
  timedTokenOf,
  tokenOf,
} from "../../rows/change-log-rows.ts";
import { type Member, splitEvent, takeSplitStage } from "./split-event.ts";
import { describeUpdate } from "./update-description.ts";
import { wholeBytes } from "../../language/sort/sorted-runs.ts";
import type { Hider } from "./hidden-changes.ts";

/** The stages that make at most one document of each, as MongoDB allows them after `$changeStream`. */
const STAGES: ReadonlySet<string> = new Set(
  "$match $project $addFields $set $unset $replaceRoot $replaceWith $redact".split(" "),
);
/** MongoDB tells nothing of these. */
const INTERNAL_DATABASES: ReadonlySet<string> = new Set(["admin", "config", "local"]);

/** What the pipeline of a request makes of one document; `undefined` if it drops it. */
type Pass = (data: Uint8Array) => Promise<Uint8Array | undefined>;

/** What a request's encoder is made with. */
export interface EncoderDependencies {
  readonly database: string;
  /** Absent if the request has no selection. A run is the largest part of a waiting request. */
  readonly run: PipelineRun | undefined;
  readonly rows: RowStore;
  readonly documentsOf: (database: string) => DocumentRows;
  readonly hide: Hider | undefined;
}

/** @throws {KvsError} `QUERY_…`. */
export function encoderOf(
  request: WatchRequest,
  { database, run, rows, documentsOf, hide }: EncoderDependencies,
): Soon<EventEncoder> {
  const scope = scopeOf(request, database, hide);
  const passAll: Pass = async (data) => rows.budget.wait()?.then(() => data) ?? data;
  if (request.type === "watchKeys")
    return new KeyEventEncoder(scope, passAll, request, rows.publishedTs);
  if (run === undefined) return new EventEncoder(scope, passAll);
  return selectingEncoder(request.selection!.bytes, scope, run, documentsOf);
}

function scopeOf(request: WatchRequest, database: string, hide: Hider | undefined): Scope {
  if (request.type === "watchAll") {
    const topic = databaseTopic(undefined, false);
    return { database: undefined, collection: undefined, withKeys: false, hide, topic };
  }
  if (request.type === "watchKeys") {
    const topic = keysTopic(database, request.range);
    return { database, collection: undefined, withKeys: true, hide, topic };
  }
  const { collection, withKeys } = request;
  if (collection === undefined)
    return { database, collection, withKeys, hide, topic: databaseTopic(database, withKeys) };
  checkCollectionName(collection);
  return { database, collection, withKeys, hide, topic: collectionTopic(database, collection) };
}

/** @param selection An encoded `WatchQuery`. */
async function selectingEncoder(
  selection: Uint8Array,
  scope: Scope,
  run: PipelineRun,
  documentsOf: (database: string) => DocumentRows,
): Promise<EventEncoder> {
  const { collection } = scope;
  const query: WatchQuery = await decodeAggregation(selection, run);
  const stages = givenStages(query.pipeline as never, "pipeline");
  const { splitsEvents } = checkStages(stages, query);
  const isOfCollection =
    collection !== undefined && query.stream === undefined && stages.length > 0;
  const context = isOfCollection
    ? await contextOfFeed(query, run, documentsOf(run.database).source(collection))
    : contextOf(query, run, undefined);
  const { stage } = await compilePipeline(stages, context);
  const pass: Pass = async (data) => {
    await run.wait();
    if (stages.length === 0) return data;
    const input = async function* () {
      yield [{ id: undefined, data }];
    };
    for await (const [result] of stage(input())) if (result) return wholeBytes(result);
    return undefined;
  };
  if (isOfCollection)
    return new EventEncoder(filtered(scope, selection, stages[0]!, context), pass);
  if (query.stream === undefined) return new EventEncoder(scope, pass);
  // The query is decoded exactly, so a version may have come as a `bigint` or a `Double`.
  const fromVersion = query.stream.fromVersion && Number(toPlain(query.stream.fromVersion));
  return new StreamEventEncoder(
    scope,
    pass,
    { ...query.stream, fromVersion, splitsEvents },
    { documentsOf, turns: run, leads: documentsOf(run.database).rows.leads },
  );
}

/** The scope of a feed whose pipeline selects documents. Its first stage may narrow the topic. */
function filtered(
  scope: Scope,
  selection: Uint8Array,
  { name, operand }: GivenStage,
  context: PipelineContext,
): Scope {
  const isCollated = context.collation !== undefined;
  const topic = name === "$match" ? filterTopic(scope.topic, selection, isCollated) : undefined;
  if (topic === undefined) return { ...scope, hasFilter: true };
  const planOf = (): DispatchedPlan => planWithin(context, { filter: operand as never });
  return { ...scope, hasFilter: true, topic, planOf };
}

/** The filter of a feed selects what a query of its collection finds. */
async function contextOfFeed(
  query: WatchQuery,
  run: PipelineRun,
  source: DocumentSource,
): Promise<PipelineContext> {
  return {
    ...contextOf(query, run, await source.collation?.()),
    fitFilter: async (plan) => planForSource(plan, source),
  };
}

/** Takes `$changeStreamSplitLargeEvent` from a stream's stages: the encoder does its work. */
function checkStages(
  stages: GivenStage[],
  { stream }: WatchQuery,
): { readonly splitsEvents: boolean } {
  const splitsEvents = stream !== undefined && takeSplitStage(stages);
  for (const each of stages) checkStage(each);
  return { splitsEvents };
}

function checkStage(stage: GivenStage): void {
  checkStageName(stage);
  if (!STAGES.has(stage.name))
    throw errorAt("QUERY_BAD_OPERAND", stage.at, "this stage cannot follow $changeStream", 20);
}

/** Encoded. */
type EventMembers = Readonly<Record<string, Uint8Array | undefined>>;

/** What a reader watches. An absent name stands for all. */
interface Scope {
  readonly database: string | undefined;
  readonly collection: string | undefined;
  readonly withKeys: boolean;
  /** Present for a ruled caller. */
  readonly hide: Hider | undefined;
  /** Whether a filter selects the documents of the collection. */
  readonly hasFilter?: true;
  /** Covers all changes that the reader wants. */
  readonly topic: Topic;
  /** Gives the filter of the topic, if it has one. */
  readonly planOf?: () => DispatchedPlan;
}

/** Tells changes as `ChangeFeed` delivers them. */
export class EventEncoder {
  readonly scope: Scope;
  readonly fromVersion: number | undefined;
  /** As `RequestContext.afterVersion`. */
  afterVersion = 0;
  /** The values of `onlyFor` that mean this reader. */
  protected readonly readers: readonly LoggedChange["onlyFor"][] = ["feeds"];
  protected readonly pass: Pass;

  constructor(scope: Scope, pass: Pass, fromVersion?: number) {
    this.scope = scope;
    this.pass = pass;
    this.fromVersion = fromVersion;
  }

  /** Where it goes on after a token. */
  resume(from: Position): Position {
    return { ...from, phase: 0 };
  }

  tokenOf(position: Position): string {
    return tokenOf(position);
  }

  /**
   * What the reader is to learn of a change. Of the commits up to `afterVersion`, that is only the end of an earlier tenant's
   * database, without the names of its collections: a reader with a token of that tenant must not take its data to be still there.
   */
  wanted(change: LoggedChange, { version }: Place): LoggedChange | undefined {
    const isHidden = version <= this.afterVersion;
    if (isHidden && change.type !== "dropDatabase") return undefined;
    const { collection } = this.scope;
    const shown: LoggedChange =
      isHidden && collection !== undefined ? { ...change, type: "drop", collection } : change;
    return this.#isInScope(shown, version) ? shown : undefined;
  }

  #isInScope({ type, database, collection, to, onlyFor }: LoggedChange, version: number): boolean {
    const { scope } = this;
    if (version < (this.fromVersion ?? 0)) return false;
    if (onlyFor !== undefined && !this.readers.includes(onlyFor)) return false;
    if (
      scope.database === undefined ? INTERNAL_DATABASES.has(database) : database !== scope.database
    )
      return false;
    if (scope.collection !== undefined)
      return scope.collection === collection || scope.collection === to;
    return scope.withKeys || collection !== "" || type === "dropDatabase";
  }

  /** Whether a change creates the collection, whose collation the filter was compiled without. */
  isOutdatedBy({ type, database, collection }: LoggedChange): boolean {
    const { scope } = this;
    const isCreated = type === "create" && database === scope.database;
    return isCreated && collection === scope.collection && scope.hasFilter === true;
  }

  /** Whether an `invalidate` follows this change. */
  isLast(_change: LoggedChange): boolean {
    return false;
  }

  async invalidate(_place: Place): Promise<RawChange[]> {
    return [];
  }

  /** A document that begins to match the filter is inserted, and one that ceases to is deleted. */
  async tell(change: LoggedChange, place: Place): Promise<RawChange[]> {
    const { type, collection, to, key } = change;
    const commit = { token: tokenOf({ ...place, ordinal: place.count }), version: place.version };
    if (key === undefined) return [{ ...commit, type, collection, to }];
    const rows = [change.value, change.previous];
    if (collection === "") {
      const [value, previous] = rows.map((row) => row && decodeValueRow(row).value);
      return [{ ...commit, type, key: keyOfRow(key), value, previous }];
    }
    const [after, before] = rows.map((row) => row && wholeBytes(storedDocument(key, row)));
    const [value, previous] = [
      after && (await this.pass(after)),
      before && (await this.pass(before)),
    ];
    if ((value ?? previous) === undefined) return [];
    const told = value === undefined ? "delete" : previous === undefined ? "insert" : type;
    const [now, was] = rows.map((row) => (row && !isSeriesKey(key) ? sequenceOf(row) : 0));
    const sequence = now === 0 || now === was ? undefined : now;
    return [{ ...commit, type: told, collection, value, previous, ...(sequence && { sequence }) }];
  }
}

/** Selects the changes of a range of keys. A dropped database deletes each of its keys, so it needs no event here. */
class KeyEventEncoder extends EventEncoder {
  readonly #range: RequestOf<"watchKeys">["range"];

  /** A version beyond `publishedTs` comes from another store. It counts as 0, to which no log reaches back. */
  constructor(scope: Scope, pass: Pass, request: RequestOf<"watchKeys">, publishedTs: number) {
    const { range, afterVersion } = request;
    const after = afterVersion !== undefined && afterVersion > publishedTs ? 0 : afterVersion;
    super(scope, pass, after === undefined ? undefined : after + 1);
    this.#range = range;
  }

  override wanted(change: LoggedChange, place: Place): LoggedChange | undefined {
    if (change.collection !== "" || change.key === undefined) return undefined;
    const { from, to } = this.#range;
    const key = keyOfRow(change.key);
    if (from !== undefined && compareBytes(key, from) < 0) return undefined;
    if (to !== undefined && compareBytes(key, to) >= 0) return undefined;
    return super.wanted(change, place);
  }
}

interface StreamDependencies {
  readonly documentsOf: (database: string) => DocumentRows;
  readonly turns: Turns;
  readonly leads: DocumentRows["rows"]["leads"];
}

/** The options of a stream, and whether its pipeline ends with `$changeStreamSplitLargeEvent`. */
type StreamForm = StreamOptions & { readonly splitsEvents: boolean };

/** Tells changes as the events of MongoDB's change streams. */
class StreamEventEncoder extends EventEncoder {
  protected override readonly readers: readonly LoggedChange["onlyFor"][];
  readonly #options: StreamForm;
  readonly #deps: StreamDependencies;
  /** Where the request has begun, if that is between two fragments of an event. */
  #resumedWithin: Position | undefined;

  constructor(scope: Scope, pass: Pass, options: StreamForm, deps: StreamDependencies) {
    super({ ...scope, withKeys: false }, pass, options.fromVersion);
    if (scope.hide !== undefined) throw notUnderRules("a change stream");
    this.readers = options.isExpanded === true ? ["streams", "expanded"] : ["streams"];
    this.#options = options;
    this.#deps = deps;
  }

  override resume(from: Position): Position {
    if ((from.fragment ?? 0) > 0) {
      if (!this.#options.splitsEvents)
        throw fatal(
          "the resume token points to a fragment of a split event; end the pipeline with $changeStreamSplitLargeEvent",
        );
      this.#resumedWithin = from;
    }
    if (from.phase !== 2) return from;
    if (this.#options.startsAfter) return super.resume(from);
    const message = 'a change stream cannot be resumed after an invalidate event; use "startAfter"';
    throw protocolError("BAD_OPTION", message, { details: { mongoCode: 260 } });
  }

  override tokenOf(position: Position): string {
    return timedTokenOf(position);
  }

  override isLast({ type }: LoggedChange): boolean {
    const { database, collection } = this.scope;
    if (collection !== undefined) return type === "drop" || type === "rename";
    return database !== undefined && type === "dropDatabase";
  }

  override invalidate(place: Place): Promise<RawChange[]> {
    return this.#event("invalidate", place, {});
  }

  override async tell(change: LoggedChange, place: Place): Promise<RawChange[]> {
    const { type, database: db, collection, key } = change;
    const ns = encodeDocument(collection === "" ? { db } : { db, coll: collection });
    if (key === undefined) return this.#event(type, place, await this.#withoutDocument(change, ns));
    const rows = [change.value, change.previous];
    const [after, before] = rows.map((row) => row && wholeBytes(storedDocument(key, row)));
    const { fullDocumentBeforeChange, isExpanded = false } = this.#options;
    const form = { turns: this.#deps.documentsOf(db).rows.budget, isExpanded };
    const updateDescription =
      type === "update" ? await describeUpdate(before!, after!, change.note, form) : undefined;
    const isUpdate = updateDescription !== undefined;
    return this.#event(type === "update" && !isUpdate ? "replace" : type, place, {
      ...transactionMembers(change),
      fullDocument: isUpdate ? await this.#updatedDocument(change, after!) : after,
      ns,
      documentKey: joinMembers([["_id", firstValue((after ?? before)!)]]),
      updateDescription,
      fullDocumentBeforeChange: fullDocumentBeforeChange === "off" ? undefined : before,
    });
  }

  /** The own members of an event about a collection or a database. */
  async #withoutDocument(
    { database: db, to: coll, value }: LoggedChange,
    ns: Uint8Array,
  ): Promise<EventMembers> {
    if (coll !== undefined) {
      const to = { db, coll };
      const operationDescription =
        this.#options.isExpanded === true ? encodeDocument({ to }) : undefined;
      return { to: encodeDocument(to), ns, operationDescription };
    }
    const members: Member[] = [["ns", ns]];
    const next = value && membersOf(value, this.#deps.turns);
    for (let member = await next?.(); member !== undefined; member = await next?.())
      members.push(member);
    return Object.fromEntries(members);
  }

  /** The `fullDocument` of an update. */
  async #updatedDocument(
    { database, collection, key }: LoggedChange,
    after: Uint8Array,
  ): Promise<Uint8Array | undefined> {
    const { fullDocument } = this.#options;
    if (fullDocument !== "updateLookup") return fullDocument === "default" ? undefined : after;
    if (isSeriesKey(key!)) return after; // no point can be looked up by its `_id`
    const id = decodeExact(firstValue(after));
    const found = await this.#deps.documentsOf(database).fetch(collection, id);
    return found ? wholeBytes({ id: found.id, data: found.data }) : encodeDocument(null);
  }

  /** The event after the pipeline: none, one, or its fragments. */
  async #event(type: string, place: Place, members: EventMembers): Promise<RawChange[]> {
    const { version } = place;
    const token = this.tokenOf(place);
    const id = encodeDocument({ _data: token });
    const event = {
      _id: id,
      operationType: encodeDocument(type),
      clusterTime: encodeDocument(clusterTimeOfVersion(version)),
      wallTime: encodeDocument(toDate(dateOfVersion(await this.#deps.leads.current(), version))),
      ...members,
    };
    const value = await this.pass(joinMembers(Object.entries(event)));
    if (value === undefined) return [];
    if (!hasId(value, id))
      throw fatal("the pipeline must not change the _id of an event, which is its resume token");
    const fragments = this.#options.splitsEvents
      ? await splitEvent(value, this.#deps.turns)
      : undefined;
    const readCount = this.#fragmentsRead(place);
    if (readCount >= (fragments?.length ?? 1))
      throw fatal(
        "the resume token points to an event fragment that no longer exists; " +
          "resume from before the event's first fragment",
      );
    if (fragments !== undefined) return this.#fragments(fragments, place).slice(readCount);
    if (value.length > DOCUMENT_MAX_BYTES) throw resultTooLarge("$changeStream");
    return [{ token, version, type, value }];
  }

  /** How many fragments of the change before this place an earlier stream has given. */
  #fragmentsRead({ offset, ordinal }: Place): number {
    const from = this.#resumedWithin;
    return from?.offset === offset && from.ordinal + 1 === ordinal ? from.fragment! : 0;
  }

  /** The last fragment has the token of the whole event. The others lie before the change, so tokens keep their order. */
  #fragments(fragments: readonly Member[][], place: Place): RawChange[] {
    const of = fragments.length;
    return fragments.map((members, at) => {
      const fragment = at + 1;
      const token = this.tokenOf(
        fragment === of ? place : { ...place, ordinal: place.ordinal - 1, fragment },
      );
      const value = joinMembers([
        ["_id", encodeDocument({ _data: token })],
        ["splitEvent", encodeDocument({ fragment, of })],
        ...members,
      ]);
      return { token, version: place.version, type: "fragment", value };
    });
  }
}

/** MongoDB's `ChangeStreamFatalError`, after which a driver does not resume. */
function fatal(message: string): Error {
  return protocolError("BAD_OPTION", message, { details: { mongoCode: 280 } });
}

/** MongoDB's `uid` is the SHA-256 of the user's name. This is that of no name; the `id` alone tells sessions apart. */
const NO_USER = Uint8Array.from(
  "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855".match(/../gu)!,
  (digits) => Number.parseInt(digits, 16),
);

function transactionMembers({ transaction }: LoggedChange): Record<string, Uint8Array> {
  if (transaction === undefined) return {};
  const [session, number] = transaction;
  const lsid = { id: new UUID(session), uid: NO_USER };
  return { txnNumber: encodeDocument(BigInt(number)), lsid: encodeDocument(lsid) };
}

const ID = new MemberNames(new Set(["_id"]));

function hasId(document: Uint8Array, id: Uint8Array): boolean {
  const walk = new MemberWalk(document, ID);
  return walk.find() === "found" && compareBytes(document.subarray(walk.from, walk.to), id) === 0;
}
