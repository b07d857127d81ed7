/** What every collection has: a number, a string, ordinary indexes on them, all writes, and queries. */
import { type Random, pick } from "@kvs/env/internal";
import { type FindQuery } from "@kvs/protocol";
import { changeIndex } from "../change-indexes.ts";
import { drawCollation, drawKnownId, drawLimit, drawSkip, drawSort, scoped } from "../draws.ts";
import {
  CASELESS,
  type Collation,
  type Draw,
  type Feature,
  type Index,
  type ReadKind,
  type Setup,
  type View,
  isCaseless,
  isOrdered,
  isSeries,
  readKind,
} from "../feature.ts";
import { drawBound, drawFilter, drawPath, matches } from "../filters.ts";
import { type Sort, judgePage, judgeTexts, judgeValue, orderOf, pageOf } from "../judges.ts";
import { compareAll } from "../settle.ts";
import { judgeVersion, uniqueKeysOf } from "../state.ts";
import { type Turn, allSettled } from "../turn.ts";
import {
  type Doc,
  type Fields,
  compare,
  elementsAt,
  numberOf,
  present,
  textOf,
} from "../values.ts";
import { DOCUMENT_WRITES } from "../writes.ts";

/** A request of `find`. */
export interface Query {
  readonly filter: Fields;
  readonly sort: Sort | undefined;
  readonly skip: number | undefined;
  readonly limit: number | undefined;
  readonly projection: Fields | undefined;
  /** The name of an index, or the direction of a scan. */
  readonly hint: string | 1 | -1 | undefined;
  readonly collation: Collation;
}

export const QUERY_RESPECTS: ReadKind<Query>["respects"] = {
  filter: drawFilter,
  sort: (draw) => (draw.random.chance(0.4) ? undefined : drawSort(draw)),
  skip: drawSkip,
  limit: drawLimit,
  projection: ({ random }) =>
    random.chance(0.6)
      ? undefined
      : pick<Fields>(random, [
          { n: 1 },
          { _id: 0, n: 1, s: 1 },
          { _id: 0, s: 1 },
          { _id: 1 },
          { a: 1, at: 1 },
          { pad: 0, n: 0 },
          { t: "$n" },
        ]),
  hint: drawHint,
  collation: drawCollation,
};

function drawHint({ random, setup }: Draw): Query["hint"] {
  const names = setup.indexes.filter(({ takesHints }) => takesHints).map(({ name }) => name);
  if (random.chance(0.6)) return undefined;
  return names.length > 0 && random.chance(0.7)
    ? pick(random, names)
    : pick(random, [1, -1] as const);
}

/** The index of a hint. A request may have been drawn for another collection, and then goes without its hint. */
export function hintedIndex({ indexes }: Setup, hint: Query["hint"]): Index | undefined {
  return indexes.find(({ name, takesHints }) => name === hint && takesHints === true);
}

export function findQueryOf(setup: Setup, query: Partial<Query>): FindQuery {
  const isScan = typeof query.hint === "number" && !isSeries(setup.kind);
  const hint = isScan ? { $natural: query.hint } : hintedIndex(setup, query.hint)?.name;
  return present({ ...query, filter: scoped(setup, query.filter), hint }) as FindQuery;
}

/** The documents that a filter matches, in the order of their insertion. */
export function matchesOf(
  { setup, documents }: View,
  { filter, collation, hint }: Partial<Query>,
): Doc[] {
  const [caseless, index] = [isCaseless(setup, collation), hintedIndex(setup, hint)];
  return documents.filter(
    (it) => index?.holds?.(it) !== false && matches(filter ?? {}, it, caseless),
  );
}

/** Without a sort, only a scan promises an order. */
function orderOfQuery(
  { setup, state }: View,
  query: Partial<Query>,
): (left: Doc, right: Doc) => number {
  const { sort, hint, filter, collation } = query;
  if (sort !== undefined) return orderOf(sort, isCaseless(setup, collation));
  const isWhole =
    hint === undefined && isOrdered(setup.kind) && Object.keys(scoped(setup, filter)).length === 0;
  const direction = isWhole ? 1 : hint;
  if (typeof direction !== "number" || isSeries(setup.kind)) return () => 0;
  if (!isOrdered(setup.kind)) return orderOf({ _id: direction });
  const placeOf = ({ _id }: Doc): number => state.rows.get(textOf(_id))!.number;
  return (left, right) => direction * (placeOf(left) - placeOf(right));
}

function projected(document: Doc, projection: Fields): Fields {
  const isExclusion = Object.entries(projection).every(([, value]) => value === 0);
  const isKept = (name: string): boolean =>
    (projection[name] ?? Number(isExclusion || name === "_id")) === 1;
  const kept = Object.entries(document).filter(([name]) => isKept(name));
  return { ...Object.fromEntries(kept), ...("t" in projection && { t: document["n"] }) };
}

/** Leaves out the order of the fields, since a covered query gives them in that of its index. */
export function projectedText(fields: Fields): string {
  return textOf(Object.entries(present(fields)).toSorted(compare));
}

export function judgeQuery(
  found: readonly Fields[],
  query: Partial<Query>,
  view: View,
): string | undefined {
  const { projection } = query;
  const page = { ...query, order: orderOfQuery(view, query) };
  const matching = matchesOf(view, query);
  if (projection === undefined) return judgePage(found.map(textOf), matching, page, textOf);
  return judgePage(found.map(projectedText), matching, page, (it) =>
    projectedText(projected(it, projection)),
  );
}

/** A unique index that answers is ready, so it holds no key twice. */
function judgeUniqueness({ setup, documents }: View, hint: Query["hint"]): string | undefined {
  const index = hintedIndex(setup, hint);
  const keys =
    index === undefined ? [] : documents.flatMap((document) => uniqueKeysOf(index, document));
  return new Set(keys).size === keys.length
    ? undefined
    : `reads ${hint}, in which two documents have one key`;
}

const find = readKind<Query, Fields[]>({
  name: "find",
  weight: 10,
  respects: QUERY_RESPECTS,
  needs: ({ hint }) => [hint as string],
  ask: ({ collection, setup, options }, query) =>
    collection.find(findQueryOf(setup, query), options).toArray(),
  judge: (found, query, view) =>
    judgeQuery(found, query, view) ?? judgeUniqueness(view, query.hint),
});

/** A lone equality with at most a limit, which has its own ways through the engine. */
const findEqual = readKind<Pick<Query, "filter" | "limit">, Fields[]>({
  name: "find by equality",
  weight: 3,
  respects: {
    filter(draw) {
      const path = drawPath(draw);
      return { [path]: drawBound(draw, path) };
    },
    limit: drawLimit,
  },
  ask: ({ collection, setup, options }, { filter, limit }) =>
    collection
      .find(present({ filter: scoped(setup, filter), limit }) as FindQuery, options)
      .toArray(),
  judge: (found, query, view) => judgeQuery(found, query, view),
});

const count = readKind<Omit<Query, "sort" | "projection">, number>({
  name: "count",
  weight: 3,
  respects: {
    filter: drawFilter,
    skip: drawSkip,
    limit: (draw) => (draw.random.chance(0.7) ? undefined : drawLimit(draw)),
    hint: drawHint,
    collation: drawCollation,
  },
  needs: ({ hint }) => [hint as string],
  ask: ({ collection, setup, options }, query) =>
    collection.find(findQueryOf(setup, query), options).count(),
  judge: (found, query, view) => judgeValue(found, pageOf(matchesOf(view, query), query).length),
});

const distinct = readKind<Pick<Query, "filter" | "collation"> & { path: string }, unknown[]>({
  name: "distinct",
  weight: 2,
  respects: {
    path: drawPath,
    filter: drawFilter,
    collation: drawCollation,
  },
  ask: ({ collection, setup, options }, { path, filter, collation }) =>
    collection.distinct(path, scoped(setup, filter), present({ ...options, collation }) as object),
  judge(found, query, view) {
    const caseless = isCaseless(view.setup, query.collation);
    const spell = (value: unknown): string =>
      caseless ? textOf(value).toLowerCase() : textOf(value);
    const values = matchesOf(view, query).flatMap((document) => elementsAt(document, query.path));
    const wanted = values.toSorted((left, right) => compare(left, right, caseless)).map(spell);
    return judgeTexts(found.map(spell), [...new Set(wanted)]);
  },
});

/** One document by its id, with its version where the call gives one. A time series has only `findOne`. */
const get = readKind<
  { id: Doc["_id"]; call: "get" | "getDocument" | "findOne" },
  { document: unknown; version?: number } | undefined
>({
  name: "get",
  weight: 2,
  respects: {
    id: drawKnownId,
    call: ({ random }) => pick(random, ["get", "getDocument", "findOne"] as const),
  },
  async ask({ collection, setup, options }, { id, call }) {
    const isOwn = setup.kind.isCrowded !== true;
    if (call === "getDocument" && isOwn && !isSeries(setup.kind)) {
      const envelope = await collection.getDocument(id, options);
      return (
        envelope && {
          document: { _id: envelope._id, ...envelope.data },
          version: envelope._version,
        }
      );
    }
    const isById = call === "get" && isOwn && !isSeries(setup.kind);
    const document = await (isById
      ? collection.get(id, options)
      : collection.findOne(scoped(setup, { _id: id }), options));
    return document && { document };
  },
  judge(found, { id }, { state }) {
    const row = state.rows.get(textOf(id));
    return (
      judgeValue(found?.document, row?.document) ??
      (found?.version === undefined ? undefined : judgeVersion(found.version, row!))
    );
  },
});

/** A cursor reads the snapshot of its first step, whatever is written before its last. */
async function readAcrossWrites(turn: Turn): Promise<void> {
  const { present: source, setup, random } = turn;
  const query = {
    ...turn.drawRead(turn.drawFrom(), source.where, find).request,
    limit: undefined,
    hint: undefined,
  } as Query;
  turn.subject.note(() => `open a cursor: ${textOf(query)}`);
  const found: Fields[] = [];
  const pausesAt = 1 + random.below(3);
  for await (const document of turn.placeOf(source).collection.find(findQueryOf(setup, query))) {
    if (found.push(document) !== pausesAt) continue;
    for (let left = 2; left > 0; left--) await turn.write();
    await turn.client.pause();
    turn.reach("cursor across writes");
  }
  turn.broke(
    "a cursor reads one snapshot",
    judgeQuery(found, query, turn.viewOf(source.states[0]!)),
  );
}

async function writeAndRead(turn: Turn): Promise<void> {
  const { random, client } = turn;
  for (let left = 1 + random.below(3); left > 0; left--) {
    await turn.write();
    await client.pause();
    if (random.chance(0.7)) await turn.readFamily();
  }
  if (random.chance(0.2)) await compareAll(turn);
  turn.reach("writes and reads");
}

/** Writes without a pause for as long as an index is being dropped and built. */
async function writeDuringBuild(turn: Turn): Promise<void> {
  const build = { hasEnded: false };
  const write = async (): Promise<void> => {
    for (let left = 12; left > 0 && !build.hasEnded; left--) await turn.write();
  };
  const built = changeIndex(turn).finally(() => (build.hasEnded = true));
  await allSettled([built, write()]);
  turn.reach("writes during a build");
  await turn.readFamily();
}

/** Some of these indexes, of which about half are fixed. */
export function drawIndexes(
  random: Random,
  share: number,
  indexes: readonly Omit<Index, "isFixed">[],
): Index[] {
  return indexes
    .filter(() => random.chance(share))
    .map((index) => ({ takesHints: true, ...index, isFixed: random.chance(0.5) }));
}

export const documents: Feature = {
  name: "documents",
  fields: {
    n: ({ random }) => (random.chance(0.02) ? 12 : random.below(10)),
    s: ({ random }) => pick(random, ["x", "X", "xy", "y", "Y", "z"]),
    // Longer than a filter tests as bytes, and seldom longer than a transaction tests for a conflict.
    pad: ({ random }) =>
      random.chance(0.96) ? undefined : "w".repeat(random.chance(0.05) ? 34_000 : 1100),
  },
  paths: ["_id", "n", "n", "s", "s"],
  conditions: [
    ({ random }) => ({ s: { $regex: pick(random, ["^x", "^X", "y$", "^[xy]"]) } }),
    (draw) => ({
      $expr: {
        [pick(draw.random, ["$eq", "$gt", "$lte"])]: ["$n", numberOf(drawBound(draw, "n")) ?? 0],
      },
    }),
  ],
  indexes: (random, kind) =>
    isSeries(kind)
      ? []
      : drawIndexes(random, 0.3, [
          { name: "n", fields: { n: 1 } },
          { name: "s", fields: { s: -1 } },
          { name: "s n", fields: { s: 1, n: -1 } },
          { name: "caseless n s", fields: { n: -1, s: 1 }, options: { collation: CASELESS } },
          { name: "hashed s", fields: { s: "hashed" } },
          {
            name: "partial n",
            fields: { n: -1 },
            options: { partialFilter: { n: { $gte: 4 } } },
            holds: (it) => matches({ n: { $gte: 4 } }, it),
          },
          ...(kind.isCrowded === true
            ? [{ name: "owner n", fields: { owner: 1, n: 1 } as const }]
            : []),
        ]),
  writes: DOCUMENT_WRITES,
  reads: [find, findEqual, count, distinct, get],
  steps: [
    { name: "writes and reads", weight: 12, take: writeAndRead },
    { name: "writes during a build", weight: 2, take: writeDuringBuild },
    { name: "cursor across writes", weight: 1, take: readAcrossWrites },
  ],
};
