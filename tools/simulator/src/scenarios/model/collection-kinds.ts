import { type Random, pick } from "@kvs/env/internal";
import { CASELESS, type CollectionKind } from "./feature.ts";
import { VALID } from "./state.ts";

/** The length of the windows of a time series. */
export const WINDOW_SECONDS = 10;
/** A time series with expiry keeps its points for a century. */
const KEPT_SECONDS = 100 * 365 * 86_400;

/** Every kind of collection, by name. Each draws its options. */
export const COLLECTION_KINDS: ReadonlyMap<
  string,
  (random: Random) => Omit<CollectionKind, "name">
> = new Map<string, (random: Random) => Omit<CollectionKind, "name">>([
  ["ordinary", () => ({ options: {} })],
  [
    "time series",
    (random) => ({ options: { ...drawSeries(random), ...sometimesCaseless(random) } }),
  ],
  [
    "capped",
    (random) => ({ options: { capped: true, ...drawCap(random), ...sometimesCaseless(random) } }),
  ],
  ["crowded", () => ({ options: {}, isCrowded: true })],
  ["collated", () => ({ options: { collation: CASELESS } })],
  ["crowded time series", (random) => ({ options: drawSeries(random), isCrowded: true })],
  [
    "insertion order",
    (random) => ({
      options: { insertionOrder: true, ...sometimesCaseless(random) },
      isCrowded: random.chance(0.3),
    }),
  ],
  [
    "validated",
    (random) =>
      pick<Omit<CollectionKind, "name">>(random, [
        { options: { validator: VALID } },
        { options: { validator: VALID, validationLevel: "moderate" } },
        { options: {}, schema: { properties: { n: { maximum: 11 } } } },
      ]),
  ],
]);

/** The limits of a capped collection: by documents, by bytes, or by whichever comes first. */
export function drawCap(random: Random): { size: number; max: number } {
  return {
    size: pick(random, [1 << 30, 1 << 30, 1500, 6000]),
    max: pick(random, [1, 4, 12, 30, 60]),
  };
}

function drawSeries(random: Random): CollectionKind["options"] {
  const window = { bucketMaxSpanSeconds: WINDOW_SECONDS, bucketRoundingSeconds: WINDOW_SECONDS };
  return {
    timeseries: { timeField: "at", ...(random.chance(0.85) && { metaField: "m" }), ...window },
    ...(random.chance(0.6) && { expireAfterSeconds: KEPT_SECONDS }),
  };
}

function sometimesCaseless(random: Random): object {
  return random.chance(0.2) ? { collation: CASELESS } : {};
}
