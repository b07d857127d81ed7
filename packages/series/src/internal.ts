/** The public names, and those for the other packages of KVS, which may change in any release. */
export * from "./index.ts";
export { PointFields } from "./point-fields.ts";
