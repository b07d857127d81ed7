/** Every write of documents: the call that makes it, and what it must do and answer. */
import { pick } from "@kvs/env/internal";
import {
  type BulkOperation,
  type BulkResult,
  BulkWriteError,
  type UpdateResult,
} from "@kvs/protocol";
import {
  drawBatchSize,
  drawCollation,
  drawFields,
  drawKnownId,
  drawNewIds,
  drawSort,
  endingWithId,
  scoped,
} from "./draws.ts";
import {
  type Collation,
  type Draw,
  type Setup,
  type Write,
  type WriteKind,
  isCaseless,
  isOrdered,
  isSeries,
} from "./feature.ts";
import { drawFilter, matches } from "./filters.ts";
import { type Sort, orderOf } from "./judges.ts";
import { Draft, documentsOf, leastVersionOf, versionOf } from "./state.ts";
import { type Update, WRONG_TYPE, drawUpdate, isModified, updated } from "./updates.ts";
import { type Doc, type Fields, present } from "./values.ts";

/** A write by a filter, in the terms of `bulkWrite`. Without `update` and `replacement` it deletes. */
interface Operation {
  readonly filter: Fields;
  readonly isMany: boolean;
  readonly update?: Update;
  readonly replacement?: Fields;
  readonly options: {
    readonly upsert?: boolean;
    readonly sort?: Sort;
    readonly hint?: { readonly $natural: 1 };
    readonly collation?: Collation;
    readonly bypassValidation?: boolean;
  };
}

/** What an operation has done. */
interface Effect {
  readonly matched: readonly Doc[];
  /** The matches after the write, or the document that was upserted. */
  readonly results: readonly Doc[];
  readonly modifiedCount: number;
  readonly upsertedId?: unknown;
}

function applyOperation(draft: Draft, operation: Operation): Effect {
  const { filter, isMany, update, replacement, options } = operation;
  const caseless = isCaseless(draft.setup, options.collation);
  const all = documentsOf(draft.state).filter((document) => matches(filter, document, caseless));
  const natural = isOrdered(draft.setup.kind) ? {} : ({ _id: 1 } as const);
  const matched = isMany
    ? all
    : all.toSorted(orderOf(options.sort ?? natural, caseless)).slice(0, 1);
  if ((update ?? replacement) === undefined) {
    draft.remove(matched);
    return { matched, results: [], modifiedCount: 0 };
  }
  if (matched.length === 0 && options.upsert === true) {
    const inserted = resultOf(
      draft,
      { _id: filter["_id"], ...draft.setup.scope } as Doc,
      operation,
      true,
    );
    draft.insert([inserted], options.bypassValidation);
    return { matched, results: [inserted], modifiedCount: 0, upsertedId: inserted._id };
  }
  const results = matched.map((document) => resultOf(draft, document, operation, false));
  // As in MongoDB, a replacement without `_id` always counts as a modification.
  const modified = results.filter(
    (result, at) => update === undefined || isModified(matched[at]!, update, result),
  );
  draft.replace(modified, options.bypassValidation);
  return { matched, results, modifiedCount: modified.length };
}

function resultOf(
  draft: Draft,
  document: Doc,
  { update, replacement }: Operation,
  isInsert: boolean,
): Doc {
  const result =
    update === undefined
      ? { _id: document._id, ...replacement }
      : updated(document, update, isInsert);
  if (result === WRONG_TYPE) draft.refusals.add(WRONG_TYPE);
  return result === WRONG_TYPE ? document : result;
}

type Action = "update" | "replace" | "delete";

function drawOperation(draw: Draw, action: Action, isMany: boolean): Operation {
  const { random, setup } = draw;
  const change = {
    ...(action === "update" && { update: drawUpdate(draw) }),
    ...(action === "replace" && { replacement: drawReplacement(draw) }),
  };
  const bypass = action !== "delete" && random.chance(0.05) && { bypassValidation: true };
  if (!isMany && random.chance(0.5)) {
    const upsert = action !== "delete" && random.chance(0.5) && { upsert: true };
    return {
      filter: scoped(setup, { _id: drawKnownId(draw) }),
      isMany,
      ...change,
      options: { ...upsert, ...bypass },
    };
  }
  const [filter, collation] = [scoped(setup, drawFilter(draw)), drawCollation(draw)];
  const order = isMany ? {} : drawOrder(draw, filter, collation);
  return { filter, isMany, ...change, options: present({ ...order, collation, ...bypass }) };
}

/** What makes the choice of one match certain. A filter with one match needs nothing, and may take a fast path. */
function drawOrder(draw: Draw, filter: Fields, collation: Collation): Operation["options"] {
  const { random, setup, documents } = draw;
  const count = documents.filter((it) => matches(filter, it, isCaseless(setup, collation))).length;
  if (count <= 1 && random.chance(0.8)) return {};
  if (isOrdered(setup.kind) && Object.keys(filter).length === 0 && random.chance(0.7)) return {};
  if (!isSeries(setup.kind) && random.chance(0.2)) return { hint: { $natural: 1 } };
  return { sort: endingWithId(drawSort(draw)) };
}

/** Now and then the fields of a stored document, which leave that document as it was. */
function drawReplacement(draw: Draw): Fields {
  const { random, documents } = draw;
  if (documents.length === 0 || random.chance(0.9)) return drawFields(draw);
  const { _id, ...fields } = pick(random, documents);
  return fields;
}

/** Now and then one of them has an id that is taken. A time series would store both. */
function drawDocuments(draw: Draw, count: number): Doc[] {
  const { random, setup } = draw;
  const ids = drawNewIds(draw, count);
  if (!isSeries(setup.kind) && random.chance(0.08))
    ids[random.below(count)] = pick(random, [drawKnownId(draw), ids[0]!]);
  // A long batch would nearly always have one document that is refused.
  const isClean = count > 3 && random.chance(0.85);
  const probe = new Draft(setup, { ...draw.state, cap: { size: Infinity, max: Infinity } });
  return ids.map((_id) => {
    for (let left = isClean ? 5 : 0; ; left--) {
      const document = { _id, ...drawFields(draw) };
      if (left === 0) return document;
      const trial = new Draft(setup, probe.state);
      trial.insert([document]);
      if (trial.refusals.size + trial.doubts.size > 0) continue;
      if (document["u" as keyof typeof document] !== undefined) probe.state = trial.state;
      return document;
    }
  });
}

function countsOf({ matched, modifiedCount, upsertedId }: Effect): unknown[] {
  return [matched.length, modifiedCount, upsertedId ?? null];
}

function countsIn({ matchedCount, modifiedCount, upsertedId }: UpdateResult<unknown>): unknown[] {
  return [matchedCount, modifiedCount, upsertedId ?? null];
}

/** `updateOne`, `replaceOne`, `deleteOne`, `updateMany` and `deleteMany`. */
function byFilter(action: Action, isMany: boolean, weight: number): WriteKind {
  const name = `${action}${isMany ? "Many" : "One"}` as "updateOne";
  return {
    name,
    weight,
    draw(draw, isInTransaction) {
      const operation = drawOperation(draw, action, isMany);
      const { filter, update, replacement } = operation;
      const trial = new Draft(draw.setup, draw.state);
      const { matched } = applyOperation(trial, operation);
      // Most deletes leave a small collection alone, so that it grows to its size.
      const isWasteful =
        action === "delete" && matched.length > 3 && draw.documents.length < draw.setup.size;
      if (isWasteful && draw.random.chance(0.8)) return undefined;
      const maySplit = isMany && !isInTransaction && trial.refusals.size + trial.doubts.size === 0;
      const isPartial = maySplit && draw.random.chance(0.2);
      const options = { ...operation.options, ...(isPartial && { atomic: false }) } as object;
      return {
        request: [filter, update ?? replacement, options],
        isPartial,
        apply: (draft) => countsOf(applyOperation(draft, operation)),
        async call({ collection }) {
          if (action !== "delete")
            return countsIn(await collection[name](filter, (update ?? replacement)!, options));
          return [(await collection[name as "deleteOne"](filter, options)).deletedCount, 0, null];
        },
      };
    },
  };
}

/** Updates these very documents. Without an update, it draws one or deletes them. */
export function writeOfDocuments(
  draw: Draw,
  documents: readonly Doc[],
  update: Update | undefined = draw.random.chance(0.5) ? undefined : drawUpdate(draw),
): Write {
  const filter = scoped(draw.setup, { _id: { $in: documents.map(({ _id }) => _id) } });
  return {
    request: [filter, update],
    apply: (draft) =>
      applyOperation(draft, { filter, isMany: true, ...(update && { update }), options: {} })
        .matched.length,
    call: async ({ collection }) =>
      update === undefined
        ? (await collection.deleteMany(filter)).deletedCount
        : (await collection.updateMany(filter, update)).matchedCount,
  };
}

/** Stores this document, whether or not one has its id. */
export function upsertOf(setup: Setup, { _id, ...replacement }: Doc): Write {
  const filter = scoped(setup, { _id });
  const options = { upsert: true };
  return {
    request: [filter, replacement],
    apply: (draft) =>
      countsOf(applyOperation(draft, { filter, isMany: false, replacement, options })),
    call: async ({ collection }) =>
      countsIn(await collection.replaceOne(filter, replacement, options)),
  };
}

/** `findOneAndUpdate`, `findOneAndReplace` and `findOneAndDelete`. */
function returning(action: Action, name: string): WriteKind {
  return {
    name,
    weight: 2,
    draw(draw) {
      const operation = drawOperation(draw, action, false);
      const { filter, update, replacement } = operation;
      const isAfter = action !== "delete" && draw.random.chance(0.5);
      const options = {
        ...operation.options,
        ...(isAfter && { returnDocument: "after" }),
      } as object;
      return {
        request: [filter, update ?? replacement, options],
        apply: (draft) => applyOperation(draft, operation)[isAfter ? "results" : "matched"][0],
        call: ({ collection }) =>
          action === "delete"
            ? collection.findOneAndDelete(filter, options)
            : collection[name as "findOneAndUpdate"](filter, (update ?? replacement)!, options),
      };
    },
  };
}

function insertOne(draw: Draw, document: Doc = drawDocuments(draw, 1)[0]!): Write {
  const bypassValidation = draw.random.chance(0.1);
  return {
    request: [document, present({ bypassValidation: bypassValidation || undefined })],
    apply(draft) {
      draft.insert([document], bypassValidation);
      return document._id;
    },
    call: async ({ collection }) =>
      bypassValidation
        ? (await collection.insertOne(document, { bypassValidation })).insertedId
        : collection.insert(document),
  };
}

/** Exported for the first documents of a subject. */
export function insertMany(draw: Draw, count: number = drawBatchSize(draw)): Write {
  return insertOf(drawDocuments(draw, count));
}

export function insertOf(documents: readonly Doc[]): Write {
  return {
    request: [`${documents.length} documents`, documents.map(({ _id }) => _id), documents],
    apply(draft) {
      draft.insert(documents);
      return documents.map(({ _id }) => _id);
    },
    call: ({ collection }) => collection.insertMany(documents),
  };
}

/** `update` and `delete`, which take an id and a version. */
function byId(draw: Draw, action: Action, id: Doc["_id"] = drawKnownId(draw)): Write | undefined {
  const { random, setup } = draw;
  if (isSeries(setup.kind)) return undefined;
  const row = new Draft(setup, draw.state).rowOf(id);
  const version = row === undefined ? 0 : versionOf(row);
  const stale = leastVersionOf(row?.start.previous);
  const known = Number.isNaN(version) ? [] : [version, version, version + 1];
  const ifVersion = random.chance(0.6) ? undefined : pick(random, [0, stale, ...known]);
  const mayUpsert = action === "replace" || (action === "update" && setup.kind.isCrowded !== true);
  const upsert = mayUpsert && random.chance(0.5) ? true : undefined;
  const change = {
    update: () => drawUpdate(draw),
    replace: () => drawReplacement(draw),
    delete: () => undefined,
  }[action]();
  const options = present({ ifVersion, upsert }) as object;
  return {
    request: [id, change, options],
    apply(draft) {
      const before = draft.rowOf(id);
      if (ifVersion !== undefined && ifVersion !== version) draft.refusals.add("VERSION_MISMATCH");
      const changes =
        action === "update"
          ? { update: change! }
          : action === "replace" && { replacement: change as Fields };
      applyOperation(draft, { filter: { _id: id }, isMany: false, ...changes, options });
      return before !== undefined || upsert === true;
    },
    call: ({ collection }) =>
      change === undefined
        ? collection.delete(id, options)
        : collection.update(id, change as Fields, options),
  };
}

/** An operation of a list, with the draft after it. */
function drawListed(draw: Draw): {
  operation: BulkOperation<Record<string, unknown>>;
  draft: Draft;
  counts: number[];
} {
  const { random, setup, state } = draw;
  const draft = new Draft(setup, state);
  if (random.chance(0.4)) {
    const [document] = drawDocuments(draw, 1);
    draft.insert([document!]);
    return { operation: { insertOne: { document: document! } }, draft, counts: [1, 0, 0, 0, 0] };
  }
  const action = pick(random, ["update", "update", "replace", "replace", "delete"] as const);
  const drawn = drawOperation(draw, action, action !== "replace" && random.chance(0.12));
  const { bypassValidation: _bypass, ...options } = drawn.options;
  const { isMany, filter, update, replacement } = drawn;
  const { matched, modifiedCount, upsertedId } = applyOperation(draft, { ...drawn, options });
  const operation = {
    [`${action}${isMany ? "Many" : "One"}`]: present({ filter, update, replacement, ...options }),
  };
  const counts =
    action === "delete"
      ? [0, 0, 0, matched.length, 0]
      : [0, matched.length, modifiedCount, 0, Number(upsertedId !== undefined)];
  return { operation: operation as never, draft, counts };
}

/** Each operation is drawn from what those before it leave. The answer is the counts, and the places of the failures. */
function bulkWrite(draw: Draw): Write | undefined {
  const ordered = draw.random.chance(0.4);
  const operations: BulkOperation<Record<string, unknown>>[] = [];
  const failed: number[] = [];
  let [{ state }, totals] = [draw, [0, 0, 0, 0, 0]];
  for (let left = Math.min(30, drawBatchSize(draw)); left > 0; left--) {
    const { operation, draft, counts } = drawListed({
      ...draw,
      state,
      documents: documentsOf(state),
    });
    if (draft.doubts.size > 0 && draft.refusals.size === 0) continue;
    operations.push(operation);
    if (ordered && failed.length > 0) continue;
    if (draft.refusals.size > 0) failed.push(operations.length - 1);
    else [state, totals] = [draft.state, totals.map((total, at) => total + counts[at]!)];
  }
  if (operations.length === 0) return undefined;
  return {
    request: [{ ordered }, operations],
    apply(draft) {
      draft.state = state;
      return [totals, failed];
    },
    async call({ collection }) {
      try {
        return [totalsIn(await collection.bulkWrite(operations, { ordered })), []];
      } catch (error) {
        if (!(error instanceof BulkWriteError)) throw error;
        return [totalsIn(error.result), error.writeErrors.map(({ index }) => index)];
      }
    },
  };
}

function totalsIn(result: BulkResult<unknown>): number[] {
  const { insertedCount, matchedCount, modifiedCount, deletedCount, upsertedCount } = result;
  return [insertedCount, matchedCount, modifiedCount, deletedCount, upsertedCount];
}

/** Writes of different documents that are sent at once. They share a sync, and followers apply them in one run. */
function unawaited(draw: Draw, isInTransaction: boolean): Write | undefined {
  const { random, setup, documents } = draw;
  // Outside a transaction they may take effect in any order.
  if (isOrdered(setup.kind) && !isInTransaction) return undefined;
  const known =
    documents.length > 0
      ? [
          byId(
            draw,
            pick(random, ["update", "replace", "delete"] as const),
            pick(random, documents)._id,
          ),
        ]
      : [];
  const parts = [
    ...known,
    ...drawDocuments(draw, 2 + random.below(3)).map((it) => insertOne(draw, it)),
  ].filter((it) => it !== undefined);
  const [forwards, backwards] = [parts, parts.toReversed()].map((list) => {
    const trial = new Draft(setup, draw.state);
    for (const part of list) part.apply(trial);
    return trial.refusals.size + trial.doubts.size;
  });
  if (forwards! + backwards! > 0) return undefined;
  return {
    request: parts.map(({ request }) => request),
    isPartial: true,
    apply: (draft) => parts.map((part) => part.apply(draft)),
    async call(place) {
      const calls = parts.map((part) => part.call(place));
      await Promise.allSettled(calls);
      return Promise.all(calls);
    },
  };
}

export const DOCUMENT_WRITES: readonly WriteKind[] = [
  { name: "insert", weight: 6, draw: (draw) => insertOne(draw) },
  { name: "insertMany", weight: 8, draw: (draw) => insertMany(draw) },
  { name: "update by id", weight: 2, draw: (draw) => byId(draw, "update") },
  { name: "replace by id", weight: 2, draw: (draw) => byId(draw, "replace") },
  { name: "delete by id", weight: 2, draw: (draw) => byId(draw, "delete") },
  byFilter("update", false, 5),
  byFilter("update", true, 6),
  byFilter("replace", false, 3),
  byFilter("delete", false, 2),
  byFilter("delete", true, 3),
  returning("update", "findOneAndUpdate"),
  returning("replace", "findOneAndReplace"),
  returning("delete", "findOneAndDelete"),
  { name: "bulkWrite", weight: 5, draw: bulkWrite },
  { name: "unawaited writes", weight: 3, draw: unawaited },
];
