/** The writes of `OwnedThings`: each with the call that makes it, and with what it must do and answer. */
import { type Random, isKvsError, pick } from "@kvs/env";
import { type BulkOperation, type BulkResult, BulkWriteError } from "@kvs/protocol";
import { type Documents, drawSome } from "./collections.ts";

/** The fields of a document that writes draw. Indexes are on all of them. */
interface Fields {
  /** Of any type. */
  readonly a: unknown;
  readonly b: number;
  /** Drawn from values that other owners draw, too. */
  readonly u?: number | readonly number[];
}

export interface Thing extends Fields {
  readonly _id: string | number;
  readonly owner: number;
  readonly slot: number;
}

/** The documents of one owner, by slot. */
export type Things = Map<number, Thing>;

export interface ThingWrite {
  readonly name: string;
  /** Whether a unique index may refuse it. */
  readonly mayCollide: boolean;
  call(things: Documents): Promise<unknown>;
  /** Changes the documents as the call must, and returns its answer. */
  apply(things: Things): unknown;
}

const SLOTS = 6;
const VALUES = 5;
/** More than an entry of an index holds. */
const LONG_TEXT = "x".repeat(800);

/** Draws a write of an owner's documents. */
export function drawWrite(random: Random, owner: number, drawKey: () => number): ThingWrite {
  const draw = (hasKey: boolean): Drawn => {
    const slot = random.below(SLOTS);
    const _id = owner % 2 === 0 ? `${owner}-${slot}` : owner * SLOTS + slot;
    const value = (): number => random.below(VALUES);
    const a = pick(random, [value(), value(), [value(), value()], [], null, LONG_TEXT + value()]);
    const key = hasKey && { u: random.chance(0.8) ? drawKey() : [drawKey(), drawKey()] };
    const fields = { a, b: value(), ...key };
    return { thing: { _id, owner, slot, ...fields }, fields };
  };
  if (random.chance(0.1)) {
    const parts = drawSome(random, 5, () => pick(random, LISTED)(draw(false)));
    return bulk(parts, random.chance(0.5));
  }
  const drawn = draw(random.chance(0.3));
  return { mayCollide: "u" in drawn.fields, ...pick(random, WRITES)(drawn) };
}

interface Drawn {
  readonly thing: Thing;
  readonly fields: Fields;
}

type Kind = (drawn: Drawn) => Omit<ThingWrite, "mayCollide">;

const insert: Kind = ({ thing }) => ({
  name: "insert",
  call: (things) =>
    things.insert({ ...thing }).catch((error: unknown) => {
      if (isKvsError(error, "DUPLICATE_ID")) return error.code;
      throw error;
    }),
  apply: (things) => (things.has(thing.slot) ? "DUPLICATE_ID" : put(things, thing)._id),
});

const replace: Kind = ({ thing }) => ({
  name: "update",
  call: (things) => things.update(thing._id, { ...thing }, { upsert: true }),
  apply: (things) => put(things, thing) === thing,
});

const remove: Kind = ({ thing }) => ({
  name: "delete",
  call: (things) => things.delete(thing._id),
  apply: (things) => things.delete(thing.slot),
});

const setById: Kind = ({ thing, fields }) => ({
  name: "findOneAndUpdate by id",
  call: (things) => things.findOneAndUpdate({ _id: thing._id }, { $set: fields }),
  apply: (things) => {
    const before = things.get(thing.slot);
    if (before !== undefined) put(things, { ...before, ...fields });
    return before;
  },
});

/** Its filter leaves `b` to the update, so that it changes the document if there is one. */
const upsertByFilter: Kind = ({ thing: { _id, owner, slot }, fields: { b: _b, ...fields } }) => ({
  name: "updateOne with upsert",
  call: async (things) => {
    const update = { $set: fields, $inc: { b: 1 }, $setOnInsert: { _id } };
    const result = await things.updateOne({ owner, slot }, update, { upsert: true });
    return [result.modifiedCount, result.upsertedId ?? null];
  },
  apply: (things) => {
    const before = things.get(slot);
    put(things, { _id, owner, slot, ...before, ...fields, b: (before?.b ?? 0) + 1 });
    return before === undefined ? [0, _id] : [1, null];
  },
});

const updateMany: Kind = ({ thing: { owner, a, b } }) => ({
  name: "updateMany",
  call: async (things) => {
    const update = { $set: { a }, $inc: { b: 1 } };
    return (await things.updateMany({ owner, b: { $lte: b } }, update)).modifiedCount;
  },
  apply: (things) => {
    const found = [...things.values()].filter((each) => each.b <= b);
    for (const each of found) put(things, { ...each, a, b: each.b + 1 });
    return found.length;
  },
});

const deleteMany: Kind = ({ thing: { owner, b: value } }) => ({
  name: "deleteMany",
  call: async (things) => (await things.deleteMany({ owner, a: value })).deletedCount,
  apply: (things) => {
    const found = [...things.values()].filter(({ a }) => [a].flat().includes(value));
    for (const { slot } of found) things.delete(slot);
    return found.length;
  },
});

const takeFirst: Kind = ({ thing: { owner } }) => ({
  name: "findOneAndDelete",
  call: (things) => things.findOneAndDelete({ owner }, { sort: { b: -1, slot: 1 } }),
  apply: (things) => {
    const [first] = [...things.values()].toSorted((x, y) => y.b - x.b || x.slot - y.slot);
    if (first !== undefined) things.delete(first.slot);
    return first;
  },
});

const WRITES: readonly Kind[] = [
  insert,
  insert,
  replace,
  remove,
  setById,
  upsertByFilter,
  upsertByFilter,
  updateMany,
  deleteMany,
  takeFirst,
];

/** An operation of a list. `apply` gives the documents that it writes; `undefined`: it fails. */
interface Listed {
  readonly operation: BulkOperation<Record<string, unknown>>;
  apply(things: Things): number | undefined;
}

const LISTED: readonly ((drawn: Drawn) => Listed)[] = [
  (drawn) => ({
    operation: { insertOne: { document: { ...drawn.thing } } },
    apply: (things) => (insert(drawn).apply(things) === "DUPLICATE_ID" ? undefined : 1),
  }),
  (drawn) => {
    const { owner, a, b } = drawn.thing;
    const update = { $set: { a }, $inc: { b: 1 } };
    return {
      operation: { updateMany: { filter: { owner, b: { $lte: b } }, update } },
      apply: (things) => updateMany(drawn).apply(things) as number,
    };
  },
  ({ thing: { owner, slot } }) => ({
    operation: { deleteOne: { filter: { owner, slot } } },
    apply: (things) => Number(things.delete(slot)),
  }),
];

/** Answers with the number of documents written, and the places of the operations that failed. */
function bulk(parts: readonly Listed[], ordered: boolean): ThingWrite {
  const written = (result: BulkResult<unknown>): number =>
    result.insertedCount + result.modifiedCount + result.deletedCount;
  return {
    name: "bulkWrite",
    mayCollide: false,
    call: async (things) => {
      try {
        const operations = parts.map(({ operation }) => operation);
        return [written(await things.bulkWrite(operations, { ordered }))];
      } catch (error) {
        if (!(error instanceof BulkWriteError)) throw error;
        return [written(error.result), ...error.writeErrors.map(({ index }) => index)];
      }
    },
    apply: (things) => {
      let count = 0;
      const failed: number[] = [];
      for (const [index, part] of parts.entries()) {
        const done = part.apply(things);
        count += done ?? 0;
        if (done === undefined) failed.push(index);
        if (done === undefined && ordered) break;
      }
      return [count, ...failed];
    },
  };
}

function put(things: Things, thing: Thing): Thing {
  things.set(thing.slot, thing);
  return thing;
}
