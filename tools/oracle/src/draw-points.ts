/** Points of a time series whose fields have every type, and change in every way that MongoDB compresses differently. */
import { type Random, pick } from "@kvs/env/internal";
import { BSON, type Document } from "mongodb";

export const POINT_OPTIONS = { timeField: "at", metaField: "sensor", granularity: "minutes" };

/** Each makes a value from a number that wanders. */
const FIELDS: Readonly<Record<string, (n: number) => unknown>> = {
  int: (n) => n | 0,
  long: (n) => (BigInt(n) << 20n) - 5n,
  number: (n) => [n | 0, BigInt(n), new BSON.Double(n)][Math.abs(n) % 3],
  scaled: (n) => new BSON.Double(n / 10 ** (Math.abs(n >> 3) % 10)),
  double: (n) => new BSON.Double([Number.NaN, -0, Infinity][n % 50] ?? 1 + n * 2 ** -40),
  decimal: (n) => new BSON.Decimal128(`${n}E-2`),
  flag: (n) => n % 2 === 0,
  date: (n) => new Date(n * 1000),
  stamp: (n) => new BSON.Timestamp({ t: n >>> 0, i: 1 }),
  id: (n) => new BSON.ObjectId(`${hex(n >> 4, 8)}0102030405${hex(n, 6)}`),
  code: (n) => ["", "\0a", "longer than sixteen bytes"][n % 20] ?? `é${n % 1000}`,
  label: (n) => `${hex(n, 2)} comes first`,
  bytes: (n) => new BSON.Binary(Buffer.from(hex(n, 10), "hex"), 128),
  uuid: (n) => new BSON.UUID(hex(n, 8).padStart(32, "f")),
  pattern: (n) => new BSON.BSONRegExp(`^${n % 2}`, "i"),
  nothing: () => null,
  least: () => new BSON.MinKey(),
  list: (n) => [n | 0, { x: `${n % 7}` }, n % 2].slice(0, Math.abs(n >> 4) % 4),
  nested: (n) => ({
    ...(n % 3 === 0 && { early: n | 0 }),
    place: n % 5 === 0 ? {} : { x: new BSON.Double(n / 4), tags: [n % 4] },
    empty: {},
  }),
};

/** `count` points for each of four series, one of which lacks the field `sensor` and lies before 1970. `_id` counts them. */
export function drawPoints(random: Random, count: number): Document[] {
  const sensors = ["roof", { floor: 2, room: "b" }, 7, undefined];
  return sensors.flatMap((sensor, number) => {
    const walks = Object.entries(FIELDS).map(([name, of]) => [name, of, walk(random)] as const);
    let ms = sensor === undefined ? -1e9 : 1.7e12;
    return Array.from({ length: count }, (_, at) => ({
      _id: number * count + at,
      at: new Date((ms += random.chance(0.01) ? random.below(1e7) - 3e6 : 60_000)),
      ...(sensor !== undefined && { sensor }),
      ...Object.fromEntries(
        walks.flatMap(([name, of, next]) => {
          const n = next();
          return n === undefined ? [] : [[name, of(n)]];
        }),
      ),
    }));
  });
}

/** For a while the number is missing, stays, grows evenly, or jumps by steps of one width. */
function walk(random: Random): () => number | undefined {
  let [n, left] = [random.below(100), 0];
  let step: () => number | undefined = () => 0;
  return () => {
    if (left-- === 0) {
      const [width, unit] = [2 ** random.below(20), pick(random, [1, 1, 1, 256, 2 ** 14])];
      const jump = (): number => (random.below(2 * width + 1) - width) * unit;
      const sparse = (): number | undefined => (random.chance(0.3) ? undefined : jump());
      step = pick(random, [() => undefined, () => 0, () => unit, jump, jump, sparse]);
      left = pick(random, [3, 20, 20, 70, 300]);
    }
    const by = step();
    return by === undefined ? undefined : (n = (n + by) % 2 ** 36);
  };
}

function hex(n: number, digits: number): string {
  return BigInt.asUintN(4 * digits, BigInt(n))
    .toString(16)
    .padStart(digits, "0");
}
