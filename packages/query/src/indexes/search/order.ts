/**
 * The order of a search's results: `sort`, and the tokens of `searchAfter` and `searchBefore`.
 *
 *   token   Base64 of the sealed array  [score, id, the value of each sorted path, [statistics]]
 *
 * A token names a place and not a document, so its hit may be changed or deleted. The statistics are those by which the search has
 * scored. With them, every unchanged document keeps its place on later pages, on any node. A token ends before the statistics if
 * its order needs none. In a store without a secret, the array is only encoded; see rows/token-seals.ts.
 */
import {
  type DocumentValue,
  compareBytes,
  decodeBase64,
  decodeDocument,
  encodeBase64,
  encodeDocument,
  encodeValueKey,
  isDocument,
} from "@kvs/codec/internal";
import { isKvsError } from "@kvs/env";
import { FixedStatistics } from "@kvs/search";
import { isNumber, toDouble } from "../../language/expression/arithmetic.ts";
import type { SealScope } from "../../rows/token-seals.ts";
import type { RankedContext } from "../ranked-search.ts";
import type { Options } from "./options.ts";

export interface Order {
  readonly keys: readonly SortKey[];
  /** The option that has a token, if any. Only results behind the token's place are given. */
  readonly tokenOption: "searchAfter" | "searchBefore" | undefined;
  /** With `searchBefore`, results come from that place backwards, as in Atlas. */
  readonly isReversed: boolean;
}

export interface SortKey {
  /** `undefined` for the score. */
  readonly path: string | undefined;
  readonly direction: number;
  /** Stands for a missing value and for null. */
  readonly noData: Uint8Array;
}

/**
 * Where a document stands in the order. Ties go by the id, because the number of a document changes when it is packed: a
 * token with that number would repeat or skip results on the next page.
 */
export interface Place {
  readonly id: Uint8Array;
  readonly score: number;
  /** For each key that has a path, the value by which the document sorts. */
  readonly values: readonly Uint8Array[];
}

/** The tokens of one run of a search. */
export interface Tokens {
  /** The place from which the search continues. */
  readonly after: Place | undefined;
  /** For the searcher, which notes in them what it uses. */
  readonly statistics: FixedStatistics;
  /** Makes what `{$meta: "searchSequenceToken"}` gives. Call it once the search has found a match, and so has used its statistics. */
  tokenOf(place: Place): string;
}

interface Token extends Place {
  /** As `FixedStatistics.encode` gives them. */
  readonly statistics: Uint8Array | undefined;
}

const NULL_KEY = encodeValueKey(null);
/** No value key begins with 00 or ff. */
const LOWEST = Uint8Array.of(0);
const HIGHEST = Uint8Array.of(0xff);
const BY_SCORE: readonly SortKey[] = [{ path: undefined, direction: -1, noData: LOWEST }];
const KEYS_MAX = 32;

export function parseOrder(stage: Options): Order {
  const sort = stage.object("sort");
  if (sort !== undefined && (sort.names.length === 0 || sort.names.length > KEYS_MAX))
    throw sort.error(undefined, `give 1 to ${KEYS_MAX} fields`);
  const keys = sort?.names.map((name) => sortKeyOf(sort, name)) ?? BY_SCORE;
  const [tokenOption, other] = (["searchAfter", "searchBefore"] as const).filter(
    (name) => stage.text(name) !== undefined,
  );
  if (other !== undefined)
    throw stage.error(undefined, 'specify either "searchAfter" or "searchBefore", not both');
  return { keys, tokenOption, isReversed: tokenOption === "searchBefore" };
}

function sortKeyOf(sort: Options, name: string): SortKey {
  if (!isDocument(sort.value(name)))
    return { path: name, direction: directionOf(sort, name)!, noData: LOWEST };
  const options = sort.object(name)!;
  const direction = directionOf(options, "order");
  if (options.choice("$meta", ["searchScore"]) !== undefined) {
    options.only(["$meta", "order"]);
    return { path: undefined, direction: direction ?? -1, noData: LOWEST };
  }
  const isHighest = options.only(["order", "noData"]).choice("noData", ["lowest", "highest"]);
  return {
    path: name,
    direction: direction ?? options.missing("order"),
    noData: isHighest === "highest" ? HIGHEST : LOWEST,
  };
}

function directionOf(options: Options, name: string): number | undefined {
  const value = options.value(name);
  if (value === undefined) return undefined;
  const direction = isNumber(value) ? toDouble(value) : 0;
  if (Math.abs(direction) === 1) return direction;
  throw options.wrong(name, "1 or -1");
}

/** Whether the best score comes first, and nothing else counts. */
export function isByScore({ keys, isReversed }: Order): boolean {
  return !isReversed && keys.length === 1 && keys[0]!.path === undefined && keys[0]!.direction < 0;
}

/** Of several values, the one that comes first. */
export function sortValueOf(
  { direction, noData }: SortKey,
  values: readonly Uint8Array[],
): Uint8Array {
  let first: Uint8Array | undefined;
  for (const each of values) {
    const value = each[0] === NULL_KEY[0] ? noData : each;
    if (first === undefined || direction * compareBytes(value, first) < 0) first = value;
  }
  return first ?? noData;
}

export function comparatorOf({ keys, isReversed }: Order): (left: Place, right: Place) => number {
  const sign = isReversed ? -1 : 1;
  return (left, right) => {
    let at = 0;
    for (const { path, direction } of keys) {
      const difference =
        path === undefined
          ? left.score - right.score
          : compareBytes(left.values[at]!, right.values[at++]!);
      if (difference !== 0) return sign * direction * difference;
    }
    return sign * compareBytes(left.id, right.id);
  };
}

/** @returns `undefined` if the search neither takes nor gives tokens. @throws {KvsError} `QUERY_BAD_OPERAND`. */
export async function openTokens(
  stage: Options,
  { keys, tokenOption }: Order,
  { view, metaNames, tokenScope }: RankedContext,
): Promise<Tokens | undefined> {
  if (tokenOption === undefined && !metaNames.has("searchSequenceToken")) return undefined;
  const seal = await view.catalogs.tokenSeals?.current();
  const scope: SealScope = ["search", ...tokenScope, ...keys.map(({ path }) => path ?? null)];
  let after: Token | undefined;
  if (tokenOption !== undefined) {
    const given = decodeBase64(stage.text(tokenOption)!);
    after = tokenIn(given && seal ? seal.open(scope, given) : given, keys);
    if (after === undefined)
      throw stage.error(
        tokenOption,
        'invalid token; it must be the {$meta: "searchSequenceToken"} of a search in this collection with the same sort, ' +
          "and not from an older version of KVS",
      );
  }
  const earlier = after?.statistics && FixedStatistics.decode(after.statistics);
  const statistics = earlier ?? new FixedStatistics();
  let used: Uint8Array | undefined;
  const tokenOf = ({ score, id, values }: Place): string => {
    used ??= statistics.encode(keys.some(({ path }) => path === undefined));
    const bytes = encodeDocument([score, id, ...values, ...(used.length > 0 ? [[used]] : [])]);
    return encodeBase64(seal?.seal(scope, bytes) ?? bytes);
  };
  return { after, statistics, tokenOf };
}

/** @returns `undefined` if the bytes are no token of a search with these keys. */
function tokenIn(bytes: Uint8Array | undefined, keys: readonly SortKey[]): Token | undefined {
  const parts = partsOf(bytes);
  const last = parts.at(-1);
  const statistics: unknown = Array.isArray(last) ? last[0] : undefined;
  const [score, id, ...values] = statistics === undefined ? parts : parts.slice(0, -1);
  const isToken =
    typeof score === "number" &&
    Number.isFinite(score) &&
    id instanceof Uint8Array &&
    values.length === keys.filter(({ path }) => path !== undefined).length &&
    values.every((value) => value instanceof Uint8Array) &&
    (statistics === undefined ||
      (statistics instanceof Uint8Array && FixedStatistics.decode(statistics) !== undefined));
  return isToken ? { score, id, values, statistics } : undefined;
}

function partsOf(bytes: Uint8Array | undefined): readonly DocumentValue[] {
  try {
    const parts = bytes && decodeDocument(bytes, { maxBytes: 1 << 20 });
    return Array.isArray(parts) ? parts : [];
  } catch (error) {
    if (isKvsError(error)) return [];
    throw error;
  }
}
