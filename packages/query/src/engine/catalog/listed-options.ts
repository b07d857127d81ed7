/**
 * Options of MongoDB that change nothing here, and are kept only so that `listCollections` shows them: tools look for what an
 * administrator has set. Collections that differ only in these options count as the same, so an application can repeat its
 * `create`.
 */
import { entriesIn } from "@kvs/codec/internal";
import { type CreateCollectionOptions, type ListedOptions } from "@kvs/protocol";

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
