/** Fields whose types differ between documents, with arrays and objects, and the multikey and sparse indexes on them. */
import { Double } from "@kvs/codec";
import { pick } from "@kvs/env/internal";
import { type Feature, isSeries } from "../feature.ts";
import { drawBound } from "../filters.ts";
import { drawIndexes } from "./documents.ts";

/** One length is more than a bound of a wildcard index holds, and the other also more than an entry holds. */
const LONG_TEXTS = ["x".repeat(600), "x".repeat(800)];

export const mixedValues: Feature = {
  name: "mixed values",
  fields: {
    a({ random }) {
      const small = (): number => random.below(5);
      if (random.chance(0.5)) return small();
      return pick<unknown>(random, [
        [small(), small()],
        [small(), "x"],
        [],
        null,
        ...LONG_TEXTS.map((text) => `${text}${small()}`),
        new Double(small()),
        BigInt(small()),
        1.5,
        "1",
        true,
        new Date(small()),
      ]);
    },
    tags: ({ random }) =>
      pick<unknown>(random, [["p"], ["p", "q"], ["q", "r"], ["P", "r", "r"], [], "p"]),
    o: ({ random }) =>
      pick<unknown>(random, [{ x: 1 }, { x: 2 }, { x: 2, y: "p" }, [{ x: 1 }, { x: 3 }], 5]),
  },
  paths: ["a", "a", "tags", "o.x"],
  conditions: [
    ({ random }) => ({ tags: { $all: pick(random, [["p", "q"], ["r"]]) } }),
    ({ random }) => ({ [pick(random, ["a", "tags"])]: { $size: random.below(3) } }),
    ({ random }) => ({ "tags.0": pick(random, ["p", "q"]) }),
    (draw) => ({ a: { $elemMatch: { $gte: drawBound(draw, "a"), $lte: drawBound(draw, "a") } } }),
  ],
  indexes: (random, kind) =>
    isSeries(kind)
      ? []
      : drawIndexes(random, 0.35, [
          { name: "a", fields: { a: 1 } },
          { name: "a n", fields: { a: -1, n: 1 } },
          { name: "n tags", fields: { n: 1, tags: 1 } },
          {
            name: "sparse tags",
            fields: { tags: 1 },
            options: { sparse: true },
            holds: ({ tags }) => tags !== undefined,
          },
          { name: "o.x", fields: { "o.x": 1 } },
        ]),
};
