/** The public names, and those for the other packages of KVS, which may change in any release. */
export * from "./index.ts";
export { connectWith } from "../src/connect-with.ts";
export { type ConnectionTarget, parseConnectionUrl } from "../src/connection-url.ts";
