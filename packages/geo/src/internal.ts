/** The public names, and those for the other packages of KVS, which may change in any release. */
export * from "./index.ts";
export { type Grid, cellInGrid, cellOfPoint } from "./cells.ts";
export { coverRegionInGrid } from "./covering.ts";
export { type NearCell, NearCells } from "./near-cells.ts";
export { membersOf, readLeadingPair, readPair, readPoint } from "./read-shape.ts";
export { flatDistance } from "./shape.ts";
export { isOnEarth } from "./vector.ts";
