import type { SpaceList } from "../../indexes/space-list.ts";
import type { CollectionView, DocumentSource } from "../../plans/collection-view.ts";

/** Opens a collection that `collections()` lists. In the first data format a dropped one keeps its space, so it would open too. */
export async function openIfExists(
  source: DocumentSource,
  spaces: SpaceList,
): Promise<CollectionView | undefined> {
  const found = await spaces.describeCollections(source.database, source.collection);
  return found.length === 0 ? undefined : source.open();
}
