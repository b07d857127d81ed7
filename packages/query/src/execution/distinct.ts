import {
  type AnyDocument,
  type DocumentObject,
  type DocumentValue,
  type MemberNames,
  decodeExactAt,
  MemberWalk,
  appendMembers,
  compareValues,
  decodeExactListedSoon,
  encodeDocument,
  isDocument,
} from "@kvs/codec/internal";
import { type Reservation, type Steps, finish } from "@kvs/env/internal";
import { collate } from "../language/collation/collation.ts";
import { type DocumentPath, indexOfName, readMember } from "../language/document-path.ts";
import { isArray, isObject } from "../language/filter/value-kind.ts";
import { keyBytes, keyOf } from "../language/map-key.ts";
import { queryError } from "../language/query-error.ts";
import {
  ExternalSorter,
  type SortSpace,
  chargeQuery,
  sizeOf,
} from "../language/sort/external-sorter.ts";
import { type StoredDocument } from "../language/sort/sorted-runs.ts";
import { withMembers } from "../language/stored-members.ts";
import { type Evaluation } from "../language/expression/evaluation.ts";
import { type DocumentSink, type SlotSink } from "../language/stored/document-sink.ts";
import { EncodedKeys } from "../language/stored/encoded-keys.ts";
import { valueEnd } from "../language/stored/encoded-values.ts";
import { PathReader } from "../language/stored/path-reader.ts";
import { Slot } from "../language/stored/slots.ts";
import { NO, YES } from "../language/stored/stored-comparison.ts";
import { StoredPath } from "../language/stored/stored-path.ts";
import { WorkLimit } from "../language/stored/work-limit.ts";
import { describeIdOf } from "../rows/document-id.ts";
import { type QueryExecution } from "./query-execution.ts";

/**
 * The different values at a path, each as the member `v` of a document. There may be more than fit in memory, so they
 * are sorted, on disk if need be, and equal neighbours are dropped. A set keeps most repetitions out of the sort,
 * and a document that has only those is dropped in its page.
 */
export async function* distinctValues(
  execution: QueryExecution,
  path: DocumentPath,
  space: SortSpace,
): AsyncGenerator<readonly StoredDocument[], void, undefined> {
  const sort = [{ path, direction: 1 }] as const;
  const sorter = new ExternalSorter({ sort, skip: 0, limit: Infinity, space, turns: execution });
  const reader = new PathReader([path.names], new Set(path.names));
  const means = { turns: execution, decoding: space.decoding };
  const seen = new SeenValues(space);
  let added = 0;
  function* add(members: AnyDocument): Steps {
    for (const v of elementsAt(members, path.names, 0)) {
      if (seen.has(v)) continue;
      seen.add(v);
      yield sorter.add({ id: undefined, data: encodeDocument({ v }) }, [
        collate(v, execution.plan.collation),
      ]);
      if (++added % PAUSE_VALUES === 0) yield execution.wait();
    }
  }
  const repeats: DocumentSink = {
    paths: [path.names],
    prepare: (documents) => elementsAt(documents[0], path.names, 0).every(seen.has),
    commit: () => undefined,
    inPlace: repeatsInPlace(path, seen),
  };
  execution.offerTo({ documents: repeats, onlyDrops: true });
  try {
    for await (const documents of execution.found({ distinct: path.text })) {
      for (const document of documents) {
        // Each value takes a byte at least, so a shorter document needs no count.
        if (document.data.length > FIELD_VALUES_MAX)
          await requireFewValues(document, reader.names, execution);
        const adding = withMembers(document, reader, means, (members) => finish(add(members)));
        if (adding instanceof Promise) await adding;
        const pause = execution.wait();
        if (pause !== undefined) await pause;
      }
    }
    seen.close();
    let last: DocumentValue | undefined;
    for await (const documents of sorter.sorted()) {
      const kept: StoredDocument[] = [];
      for (const document of documents) {
        const { v } = (await decodeExactListedSoon(document.data, execution)) as DocumentObject;
        const key = collate(v!, execution.plan.collation);
        if (last === undefined || compareValues(last, key) !== 0) kept.push(document);
        last = key;
        await execution.wait();
      }
      yield kept;
    }
  } finally {
    seen.close();
    await sorter.close();
  }
}

/** Takes a document in which a filter on the path would meet no new value. A filter meets all that `elementsAt` does. */
function repeatsInPlace(path: DocumentPath, seen: SeenValues): SlotSink {
  const work = new WorkLimit(undefined);
  let current: Evaluation;
  const test = (bytes: Uint8Array, at: number): number => {
    current.spend(1);
    return seen.hasEncoded(bytes, at) ? NO : YES;
  };
  const { testDocument } = new StoredPath(
    path.text,
    { test, missing: NO, ofArrays: "elements" },
    work,
  );
  const root = new Slot([]);
  return {
    slots: [root],
    begin: () => void work.begin(),
    prepare(run) {
      current = run;
      // The caller has paid for the walk over the document, so its length counts as 0.
      return testDocument(root.bytes, root.at, root.at) === NO;
    },
  };
}

/** The set has this much memory within the megabyte that each sort reserves, and grows in steps of this size. */
const SEEN_STEP_BYTES: number = 512 << 10;
/** The set takes at most this part of the memory that a query may use. The sort needs the rest. */
const SEEN_SHARE = 1 / 8;
/** Longer values are not remembered. */
const SEEN_VALUE_BYTES_MAX = 256;

/** Remembers short values for as long as there is memory. */
class SeenValues {
  readonly #keys = new Set<string | number>();
  /** A cache of the set by encoded bytes, and which of its keys are known to be in the set. */
  readonly #encoded = new EncodedKeys((bytes) => this.#tryTake(2 * bytes));
  readonly #isKnown: boolean[] = [];
  readonly #space: SortSpace;
  #leftBytes = SEEN_STEP_BYTES;
  readonly #taken: Reservation;

  constructor(space: SortSpace) {
    this.#space = space;
    this.#taken = chargeQuery(space, 0);
  }

  readonly has = (value: DocumentValue): boolean =>
    isShort(value) && this.#keys.has(keyOf(value, undefined));

  /** As `has`, for an encoded value. */
  hasEncoded(bytes: Uint8Array, at: number): boolean {
    const encoded = this.#encoded;
    encoded.begin();
    encoded.appendEncoded(bytes, at);
    const key = encoded.end();
    if (key >= 0) return (this.#isKnown[key] ||= this.has(decodeExactAt(bytes, at)));
    const isTooLong = valueEnd(bytes, at) - at > 4 * SEEN_VALUE_BYTES_MAX;
    return !isTooLong && this.has(decodeExactAt(bytes, at));
  }

  add(value: DocumentValue): void {
    if (!isShort(value) || (this.#leftBytes <= 0 && !this.#grow())) return;
    const key = keyOf(value, undefined);
    this.#keys.add(key);
    this.#leftBytes -= keyBytes(key);
  }

  /** Gives its memory back. A second call does nothing. */
  close(): void {
    this.#keys.clear();
    this.#taken.release();
  }

  #tryTake(bytes: number): boolean {
    if (bytes > SEEN_STEP_BYTES / 2 || (this.#leftBytes < bytes && !this.#grow())) return false;
    this.#leftBytes -= bytes;
    return true;
  }

  #grow(): boolean {
    const { memory, queryBytes = Infinity } = this.#space;
    const isWithinShare = this.#taken.bytes < Math.min(memory.limitBytes, queryBytes) * SEEN_SHARE;
    const isPlentiful = memory.usedBytes < memory.limitBytes / 2;
    if (!isWithinShare || !isPlentiful || !this.#taken.tryAdd(SEEN_STEP_BYTES)) return false;
    this.#leftBytes += SEEN_STEP_BYTES;
    return true;
  }
}

function isShort(value: DocumentValue): boolean {
  return !isArray(value) && !isDocument(value) && sizeOf(value) <= SEEN_VALUE_BYTES_MAX;
}

/** The most names and values that the field may hold in one document. Each value of `distinct` is encoded and compared within one turn. */
const FIELD_VALUES_MAX = 100_000;

/** Counts the values in the member that a path begins with. @throws {KvsError} `QUERY_TOO_LARGE`. */
async function requireFewValues(
  document: StoredDocument,
  names: MemberNames,
  execution: QueryExecution,
): Promise<void> {
  const { data } = document;
  const walk = new MemberWalk(data, names);
  if (!(await walk.findInTurns(execution))) return;
  const field = appendMembers(encodeDocument({}), 1, [data.subarray(walk.memberFrom, walk.to)]);
  if (new MemberWalk(field).find(FIELD_VALUES_MAX + 1) === "found") return;
  const message =
    `the field ${JSON.stringify(walk.name())} of document ${describeIdOf(document)} has more than ` +
    `${FIELD_VALUES_MAX} values, which is the limit for distinct; exclude the document with a filter`;
  throw queryError("QUERY_TOO_LARGE", message, { valuesMax: FIELD_VALUES_MAX });
}

/**
 * What `distinct` takes from a value, as in MongoDB. Unlike in a filter, an index names only the element at its place,
 * and an array at the end of the path gives only its elements.
 */
export function elementsAt(
  value: DocumentValue | undefined,
  names: readonly string[],
  at: number,
): readonly DocumentValue[] {
  const name = names[at];
  if (value === undefined) return [];
  if (name === undefined) return isArray(value) ? value : [value];
  if (isObject(value)) return elementsAt(readMember(value, name), names, at + 1);
  if (!isArray(value)) return [];
  const index = indexOfName(name);
  if (index >= 0) return elementsAt(value[index], names, at + 1);
  const found: DocumentValue[] = [];
  for (const element of value)
    if (isObject(element)) for (const each of elementsAt(element, names, at)) found.push(each);
  return found;
}

/** Values sorted between two looks at the clock. */
const PAUSE_VALUES = 2048;
