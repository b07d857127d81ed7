/** Narrows an index to some of its documents. */
import { DocumentRecord } from "./document-record.ts";
import { type SegmentView, type Subset, findIds } from "./index-state.ts";
import type { Loader } from "./loader.ts";
import { OrdinalSet } from "./ordinal-set.ts";
import { StatisticsChange } from "./statistics.ts";
import { idKey } from "./term-key.ts";

/** Ids are looked up in their order, so that they share the pages of a dictionary. So many are sorted in one turn. */
const SORTED_IDS = 4096;

/**
 * Reads the record of each document of a subset. Its memory is two bits for each document of the index.
 *
 * @param ids In any order. Ids that the index lacks are ignored.
 */
export async function subsetOf(
  loader: Loader,
  views: readonly SegmentView[],
  ids: AsyncIterable<readonly Uint8Array[]>,
): Promise<Subset> {
  const statistics = new StatisticsChange();
  const sets = views.map(({ info }) => new OrdinalSet(info.size));
  const addText = (name: string, termCount: number): void => statistics.add(name, 1, termCount);
  const add = async (keys: readonly string[]): Promise<void> => {
    for (const [at, view] of views.entries()) {
      const kept = sets[at]!;
      await findIds(loader, view, keys, (ordinal) => {
        if (kept.has(ordinal)) return;
        new DocumentRecord(view.segment.record(loader, ordinal)).forEachText(addText);
        kept.add(ordinal);
      });
    }
  };
  const waiting: string[] = [];
  for await (const some of ids)
    for (const id of some)
      if (waiting.push(idKey(id)) === SORTED_IDS) await add(waiting.splice(0).toSorted());
  await add(waiting.toSorted());
  return { views: views.flatMap((view, at) => narrowedView(view, sets[at]!) ?? []), statistics };
}

/** @returns `undefined` if the segment has no document of the subset. */
function narrowedView(
  { info, segment }: SegmentView,
  kept: OrdinalSet,
): Required<SegmentView> | undefined {
  const deletedCount = info.size - kept.count();
  if (deletedCount === info.size) return undefined;
  const deleted = deletedCount === 0 ? undefined : kept.complement(info.size);
  return { info: { ...info, deletedCount }, segment, deleted, kept };
}
