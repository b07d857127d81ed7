/** The points of a time series: times around the ends of windows, series of every type, and numbers that columns compress. */
import { Double } from "@kvs/codec";
import { pick, sleep } from "@kvs/env/internal";
import { WINDOW_SECONDS } from "../collection-kinds.ts";
import { type Draw, type Feature, isSeries } from "../feature.ts";
import { drawBound, drawOperand } from "../filters.ts";
import { groupsOfPoints } from "./pipelines.ts";
import { compareAll } from "../settle.ts";
import type { Turn } from "../turn.ts";

const WINDOW_MS = 1000 * WINDOW_SECONDS;

/** In one of three windows, of which one is before 1970. Many points lie at the very ends of theirs. */
function drawTime({ random }: Draw): Date {
  const offsetMs = random.chance(0.25)
    ? pick(random, [0, 1, WINDOW_MS - 1])
    : 500 * random.below(2 * WINDOW_SECONDS);
  return new Date((random.below(3) - 1) * WINDOW_MS + offsetMs);
}

/** Reads after the packer has had the time to put every point into a bucket, and to merge the buckets. */
async function readPacked(turn: Turn): Promise<void> {
  await sleep(turn.client.environment.clock, pick(turn.random, [30, 250]));
  for (let left = 3; left > 0; left--) await turn.readFamily();
  await compareAll(turn);
  const { buckets } = await turn.placeOf(turn.present).collection.find().explain();
  if (buckets !== undefined && buckets.read > 1) turn.reach("packed points");
}

export const series: Feature = {
  name: "series",
  fits: isSeries,
  isImplied: true,
  fields: {
    at: drawTime,
    m: ({ random }) =>
      random.chance(0.75)
        ? pick(random, ["a", "a", "b"])
        : pick<unknown>(random, [
            "A",
            1,
            new Double(1),
            { room: 2 },
            { room: 3 },
            ["a", "c"],
            null,
          ]),
    w({ random, setup }) {
      const usual = (random.below(80) - 20) / (setup.number % 2 === 0 ? 10 : 1);
      return setup.missingShare === 0 || random.chance(0.9)
        ? usual
        : pick<unknown>(random, [new Double(2), 2 ** 33, 3n, 1 / 3]);
    },
  },
  paths: ["at", "at", "at", "m", "m", "m.room", "w", "w"],
  conditions: [
    (draw) => ({
      m: drawOperand(draw, "m"),
      at: { [pick(draw.random, ["$gt", "$gte", "$lt", "$lte"])]: drawBound(draw, "at") },
    }),
    (draw) => ({ at: { $gte: drawTime(draw), $lt: drawTime(draw) } }),
  ],
  reads: [groupsOfPoints],
  steps: [{ name: "packed points", weight: 8, take: readPacked }],
};
