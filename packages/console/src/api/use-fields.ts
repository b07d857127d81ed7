import { type Fields, fieldsOf } from "../values/completions.ts";
import { type CollectionName, findPage } from "./documents.ts";
import { useLoad } from "./use-load.ts";

const SAMPLE_DOCUMENTS = 50;

/**
 * The fields of a collection, for completion. The sample is its first and its last documents: they cost no scan, and with ids that
 * grow they are the oldest and the newest. `undefined` while it is loaded, and if it cannot be.
 */
export function useFields(name: CollectionName, isWanted = true): Fields | undefined {
  return useLoad(
    async (api, signal) => {
      if (!isWanted) return undefined;
      const ends = [1, -1].map((_id) => ({ sort: { _id }, limit: SAMPLE_DOCUMENTS }));
      const found = await Promise.all(ends.map((query) => findPage(api, name, query, signal)));
      return fieldsOf(found.flatMap(({ documents }) => documents));
    },
    [name.database, name.collection, isWanted],
  ).value;
}
