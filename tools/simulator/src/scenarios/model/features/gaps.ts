/**
 * Filters with gaps test the summaries by which the engine accepts or rejects many values at once:
 * the bounds of a series bucket, the labels in its directory, and the intervals of an index.
 */
import { pick, sleep } from "@kvs/env/internal";
import type { Feature } from "../feature.ts";
import { drawGap, pathsOf } from "../filters.ts";
import type { Turn } from "../turn.ts";
import { DOCUMENT_WRITES } from "../writes.ts";
import { inTransaction } from "./transactions.ts";

const WHERE = "with a gap";
const WRITES = DOCUMENT_WRITES.filter(({ name }) => name === "updateMany" || name === "deleteMany");

/** Gives the packers time to make summaries, and then filters each path. */
async function filterWithGaps(turn: Turn): Promise<void> {
  const { random, setup, client } = turn;
  await sleep(client.environment.clock, pick(random, [30, 250]));
  const draw = turn.drawFrom();
  const draws = pathsOf(draw).map((path) => ({ ...draw, filter: drawGap(draw, path) }));
  const kinds = setup.features
    .flatMap(({ reads = [] }) => reads)
    .filter(({ respects }) => "filter" in respects);
  for (const each of draws) {
    const kind = turn.choose(kinds, (name) => `${name} ${WHERE}`);
    await turn.read({ ...turn.present, where: WHERE }, turn.drawRead(each, WHERE, kind));
  }
  // Such a write may match most documents. It is rolled back, so that the collection stays large.
  for (const kind of WRITES) {
    const write = kind.draw(pick(random, draws), true);
    if (write === undefined) continue;
    await inTransaction(turn, {}, async (tx) => {
      const state = await turn.writeWithin(tx, draw.state, { name: kind.name, write });
      if (state !== draw.state) turn.reach(`${kind.name} ${WHERE}`);
    });
  }
  turn.reach("filters with gaps");
}

export const gaps: Feature = {
  name: "gaps",
  steps: [{ name: "filters with gaps", weight: 3, take: filterWithGaps }],
};
