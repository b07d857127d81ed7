/** Counts the matches of a search by the values of a field. */
import {
  type DocumentValue,
  Long,
  type Turns,
  compareBytes,
  decodeValueKey,
  encodeValueKey,
  fromHex,
  toHex,
  typeKeyRange,
} from "@kvs/codec/internal";
import { type Soon } from "@kvs/env";
import { queryError } from "../../language/query-error.ts";
import { showValue } from "../../language/show-value.ts";
import { TopK } from "../../language/sort/top-k.ts";
import type { Options } from "./options.ts";
import { valueTypeOf } from "./search-document.ts";
import type { SearchPaths } from "./search-paths.ts";
import { fieldTypeOf, holds } from "./value-queries.ts";

export type Facet = {
  readonly name: string;
  readonly path: string;
  readonly at: string;
  /** A value of the type that it counts; `undefined` if it counts values of every type. */
  readonly sample: DocumentValue | undefined;
} & (
  | { readonly type: "values"; readonly bucketsMax: number }
  | {
      readonly type: "ranges";
      readonly boundaries: readonly DocumentValue[];
      /** The name of the bucket for all other values. */
      readonly rest: string | undefined;
    }
);

/** As in Atlas. */
const BUCKETS_MAX = 1000;
const FACETS_MAX = 100;
/** What the different values of one facet may take while they are counted. */
const MEMORY_BYTES_MAX: number = 32 << 20;
const VALUE_OVERHEAD_BYTES = 64;
const NULL_TAG = encodeValueKey(null)[0];

export function parseFacets(facets: Options): Facet[] {
  if (facets.names.length === 0 || facets.names.length > FACETS_MAX)
    throw facets.error(undefined, `give 1 to ${FACETS_MAX} facets`);
  return facets.names.map((name): Facet => {
    const options = facets.object(name)!;
    const type = options.choice("type", ["string", "number", "date"]);
    const named = { name, path: options.text("path") ?? options.missing("path"), at: options.at };
    if (type === "string" || (type ?? options.value("boundaries")) === undefined) {
      options.only(["type", "path", "numBuckets"]);
      const bucketsMax = options.integer("numBuckets", 1, BUCKETS_MAX) ?? 10;
      return { ...named, type: "values", sample: type && "", bucketsMax };
    }
    const boundaries = boundariesOf(options.only(["type", "path", "boundaries", "default"]), type);
    const rest = options.text("default");
    return { ...named, type: "ranges", sample: boundaries[0]!, boundaries, rest };
  });
}

function boundariesOf(options: Options, given: string | undefined): readonly DocumentValue[] {
  const boundaries = options.list("boundaries") ?? options.missing("boundaries");
  const type = given ?? (valueTypeOf(boundaries[0] ?? null) === "date" ? "date" : "number");
  const isValid =
    boundaries.length >= 2 &&
    boundaries.length <= BUCKETS_MAX + 1 &&
    boundaries.every((each) => valueTypeOf(each) === type) &&
    boundaries
      .map((each) => encodeValueKey(each))
      .every((key, at, keys) => at === 0 || compareBytes(keys[at - 1]!, key) < 0);
  if (isValid) return boundaries;
  throw options.wrong("boundaries", `2 to ${BUCKETS_MAX + 1} ${type}s in ascending order`);
}

/** Refuses a path that the index does not hold as values, such as a string that is only analyzed. */
export function requireValues(
  paths: SearchPaths,
  { at, path, sample }: Pick<Facet, "at" | "path" | "sample">,
): void {
  const mapping = paths.mappingAt(path);
  const hasAny = mapping !== undefined && (mapping.token !== undefined || mapping.values.size > 0);
  if (!(sample === undefined ? hasAny : holds(mapping, sample)))
    throw paths.unindexed(at, path, fieldTypeOf(sample ?? ""));
}

/** The counts of one facet. */
export interface FacetCounter {
  /** @param values The different values of one match. */
  add(values: readonly Uint8Array[]): void;
  buckets(turns: Turns): Soon<DocumentValue[]>;
}

export function counterOf(facet: Facet): FacetCounter {
  const range = facet.sample === undefined ? undefined : typeKeyRange(facet.sample);
  const isCounted = ([tag]: Uint8Array): boolean =>
    range === undefined ? tag !== NULL_TAG : tag! >= range.from[0]! && tag! < range.to[0]!;
  return facet.type === "values" ? valueCounter(facet, isCounted) : rangeCounter(facet, isCounted);
}

function valueCounter(
  { path, bucketsMax }: Extract<Facet, { type: "values" }>,
  isCounted: (key: Uint8Array) => boolean,
): FacetCounter {
  const counts = new Map<string, number>();
  let bytes = 0;
  return {
    add(values) {
      for (const key of values) {
        if (!isCounted(key)) continue;
        const name = toHex(key);
        const count = counts.get(name) ?? 0;
        counts.set(name, count + 1);
        if (count === 0) bytes += name.length + VALUE_OVERHEAD_BYTES;
      }
      if (bytes <= MEMORY_BYTES_MAX) return;
      const message = `the facet on ${showValue(path)} has too many distinct values (more than ${counts.size}); narrow the search`;
      throw queryError("QUERY_TOO_LARGE", message, { mongoCode: 8 });
    },
    async buckets(turns) {
      const best = new TopK<[string, number]>(
        (left, right) => right[1] - left[1] || (left[0] < right[0] ? -1 : 1),
        bucketsMax,
      );
      let seen = 0;
      for (const entry of counts) {
        best.push(entry);
        if (++seen % 4096 === 0) await turns.wait();
      }
      return best
        .toSorted()
        .map(([name, count]) => bucketOf(decodeValueKey(fromHex(name)!), count));
    },
  };
}

function rangeCounter(
  { boundaries, rest }: Extract<Facet, { type: "ranges" }>,
  isCounted: (key: Uint8Array) => boolean,
): FacetCounter {
  const keys = boundaries.map((each) => encodeValueKey(each));
  // The last boundary begins no range, so its place holds the count of the rest.
  const counts = new Float64Array(keys.length);
  const countedFor = new Float64Array(keys.length);
  let match = 0;
  return {
    add(values) {
      match++;
      for (const key of values) {
        if (!isCounted(key)) continue;
        const bucket = (countUpTo(keys, key) || keys.length) - 1;
        if (countedFor[bucket] !== match) counts[bucket]!++;
        countedFor[bucket] = match;
      }
    },
    buckets: () =>
      [...boundaries.slice(0, -1), ...(rest === undefined ? [] : [rest])].map((name, at) =>
        bucketOf(name, counts[at]!),
      ),
  };
}

/** How many of the sorted keys are at most `key`. */
function countUpTo(keys: readonly Uint8Array[], key: Uint8Array): number {
  let [low, high] = [0, keys.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (compareBytes(keys[middle]!, key) <= 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

function bucketOf(name: DocumentValue, count: number): DocumentValue {
  return { _id: name, count: new Long(count) };
}
