import { useContext } from "preact/hooks";
import { type Fields, fieldsOf } from "../values/completions.ts";
import { ShownOptions } from "./collection-options.ts";
import { type CollectionName, findPage } from "./documents.ts";
import { type Load, useLoad } from "./use-load.ts";

const SAMPLE_DOCUMENTS = 50;

/**
 * The fields of a collection, for completion. The sample is its first and its last documents: they cost no scan, and with ids that
 * grow they are the oldest and the newest. A time series has no index of ids, and is sorted by time.
 * `undefined` while it is loaded, and if it cannot be.
 */
export function useFields(name: CollectionName, isWanted = true): Fields | undefined {
  return useLoadedFields(name, isWanted).value;
}

/** As `useFields`, for a page that shows why they cannot be loaded. */
export function useLoadedFields(name: CollectionName, isWanted = true): Load<Fields | undefined> {
  const options = useContext(ShownOptions);
  const sortedBy = options && (options.timeseries?.timeField ?? "_id");
  return useLoad(
    async (api, signal) => {
      if (!isWanted || sortedBy === undefined) return undefined;
      const ends = [1, -1].map((order) => ({
        sort: { [sortedBy]: order },
        limit: SAMPLE_DOCUMENTS,
      }));
      const found = await Promise.all(ends.map((query) => findPage(api, name, query, signal)));
      return fieldsOf(found.flatMap(({ documents }) => documents));
    },
    [name.database, name.collection, isWanted, sortedBy],
  );
}
