export { atOnce } from "@kvs/env";
export {
  type CellRange,
  type Grid,
  ancestorsOf,
  cellInGrid,
  cellOfPoint,
  rangesOf,
} from "./cells.ts";
export { coverRegion, coverRegionInGrid, coverShape, coverShapeInSlices } from "./covering.ts";
export { type NearCell, NearCells } from "./near-cells.ts";
export {
  POSITIONS_MAX,
  readLeadingPair,
  readPair,
  readPoint,
  readShape,
  readShapeInSlices,
} from "./read-shape.ts";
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
export { type Figure, type Point, type Shape, anglesFrom, flatDistance } from "./shape.ts";
export { EARTH_RADIUS_METERS, type Position, isOnEarth } from "./vector.ts";
export { type GeoErrorCode, WorkLimit } from "./work-limit.ts";
