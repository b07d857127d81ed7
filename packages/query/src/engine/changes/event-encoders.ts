/** The two forms in which changes are told: those of `watch`, and the events of MongoDB's change streams. */
import {
  DOCUMENT_MAX_BYTES,
  MemberNames,
  MemberWalk,
  Timestamp,
  UUID,
  compareBytes,
  decodeExact,
  encodeDocument,
  toDate,
  toPlain,
  joinMembers,
} from "@kvs/codec";
import {
  type RawChange,
  type StreamOptions,
  type WatchQuery,
  type WatchRequest,
  checkCollectionName,
  protocolError,
} from "@kvs/protocol";
import { timestampFromMs, timestampToMs } from "@kvs/txn";
import { decodeAggregation, contextOf } from "../../execution/aggregate/aggregate.ts";
import { type PipelineRun, resultTooLarge } from "../../execution/aggregate/pipeline-run.ts";
import { checkStageName, compilePipeline } from "../../execution/aggregate/pipeline.ts";
import { type GivenStage, givenStages } from "../../execution/aggregate/stage.ts";
import { type DocumentRows } from "../../execution/document-rows.ts";
import { decodeValueRow, keyOfRow, sequenceOf, storedDocument } from "../../rows/rows.ts";
import { isSeriesKey } from "../../indexes/series/series-rows.ts";
import { errorAt } from "../../language/expression/operator.ts";
import { type Place } from "./log-reader.ts";
import { type LoggedChange, type Position, tokenOf } from "../../rows/change-log-rows.ts";
import { describeUpdate } from "./update-description.ts";
import { wholeBytes } from "../../language/sort/sorted-runs.ts";

/** The stages that make at most one document of each, as MongoDB allows them after `$changeStream`. */
const STAGES: ReadonlySet<string> = new Set(
  "$match $project $addFields $set $unset $replaceRoot $replaceWith $redact".split(" "),
);
/** MongoDB tells nothing of these. */
const INTERNAL_DATABASES: ReadonlySet<string> = new Set(["admin", "config", "local"]);

/** What the pipeline of a request makes of one document; `undefined` if it drops it. */
type Pass = (data: Uint8Array) => Promise<Uint8Array | undefined>;

/** @throws {KvsError} `QUERY_…`. */
export async function encoderOf(
  request: WatchRequest,
  run: PipelineRun,
  documentsOf: (database: string) => DocumentRows,
): Promise<EventEncoder> {
  const collection = request.type === "watch" ? request.collection : undefined;
  if (collection !== undefined) checkCollectionName(collection);
  const query: WatchQuery = request.selection
    ? await decodeAggregation(request.selection.bytes, run)
    : { pipeline: [] };
  const stages = givenStages(query.pipeline as never, "pipeline");
  for (const each of stages) checkStage(each);
  const isOfCollection =
    collection !== undefined && query.stream === undefined && stages.length > 0;
  const own = isOfCollection
    ? await documentsOf(run.database).source(collection).collation?.()
    : undefined;
  const { stage } = await compilePipeline(stages, contextOf(query, run, own));
  const pass: Pass = async (data) => {
    await run.wait();
    if (stages.length === 0) return data;
    const input = async function* () {
      yield [{ id: undefined, data }];
    };
    for await (const [result] of stage(input())) if (result) return wholeBytes(result);
    return undefined;
  };
  const scope = {
    database: request.type === "watch" ? run.database : undefined,
    collection,
    withKeys: request.type === "watch" && request.withKeys,
  };
  if (query.stream === undefined) return new EventEncoder(scope, pass);
  return new StreamEventEncoder(scope, pass, toPlain(query.stream as never) as never, documentsOf);
}

function checkStage(stage: GivenStage): void {
  checkStageName(stage);
  if (!STAGES.has(stage.name))
    throw errorAt("QUERY_BAD_OPERAND", stage.at, "this stage cannot follow $changeStream", 20);
}

/** What a reader watches. An absent name stands for all. */
interface Scope {
  readonly database: string | undefined;
  readonly collection: string | undefined;
  readonly withKeys: boolean;
}

/** Tells changes as `ChangeFeed` delivers them. */
export class EventEncoder {
  readonly fromVersion: number | undefined;
  /** As `RequestContext.afterVersion`. */
  afterVersion = 0;
  protected readonly reader: LoggedChange["onlyFor"] = "feeds";
  protected readonly scope: Scope;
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
    if (version < (this.fromVersion ?? 0) || (onlyFor ?? this.reader) !== this.reader) return false;
    if (
      scope.database === undefined ? INTERNAL_DATABASES.has(database) : database !== scope.database
    )
      return false;
    if (scope.collection !== undefined)
      return scope.collection === collection || scope.collection === to;
    return scope.withKeys || collection !== "" || type === "dropDatabase";
  }

  /** Whether an `invalidate` follows this change. */
  isLast(_change: LoggedChange): boolean {
    return false;
  }

  async invalidate(_place: Place): Promise<RawChange[]> {
    return [];
  }

  /** A document that begins to match the filter is inserted, and one that ceases to is deleted. */
  async tell(change: LoggedChange, place: Place): Promise<RawChange | undefined> {
    const { type, collection, to, key } = change;
    const commit = { token: tokenOf({ ...place, ordinal: place.count }), version: place.version };
    if (key === undefined) return { ...commit, type, collection, to };
    const rows = [change.value, change.previous];
    if (collection === "") {
      const [value, previous] = rows.map((row) => row && decodeValueRow(row).value);
      return { ...commit, type, key: keyOfRow(key), value, previous };
    }
    const [after, before] = rows.map((row) => row && wholeBytes(storedDocument(key, row)));
    const [value, previous] = [
      after && (await this.pass(after)),
      before && (await this.pass(before)),
    ];
    if ((value ?? previous) === undefined) return undefined;
    const told = value === undefined ? "delete" : previous === undefined ? "insert" : type;
    const [now, was] = rows.map((row) => (row && !isSeriesKey(key) ? sequenceOf(row) : 0));
    const sequence = now === 0 || now === was ? undefined : now;
    return { ...commit, type: told, collection, value, previous, ...(sequence && { sequence }) };
  }
}

class StreamEventEncoder extends EventEncoder {
  protected override readonly reader = "streams";
  readonly #options: StreamOptions;
  readonly #documentsOf: (database: string) => DocumentRows;

  constructor(
    scope: Scope,
    pass: Pass,
    options: StreamOptions,
    documentsOf: (database: string) => DocumentRows,
  ) {
    super({ ...scope, withKeys: false }, pass, options.fromVersion);
    this.#options = options;
    this.#documentsOf = documentsOf;
  }

  override resume(from: Position): Position {
    if (from.phase !== 2) return from;
    if (this.#options.startsAfter) return super.resume(from);
    const message = "a stream cannot be resumed after an invalidate; use startAfter";
    throw protocolError("BAD_OPTION", message, { details: { mongoCode: 260 } });
  }

  override isLast({ type }: LoggedChange): boolean {
    const { database, collection } = this.scope;
    if (collection !== undefined) return type === "drop" || type === "rename";
    return database !== undefined && type === "dropDatabase";
  }

  override async invalidate(place: Place): Promise<RawChange[]> {
    const event = await this.#event("invalidate", place, {});
    return event === undefined ? [] : [event];
  }

  override async tell(change: LoggedChange, place: Place): Promise<RawChange | undefined> {
    const { type, database: db, collection, to, key } = change;
    const ns = encodeDocument(collection === "" ? { db } : { db, coll: collection });
    if (key === undefined)
      return this.#event(type, place, {
        to: to === undefined ? to : encodeDocument({ db, coll: to }),
        ns,
      });
    const rows = [change.value, change.previous];
    const [after, before] = rows.map((row) => row && wholeBytes(storedDocument(key, row)));
    const { budget } = this.#documentsOf(db).rows;
    const updateDescription =
      type === "update" ? await describeUpdate(before!, after!, change.note, budget) : undefined;
    const isUpdate = updateDescription !== undefined;
    const { fullDocumentBeforeChange } = this.#options;
    return this.#event(type === "update" && !isUpdate ? "replace" : type, place, {
      ...transactionMembers(change),
      fullDocument: isUpdate ? await this.#updatedDocument(change, after!) : after,
      ns,
      documentKey: joinMembers([["_id", firstValue((after ?? before)!)]]),
      updateDescription,
      fullDocumentBeforeChange: fullDocumentBeforeChange === "off" ? undefined : before,
    });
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
    const found = await this.#documentsOf(database).fetch(collection, id);
    return found ? wholeBytes({ id: found.id, data: found.data }) : encodeDocument(null);
  }

  /** @param members Encoded. */
  async #event(
    type: string,
    place: Place,
    members: Readonly<Record<string, Uint8Array | undefined>>,
  ): Promise<RawChange | undefined> {
    const { version } = place;
    const token = tokenOf(place);
    const ms = timestampToMs(version);
    const seconds = Math.floor(ms / 1000);
    const id = encodeDocument({ _data: token });
    const event = {
      _id: id,
      operationType: encodeDocument(type),
      clusterTime: encodeDocument(
        new Timestamp(seconds, 1 + version - timestampFromMs(1000 * seconds)),
      ),
      wallTime: encodeDocument(toDate(ms)),
      ...members,
    };
    const value = await this.pass(joinMembers(Object.entries(event)));
    if (value === undefined) return undefined;
    if (value.length > DOCUMENT_MAX_BYTES) throw resultTooLarge("$changeStream");
    if (hasId(value, id)) return { token, version, type, value };
    const message =
      "the pipeline has changed the _id of an event, which is its resume token; keep it";
    throw protocolError("BAD_OPTION", message, { details: { mongoCode: 280 } });
  }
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

function firstValue(document: Uint8Array): Uint8Array {
  const walk = new MemberWalk(document);
  walk.find();
  return document.subarray(walk.from, walk.to);
}

const ID = new MemberNames(new Set(["_id"]));

function hasId(document: Uint8Array, id: Uint8Array): boolean {
  const walk = new MemberWalk(document, ID);
  return walk.find() === "found" && compareBytes(document.subarray(walk.from, walk.to), id) === 0;
}
