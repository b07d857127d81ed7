/** Geospatial indexes, with locations that crowd at the date line, the poles and the edges of cells. */
import { type Random, pick } from "@kvs/env/internal";
import { EARTH_RADIUS_METERS } from "@kvs/geo";
import { drawLimit, scoped } from "../draws.ts";
import {
  type Draw,
  type Feature,
  type Index,
  type Setup,
  type View,
  isSeries,
  readKind,
} from "../feature.ts";
import { drawFilter } from "../filters.ts";
import { judgePage } from "../judges.ts";
import { type Pair, angleBetween, flatDistance, pairOf } from "../regions.ts";
import { type Doc, type Fields, present, show, textOf, valuesAt } from "../values.ts";
import { judgeQuery, matchesOf } from "./documents.ts";

const GEO_INDEX = "geo";
const PATH = "stops.at";
const SPOTS: readonly Pair[] = [
  [180, 10],
  [0, 90],
  [70, -90],
  [45, 35.264],
  [0, 0],
];
/** A drawn distance lies this far from that of a stored location: well beyond rounding, and within any cell. */
const MARGIN = 2e-8;

function indexOf({ indexes }: Setup): Index | undefined {
  return indexes.find(({ name }) => name === GEO_INDEX);
}

function isFlat(setup: Setup): boolean {
  return (indexOf(setup)?.fields as Fields | undefined)?.[PATH] === "2d";
}

function wrapped(longitude: number): number {
  return longitude > 180 ? longitude - 360 : longitude;
}

function drawPair(random: Random): Pair {
  const [x, y] = pick(random, SPOTS);
  const spread = pick(random, [0, 0.0001, 0.1, 20, 20]);
  const [dx, dy] = [spread * (random.nextFloat() - 0.5), spread * (random.nextFloat() - 0.5)];
  return [wrapped(x + dx), Math.abs(y + dy) > 90 ? y - dy : y + dy];
}

function drawTriangle(random: Random, [x, pole]: Pair = drawPair(random)): Fields {
  const y = Math.min(pole, 60) + Number(pole < -80);
  const size = pick(random, [0.01, 1, 25]);
  return {
    type: "Polygon",
    coordinates: [
      [
        [x, y],
        [wrapped(x + size), y],
        [x, y + size],
        [x, y],
      ],
    ],
  };
}

function drawLocation({ random, setup }: Draw): unknown {
  const pair = drawPair(random);
  if (isFlat(setup) || random.chance(0.5)) return pair;
  if (random.chance(0.6)) return { type: "Point", coordinates: pair };
  if (setup.number % 2 === 1) return pair;
  return random.chance(0.6)
    ? drawTriangle(random)
    : { type: "LineString", coordinates: [pair, [170.5, 0.5]] };
}

function locationsOf(document: Doc): unknown[] {
  return valuesAt(document, PATH).filter((location) => location !== undefined);
}

/** Mostly a stored point. */
function drawStoredPair({ random, documents }: Draw): Pair {
  const [location] =
    documents.length > 0 && random.chance(0.75) ? locationsOf(pick(random, documents)) : [];
  return pairOf(location) ?? drawPair(random);
}

/** Just above or below a distance. */
function beside({ random }: Draw, distance: number): number {
  return distance + (distance > 2 * MARGIN && random.chance(0.5) ? -MARGIN : MARGIN);
}

/** A region whose border passes through or just beside a stored point. */
function drawRegion(draw: Draw): Fields {
  const { random } = draw;
  const [center, other] = [drawStoredPair(draw), drawStoredPair(draw)];
  const circle = {
    $geoWithin: { $centerSphere: [center, beside(draw, Math.min(3, angleBetween(center, other)))] },
  };
  if (random.chance(0.4)) return circle;
  if (!isFlat(draw.setup))
    return {
      [pick(random, ["$geoWithin", "$geoIntersects"])]: {
        $geometry: drawTriangle(random, random.chance(0.3) ? center : undefined),
      },
    };
  return {
    $geoWithin: random.chance(0.6)
      ? { $box: [center, other] }
      : { $center: [center, beside(draw, flatDistance(center, other))] },
  };
}

/** A compound index that begins with `n` needs a condition on it. */
function withPrefix(setup: Setup, filter: Fields, values: readonly number[]): Fields {
  const hasPrefix = Object.keys(indexOf(setup)?.fields ?? {})[0] === "n";
  return hasPrefix ? { ...filter, n: values.length === 1 ? values[0] : { $in: values } } : filter;
}

function drawValues({ random }: Draw): number[] {
  return pick(random, [[random.below(10)], [0, 2, 4, 6, 8], [1, 2, 3, 4, 5, 6, 7]]);
}

/** A region through the index. */
const within = readKind<
  { region: Fields; values: number[]; filter: Fields; limit: number | undefined },
  Fields[]
>({
  name: "region",
  weight: 6,
  respects: {
    region: drawRegion,
    values: drawValues,
    filter: (draw) => (draw.random.chance(0.7) ? {} : drawFilter(draw)),
    limit: drawLimit,
  },
  needs: () => [GEO_INDEX],
  ask({ collection, setup, options }, { region, values, filter, limit }) {
    const { $geoWithin: { $geometry, $centerSphere } = { $geometry: true } } = region as {
      $geoWithin?: Fields;
    };
    const isServed = $centerSphere !== undefined || isFlat(setup) === ($geometry === undefined);
    const hint = isServed ? indexOf(setup)?.name : undefined;
    return collection
      .find(
        present({
          filter: scoped(setup, withPrefix(setup, { ...filter, [PATH]: region }, values)),
          limit,
          hint,
        }) as object,
        options,
      )
      .toArray();
  },
  judge: (found, { region, values, filter, limit }, view) =>
    judgeQuery(
      found,
      { filter: withPrefix(view.setup, { ...filter, [PATH]: region }, values), limit },
      view,
    ),
});

interface Near {
  /** The center, and two points whose distances from it give the least and the greatest one. */
  readonly center: Pair;
  readonly least: { readonly to: Pair; readonly margin: number } | undefined;
  readonly most: { readonly to: Pair; readonly margin: number } | undefined;
  /** Whether a `2d` index measures in its plane. */
  readonly isPlane: boolean;
  readonly values: number[];
  readonly filter: Fields;
  readonly limit: number | undefined;
  readonly isStage: boolean;
}

function drawBorder(draw: Draw, share: number): Near["least"] {
  return draw.random.chance(share)
    ? { to: drawStoredPair(draw), margin: pick(draw.random, [-MARGIN, MARGIN]) }
    : undefined;
}

/** How a request measures in this collection: in the plane, in radians, or in meters from a GeoJSON point. */
function measureOf(setup: Setup, { center, isPlane, least, most }: Near) {
  const inPlane = isPlane && isFlat(setup);
  const scale = isFlat(setup) ? 1 : EARTH_RADIUS_METERS;
  const distanceTo = (location: unknown): number =>
    inPlane ? flatDistance(center, pairOf(location)!) : angleBetween(center, location) * scale;
  const [min, max] = [least, most].map(
    (border) => border && Math.max(MARGIN * scale, distanceTo(border.to) + border.margin * scale),
  );
  return { inPlane, scale, distanceTo, min, max };
}

function nearFilter(setup: Setup, { filter, values }: Near): Fields {
  const { [PATH]: _region, ...others } = filter;
  return withPrefix(setup, others, values);
}

/** Documents whose distances differ only by rounding may come in any order. */
function judgeNear(
  found: readonly { document: Doc; distance?: number }[],
  request: Near,
  view: View,
): string | undefined {
  const { distanceTo, scale, min = 0, max = Infinity } = measureOf(view.setup, request);
  const tolerance = (MARGIN / 20) * scale;
  const matching = matchesOf(view, { filter: nearFilter(view.setup, request) })
    .map((document) => ({ document, distance: Math.min(...locationsOf(document).map(distanceTo)) }))
    .filter(({ distance }) => distance >= min && distance <= max && distance < Infinity);
  const distances = new Map(matching.map(({ document, distance }) => [document._id, distance]));
  const wrong = found.find(
    ({ document, distance }) => Math.abs(distance! - distances.get(document._id)!) > tolerance,
  );
  if (wrong !== undefined)
    return `gives ${show(wrong)}, whose distance is ${distances.get(wrong.document._id)}`;
  const order = (one: { distance: number }, other: { distance: number }): number =>
    Math.abs(one.distance - other.distance) <= tolerance ? 0 : one.distance - other.distance;
  return judgePage(
    found.map(({ document }) => textOf(document)),
    matching,
    { limit: request.limit, order },
    ({ document }) => textOf(document),
  );
}

const near = readKind<Near, { document: Doc; distance?: number }[]>({
  name: "near",
  weight: 10,
  respects: {
    center: drawStoredPair,
    least: (draw) => drawBorder(draw, 0.3),
    most: (draw) => drawBorder(draw, 0.5),
    isPlane: ({ random }) => random.chance(0.5),
    values: drawValues,
    filter: (draw) => (draw.random.chance(0.6) ? {} : drawFilter(draw)),
    limit: drawLimit,
    isStage: ({ random }) => random.chance(0.5),
  },
  needs: () => [GEO_INDEX],
  async ask({ collection, setup, options }, request) {
    const { center, limit } = request;
    const { inPlane, min, max } = measureOf(setup, request);
    const [query, point] = [
      scoped(setup, nearFilter(setup, request)),
      { type: "Point", coordinates: center },
    ];
    if (request.isStage) {
      const stage = {
        near: isFlat(setup) ? center : point,
        query,
        minDistance: min,
        maxDistance: max,
        spherical: !inPlane,
        distanceField: "distance",
      };
      const found = await collection
        .aggregate<Doc>(
          [{ $geoNear: present(stage) }, ...(limit === undefined ? [] : [{ $limit: limit }])],
          options,
        )
        .toArray();
      return found.map(({ distance, ...document }) => ({ document, distance: distance as number }));
    }
    const range = present({ $minDistance: min, $maxDistance: max });
    const condition = isFlat(setup)
      ? { [inPlane ? "$near" : "$nearSphere"]: center, ...range }
      : { $near: { $geometry: point, ...range } };
    const found = await collection
      .find(present({ filter: { ...query, [PATH]: condition }, limit }) as object, options)
      .toArray();
    return found.map((document) => ({ document: document as Doc }));
  },
  judge: judgeNear,
});

export const geo: Feature = {
  name: "geo",
  fits: (kind) => !isSeries(kind),
  fields: {
    stops: (draw) =>
      Array.from(
        { length: draw.setup.missingShare === 0 ? 1 : pick(draw.random, [0, 1, 1, 2, 3]) },
        () => ({ at: drawLocation(draw) }),
      ),
  },
  conditions: [(draw) => ({ [PATH]: drawRegion(draw) })],
  indexes(random) {
    const fields = pick(random, [
      { [PATH]: "2dsphere" },
      { [PATH]: "2dsphere", n: -1 },
      { n: -1, [PATH]: "2dsphere" },
      { [PATH]: "2d" },
      { [PATH]: "2d", n: 1 },
    ] as const);
    return [{ name: GEO_INDEX, fields, isFixed: random.chance(0.6) }];
  },
  reads: [within, near],
};
