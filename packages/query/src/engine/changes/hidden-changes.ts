import type { Turns } from "@kvs/codec";
import type { RequestContext, WatchRequest } from "@kvs/protocol";
import type { DocumentRows } from "../../execution/document-rows.ts";
import type { RuledCollection } from "../../execution/ruled-collection.ts";
import { RuleReader } from "../../execution/ruling.ts";
import type { LoggedChange } from "../../rows/change-log-rows.ts";
import { sharedView } from "../../rows/row-access.ts";
import { spaceOfRow, storedDocument } from "../../rows/rows.ts";
import type { Place } from "./log-reader.ts";

/** A change with the place after it. */
export type Found = readonly [Place, LoggedChange];

/** Leaves of some changes what a ruled caller may read. @throws {KvsError} as `RuleReader.resolve`. */
export type Hider = (found: readonly Found[]) => Promise<Found[]>;

/**
 * The rules are resolved after the changes were read. So a commit that removes a member and edits a document never shows that
 * member the edit. Earlier collections of the same name have other spaces, and stay hidden.
 */
export function hiderOf(
  { rows, resolver }: DocumentRows,
  request: WatchRequest,
  context: RequestContext,
): Hider {
  const { collection } = request as { readonly collection: string };
  return async (found) => {
    const view = await rows.view();
    try {
      const reader = new RuleReader(resolver, sharedView(view), context);
      const ruled = await reader.resolve(collection, context.claims!, "past");
      return await shownChanges(found, ruled, rows.budget);
    } finally {
      view.close();
    }
  };
}

async function shownChanges(
  found: readonly Found[],
  ruled: RuledCollection,
  turns: Turns,
): Promise<Found[]> {
  const shown: Found[] = [];
  for (const [place, change] of found) {
    const { key } = change;
    if (key !== undefined && spaceOfRow(key) !== ruled.space) continue;
    const ifShown = async (row: Uint8Array | undefined): Promise<Uint8Array | undefined> =>
      key && row && (await ruled.shows(storedDocument(key, row))) ? row : undefined;
    await turns.wait();
    shown.push([
      place,
      { ...change, value: await ifShown(change.value), previous: await ifShown(change.previous) },
    ]);
  }
  return shown;
}
