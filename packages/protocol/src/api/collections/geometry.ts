/** Longitude and latitude in degrees, in this order, and perhaps an altitude. */
type Position = readonly number[];

/** Each ring ends with its first position. The first ring is the outline, and the others are holes. */
type Rings = readonly (readonly Position[])[];

interface GeoJson<Type, Coordinates> {
  readonly type: Type;
  readonly coordinates: Coordinates;
  /** With the name `urn:x-mongodb:crs:strictwinding:EPSG:4326`, a query's polygon is the area to the left of its ring. */
  readonly crs?: { readonly type: "name"; readonly properties: { readonly name: string } };
}

/** A GeoJSON point: `{ type: "Point", coordinates: [longitude, latitude] }`. */
export type GeoPoint = GeoJson<"Point", Position>;

type Area = GeoJson<"Polygon", Rings> | GeoJson<"MultiPolygon", readonly Rings[]>;

type SimpleGeometry =
  | GeoPoint
  | GeoJson<"MultiPoint" | "LineString", readonly Position[]>
  | GeoJson<"MultiLineString", Rings>
  | Area;

interface GeometryCollection {
  readonly type: "GeometryCollection";
  readonly geometries: readonly SimpleGeometry[];
}

/** A GeoJSON geometry. Its edges are the shortest ways on the sphere. */
export type Geometry = SimpleGeometry | GeometryCollection;

/** `[x, y]`, or an object with two numbers in this order. */
export type LegacyPair = Position | Readonly<Record<string, number>>;

/** The operand of `$near` and `$nearSphere`. The distances beside `$geometry` are in meters. */
export type GeoCenter =
  | { readonly $geometry: GeoPoint; readonly $minDistance?: number; readonly $maxDistance?: number }
  | GeoPoint
  | LegacyPair;

/** The operand of `$geoWithin`. `$box`, `$polygon` and `$center` lie in the plane, and hold only points. */
export type GeoRegion =
  | { readonly $geometry: Area | GeometryCollection }
  | { readonly $centerSphere: readonly [center: LegacyPair, radians: number] }
  | { readonly $box: readonly LegacyPair[] }
  | { readonly $polygon: readonly LegacyPair[] }
  | { readonly $center: readonly [center: LegacyPair, radius: number] };
