import { concatBytes, compareBytes } from "@kvs/codec/internal";
import {
  type CancelSignal,
  type Environment,
  type KeyProvider,
  backoffDelayMs,
  isKvsError,
  sleep,
  throwIfCanceled,
} from "@kvs/env/internal";
import { damagedObject } from "./archive-error.ts";
import {
  END_MARKER,
  type LogSegment,
  type TimelineRecord,
  decodeRecord,
  decodeSegment,
  encodeRecord,
  isOwnName,
  nameOf,
  numberOf,
  timelineOf,
} from "./layout.ts";
import {
  OBJECT_BYTES_MAX,
  type ObjectOrigin,
  ObjectPacker,
  type StoredObject,
  parseObject,
} from "./object-format.ts";
import { type ListedObject, type ObjectStore, isArchived } from "./object-store.ts";

/** A request is made this often while the target does not answer. The pauses double, and add up to six seconds. */
const TRIES_DEFAULT = 6;
const RETRY = { firstMs: 200, maxMs: Infinity };
/** An object with a wrong checksum is read this often, because the damage may have happened on the way. */
const READS_MAX = 3;
/** Names that are read at a time in the search for the newest segment. Services send 1,000 in one answer. */
const SEARCH_NAMES = 500;

export interface TargetClientOptions {
  readonly target: ObjectStore;
  readonly keyProvider?: KeyProvider | undefined;
  readonly signal?: CancelSignal | undefined;
  readonly tries?: number;
  /** As for `ObjectPacker`. */
  readonly isFast?: boolean;
}

/** Reads and writes the objects of a target in their envelopes, and repeats requests that get no answer. */
export class TargetClient {
  readonly signal: CancelSignal | undefined;
  readonly #environment: Environment;
  readonly #store: ObjectStore;
  readonly #tries: number;
  readonly #packer: ObjectPacker;
  /** For the two objects that decide about ownership. They hold no data. */
  readonly #plainPacker: ObjectPacker;

  constructor(environment: Environment, options: TargetClientOptions) {
    this.signal = options.signal;
    this.#environment = environment;
    this.#store = options.target;
    this.#tries = options.tries ?? TRIES_DEFAULT;
    this.#packer = new ObjectPacker(environment, options.keyProvider, options.isFast);
    this.#plainPacker = new ObjectPacker(environment, undefined);
  }

  get isEncrypting(): boolean {
    return this.#packer.isEncrypting;
  }

  get url(): string {
    return this.#store.url;
  }

  /** As `ObjectStore.assumeUsed`. */
  assumeUsed(): void {
    this.#store.assumeUsed?.();
  }

  /** A client of the same target that reads the objects which are not encrypted. */
  withoutKey(): TargetClient {
    const options = { target: this.#store, signal: this.signal, tries: this.#tries };
    return new TargetClient(this.#environment, options);
  }

  renewKey(): void {
    this.#packer.renewKey();
  }

  /** @returns False if the name is taken, perhaps by an earlier try of this call. */
  async create(name: string, origin: ObjectOrigin, content: Uint8Array): Promise<boolean> {
    return this.upload(name, await this.pack(name, origin, content));
  }

  createRecord(name: string, origin: ObjectOrigin, record: object): Promise<boolean> {
    return this.create(name, origin, encodeRecord(record));
  }

  async createTimeline(
    timeline: number,
    origin: ObjectOrigin,
    record: TimelineRecord,
  ): Promise<boolean> {
    const name = nameOf("timelines", timeline);
    return this.upload(name, await this.#plainPacker.pack(name, origin, encodeRecord(record)));
  }

  async createEndMarker(name: string, origin: ObjectOrigin): Promise<boolean> {
    return this.upload(name, await this.#plainPacker.pack(name, origin, END_MARKER));
  }

  pack(name: string, origin: ObjectOrigin, content: Uint8Array): Promise<Uint8Array> {
    return this.unlessCanceled(this.#packer.pack(name, origin, content));
  }

  /** As `create`, with what `pack` has made. */
  async upload(name: string, bytes: Uint8Array): Promise<boolean> {
    try {
      await this.#repeat(() => this.#store.create(name, bytes, { signal: this.signal }));
      return true;
    } catch (error) {
      if (isKvsError(error, "TARGET_OBJECT_EXISTS")) return false;
      throw error;
    }
  }

  delete(name: string): Promise<void> {
    return this.#repeat(() => this.#store.delete(name, { signal: this.signal }));
  }

  /** The newest timeline, and the name of its last manifest. */
  async newestTimeline(): Promise<{ timeline?: number; manifest?: string }> {
    const record = await lastOf(this.list("timelines/"));
    // The manifests count too, so that a timeline whose record is missing is not begun a second time.
    const manifest = await lastOf(this.list("manifests/"));
    if (manifest !== undefined && timelineOf(manifest) >= timelineOf(record ?? manifest))
      return { timeline: timelineOf(manifest), manifest };
    return record === undefined ? {} : { timeline: timelineOf(record) };
  }

  /** An object in an archive tier counts. */
  async has(name: string): Promise<boolean> {
    try {
      return (await this.#repeat(() => this.#download(name))) !== undefined;
    } catch (error) {
      if (isArchived(error)) return true;
      throw error;
    }
  }

  /** @returns `undefined` if there is no such object. @throws {KvsError} as `parseObject`. */
  async fetchObject(name: string): Promise<StoredObject | undefined> {
    for (let reads = 1; ; reads++) {
      const bytes = await this.#repeat(() => this.#download(name));
      try {
        return bytes && parseObject(name, bytes);
      } catch (error) {
        if (reads === READS_MAX || !isKvsError(error, "ARCHIVE_DAMAGED")) throw error;
      }
    }
  }

  /** @throws {KvsError} `ARCHIVE_DAMAGED` also if the object is missing, or comes from another timeline or target. */
  async requireObject(name: string, timelineId: string): Promise<StoredObject> {
    const object = await this.fetchObject(name);
    if (object === undefined) throw damagedObject(name, "is missing");
    if (!belongsTo(object, timelineId)) throw damagedObject(name, "belongs to another database");
    return object;
  }

  /** The content of an object. @throws {KvsError} as `ObjectPacker.unpack`. */
  open(object: StoredObject): Promise<Uint8Array> {
    return this.unlessCanceled(this.#packer.unpack(object));
  }

  /** As `open`, in pieces. */
  async *openBlocks(object: StoredObject): AsyncGenerator<Uint8Array, void, undefined> {
    const blocks = this.#packer.unpackBlocks(object);
    for (;;) {
      const step = await this.unlessCanceled(blocks.next());
      if (step.done === true) return;
      yield step.value;
    }
  }

  async openSegment(object: StoredObject): Promise<LogSegment | "end"> {
    if (mayBeEndMarker(object)) {
      if (compareBytes(await this.#plainPacker.unpack(object), END_MARKER) === 0) return "end";
    }
    return decodeSegment(object.name, await this.open(object));
  }

  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- the folder in the name decides the type
  async readRecord<T extends object>(name: string): Promise<(T & ObjectOrigin) | undefined> {
    const object = await this.fetchObject(name);
    return object && (recordOf(object, await this.open(object)) as T & ObjectOrigin);
  }

  async readTimeline(timeline: number): Promise<(TimelineRecord & ObjectOrigin) | undefined> {
    const object = await this.fetchObject(nameOf("timelines", timeline));
    if (object === undefined) return undefined;
    return recordOf(object, await this.#plainPacker.unpack(object)) as TimelineRecord &
      ObjectOrigin;
  }

  /** The names of `listObjects`. */
  async *list(prefix: string, from?: string): AsyncGenerator<string, void, undefined> {
    for await (const { name } of this.listObjects(prefix, from)) yield name;
  }

  /** This package's objects with a prefix, in ascending order of their names. A listing that breaks off continues. */
  async *listObjects(prefix: string, from?: string): AsyncGenerator<ListedObject, void, undefined> {
    let after = from;
    for (let tries = 1; ; tries++) {
      try {
        for await (const object of this.#store.list(prefix, { after, signal: this.signal })) {
          [after, tries] = [object.name, 1];
          if (isOwnName(object.name)) yield object;
        }
        return;
      } catch (error) {
        await this.#pauseOrThrow(error, tries);
      }
    }
  }

  /** The number of the first part that a full backup lacks. */
  async countParts(timeline: number, backupId: string): Promise<number> {
    let count = 0;
    for await (const name of this.list(nameOf("parts", timeline, backupId, ""))) {
      if (numberOf(name) !== count) break;
      count++;
    }
    return count;
  }

  /**
   * The highest number of a segment, or -1. A week's log has 800,000 of them, and a listing of a folder costs as much
   * as all names before its beginning. So the search leaps ahead by reading single segments, and lists only at both ends.
   *
   * @param known The segment that was the last one when the caller saw it.
   */
  async lastSegment(timeline: number, known: number = -1): Promise<number> {
    const exists = (segment: number): Promise<boolean> =>
      this.has(nameOf("log", timeline, segment));
    if (known >= 0 && (await exists(known)) && !(await exists(known + 1))) return known;
    for (let last = -1; ;) {
      const after = last < 0 ? undefined : nameOf("log", timeline, last);
      let count = 0;
      for await (const name of this.list(nameOf("log", timeline, ""), after)) {
        last = numberOf(name);
        if (++count === SEARCH_NAMES) break;
      }
      if (count < SEARCH_NAMES) return last;
      last = await leapFrom(last, exists);
    }
  }

  /** Stops waiting for something that takes no signal, such as a key service, when the signal is canceled. */
  unlessCanceled<T>(promise: Promise<T>): Promise<T> {
    const { signal } = this;
    if (signal === undefined) return promise;
    return new Promise((resolve, reject) => {
      const onAbort = (): void => reject(signal.reason);
      promise.then(resolve, reject).finally(() => signal.removeEventListener("abort", onAbort));
      throwIfCanceled(signal);
      signal.addEventListener("abort", onAbort);
    });
  }

  async #download(name: string): Promise<Uint8Array | undefined> {
    const chunks: Uint8Array[] = [];
    let length = 0;
    try {
      for await (const chunk of this.#store.read(name, { signal: this.signal })) {
        chunks.push(chunk);
        length += chunk.length;
        if (length > OBJECT_BYTES_MAX) throw damagedObject(name, "is too large");
      }
    } catch (error) {
      if (isKvsError(error, "TARGET_OBJECT_MISSING")) return undefined;
      throw error;
    }
    return chunks.length === 1 ? chunks[0]! : concatBytes(chunks);
  }

  async #repeat<T>(request: () => Promise<T>): Promise<T> {
    for (let tries = 1; ; tries++) {
      try {
        throwIfCanceled(this.signal);
        return await request();
      } catch (error) {
        await this.#pauseOrThrow(error, tries);
      }
    }
  }

  async #pauseOrThrow(error: unknown, tries: number): Promise<void> {
    if (tries >= this.#tries || !isKvsError(error, "TARGET_UNREACHABLE")) throw error;
    await sleep(this.#environment.clock, backoffDelayMs(RETRY, tries), this.signal);
  }
}

/** The last name of a listing, or `preferred` if the listing has it. */
export async function lastOf(
  names: AsyncIterable<string>,
  preferred?: string,
): Promise<string | undefined> {
  let last: string | undefined;
  for await (last of names) if (last === preferred) break;
  return last;
}

/** Whether an object belongs to a timeline. An end marker that an early release stored may have an empty id. */
export function belongsTo(object: StoredObject, timelineId: string): boolean {
  return object.timelineId === timelineId || (object.timelineId === "" && mayBeEndMarker(object));
}

function mayBeEndMarker({ wrappedKey, contentBytes }: StoredObject): boolean {
  return wrappedKey === undefined && contentBytes === END_MARKER.length;
}

/** For `catch`: throws the error again, unless it says that one object is damaged or lies in an archive tier. */
export function unlessLost(error: unknown): undefined {
  if (!isKvsError(error, "ARCHIVE_DAMAGED") && !isArchived(error)) throw error;
}

/** A segment that exists, at or after `from`. Unless segments are missing, fewer than `SEARCH_NAMES` follow it. */
async function leapFrom(
  from: number,
  exists: (segment: number) => Promise<boolean>,
): Promise<number> {
  let [last, leap] = [from, SEARCH_NAMES];
  for (; await exists(last + leap); leap *= 2) last += leap;
  for (leap /= 2; leap >= SEARCH_NAMES; leap /= 2) if (await exists(last + leap)) last += leap;
  return last;
}

function recordOf({ name, timelineId, writerId }: StoredObject, content: Uint8Array): ObjectOrigin {
  return { ...(decodeRecord(name, content) as object), timelineId, writerId };
}
