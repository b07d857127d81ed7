/** The public names, and those for the other packages of KVS, which may change in any release. */
export * from "./index.ts";
export { openEngine } from "../src/engine/open/open-database.ts";
export { identifyFile } from "./folder-path.ts";
