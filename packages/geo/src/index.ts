export { atOnce } from "@kvs/env";
export { type CellRange, ancestorsOf, rangesOf } from "./cells.ts";
export { coverRegion, coverShape, coverShapeInSlices } from "./covering.ts";
export { readShape, readShapeInSlices } from "./read-shape.ts";
export {
  type FlatRegion,
  type Region,
  type Relation,
  type SphereRegion,
  isOnSphere,
  readRegion,
  readRegionInSlices,
  relates,
  relatesInSlices,
} from "./region.ts";
export { type Figure, type Point, type Shape, anglesFrom } from "./shape.ts";
export { EARTH_RADIUS_METERS, type Position } from "./vector.ts";
export { type GeoErrorCode, WorkLimit } from "./work-limit.ts";
