/** A field that few documents have, whose values collide in unique indexes. */
import { pick } from "@kvs/env/internal";
import { type Feature, type Index, isSeries } from "../feature.ts";
import { matches } from "../filters.ts";
import { type Doc, elementsAt, textOf } from "../values.ts";

const KEYS = 60;
const SOME = { u: { $gte: 0 }, n: { $lte: 4 } };

function keysOf(document: Doc): string[] {
  return [...new Set(elementsAt(document, "u").map(textOf))];
}

const INDEXES: readonly Omit<Index, "isFixed">[] = [
  {
    name: "unique u",
    fields: { u: 1 },
    options: { unique: true, sparse: true },
    holds: ({ u }) => u !== undefined,
    uniqueKeys: keysOf,
  },
  {
    name: "unique u of some",
    fields: { u: -1 },
    options: { unique: true, partialFilter: SOME },
    holds: (it) => matches(SOME, it),
    uniqueKeys: keysOf,
  },
  {
    name: "unique n u",
    fields: { n: 1, u: 1 },
    options: { unique: true, partialFilter: { u: { $gte: 0 } } },
    holds: ({ u }) => u !== undefined,
    uniqueKeys: (document) => keysOf(document).map((key) => `${textOf(document["n"])} ${key}`),
  },
];

export const uniqueKeys: Feature = {
  name: "unique keys",
  fits: (kind) => !isSeries(kind),
  fields: {
    u({ random, documents }) {
      if (random.chance(0.7)) return undefined;
      const taken = documents.flatMap((document) => elementsAt(document, "u"));
      const key = (): unknown =>
        taken.length > 0 && random.chance(0.2) ? pick(random, taken) : random.below(KEYS);
      return random.chance(0.8) ? key() : [key(), key()];
    },
  },
  paths: ["u"],
  indexes: (random) => [
    { ...pick(random, INDEXES), takesHints: true, isFixed: random.chance(0.6) },
  ],
};
