import type { IndexFields, IndexOptions } from "@kvs/protocol";
import { newStorage } from "../../fixture.ts";
import { type Opened, type Things, withThings } from "../fixture.ts";
import { untilPacked } from "../packed/fixture.ts";

export type Found = Record<string, unknown>;

export const SCORE = { score: { $meta: "searchScore" } };

/** The results of a `$search`, after further stages. */
export function search(
  things: Pick<Things, "aggregate">,
  stage: object,
  ...stages: object[]
): Promise<Found[]> {
  return things.aggregate([{ $search: stage }, ...stages]).toArray();
}

/** In the order of the results. */
export async function ranked(things: Pick<Things, "aggregate">, stage: object): Promise<unknown[]> {
  return (await search(things, stage)).map(({ _id }) => _id);
}

/** In ascending order. */
export async function ids(things: Pick<Things, "aggregate">, stage: object): Promise<unknown[]> {
  return (await ranked(things, stage)).toSorted((left, right) => Number(left) - Number(right));
}

export async function meta(things: Pick<Things, "aggregate">, stage: object): Promise<unknown> {
  return (await things.aggregate([{ $searchMeta: stage }]).toArray())[0];
}

/** The index of a definition as Atlas has it. */
export function defined(definition: object): [IndexFields, IndexOptions] {
  return [{ "$**": "search" }, { name: "default", definition }];
}

/** Runs a body with the documents packed. */
export function withIndex(
  index: [IndexFields, IndexOptions?],
  documents: readonly Found[],
  body: (opened: Opened) => Promise<void>,
): Promise<void> {
  return withThings(newStorage(), async (opened) => {
    if (documents.length > 0) await opened.things.insertMany(documents);
    await opened.things.createIndex(...index);
    await body(opened);
  });
}

/** Runs a body three times: with all documents pending, with half of them, and with none. */
export async function inEveryState(
  index: [IndexFields, IndexOptions?],
  documents: readonly Found[],
  body: (things: Things) => Promise<void>,
): Promise<void> {
  await withIndex(index, [], async (opened) => {
    const { database, things } = opened;
    // The packer does not see a transaction's own writes, so they stay pending for as long as it is open.
    const withPending = async (pending: readonly Found[]): Promise<void> => {
      const transaction = await database.begin();
      const own: Things = transaction.collection("things");
      await own.insertMany(pending);
      await body(own);
      await transaction.rollback();
    };
    const [even, odd] = [0, 1].map((rest) => documents.filter((_, at) => at % 2 === rest));
    await withPending(documents);
    await things.insertMany(even!);
    await untilPacked(opened);
    await withPending(odd!);
    await things.insertMany(odd!);
    await untilPacked(opened);
    await body(things);
  });
}
