/** Draws of documents, ids and options that all kinds of requests share. */
import { type Random, pick } from "@kvs/env/internal";
import { CASELESS, type Collation, type Draw, type Setup } from "./feature.ts";
import type { Sort } from "./judges.ts";
import { type Doc, type Fields, present, textOf } from "./values.ts";

/** The ids of one subject. Those of two owners in a crowded collection differ. */
const IDS = 1000;
/** More than an entry of an index holds of an id. */
const LONG_ID = "x".repeat(300);

/** One of them, by its weight. */
export function drawWeighted<T>(
  random: Random,
  choices: readonly T[],
  weightOf: (choice: T) => number,
): T {
  let left = random.nextFloat() * choices.reduce((sum, each) => sum + weightOf(each), 0);
  return choices.find((each) => (left -= weightOf(each)) < 0) ?? choices.at(-1)!;
}

/** Mostly one of few, so that ids which were deleted come back. */
function drawId({ random, setup, documents }: Draw, count: number): Doc["_id"] {
  const place = random.below(Math.min(IDS, 2 * (documents.length + count) + 8));
  const number = (setup.kind.isCrowded === true ? setup.number * IDS : 0) + place;
  if (number === 5) return "__proto__";
  if (place % 29 === 7) return `${LONG_ID}${number}`;
  return place % 3 === 0 ? `d${number}` : number;
}

/** So many different ids that no document has. */
export function drawNewIds(draw: Draw, count: number): Doc["_id"][] {
  const ids = new Set<Doc["_id"]>();
  while (ids.size < count) {
    const id = drawId(draw, count);
    if (!draw.state.rows.has(textOf(id))) ids.add(id);
  }
  return [...ids];
}

/** Mostly that of a document. */
export function drawKnownId(draw: Draw): Doc["_id"] {
  const { random, documents } = draw;
  return documents.length > 0 && random.chance(0.8) ? pick(random, documents)._id : drawId(draw, 1);
}

/** The fields that the features of a subject add to its documents, each with its draw. */
export function fieldsOf({ features }: Setup): [string, (draw: Draw) => unknown][] {
  return features.flatMap(({ fields = {} }) => Object.entries(fields));
}

/** A document without its `_id`. */
export function drawFields(draw: Draw): Fields {
  const { random, setup } = draw;
  const isMissing = (name: string): boolean => name !== "at" && random.chance(setup.missingShare);
  const drawn = fieldsOf(setup).map(([name, value]) => [
    name,
    isMissing(name) ? undefined : value(draw),
  ]);
  return present({ ...setup.scope, ...Object.fromEntries(drawn) });
}

/** Mostly a few, sometimes more than a step of a packer or a reader takes, and seldom more than a cursor's batch. */
export function drawBatchSize({ random, documents, setup }: Draw): number {
  const room = Math.max(3, 2 * setup.size - documents.length);
  return 1 + random.below(Math.min(room, pick(random, [1, 3, 3, 12, 12, 40, 150])));
}

/** A filter within the scope of a subject. */
export function scoped({ scope }: Setup, filter: Fields = {}): Fields {
  return { ...filter, ...scope };
}

/** The option `filter` of a search, unless it would be empty. */
export function filterOption(setup: Setup, filter: Fields): Fields {
  const whole = scoped(setup, filter);
  return Object.keys(whole).length === 0 ? {} : { filter: whole };
}

/** Of top-level fields, of which at most one holds arrays. */
export function drawSort({ random, setup }: Draw): Sort {
  const names = ["_id", ...fieldsOf(setup).map(([name]) => name)].filter((name) =>
    SORTED.has(name),
  );
  const direction = (): 1 | -1 => pick(random, [1, -1] as const);
  const first = names.includes("at") && random.chance(0.5) ? "at" : pick(random, names);
  const second = random.chance(0.4) &&
    first !== "_id" && { [pick(random, ["n", "s", "_id"])]: direction() };
  return { [first]: direction(), ...second };
}

const SORTED: ReadonlySet<string> = new Set(["_id", "n", "s", "a", "tags", "at", "m", "w"]);

/** A sort in which no documents tie. */
export function endingWithId(sort: Sort | undefined): Sort {
  return { ...sort, _id: sort?.["_id"] ?? Object.values(sort ?? {}).at(-1) ?? 1 };
}

export function drawCollation({ random }: Draw): Collation {
  return random.chance(0.8)
    ? undefined
    : pick(random, [CASELESS, CASELESS, { locale: "simple" }] as const);
}

export function drawLimit({ random, documents }: Draw): number | undefined {
  return pick(random, [undefined, undefined, 1, 2, 3, 8, 1 + random.below(documents.length + 1)]);
}

export function drawSkip({ random }: Draw): number | undefined {
  return random.chance(0.75) ? undefined : pick(random, [1, 2, 7]);
}
