/**
 * Proves from which history the position of a tailable cursor comes. The number of a document cannot: after a forced promotion
 * or a restore, the numbers of the lost documents are given to others.
 *
 *   proof   VERSION or VERSION.TIMELINE
 *
 * 1. The version is that of the commit which has inserted the document `after`. As in the token of a change feed, a row with
 *    that version shows that the history is the same. The row is the entry of the hidden index, which updates leave alone.
 * 2. The entry is deleted with its document. Then the timeline decides: in these data, the commit must belong to the timeline
 *    that the proof names. Data without timelines can only show that no number up to `after` was given later than that version.
 * 3. A node that has not reached the version may only be behind. It returns no documents until it can tell.
 */
import { protocolError } from "@kvs/protocol/internal";
import type { Timestamp } from "@kvs/txn";
import { cappedStateKey, decodeCappedState } from "../indexes/natural/capped-state.ts";
import { type OrderIndex, orderKey } from "../indexes/natural/order-index.ts";
import { type Timeline, readTimelines } from "../indexes/stored-timelines.ts";
import { firstRow } from "../rows/change-log-rows.ts";
import type { RowView } from "../rows/row-access.ts";

/** A proof has the first of the 32 random digits of a timeline's id. */
const TIMELINE_DIGITS = 12;
const PROOF = /^(\d{1,16})(?:\.([\da-f]{12}))?$/;

/** Whether the rows have the history of a position, have not reached the position yet, or have another history. */
export type Standing = "same" | "behind" | "other";

/** The proof of a position above 0 that was reached in these rows. */
export async function proofOf(rows: RowView, order: OrderIndex, after: number): Promise<string> {
  // A cursor that begins behind an evicted document has no entry, and takes the last write of the collection.
  const { version } =
    (await rows.read(orderKey(order, after))) ?? (await rows.read(cappedStateKey(order)))!;
  const { timelines } = await readTimelines(rows);
  const timeline = timelines.findLast(({ forkTs }) => forkTs < version);
  return timeline === undefined ? `${version}` : `${version}.${nameOf(timeline)}`;
}

/** @throws {KvsError} `BAD_OPTION` if the text is no proof. */
export async function standingOf(
  rows: RowView,
  order: OrderIndex,
  after: number,
  proof: string,
): Promise<Standing> {
  const { version, timeline } = parseProof(proof);
  const entry = await rows.read(orderKey(order, after));
  if (entry?.version === version) return "same";
  const endTs = endOf((await readTimelines(rows)).timelines, timeline);
  if (endTs !== undefined && version > endTs) return "other";
  if (rows.timestamp! < version) return "behind";
  if (entry !== undefined || endTs === undefined) return "other";
  return (await wereGivenBy(rows, order, after, version)) ? "same" : "other";
}

/** The last commit that these data can have of a timeline; `undefined` if their history lacks it. */
function endOf(timelines: readonly Timeline[], name: string | undefined): Timestamp | undefined {
  // The first timeline also has the commits that are older than the list, so either side may not know its name yet.
  const isFirst = name === undefined || timelines.length === 0;
  const at = isFirst ? 0 : timelines.findIndex((each) => nameOf(each) === name);
  return at < 0 ? undefined : (timelines[at + 1]?.forkTs ?? Infinity);
}

/** Whether all numbers up to `after` were given by the commit `version`, as far as the remaining entries tell. */
async function wereGivenBy(
  rows: RowView,
  order: OrderIndex,
  after: number,
  version: Timestamp,
): Promise<boolean> {
  const { last } = decodeCappedState(await rows.read(cappedStateKey(order)));
  const earlier = { gte: orderKey(order, 0), lt: orderKey(order, after), reverse: true };
  return last >= after && ((await firstRow(rows, earlier))?.version ?? 0) <= version;
}

function parseProof(proof: string): { version: Timestamp; timeline: string | undefined } {
  const [, digits, timeline] = PROOF.exec(proof) ?? [];
  const version = Number(digits);
  if (Number.isSafeInteger(version)) return { version, timeline };
  const message =
    "invalid position for a tailable cursor; pass the position exactly as it was returned";
  throw protocolError("BAD_OPTION", message);
}

function nameOf({ id }: Timeline): string {
  return id.slice(0, TIMELINE_DIGITS);
}
