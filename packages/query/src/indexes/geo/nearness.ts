import { type AnyDocument, type DocumentValue } from "@kvs/codec";
import { type Sliced } from "@kvs/env";
import {
  EARTH_RADIUS_METERS,
  type Position,
  type Shape,
  anglesFrom,
  flatDistance,
} from "@kvs/geo/internal";
import type { DocumentPath } from "../../language/document-path.ts";
import { locationsIn, valuesOfPath } from "./locations.ts";

/** What a search for the nearest documents asks for. */
export interface Nearness {
  readonly center: Position;
  /** GeoJSON measures in meters. A pair measures in radians on the sphere, or else in the units of its plane. */
  readonly unit: "meters" | "radians" | "plane";
  /** In that unit. Both are included. */
  readonly minDistance: number;
  readonly maxDistance: number;
}

/** The location of a document that is nearest to the center. A type, because it is a `DocumentMeta`. */
export type NearestLocation = {
  readonly geoNearDistance: number;
  readonly geoNearPoint: DocumentValue;
};

/** Measures the distances of one search, in its unit. */
export class Distances {
  readonly nearness: Nearness;
  /** What an angle, or a distance in the plane, is multiplied by. */
  readonly scale: number;
  readonly #path: DocumentPath;
  readonly #unscaled: (shape: Shape) => number | undefined;

  constructor(nearness: Nearness, path: DocumentPath) {
    const { center, unit } = nearness;
    this.nearness = nearness;
    this.scale = unit === "meters" ? EARTH_RADIUS_METERS : 1;
    this.#path = path;
    this.#unscaled =
      unit === "plane"
        ? (shape) => (shape.type === "point" ? flatDistance(center, shape) : undefined)
        : anglesFrom(center);
  }

  /** It is NaN for a shape that is not in the space of the search. */
  to(shape: Shape): number {
    return (this.#unscaled(shape) ?? Number.NaN) * this.scale;
  }

  isWanted(distance: number): boolean {
    return distance >= this.nearness.minDistance && distance <= this.nearness.maxDistance;
  }

  /** @returns `undefined` if the document does not match. As in MongoDB, only its nearest location counts. */
  *nearestIn(members: AnyDocument): Sliced<NearestLocation | undefined> {
    let nearest: NearestLocation | undefined;
    const values = valuesOfPath(members, this.#path);
    for (const { shape, value } of yield* locationsIn(values, false)) {
      const distance = this.to(shape);
      if (distance < (nearest?.geoNearDistance ?? Infinity))
        nearest = { geoNearDistance: distance, geoNearPoint: value };
    }
    return nearest !== undefined && this.isWanted(nearest.geoNearDistance) ? nearest : undefined;
  }
}
