/**
 * Options of MongoDB that change nothing here, and are kept only so that `listCollections` shows them: tools look for what an
 * administrator has set. They never make a call fail:
 *
 * 1. Collections that differ only in these options count as the same, so an application can repeat its `create`.
 * 2. While a node does not know them, they are accepted and not stored.
 */
import { LISTED_OPTIONS, entriesIn } from "@kvs/codec";
import { type CreateCollectionOptions, type ListedOptions } from "@kvs/protocol";
import { type RowAccess } from "../../rows/row-access.ts";
import { tryEnable } from "../../rows/try-enable.ts";

/** Their stored form, which is MongoDB's: what is off or empty is left out. A time series has no images of its own there. */
export function storedListedOptions(
  options: ListedOptions & CreateCollectionOptions,
): ListedOptions {
  const { changeStreamPreAndPostImages: images, storageEngine, indexOptionDefaults } = options;
  const hasImages = images?.enabled === true && options.timeseries === undefined;
  return {
    ...(entriesIn(storageEngine).length > 0 && { storageEngine }),
    ...(entriesIn(indexOptionDefaults).length > 0 && { indexOptionDefaults }),
    ...(hasImages && { changeStreamPreAndPostImages: { enabled: true } }),
  };
}

export function withoutListedOptions<T extends ListedOptions>(
  options: T,
): Omit<T, keyof ListedOptions> {
  const {
    changeStreamPreAndPostImages: _images,
    storageEngine: _engine,
    indexOptionDefaults: _defaults,
    ...others
  } = options;
  return others;
}

/** Turns the feature on if these stored options need it. @returns False under rule 2. @throws {KvsError} as `RowAccess.enable`. */
export async function mayStoreListedOptions(
  rows: RowAccess,
  options: ListedOptions = {},
): Promise<boolean> {
  const isNeeded = Object.keys(storedListedOptions(options)).length > 0;
  return !isNeeded || tryEnable(rows, LISTED_OPTIONS);
}
