import {
  ByteWriter,
  type DocumentObject,
  MemberNames,
  MemberWalk,
  SHORT_DOCUMENT_BYTES,
  type Turns,
  type WithoutMember,
  checkDocument,
  checkDocumentInTurns,
  decodeDocument,
  decodeKey,
  encodeDocument,
  encodeDocumentInto,
  encodeKey,
  isEncodedObject,
  takeMember,
  takeMemberInTurns,
  writeWithoutMember,
} from "@kvs/codec";
import { describeValue } from "@kvs/env";
import {
  BATCH_OPERATIONS_MAX,
  Encoded,
  type FoundDocument,
  type InsertRequest,
  type RemoveRequest,
  type RequestContext,
  type UpdateRequest,
  type UuidSource,
  batchTooLarge,
  checkCollectionName,
  checkDocumentId,
  checkReplacement,
  isDocumentId,
  type NumberedWrite,
  protocolError,
} from "@kvs/protocol";
import { type Mutation, type VersionedValue, type WriteCall, timestampToMs } from "@kvs/txn";
import { type StoredDocument } from "../sort/sorted-runs.ts";
import { objectWith } from "./queries.ts";
import { type DocumentSource } from "./query-execution.ts";
import { KEYS_AT_ONCE_MAX, type RowAccess } from "./row-access.ts";
import { decodeDocumentRow, keyOfRow, rowKey, rowRange, writeDocumentHead } from "./rows.ts";
import { type SpaceList } from "./space-list.ts";
import { isoTime } from "./iso-time.ts";

/** Copying such a document takes as long as reading it: half a millisecond a megabyte. */
const LONG_BYTES: number = 1 << 20;
/** What a row takes at most besides its document. */
const ROW_HEAD_BYTES = 16;
const ID = new MemberNames(new Set(["_id"]));

export interface DocumentRowsParts {
  readonly database: string;
  readonly rows: RowAccess;
  readonly spaces: SpaceList;
}

/** The documents of one database, in its collections. */
export class DocumentRows {
  readonly #database: string;
  readonly #rows: RowAccess;
  readonly #spaces: SpaceList;
  readonly #encoder = new ByteWriter({ initialBytes: 1024 });

  constructor(parts: DocumentRowsParts) {
    this.#database = parts.database;
    this.#rows = parts.rows;
    this.#spaces = parts.spaces;
  }

  async insert(request: InsertRequest, context: RequestContext): Promise<string[]> {
    const { collection, documents } = request;
    checkCollectionName(collection);
    if (documents.length > BATCH_OPERATIONS_MAX) throw batchTooLarge(documents.length);
    if (documents.length === 0) return [];
    if (isLong(documents)) return this.#insertInTurns(request, context);
    const insertion = new Insertion(this.#encoder, this.#rows.uuids, request.ids);
    for (const document of documents) {
      if (document instanceof Encoded) insertion.addEncoded(document.bytes);
      else insertion.add(document);
    }
    const { ids } = insertion;
    requireDistinct(collection, ids);
    const rows = insertion.rows(); // the next call uses the encoder again
    const write = (space: number, call?: WriteCall): Promise<void> => {
      const keys = ids.map((id) => rowKey(space, encodeKey(id)));
      return this.#writeNew({ collection, keys, ids, rows, call, number: context.write });
    };
    const space = this.#ensureSpace(collection);
    await (typeof space === "number" ? write(space) : this.#whenFound(space, write));
    return ids;
  }

  /** Lets others have their turns in between. */
  async #insertInTurns(
    { collection, documents, ids: given }: InsertRequest,
    context: RequestContext,
  ): Promise<string[]> {
    const { budget } = this.#rows;
    const insertion = new Insertion(
      new ByteWriter({ initialBytes: encodedBytes(documents) + documents.length * ROW_HEAD_BYTES }),
      this.#rows.uuids,
      given,
    );
    const { ids } = insertion;
    const call = this.#rows.begin();
    const release = context.hold?.();
    try {
      for (const document of documents) {
        const hasTime = budget.wait();
        if (hasTime !== undefined) await hasTime;
        if (!(document instanceof Encoded)) insertion.add(document);
        else if (document.bytes.length <= SHORT_DOCUMENT_BYTES)
          insertion.addEncoded(document.bytes);
        else await insertion.addInTurns(document.bytes, budget);
      }
      await this.#requireDistinctInTurns(collection, ids);
      const space = await this.#ensureSpace(collection);
      const keys: Uint8Array[] = [];
      for (const id of ids) {
        const hasTime = budget.wait();
        if (hasTime !== undefined) await hasTime;
        keys.push(rowKey(space, encodeKey(id)));
      }
      const rows = insertion.rows();
      const named = keys.length > KEYS_AT_ONCE_MAX ? await this.#nameKeys(call, keys) : call;
      const written = this.#writeNew({
        collection,
        keys,
        ids,
        rows,
        call: named,
        number: context.write,
      });
      release?.();
      await written;
    } finally {
      release?.();
      this.#rows.end(call);
    }
    return ids;
  }

  async #requireDistinctInTurns(collection: string, ids: readonly string[]): Promise<void> {
    const seen = new Set<string>();
    for (let from = 0; from < ids.length; from += KEYS_AT_ONCE_MAX) {
      if (from > 0) await this.#rows.budget.wait();
      requireDistinct(collection, ids.slice(from, from + KEYS_AT_ONCE_MAX), seen);
    }
  }

  #nameKeys(call: WriteCall, keys: readonly Uint8Array[]): WriteCall | Promise<WriteCall> {
    return this.#rows.nameKeys?.(call, keys) ?? call;
  }

  async fetch(collection: string, id: string): Promise<FoundDocument | undefined> {
    const found = await this.#find(collection, id);
    if (found === undefined) return undefined;
    if (found.value.length > LONG_BYTES) await this.#rows.budget.begin(); // its answer has a turn of its own
    return { id, data: decodeDocumentRow(found.value).data };
  }

  /** The document with what the database knows of it. */
  async fetchEnvelope(
    { collection, id }: { readonly collection: string; readonly id: string },
    { decodes }: RequestContext,
  ): Promise<FoundDocument | undefined> {
    const found = await this.#find(collection, id);
    if (found === undefined) return undefined;
    const { version: _version, data } = decodeDocumentRow(found.value);
    const head = { _id: id, _version, _timestamp: isoTime(timestampToMs(found.version)) };
    if (decodes === true) return { data, whole: { ...head, data: decodeDocument(data) } };
    return { data: objectWith(head, "data", data) };
  }

  async update(request: UpdateRequest, context: RequestContext): Promise<boolean> {
    const { collection, id, replacement, upsert = false } = request;
    checkCollectionName(collection);
    const encodedId = encodeId(id);
    const target = { collection, encodedId, makes: upsert, number: context.write };
    if (replacement instanceof Encoded && replacement.bytes.length > SHORT_DOCUMENT_BYTES) {
      return this.#updateInTurns(request, target, { replacement, context });
    }
    let data: Uint8Array;
    if (replacement instanceof Encoded) {
      const { value: given, rest } = takeId(replacement.bytes);
      checkSameId(given, id);
      checkEncodedReplacement(rest);
      data = rest;
    } else data = encodeDocument(withoutId(replacement, id));
    return this.#writeOne(target, replacing(request, data));
  }

  async #updateInTurns(
    request: UpdateRequest,
    target: WriteTarget,
    { replacement, context }: { readonly replacement: Encoded; readonly context: RequestContext },
  ): Promise<boolean> {
    const call = this.#rows.begin();
    const release = context.hold?.();
    try {
      const { budget } = this.#rows;
      const { value: given, rest } = await takeIdInTurns(replacement.bytes, budget);
      checkSameId(given, request.id);
      await checkReplacementInTurns(rest, budget);
      const written = this.#writeOne(
        { ...target, call, isLong: rest.length > LONG_BYTES },
        replacing(request, rest),
      );
      release?.();
      return await written;
    } finally {
      release?.();
      this.#rows.end(call);
    }
  }

  async remove(request: RemoveRequest, context: RequestContext): Promise<boolean> {
    const { collection, id, ifVersion } = request;
    checkCollectionName(collection);
    const target = { collection, encodedId: encodeId(id), makes: false, number: context.write };
    return this.#writeOne(target, (current, key) => {
      if (ifVersion !== undefined && ifVersion !== current) throw mismatch(id, ifVersion, current);
      return current === 0 ? [] : [{ type: "delete", key }];
    });
  }

  async drop(collection: string, context: RequestContext): Promise<boolean> {
    if (this.#rows.noteAbsentSpace !== undefined) {
      const message = "a collection is not dropped within a transaction; drop it outside";
      throw protocolError("BAD_OPTION", message);
    }
    const space = await this.#space(collection);
    if (space === undefined) return false;
    let hadDocuments = false;
    for await (const rows of this.#rows.walk(rowRange(space, undefined, undefined))) {
      const keys = rows.map(({ key }) => key);
      const mutations = keys.map((key): Mutation => ({ type: "delete", key }));
      await this.#rows.write(keys, () => mutations);
      hadDocuments = true;
    }
    const place = { database: this.#database, name: collection };
    return this.#spaces.dropCollection(place, hadDocuments, context.write);
  }

  /** Where a query finds the documents of a collection. @throws {KvsError} `QUERY_BAD_NAME`. */
  source(collection: string): DocumentSource {
    checkCollectionName(collection);
    const { budget: turns, sortSpace } = this.#rows;
    return {
      turns,
      sortSpace,
      walk: () => this.#walk(collection),
      byId: async (id) => {
        const found = isDocumentId(id) ? await this.#find(collection, id) : undefined;
        return found && { id, data: decodeDocumentRow(found.value).data };
      },
    };
  }

  /** Every document, in the order of their ids, as of one moment, some at a time. */
  async *#walk(collection: string): AsyncGenerator<readonly StoredDocument[], void, undefined> {
    const space = await this.#space(collection);
    if (space === undefined) return;
    for await (const rows of this.#rows.walk(rowRange(space, undefined, undefined))) {
      yield rows.map(({ key, value }) => {
        const id = decodeKey(keyOfRow(key)) as string;
        return { id, data: decodeDocumentRow(value).data };
      });
    }
  }

  async #find(collection: string, id: string): Promise<VersionedValue | undefined> {
    const encodedId = encodeId(id);
    const space = await this.#space(collection);
    if (space === undefined) return undefined;
    return this.#rows.read(rowKey(space, encodedId));
  }

  /**
   * Changes one document, which has `current` for its `_version`, 0 if it is absent.
   *
   * @returns Whether there was something to change.
   */
  #writeOne(target: WriteTarget, evaluate: Evaluation): Promise<boolean> {
    const { collection, encodedId, makes, number } = target;
    const write = async (space: number | undefined, call = target.call): Promise<boolean> => {
      if (space === undefined) return evaluate(0, encodedId).length > 0;
      const key = rowKey(space, encodedId);
      const evaluateFound = (found: VersionedValue | undefined): readonly Mutation[] =>
        evaluate(found === undefined ? 0 : decodeDocumentRow(found.value).version, key);
      const evaluateRow = (): readonly Mutation[] | Promise<readonly Mutation[]> => {
        const reading = this.#rows.readForWrite(key);
        if (target.isLong === true) return this.#afterPause(reading).then(evaluateFound);
        return reading instanceof Promise ? reading.then(evaluateFound) : evaluateFound(reading);
      };
      const version = await this.#rows.write([key], evaluateRow, number, call);
      return version !== undefined;
    };
    const space = makes ? this.#ensureSpace(collection) : this.#space(collection);
    if (typeof space === "number") return write(space);
    if (target.call === undefined) return this.#whenFound(space, write);
    return Promise.resolve(space).then(write); // a second place would wait for the first for ever
  }

  async #afterPause<T>(reading: T | Promise<T>): Promise<T> {
    const found = await reading;
    await this.#rows.budget.begin();
    return found;
  }

  /** Writes once the space is found, or made: in the place of its call. */
  async #whenFound<S extends number | undefined, R>(
    looking: S | Promise<S>,
    write: (space: S, call: WriteCall) => Promise<R>,
  ): Promise<R> {
    const call = this.#rows.begin();
    try {
      return await write(await looking, call);
    } finally {
      this.#rows.end(call);
    }
  }

  #space(collection: string): number | undefined | Promise<number | undefined> {
    checkCollectionName(collection);
    return this.#spaces.findFor(this.#rows, this.#database, "collection", collection);
  }

  #ensureSpace(collection: string): number | Promise<number> {
    return this.#spaces.ensure(this.#database, "collection", collection);
  }

  /** Writes rows none of which is there yet. It has its place when this returns. */
  async #writeNew({ collection, keys, ids, rows, call, number }: NewDocuments): Promise<void> {
    const { budget } = this.#rows;
    const mutations: Mutation[] = [];
    const add = (existing: VersionedValue | undefined): void => {
      const at = mutations.length;
      if (existing !== undefined) throw duplicate(collection, ids[at]!);
      mutations.push({ type: "put", key: keys[at]!, value: rows[at]! });
    };
    const addRest = async (): Promise<readonly Mutation[]> => {
      while (mutations.length < keys.length) {
        const hasTime = budget.wait();
        if (hasTime !== undefined) await hasTime;
        const reading = this.#rows.readForWrite(keys[mutations.length]!);
        add(reading instanceof Promise ? await reading : reading);
      }
      return mutations;
    };
    const evaluate = (): readonly Mutation[] | Promise<readonly Mutation[]> => {
      while (mutations.length < keys.length && !budget.isSpent()) {
        const reading = this.#rows.readForWrite(keys[mutations.length]!);
        if (reading instanceof Promise) return reading.then(add).then(addRest);
        add(reading);
      }
      return mutations.length === keys.length ? mutations : addRest();
    };
    await this.#rows.write(keys, evaluate, number, call);
  }
}

function requireDistinct(
  collection: string,
  ids: readonly string[],
  seen: Set<string> = new Set(),
): void {
  for (const id of ids) {
    if (seen.has(id)) throw duplicate(collection, id);
    seen.add(id);
  }
}

function duplicate(collection: string, id: string): Error {
  const message = `collection "${collection}" has a document with the _id ${JSON.stringify(id)}`;
  return protocolError("DUPLICATE_ID", message, { details: { collection } });
}

interface WriteTarget {
  readonly collection: string;
  readonly encodedId: Uint8Array;
  /** Whether the collection is made if it is not there yet. */
  readonly makes: boolean;
  /** Whether reading the old document and copying the new one are too much for one turn. */
  readonly isLong?: boolean;
  /** The caller's write, if it began earlier. */
  readonly call?: WriteCall;
  /** That a client gave the write. */
  readonly number: NumberedWrite | undefined;
}

type Evaluation = (current: number, key: Uint8Array) => readonly Mutation[];

function replacing({ id, ifVersion, upsert = false }: UpdateRequest, data: Uint8Array): Evaluation {
  return (current, key) => {
    if (ifVersion !== undefined && ifVersion !== current) throw mismatch(id, ifVersion, current);
    if (current === 0 && !upsert) return [];
    return [{ type: "put", key, value: documentRow(current + 1, data) }];
  };
}

/** What is to be inserted, by its places in the lists. */
interface NewDocuments {
  readonly collection: string;
  readonly keys: readonly Uint8Array[];
  readonly ids: readonly string[];
  readonly rows: readonly Uint8Array[];
  readonly call: WriteCall | undefined;
  readonly number: NumberedWrite | undefined;
}

/** Documents that are decoded and evaluated within one turn: some 3 ms. */
const INSERTED_AT_ONCE_MAX = 512;

/** Whether encoded documents take more than a turn. The caller of others has encoded none of them, and waits. */
function isLong(documents: readonly (object | Encoded)[]): boolean {
  if (!(documents[0] instanceof Encoded)) return false;
  if (documents.length > INSERTED_AT_ONCE_MAX) return true;
  return encodedBytes(documents) > SHORT_DOCUMENT_BYTES;
}

function encodedBytes(documents: readonly (object | Encoded)[]): number {
  let bytes = 0;
  for (const document of documents) if (document instanceof Encoded) bytes += document.bytes.length;
  return bytes;
}

/** New documents on their way in. All rows share one piece of memory: less to collect. */
class Insertion {
  readonly ids: string[] = [];
  readonly #writer: ByteWriter;
  readonly #uuids: UuidSource;
  readonly #ends: number[] = [];

  readonly #given: InsertRequest["ids"];

  /** @param given Ids for documents that have none, in their places. */
  constructor(writer: ByteWriter, uuids: UuidSource, given: InsertRequest["ids"]) {
    this.#writer = writer;
    this.#uuids = uuids;
    this.#given = given;
    writer.reset();
  }

  add(document: object): void {
    const id = this.#noteId(idOf(document));
    writeDocumentHead(this.#writer, 1);
    encodeDocumentInto(withoutId(document, id), this.#writer);
    this.#ends.push(this.#writer.position);
  }

  /** Checks and adds one that is encoded. */
  addEncoded(bytes: Uint8Array): void {
    checkDocument(bytes);
    requireObject(bytes);
    writeDocumentHead(this.#writer, 1);
    this.#noteId(writeWithoutMember(this.#writer, bytes, ID));
    this.#ends.push(this.#writer.position);
  }

  /** As `addEncoded`, of a long one. */
  async addInTurns(bytes: Uint8Array, turns: Turns): Promise<void> {
    const { value: given, rest } = await takeIdInTurns(bytes, turns);
    this.#noteId(given);
    writeDocumentHead(this.#writer, 1);
    await this.#writer.bytesInTurns(rest, turns);
    this.#ends.push(this.#writer.position);
  }

  #noteId(given: unknown): string {
    if (given !== undefined) checkDocumentId(given, true);
    const id = given ?? this.#given?.[this.ids.length] ?? this.#uuids.next();
    this.ids.push(id);
    return id;
  }

  rows(): Uint8Array[] {
    const bytes = this.#writer.take();
    return this.#ends.map((end, at) => bytes.subarray(this.#ends[at - 1] ?? 0, end));
  }
}

function idOf(document: object): string | undefined {
  return Object.hasOwn(document, "_id")
    ? ((document as { readonly _id?: unknown })._id as string | undefined)
    : undefined;
}

/** The members of a document but `_id`, which has to be this one if it is there. */
function withoutId(document: object, id: string): DocumentObject {
  if (!Object.hasOwn(document, "_id")) return document as DocumentObject;
  const { _id, ...members } = document as { readonly _id?: unknown };
  checkSameId(_id, id);
  return members;
}

function checkSameId(given: unknown, id: string): void {
  if (given === undefined || given === id) return;
  const shown = isDocumentId(given) ? JSON.stringify(given) : describeValue(given);
  const message = `the document has the _id ${shown}, not ${JSON.stringify(id)}`;
  throw protocolError("QUERY_BAD_ID", message);
}

/** Checks an encoded document, and takes its `_id` out. */
function takeId(bytes: Uint8Array): WithoutMember {
  checkDocument(bytes);
  requireObject(bytes);
  return takeMember(bytes, "_id");
}

/** As `takeId`; long documents take several turns. */
async function takeIdInTurns(bytes: Uint8Array, turns: Turns): Promise<WithoutMember> {
  await checkDocumentInTurns(bytes, turns);
  requireObject(bytes);
  return takeMemberInTurns(bytes, "_id", turns);
}

function requireObject(bytes: Uint8Array): void {
  if (isEncodedObject(bytes)) return;
  throw protocolError("BAD_OPTION", "a document is an object, with names and values");
}

/** What `checkReplacement` looks at: the names that begin with $, and one other if there is any. */
class Outline {
  #names: Record<string, number> = {};

  add(name: string): void {
    this.#names[name.startsWith("$") ? name : "data"] = 0;
  }

  /** Refuses the operators so far, and keeps only what `check` needs: an object with a million names takes a long turn. */
  shrink(): void {
    checkReplacement({ ...this.#names, data: 0 });
    const [first] = Object.keys(this.#names);
    this.#names = { ["data" in this.#names ? "data" : first!]: 0 };
  }

  check(): void {
    checkReplacement(this.#names);
  }
}

function checkEncodedReplacement(bytes: Uint8Array): void {
  const outline = new Outline();
  const walk = new MemberWalk(bytes);
  while (walk.find() === "found") outline.add(walk.name());
  outline.check();
}

async function checkReplacementInTurns(bytes: Uint8Array, turns: Turns): Promise<void> {
  const outline = new Outline();
  const walk = new MemberWalk(bytes);
  for (let seen = 1; await walk.findInTurns(turns); seen++) {
    if (seen % 1024 === 0) {
      outline.shrink();
      await turns.wait();
    }
    outline.add(walk.name());
  }
  outline.check();
}

/** The row of a document that is encoded already. */
function documentRow(version: number, data: Uint8Array): Uint8Array {
  const writer = new ByteWriter({ initialBytes: ROW_HEAD_BYTES + data.length });
  writeDocumentHead(writer, version);
  writer.bytes(data);
  return writer.take();
}

function encodeId(id: string): Uint8Array {
  checkDocumentId(id);
  return encodeKey(id);
}

function mismatch(id: string, expected: number, found: number): Error {
  const shown = JSON.stringify(id);
  const message = `document ${shown} has _version ${found}, not ${expected}; read it again, and decide`;
  return protocolError("VERSION_MISMATCH", message, { details: { expected, found } });
}
