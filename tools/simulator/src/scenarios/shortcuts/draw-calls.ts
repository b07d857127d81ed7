import { type DocumentValue, documentOf, entriesIn } from "@kvs/codec/internal";
import { type Random, createRandom, pick, shuffle } from "@kvs/env/internal";
import { type Call, type DrawnKind, drawOfKind } from "@kvs/oracle-tool";

/** How the calls of one of the oracle's kinds are drawn. */
interface Shape {
  readonly calls: number;
  /** One of these is the number of documents that are added to the oracle's dozen. */
  readonly copies: readonly number[];
  /** Whether calls by equality on an indexed field are added. */
  readonly hasEqualities?: true;
}

/** Some shortcuts begin at 64 documents. A pipeline may join every document with every other. */
const SHAPES: Readonly<Record<DrawnKind, Shape>> = {
  scans: { calls: 80, copies: [0, 30, 150] },
  indexes: { calls: 60, copies: [0, 30, 150], hasEqualities: true },
  writes: { calls: 50, copies: [0, 30, 150], hasEqualities: true },
  updates: { calls: 100, copies: [0] },
  expressions: { calls: 100, copies: [0] },
  pipelines: { calls: 60, copies: [0, 10, 70] },
  order: { calls: 60, copies: [0, 30, 150] },
  series: { calls: 80, copies: [0, 30, 150] },
};

/** The oracle draws no `_id` in the range of the copies. */
const FIRST_ID = 1000;
/** The `k` of the copies follows that of the originals closely, because `$densify` fills the gap. */
const FIRST_K = 10;
const INSERTION_ORDER_SHARE = 0.4;
const EQUALITY_CALLS = 30;

/**
 * Draws the calls of a seed, for a collection that does not exist yet. The oracle's kinds take
 * turns. Its collections are too small for several shortcuts, so most seeds add copies of their
 * documents, and some keep the insertion order. Its filters are seldom plain equalities, so some
 * seeds add those.
 */
export function drawCalls(seed: number): Call[] {
  const kinds = Object.keys(SHAPES) as DrawnKind[];
  const kind = kinds[seed % kinds.length]!;
  const random = createRandom(seed).split("shortcuts");
  const { documents, calls: drawn } = drawOfKind(kind, random.split("calls"), SHAPES[kind].calls);
  const calls = documents.length === 0 ? [...drawn] : [insertOf(documents), ...drawn];
  const inserts = calls.filter(({ method }) => method === "insertMany");
  const originals = inserts.flatMap(({ operand }) => operand as DocumentValue[]);
  const copies = drawCopies(random, originals, pick(random, SHAPES[kind].copies));
  if (copies.length > 0) calls.splice(calls.indexOf(inserts[0]!) + 1, 0, insertOf(copies));
  if (SHAPES[kind].hasEqualities === true) addEqualities(random, calls, originals);
  if (calls[0]!.method !== "createCollection" && random.chance(INSERTION_ORDER_SHARE)) {
    calls.unshift({ method: "createCollection", options: { insertionOrder: true } });
  }
  return calls;
}

function insertOf(documents: readonly DocumentValue[]): Call {
  return { method: "insertMany", operand: documents, options: { ordered: false } };
}

/** Each copy has an `_id` and a `k` of its own, because the oracle's sorts break ties by those. */
function drawCopies(
  random: Random,
  originals: readonly DocumentValue[],
  count: number,
): DocumentValue[] {
  const copies = Array.from({ length: count }, (_, at) =>
    documentOf(
      entriesIn(pick(random, originals)).map(([name, value]) => [
        name,
        name === "_id" ? FIRST_ID + at : name === "k" ? FIRST_K + at : value,
      ]),
    ),
  );
  return random.chance(0.5) ? copies : shuffle(random, copies);
}

/** Adds an index on one field, and later calls whose filter is one of that field's values. */
function addEqualities(random: Random, calls: Call[], documents: readonly DocumentValue[]): void {
  const members = documents.flatMap((each) => entriesIn(each)).filter(([name]) => name !== "_id");
  const [field] = pick(random, members);
  const values = members.filter(([name]) => name === field).map(([, value]) => value);
  const indexAt = random.below(calls.length >> 2);
  calls.splice(indexAt, 0, { method: "createIndex", operand: { [field]: pick(random, [1, -1]) } });
  for (let count = 0; count < EQUALITY_CALLS; count++) {
    const [name, value] = pick(random, members);
    const change = random.chance(0.5) ? { $set: { [name]: value } } : { $inc: { [name]: 1 } };
    const call = pick<Call>(random, [
      { method: "find" },
      { method: "find", options: { limit: 1 + random.below(3) } },
      { method: "find", options: { sort: { [name]: 1, _id: 1 } } },
      { method: "countDocuments" },
      { method: pick(random, ["updateOne", "updateMany"]), operand: change },
    ]);
    const at = indexAt + 1 + random.below(calls.length - indexAt);
    calls.splice(at, 0, { ...call, filter: { [field]: pick(random, values) } });
  }
}
