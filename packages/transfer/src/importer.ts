import {
  type AnyDocument,
  type DocumentValue,
  ObjectId,
  encodeValueKey,
  entriesOf,
  isDocument,
  memberOf,
  toHex,
  toJson,
  toPlain,
} from "@kvs/codec/internal";
import { ManyFields, isKvsError } from "@kvs/env/internal";
import type { ColumnWishes } from "./csv-columns.ts";
import { EarlierRows, MixedRowIds, hasRows, makeId, refuseCopy } from "./earlier-rows.ts";
import { type CappedTarget, EvictedRecords } from "./evicted-records.ts";
import { fieldOf } from "./field-values.ts";
import { BATCH_CHARACTERS, hold, inBatches } from "./record-batches.ts";
import { type IdTarget, StoredIds, findIfAllowed, idOf } from "./stored-ids.ts";
import { type SeriesFields, type SeriesTarget, StoredPoints } from "./stored-points.ts";
import { TransferFailure } from "./transfer-failure.ts";
import type { SourceRecord } from "./source-record.ts";

/** Documents of one request, and requests under way: enough to keep the log busy. */
const BATCH_DOCUMENTS = 256;
const BATCHES_MAX = 8;
/** The batches that are looked for together in a time series, where a look by ids is a scan. */
const SERIES_BATCHES = 32;
/** How often batches of which nobody knows are looked for: all under way, a few times. */
const LOOKS_MAX: number = 4 * BATCHES_MAX;

const UNREADABLE = "this account is not allowed to read the time series";

/** What an import came to. */
export interface Tally {
  inserted: number;
  /** Were there already: a repeated import finds what the first one stored. */
  existing: number;
  replaced: number;
  bad: number;
}

/**
 * What becomes of a record whose id is taken:
 *
 *   same     it is passed over if the document there is equal, else the import fails
 *   new      the import fails, unless the record brought its id and the document there is equal
 *   replace  it takes the place of the document
 *   skip     the document stays
 */
export type ExistingPolicy = "same" | "new" | "replace" | "skip";

/**
 * What becomes of an `_id` that is no text:
 *
 *   as-given   it is kept
 *   chosen     it is kept, since the caller has chosen its type
 *   text       it becomes a text, as every id did in the first release
 *   as-stored  it is kept, unless the collection has the id of the first record as a text only: then this repeats such an import
 *
 * If the collection has an id in another type, a record of CSV takes that type. With `chosen` and `text`, the record is a bad one.
 */
export type IdPolicy = "as-given" | "chosen" | "text" | "as-stored";

/** The policy that follows from the type which the caller has chosen for ids; `undefined` if there is none. */
export function idPolicyOf({ types, renames }: Partial<ColumnWishes>): IdPolicy | undefined {
  const [column = "_id"] = [...(renames ?? [])].find(([, name]) => name === "_id") ?? [];
  const type = types?.get(column) ?? types?.get("_id");
  if (type === undefined) return undefined;
  return type === "text" ? "text" : "chosen";
}

/** An id is taken: what is there and what the file has may both be wanted, so the caller has to choose. */
export class TakenId extends TransferFailure {
  /** Whether the id was made of the file's name. */
  readonly isMade: boolean;
  /** Whether the document there is the record itself, or one like it. */
  readonly isEqual: boolean;

  constructor(message: string, { isMade, isEqual }: Pick<TakenId, "isMade" | "isEqual">) {
    super(message);
    this.isMade = isMade;
    this.isEqual = isEqual;
  }
}

/** The collection that an import fills. Its methods fail with a `KvsError`. */
export interface ImportTarget extends SeriesTarget, CappedTarget, IdTarget {
  /** As the collection's description has them. */
  readonly options: CappedTarget["options"] & {
    readonly insertionOrder?: boolean;
    readonly capped?: boolean;
    readonly timeseries?: SeriesFields;
  };
  /** Stores all documents or none. */
  insertMany(documents: readonly object[]): Promise<unknown>;
  has(id: DocumentValue): Promise<boolean>;
  /** Replaces a document, or inserts it. */
  put(id: DocumentValue, document: object): Promise<unknown>;
}

export interface ImporterOptions {
  readonly collection: ImportTarget;
  /** Of the file: what ids begin with. */
  readonly name: string;
  /** Whether to refuse a file whose records are stored under another name. Default: false. */
  readonly refusesCopy?: boolean;
  readonly onExisting: ExistingPolicy;
  readonly ids: IdPolicy;
  /** Of a time series: whether a record with a known id, and another time or series, is a new point. Default: false. */
  readonly matchesByTime?: boolean;
  /** Reads the records once more, if the file allows it. The import looks ahead with it before it writes. */
  readonly reread?: (() => AsyncIterable<SourceRecord>) | undefined;
  readonly stopsOnError: boolean;
  /** Gets a line for each bad record. */
  readonly onProblem: (text: string) => void;
  /** Gets a line for whatever of a record is not kept. */
  readonly onLoss: (text: string) => void;
  /** Called as documents are stored. */
  readonly onStored: (tally: Tally) => void;
}

/** A record that has an id and may be stored. */
interface Candidate {
  readonly record: SourceRecord;
  readonly id: DocumentValue;
  readonly document: object;
  /** Whether the record had no id of its own. */
  readonly isMade: boolean;
}

/**
 * Stores records as documents, many requests at a time.
 *
 * A record without an `_id` gets one from the file's name and its number. So a repeated import finds what is
 * there already. Another file of that name finds other documents, which `onExisting` tells what to do with; the
 * first batch is stored alone, so that most such files fail before any of their records is stored. Before
 * it replaces or skips such records, it compares the whole file with them: see earlier-rows.ts.
 *
 * Random ids would store everything twice when an interrupted import is repeated. Ids made from the content would merge equal
 * records, and ids made from a hash of the file would store a corrected file beside the first one.
 */
export class Importer extends ManyFields {
  readonly tally: Tally = { inserted: 0, existing: 0, replaced: 0, bad: 0 };
  readonly #options: ImporterOptions;
  /** Present if the collection is a time series. */
  readonly #points: StoredPoints | undefined;
  readonly #underWay = new Set<Promise<void>>();
  #batch: Candidate[] = [];
  #batchCharacters = 0;
  /** Present if the look ahead has found a record in a capped collection. */
  #evicted: EvictedRecords | undefined;
  /** The number of the last record that was left out as evicted. */
  #lastEvicted: number | undefined;
  #failure: { readonly error: unknown } | undefined;
  #isFirst = true;
  /** Whether the last batch had records that were stored already. */
  #isRepeating = false;
  #isStopped = false;
  #looksLeft = LOOKS_MAX;
  #ids: IdPolicy;
  /** Present if a record could replace or hide an earlier one of the same file, unnoticed by `#checkEarlierRows`. */
  #mixedIds: MixedRowIds | undefined;
  /** Present once a record needs its id matched. It resolves to `undefined` if no id can be stored already. */
  #storedIds: Promise<StoredIds | undefined> | undefined;

  constructor(options: ImporterOptions) {
    super();
    this.#options = options;
    const { timeseries } = options.collection.options;
    // Every pipe has the same name, so the ids that are made of it do not tell that a point is an earlier one.
    const isByTime = ({ isMade }: { readonly isMade: boolean }): boolean =>
      options.matchesByTime === true || (isMade && options.onExisting === "new");
    this.#points =
      timeseries && new StoredPoints(options.collection, timeseries, `${options.name}:`, isByTime);
    this.#ids = timeseries !== undefined && options.ids === "as-stored" ? "as-given" : options.ids;
  }

  /** Whether it stores every id as a text. */
  get hasTextIds(): boolean {
    return this.#ids === "text";
  }

  /** Whether the collection is a time series. */
  get isIntoSeries(): boolean {
    return this.#points !== undefined;
  }

  /** Whether another import of the same records would find what this one has stored. */
  get isRepeatable(): boolean {
    return this.#points?.isUnreadable !== true;
  }

  /** What the caller may not expect. */
  hints(): string[] {
    if (!this.isRepeatable)
      return [`${UNREADABLE}, so another import of this file would store its points twice`];
    const hints: string[] = [];
    if (this.#lastEvicted !== undefined) {
      const reason = "the capped collection is full, and already has later records from the file";
      hints.push(
        `skipped the records up to record ${this.#lastEvicted}, assuming that they were already imported and then evicted: ${reason}`,
      );
    }
    if (this.hasTextIds && this.#options.ids !== "text") {
      hints.push(
        "ids were stored as strings to match the collection's existing ids; --extended-json relaxed keeps their types",
      );
    }
    return hints;
  }

  /** Takes no more records; what is under way is finished. */
  stop(): void {
    this.#isStopped = true;
  }

  /**
   * Stores what `records` gives, until its end, a failure, or `stop`.
   *
   * @throws {TransferFailure} at a bad record, if that was asked for; what stood before it is stored.
   * @throws what the database throws.
   */
  async run(records: AsyncIterable<SourceRecord>): Promise<void> {
    try {
      const checked = await this.#checkEarlierRows(records);
      this.#evicted = await this.#lookAhead();
      for await (const batch of this.#batchesOf(checked)) {
        for (const record of batch) {
          if (this.#failure !== undefined) break;
          this.#take(record);
          if (this.#isFull()) await this.#send();
        }
        if (this.#failure !== undefined) break;
      }
    } catch (error) {
      this.#failure ??= { error };
    }
    await this.#send();
    await Promise.all(this.#underWay);
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  /** Refuses to replace or skip rows that have moved. Returns the records to store. */
  async #checkEarlierRows(
    records: AsyncIterable<SourceRecord>,
  ): Promise<AsyncIterable<SourceRecord> | SourceRecord[]> {
    const { collection, name, onExisting, matchesByTime, reread } = this.#options;
    if (onExisting !== "replace" && onExisting !== "skip") return records;
    if (this.isIntoSeries && matchesByTime === true) return records;
    if (!(await hasRows(collection, name))) {
      this.#mixedIds = new MixedRowIds(name);
      return records;
    }
    const held = reread === undefined ? await hold(records) : undefined;
    await this.#compareRows(held ?? reread!());
    return held ?? records;
  }

  async #compareRows(records: AsyncIterable<SourceRecord> | SourceRecord[]): Promise<void> {
    const earlier = new EarlierRows(this.#options.collection, this.#options.name);
    const size = BATCH_DOCUMENTS * (this.isIntoSeries ? SERIES_BATCHES : 1);
    for await (const batch of inBatches(records, size, () => this.#isStopped)) {
      await earlier.compare(batch);
    }
    if (!this.#isStopped) await earlier.check();
  }

  /** Reads the file up to the first record that a capped collection has. `undefined` if there is none. */
  async #lookAhead(): Promise<EvictedRecords | undefined> {
    const { collection, reread } = this.#options;
    if (collection.options.capped !== true || reread === undefined) return undefined;
    const [any] = await findIfAllowed(collection, { limit: 1 });
    if (any === undefined) return undefined;
    const evicted = new EvictedRecords();
    for await (const records of this.#batchesOf(reread())) {
      const batch = records.flatMap((record) =>
        record.document === undefined ? [] : this.#candidateOf(record, record.document),
      );
      const found = await Promise.all(batch.map(({ id }) => collection.get(id).catch(ignoreBadId)));
      for (const [at, { document }] of batch.entries()) {
        if (found[at] !== undefined) return evicted.measure(collection).then(() => evicted);
        evicted.add(document);
      }
    }
    return undefined;
  }

  /** The records in batches, with their ids in the types that the collection has. */
  async *#batchesOf(
    records: AsyncIterable<SourceRecord> | SourceRecord[],
  ): AsyncGenerator<readonly SourceRecord[]> {
    const { collection, name, refusesCopy } = this.#options;
    // In a time series, each look for an id would be a scan.
    let mayBeCopy = refusesCopy === true && !this.isIntoSeries;
    for await (const batch of inBatches(records, BATCH_DOCUMENTS, () => this.#isStopped)) {
      if (mayBeCopy) await refuseCopy(collection, name, batch);
      mayBeCopy = false;
      const first = batch.find(({ document }) => document !== undefined);
      if (this.#ids === "as-stored" && first !== undefined) await this.#settleIds(first);
      yield this.isIntoSeries ? batch : await this.#matchIds(batch);
    }
  }

  async #matchIds(batch: readonly SourceRecord[]): Promise<readonly SourceRecord[]> {
    const isChosen = this.#options.ids === "chosen" || this.#options.ids === "text";
    if (!isChosen && !batch.some(({ untyped }) => untyped !== undefined)) return batch;
    const stored = await (this.#storedIds ??= StoredIds.of(this.#options.collection));
    if (stored === undefined) return batch;
    const matched = [...batch];
    const looks = batch.flatMap((record, at) => {
      const { document, untyped } = record;
      const given = document && idOf(document);
      if (given === undefined) return [];
      const id = this.hasTextIds ? idAsText(given) : given;
      const twins = stored.twinsOf(id, untyped?.idText ?? fieldOf(given));
      if (twins.length === 0) return [];
      return stored.match(id, twins, isChosen).then((match) => {
        matched[at] =
          "problem" in match
            ? { ...record, document: undefined, problem: match.problem }
            : { ...record, document: withId(document!, match.id) };
      });
    });
    await Promise.all(looks);
    return matched;
  }

  /** The first record with a document decides what `as-stored` means. */
  async #settleIds({ document, untyped }: SourceRecord): Promise<void> {
    const id = memberOf(document as AnyDocument, "_id");
    const { collection } = this.#options;
    const isOther = untyped === undefined && id !== undefined && typeof id !== "string";
    const isText = isOther && (await collection.has(idAsText(id))) && !(await collection.has(id));
    this.#ids = isText ? "text" : "as-given";
  }

  #isFull(): boolean {
    const batches = this.#points?.hasNone === false ? SERIES_BATCHES : 1;
    return (
      this.#batch.length >= batches * BATCH_DOCUMENTS || this.#batchCharacters >= BATCH_CHARACTERS
    );
  }

  #take(record: SourceRecord): void {
    if (record.document === undefined) {
      this.#noteBad(record, record.problem ?? "the record contains no document");
      return;
    }
    const problem = this.#points?.problemOf(record.document);
    if (problem !== undefined) {
      this.#noteBad(record, problem);
      return;
    }
    const candidate = this.#candidateOf(record, record.document);
    this.#mixedIds?.note(record, candidate.id, candidate.isMade);
    if (this.#isEvicted(candidate, this.#evicted)) return;
    for (const text of record.losses ?? []) {
      this.#options.onLoss(`record ${record.number}, line ${record.line}: ${text}`);
    }
    this.#batch.push(candidate);
    this.#batchCharacters += record.size;
  }

  #candidateOf(record: SourceRecord, read: object): Candidate {
    const given = memberOf(read as AnyDocument, "_id");
    const isMade = given === undefined;
    const own = isMade || !this.hasTextIds ? given : idAsText(given);
    const id = own === undefined ? makeId(this.#options.name, record.number) : own;
    return { record, id, document: id === given ? read : withId(read, id), isMade };
  }

  /** Begins to store the batch; waits while too many are under way. */
  async #send(): Promise<void> {
    const batch = this.#batch;
    this.#batch = [];
    this.#batchCharacters = 0;
    if (batch.length === 0) return;
    const batchesMax = this.#points?.hasNone === false ? 1 : BATCHES_MAX;
    while (this.#underWay.size >= batchesMax) await Promise.race(this.#underWay);
    const { existing } = this.tally;
    const storing = (this.#points ? this.#storePoints(batch, this.#points) : this.#store(batch))
      .catch((error: unknown) => {
        this.#failure ??= { error };
      })
      .finally(() => this.#underWay.delete(storing));
    this.#underWay.add(storing);
    // One after the other, where the last record of an id has to win, or the collection keeps the order.
    const { onExisting, collection } = this.#options;
    const isOrdered =
      collection.options.insertionOrder === true || collection.options.capped === true;
    // While it repeats an import, a batch may turn out to differ, and the later ones must not be stored then.
    if (this.#isFirst || this.#isRepeating || onExisting === "replace" || isOrdered) {
      await storing;
      this.#isRepeating = this.tally.existing > existing && onExisting !== "skip";
    }
    this.#isFirst = false;
  }

  /** A time series takes an id twice without an error, so the importer looks before it writes. */
  async #storePoints(batch: readonly Candidate[], points: StoredPoints): Promise<void> {
    const found = await points.find(batch);
    const { onExisting } = this.#options;
    if (points.isUnreadable && (onExisting === "skip" || onExisting === "replace"))
      throw new TransferFailure(`${UNREADABLE}, so it cannot ${onExisting} existing points`);
    const missing: Candidate[] = [];
    const changed: [stored: object, point: object][] = [];
    for (const [at, given] of batch.entries()) {
      const there = found[at];
      const candidate = there === "shared" ? given : this.#revised(given, there);
      if (there === "shared" && onExisting === "replace") throw sharedId(candidate);
      if (there === undefined || there === "shared") missing.push(candidate);
      else if (this.#isToReplace(candidate, there, false))
        changed.push([there, candidate.document]);
    }
    this.tally.existing += batch.length - missing.length - changed.length;
    await this.#replacePoints(changed, points);
    if (missing.length > 0) await this.#store(missing);
    else this.#options.onStored(this.tally);
  }

  /** One after the other, since points of one bucket would conflict. */
  async #replacePoints(
    changed: readonly [stored: object, point: object][],
    points: StoredPoints,
  ): Promise<void> {
    for (const [stored, point] of changed) {
      if (this.#isStopped) break;
      await points.replace(stored, point);
      this.tally.replaced++;
      this.#options.onStored(this.tally);
    }
  }

  /** @param mayBeOurs Whether what is there may come of an earlier attempt, which may also arrive late. */
  async #store(batch: readonly Candidate[], mayBeOurs = false): Promise<void> {
    try {
      await this.#options.collection.insertMany(batch.map(({ document }) => document));
      this.tally.inserted += batch.length;
    } catch (error) {
      if (isKvsError(error, "DUPLICATE_ID")) await this.#storeMissing(batch, mayBeOurs);
      else if (isBadDocument(error)) await this.#storeGood(batch, error, mayBeOurs);
      else if (this.#mayLookAgain(error)) await this.#storeMissing(batch, true);
      else throw error;
    }
    this.#options.onStored(this.tally);
  }

  /** Nobody knows whether the batch was stored, since a node of a cluster died: its ids tell. */
  #mayLookAgain(error: unknown): boolean {
    if (!isKvsError(error) || error.outcome !== "unknown") return false;
    // In a time series, the first attempt could arrive after the look, and be stored beside the second.
    if (this.#points !== undefined) return false;
    return this.#looksLeft-- > 0;
  }

  /** Some of the ids are taken: stores the others. */
  async #storeMissing(whole: readonly Candidate[], mayBeOurs: boolean): Promise<void> {
    const { collection } = this.#options;
    const all = await Promise.all(whole.map(({ id }) => collection.get(id)));
    // Nobody has looked ahead in a pipe, and a batch whose answer was lost may have evicted its own beginning.
    const mayBeEvicted = collection.options.capped === true && (this.#isFirst || mayBeOurs);
    const from = mayBeEvicted ? await this.#leaveOutEvicted(whole, all) : 0;
    const [batch, found] = [whole.slice(from), all.slice(from)];
    const missing = new Map<string, Candidate>();
    const changed = new Map<string, Candidate>();
    for (const [at, given] of batch.entries()) {
      const candidate = this.#revised(given, found[at]);
      const _id = keyOf(candidate.id);
      const there = found[at] ?? missing.get(_id)?.document; // a file may name an id twice
      if (there === undefined) missing.set(_id, candidate);
      else if (this.#isToReplace(candidate, there, mayBeOurs)) {
        (found[at] === undefined ? missing : changed).set(_id, candidate);
      }
    }
    this.tally.existing += batch.length - missing.size - changed.size;
    // Replacements come first: an insert may evict a document, which its replacement would then bring back.
    await Promise.all([...changed.values()].map((candidate) => this.#replace(candidate)));
    if (missing.size > 0) await this.#store([...missing.values()], mayBeOurs);
  }

  /** @returns How many records at the beginning of a batch were evicted. */
  async #leaveOutEvicted(
    batch: readonly Candidate[],
    found: readonly (object | undefined)[],
  ): Promise<number> {
    const firstStored = found.findIndex((document) => document !== undefined);
    const before = batch.slice(0, Math.max(0, firstStored));
    const evicted = new EvictedRecords();
    for (const { document } of before) evicted.add(document);
    await evicted.measure(this.#options.collection);
    return before.filter((candidate) => this.#isEvicted(candidate, evicted)).length;
  }

  #isEvicted({ record, document }: Candidate, evicted: EvictedRecords | undefined): boolean {
    if (evicted?.takeNext(document) !== true) return false;
    this.tally.existing++;
    this.#lastEvicted = record.number;
    return true;
  }

  /** A record of an export keeps the types of the document that it was exported from. */
  #revised(candidate: Candidate, stored: object | undefined): Candidate {
    const { record, id } = candidate;
    const losses: string[] = [];
    const document = stored && record.untyped?.revise(stored, losses);
    if (document === undefined) return candidate;
    for (const text of this.#options.onExisting === "replace" ? losses : [])
      this.#options.onLoss(`record ${record.number}, line ${record.line}: ${text}`);
    return { ...candidate, document: withId(document, candidate.isMade ? id : idOf(stored!)!) };
  }

  /** @throws {TakenId} if the caller has to choose. */
  #isToReplace(
    { record, id, document, isMade }: Candidate,
    there: object,
    mayBeOurs: boolean,
  ): boolean {
    const { onExisting } = this.#options;
    if (onExisting === "skip") return false;
    // The first release stored 5.0 as an int: a repeated import finds that equal, unless it is to correct what is there.
    const isEqual =
      onExisting === "replace"
        ? areEqual(there, document)
        : areEqual(toPlain(there as AnyDocument), toPlain(document as AnyDocument));
    if (isEqual && (onExisting !== "new" || !isMade || mayBeOurs)) return false;
    if (onExisting === "replace") return true;
    const what = isEqual ? "an identical document" : "a different document";
    const place = `record ${record.number}, line ${record.line}`;
    throw new TakenId(`${place}: ${what} already has the id ${idAsText(id)}`, {
      isMade,
      isEqual,
    });
  }

  async #replace(candidate: Candidate): Promise<void> {
    try {
      await this.#options.collection.put(candidate.id, candidate.document);
      this.tally.replaced++;
    } catch (error) {
      if (isBadDocument(error)) this.#noteUnfit(candidate, error);
      else if (this.#mayLookAgain(error)) await this.#replace(candidate);
      else throw error;
    }
  }

  /** One of them cannot be stored: finds it by halves. */
  async #storeGood(batch: readonly Candidate[], error: unknown, mayBeOurs: boolean): Promise<void> {
    if (batch.length === 1) {
      this.#noteUnfit(batch[0]!, error);
      return;
    }
    const middle = Math.ceil(batch.length / 2);
    await this.#store(batch.slice(0, middle), mayBeOurs);
    await this.#store(batch.slice(middle), mayBeOurs);
  }

  #noteUnfit({ record }: Candidate, error: unknown): void {
    this.#noteBad(record, error instanceof Error ? error.message : String(error));
  }

  #noteBad({ number, line }: SourceRecord, problem: string): void {
    const text = `record ${number}, line ${line}: ${problem}`;
    this.tally.bad++;
    if (this.#options.stopsOnError) throw new TransferFailure(text);
    this.#options.onProblem(text);
  }
}

/** The insert of the record reports it. */
function ignoreBadId(error: unknown): undefined {
  if (!isBadDocument(error)) throw error;
}

function sharedId({ record, id }: Candidate): TransferFailure {
  return new TransferFailure(
    `record ${record.number}, line ${record.line}: ` +
      `several points have the id ${idAsText(id)}, but none has this record's time and series\n` +
      "  pass --by-time to store the record as a new point; if it corrects a point, delete the old point",
  );
}

function withId(document: object, _id: DocumentValue): object {
  return document instanceof Map ? new Map(document).set("_id", _id) : { ...document, _id };
}

/** An id as a command takes it, and as `--type _id=text` stores it. */
export function idAsText(id: DocumentValue): string {
  const plain = toPlain(id);
  return typeof plain === "object" && !(plain instanceof ObjectId) ? toJson(plain) : String(plain);
}

/** Whether values have the same types and contents. The order of members does not count, since a stored `_id` comes first. */
function areEqual(first: unknown, second: unknown): boolean {
  if (typeof first !== "object" || typeof second !== "object") return Object.is(first, second);
  if (Array.isArray(first) && Array.isArray(second))
    return first.length === second.length && first.every((each, at) => areEqual(each, second[at]));
  if (!isDocument(first) || !isDocument(second)) return toJson(first) === toJson(second);
  const members = entriesOf(first);
  return (
    members.length === entriesOf(second).length &&
    members.every(([name, member]) => areEqual(member, memberOf(second, name)))
  );
}

/** The same for ids that the database takes for equal, such as 1 and 1.0. */
function keyOf(id: DocumentValue): string {
  return typeof id === "string" ? `"${id}` : toHex(encodeValueKey(id));
}

/** Whether the document itself is at fault, so that others may still be stored. */
function isBadDocument(error: unknown): boolean {
  if (!isKvsError(error)) return false;
  return error.code.startsWith("CODEC_") || BAD_DOCUMENT_CODES.has(error.code);
}

const BAD_DOCUMENT_CODES: ReadonlySet<string> = new Set([
  "QUERY_BAD_ID",
  "BATCH_TOO_LARGE",
  "HTTP_TOO_LARGE",
  "DUPLICATE_KEY",
  "INDEX_BAD_DOCUMENT",
  "SCHEMA_VIOLATION",
]);
